// Reads an event stream where `fetch` has no streams.

import { type Attempt, connectionLost, openRequest, responseOf } from "./request.js";

/** A request keeps all text that it has received. So it ends after the event that passes this length, and is resumed. */
const LENGTH_MAX = 2 ** 20;
const HEADERS_RECEIVED = 2;

/** Waits for more text. Returns `undefined` when the stream has ended or failed. */
export type ReadText = () => Promise<string | undefined>;

/** Resolves with the headers of a success, or with the whole of any other response. */
export function openEvents(url: string, attempt: Attempt): Promise<{ response: Response; read: ReadText }> {
  const request = openRequest(url, attempt);
  let text = "";
  let offset = 0;
  let hasEnded = false;
  let wake: () => void = () => undefined;
  const read = async () => {
    while (offset === text.length && !hasEnded) {
      await new Promise<void>((resolve) => (wake = resolve));
    }
    const added = text.slice(offset);
    offset = text.length;
    return added || undefined;
  };
  return new Promise((resolve, reject) => {
    // React Native reports partial text only if these handlers are set before the request is sent.
    request.onreadystatechange = () => {
      if (request.readyState === HEADERS_RECEIVED && request.status === 200) {
        resolve({ response: responseOf(request, ""), read });
      }
    };
    request.onprogress = () => {
      text = hasEnded ? text : request.responseText;
      if (request.status === 200 && /\n\r?\n/.test(text.slice(LENGTH_MAX))) {
        hasEnded = true;
        request.abort();
      }
      wake();
    };
    request.onload = () => {
      text = request.responseText;
      resolve({ response: responseOf(request, text), read });
    };
    request.onloadend = () => {
      hasEnded = true;
      wake();
      reject(connectionLost());
    };
    request.send(null);
  });
}
