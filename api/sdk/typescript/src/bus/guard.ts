import type { CallOptions } from "../calls.js";
import { QuorateError, hasCode } from "../error.js";
import { Heartbeat } from "./heartbeat.js";
import { isPassing } from "./patience.js";

/** The signal aborts this part of the ttl early: timers are late, clocks drift, and work needs time to stop. */
const MARGIN = 0.1;

/** What a guard keeps: a lock, or the lead in an election. */
export interface Grant {
  readonly name: string;
  readonly token: number;
  readonly ttlMs: number;
  /** When the last request was sent that began the ttl, by `performance.now()`. */
  readonly sentAt: number;
  /** Gives the milliseconds for which the grant lasts from before the call. */
  renew(options: CallOptions): Promise<number>;
  release(options: CallOptions): Promise<unknown>;
}

export function ifLock(name: string, token: number): Record<string, string> {
  return { "if-lock": `${encodeURIComponent(name)};token=${token}` };
}

export function lockLost(detail: string): QuorateError {
  return new QuorateError({ code: "lock_lost", status: 412, detail, retryable: false });
}

/** Holds a lock or the lead, and renews it every third of its ttl. Always call `release()`, also after a loss. */
export class Guard {
  /** The fencing token: each later grant has a larger one. */
  readonly token: number;
  /** `If-Lock`: a write with these headers is refused once the grant is over. */
  readonly headers: Record<string, string>;
  /** Aborts with `lock_lost` before somebody else can get the grant by expiry, when a renewal is refused, and on release. */
  readonly signal: AbortSignal;
  readonly #grant: Grant;
  readonly #over = new AbortController();
  readonly #heartbeat: Heartbeat;
  #certainUntil = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #released: Promise<void> | undefined;

  /** @internal */
  constructor(grant: Grant) {
    this.#grant = grant;
    this.token = grant.token;
    this.headers = ifLock(grant.name, grant.token);
    this.signal = this.#over.signal;
    this.#extend(grant.sentAt + grant.ttlMs);
    const renew = async (options: CallOptions) => {
      const sentAt = performance.now();
      if (this.isHeld) {
        this.#extend(sentAt + (await grant.renew(options)));
      }
    };
    this.#heartbeat = new Heartbeat(grant.ttlMs, grant.sentAt, renew, (error) => {
      if (!isPassing(error)) {
        this.#end(
          hasCode(error, "lock_lost") ? error : lockLost(`"${grant.name}" cannot be renewed: ${String(error)}`),
        );
      }
    });
  }

  /** Looks at the clock, so it is also right after code that kept timers from running. */
  get isHeld(): boolean {
    if (performance.now() >= this.#certainUntil) {
      this.#expire();
    }
    return !this.signal.aborted;
  }

  /** Gives the grant back. It is no error if it was lost. If no node answers, this throws, and the ttl ends the grant. */
  release(options: CallOptions = {}): Promise<void> {
    this.#released ??= this.#release(options);
    return this.#released;
  }

  /** @internal Renews at once, to learn whether the grant is over. */
  check(): void {
    this.#heartbeat.hurry();
  }

  async #release(options: CallOptions): Promise<void> {
    this.#end(lockLost(`"${this.#grant.name}" was released`));
    await this.#heartbeat.stop();
    try {
      await this.#grant.release(options);
    } catch (error) {
      if (!hasCode(error, "lock_lost") && !hasCode(error, "not_found")) {
        throw error;
      }
    }
  }

  #extend(until: number): void {
    if (!this.signal.aborted) {
      this.#certainUntil = until - this.#grant.ttlMs * MARGIN;
      clearTimeout(this.#timer);
      this.#timer = setTimeout(
        () => {
          this.#expire();
        },
        Math.max(this.#certainUntil - performance.now(), 0),
      );
    }
  }

  #expire(): void {
    this.#end(lockLost(`"${this.#grant.name}" was not renewed in time, and may be lost`));
  }

  #end(reason: unknown): void {
    clearTimeout(this.#timer);
    void this.#heartbeat.stop();
    this.#over.abort(reason);
  }
}
