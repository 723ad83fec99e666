import { isRefusal } from "../error.js";

export interface BreakerOptions {
  /** So many failures in a row open the circuit. Default 5. */
  failuresMax?: number;
  /** After so long, one call may try again. Default 5000. */
  openMs?: number;
  /** Default: every error but a node's refusal, which shows that the cluster works. An `AbortError` never counts. */
  isFailure?: (error: unknown) => boolean;
  /** For tests: a monotonic clock in milliseconds. */
  now?: () => number;
}

/** The call was not made. `cause` is the last failure. */
export class CircuitOpenError extends Error {
  override readonly name = "CircuitOpenError";
  readonly retryAfterMs: number;

  /** @internal */
  constructor(retryAfterMs: number, cause: unknown) {
    super(`the circuit is open for ${retryAfterMs} ms more`, { cause });
    this.retryAfterMs = retryAfterMs;
  }
}

/** Fails at once while something keeps failing, so that callers do not pile up behind it. */
export class CircuitBreaker {
  readonly #options: Required<BreakerOptions>;
  #failures = 0;
  #cause: unknown;
  /** Undefined: the circuit is closed. */
  #openUntil: number | undefined;
  /** Grows when the circuit opens or closes. A call that began before that says nothing about the present. */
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

  /** `half-open`: the next call is a trial. */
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
      // Others wait for this trial, but not for ever: it may hang.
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
