import { hasCode } from "../error.js";
import type { Credentials, Me, Session } from "../types.js";
import { has } from "../util/has.js";
import type { AnyInput, Method, ResponseOf } from "./calls.js";
import type { PasskeyCredentials } from "./security.js";
import { getCredential } from "./webauthn.js";

/** A new session, and the id of its user. */
export interface Grant {
  readonly session: Session;
  readonly userId: number;
}

/** Sends a request with exactly this token, and returns its JSON. */
type Send = (method: Method, path: string, input: AnyInput, token?: string, until?: AbortSignal) => Promise<unknown>;

/** A session that nobody uses expires by itself, so the client does not try for long to end it. */
const DISCARD_MS = 2000;

/** The requests that start, check, extend and end a session. They keep no state. */
export class SessionRequests {
  readonly #send: Send;

  constructor(send: Send) {
    this.#send = send;
  }

  async signIn(credentials: Credentials | PasskeyCredentials, until?: AbortSignal): Promise<Grant> {
    const post = (path: string, body: unknown) =>
      this.#send("post", path, { body, withoutKey: true }, undefined, until);
    const withPasskey = async ({ user, password, device }: PasskeyCredentials) => {
      const begin = "/v1/sessions/passkey/begin";
      const { public_key } = (await post(begin, { user, password })) as ResponseOf<"post", typeof begin>;
      return post("/v1/sessions/passkey/finish", { credential: await getCredential(public_key), device });
    };
    const answer = has(credentials, "passkey") ? withPasskey(credentials) : post("/v1/sessions", credentials);
    const session = (await answer) as Session;
    try {
      return { session, userId: await this.userId(session.token, {}, until) };
    } catch (error) {
      this.discard(session);
      throw error;
    }
  }

  async userId(token: string, input: AnyInput, until?: AbortSignal): Promise<number> {
    return ((await this.#send("get", "/v1/me", input, token, until)) as Me).id;
  }

  /** A lagging node may briefly refuse a new token. This linearizable read shows whether the session has ended. */
  async isValid(token: string, signal: AbortSignal | undefined, until: AbortSignal): Promise<boolean> {
    return (await unlessEnded(this.#send("get", "/v1/me", { signal }, token, until))) !== undefined;
  }

  /** Asks a node for the remaining lifetime, because this machine's clock may be wrong. */
  async timeLeftMs({ token }: Session, signal: AbortSignal): Promise<number> {
    const route = "/v1/sessions";
    const { sessions } = (await this.#send("get", route, { signal }, token)) as ResponseOf<"get", typeof route>;
    return sessions.find(({ current }) => current)?.expires_in_ms ?? Infinity;
  }

  async extend(session: Session, jwt: string, signal: AbortSignal): Promise<Session> {
    const answer = await this.#send("post", "/v1/sessions", { body: { jwt }, signal }, session.token);
    return { ...session, ...(answer as Session) };
  }

  async end({ token }: Session, input: AnyInput = {}): Promise<void> {
    // The session may have ended already, possibly through an earlier attempt of this request.
    await unlessEnded(this.#send("delete", "/v1/sessions/current", input, token));
  }

  /** Ends a session that the client has not used. */
  discard(session: Session): void {
    this.end(session, { deadlineMs: DISCARD_MS }).catch(() => undefined);
  }
}

function unlessEnded(request: Promise<unknown>): Promise<unknown> {
  return request.catch((error: unknown) => {
    if (!hasCode(error, "unauthenticated")) {
      throw error;
    }
  });
}
