import type { Problem } from "./types.js";

/** The error codes of docs/API.md, plus `unreachable`, which means that no node responded within the deadline. */
export type ErrorCode = Problem["code"] | "unreachable";

/** Why the client itself had no token for a call. */
export type SessionFault = "user_changed" | "jwt_unavailable";

/** A request was refused or timed out. Branch on `code`. */
export class QuorateError extends Error {
  override readonly name = "QuorateError";
  readonly code: ErrorCode;
  /** The HTTP status, or 0 if no node responded. */
  readonly status: number;
  readonly detail: string;
  /** The id of the request in the node's log. Empty if no node responded. */
  readonly requestId: string;
  /** Whether the same request may succeed later. */
  readonly retryable: boolean;
  /** `unknown`: the write may have been applied. Repeating it with the same key or `client_id` is safe. */
  readonly outcome: "not_applied" | "unknown";
  /**
   * Tells apart errors with the same code: `quota`, `slow_mode`, `suspended`, `read_only`, `check`, `second_factor`,
   * `confirmation`, `guesses`, `encrypted`, `call_ended`, `call_full` or `not_in_call`.
   */
  override readonly cause: string | undefined;
  /** For `quota`, `slow_mode` and `guesses`, how long to wait before the request can succeed. */
  readonly retryAfterMs: number | undefined;
  /**
   * `user_changed`: the call's user is no longer signed in, or `getJwt` gave another user's token. `jwt_unavailable`:
   * `getJwt` failed.
   */
  readonly sessionFault?: SessionFault | undefined;
  /** For a wrong operator of a search: the `reason`, and what was typed. With it, an app can word the error itself. */
  readonly search?: Problem["search"];

  constructor(
    problem: Pick<Problem, "detail"> & Partial<Problem> & { sessionFault?: SessionFault },
    retryAfterMs?: number,
  ) {
    super(problem.detail === "" ? problem.title : problem.detail);
    this.code = problem.code ?? "unreachable";
    this.status = problem.status ?? 0;
    this.detail = problem.detail;
    this.requestId = problem.request_id ?? "";
    this.retryable = problem.retryable ?? true;
    this.outcome = problem.outcome === "unknown" ? "unknown" : "not_applied";
    this.cause = problem.cause ?? undefined;
    this.retryAfterMs = retryAfterMs;
    this.sessionFault = problem.sessionFault;
    this.search = problem.search;
  }
}

export function hasCode(error: unknown, code: ErrorCode): boolean {
  return error instanceof QuorateError && error.code === code;
}

/**
 * Returns whether the request itself was refused, so that the client must not repeat it by itself. A refusal with a
 * `cause` may be `retryable`, but perhaps only after hours.
 */
export function isRefusal(error: unknown): error is QuorateError {
  return error instanceof QuorateError && (!error.retryable || error.cause !== undefined);
}

/** Returns whether the answer came from another server than a node, such as a captive portal or a proxy. */
export function isFromElsewhere(error: QuorateError): boolean {
  return error.code === "bad_request" && error.requestId === "";
}

export function sessionError(sessionFault: SessionFault, detail: string): QuorateError {
  return new QuorateError({ code: "unauthenticated", status: 401, retryable: false, detail, sessionFault });
}

export function isUserChange(error: unknown): boolean {
  return error instanceof QuorateError && error.sessionFault === "user_changed";
}

/** Returns a copy of a `QuorateError` with this outcome, and any other error as it is. */
export function withOutcome(error: unknown, outcome: QuorateError["outcome"]): unknown {
  if (!(error instanceof QuorateError)) {
    return error;
  }
  const { code, status, detail, requestId, retryable, cause, search, sessionFault } = error;
  const problem = { code, status, detail, request_id: requestId, retryable, cause, search, outcome } as Problem;
  return new QuorateError({ ...problem, sessionFault }, error.retryAfterMs);
}
