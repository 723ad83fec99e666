// File uploads and downloads. They report progress, so that only a stalled transfer times out.

import { hasStreamingFetch } from "../util/fetch.js";
import { type Attempt, openRequest, sendRequest } from "./xhr/request.js";

/** Sends one attempt, in place of `fetch`. */
export type Transfer = (url: string, attempt: Attempt, moved: () => void) => Promise<Response>;

/** Reports progress. `bytes` restarts at 0 on a retry. `total` is 0 if a proxy has removed `Content-Length`. */
export type Progress = (bytes: number, total: number) => void;

/** The chunk size for uploads, and so for progress reports. An in-memory `Blob` would otherwise stream as one chunk. */
const CHUNK_BYTES = 64 * 1024;

export function uploadTransfer(content: Blob, progress: Progress): Transfer {
  return (url, attempt, moved) => {
    progress(0, content.size);
    const send = "XMLHttpRequest" in globalThis ? sendInBrowser : sendAsStream;
    return send(url, attempt, content, (bytes) => {
      moved();
      progress(bytes, content.size);
    });
  };
}

export function downloadTransfer(progress: Progress): Transfer {
  return async (url, attempt, moved) => {
    if (!hasStreamingFetch() && "XMLHttpRequest" in globalThis) {
      const request = openRequest(url, attempt);
      request.responseType = "blob";
      request.onprogress = ({ loaded, total }) => {
        moved();
        progress(loaded, Math.max(total, 0));
      };
      return sendRequest(request, null);
    }
    const response = await fetch(url, attempt);
    if (!response.ok || !response.body) {
      return response;
    }
    const total = Number(response.headers.get("content-length"));
    let bytes = 0;
    const counted = new TransformStream<Uint8Array, Uint8Array>({
      transform(chunk, next) {
        bytes += chunk.length;
        moved();
        progress(bytes, total);
        next.enqueue(chunk);
      },
    });
    return new Response(response.body.pipeThrough(counted), response);
  };
}

/**
 * Uses `XMLHttpRequest`, because a browser's `fetch` reports no upload progress and streams requests only over HTTP/2.
 */
function sendInBrowser(url: string, attempt: Attempt, content: Blob, sent: (bytes: number) => void): Promise<Response> {
  const request = openRequest(url, attempt);
  request.upload.onprogress = ({ loaded }) => {
    sent(loaded);
  };
  return sendRequest(request, content);
}

function sendAsStream(url: string, attempt: Attempt, content: Blob, sent: (bytes: number) => void): Promise<Response> {
  let bytes = 0;
  const body = new ReadableStream<Uint8Array>({
    async pull(stream) {
      if (bytes === content.size || attempt.signal.aborted) {
        stream.close();
        return;
      }
      const chunk = new Uint8Array(await content.slice(bytes, bytes + CHUNK_BYTES).arrayBuffer());
      bytes += chunk.length;
      stream.enqueue(chunk);
      sent(bytes);
    },
  });
  // Send the length, so that a node can refuse an oversized file immediately.
  const headers = { ...attempt.headers, "content-length": String(content.size) };
  // Node keeps a copy of the whole body if it might have to follow a redirect.
  const streamed = { duplex: "half", redirect: "error", window: null } as const;
  return fetch(url, { ...attempt, ...streamed, headers, body });
}
