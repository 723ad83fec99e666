import { abortWith, namedError } from "../util/abort.js";

/** The largest `Request-Timeout-Ms` that nodes accept. */
const HEADER_MS_MAX = 60_000;
/** The longest delay that `setTimeout` supports. Longer timers fire immediately. */
const TIMER_MS_MAX = 2_147_483_647;

/** One time limit for several calls, also across services. It uses the monotonic clock. */
export class Deadline {
  #endsAt: number;
  #expiry: AbortController | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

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
    if (!this.#expiry) {
      this.#expiry = new AbortController();
      this.#scheduleAbort();
    }
    return this.#expiry.signal;
  }

  /** Headers that pass the remaining time on to another service. */
  get headers(): Record<string, string> {
    return { "request-timeout-ms": String(Math.min(Math.max(this.leftMs, 1), HEADER_MS_MAX)) };
  }

  /** @internal Moves the deadline to a time on the clock of `performance.now()`. */
  moveTo(endsAt: number): void {
    this.#endsAt = endsAt;
    // A signal that has aborted stays so. Later callers get a new one.
    this.#expiry = this.#expiry?.signal.aborted ? undefined : this.#expiry;
    this.#scheduleAbort();
  }

  #scheduleAbort(): void {
    const abort = () => {
      if (this.#expiry) {
        abortWith(this.#expiry, namedError("TimeoutError", "the deadline has passed"));
      }
    };
    clearTimeout(this.#timer);
    if (this.leftMs === 0) {
      abort();
    } else if (this.#expiry) {
      this.#timer = setTimeout(abort, this.leftMs);
      // In Node, this timer must not keep the process alive.
      (this.#timer as { unref?: () => void }).unref?.();
    }
  }
}
