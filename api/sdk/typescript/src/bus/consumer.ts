import { QuorateError } from "../error.js";
import type { Quorate } from "../quorate.js";
import { randomId } from "../random.js";
import { guarded } from "../store.js";
import type { Change } from "./changes.js";
import { Deadline } from "./deadline.js";
import { POLL_MS, type Stoppable, logError, patiently } from "./patience.js";

/** The most that nodes take in one `next` or `ack`. */
const DELIVERIES_MAX = 1000;
/** Of a reason, nodes keep 256 bytes. */
const REASON_BYTES_MAX = 256;
/** The longest `delay_ms` that nodes take. */
const DELAY_MS_MAX = 3_600_000;
/** Nodes count the visibility from before their answer, and the `ack` needs time too. */
const VISIBILITY_USED = 0.9;

export type Delivery = Change & { id: string; attempt: number };

/** The changes between these positions were no longer kept when the group came to them. */
export interface Lost {
  from: string;
  to: string;
}

/** Returning acknowledges the change, throwing gives it back. After the deadline another member may get it. */
export type Handler = (delivery: Delivery, deadline: Deadline) => unknown;

export interface ConsumeOptions extends Stoppable {
  /** Changes that this member holds at once, 1 to 1000. With so many, it takes no more. Default 100. */
  max?: number;
  /** How long a room waits after its change has failed. Default: 0.1 s, doubled with each attempt, up to a minute. */
  delayMs?: (delivery: Delivery, error: unknown) => number;
  /** Default: `onError` hears of it as `position_expired`. */
  onLost?: (lost: Lost) => void;
  /** What the handler threw, or why nodes were not reached. The loop goes on. Default: `console.error`. */
  onError?: (error: unknown, delivery?: Delivery) => void;
}

/** One member of a group. */
export class Consumer {
  readonly #quorate: Quorate;
  readonly #path: { group: string };
  readonly #handler: Handler;
  readonly #options: ConsumeOptions;
  /** The last work of each room. A late handler may still run when its room is delivered again. */
  readonly #rooms = new Map<string | undefined, Promise<void>>();
  /** Deliveries that are taken and not yet settled. */
  #held = 0;
  #whenSettled: (() => void) | undefined;
  /** The ids that the next `ack` carries. They are gathered while the one before it is on its way. */
  #gathered: string[] = [];
  #acknowledged = Promise.resolve();
  /** The member stops, and an `ack` has reached no node. It sends no later one. */
  #hasGivenUp = false;

  constructor(quorate: Quorate, group: string, handler: Handler, options: ConsumeOptions) {
    this.#quorate = quorate;
    this.#path = { group };
    this.#handler = handler;
    this.#options = options;
  }

  async run(): Promise<void> {
    const { max = 100, signal } = this.#options;
    if (!Number.isInteger(max) || max < 1 || max > DELIVERIES_MAX) {
      throw new RangeError(`max: ${max} is not a whole number from 1 to ${DELIVERIES_MAX}`);
    }
    const path = this.#path;
    const group = await patiently(
      () => this.#quorate.get("/v1/consumers/{group}", { path, signal }),
      signal,
      this.#report,
    );
    try {
      while (group && !signal?.aborted) {
        if (this.#held >= max) {
          await new Promise<void>((resolve) => (this.#whenSettled = resolve));
          continue;
        }
        // One key however long the cluster is away: what a lost answer held comes with the next one.
        const headers = { "idempotency-key": randomId() };
        const input = { path, body: { max: max - this.#held, wait_ms: POLL_MS }, headers, signal };
        const answer = await patiently(
          () => this.#quorate.post("/v1/consumers/{group}/next", input),
          signal,
          this.#report,
        );
        if (answer?.lost) {
          this.#tellLost(answer.lost);
        }
        this.#begin((answer?.deliveries ?? []) as Delivery[], new Deadline(group.visibility_ms * VISIBILITY_USED));
      }
    } finally {
      // Giving them back instead would count as a failed attempt.
      await Promise.all(this.#rooms.values());
    }
  }

  #begin(deliveries: readonly Delivery[], deadline: Deadline): void {
    const byRoom = new Map<string | undefined, Delivery[]>();
    for (const delivery of deliveries) {
      // The earlier changes of a deleted room come without its name, and the deletion must not overtake them.
      const room = delivery.event === "room_deleted" ? undefined : delivery.room;
      const ofRoom = byRoom.get(room) ?? [];
      ofRoom.push(delivery);
      byRoom.set(room, ofRoom);
    }
    this.#held += deliveries.length;
    for (const [room, ofRoom] of byRoom) {
      const work = (this.#rooms.get(room) ?? Promise.resolve())
        .then(() => this.#work(ofRoom, deadline))
        .catch(this.#report)
        .finally(() => {
          if (this.#rooms.get(room) === work) {
            this.#rooms.delete(room);
          }
          this.#held -= ofRoom.length;
          this.#whenSettled?.();
        });
      this.#rooms.set(room, work);
    }
  }

  async #work(deliveries: readonly Delivery[], deadline: Deadline): Promise<void> {
    for (const delivery of deliveries) {
      // Another member may have the room by now. Going on would disturb its order.
      if (deadline.leftMs === 0) {
        break;
      }
      try {
        await this.#handler(delivery, deadline);
      } catch (error) {
        this.#report(error, delivery);
        await this.#acknowledged;
        await this.#giveBack(delivery, error);
        return;
      }
      this.#acknowledge(delivery.id);
    }
    await this.#acknowledged;
  }

  #acknowledge(id: string): void {
    if (this.#gathered.push(id) > 1) {
      return;
    }
    this.#acknowledged = this.#acknowledged
      .then(async () => {
        const body = { ids: this.#gathered.splice(0) };
        const send = async () => {
          await this.#quorate.post("/v1/consumers/{group}/ack", { path: this.#path, body, withoutKey: true });
          return true;
        };
        // If a later `ack` got through without this one, these changes would come again after their successors.
        if (!this.#hasGivenUp) {
          this.#hasGivenUp = !(await patiently(send, this.#options.signal, this.#report));
        }
      })
      // The changes come again.
      .catch(this.#report);
  }

  /** Nodes take the later deliveries of its room back with it. */
  async #giveBack(delivery: Delivery, error: unknown): Promise<void> {
    const delayMs = this.#options.delayMs?.(delivery, error) ?? Math.min(100 * 2 ** (delivery.attempt - 1), 60_000);
    const delay_ms = Math.min(Math.max(Math.round(delayMs), 0), DELAY_MS_MAX);
    const body = { ids: [delivery.id], delay_ms, reason: reasonOf(error) };
    await this.#quorate.post("/v1/consumers/{group}/nack", { path: this.#path, body, withoutKey: true });
  }

  #tellLost(lost: Lost): void {
    const { onLost } = this.#options;
    if (onLost) {
      guarded(() => {
        onLost(lost);
      });
    } else {
      const detail = `the group "${this.#path.group}" has lost the changes from ${lost.from} to ${lost.to}`;
      this.#report(new QuorateError({ code: "position_expired", status: 410, detail, retryable: false }));
    }
  }

  readonly #report = (error: unknown, delivery?: Delivery): void => {
    guarded(() => {
      (this.#options.onError ?? logError)(error, delivery);
    });
  };
}

/** One line that nodes accept, whatever was thrown: a refused `nack` would keep the room waiting. */
function reasonOf(error: unknown): string | undefined {
  const line = (error instanceof Error ? error.message : String(error)).replace(/\p{Cc}+/gu, " ").trim();
  const bytes = new Uint8Array(REASON_BYTES_MAX);
  const { written } = new TextEncoder().encodeInto(line, bytes);
  return new TextDecoder().decode(bytes.subarray(0, written)) || undefined;
}
