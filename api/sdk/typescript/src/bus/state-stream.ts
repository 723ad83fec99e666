import { backoffMs } from "../client/nodes.js";
import { userChanged } from "../client/session.js";
import type { UserApi } from "../client/user-api.js";
import { SseDecoder } from "../client/sse.js";
import type { Stream } from "../client/transport.js";
import { withRetries, sleepUnlessAborted } from "./retry.js";

/** Nodes send a frame at least every 15 s, so a connection that is silent for this long is dead. */
const SILENT_MS_MAX = 20_000;

/** Yields the states from a stream that starts with the current state, and reconnects whenever the stream breaks. */
export async function* streamStates<T>(
  quorate: UserApi,
  path: string,
  event: string,
  signal: AbortSignal = new AbortController().signal,
): AsyncGenerator<T, void> {
  for (let failures = 0; ; failures += 1) {
    const stream = await withRetries(() => quorate.openStream(path, signal), signal);
    if (!stream) {
      return;
    }
    try {
      const frames = new SseDecoder();
      for (let text = await read(stream); text !== undefined; text = await read(stream)) {
        const newest = frames.push(text).findLast((frame) => frame.event === event);
        if (newest) {
          failures = 0;
          yield JSON.parse(newest.data) as T;
        }
      }
    } finally {
      stream.close();
    }
    if (signal.aborted) {
      return;
    }
    if (!quorate.isCurrent()) {
      throw userChanged();
    }
    stream.lost();
    await sleepUnlessAborted(backoffMs(failures + 5, Math.random()), signal);
  }
}

/** Reads the next text. Returns `undefined` if the stream has ended, has failed or was silent for too long. */
async function read(stream: Stream): Promise<string | undefined> {
  const timer = setTimeout(() => {
    stream.close();
  }, SILENT_MS_MAX);
  const text = await stream.readText();
  clearTimeout(timer);
  return text;
}
