import type { CallOptions } from "../client/calls.js";
import { isRetryable, sleepUnlessAborted } from "./retry.js";

export const TTL_MS = 10_000;
/** The maximum duration of one heartbeat call, even with a long ttl. `stop()` waits for a running call. */
const HEARTBEAT_MS_MAX = 10_000;
/** The minimum interval between retries of a failed heartbeat. */
const PAUSE_MIN_MS = 10;

/** Returns the call options for one heartbeat. If one node is silent, half of the time remains to try another. */
export function heartbeatOptions(ttlMs: number): CallOptions {
  const deadlineMs = Math.min(Math.ceil(ttlMs / 2), HEARTBEAT_MS_MAX);
  return { deadlineMs, attemptMaxMs: deadlineMs / 2, withoutKey: true };
}

/** Repeats a call every third of a ttl, and retries it immediately after a retryable error. */
export class Heartbeat {
  readonly #stopping = new AbortController();
  readonly #ended: Promise<void>;
  /** Aborted to cut short the pause before the next heartbeat. */
  #pause = new AbortController();

  /** `sentAt` is the `performance.now()` time at which the last heartbeat was sent. */
  constructor(
    ttlMs: number,
    sentAt: number,
    beat: (options: CallOptions) => Promise<void>,
    failed: (error: unknown) => void,
  ) {
    const { signal } = this.#stopping;
    const run = async () => {
      for (let nextAt = sentAt + ttlMs / 3; ;) {
        await sleepUnlessAborted(nextAt - performance.now(), this.#pause.signal);
        if (signal.aborted) {
          return;
        }
        this.#pause = new AbortController();
        const began = performance.now();
        nextAt = began + ttlMs / 3;
        try {
          await beat(heartbeatOptions(ttlMs));
        } catch (error) {
          failed(error);
          nextAt = isRetryable(error) ? began + PAUSE_MIN_MS : nextAt;
        }
      }
    };
    this.#ended = run();
  }

  /** Sends the next heartbeat immediately. */
  sendNow(): void {
    this.#pause.abort();
  }

  /**
   * Stops the heartbeats, and resolves when none is in flight. Wait for it before removing what the heartbeats keep
   * alive, because a heartbeat that arrived after the removal would undo it.
   */
  stop(): Promise<void> {
    this.#stopping.abort();
    this.sendNow();
    return this.#ended;
  }
}
