import type { ResponseOf, BodyOf, CallOptions } from "../client/calls.js";
import type { Quorate } from "../client/quorate.js";
import { busApi } from "../client/user-api.js";
import type { Change, WithPresses } from "./changes.js";
import { type ConsumeOptions, Consumer, type Handler } from "./consumer.js";
import { paginate } from "../client/paginate.js";

export type GroupInfo = ResponseOf<"get", "/v1/consumers/{group}">;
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

  /**
   * Creates the group or replaces its settings. Omit `position` in a member's start-up code, because every start would
   * then reset the whole group to that position in the change feed.
   */
  set(settings: WithPresses<GroupSettings> = {}, options: CallOptions = {}): Promise<GroupInfo> {
    return this.#quorate.put("/v1/consumers/{group}", {
      ...options,
      path: this.#path,
      body: settings as GroupSettings,
    });
  }

  get(options: CallOptions = {}): Promise<GroupInfo> {
    return this.#quorate.get("/v1/consumers/{group}", { ...options, path: this.#path });
  }

  async delete(options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/consumers/{group}", { ...options, path: this.#path });
  }

  /**
   * Consumes changes as a member of the group. Rooms are handled concurrently, and the changes of each room in order.
   * Resolves once the signal has aborted and all received changes are handled. Throws if the nodes refuse a request,
   * for example because the group was deleted.
   */
  consume(handler: Handler, options: ConsumeOptions = {}): Promise<void> {
    return new Consumer(busApi(this.#quorate), this.#path.group, handler, options).run();
  }

  /** Lists the dead letters: changes that failed too many times. */
  dead(options: CallOptions = {}): AsyncGenerator<DeadLetter, void> {
    return paginate(
      (query) => this.#quorate.get("/v1/consumers/{group}/dead", { ...options, path: this.#path, query }),
      ({ dead }) => dead as DeadLetter[],
    );
  }

  /** Redelivers the dead letters at these positions, or the oldest ones if no positions are given. */
  requeue(positions?: string[], options: CallOptions = {}): Promise<{ requeued: number; left: number }> {
    const input = { ...options, path: this.#path, body: { positions } };
    return this.#quorate.post("/v1/consumers/{group}/dead/requeue", input);
  }
}
