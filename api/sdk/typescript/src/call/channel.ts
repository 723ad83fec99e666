import { toUtf8 } from "../util/utf8.js";
import { isCount } from "./record.js";

/** The content of one signal. The messages of each direction are numbered from 0. */
export interface Packet<Message> {
  /** The number of messages that the sender has received. */
  readonly received: number;
  /** The number of the first of `messages`. */
  readonly first: number;
  readonly messages: readonly Message[];
}

/** Messages are collected for this long, because a browser finds its ICE candidates in bursts. */
const BATCH_MS = 20;
const RESEND_MIN_MS = 1000;
const RESEND_MAX_MS = 4000;
/** A signal holds 16 KiB. Messages that do not fit wait for the acknowledgement of the earlier ones. */
const PACKET_BYTES_MAX = 15_000;
/** The maximum number of unacknowledged messages. Further ones are dropped. */
const QUEUE_MAX = 200;

/** Delivers messages once and in order over signals, which may be lost, doubled or reordered. */
export class Channel<Message> {
  readonly #transmit: (packet: Packet<Message>) => void;
  readonly #deliver: (message: Message) => void;
  readonly #queue: Message[] = [];
  /** The number of the first message in the queue. */
  #first = 0;
  #received = 0;
  #resendMs = RESEND_MIN_MS;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isClosed = false;

  constructor(transmit: (packet: Packet<Message>) => void, deliver: (message: Message) => void) {
    this.#transmit = transmit;
    this.#deliver = deliver;
  }

  send(message: Message): void {
    if (this.#queue.length < QUEUE_MAX) {
      this.#queue.push(message);
      this.#schedule(BATCH_MS);
    }
  }

  /** Takes a packet of the other side, and ignores a malformed one. */
  receive({ received, first, messages }: Partial<Packet<Message>>): void {
    if (this.#isClosed || !isCount(received) || !isCount(first) || !Array.isArray(messages) || first > this.#received) {
      return;
    }
    const acknowledged = this.#queue.splice(0, Math.max(received - this.#first, 0)).length;
    this.#first += acknowledged;
    if (acknowledged > 0) {
      this.#resendMs = RESEND_MIN_MS;
    }
    const fresh = messages.slice(this.#received - first) as Message[];
    this.#received += fresh.length;
    if (fresh.length > 0 || (acknowledged > 0 && this.#queue.length > 0)) {
      this.#schedule(BATCH_MS);
    } else if (messages.length > 0) {
      // The acknowledgement may have been lost. Repeat it without messages, so that it causes no further answer.
      this.#transmit({ received: this.#received, first: this.#first, messages: [] });
    }
    fresh.forEach((message) => {
      this.#deliver(message);
    });
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #schedule(ms: number, isResend = false): void {
    clearTimeout(this.#timer);
    if (!this.#isClosed) {
      this.#timer = setTimeout(() => {
        if (!isResend || this.#queue.length > 0) {
          this.#flush();
        }
      }, ms);
    }
  }

  #flush(): void {
    let bytes = 0;
    const messages = this.#queue.filter((message, index) => {
      bytes += toUtf8(JSON.stringify(message)).length + ",".length;
      return index === 0 || bytes <= PACKET_BYTES_MAX;
    });
    if (messages.length > 0) {
      this.#schedule(this.#resendMs, true);
      this.#resendMs = Math.min(1.5 * this.#resendMs, RESEND_MAX_MS);
    }
    this.#transmit({ received: this.#received, first: this.#first, messages });
  }
}
