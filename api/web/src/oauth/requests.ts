import { QuorateError } from "@quorate/client";
import { chat } from "../chat.js";

/** A node waits up to 20 s for a leader by itself. */
const WAIT_MS_MAX = 30_000;

/** Calls a path below `/_matrix`. */
export const matrix = <T>(method: "GET" | "POST", path: string): Promise<T> => oauth(method, `/_matrix/${path}`);

/** Calls a path with the page's session, at the address that the app uses too. */
export async function oauth<T>(method: "GET" | "POST", path: string, json?: object): Promise<T> {
  const token = chat.quorate.session?.token;
  let response: Response;
  let body: { error?: string; error_description?: string; cause?: string };
  try {
    const headers: HeadersInit = token === undefined ? {} : { authorization: `Bearer ${token}` };
    response = await fetch(path, {
      method,
      headers,
      body: json ? JSON.stringify(json) : null,
      signal: AbortSignal.timeout(WAIT_MS_MAX),
    });
    body = (await response.json()) as typeof body;
  } catch (error) {
    throw new QuorateError({ detail: String(error) });
  }
  const { ok, status } = response;
  if (ok) {
    return body as T;
  }
  const detail = body.error_description ?? body.error ?? "";
  const refusal = { code: "invalid", retryable: false, cause: body.cause } as const;
  throw new QuorateError({ status, detail, ...(status < 500 && refusal) });
}
