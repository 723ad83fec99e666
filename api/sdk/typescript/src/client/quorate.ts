import { Admin } from "./admin.js";
import type { ResponseOf, AnyInput, CallOptions, Inputs, Method, Path } from "./calls.js";
import { hasCode } from "../error.js";
import { type ExportOptions, exportUser } from "./export.js";
import { Files } from "./files.js";
import { has } from "../util/has.js";
import { Nodes } from "./nodes.js";
import { Notifications } from "./notifications.js";
import { pathOf } from "./path.js";
import { laterPosition } from "./position.js";
import { randomId } from "../util/random.js";
import { type SearchOptions, type SearchPage, search } from "./search.js";
import { type PasskeyCredentials, Security, type SignInMethods } from "./security.js";
import { Store } from "../util/store.js";
import type { Transfer } from "./transfer.js";
import { type Request, type Stream, type Timeouts, Transport } from "./transport.js";
import type { Credentials, Message, NewUser, Session } from "../types.js";
import { getCredential } from "./webauthn.js";
import { type StreamOptions, type Tokens, streamMessage } from "./writer.js";

/** Storage for the session, such as `localStorage`. */
export interface TokenStorage {
  getItem(key: string): string | null | Promise<string | null>;
  setItem(key: string, value: string): void | Promise<void>;
  removeItem(key: string): void | Promise<void>;
}

export interface QuorateOptions {
  /** The URLs of the nodes, or of a proxy in front of them. Default: the page's origin. */
  nodes?: readonly string[];
  /**
   * Where to store the session, so that the user stays signed in after a reload. Default: memory. Ignored with
   * `getJwt`.
   */
  storage?: TokenStorage;
  /**
   * Returns a JWT, for apps with their own sign-in. Called at the start, before the session expires, and when it has
   * ended, but not after `signOut()`.
   */
  getJwt?: () => Promise<string>;
  /** A fixed token, such as root's. The client neither renews nor revokes it. */
  token?: string;
  /** The time limit for a call, including retries. Default 30,000. */
  deadlineMs?: number;
  /** The time limit for one attempt, after which another node is tried. Default 5000. */
  attemptMs?: number;
  /** For tests: the random number generator that picks the first node and adds jitter to pauses. */
  random?: () => number;
}

const STORAGE_KEY = "quorate.session";
/** The fraction of a session's remaining lifetime after which the client extends it with a new JWT. */
const EXTEND_AFTER = 0.8;
const EXTEND_PAUSE_MIN_MS = 1000;
/** The longest delay that `setTimeout` supports. Longer timers fire immediately. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/** Routes that are safe to repeat. They get no idempotency key, which nodes would have to store for a day. */
const WITHOUT_KEY: readonly string[] = [
  "/v1/files/{file}/link",
  "/v1/me/confirmation",
  "/v1/me/password",
  "/v1/presence",
  "/v1/receipts",
  "/v1/rooms/{room}/messages/{seq}/append",
  "/v1/rooms/{room}/receipts",
  "/v1/rooms/{room}/signals",
  "/v1/rooms/{room}/threads/{seq}/follow",
  "/v1/rooms/{room}/threads/{seq}/read",
  "/v1/rooms/{room}/typing",
  "/v1/sessions",
  "/v1/sessions/current",
];

/**
 * Routes that create a secret and take no idempotency key. A delayed earlier attempt could replace the secret that a retry
 * returned, or leave one that nobody has.
 */
const NEVER_REPEATED: readonly string[] = [
  "/v1/me/passkeys/finish",
  "/v1/me/recovery-codes",
  "/v1/me/totp",
  "/v1/rooms/{room}/incoming",
  "/v1/users/{user}/keys",
];

/**
 * A typed client for the routes of docs/API.md, except the event streams and `/v1/ws`, with failover between nodes.
 * Subscribers are notified when the session starts, is renewed, or ends.
 */
export class Quorate extends Store {
  readonly admin: Admin = new Admin(this);
  readonly files: Files = new Files(this);
  readonly notifications: Notifications = new Notifications(this);
  readonly security: Security = new Security(this);
  readonly #options: QuorateOptions;
  readonly #timeouts: Timeouts;
  readonly #nodes: Nodes;
  readonly #transport: Transport;
  /**
   * Where the session is stored. It is not used with `getJwt`, because the app then decides who the user is, and a
   * stored session may belong to another user.
   */
  readonly #storage: TokenStorage | undefined;
  #session: Session | undefined;
  /** True from `signOut()` until the next sign-in or `resume()`. */
  #isSignedOut = false;
  #renewal: Promise<boolean> | undefined;
  #extendTimer: ReturnType<typeof setTimeout> | undefined;
  /** The position of this client's newest write. */
  #lastWritePosition = "";

  constructor(options: QuorateOptions = {}) {
    super();
    const page: Partial<Pick<Window, "location">> = globalThis;
    const { nodes = page.location ? [page.location.origin] : [], random = Math.random } = options;
    this.#options = options;
    this.#storage = options.getJwt ? undefined : options.storage;
    this.#timeouts = { deadlineMs: options.deadlineMs ?? 30_000, attemptMs: options.attemptMs ?? 5000 };
    this.#nodes = new Nodes(nodes, random());
    this.#transport = new Transport(this.#nodes, random);
  }

  /** The current session, or `undefined` if there is none. */
  get session(): Session | undefined {
    return this.#session;
  }

  get isSignedIn(): boolean {
    return this.#session !== undefined || this.#options.token !== undefined;
  }

  /** The URL of the node that responded last. */
  get node(): string {
    return this.#nodes.preferred;
  }

  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  async resume(): Promise<boolean> {
    this.#isSignedOut = false;
    this.#session ??= await this.#loadSession();
    if (this.#session) {
      this.#scheduleExtension();
      this.notify();
    } else if (this.#options.getJwt && !this.isSignedIn) {
      await this.#signIn({ jwt: await this.#options.getJwt() });
    }
    return this.isSignedIn;
  }

  /** Returns the cluster's issuers for OpenID Connect, and whether it has passkeys and sign-up. */
  async signInMethods(): Promise<SignInMethods> {
    return JSON.parse(await this.#send(this.#request("get", "/v1/sign-in", {}, undefined))) as SignInMethods;
  }

  /**
   * Starts a new session. A previous session stays valid, but this client stops using it. If the error's `cause` is
   * `second_factor`, call it again with `code` or `passkey`.
   */
  async signIn(credentials: Credentials | PasskeyCredentials): Promise<Session> {
    this.#isSignedOut = false;
    return this.#signIn(credentials);
  }

  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  async signUp(user: NewUser & { password: string }): Promise<Session> {
    await this.#send(this.#request("post", "/v1/users", { body: user }, undefined));
    return this.signIn({ user: user.user, password: user.password });
  }

  /** Ends the session on all nodes. The client drops the session even if no node can be reached. */
  async signOut(): Promise<void> {
    const token = this.#session?.token;
    this.#isSignedOut = true;
    await this.#setSession(undefined);
    if (token !== undefined) {
      try {
        await this.#send(this.#request("delete", "/v1/sessions/current", {}, token));
      } catch (error) {
        // The session had already ended, possibly through an earlier attempt of this request.
        if (!hasCode(error, "unauthenticated")) {
          throw error;
        }
      }
    }
  }

  get<P extends Path<"get">>(path: P, ...input: Inputs<"get", P>): Promise<ResponseOf<"get", P>> {
    return this.#call("get", path, input);
  }

  post<P extends Path<"post">>(path: P, ...input: Inputs<"post", P>): Promise<ResponseOf<"post", P>> {
    return this.#call("post", path, input);
  }

  put<P extends Path<"put">>(path: P, ...input: Inputs<"put", P>): Promise<ResponseOf<"put", P>> {
    return this.#call("put", path, input);
  }

  patch<P extends Path<"patch">>(path: P, ...input: Inputs<"patch", P>): Promise<ResponseOf<"patch", P>> {
    return this.#call("patch", path, input);
  }

  delete<P extends Path<"delete">>(path: P, ...input: Inputs<"delete", P>): Promise<ResponseOf<"delete", P>> {
    return this.#call("delete", path, input);
  }

  /** Finds messages in the user's rooms by words and "phrases". */
  search(words: string, options: SearchOptions = {}): Promise<SearchPage> {
    return search(this, words, options);
  }

  /**
   * Sends a message that grows by each token, and resolves with it when it has ended. A reader's stop, the `signal`, a
   * redaction and the limit of 64 KiB end it early. If `tokens` throws, the message stays unfinished,
   * and the error is rethrown. If a message with this `client_id` is finished already, no token is read.
   */
  stream(room: string, tokens: Tokens, options: StreamOptions = {}): Promise<Message> {
    return streamMessage(this, room, tokens, options);
  }

  /**
   * Streams a zip of all that is stored about a user, for that user and for admins. The stream fails if the zip is
   * incomplete.
   */
  exportUser(user: string, options: ExportOptions = {}): Promise<ReadableStream<Uint8Array>> {
    return exportUser(this, user, options);
  }

  /** @internal Uploads or downloads a file. A node may be silent for `moreMs` longer than in other calls. */
  transfer(method: Method, path: string, input: AnyInput, transfer: Transfer, moreMs: number): Promise<Blob> {
    const request = { ...this.#request(method, path, input, undefined), transfer };
    const timeouts = { deadlineMs: this.#timeouts.deadlineMs + moreMs, attemptMs: this.#timeouts.attemptMs + moreMs };
    return this.#withSession((token) => this.#transport.blob(withToken(request, token), timeouts, input.signal));
  }

  /** @internal Opens a streaming response. */
  openStream(path: string, signal: AbortSignal, { canResume = true } = {}): Promise<Stream> {
    return this.#withSession((token) =>
      this.#transport.open(this.#request("get", path, {}, token), this.#timeouts, signal, canResume),
    );
  }

  async #signIn(credentials: Credentials | PasskeyCredentials): Promise<Session> {
    const post = async (path: string, body: unknown): Promise<unknown> =>
      JSON.parse(await this.#send(this.#request("post", path, { body, withoutKey: true }, undefined)));
    const withPasskey = async ({ user, password, device }: PasskeyCredentials) => {
      const begin = "/v1/sessions/passkey/begin";
      const { public_key } = (await post(begin, { user, password })) as ResponseOf<"post", typeof begin>;
      return post("/v1/sessions/passkey/finish", { credential: await getCredential(public_key), device });
    };
    const answer = has(credentials, "passkey") ? withPasskey(credentials) : post("/v1/sessions", credentials);
    const session = (await answer) as Session;
    if (this.#isSignedOut) {
      // `signOut()` was called during the sign-in, so end this session too.
      this.#session = session;
      await this.signOut();
    } else {
      await this.#setSession(session);
    }
    return session;
  }

  async #call<M extends Method, P extends Path<M>>(
    method: M,
    path: P,
    [input = {}]: readonly [AnyInput?],
  ): Promise<ResponseOf<M, P>> {
    const request = this.#request(method, path, input, undefined);
    const { wait_ms: waitMs = 0 } = (input.body ?? input.query ?? {}) as { wait_ms?: number };
    const { deadlineMs = this.#timeouts.deadlineMs + waitMs, attemptMaxMs } = input;
    const timeouts = { ...this.#timeouts, waitMs, deadlineMs, attemptMaxMs };
    // All attempts use the same idempotency key.
    const text = await this.#withSession((token) => this.#send(withToken(request, token), timeouts, input));
    return (text === "" ? undefined : JSON.parse(text)) as ResponseOf<M, P>;
  }

  async #send(request: Request, timeouts = this.#timeouts, options: CallOptions = {}): Promise<string> {
    const { headers, text } = await this.#transport.call(request, timeouts, options.signal);
    options.onHeaders?.(headers);
    if (request.method !== "GET") {
      this.#lastWritePosition = laterPosition(this.#lastWritePosition, headers.get("x-quorate-position") ?? "");
    }
    return text;
  }

  #request(method: Method, template: string, input: AnyInput, token: string | undefined): Request {
    const { path, query, body } = input;
    const headers: Record<string, string> = {};
    const isOnce = (method === "post" || method === "put") && NEVER_REPEATED.includes(template);
    if (body !== undefined) {
      headers["content-type"] = "application/json";
    }
    if (method === "get") {
      // Make a local read wait for this client's last write, because the node that responds may lag behind the node
      // that accepted the write.
      if (query?.level === "local" && this.#lastWritePosition !== "") {
        headers["x-quorate-min-position"] = this.#lastWritePosition;
      }
    } else if (!isOnce && !input.withoutKey && !WITHOUT_KEY.includes(template) && !has(body, "client_id")) {
      headers["idempotency-key"] = randomId();
    }
    for (const [name, value] of Object.entries(input.headers ?? {})) {
      headers[name.toLowerCase()] = value;
    }
    const request = {
      method: method.toUpperCase(),
      path: pathOf(template, path, query),
      headers,
      isOnce,
      body: body === undefined ? undefined : JSON.stringify(body),
    };
    return withToken(request, token);
  }

  /** Makes the call with the current token. On a 401, renews the session if possible and tries once more. */
  async #withSession<T>(call: (token: string | undefined) => Promise<T>): Promise<T> {
    const session = this.#session;
    const token = session?.token ?? this.#options.token;
    try {
      return await call(token);
    } catch (error) {
      const isSameUser = () => !session || this.#session?.user === session.user;
      if (!hasCode(error, "unauthenticated") || !(await this.#hasSession(token)) || !isSameUser()) {
        throw error;
      }
      return call(this.#session?.token);
    }
  }

  /** Returns whether a usable session exists after this token was refused, and renews the session if necessary. */
  async #hasSession(refused: string | undefined): Promise<boolean> {
    if (this.#session && this.#session.token !== refused) {
      return true;
    }
    this.#renewal ??= this.#renew().finally(() => {
      this.#renewal = undefined;
    });
    return this.#renewal;
  }

  async #renew(): Promise<boolean> {
    if (this.#session) {
      try {
        // A lagging node may briefly refuse a new token. This linearizable read shows whether the session has ended.
        await this.#send(this.#request("get", "/v1/me", {}, this.#session.token));
        return true;
      } catch (error) {
        if (!hasCode(error, "unauthenticated")) {
          throw error;
        }
      }
      await this.#setSession(undefined);
    }
    if (!this.#options.getJwt || this.#options.token !== undefined || this.#isSignedOut) {
      return false;
    }
    await this.#signIn({ jwt: await this.#options.getJwt() });
    return this.isSignedIn;
  }

  async #loadSession(): Promise<Session | undefined> {
    return parseSession((await this.#storage?.getItem(STORAGE_KEY)) ?? null);
  }

  async #setSession(session: Session | undefined): Promise<void> {
    const before = this.#session;
    this.#session = session;
    this.#scheduleExtension();
    if (session) {
      await this.#storage?.setItem(STORAGE_KEY, JSON.stringify(session));
    } else if ((await this.#loadSession())?.token === before?.token) {
      // Remove only this client's session. Another tab may have stored a newer one.
      await this.#storage?.removeItem(STORAGE_KEY);
    }
    this.notify();
  }

  /**
   * Schedules the session's extension. Asks a node for the remaining lifetime, because this machine's clock may be
   * wrong. If that fails, the next 401 renews the session.
   */
  #scheduleExtension(): void {
    clearTimeout(this.#extendTimer);
    const { getJwt } = this.#options;
    const session = this.#session;
    if (!getJwt || !session) {
      return;
    }
    const extend = async () => {
      const body = { jwt: await getJwt() };
      const text = await this.#send(this.#request("post", "/v1/sessions", { body }, session.token));
      if (this.#session === session) {
        await this.#setSession({ ...session, ...(JSON.parse(text) as Session) });
      }
    };
    const schedule = async () => {
      const { sessions } = await this.get("/v1/sessions");
      const current = sessions.find((one) => one.current);
      if (current && this.#session === session) {
        const waitMs = Math.max(current.expires_in_ms * EXTEND_AFTER, EXTEND_PAUSE_MIN_MS);
        this.#extendTimer = setTimeout(
          () => {
            extend().catch(() => {
              this.#scheduleExtension();
            });
          },
          Math.min(waitMs, TIMER_MAX_MS),
        );
        // In Node, this timer must not keep the process alive.
        (this.#extendTimer as { unref?: () => void }).unref?.();
      }
    };
    schedule().catch(() => undefined);
  }
}

function withToken(request: Request, token: string | undefined): Request {
  return token === undefined
    ? request
    : { ...request, headers: { ...request.headers, authorization: `Bearer ${token}` } };
}

function parseSession(text: string | null): Session | undefined {
  try {
    const session = JSON.parse(text ?? "null") as Partial<Session> | null;
    return typeof session?.token === "string" ? (session as Session) : undefined;
  } catch {
    return undefined;
  }
}
