import { QuorateError, isRefusal } from "../../error.js";
import type { FeedEvent } from "../../events.js";
import { backoffMs } from "../../client/nodes.js";
import type { Quorate } from "../../client/quorate.js";
import { sleep, onFreezeChange, onOnline } from "../../util/time.js";
import { followOverSocket } from "./socket.js";
import { type FeedRequest, type FeedStream, openFeedStream } from "./stream.js";
import { abortReason } from "../../util/abort.js";

/** Nodes send a frame at least every 15 s, so a connection that is silent for this long is dead. */
const SILENT_MS_MAX = 20_000;
/** Nodes aim for a frame every 10 s. After this much silence, the feed asks whether the connection has stalled. */
const QUIET_MS = 11_000;
/** How often to check for silence. The check uses the wall clock, so it fires soon after a laptop wakes up. */
const CHECK_INTERVAL_MS = 1000;
/** The longest pause between connection attempts. The pause ends early when the browser comes back online. */
const PAUSE_MAX_MS = 10_000;
/** The maximum random delay before reconnecting, so that a stopped node's clients do not all reconnect at once. */
const RECONNECT_JITTER_MS = 300;
const EXTRAS = ["deltas", "signals"];

export interface FeedHandlers {
  /** Receives events in order. The feed's position advances after this returns. */
  apply(events: readonly FeedEvent[]): void;
  /** Called when the connection is established or lost. */
  connected(isConnected: boolean): void;
}

/** Streams all of the user's events after a position, and reconnects whenever the stream breaks. */
export class Feed {
  readonly #quorate: Quorate;
  readonly #handlers: FeedHandlers;
  #position: string;
  #presence: readonly string[];
  #stream: FeedStream | undefined;
  /** An open WebSocket that takes over from a stalled connection. */
  #replacement: FeedStream | undefined;
  /** The wall-clock time of the present connection's last data. It is 0 while the connection opens. */
  #receivedAt = 0;
  #isFrozen = false;
  /** Aborted to cut short the pause before the next connection. */
  #pause = new AbortController();

  constructor(quorate: Quorate, position: string, presence: readonly string[], handlers: FeedHandlers) {
    this.#quorate = quorate;
    this.#position = position;
    this.#presence = presence;
    this.#handlers = handlers;
  }

  /** Sets the users whose presence the feed reports. This reconnects, because the list is part of the request. */
  watch(presence: readonly string[]): void {
    this.#presence = presence;
    this.reconnect();
  }

  reconnect(): void {
    this.#pause.abort();
    this.#stream?.close();
    this.#replacement?.close();
  }

  /**
   * Runs until the signal aborts. Throws if the nodes refuse the stream: the position has expired (410), or the user is
   * signed out or suspended.
   */
  async run(signal: AbortSignal): Promise<void> {
    const reconnect = () => {
      this.reconnect();
    };
    signal.addEventListener("abort", reconnect);
    const stop = onOnline(reconnect);
    // Disconnect while the browser has frozen the page. A frozen page shows no new messages, and nodes send no push
    // notifications while the user's feed is open.
    const stopFreezing = onFreezeChange((isFrozen) => {
      this.#isFrozen = isFrozen;
      reconnect();
    });
    try {
      for (let failures = 0; ;) {
        this.#pause = new AbortController();
        const hasReceived = !this.#isFrozen && (await this.#connect(signal));
        if (signal.aborted) {
          return;
        }
        this.#handlers.connected(false);
        if (this.#replacement && !this.#isFrozen) {
          continue;
        }
        failures = hasReceived ? 0 : failures + 1;
        const pauseMs = hasReceived
          ? RECONNECT_JITTER_MS * Math.random()
          : backoffMs(failures + 5, Math.random(), PAUSE_MAX_MS);
        await sleep(pauseMs, this.#pause.signal).catch(() => undefined);
      }
    } finally {
      signal.removeEventListener("abort", reconnect);
      stop();
      stopFreezing();
      this.#replacement?.close();
      this.#replacement = undefined;
    }
  }

  get #request(): FeedRequest {
    return { position: this.#position, presence: this.#presence, with: EXTRAS };
  }

  /** Reads one connection until it ends or has a replacement. Returns whether the node had confirmed it. */
  async #connect(signal: AbortSignal): Promise<boolean> {
    const connection = new AbortController();
    const end = () => {
      connection.abort();
    };
    signal.addEventListener("abort", end);
    if (signal.aborted) {
      end();
    }
    this.#receivedAt = this.#replacement ? Date.now() : 0;
    this.#quorate.stalls?.onStall(() => void this.#replace(connection), connection.signal);
    try {
      return await this.#readConnection(connection.signal);
    } catch (error) {
      if (this.#replacement && error === abortReason(connection.signal)) {
        return false;
      }
      throw error;
    } finally {
      signal.removeEventListener("abort", end);
      end();
    }
  }

  /** Opens a WebSocket beside a stalled connection. Ends the connection only if it is still silent then. */
  async #replace(connection: AbortController): Promise<void> {
    if (this.#stream?.isSocket) {
      // A WebSocket does not share the stalled connection, so only its own silence counts.
      const receivedAt = this.#receivedAt;
      await sleep(Math.max(0, receivedAt + QUIET_MS - Date.now()), connection.signal).catch(() => undefined);
      if (this.#receivedAt !== receivedAt) {
        return;
      }
    }
    const opening = new AbortController();
    const stopOpening = () => {
      opening.abort();
    };
    connection.signal.addEventListener("abort", stopOpening);
    const isStalled = () =>
      !connection.signal.aborted && !this.#isFrozen && this.#receivedAt < (this.#quorate.stalls?.since ?? 0);
    for (let failures = 0; isStalled(); failures++) {
      const request = this.#request;
      const socket = await followOverSocket(this.#quorate, request, opening.signal).catch(() => undefined);
      if (socket && isStalled() && request.position === this.#position && request.presence === this.#presence) {
        this.#replacement = socket;
        connection.signal.removeEventListener("abort", stopOpening);
        connection.abort();
        this.#stream?.close();
        return;
      }
      socket?.close();
      await sleep(backoffMs(failures + 10, Math.random(), PAUSE_MAX_MS), connection.signal).catch(() => undefined);
    }
  }

  async #readConnection(signal: AbortSignal): Promise<boolean> {
    const presence = this.#presence;
    const replacement = this.#replacement;
    this.#replacement = undefined;
    let stream: FeedStream;
    try {
      stream = replacement ?? (await openFeedStream(this.#quorate, this.#request, signal));
    } catch (error) {
      if (isRefusal(error) || !(error instanceof QuorateError)) {
        throw error;
      }
      return false;
    }
    this.#stream = stream;
    if (presence !== this.#presence || this.#isFrozen) {
      // `reconnect()` was called while the stream was still opening, and could not close it.
      stream.close();
    }
    let hasReceived = false;
    let hasProbed = false;
    const silenceCheck = setInterval(() => {
      const silentMs = Date.now() - this.#receivedAt;
      if (silentMs > SILENT_MS_MAX) {
        stream.close();
      } else if (silentMs > QUIET_MS && !hasProbed) {
        hasProbed = true;
        void this.#quorate.stalls?.probe();
      }
    }, CHECK_INTERVAL_MS);
    try {
      // Treat the end of the stream, an error and silence alike: the next connection delivers the remaining events.
      let events: readonly FeedEvent[] | undefined = [];
      for (; events && !signal.aborted; events = await stream.read()) {
        this.#receivedAt = Date.now();
        hasProbed = false;
        if (!hasReceived && (events.length > 0 || stream.isConfirmed)) {
          hasReceived = true;
          this.#handlers.connected(true);
        }
        if (events.length > 0) {
          this.#deliver(events);
        }
      }
      return hasReceived;
    } finally {
      clearInterval(silenceCheck);
      this.#stream = undefined;
      stream.close();
      if (!this.#pause.signal.aborted) {
        stream.lost();
      }
    }
  }

  #deliver(events: readonly FeedEvent[]): void {
    this.#handlers.apply(events);
    for (const { event, position } of events) {
      if (event === "expired") {
        throw new QuorateError({
          code: "position_expired",
          status: 410,
          detail: "the position is no longer kept",
          retryable: false,
        });
      }
      this.#position = position ?? this.#position;
    }
  }
}
