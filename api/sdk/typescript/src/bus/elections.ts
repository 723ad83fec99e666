import type { ResponseOf, BodyOf, CallOptions } from "../client/calls.js";
import { pathOf } from "../client/path.js";
import type { UserApi } from "../client/user-api.js";
import { randomId } from "../util/random.js";
import { Guard, ifLock, lockLost } from "./guard.js";
import { TTL_MS, heartbeatOptions } from "./heartbeat.js";
import { type AbortOptions, withRetries, sleepUnlessAborted } from "./retry.js";
import { streamStates } from "./state-stream.js";
import { throwIfAborted } from "../util/abort.js";

const CANDIDATE = "/v1/elections/{election}/candidates/{id}";

export type Election = ResponseOf<"get", "/v1/elections/{election}">;

export interface CampaignOptions extends AbortOptions {
  /** The candidate's id. It must be unique, because two processes with the same id would both lead. Default: random. */
  id?: string;
  /**
   * The time after which the candidate expires without a heartbeat. If this process dies while it leads, the election
   * has no working leader for this long. Default 10,000.
   */
  ttlMs?: number;
  /** Data that other clients can read, such as the leader's address. */
  data?: BodyOf<"put", typeof CANDIDATE>["data"];
}

/** Waits until the candidate leads. If the signal aborts first, withdraws it and throws the signal's reason. */
export async function campaign(quorate: UserApi, election: string, options: CampaignOptions): Promise<Guard> {
  const { id = randomId(), ttlMs = TTL_MS, data, signal } = options;
  const path = { election, id };
  const putCandidate = (call: CallOptions) => quorate.put(CANDIDATE, { ...call, path, body: { ttl_ms: ttlMs, data } });
  const withdraw = (call: CallOptions) => quorate.delete(CANDIDATE, { ...call, path });
  throwIfAborted(signal);

  let pause = new AbortController();
  const wake = () => {
    pause.abort();
  };
  const watching = new AbortController();
  let guard: Guard | undefined;
  // Watch the election only to send a heartbeat early when the leader changes. If the nodes refuse this stream, the
  // next regular heartbeat detects the new leader.
  const watch = async () => {
    for await (const { leader } of watchElection(quorate, election, watching.signal)) {
      if (guard && leader?.token !== guard.token) {
        guard.check();
      } else if (leader?.id === id) {
        wake();
      }
    }
  };
  let watched: Promise<void> | undefined;
  signal?.addEventListener("abort", wake);
  try {
    for (;;) {
      pause = new AbortController();
      let sentAt = 0;
      const state = await withRetries(() => {
        sentAt = performance.now();
        return putCandidate(heartbeatOptions(ttlMs));
      }, signal);
      throwIfAborted(signal);
      watched ??= watch().catch(() => undefined);
      if (state?.leader?.id === id) {
        const { token } = state.leader;
        // Make renewals and the withdrawal conditional on this fencing token. Otherwise a delayed renewal would rejoin
        // the election, and a delayed withdrawal would end a later campaign with the same candidate id.
        const headers = ifLock(election, token);
        const renew = async (call: CallOptions) => {
          if ((await putCandidate({ ...call, headers })).leader?.token !== token) {
            throw lockLost(`"${election}" has another leader`);
          }
          return ttlMs;
        };
        const release = (call: CallOptions) => withdraw({ ...call, headers });
        guard = new Guard({ name: election, token, ttlMs, sentAt, renew, release });
        guard.signal.addEventListener("abort", () => {
          watching.abort();
        });
        return guard;
      }
      await sleepUnlessAborted(sentAt + ttlMs / 3 - performance.now(), pause.signal);
      throwIfAborted(signal);
    }
  } catch (error) {
    watching.abort();
    if (signal?.aborted) {
      // If the withdrawal fails, the candidate expires after its ttl.
      await withdraw(heartbeatOptions(ttlMs)).catch(() => undefined);
    }
    throw error;
  } finally {
    signal?.removeEventListener("abort", wake);
  }
}

export function watchElection(
  quorate: UserApi,
  election: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Election, void> {
  return streamStates(quorate, pathOf("/v1/elections/{election}/stream", { election }), "election", signal);
}
