import type { ResponseOf, BodyOf, CallOptions } from "../client/calls.js";
import type { Quorate } from "../client/quorate.js";
import { paginate } from "../client/paginate.js";
import type { WithPresses } from "./changes.js";

export type HookInfo = ResponseOf<"get", "/v1/hooks/{hook}">;
export type HookSettings = BodyOf<"put", "/v1/hooks/{hook}">;
export type HookDelivery = ResponseOf<"get", "/v1/hooks/{hook}/deliveries">["deliveries"][number];

/** An outgoing webhook: the leader posts each change to its URL. Receivers check the requests with `verifyWebhook`. */
export class Hook {
  readonly #quorate: Quorate;
  readonly #path: { hook: string };

  /** @internal */
  constructor(quorate: Quorate, hook: string) {
    this.#quorate = quorate;
    this.#path = { hook };
  }

  /** Creates the hook, or replaces its settings and resumes it. Only this response contains the `secret`. */
  set(settings: WithPresses<HookSettings>, options: CallOptions = {}): Promise<HookInfo & { secret: string }> {
    return this.#quorate.put("/v1/hooks/{hook}", { ...options, path: this.#path, body: settings as HookSettings });
  }

  get(options: CallOptions = {}): Promise<HookInfo> {
    return this.#quorate.get("/v1/hooks/{hook}", { ...options, path: this.#path });
  }

  async delete(options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/hooks/{hook}", { ...options, path: this.#path });
  }

  deliveries(state: HookDelivery["state"], options: CallOptions = {}): AsyncGenerator<HookDelivery, void> {
    return paginate(
      (page) =>
        this.#quorate.get("/v1/hooks/{hook}/deliveries", { ...options, path: this.#path, query: { ...page, state } }),
      ({ deliveries }) => deliveries,
    );
  }

  /** Sends a failed or delivered change again. */
  async retry(id: string, options: CallOptions = {}): Promise<void> {
    await this.#quorate.post("/v1/hooks/{hook}/deliveries/{id}/retry", { ...options, path: { ...this.#path, id } });
  }
}
