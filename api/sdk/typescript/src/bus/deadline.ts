/** The largest `Request-Timeout-Ms` that nodes accept. */
const HEADER_MS_MAX = 60_000;
/** The longest delay that `setTimeout` supports. Longer timers fire immediately. */
const TIMER_MS_MAX = 2_147_483_647;

/** One time limit for several calls, also across services. It uses the monotonic clock. */
export class Deadline {
  readonly #endsAt: number;
  #signal: AbortSignal | undefined;

  constructor(ms: number) {
    if (!(ms >= 0 && ms <= TIMER_MS_MAX)) {
      throw new RangeError(`a deadline is 0 to ${TIMER_MS_MAX} ms away, not ${ms}`);
    }
    this.#endsAt = performance.now() + ms;
  }

  /** Creates the deadline for an incoming request from its `Request-Timeout-Ms` header, capped at `maxMs`. */
  static from(header: string | readonly string[] | null | undefined, maxMs: number): Deadline {
    return new Deadline(typeof header === "string" && /^\d+$/.test(header) ? Math.min(Number(header), maxMs) : maxMs);
  }

  get leftMs(): number {
    return Math.max(Math.floor(this.#endsAt - performance.now()), 0);
  }

  /** Options for calls of this client. A call that times out reports whether it may have been applied. */
  get options(): { deadlineMs: number } {
    return { deadlineMs: this.leftMs };
  }

  /** A signal for `fetch` and other APIs. It aborts with a `TimeoutError` at the deadline. */
  get signal(): AbortSignal {
    this.#signal ??=
      this.leftMs > 0
        ? AbortSignal.timeout(this.leftMs)
        : AbortSignal.abort(new DOMException("the deadline has passed", "TimeoutError"));
    return this.#signal;
  }

  /** Headers that pass the remaining time on to another service. */
  get headers(): Record<string, string> {
    return { "request-timeout-ms": String(Math.min(Math.max(this.leftMs, 1), HEADER_MS_MAX)) };
  }
}
