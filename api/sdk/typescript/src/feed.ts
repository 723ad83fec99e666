import { QuorateError, isRefusal } from "./error.js";
import type { FeedEvent } from "./events.js";
import { pauseAfter } from "./nodes.js";
import { pathOf } from "./path.js";
import type { Quorate } from "./quorate.js";
import { SseDecoder } from "./sse.js";
import { sleep, whenFrozen, whenOnline } from "./time.js";
import type { Stream } from "./transport.js";

/** Nodes say something every 15 s. A connection that is silent for longer is dead. */
const SILENT_MS_MAX = 20_000;
/** How often that is looked at. The clock goes on while a laptop sleeps, so it notices soon after it wakes. */
const LOOK_EVERY_MS = 2000;
/** While no node answers, a client asks again after up to so long, or as soon as it is online. */
const PAUSE_MAX_MS = 10_000;
/** When a node stops, its readers come back to the others within this time, not all at once. */
const SPREAD_MS = 300;

export interface FeedHandlers {
  /** Events in their order. The position moves once this has returned. */
  take(events: readonly FeedEvent[]): void;
  /** The connection is there, or is lost. */
  connected(isConnected: boolean): void;
}

/** Everything that concerns the caller after a position, over as many connections as it takes. */
export class Feed {
  readonly #quorate: Quorate;
  readonly #handlers: FeedHandlers;
  #position: string;
  #presence: readonly string[];
  #stream: Stream | undefined;
  #isFrozen = false;
  /** Ends the pause before the next connection. */
  #hurry = new AbortController();

  constructor(quorate: Quorate, position: string, presence: readonly string[], handlers: FeedHandlers) {
    this.#quorate = quorate;
    this.#position = position;
    this.#presence = presence;
    this.#handlers = handlers;
  }

  /** Whose presence the feed tells. That is agreed when a connection begins, so there has to be a new one. */
  watch(presence: readonly string[]): void {
    this.#presence = presence;
    this.reconnect();
  }

  reconnect(): void {
    this.#hurry.abort();
    this.#stream?.close();
  }

  /** Goes on until the signal is aborted. Throws when nodes refuse to go on: 410, or nobody is signed in. */
  async run(signal: AbortSignal): Promise<void> {
    const hurry = () => {
      this.reconnect();
    };
    signal.addEventListener("abort", hurry);
    const stop = whenOnline(hurry);
    // A frozen page shows nothing, and its open feed would keep nodes from notifying the user.
    const stopFreezing = whenFrozen((isFrozen) => {
      this.#isFrozen = isFrozen;
      hurry();
    });
    try {
      for (let failures = 0; ;) {
        this.#hurry = new AbortController();
        const hasHeard = !this.#isFrozen && (await this.#connection(signal));
        if (signal.aborted) {
          return;
        }
        this.#handlers.connected(false);
        failures = hasHeard ? 0 : failures + 1;
        const pauseMs = hasHeard ? SPREAD_MS * Math.random() : pauseAfter(failures + 5, Math.random(), PAUSE_MAX_MS);
        await sleep(pauseMs, this.#hurry.signal).catch(() => undefined);
      }
    } finally {
      signal.removeEventListener("abort", hurry);
      stop();
      stopFreezing();
    }
  }

  /** Follows one connection to its end. False: nothing came over it. */
  async #connection(signal: AbortSignal): Promise<boolean> {
    const presence = this.#presence;
    const path = pathOf("/v1/stream", {}, { position: this.#position, presence });
    let stream: Stream;
    try {
      stream = await this.#quorate.openStream(path, signal);
    } catch (error) {
      if (isRefusal(error) || !(error instanceof QuorateError)) {
        throw error;
      }
      return false;
    }
    this.#stream = stream;
    if (presence !== this.#presence || this.#isFrozen) {
      // `reconnect()` could not close it yet.
      stream.close();
    }
    let heardAt = Date.now();
    let hasHeard = false;
    const look = setInterval(() => {
      if (Date.now() - heardAt > SILENT_MS_MAX) {
        stream.close();
      }
    }, LOOK_EVERY_MS);
    try {
      const [text, frames] = [new TextDecoder(), new SseDecoder()];
      for (;;) {
        // The end, an error and silence are alike: the next connection brings the rest.
        const chunk = await stream.chunks.read().catch(() => undefined);
        if (!chunk?.value || signal.aborted) {
          return hasHeard;
        }
        heardAt = Date.now();
        const events = frames
          .push(text.decode(chunk.value, { stream: true }))
          .map(({ event, id, data }) => ({ event, position: id, data: JSON.parse(data) as unknown }) as FeedEvent);
        if (events.length > 0) {
          if (!hasHeard) {
            hasHeard = true;
            this.#handlers.connected(true);
          }
          this.#take(events);
        }
      }
    } finally {
      clearInterval(look);
      this.#stream = undefined;
      stream.close();
      if (!this.#hurry.signal.aborted) {
        stream.lost();
      }
    }
  }

  #take(events: readonly FeedEvent[]): void {
    this.#handlers.take(events);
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
