import { QuorateError } from "../error.js";
import type { UserApi } from "../client/user-api.js";
import { randomId } from "../util/random.js";
import { runCallback } from "../util/store.js";
import type { Change } from "./changes.js";
import type { Deadline } from "./deadline.js";
import { Lease, type LeaseTerms } from "./lease.js";
import { POLL_MS, type AbortOptions, logError, withRetries } from "./retry.js";
import { boundaryAt, fromUtf8, toUtf8 } from "../util/utf8.js";

/** The maximum number of deliveries in one `next` or `ack` request. */
const DELIVERIES_MAX = 1000;
/** The maximum length of the `reason` of a `nack`. */
const REASON_BYTES_MAX = 256;
/** The largest `delay_ms` that nodes accept. */
const DELAY_MS_MAX = 3_600_000;
const EXTEND_MAX_MS = 15 * 60_000;
/** How often a member without a free slot looks for deliveries that have expired. */
const EXPIRY_CHECK_MS = 1000;

export type Delivery = Change & { id: string; attempt: number };

/**
 * A range of changes that the consumer group missed, because the nodes had already deleted them when the group got to
 * them.
 */
export interface Lost {
  from: string;
  to: string;
}

/**
 * Handles one change. Returning acknowledges the change, and throwing gives it back for redelivery. After the deadline,
 * another member of the consumer group may receive the change. The deadline moves with each extension.
 */
export type Handler = (delivery: Delivery, deadline: Deadline) => unknown;

export interface ConsumeOptions extends AbortOptions {
  /** The maximum number of changes that this member holds at once, 1 to 1000. Default 100. */
  max?: number;
  /**
   * The delay before a room's failed change is redelivered. Default: 0.1 s, doubled with each attempt, up to a minute.
   */
  delayMs?: (delivery: Delivery, error: unknown) => number;
  /** For how long the consumer extends the group's `visibility_ms` while one handler runs. Default 15 minutes. */
  extendMaxMs?: number;
  /**
   * Called with the number of deliveries that were no longer in flight when they were acknowledged. Another member may
   * have handled them too. Default: `onError` is called with a `conflict` error.
   */
  onLate?: (count: number) => void;
  /** Called when the group has missed changes. Default: `onError` is called with a `position_expired` error. */
  onLost?: (lost: Lost) => void;
  /**
   * Called when the handler throws or is found running after its deadline, or no node can be reached. The loop continues.
   * Default: `console.error`.
   */
  onError?: (error: unknown, delivery?: Delivery) => void;
}

/** The deliveries of one room from one response, without those that have been handled. */
interface Batch {
  readonly deliveries: Delivery[];
  readonly lease: Lease;
  /** The last delivery whose handler was reported as running after its deadline. */
  overdue?: Delivery | undefined;
}

/** One member of a consumer group. */
export class Consumer {
  readonly #quorate: UserApi;
  readonly #path: { group: string };
  readonly #handler: Handler;
  readonly #options: ConsumeOptions;
  /**
   * The batches of each room, of which the first is being handled. The others wait, because a slow handler may still be
   * running when new deliveries of its room arrive.
   */
  readonly #rooms = new Map<string | undefined, { batches: Batch[]; done: Promise<void> }>();
  /** The number of deliveries that have been received but not yet acknowledged or given back. */
  #held = 0;
  #whenSettled: (() => void) | undefined;
  /** The ids for the next `ack`. They are collected while the previous `ack` is in flight. */
  #pendingAcks: string[] = [];
  #acknowledged = Promise.resolve();
  /** True once an `ack` has failed to reach any node during shutdown. No later `ack` is sent. */
  #hasGivenUp = false;

  constructor(quorate: UserApi, group: string, handler: Handler, options: ConsumeOptions) {
    this.#quorate = quorate;
    this.#path = { group };
    this.#handler = handler;
    this.#options = options;
  }

  async run(): Promise<void> {
    const { max = 100, extendMaxMs = EXTEND_MAX_MS, signal } = this.#options;
    if (!Number.isInteger(max) || max < 1 || max > DELIVERIES_MAX) {
      throw new RangeError(`max: ${max} is not a whole number from 1 to ${DELIVERIES_MAX}`);
    }
    const path = this.#path;
    const group = await withRetries(
      () => this.#quorate.get("/v1/consumers/{group}", { path, signal }),
      signal,
      this.#report,
    );
    try {
      while (group && !signal?.aborted) {
        const free = max - this.#countUsedSlots();
        if (free <= 0) {
          await this.#waitForSlot();
          continue;
        }
        // Use one idempotency key for all retries. If a response is lost, the retry then returns the same deliveries.
        const headers = { "idempotency-key": randomId() };
        const input = { path, body: { max: free, wait_ms: POLL_MS }, headers, signal };
        const response = await withRetries(
          () => this.#quorate.post("/v1/consumers/{group}/next", input),
          signal,
          this.#report,
        );
        if (response?.lost) {
          this.#reportLost(response.lost);
        }
        const terms = { ...path, quorate: this.#quorate, visibilityMs: group.visibility_ms, extendMaxMs };
        this.#dispatch((response?.deliveries ?? []) as Delivery[], { ...terms, onError: this.#report });
      }
    } finally {
      // Finish handling the deliveries that were already received, because giving them back would count as a failed
      // attempt.
      await Promise.all([...this.#rooms.values()].map(({ done }) => done));
    }
  }

  /**
   * Drops the waiting batches that have expired, and returns how many deliveries count against `max`. The nodes deliver
   * expired changes again, so the batches behind a handler that hangs give their slots back.
   */
  #countUsedSlots(): number {
    let expired = 0;
    for (const { batches } of this.#rooms.values()) {
      const [running, ...waiting] = batches;
      for (const batch of waiting.filter(({ lease }) => lease.isExpired)) {
        batches.splice(batches.indexOf(batch), 1);
        this.#held -= batch.deliveries.length;
      }
      if (running?.lease.isExpired) {
        expired += running.deliveries.length - 1;
        this.#reportOverdue(running);
      }
    }
    return this.#held - expired;
  }

  #waitForSlot(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, EXPIRY_CHECK_MS);
      this.#whenSettled = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  #dispatch(deliveries: readonly Delivery[], terms: LeaseTerms): void {
    const byRoom = new Map<string | undefined, Delivery[]>();
    for (const delivery of deliveries) {
      // The earlier changes of a deleted room arrive without a room name. Put the `room_deleted` event in the same
      // queue (`undefined`), so that it is handled after them.
      const room = delivery.event === "room_deleted" ? undefined : delivery.room;
      const roomDeliveries = byRoom.get(room) ?? [];
      roomDeliveries.push(delivery);
      byRoom.set(room, roomDeliveries);
    }
    this.#held += deliveries.length;
    for (const [room, roomDeliveries] of byRoom) {
      const ids = roomDeliveries.map(({ id }) => id);
      const batch = { deliveries: roomDeliveries, lease: new Lease(terms, ids) };
      const queue = this.#rooms.get(room);
      if (queue) {
        queue.batches.push(batch);
      } else {
        const batches = [batch];
        this.#rooms.set(room, { batches, done: this.#handleRoom(room, batches) });
      }
    }
  }

  async #handleRoom(room: string | undefined, batches: Batch[]): Promise<void> {
    for (let batch = batches[0]; batch; batch = batches[0]) {
      await this.#handleInOrder(batch).catch(this.#report);
      batches.shift();
      this.#release(batch.deliveries.length);
    }
    this.#rooms.delete(room);
  }

  #release(count: number): void {
    this.#held -= count;
    this.#whenSettled?.();
  }

  /** Removes each delivery from the list when it has been handled. */
  async #handleInOrder({ deliveries, lease }: Batch): Promise<void> {
    lease.start();
    for (const delivery of [...deliveries]) {
      // The deadline has passed, so the room's changes may have been redelivered to another group member. Continuing
      // here could handle them out of order. After a change of user, the handler would write as the next user.
      if (lease.deadline.leftMs === 0 || !this.#quorate.isCurrent()) {
        break;
      }
      try {
        await this.#handler(delivery, lease.deadline);
      } catch (error) {
        lease.end();
        this.#report(error, delivery);
        await this.#acknowledged;
        await this.#nack(delivery, error);
        return;
      }
      lease.advance();
      deliveries.shift();
      this.#acknowledge(delivery.id);
    }
    lease.end();
    await this.#acknowledged;
  }

  #acknowledge(id: string): void {
    if (this.#pendingAcks.push(id) > 1) {
      return;
    }
    const body = { ids: this.#pendingAcks };
    this.#acknowledged = this.#acknowledged
      .then(async () => {
        this.#pendingAcks = [];
        const send = async () => {
          const input = { path: this.#path, body, withoutKey: true, onHeaders: this.#reportLate };
          await this.#quorate.post("/v1/consumers/{group}/ack", input);
          return true;
        };
        // Once one `ack` has been abandoned, send no more. If a later `ack` succeeded, the unacknowledged earlier
        // changes would be redelivered after the later ones, out of order.
        if (!this.#hasGivenUp) {
          this.#hasGivenUp = !(await withRetries(send, this.#options.signal, this.#report));
        }
      })
      // If the `ack` is refused, the changes are redelivered.
      .catch(this.#report)
      // Other rooms must not wait until a room with a long backlog is done.
      .then(() => {
        this.#release(body.ids.length);
      });
  }

  /** Sends a `nack`. The nodes also take back the later deliveries of the same room. */
  async #nack(delivery: Delivery, error: unknown): Promise<void> {
    const delayMs = this.#options.delayMs?.(delivery, error) ?? Math.min(100 * 2 ** (delivery.attempt - 1), 60_000);
    const delay_ms = Math.min(Math.max(Math.round(delayMs), 0), DELAY_MS_MAX);
    const body = { ids: [delivery.id], delay_ms, reason: reasonOf(error) };
    await this.#quorate.post("/v1/consumers/{group}/nack", { path: this.#path, body, withoutKey: true });
  }

  #reportOverdue(batch: Batch): void {
    const [delivery] = batch.deliveries;
    if (delivery !== batch.overdue) {
      batch.overdue = delivery;
      const detail = `a handler of the group "${this.#path.group}" is still running after its deadline, and its room waits`;
      this.#report(new QuorateError({ code: "conflict", status: 409, detail, retryable: false }), delivery);
    }
  }

  #reportLost(lost: Lost): void {
    const { onLost } = this.#options;
    if (onLost) {
      runCallback(() => {
        onLost(lost);
      });
    } else {
      const detail = `the group "${this.#path.group}" has lost the changes from ${lost.from} to ${lost.to}`;
      this.#report(new QuorateError({ code: "position_expired", status: 410, detail, retryable: false }));
    }
  }

  readonly #reportLate = (headers: Headers): void => {
    const count = Number(headers.get("x-quorate-late"));
    const { onLate } = this.#options;
    if (count > 0 && onLate) {
      runCallback(() => {
        onLate(count);
      });
    } else if (count > 0) {
      const detail = `the group "${this.#path.group}" may handle ${count} changes twice, because their ack was late`;
      this.#report(new QuorateError({ code: "conflict", status: 409, detail, retryable: false }));
    }
  };

  readonly #report = (error: unknown, delivery?: Delivery): void => {
    runCallback(() => {
      (this.#options.onError ?? logError)(error, delivery);
    });
  };
}

/**
 * Turns any thrown value into a one-line `reason` for a `nack`. Nodes refuse a `nack` with an invalid reason, which
 * would delay the redelivery of the room's changes.
 */
function reasonOf(error: unknown): string | undefined {
  const line = (error instanceof Error ? error.message : String(error)).replace(/\p{Cc}+/gu, " ").trim();
  const bytes = toUtf8(line);
  return fromUtf8(bytes.subarray(0, boundaryAt(bytes, REASON_BYTES_MAX))) || undefined;
}
