import type { CallOptions } from "../calls.js";
import { isPassing, rest } from "./patience.js";

export const TTL_MS = 10_000;
/** With a long ttl, one beat still ends after so long. `stop()` waits for it. */
const BEAT_MS_MAX = 10_000;
/** Beats that fail at once are not repeated faster than this. */
const PAUSE_MIN_MS = 10;

/** The options of one beat: after a silent node, it has as much time again for another one. */
export function beatOptions(ttlMs: number): CallOptions {
  const deadlineMs = Math.min(Math.ceil(ttlMs / 2), BEAT_MS_MAX);
  return { deadlineMs, attemptMaxMs: deadlineMs / 2, withoutKey: true };
}

/** Repeats a call every third of a ttl, and at once after a failure that may pass. */
export class Heartbeat {
  readonly #stopping = new AbortController();
  readonly #ended: Promise<void>;
  /** Ends the pause before the next beat. */
  #hurry = new AbortController();

  /** `sentAt`: when the last beat was sent, by `performance.now()`. */
  constructor(
    ttlMs: number,
    sentAt: number,
    beat: (options: CallOptions) => Promise<void>,
    failed: (error: unknown) => void,
  ) {
    const { signal } = this.#stopping;
    const run = async () => {
      for (let nextAt = sentAt + ttlMs / 3; ;) {
        await rest(nextAt - performance.now(), this.#hurry.signal);
        if (signal.aborted) {
          return;
        }
        this.#hurry = new AbortController();
        const began = performance.now();
        nextAt = began + ttlMs / 3;
        try {
          await beat(beatOptions(ttlMs));
        } catch (error) {
          failed(error);
          nextAt = isPassing(error) ? began + PAUSE_MIN_MS : nextAt;
        }
      }
    };
    this.#ended = run();
  }

  /** Sends the next beat without its pause. */
  hurry(): void {
    this.#hurry.abort();
  }

  /** Resolves when no beat is on its way. One that arrived after a removal would undo it. */
  stop(): Promise<void> {
    this.#stopping.abort();
    this.hurry();
    return this.#ended;
  }
}
