// Requests by `XMLHttpRequest`, for what `fetch` cannot do: report an upload's progress, or stream in React Native.

export interface Attempt extends RequestInit {
  method: string;
  headers: Record<string, string>;
  signal: AbortSignal;
}

/** Returns a request that is ready to be sent. */
export function openRequest(url: string, attempt: Attempt): XMLHttpRequest {
  const request = new XMLHttpRequest();
  request.open(attempt.method, url);
  // React Native sends cookies by default.
  request.withCredentials = false;
  for (const [name, value] of Object.entries(attempt.headers)) {
    request.setRequestHeader(name, value);
  }
  attempt.signal.addEventListener("abort", () => {
    request.abort();
  });
  return request;
}

/** Sends the request, and returns its whole response. */
export async function sendRequest(request: XMLHttpRequest, content: Blob | null): Promise<Response> {
  const isComplete = await new Promise<boolean>((ended) => {
    request.onloadend = () => {
      ended(false);
    };
    request.onload = () => {
      ended(true);
    };
    request.send(content);
  });
  if (!isComplete) {
    throw connectionLost();
  }
  return responseOf(request, request.responseType === "blob" ? (request.response as Blob) : request.responseText);
}

export function responseOf(request: XMLHttpRequest, body: Blob | string): Response {
  const headers = new Headers();
  for (const [, name = "", value = ""] of request.getAllResponseHeaders().matchAll(/^([^:\s]+): (.*)$/gm)) {
    headers.append(name, value);
  }
  return new Response(body, { status: request.status, statusText: request.statusText, headers });
}

export function connectionLost(): TypeError {
  return new TypeError("the connection was lost");
}
