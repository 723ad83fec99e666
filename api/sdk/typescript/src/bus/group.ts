import type { Answer, BodyOf, CallOptions } from "../calls.js";
import type { Quorate } from "../quorate.js";
import type { Change } from "./changes.js";
import { type ConsumeOptions, Consumer, type Handler } from "./consumer.js";
import { entries } from "./patience.js";

export type GroupInfo = Answer<"get", "/v1/consumers/{group}">;
export type GroupSettings = BodyOf<"put", "/v1/consumers/{group}">;
export type DeadLetter = Change & { attempts: number; reason?: string };

/** A consumer group: its members share the changes, and each change is delivered at least once. */
export class Group {
  readonly #quorate: Quorate;
  readonly #path: { group: string };

  /** @internal */
  constructor(quorate: Quorate, group: string) {
    this.#quorate = quorate;
    this.#path = { group };
  }

  /** Makes the group, or replaces its settings. `position` moves it, so leave that out where members start. */
  set(settings: GroupSettings = {}, options: CallOptions = {}): Promise<GroupInfo> {
    return this.#quorate.put("/v1/consumers/{group}", { ...options, path: this.#path, body: settings });
  }

  get(options: CallOptions = {}): Promise<GroupInfo> {
    return this.#quorate.get("/v1/consumers/{group}", { ...options, path: this.#path });
  }

  async delete(options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/consumers/{group}", { ...options, path: this.#path });
  }

  /**
   * Works as a member. Rooms are handled side by side, and the changes of each room one after the other. Resolves when
   * the signal has aborted and all that was taken is handled. Throws when nodes refuse, as for a deleted group.
   */
  consume(handler: Handler, options: ConsumeOptions = {}): Promise<void> {
    return new Consumer(this.#quorate, this.#path.group, handler, options).run();
  }

  /** The changes that failed too often. */
  dead(options: CallOptions = {}): AsyncGenerator<DeadLetter, void> {
    return entries(
      (query) => this.#quorate.get("/v1/consumers/{group}/dead", { ...options, path: this.#path, query }),
      ({ dead }) => dead as DeadLetter[],
    );
  }

  /** Delivers dead letters again: those at these positions, or the oldest. */
  requeue(positions?: string[], options: CallOptions = {}): Promise<{ requeued: number; left: number }> {
    const input = { ...options, path: this.#path, body: { positions } };
    return this.#quorate.post("/v1/consumers/{group}/dead/requeue", input);
  }
}
