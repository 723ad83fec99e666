/** The largest `Request-Timeout-Ms` that nodes accept. */
const HEADER_MS_MAX = 60_000;
/** Longer timers end at once. */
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

  /** The deadline of a request that you serve: the value of its `Request-Timeout-Ms`, but no more than `maxMs`. */
  static from(header: string | readonly string[] | null | undefined, maxMs: number): Deadline {
    return new Deadline(typeof header === "string" && /^\d+$/.test(header) ? Math.min(Number(header), maxMs) : maxMs);
  }

  get leftMs(): number {
    return Math.max(Math.floor(this.#endsAt - performance.now()), 0);
  }

  /** For calls of this client. One that runs out of time says whether it may have been applied. */
  get options(): { deadlineMs: number } {
    return { deadlineMs: this.leftMs };
  }

  /** For `fetch` and all else. Aborts with a `TimeoutError`. */
  get signal(): AbortSignal {
    this.#signal ??=
      this.leftMs > 0
        ? AbortSignal.timeout(this.leftMs)
        : AbortSignal.abort(new DOMException("the deadline has passed", "TimeoutError"));
    return this.#signal;
  }

  /** Tells another service how much time is left. */
  get headers(): Record<string, string> {
    return { "request-timeout-ms": String(Math.min(Math.max(this.leftMs, 1), HEADER_MS_MAX)) };
  }
}
