import { QuorateError, withOutcome } from "../error.js";
import { identify, watchLeader } from "./leader.js";
import { type Node, type Nodes, backoffMs } from "./nodes.js";
import type { Problem } from "../types.js";
import { sendOverSocket } from "./stall/socket.js";
import { StallWatch } from "./stall/watch.js";
import { sleep } from "../util/time.js";
import type { Transfer } from "./transfer.js";
import type { Following } from "./cluster/following.js";
import { originOf } from "./cluster/urls.js";
import { type ReadText, openEvents } from "./xhr/events.js";
import type { Attempt } from "./xhr/request.js";
import { hasStreamingFetch, uncached } from "../util/fetch.js";
import { abortReason, throwIfAborted } from "../util/abort.js";

/** The node's time-out is this much shorter than the client's, so that the node's own time-out error arrives first. */
const GRACE_MS = 500;
/** The largest `Request-Timeout-Ms` that nodes accept. */
const REQUEST_TIMEOUT_MAX_MS = 60_000;
/**
 * The HTTP statuses that nodes send before looking up the idempotency key. Such a response does not show whether an
 * earlier attempt was applied.
 */
const CHECKED_BEFORE_THE_KEY = [400, 401, 405, 413, 415];
/**
 * Error codes that concern only one node. Their `Retry-After` header is ignored, because it asks for a longer pause
 * than a failover takes.
 */
const NODE_SPECIFIC_CODES: readonly string[] = ["no_leader", "not_ready", "shutting_down"];
/**
 * The time that an attempt spends transferring a file is added to the call's deadline, for at most this many attempts.
 * Later attempts do not extend the deadline.
 */
const TRANSFERS_MAX = 5;
/** The codes with which Node.js refuses a certificate because it does not know the authority. */
const UNKNOWN_AUTHORITY = /^UNABLE_TO_(VERIFY_LEAF|GET_ISSUER)|SELF_SIGNED_CERT|^CERT_SIGNATURE_FAILURE/;
/** The codes with which Node.js refuses a certificate for another time or host. */
const INVALID_CERTIFICATE = /^CERT_(HAS_EXPIRED|NOT_YET_VALID)|^ERR_TLS_CERT_ALTNAME_INVALID/;

/** One logical request. Every attempt sends the same data, so it must be safe to repeat. */
export interface Request {
  readonly method: string;
  /** The encoded path, including the query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** If true, the request is not safe to repeat, and is not retried after an attempt that may have been applied. */
  readonly isOnce?: boolean;
  /** If true, the request writes to the log, so a follower would forward it to the leader. */
  readonly isLogWrite?: boolean;
  /** The room, if the request only sends a message with a `client_id`. A WebSocket can then carry it too. */
  readonly sendsTo?: string | undefined;
  /** Set for a file upload or download. */
  readonly transfer?: Transfer;
  /** Sends each attempt, in place of `fetch`. */
  readonly send?: ((url: string, attempt: Attempt) => Promise<Response>) | undefined;
  /** When this aborts, no further attempt starts, and the call fails with its reason. A running attempt goes on. */
  readonly until?: AbortSignal | undefined;
  /** Called before each attempt. If it returns an error, the call fails with that. */
  readonly check?: (() => QuorateError | undefined) | undefined;
}

export interface Timeouts {
  /** The time limit for the call, including all attempts and pauses. */
  readonly deadlineMs: number;
  /** The time limit for one attempt. */
  readonly attemptMs: number;
  /** The request's `wait_ms`. Each attempt may take this much longer. */
  readonly waitMs?: number;
  /** An upper limit for one attempt, including `GRACE_MS`. */
  readonly attemptMaxMs?: number;
}

export interface Stream {
  /** It is `undefined` where `fetch` has no streams. */
  readonly chunks: ReadableStreamDefaultReader<Uint8Array> | undefined;
  /** Reads the stream as text, in place of `chunks`. */
  readonly readText: ReadText;
  close(): void;
  /** Reports that the stream broke, so that the next one opens on another node if there is one. */
  lost(): void;
}

export interface Tracked {
  readonly forget: () => void;
  readonly lost: () => void;
}

/** A failed attempt that should be retried. */
interface Retry {
  readonly problem: Pick<Problem, "detail"> & Partial<Problem>;
  readonly retryAfterMs: number;
  /** Whether the attempt may have been applied. */
  readonly uncertain: boolean;
  readonly timedOut?: boolean;
  readonly isUntrusted?: boolean;
}

/** Sends a request to one node after another until it succeeds, is refused, or reaches its deadline. */
export class Transport {
  /** Whether responses can be read while they arrive. */
  canStream = hasStreamingFetch();
  readonly #stalls: StallWatch | undefined;
  readonly #following: Following | undefined;
  readonly #nodes: Nodes;
  readonly #random: () => number;
  /** The function that closes each open stream that can resume at another node, and the stream's node. */
  readonly #streams = new Map<() => void, Node>();
  /** The sockets that carry a copy of a send. */
  readonly #copies = new Set<WebSocket>();

  constructor(nodes: Nodes, random: () => number, following?: Following) {
    this.#nodes = nodes;
    this.#random = random;
    this.#following = following;
    this.#stalls = StallWatch.forNodes(nodes.urls);
  }

  /** A client that has learnt other nodes turns to those instead. */
  get stalls(): StallWatch | undefined {
    return this.#stalls?.isFor(this.#nodes.urls) ? this.#stalls : undefined;
  }

  /** Sends the request, and returns the response's headers and its whole body as text. */
  async call(request: Request, timeouts: Timeouts, signal?: AbortSignal): Promise<{ headers: Headers; text: string }> {
    return this.#perform(request, timeouts, signal, async (response) => {
      const text = await response.text();
      // An app may have replaced `fetch` with one that has no streams.
      this.canStream &&= text === "" || Boolean(response.body);
      return { headers: response.headers, text };
    });
  }

  /** Like `call`, but returns the body as a `Blob`. */
  async blob(request: Request, timeouts: Timeouts, signal?: AbortSignal): Promise<Blob> {
    return this.#perform(request, timeouts, signal, (response) => response.blob());
  }

  /**
   * Opens a streaming response. The time limits apply only until its headers arrive. A stream that `canResume` is closed
   * when its node is a leader that was replaced. Any other stream stays, because the node may still complete it.
   */
  async open(request: Request, timeouts: Timeouts, signal: AbortSignal, canResume: boolean): Promise<Stream> {
    let readEvents: ReadText | undefined;
    const byRequest = async (url: string, attempt: Attempt) => {
      const { response, read } = await openEvents(url, attempt);
      readEvents = read;
      return response;
    };
    const send = this.canStream || typeof XMLHttpRequest !== "function" ? undefined : byRequest;
    return this.#perform({ ...request, send }, timeouts, signal, (response, abort, node) => {
      const chunks = readEvents ? undefined : response.body?.getReader();
      const readText = chunks ? textOf(chunks) : readEvents;
      if (!readText) {
        throw new TypeError("this runtime cannot read the body of an answer as a stream");
      }
      signal.addEventListener("abort", abort, { once: true });
      const close = () => {
        this.#streams.delete(close);
        signal.removeEventListener("abort", abort);
        abort();
      };
      if (canResume) {
        this.#streams.set(close, node);
      }
      const lost = () => {
        this.#nodes.failed(node, performance.now(), 0, this.#random());
      };
      return { chunks, readText, close, lost };
    });
  }

  /** Treats a connection that the caller opens to the preferred node like a stream that can resume. */
  track(close: () => void): Tracked {
    const node = this.#nodes.preferredNode;
    this.#streams.set(close, node);
    return {
      forget: () => this.#streams.delete(close),
      lost: () => {
        this.#nodes.failed(node, performance.now(), 0, this.#random());
      },
    };
  }

  #closeStreamsAt(node: Node): void {
    for (const [close, at] of this.#streams) {
      if (at === node) {
        close();
      }
    }
  }

  async #perform<T>(
    request: Request,
    { deadlineMs, attemptMs, waitMs: pollMs = 0, attemptMaxMs = Infinity }: Timeouts,
    signal: AbortSignal | undefined,
    read: (response: Response, abort: () => void, node: Node) => T | Promise<T>,
  ): Promise<T> {
    // A write costs less at the leader. One that cannot be given up avoids the risk that the leader has died.
    const prefersLeader = request.isLogWrite === true && mayAbandon(request);
    let deadline = performance.now() + deadlineMs;
    let transfers = 0;
    let uncertain = false;
    let throttled = 0;
    let pauseMs = 0;
    let last: Retry["problem"] = { detail: "" };
    const untrustedUrls = new Set<string>();
    for (;;) {
      throwIfAborted(signal);
      const obstacle: unknown = abortReason(request.until) ?? request.check?.();
      if (obstacle) {
        throw withOutcome(obstacle, uncertain ? "unknown" : "not_applied");
      }
      const { node, waitMs } = this.#nodes.choose(performance.now(), prefersLeader);
      const asLeader = prefersLeader && node === this.#nodes.leader;
      const leftMs = deadline - performance.now();
      pauseMs = Math.max(pauseMs, waitMs);
      if (pauseMs >= leftMs) {
        throw new QuorateError({
          ...last,
          detail: `no answer within ${deadlineMs / 1000} s: ${last.detail}`,
          outcome: uncertain ? "unknown" : "not_applied",
        });
      }
      if (pauseMs > 0) {
        await sleep(pauseMs, signal, request.until).catch(() => undefined);
        pauseMs = 0;
        // Choose again, because other requests may have found a working node during the pause.
        continue;
      }
      this.#nodes.recordAttempt(node);
      const responseMs = Math.min(attemptMs + GRACE_MS, attemptMaxMs, leftMs);
      const budgetMs = Math.min(responseMs + pollMs, leftMs);
      // The time-out to send to the node. It excludes `wait_ms`, because the node adds that itself.
      const nodeMs = nodeTimeMs(responseMs);
      const began = performance.now();
      let movedAt = began;
      const outcome = await this.#attempt(node, request, { budgetMs, nodeMs, pollMs }, signal, read, {
        moved: () => (movedAt = performance.now()),
        // The response to the request does not say whether the copy was applied.
        copied: () => (uncertain = true),
      });
      if (movedAt > began && transfers++ < TRANSFERS_MAX) {
        deadline += movedAt - began;
      }
      if ("result" in outcome) {
        this.#nodes.succeeded(node, asLeader);
        if (prefersLeader) {
          void Promise.allSettled(this.#nodes.beginSearch(performance.now()).map(identify));
        }
        return outcome.result;
      }
      if ("refused" in outcome) {
        this.#nodes.succeeded(node, asLeader);
        throw refusalError(request, outcome.refused, uncertain);
      }
      const { problem, retryAfterMs } = outcome.retry;
      uncertain ||= outcome.retry.uncertain;
      // An error with a cause is no failure of the node. Wait only for a quota that ends before the deadline.
      if (problem.cause !== undefined && (problem.cause !== "quota" || retryAfterMs >= deadline - performance.now())) {
        this.#nodes.succeeded(node, asLeader);
        throw new QuorateError(uncertain ? { ...problem, outcome: "unknown" } : problem, retryAfterMs || undefined);
      }
      // Prefer an error from a running node to a connection error, and that to an attempt that the deadline cut short.
      const wasCutShort = outcome.retry.timedOut && budgetMs === leftMs && last.detail !== "";
      if (problem.code !== undefined || (last.code === undefined && !wasCutShort)) {
        last = { ...problem, detail: `${node.url}: ${problem.detail}` };
      }
      if (uncertain && request.isOnce) {
        throw new QuorateError({ ...last, outcome: "unknown" });
      }
      if (problem.code === "rate_limited") {
        // The rate limit applies to the caller, so pause instead of switching nodes.
        pauseMs = Math.max(retryAfterMs, backoffMs(throttled++, this.#random()));
      } else {
        this.#nodes.failed(node, performance.now(), retryAfterMs, this.#random());
      }
      if (!outcome.retry.isUntrusted) {
        untrustedUrls.delete(node.url);
        continue;
      }
      untrustedUrls.add(node.url);
      // Waiting does not mend a certificate.
      if (this.#nodes.urls.every((url) => untrustedUrls.has(url))) {
        const detail = `${node.url}: ${problem.detail}`;
        throw new QuorateError({ detail, outcome: uncertain ? "unknown" : "not_applied" });
      }
    }
  }

  async #attempt<T>(
    node: Node,
    request: Request,
    { budgetMs, nodeMs, pollMs }: { budgetMs: number; nodeMs: number; pollMs: number },
    signal: AbortSignal | undefined,
    read: (response: Response, abort: () => void, node: Node) => T | Promise<T>,
    { moved, copied }: { moved: () => void; copied: () => void },
  ): Promise<{ result: T } | { refused: Problem } | { retry: Retry }> {
    const isWrite = request.method !== "GET";
    const abort = new AbortController();
    const stop = () => {
      abort.abort();
    };
    signal?.addEventListener("abort", stop, { once: true });
    let timer = setTimeout(stop, budgetMs);
    const restartTimer = () => {
      if (!abort.signal.aborted) {
        clearTimeout(timer);
        timer = setTimeout(stop, budgetMs);
        moved();
      }
    };
    const answered = new AbortController();
    let silence = `no answer within ${Math.round(budgetMs)} ms`;
    if (node.leaderId !== undefined && mayAbandon(request)) {
      void watchLeader(node.leaderId, this.#nodes.except(node), pollMs > 0, answered.signal, () => {
        silence = "the leader did not answer, and another node has replaced it";
        node.leaderId = undefined;
        stop();
        this.#closeStreamsAt(node);
      });
    }
    try {
      const url = node.url + request.path;
      const attempt = {
        method: request.method,
        headers: { ...request.headers, "request-timeout-ms": String(nodeMs) },
        body: request.body ?? null,
        ...uncached(),
        credentials: this.stalls?.credentials ?? "omit",
        signal: abort.signal,
      } as const;
      const response = await (request.transfer
        ? request.transfer(url, attempt, restartTimer)
        : this.#orOverSocket(
            (request.send ?? fetch)(url, attempt),
            node,
            request,
            pollMs > 0,
            answered.signal,
            copied,
          ));
      answered.abort();
      this.#nodes.recordRoles(node, response.headers);
      this.#following?.recordTag(response.headers.get("x-quorate-node-list"));
      // A development server or a captive portal answers every request with its own page.
      const isPage = !request.transfer && response.headers.get("content-type")?.startsWith("text/html") === true;
      if (response.ok && !isPage) {
        return { result: await read(response, stop, node) };
      }
      const problem = await problemOf(response, node);
      const { status } = response;
      // 507 (disk full) needs an operator, so retrying does not help.
      if ((status < 500 && status !== 408 && status !== 429) || status === 507) {
        return { refused: problem };
      }
      const retryAfterMs = NODE_SPECIFIC_CODES.includes(problem.code) ? 0 : retryAfter(response.headers);
      return { retry: { problem, retryAfterMs, uncertain: isWrite && problem.outcome !== "not_applied" } };
    } catch (error) {
      throwIfAborted(signal);
      const timedOut = abort.signal.aborted;
      const code = networkCodeOf(error);
      const isUntrusted = UNKNOWN_AUTHORITY.test(code) || INVALID_CERTIFICATE.test(code);
      const hint = UNKNOWN_AUTHORITY.test(code)
        ? " (set NODE_EXTRA_CA_CERTS to the path of the cluster's ca.crt)"
        : corsHint(node);
      const problem = { detail: timedOut ? silence : describe(error) + hint };
      const uncertain = isWrite && !isUntrusted && code !== "ECONNREFUSED";
      return { retry: { problem, retryAfterMs: 0, uncertain, timedOut, isUntrusted } };
    } finally {
      answered.abort();
      if (request.transfer || request.sendsTo !== undefined) {
        // A refusal may arrive before the whole file is sent, and a WebSocket may answer before the request does.
        stop();
      }
      clearTimeout(timer);
      signal?.removeEventListener("abort", stop);
    }
  }

  /** Returns the response, or that to a copy over a WebSocket if the connection stalls and the copy is faster. */
  #orOverSocket(
    response: Promise<Response>,
    node: Node,
    request: Request,
    isLongPoll: boolean,
    answered: AbortSignal,
    copied: () => void,
  ): Promise<Response> {
    const { stalls } = this;
    if (!stalls) {
      return response;
    }
    if (!isLongPoll) {
      stalls.expectAnswer(answered);
    }
    const maySend = () => {
      const isWanted = stalls.since !== undefined && !request.until?.aborted && !request.check?.();
      if (isWanted) {
        copied();
      }
      return isWanted;
    };
    const began = performance.now();
    const isOnSpare = stalls.credentials !== "omit";
    return new Promise((resolve, reject) => {
      response.then((response) => {
        if (!isOnSpare) {
          stalls.answered(performance.now() - began);
        }
        resolve(response);
      }, reject);
      stalls.onStall(
        () => void sendOverSocket(node.url, request, this.#copies, answered, maySend).then(resolve),
        answered,
      );
    });
  }
}

function textOf(chunks: ReadableStreamDefaultReader<Uint8Array>): ReadText {
  let decoder: TextDecoder | undefined;
  return async () => {
    const chunk = await chunks.read().catch(() => undefined);
    return chunk?.value && (decoder ??= new TextDecoder()).decode(chunk.value, { stream: true });
  };
}

/** Only a request that is safe and cheap to repeat may be given up early. */
function mayAbandon(request: Request): boolean {
  return !request.isOnce && !request.transfer;
}

function nodeTimeMs(budgetMs: number): number {
  // The node's time-out is `GRACE_MS` shorter than the client's, but at least half of it.
  const ms = Math.max(budgetMs - GRACE_MS, budgetMs / 2, 1);
  return Math.min(Math.ceil(ms), REQUEST_TIMEOUT_MAX_MS);
}

/**
 * Builds the error for a request that a node refused. If an earlier attempt may have been applied, the outcome is
 * `unknown`. The exception is a refusal that the node sent after it looked up the idempotency key.
 */
function refusalError(request: Request, problem: Problem, uncertain: boolean): QuorateError {
  const isKeyed = "idempotency-key" in request.headers;
  const isUnknown = uncertain && !(isKeyed && !CHECKED_BEFORE_THE_KEY.includes(problem.status));
  return new QuorateError(isUnknown ? { ...problem, outcome: "unknown" } : problem);
}

/** Parses the problem document, or builds one if there is none, as in a response from a proxy. */
async function problemOf(response: Response, node: Node): Promise<Problem> {
  const text = await response.text();
  try {
    const problem = JSON.parse(text) as Partial<Problem> | null;
    if (typeof problem?.code === "string") {
      return problem as Problem;
    }
  } catch {
    // The body is not JSON. Build a problem document below.
  }
  const isRefused = response.status < 500;
  const answer = `HTTP status ${response.status}: ${text.slice(0, 200).trim()}`.replace(/: $/, "");
  return {
    type: "about:blank",
    title: response.statusText,
    status: response.status,
    detail: isRefused ? `the answer of ${node.url} is not from a Quorate node: ${answer}` : answer,
    code: isRefused ? "bad_request" : "internal",
    request_id: "",
    retryable: !isRefused,
    outcome: isRefused ? "not_applied" : "unknown",
  };
}

function retryAfter(headers: Headers): number {
  const seconds = Number(headers.get("retry-after") ?? 0);
  return Number.isFinite(seconds) ? seconds * 1000 : 0;
}

/** Returns why the connection failed, such as `ECONNREFUSED`. Only Node reports this; browsers hide the cause. */
function networkCodeOf(error: unknown): string {
  const cause = error instanceof Error ? (error.cause as { code?: unknown } | undefined) : undefined;
  return typeof cause?.code === "string" ? cause.code : "";
}

/** Browsers report a dead node and a refused origin with the same error. */
function corsHint(node: Node): string {
  const page: Partial<Pick<Window, "location">> = globalThis;
  const origin = page.location?.origin;
  const isOtherOrigin = origin !== undefined && origin !== originOf(node.url);
  return isOtherOrigin ? ` (the node is down, or runs without --cors-origin ${origin})` : "";
}

function describe(error: unknown): string {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error;
  return cause instanceof Error ? `${cause.name} ${cause.message}`.trim() : String(cause);
}
