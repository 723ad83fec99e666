import type { CallOptions } from "../client/calls.js";
import { QuorateError, hasCode, isUserChange } from "../error.js";
import { Heartbeat } from "./heartbeat.js";
import { isRetryable } from "./retry.js";
import { abortWith } from "../util/abort.js";

/**
 * `Guard.signal` aborts this fraction of the ttl before the lock or leadership expires. The margin is needed because
 * timers fire late, clocks drift, and work needs time to stop.
 */
const MARGIN = 0.1;

/** A held lock, or the leadership of an election. */
export interface Grant {
  readonly name: string;
  readonly token: number;
  readonly ttlMs: number;
  /** The `performance.now()` time of the last request that started or renewed the ttl. */
  readonly sentAt: number;
  /** Renews the grant. Returns how many milliseconds it lasts, counted from the start of the call. */
  renew(options: CallOptions): Promise<number>;
  release(options: CallOptions): Promise<unknown>;
}

export function ifLock(name: string, token: number): Record<string, string> {
  return { "if-lock": `${encodeURIComponent(name)};token=${token}` };
}

export function lockLost(detail: string): QuorateError {
  return new QuorateError({ code: "lock_lost", status: 412, detail, retryable: false });
}

/** Holds a lock or leadership, and renews it every third of its ttl. Always call `release()`, even after losing it. */
export class Guard {
  /** The fencing token: each later grant has a larger one. */
  readonly token: number;
  /** The `If-Lock` header. A write that carries it is refused once the grant has ended. */
  readonly headers: Record<string, string>;
  /** Aborts with `lock_lost` shortly before the grant could expire, when a renewal is refused, and on release. */
  readonly signal: AbortSignal;
  readonly #grant: Grant;
  readonly #ended = new AbortController();
  readonly #heartbeat: Heartbeat;
  #validUntil = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #released: Promise<void> | undefined;

  /** @internal */
  constructor(grant: Grant) {
    this.#grant = grant;
    this.token = grant.token;
    this.headers = ifLock(grant.name, grant.token);
    this.signal = this.#ended.signal;
    this.#extend(grant.sentAt + grant.ttlMs);
    const renew = async (options: CallOptions) => {
      const sentAt = performance.now();
      if (this.isHeld) {
        this.#extend(sentAt + (await grant.renew(options)));
      }
    };
    this.#heartbeat = new Heartbeat(grant.ttlMs, grant.sentAt, renew, (error) => {
      if (!isRetryable(error)) {
        this.#end(
          hasCode(error, "lock_lost") ? error : lockLost(`"${grant.name}" cannot be renewed: ${String(error)}`),
        );
      }
    });
  }

  /** Whether the grant is still held. It reads the clock, so it is correct even if blocking code delayed the timers. */
  get isHeld(): boolean {
    if (performance.now() >= this.#validUntil) {
      this.#expire();
    }
    return !this.signal.aborted;
  }

  /**
   * Releases the grant, and succeeds even if it was already lost. Throws if no node responds; the grant then expires
   * after its ttl.
   */
  release(options: CallOptions = {}): Promise<void> {
    this.#released ??= this.#release(options);
    return this.#released;
  }

  /** @internal Renews immediately, to find out whether the grant has ended. */
  check(): void {
    this.#heartbeat.sendNow();
  }

  async #release(options: CallOptions): Promise<void> {
    this.#end(lockLost(`"${this.#grant.name}" was released`));
    await this.#heartbeat.stop();
    try {
      await this.#grant.release(options);
    } catch (error) {
      // Another user cannot release the grant, which then ends after its ttl.
      if (!hasCode(error, "lock_lost") && !hasCode(error, "not_found") && !isUserChange(error)) {
        throw error;
      }
    }
  }

  #extend(until: number): void {
    if (!this.signal.aborted) {
      this.#validUntil = until - this.#grant.ttlMs * MARGIN;
      clearTimeout(this.#timer);
      this.#timer = setTimeout(
        () => {
          this.#expire();
        },
        Math.max(this.#validUntil - performance.now(), 0),
      );
    }
  }

  #expire(): void {
    this.#end(lockLost(`"${this.#grant.name}" was not renewed in time, and may be lost`));
  }

  #end(reason: unknown): void {
    clearTimeout(this.#timer);
    void this.#heartbeat.stop();
    abortWith(this.#ended, reason);
  }
}
