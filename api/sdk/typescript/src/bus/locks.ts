import type { ResponseOf, BodyOf, CallOptions } from "../client/calls.js";
import { hasCode } from "../error.js";
import { pathOf } from "../client/path.js";
import type { UserApi } from "../client/user-api.js";
import { sleep } from "../util/time.js";
import { Guard, lockLost } from "./guard.js";
import { TTL_MS, heartbeatOptions } from "./heartbeat.js";
import type { AbortOptions } from "./retry.js";
import { streamStates } from "./state-stream.js";

/**
 * The largest `wait_ms` that nodes accept. To wait longer, the client sends a new request, which starts at the back of
 * the lock's queue.
 */
const WAIT_MS_MAX = 3_600_000;
/**
 * The pause before acquiring the lock is retried after an attempt has failed before `waitMs` was over. If less time
 * than this remains, there is no retry.
 */
const RETRY_PAUSE_MS = 100;
/**
 * The maximum number of renewals right after the lock is acquired. The client renews while more than half of the ttl
 * may have passed. If every renewal is that slow, the `Guard` starts with the time that is left.
 */
const RENEWALS_MAX = 3;

export type LockInfo = ResponseOf<"get", "/v1/locks/{lock}">;

export interface LockOptions extends AbortOptions {
  /** A label that helps people see who holds the lock. */
  owner?: string;
  /**
   * The time after which the lock expires without a renewal. If this process dies, other clients wait this long for the
   * lock. Default 10,000.
   */
  ttlMs?: number;
  /** How long to wait for the lock; may be `Infinity`. Default 0. `signal` cancels only the wait, not a held lock. */
  waitMs?: number;
  /**
   * Several clients can hold the lock in `shared` mode at once. An `exclusive` holder excludes all others. Default
   * `exclusive`.
   */
  mode?: "exclusive" | "shared";
  /** Data that other clients can read. */
  data?: BodyOf<"put", "/v1/locks/{lock}">["data"];
}

export async function acquire(quorate: UserApi, lock: string, options: LockOptions): Promise<Guard> {
  const { owner = "javascript", ttlMs = TTL_MS, waitMs = 0, mode, data, signal } = options;
  const path = { lock };
  const endsAt = performance.now() + waitMs;
  const leftMs = () => Math.min(Math.max(Math.ceil(endsAt - performance.now()), 0), WAIT_MS_MAX);

  const tryAcquire = async () => {
    let sentAt = performance.now();
    const body = { owner, ttl_ms: ttlMs, wait_ms: leftMs(), mode, data };
    // All attempts use one idempotency key, which keeps the position in the queue across a failover.
    const { token, expires_in_ms } = await quorate.put("/v1/locks/{lock}", { path, body, signal });
    const renew = async (call: CallOptions) =>
      (await quorate.post("/v1/locks/{lock}/renew", { ...call, path, body: { token } }).catch(throwAsLockLost))
        .expires_in_ms;
    const release = (call: CallOptions) =>
      quorate.delete("/v1/locks/{lock}", { ...call, path, query: { token } }).catch(throwAsLockLost);
    sentAt -= ttlMs - expires_in_ms;
    try {
      // The client counts the ttl from when it sent the request. After a long wait for the lock, little of that time
      // may be left, so renew the lock first.
      for (let renewals = 0; performance.now() - sentAt > ttlMs / 2 && renewals < RENEWALS_MAX; renewals += 1) {
        sentAt = performance.now();
        sentAt -= ttlMs - (await renew({ signal, withoutKey: true }));
      }
    } catch (error) {
      await release(heartbeatOptions(ttlMs)).catch(() => undefined);
      throw error;
    }
    return new Guard({ name: lock, token, ttlMs, sentAt, renew, release });
  };

  for (;;) {
    try {
      return await tryAcquire();
    } catch (error) {
      // An attempt can fail before `waitMs` is over: when a node dies, the requests waiting on it are removed, and so
      // are any locks that they were granted in the meantime. Retry if there is time left.
      const endedEarly = hasCode(error, "lock_held") || hasCode(error, "lock_lost");
      if (!endedEarly || leftMs() < RETRY_PAUSE_MS) {
        throw error;
      }
    }
    await sleep(RETRY_PAUSE_MS, signal);
  }
}

/** Rethrows a 403 as `lock_lost`. Nodes send 403 to a former holder once another user holds the lock. */
function throwAsLockLost(error: unknown): never {
  throw hasCode(error, "forbidden") ? lockLost((error as Error).message) : error;
}

export function watchLock(
  quorate: UserApi,
  lock: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<LockInfo, void> {
  return streamStates(quorate, pathOf("/v1/locks/{lock}/stream", { lock }), "lock", signal);
}
