import type { ResponseOf, BodyOf, CallOptions } from "../client/calls.js";
import { hasCode, isUserChange } from "../error.js";
import type { UserApi } from "../client/user-api.js";
import { runCallback } from "../util/store.js";
import { Heartbeat, TTL_MS } from "./heartbeat.js";
import { POLL_MS, logError, withRetries } from "./retry.js";

const INSTANCE = "/v1/services/{service}/{instance}";

export type Instance = ResponseOf<"put", typeof INSTANCE>;
export type InstanceState = Omit<BodyOf<"put", typeof INSTANCE>, "ttl_ms">;

export interface RegisterOptions {
  /** How long the instance is listed after this process has died. Default 10,000. */
  ttlMs?: number;
  /**
   * Called when a heartbeat fails. Heartbeats continue, and register the instance again if it was removed. A change
   * of user is reported once, and pauses them until their user is back. Default: `console.error`.
   */
  onError?: (error: unknown) => void;
}

interface InstancePath {
  service: string;
  instance: string;
}

/** An instance that is listed for as long as this process sends its heartbeats. */
export class Registration {
  readonly #quorate: UserApi;
  readonly #path: InstancePath;
  readonly #heartbeat: Heartbeat;
  #body: InstanceState & { ttl_ms: number };
  /** The last request. Requests are sent one at a time, so that an older state cannot overwrite a newer one. */
  #last: Promise<unknown> = Promise.resolve();
  #isClosed = false;
  /** Every heartbeat fails after a change of user, but `onError` is called only for the first. */
  #hasReportedUserChange = false;

  /** @internal */
  static async create(
    quorate: UserApi,
    path: InstancePath,
    state: InstanceState,
    options: RegisterOptions,
  ): Promise<Registration> {
    const body = { ...state, ttl_ms: options.ttlMs ?? TTL_MS };
    const sentAt = performance.now();
    await quorate.put(INSTANCE, { path, body, withoutKey: true });
    return new Registration(quorate, path, body, sentAt, options);
  }

  private constructor(
    quorate: UserApi,
    path: InstancePath,
    body: InstanceState & { ttl_ms: number },
    sentAt: number,
    { onError = logError }: RegisterOptions,
  ) {
    this.#quorate = quorate;
    this.#path = path;
    this.#body = body;
    const failed = (error: unknown) => {
      const isRepeated = this.#hasReportedUserChange && isUserChange(error);
      this.#hasReportedUserChange = isUserChange(error);
      if (!isRepeated) {
        runCallback(() => {
          onError(error);
        });
      }
    };
    this.#heartbeat = new Heartbeat(body.ttl_ms, sentAt, (options) => this.#send({}, options), failed);
  }

  /** Changes `health`, `address` or `attributes`. If this throws, heartbeats keep sending the previous state. */
  async update(change: Partial<InstanceState>, options: CallOptions = {}): Promise<void> {
    if (this.#isClosed) {
      throw new TypeError("the registration is closed");
    }
    await this.#send(change, { ...options, withoutKey: true });
  }

  /** Removes the instance. Throws if no node responds; the instance then expires after its ttl. */
  async close(options: CallOptions = {}): Promise<void> {
    this.#isClosed = true;
    await this.#heartbeat.stop();
    await this.#last;
    try {
      await this.#quorate.delete(INSTANCE, { ...options, path: this.#path });
    } catch (error) {
      // Another user cannot remove the instance, which then expires too.
      if (!hasCode(error, "not_found") && !isUserChange(error)) {
        throw error;
      }
    }
  }

  #send(change: Partial<InstanceState>, options: CallOptions): Promise<void> {
    const sent = this.#last.then(async () => {
      const body = { ...this.#body, ...change };
      await this.#quorate.put(INSTANCE, { ...options, path: this.#path, body });
      this.#body = body;
      this.#hasReportedUserChange = false;
    });
    this.#last = sent.catch(() => undefined);
    return sent;
  }
}

export async function* watchService(
  quorate: UserApi,
  service: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Instance[], void> {
  const read = (position?: string) => {
    const query = { healthy: "true", position, wait_ms: position === undefined ? 0 : POLL_MS } as const;
    return quorate.get("/v1/services/{service}", { path: { service }, query, signal });
  };
  // Restoring a backup invalidates the `position` from the previous response. In that case, read the current list of
  // instances without a position.
  const restartIfExpired = (error: unknown) => {
    if (!hasCode(error, "position_expired")) {
      throw error;
    }
    return read();
  };
  let position: string | undefined;
  let lastYielded: string | undefined;
  for (;;) {
    const response = await withRetries(() => read(position).catch(restartIfExpired), signal);
    if (!response) {
      return;
    }
    position = response.position;
    const text = JSON.stringify(response.instances);
    if (text !== lastYielded) {
      lastYielded = text;
      yield response.instances;
    }
  }
}
