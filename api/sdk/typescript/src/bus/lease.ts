import type { UserApi } from "../client/user-api.js";
import { Deadline } from "./deadline.js";
import { isRetryable } from "./retry.js";

/**
 * The fraction of the visibility time-out (the time until an unacknowledged change is redelivered) that handlers may
 * use. The rest is a margin, because the time-out starts before the node responds and the `ack` takes time too.
 */
const VISIBILITY_FRACTION = 0.9;
/** A lease is extended when its deadline is this fraction of the visibility time-out away. */
const EXTEND_FRACTION = 0.5;
/** The pause after an extension that reached no node, as a fraction of the visibility time-out. */
const RETRY_FRACTION = 0.1;

export interface LeaseTerms {
  readonly quorate: UserApi;
  readonly group: string;
  readonly visibilityMs: number;
  /** The time after which a running handler gets no more extensions. */
  readonly extendMaxMs: number;
  readonly onError: (error: unknown) => void;
}

/** A member's hold on the deliveries of one room. It is extended while their handlers run. */
export class Lease {
  readonly deadline: Deadline;
  readonly #terms: LeaseTerms;
  /** The ids of the running delivery and those after it. */
  #ids: string[];
  #startedAt = 0;
  /** True if the running handler has reached `extendMaxMs`. */
  #isOverdue = false;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(terms: LeaseTerms, ids: string[]) {
    this.deadline = new Deadline(terms.visibilityMs * VISIBILITY_FRACTION);
    this.#terms = terms;
    this.#ids = ids;
  }

  /** Whether the deadline has passed before all handlers have finished. */
  get isExpired(): boolean {
    return this.#ids.length > 0 && this.deadline.leftMs === 0;
  }

  /** Call it before the first handler. */
  start(): void {
    this.#startedAt = performance.now();
    this.#schedule(0);
  }

  /** Call it after each handler that succeeded. */
  advance(): void {
    this.#startedAt = performance.now();
    this.#ids.shift();
    if (this.#isOverdue) {
      this.#isOverdue = false;
      this.#schedule(0);
    }
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#ids = [];
  }

  #schedule(minMs: number): void {
    if (this.#ids.length > 0) {
      const dueMs = this.deadline.leftMs - this.#terms.visibilityMs * EXTEND_FRACTION;
      this.#timer = setTimeout(() => void this.#extend(), Math.max(dueMs, minMs));
    }
  }

  async #extend(): Promise<void> {
    const { quorate, group, visibilityMs, extendMaxMs, onError } = this.#terms;
    const sentAt = performance.now();
    this.#isOverdue = sentAt - this.#startedAt >= extendMaxMs;
    if (this.#ids.length === 0 || this.#isOverdue) {
      return;
    }
    try {
      const input = { path: { group }, body: { ids: this.#ids, visibility_ms: visibilityMs }, withoutKey: true };
      const { late } = await quorate.post("/v1/consumers/{group}/extend", input);
      // A delivery that was acknowledged during the request is late too, so look only at those that remain.
      if (this.#ids.some((id) => late.includes(id))) {
        this.deadline.moveTo(0);
      } else {
        this.deadline.moveTo(sentAt + visibilityMs * VISIBILITY_FRACTION);
        this.#schedule(0);
      }
    } catch (error) {
      // Clusters below version 5 refuse to extend. The deliveries then expire, which is safe.
      if (isRetryable(error) && this.#ids.length > 0) {
        onError(error);
        this.#schedule(visibilityMs * RETRY_FRACTION);
      }
    }
  }
}
