// What the endless loops of the bus share: they outlast a cluster that is down, and end when they are told to.

import { QuorateError } from "../error.js";
import { pauseAfter } from "../nodes.js";
import { sleep } from "../time.js";

/** A long poll asks again after so long. A node that froze in the middle of one is noticed no sooner. */
export const POLL_MS = 10_000;

export interface Stoppable {
  signal?: AbortSignal | undefined;
}

/** The cluster cannot serve now, but may later. */
export function isPassing(error: unknown): error is QuorateError {
  return error instanceof QuorateError && error.retryable;
}

/** Repeats the call until nodes answer or refuse. Undefined: the signal has aborted. */
export async function patiently<T>(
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
      if (!isPassing(error)) {
        throw error;
      }
      onError?.(error);
    }
    await rest(pauseAfter(failures, Math.random()), signal);
  }
}

/** Sleeps, and ends early without an error when the signal aborts. */
export async function rest(ms: number, signal: AbortSignal | undefined): Promise<void> {
  await sleep(Math.max(ms, 0), signal).catch(() => undefined);
}

/** All entries of a list, one page after the other. */
export async function* entries<Page extends { next_cursor?: string }, T>(
  read: (query: { cursor?: string; limit: number }) => Promise<Page>,
  entriesOf: (page: Page) => readonly T[],
): AsyncGenerator<T, void> {
  let cursor: string | undefined;
  do {
    const page = await read({ cursor, limit: 500 });
    yield* entriesOf(page);
    cursor = page.next_cursor;
  } while (cursor !== undefined);
}

/** Where errors go that nobody asked to hear of. */
export function logError(error: unknown): void {
  console.error(error);
}
