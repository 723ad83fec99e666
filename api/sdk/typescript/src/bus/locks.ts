import type { ResponseOf, BodyOf, CallOptions } from "../client/calls.js";
import { hasCode } from "../error.js";
import { pathOf } from "../client/path.js";
import type { Quorate } from "../client/quorate.js";
import { sleep } from "../util/time.js";
import { Guard, lockLost } from "./guard.js";
import { TTL_MS, heartbeatOptions } from "./heartbeat.js";
import type { AbortOptions } from "./retry.js";
import { streamStates } from "./state-stream.js";

/** The largest `wait_ms` that nodes accept. A longer wait starts again at the back of the queue. */
const WAIT_MS_MAX = 3_600_000;
/** The pause before retrying a wait that failed early. With less time than this left, there is no retry. */
const RETRY_PAUSE_MS = 100;
/**
 * The maximum number of renewals right after acquiring. If all are slow, the guard starts with the time that is left.
 */
const RENEWALS_MAX = 3;

export type LockInfo = ResponseOf<"get", "/v1/locks/{lock}">;

export interface LockOptions extends AbortOptions {
  /** A label that helps people see who holds the lock. */
  owner?: string;
  /** How long others wait if this process dies. Default 10,000. */
  ttlMs?: number;
  /** How long to wait for the lock; may be `Infinity`. Default 0. `signal` cancels only the wait, not a held lock. */
  waitMs?: number;
  /** Shared holders exclude only exclusive ones. Default `exclusive`. */
  mode?: "exclusive" | "shared";
  /** Data that other clients can read. */
  data?: BodyOf<"put", "/v1/locks/{lock}">["data"];
}

export async function acquire(quorate: Quorate, lock: string, options: LockOptions): Promise<Guard> {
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
      // Waiting may have used up most of the ttl that the client can rely on, so renew first.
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
      // When a node dies, its waiters are removed, and so are the locks that they were granted in the meantime.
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
  quorate: Quorate,
  lock: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<LockInfo, void> {
  return streamStates(quorate, pathOf("/v1/locks/{lock}/stream", { lock }), "lock", signal);
}
