import { AccessApi } from "./access/access.js";
import { Admin } from "./admin.js";
import type { ResponseOf, AnyInput, CallOptions, Inputs, Method, Path } from "./calls.js";
import { type ExportOptions, exportUser } from "./export.js";
import { Files } from "./files.js";
import { has } from "../util/has.js";
import { Nodes } from "./nodes.js";
import { MailApi } from "./mail/mail.js";
import { type Team, TeamApi } from "./team/team.js";
import { MentionApi } from "./mentions/mentions.js";
import { Notifications } from "./notifications.js";
import { pathOf } from "./path.js";
import { laterPosition } from "./position.js";
import { randomId } from "../util/random.js";
import { type SearchOptions, type SearchPage, search } from "./search.js";
import { type PasskeyCredentials, Security, type SignInMethods } from "./security.js";
import { type Scope, Sessions } from "./session.js";
import { SessionRequests } from "./session-requests.js";
import type { StallWatch } from "./stall/watch.js";
import { Store } from "../util/store.js";
import type { TokenStorage } from "./stored-session.js";
import type { Transfer } from "./transfer.js";
import { type Request, type Stream, type Timeouts, type Tracked, Transport } from "./transport.js";
import type { Credentials, Message, NewUser, Session } from "../types.js";
import { userApi } from "./user-api.js";
import { type StreamOptions, type Tokens, streamMessage } from "./writer.js";
import { Following } from "./cluster/following.js";

export interface QuorateOptions {
  /** The URLs of the nodes, or of a proxy in front of them. Default: the page's origin. */
  nodes?: readonly string[];
  /**
   * Whether the client learns of nodes that join and leave. It does so only if one of `nodes` is a node's own URL. A
   * function chooses the URLs that it may try, such as those that your Content-Security-Policy allows. Default true.
   */
  followCluster?: boolean | ((url: string) => boolean);
  /**
   * Where to store the session, so that the user stays signed in after a reload. Default: memory. Ignored with
   * `getJwt`.
   */
  storage?: TokenStorage;
  /**
   * Returns a JWT, for apps with their own sign-in. Called at the start, before the session expires, and when it has
   * ended, but not after `signOut()`. Return "" if nobody is signed in to the app. If it throws during a renewal, it is
   * called again after a pause.
   */
  getJwt?: () => Promise<string>;
  /** The time limit for one call of `getJwt`. Default 10,000. */
  getJwtMs?: number;
  /** A fixed token, such as root's. The client neither renews nor revokes it. */
  token?: string;
  /** The time limit for a call, including retries. Default 30,000. */
  deadlineMs?: number;
  /** The time limit for one attempt, after which another node is tried. Default 5000. */
  attemptMs?: number;
  /** Has the nodes refuse messages, edits and scheduled messages for an encrypted room, with the `cause` `encrypted`. */
  ifUnencrypted?: boolean;
  /** For tests: the random number generator that picks the first node and adds jitter to pauses. */
  random?: () => number;
}

/** How long a node may wait for a slow SMTP server. A shorter attempt would send the test mail again. */
const TEST_MAIL_MS = 140_000;

/** Routes that are safe to repeat. They get no idempotency key, which nodes would have to store for a day. */
const WITHOUT_KEY: readonly string[] = [
  "/v1/files/{file}/link",
  "/v1/me/confirmation",
  "/v1/me/hand-over",
  "/v1/me/password",
  "/v1/presence",
  "/v1/push/apps/{app}/test",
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
  "/v1/invite-links",
  "/v1/me/passkeys/finish",
  "/v1/me/recovery-codes",
  "/v1/me/totp",
  "/v1/rooms/{room}/incoming",
  "/v1/users/{user}/keys",
  // This creates no secret, but a second attempt could remove a later user of that name.
  "/v1/users/{user}/removal",
];

/** The requests that put text into a room, and take the header `If-Unencrypted`. */
const WITH_CLEAR_TEXT: readonly string[] = [
  "PUT /v1/me/scheduled/{name}",
  "POST /v1/rooms/{room}/messages",
  "POST /v1/rooms/{room}/messages/batch",
  "PATCH /v1/rooms/{room}/messages/{seq}",
];

/** Requests that gain nothing at the leader, and so stay with the node for reads. */
const AT_READ_NODE: readonly string[] = [
  // Nodes never redirect these to the leader. A snapshot is taken by the node that receives the request.
  "POST /v1/cluster/nodes/{id}/refill",
  "POST /v1/cluster/skip",
  "POST /v1/cluster/snapshot",
  // A link names the node for reads, so its request must notice if that node is dead.
  "POST /v1/files/{file}/link",
  // Appended text stays at the node that receives it, so a change of leader must not move the appends.
  "POST /v1/rooms/{room}/messages/{seq}/append",
  // These write no log entry.
  "POST /v1/invite-links/preview",
  "POST /v1/invite-links/recipients",
  "POST /v1/mail/test",
  "POST /v1/me/confirmation/begin",
  "POST /v1/me/hand-over",
  "POST /v1/me/passkeys/begin",
  "POST /v1/me/totp/begin",
  "PUT /v1/presence",
  "POST /v1/push/apps/{app}/test",
  "POST /v1/rooms/{room}/signals",
  "PUT /v1/rooms/{room}/typing",
  "POST /v1/sessions/passkey/begin",
];

/**
 * A typed client for the routes of docs/API.md, except the event streams and `/v1/ws`, with failover between nodes.
 * Subscribers are notified when the session starts, is renewed, or ends.
 */
export class Quorate extends Store {
  readonly access: AccessApi = new AccessApi(this);
  readonly admin: Admin = new Admin(this);
  readonly files: Files = new Files(this);
  readonly notifications: Notifications = new Notifications(this);
  readonly mentions: MentionApi = new MentionApi(this);
  readonly mail: MailApi = new MailApi(this);
  readonly team: TeamApi = new TeamApi(this, () => this.#json("get", "/v1/team", {}) as Promise<Team>);
  readonly security: Security = new Security(this);
  /** @internal */
  readonly sessions: Sessions;
  /** @internal */
  readonly following: Following | undefined;
  readonly #timeouts: Timeouts;
  readonly #ifUnencrypted: boolean;
  readonly #nodes: Nodes;
  readonly #transport: Transport;
  readonly #sessionRequests: SessionRequests;
  /** The position of this client's newest write. */
  #lastWritePosition = "";

  constructor(options: QuorateOptions = {}) {
    super();
    const page: Partial<Pick<Window, "location">> = globalThis;
    const { nodes = page.location ? [page.location.origin] : [], random = Math.random } = options;
    this.#ifUnencrypted = options.ifUnencrypted ?? false;
    this.#timeouts = { deadlineMs: options.deadlineMs ?? 30_000, attemptMs: options.attemptMs ?? 5000 };
    this.#nodes = new Nodes(nodes, random(), page.location?.origin);
    const { followCluster = true } = options;
    const accepts = followCluster === true ? () => true : followCluster;
    this.following = accepts ? new Following(this.#nodes, accepts) : undefined;
    this.#transport = new Transport(this.#nodes, random, this.following);
    const requests = new SessionRequests((...request) => this.#json(...request));
    this.sessions = new Sessions(options, requests, () => {
      this.notify();
    });
    this.#sessionRequests = requests;
  }

  /** The current session, or `undefined` if there is none. */
  get session(): Session | undefined {
    return this.sessions.session;
  }

  get isSignedIn(): boolean {
    return this.sessions.token !== undefined;
  }

  /** The URL of the node that responded last. */
  get node(): string {
    return this.#nodes.respondedLast;
  }

  /** @internal The URL of the node for reads, feeds and links. */
  get readNode(): string {
    return this.#nodes.preferred;
  }

  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  async resume(): Promise<boolean> {
    await this.sessions.resume();
    return this.isSignedIn;
  }

  /** Returns the cluster's issuers for OpenID Connect, and whether it has passkeys and sign-up. */
  async signInMethods(): Promise<SignInMethods> {
    return (await this.#json("get", "/v1/sign-in", {})) as SignInMethods;
  }

  /**
   * Starts a new session. A previous session stays valid, but this client stops using it. If the error's `cause` is
   * `second_factor`, call it again with `code` or `passkey`.
   */
  signIn(credentials: Credentials | PasskeyCredentials): Promise<Session> {
    return this.sessions.signIn(() => this.#sessionRequests.signIn(credentials));
  }

  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  signUp(user: NewUser & { password: string }): Promise<Session> {
    return this.sessions.signIn(async () => {
      await this.#json("post", "/v1/users", { body: user });
      return this.#sessionRequests.signIn({ user: user.user, password: user.password });
    });
  }

  /** Ends the session on all nodes. The client drops the session even if no node can be reached. */
  signOut(): Promise<void> {
    return this.sessions.signOut();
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
    return streamMessage(userApi(this), room, tokens, options);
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
    const request = { ...this.#request(method, path, input), transfer };
    const timeouts = { deadlineMs: this.#timeouts.deadlineMs + moreMs, attemptMs: this.#timeouts.attemptMs + moreMs };
    const terms = { isRead: method === "get", deadlineMs: timeouts.deadlineMs, signal: input.signal };
    return this.sessions.call(terms, (token, until) =>
      this.#transport.blob(withToken(request, token, until), timeouts, input.signal),
    );
  }

  /** @internal Opens a streaming response. */
  openStream(path: string, signal: AbortSignal, options: { canResume?: boolean; scope?: Scope } = {}): Promise<Stream> {
    const { canResume = true, scope } = options;
    const request = this.#request("get", path, {});
    // A stream that has opened is returned in any case, so that its caller can close it.
    return this.sessions.call({ isRead: false, deadlineMs: this.#timeouts.deadlineMs, signal, scope }, (token, until) =>
      this.#transport.open(withToken(request, token, until), this.#timeouts, signal, canResume),
    );
  }

  /** @internal Registers a connection to `readNode`, which is closed if that node leads and is replaced. */
  trackStream(close: () => void): Tracked {
    return this.#transport.track(close);
  }

  /** @internal */
  get canStream(): boolean {
    return this.#transport.canStream;
  }

  /** @internal */
  get stalls(): StallWatch | undefined {
    return this.#transport.stalls;
  }

  async #call<M extends Method, P extends Path<M>>(
    method: M,
    path: P,
    [input = {}]: readonly [AnyInput?],
  ): Promise<ResponseOf<M, P>> {
    const request = { ...this.#request(method, path, input), check: input.scope?.check };
    const usualWaitMs = path === "/v1/mail/test" ? TEST_MAIL_MS : 0;
    const { wait_ms: waitMs = usualWaitMs } = (input.body ?? input.query ?? {}) as { wait_ms?: number };
    const { deadlineMs = this.#timeouts.deadlineMs + waitMs, attemptMaxMs } = input;
    const timeouts = { ...this.#timeouts, waitMs, deadlineMs, attemptMaxMs };
    const terms = { isRead: method === "get", deadlineMs, signal: input.signal, scope: input.scope };
    // All attempts use the same idempotency key.
    const send = (token: string | undefined, until: AbortSignal) =>
      this.#send(withToken(request, token, until), timeouts, input);
    return (await this.sessions.call(terms, send)) as ResponseOf<M, P>;
  }

  /** Sends a request with exactly this token. */
  async #json(method: Method, path: string, input: AnyInput, token?: string, until?: AbortSignal): Promise<unknown> {
    const timeouts = { ...this.#timeouts, deadlineMs: input.deadlineMs ?? this.#timeouts.deadlineMs };
    return this.#send(withToken(this.#request(method, path, input), token, until), timeouts, input);
  }

  async #send(request: Request, timeouts: Timeouts, options: CallOptions): Promise<unknown> {
    const { headers, text } = await this.#transport.call(request, timeouts, options.signal);
    options.onHeaders?.(headers);
    if (request.method !== "GET") {
      this.#lastWritePosition = laterPosition(this.#lastWritePosition, headers.get("x-quorate-position") ?? "");
    }
    return text === "" ? undefined : JSON.parse(text);
  }

  #request(method: Method, template: string, input: AnyInput): Request {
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
    if (this.#ifUnencrypted && WITH_CLEAR_TEXT.includes(`${method.toUpperCase()} ${template}`)) {
      headers["if-unencrypted"] = "true";
    }
    for (const [name, value] of Object.entries(input.headers ?? {})) {
      headers[name.toLowerCase()] = value;
    }
    return {
      method: method.toUpperCase(),
      path: pathOf(template, path, query),
      headers,
      isOnce,
      isLogWrite: method !== "get" && !AT_READ_NODE.includes(`${method.toUpperCase()} ${template}`),
      sendsTo: method === "post" && isPlainSend(template, input) ? String(path?.room) : undefined,
      body: body === undefined ? undefined : JSON.stringify(body),
    };
  }
}

/** Returns whether the call sends a message that nodes store only once, and has no conditions that a frame would lose. */
function isPlainSend(template: string, { body, headers, query }: AnyInput): boolean {
  return template === "/v1/rooms/{room}/messages" && has(body, "client_id") && !headers && !query;
}

function withToken(request: Request, token: string | undefined, until: AbortSignal | undefined): Request {
  const headers = token === undefined ? request.headers : { ...request.headers, authorization: `Bearer ${token}` };
  return { ...request, headers, until };
}
