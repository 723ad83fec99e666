import { QuorateError } from "../error.js";
import { pathOf } from "./path.js";
import type { Quorate } from "./quorate.js";
import { userChanged } from "./session.js";
import { throwIfAborted } from "../util/abort.js";

export interface ExportOptions {
  signal?: AbortSignal;
}

/**
 * Opens the export of a user. Unlike a download it has no limit on silence, because a node may search for long before
 * it has more to send.
 */
export async function exportUser(
  quorate: Quorate,
  user: string,
  { signal = new AbortController().signal }: ExportOptions,
): Promise<ReadableStream<Uint8Array>> {
  if (!quorate.canStream) {
    throw new TypeError("an export is a stream, and this runtime's fetch has no streams");
  }
  const path = pathOf("/v1/users/{user}/export", { user });
  const { owner } = quorate.sessions;
  const stream = await quorate.openStream(path, signal, { canResume: false });
  let unsubscribe: () => void;
  const close = () => {
    unsubscribe();
    stream.close();
  };
  return new ReadableStream<Uint8Array>({
    start(zip) {
      const check = () => {
        if (owner !== quorate.sessions.owner) {
          zip.error(userChanged());
          close();
        }
      };
      unsubscribe = quorate.sessions.subscribe(check);
      check();
    },
    async pull(zip) {
      const chunk = await stream.chunks?.read().catch((error: unknown) => {
        close();
        throwIfAborted(signal);
        throw new QuorateError({ detail: `the export is incomplete: ${String(error)}` });
      });
      if (chunk?.value) {
        zip.enqueue(chunk.value);
      } else {
        close();
        zip.close();
      }
    },
    cancel: close,
  });
}
