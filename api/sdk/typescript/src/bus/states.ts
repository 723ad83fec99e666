import { pauseAfter } from "../nodes.js";
import type { Quorate } from "../quorate.js";
import { SseDecoder } from "../sse.js";
import type { Stream } from "../transport.js";
import { patiently, rest } from "./patience.js";

/** Nodes say something every 15 s. A connection that is silent for longer is dead. */
const SILENT_MS_MAX = 20_000;

/** Follows a stream that begins with the present state, over as many connections as it takes. */
export async function* states<T>(
  quorate: Quorate,
  path: string,
  event: string,
  signal: AbortSignal = new AbortController().signal,
): AsyncGenerator<T, void> {
  for (let failures = 0; ; failures += 1) {
    const stream = await patiently(() => quorate.openStream(path, signal), signal);
    if (!stream) {
      return;
    }
    try {
      const [text, frames] = [new TextDecoder(), new SseDecoder()];
      for (let chunk = await read(stream); chunk; chunk = await read(stream)) {
        const newest = frames.push(text.decode(chunk, { stream: true })).findLast((frame) => frame.event === event);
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
    stream.lost();
    await rest(pauseAfter(failures + 5, Math.random()), signal);
  }
}

/** Undefined after the end, an error or silence. */
async function read(stream: Stream): Promise<Uint8Array | undefined> {
  const timer = setTimeout(() => {
    stream.close();
  }, SILENT_MS_MAX);
  const chunk = await stream.chunks.read().catch(() => undefined);
  clearTimeout(timer);
  return chunk?.value;
}
