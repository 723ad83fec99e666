// Helpers for the bus's endless loops, which retry while the cluster is down and end when their signal aborts.

import { QuorateError } from "../error.js";
import { backoffMs } from "../client/nodes.js";
import { sleep } from "../util/time.js";

/** The duration of one long poll. It takes at least this long to notice a node that froze during a poll. */
export const POLL_MS = 10_000;

export interface AbortOptions {
  signal?: AbortSignal | undefined;
}

/** Returns whether the error is temporary, so that a retry may succeed. */
export function isRetryable(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.retryable;
}

/** Retries the call until it succeeds or is refused. Returns `undefined` if the signal aborts. */
export async function withRetries<T>(
  call: () => Promise<T>,
  signal: AbortSignal | undefined,
  onError?: (error: unknown) => void,
): Promise<T | undefined> {
  for (let failures = 0; ; failures += 1) {
    try {
      return await call();
    } catch (error) {
      if (signal?.aborted) {
        return undefined;
      }
      if (!isRetryable(error)) {
        throw error;
      }
      onError?.(error);
    }
    await sleepUnlessAborted(backoffMs(failures, Math.random()), signal);
  }
}

/** Sleeps, and ends early without an error when the signal aborts. */
export async function sleepUnlessAborted(ms: number, signal: AbortSignal | undefined): Promise<void> {
  await sleep(Math.max(ms, 0), signal).catch(() => undefined);
}

/** The default error handler. */
export function logError(error: unknown): void {
  console.error(error);
}
