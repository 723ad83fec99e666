import type { Answer, BodyOf, CallOptions } from "../calls.js";
import { hasCode } from "../error.js";
import { pathOf } from "../path.js";
import type { Quorate } from "../quorate.js";
import { sleep } from "../time.js";
import { Guard, lockLost } from "./guard.js";
import { TTL_MS, beatOptions } from "./heartbeat.js";
import type { Stoppable } from "./patience.js";
import { states } from "./states.js";

/** The longest `wait_ms` that nodes take. A longer wait begins again at the end of the queue. */
const WAIT_MS_MAX = 3_600_000;
/** Between two requests, when the first came to nothing before its time. A wait with less left is over. */
const ASK_AGAIN_MS = 100;
/** If so many first renewals are all slow, the guard begins with the little time that is left. */
const RENEWALS_MAX = 3;

export type LockInfo = Answer<"get", "/v1/locks/{lock}">;

export interface LockOptions extends Stoppable {
  /** A label for people. */
  owner?: string;
  /** How long others wait if this process dies. Default 10,000. */
  ttlMs?: number;
  /** How long to wait for the lock; may be `Infinity`. Default 0. `signal` ends only the wait. */
  waitMs?: number;
  /** Shared holders exclude only exclusive ones. Default `exclusive`. */
  mode?: "exclusive" | "shared";
  /** For others to see. */
  data?: BodyOf<"put", "/v1/locks/{lock}">["data"];
}

export async function acquire(quorate: Quorate, lock: string, options: LockOptions): Promise<Guard> {
  const { owner = "javascript", ttlMs = TTL_MS, waitMs = 0, mode, data, signal } = options;
  const path = { lock };
  const endsAt = performance.now() + waitMs;
  const leftMs = () => Math.min(Math.max(Math.ceil(endsAt - performance.now()), 0), WAIT_MS_MAX);

  const take = async () => {
    let sentAt = performance.now();
    const body = { owner, ttl_ms: ttlMs, wait_ms: leftMs(), mode, data };
    // All attempts have one key, which keeps the place in the queue through a failover.
    const { token, expires_in_ms } = await quorate.put("/v1/locks/{lock}", { path, body, signal });
    const renew = async (call: CallOptions) =>
      (await quorate.post("/v1/locks/{lock}/renew", { ...call, path, body: { token } }).catch(asLost)).expires_in_ms;
    const release = (call: CallOptions) =>
      quorate.delete("/v1/locks/{lock}", { ...call, path, query: { token } }).catch(asLost);
    sentAt -= ttlMs - expires_in_ms;
    try {
      // The wait has used up the time that was certain.
      for (let renewals = 0; performance.now() - sentAt > ttlMs / 2 && renewals < RENEWALS_MAX; renewals += 1) {
        sentAt = performance.now();
        sentAt -= ttlMs - (await renew({ signal, withoutKey: true }));
      }
    } catch (error) {
      await release(beatOptions(ttlMs)).catch(() => undefined);
      throw error;
    }
    return new Guard({ name: lock, token, ttlMs, sentAt, renew, release });
  };

  for (;;) {
    try {
      return await take();
    } catch (error) {
      // A node that dies takes its waiters with it, and the locks that they got meanwhile.
      const isOverEarly = hasCode(error, "lock_held") || hasCode(error, "lock_lost");
      if (!isOverEarly || leftMs() < ASK_AGAIN_MS) {
        throw error;
      }
    }
    await sleep(ASK_AGAIN_MS, signal);
  }
}

/** Once another user holds the lock, nodes answer its former holder with 403. */
function asLost(error: unknown): never {
  throw hasCode(error, "forbidden") ? lockLost((error as Error).message) : error;
}

export function watchLock(
  quorate: Quorate,
  lock: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<LockInfo, void> {
  return states(quorate, pathOf("/v1/locks/{lock}/stream", { lock }), "lock", signal);
}
