import { QuorateError } from "../error.js";
import { sleep } from "../util/time.js";
import type { QuorateOptions } from "./quorate.js";
import { throwIfAborted } from "../util/abort.js";

const JWT = /^[\w=-]+\.[\w=-]+\.[\w=-]+$/;

/**
 * Calls the app's `getJwt` within its time limit, and checks the result. An error is `retryable` unless the app says
 * that nobody is signed in. What `getJwt` throws is rethrown, or with `wrapsErrors` turned into a `QuorateError`.
 */
export async function askForJwt(
  { getJwt, getJwtMs = 10_000 }: QuorateOptions,
  signal: AbortSignal,
  { wrapsErrors = false } = {},
): Promise<string> {
  const sessionFault = "jwt_unavailable";
  throwIfAborted(signal);
  const answered = new AbortController();
  const timeOut = sleep(getJwtMs, signal, answered.signal).then(() => {
    throw new QuorateError({ detail: `getJwt gave no answer within ${getJwtMs / 1000} s`, sessionFault });
  });
  // `getJwt` runs in a later microtask, because it may call the client.
  const answer = Promise.resolve()
    .then(getJwt)
    .catch((error: unknown) => {
      throw wrapsErrors ? new QuorateError({ detail: `getJwt failed: ${String(error)}`, sessionFault }) : error;
    });
  const jwt: unknown = await Promise.race([answer, timeOut]).finally(() => {
    answered.abort();
  });
  const refusal = { code: "unauthenticated", status: 401 } as const;
  if (!jwt) {
    throw new QuorateError({ ...refusal, detail: "getJwt returned no token", retryable: false });
  }
  if (typeof jwt !== "string" || !JWT.test(jwt.trim())) {
    // This may be the error page of the token service. The message omits it, because it may contain a token.
    throw new QuorateError({ ...refusal, detail: "what getJwt returned is not a JSON Web Token", sessionFault });
  }
  return jwt.trim();
}
