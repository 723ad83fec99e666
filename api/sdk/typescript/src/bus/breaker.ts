import { isRefusal } from "../error.js";

export interface BreakerOptions {
  /** The number of consecutive failures that opens the circuit. Default 5. */
  failuresMax?: number;
  /** How long the circuit stays open before one trial call is allowed. Default 5000. */
  openMs?: number;
  /**
   * Decides whether an error counts as a failure. By default every error does, except when a node refuses the request,
   * because such a response shows that the cluster works. An `AbortError` never counts.
   */
  isFailure?: (error: unknown) => boolean;
  /** For tests: a monotonic clock in milliseconds. */
  now?: () => number;
}

/** The circuit is open, so the call was not made. `cause` is the last failure. */
export class CircuitOpenError extends Error {
  override readonly name = "CircuitOpenError";
  readonly retryAfterMs: number;

  /** @internal */
  constructor(retryAfterMs: number, cause: unknown) {
    super(`the circuit is open for ${retryAfterMs} ms more`, { cause });
    this.retryAfterMs = retryAfterMs;
  }
}

/** Rejects calls immediately while a dependency keeps failing, so that callers do not pile up waiting for it. */
export class CircuitBreaker {
  readonly #options: Required<BreakerOptions>;
  #failures = 0;
  #cause: unknown;
  /** When the next trial call is allowed. `undefined` if the circuit is closed. */
  #openUntil: number | undefined;
  /** Incremented when the circuit opens or closes, so that the results of calls started earlier are ignored. */
  #period = 0;

  constructor(options: BreakerOptions = {}) {
    const {
      failuresMax = 5,
      openMs = 5000,
      isFailure = (error) => !isRefusal(error),
      now = () => performance.now(),
    } = options;
    if (!(failuresMax >= 1 && openMs >= 0)) {
      throw new RangeError("failuresMax is at least 1, and openMs at least 0");
    }
    this.#options = { failuresMax, openMs, isFailure, now };
  }

  /** The state of the circuit. `half-open` means that the next call is a trial. */
  get state(): "closed" | "open" | "half-open" {
    if (this.#openUntil === undefined) {
      return "closed";
    }
    return this.#options.now() < this.#openUntil ? "open" : "half-open";
  }

  /** Makes the call, or throws `CircuitOpenError`. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    const { now, openMs, isFailure } = this.#options;
    if (this.#openUntil !== undefined) {
      const leftMs = this.#openUntil - now();
      if (leftMs > 0) {
        throw new CircuitOpenError(Math.ceil(leftMs), this.#cause);
      }
      // Reject other calls while this trial runs, but only for `openMs`, because the trial may hang.
      this.#openUntil = now() + openMs;
    }
    const period = this.#period;
    try {
      const result = await call();
      this.#succeeded(period);
      return result;
    } catch (error) {
      if (!(error instanceof Error && error.name === "AbortError")) {
        if (isFailure(error)) {
          this.#failed(period, error);
        } else {
          this.#succeeded(period);
        }
      }
      throw error;
    }
  }

  #succeeded(period: number): void {
    if (period === this.#period) {
      this.#period += this.#openUntil === undefined ? 0 : 1;
      this.#openUntil = undefined;
      this.#failures = 0;
    }
  }

  #failed(period: number, error: unknown): void {
    const { failuresMax, now, openMs } = this.#options;
    if (period === this.#period && (this.#failures += 1) >= failuresMax) {
      this.#period += 1;
      this.#openUntil = now() + openMs;
      this.#cause = error;
    }
  }
}
