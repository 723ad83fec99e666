// An `edit` event does not say that a file was deleted, and a `redact` event does not say that the sender was erased.
// So a message in memory is read again after an event that may mean this.

import { isRefusal } from "../error.js";
import type { EventOf } from "../events.js";
import type { Quorate } from "../client/quorate.js";
import { ERASED_NAME } from "./message.js";
import { sleep } from "../util/time.js";
import type { Message } from "../types.js";

/** The maximum random delay before a read. It spreads the reads of a room's members, and joins those of many events. */
const DELAY_MAX_MS = 500;
const PAGE_MAX = 100;
/** The maximum number of waiting messages. Further ones are not read again. */
const WAITING_MAX = 10_000;

/** Returns whether the event may stand for a removal from the message, as it was known before the event. */
export function mayHideRemoval(known: Message, event: EventOf<"edit"> | EventOf<"redact">): boolean {
  if (event.event === "redact") {
    return known.sender !== ERASED_NAME;
  }
  return event.data.edited_at === known.edited_at && (known.files?.some(({ removed }) => !removed) ?? false);
}

/** Reads messages of one room again, with one request at a time. */
export class Rereader {
  readonly #quorate: Quorate;
  readonly #path: { room: string };
  readonly #apply: (messages: readonly Message[]) => void;
  readonly #waiting = new Set<number>();
  #isReading = false;

  constructor(quorate: Quorate, room: string, apply: (messages: readonly Message[]) => void) {
    this.#quorate = quorate;
    this.#path = { room };
    this.#apply = apply;
  }

  add(seq: number): void {
    if (this.#waiting.size < WAITING_MAX) {
      this.#waiting.add(seq);
    }
    void this.flush();
  }

  end(): void {
    this.#waiting.clear();
  }

  /** Reads the waiting messages. If no node responds, they wait until the feed reconnects. */
  async flush(): Promise<void> {
    if (this.#isReading || this.#waiting.size === 0) {
      return;
    }
    this.#isReading = true;
    await sleep(DELAY_MAX_MS * Math.random());
    let seqs: number[] = [];
    try {
      while (this.#waiting.size > 0) {
        const first = Math.min(...this.#waiting);
        seqs = [...this.#waiting].filter((seq) => seq < first + PAGE_MAX);
        seqs.forEach((seq) => this.#waiting.delete(seq));
        const query = { after: first - 1, limit: Math.max(...seqs) - first + 1 };
        const { messages } = await this.#quorate.get("/v1/rooms/{room}/messages", { path: this.#path, query });
        this.#apply(messages);
        // A page of large messages may end early.
        const last = messages.at(-1)?.seq ?? Infinity;
        seqs.filter((seq) => seq > last).forEach((seq) => this.#waiting.add(seq));
      }
    } catch (error) {
      if (!isRefusal(error)) {
        seqs.forEach((seq) => this.#waiting.add(seq));
      }
    }
    this.#isReading = false;
  }
}
