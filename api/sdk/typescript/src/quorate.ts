import type { Answer, AnyInput, Inputs, Method, Path } from "./calls.js";
import { hasCode } from "./error.js";
import { Files } from "./files.js";
import { Nodes } from "./nodes.js";
import { Notifications } from "./notifications.js";
import { pathOf } from "./path.js";
import { later } from "./position.js";
import { randomId } from "./random.js";
import { type SearchOptions, type SearchPage, search } from "./search.js";
import { Store } from "./store.js";
import type { Transfer } from "./transfer.js";
import { type Request, type Stream, type Times, Transport } from "./transport.js";
import type { Credentials, NewUser, Session } from "./types.js";

/** `localStorage` is one. */
export interface TokenStorage {
  getItem(key: string): string | null | Promise<string | null>;
  setItem(key: string, value: string): void | Promise<void>;
  removeItem(key: string): void | Promise<void>;
}

export interface QuorateOptions {
  /** URLs of nodes, or of a proxy before them. Default: where the page comes from. */
  nodes?: readonly string[];
  /** Keeps the session, so that a reload stays signed in. Default: only memory. Not used with `getJwt`. */
  storage?: TokenStorage;
  /**
   * Where your app has its own sign-in: called at the start, before the session ends, and when it has ended, but not after
   * `signOut()`.
   */
  getJwt?: () => Promise<string>;
  /** A token that this client neither gets nor ends, such as root's. */
  token?: string;
  /** Bounds a call with all its attempts. Default 30,000. */
  deadlineMs?: number;
  /** Bounds one attempt; then another node is asked. Default 5000. */
  attemptMs?: number;
  /** For tests: decides which node is asked first, and how pauses vary. */
  random?: () => number;
}

const STORAGE_KEY = "quorate.session";
/** The client prolongs a session with a new JWT when this part of it has passed. */
const PROLONG_AFTER = 0.8;
const PROLONG_PAUSE_MIN_MS = 1000;
/** Longer timers end at once. */
const TIMER_MAX_MS = 2 ** 31 - 1;

/** Repeating these changes nothing, so no node has to remember a key for a day. */
const WITHOUT_KEY: readonly string[] = [
  "/v1/files/{file}/link",
  "/v1/presence",
  "/v1/receipts",
  "/v1/rooms/{room}/receipts",
  "/v1/rooms/{room}/threads/{seq}/read",
  "/v1/rooms/{room}/typing",
  "/v1/sessions",
  "/v1/sessions/current",
];

/**
 * Calls every route of docs/API.md, typed, at whichever node answers. Subscribers hear when the session begins, is
 * renewed, or ends.
 */
export class Quorate extends Store {
  readonly files: Files = new Files(this);
  readonly notifications: Notifications = new Notifications(this);
  readonly #options: QuorateOptions;
  readonly #times: Times;
  readonly #nodes: Nodes;
  readonly #transport: Transport;
  /** With `getJwt`, the app knows who its user is. What is stored may be of somebody else. */
  readonly #storage: TokenStorage | undefined;
  #session: Session | undefined;
  /** Until the next sign-in or `resume()`. */
  #isSignedOut = false;
  #renewal: Promise<boolean> | undefined;
  #prolonging: ReturnType<typeof setTimeout> | undefined;
  /** The state after the newest write. */
  #written = "";

  constructor(options: QuorateOptions = {}) {
    super();
    const page: Partial<Pick<Window, "location">> = globalThis;
    const { nodes = page.location ? [page.location.origin] : [], random = Math.random } = options;
    this.#options = options;
    this.#storage = options.getJwt ? undefined : options.storage;
    this.#times = { deadlineMs: options.deadlineMs ?? 30_000, attemptMs: options.attemptMs ?? 5000 };
    this.#nodes = new Nodes(nodes, random());
    this.#transport = new Transport(this.#nodes, random);
  }

  /** Undefined: nobody is signed in. */
  get session(): Session | undefined {
    return this.#session;
  }

  get isSignedIn(): boolean {
    return this.#session !== undefined || this.#options.token !== undefined;
  }

  /** The URL of the node that answered last. */
  get node(): string {
    return this.#nodes.preferred;
  }

  /** Goes on with the session of `storage`, or signs in with `getJwt`. False: somebody has to sign in. */
  async resume(): Promise<boolean> {
    this.#isSignedOut = false;
    this.#session ??= await this.#stored();
    if (this.#session) {
      this.#prolongInTime();
      this.notify();
    } else if (this.#options.getJwt && !this.isSignedIn) {
      await this.#signIn({ jwt: await this.#options.getJwt() });
    }
    return this.isSignedIn;
  }

  /** Begins a session. One that there was goes on without this client. */
  async signIn(credentials: Credentials): Promise<Session> {
    this.#isSignedOut = false;
    return this.#signIn(credentials);
  }

  /** Makes an account and signs in. Nodes permit it with `--sign-up open`. */
  async signUp(user: NewUser & { password: string }): Promise<Session> {
    await this.#send(this.#request("post", "/v1/users", { body: user }, undefined));
    return this.signIn({ user: user.user, password: user.password });
  }

  /** Ends the session on all nodes. The client forgets it also when no node can be reached. */
  async signOut(): Promise<void> {
    const token = this.#session?.token;
    this.#isSignedOut = true;
    await this.#setSession(undefined);
    if (token !== undefined) {
      try {
        await this.#send(this.#request("delete", "/v1/sessions/current", {}, token));
      } catch (error) {
        // An earlier attempt has ended it, or it was over.
        if (!hasCode(error, "unauthenticated")) {
          throw error;
        }
      }
    }
  }

  get<P extends Path<"get">>(path: P, ...input: Inputs<"get", P>): Promise<Answer<"get", P>> {
    return this.#call("get", path, input);
  }

  post<P extends Path<"post">>(path: P, ...input: Inputs<"post", P>): Promise<Answer<"post", P>> {
    return this.#call("post", path, input);
  }

  put<P extends Path<"put">>(path: P, ...input: Inputs<"put", P>): Promise<Answer<"put", P>> {
    return this.#call("put", path, input);
  }

  patch<P extends Path<"patch">>(path: P, ...input: Inputs<"patch", P>): Promise<Answer<"patch", P>> {
    return this.#call("patch", path, input);
  }

  delete<P extends Path<"delete">>(path: P, ...input: Inputs<"delete", P>): Promise<Answer<"delete", P>> {
    return this.#call("delete", path, input);
  }

  /** Finds messages in the user's rooms by words and "phrases". */
  search(words: string, options: SearchOptions = {}): Promise<SearchPage> {
    return search(this, words, options);
  }

  /** @internal A call that moves a file. A node may be silent for `moreMs` longer than in other calls. */
  transfer(method: Method, path: string, input: AnyInput, transfer: Transfer, moreMs: number): Promise<Blob> {
    const request = { ...this.#request(method, path, input, undefined), transfer };
    const times = { deadlineMs: this.#times.deadlineMs + moreMs, attemptMs: this.#times.attemptMs + moreMs };
    return this.#signedIn((token) => this.#transport.blob(withToken(request, token), times, input.signal));
  }

  /** @internal The beginning of an endless answer. */
  openStream(path: string, signal: AbortSignal): Promise<Stream> {
    return this.#signedIn((token) => this.#transport.open(this.#request("get", path, {}, token), this.#times, signal));
  }

  async #signIn(credentials: Credentials): Promise<Session> {
    const text = await this.#send(this.#request("post", "/v1/sessions", { body: credentials }, undefined));
    const session = JSON.parse(text) as Session;
    if (this.#isSignedOut) {
      // Somebody has signed out meanwhile, and that concerns this session too.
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
  ): Promise<Answer<M, P>> {
    const request = this.#request(method, path, input, undefined);
    const { wait_ms: waitMs = 0 } = (input.body ?? input.query ?? {}) as { wait_ms?: number };
    const { deadlineMs = this.#times.deadlineMs + waitMs, attemptMaxMs } = input;
    const times = { ...this.#times, waitMs, deadlineMs, attemptMaxMs };
    // All attempts have the same key.
    const text = await this.#signedIn((token) => this.#send(withToken(request, token), times, input.signal));
    return (text === "" ? undefined : JSON.parse(text)) as Answer<M, P>;
  }

  async #send(request: Request, times = this.#times, signal?: AbortSignal): Promise<string> {
    const { headers, text } = await this.#transport.call(request, times, signal);
    if (request.method !== "GET") {
      this.#written = later(this.#written, headers.get("x-quorate-position") ?? "");
    }
    return text;
  }

  #request(method: Method, template: string, input: AnyInput, token: string | undefined): Request {
    const { path, query, body } = input;
    const headers: Record<string, string> = {};
    // It takes no key, and a late attempt would replace the URL that the caller got.
    const isOnce = method === "post" && template === "/v1/rooms/{room}/incoming";
    if (body !== undefined) {
      headers["content-type"] = "application/json";
    }
    if (method === "get") {
      // The node that answers may be behind the one that took the caller's last write.
      if (query?.level === "local" && this.#written !== "") {
        headers["x-quorate-min-position"] = this.#written;
      }
    } else if (!isOnce && !input.withoutKey && !WITHOUT_KEY.includes(template) && !hasClientId(body)) {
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

  /** Calls with the token, and again with a new one if that has ended and can be renewed. */
  async #signedIn<T>(call: (token: string | undefined) => Promise<T>): Promise<T> {
    const session = this.#session;
    const token = session?.token ?? this.#options.token;
    try {
      return await call(token);
    } catch (error) {
      const isSamePerson = () => !session || this.#session?.user === session.user;
      if (!hasCode(error, "unauthenticated") || !(await this.#hasSession(token)) || !isSamePerson()) {
        throw error;
      }
      return call(this.#session?.token);
    }
  }

  /** Whether there is a session after all, now that this token was refused. */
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
        // A node that is behind refuses a new token, but not for long. This call waits for the cluster's answer.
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

  async #stored(): Promise<Session | undefined> {
    return parseSession((await this.#storage?.getItem(STORAGE_KEY)) ?? null);
  }

  async #setSession(session: Session | undefined): Promise<void> {
    const before = this.#session;
    this.#session = session;
    this.#prolongInTime();
    if (session) {
      await this.#storage?.setItem(STORAGE_KEY, JSON.stringify(session));
    } else if ((await this.#stored())?.token === before?.token) {
      // Otherwise another tab has signed in since.
      await this.#storage?.removeItem(STORAGE_KEY);
    }
    this.notify();
  }

  /** Asks how long the session lasts: this machine's clock may be wrong. If it fails, the next 401 renews the session. */
  #prolongInTime(): void {
    clearTimeout(this.#prolonging);
    const { getJwt } = this.#options;
    const session = this.#session;
    if (!getJwt || !session) {
      return;
    }
    const prolong = async () => {
      const body = { jwt: await getJwt() };
      const text = await this.#send(this.#request("post", "/v1/sessions", { body }, session.token));
      if (this.#session === session) {
        await this.#setSession({ ...session, ...(JSON.parse(text) as Session) });
      }
    };
    const plan = async () => {
      const { sessions } = await this.get("/v1/sessions");
      const current = sessions.find((one) => one.current);
      if (current && this.#session === session) {
        const waitMs = Math.max(current.expires_in_ms * PROLONG_AFTER, PROLONG_PAUSE_MIN_MS);
        this.#prolonging = setTimeout(
          () => {
            prolong().catch(() => {
              this.#prolongInTime();
            });
          },
          Math.min(waitMs, TIMER_MAX_MS),
        );
        // In Node, nobody waits for this timer alone.
        (this.#prolonging as { unref?: () => void }).unref?.();
      }
    };
    plan().catch(() => undefined);
  }
}

function withToken(request: Request, token: string | undefined): Request {
  return token === undefined
    ? request
    : { ...request, headers: { ...request.headers, authorization: `Bearer ${token}` } };
}

function hasClientId(body: unknown): boolean {
  return typeof body === "object" && body !== null && "client_id" in body;
}

function parseSession(text: string | null): Session | undefined {
  try {
    const session = JSON.parse(text ?? "null") as Partial<Session> | null;
    return typeof session?.token === "string" ? (session as Session) : undefined;
  } catch {
    return undefined;
  }
}
