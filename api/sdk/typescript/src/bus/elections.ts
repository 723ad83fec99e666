import type { Answer, BodyOf, CallOptions } from "../calls.js";
import { pathOf } from "../path.js";
import type { Quorate } from "../quorate.js";
import { randomId } from "../random.js";
import { Guard, ifLock, lockLost } from "./guard.js";
import { TTL_MS, beatOptions } from "./heartbeat.js";
import { type Stoppable, patiently, rest } from "./patience.js";
import { states } from "./states.js";

const CANDIDATE = "/v1/elections/{election}/candidates/{id}";

export type Election = Answer<"get", "/v1/elections/{election}">;

export interface CampaignOptions extends Stoppable {
  /** The candidate's id. It must be unique, because two processes with the same id would both lead. Default: random. */
  id?: string;
  /** How long the election has no working leader if this process dies. Default 10,000. */
  ttlMs?: number;
  /** Data that other clients can read, such as the leader's address. */
  data?: BodyOf<"put", typeof CANDIDATE>["data"];
}

/** Waits until the candidate leads. If the signal aborts first, withdraws it and throws the signal's reason. */
export async function campaign(quorate: Quorate, election: string, options: CampaignOptions): Promise<Guard> {
  const { id = randomId(), ttlMs = TTL_MS, data, signal } = options;
  const path = { election, id };
  const stand = (call: CallOptions) => quorate.put(CANDIDATE, { ...call, path, body: { ttl_ms: ttlMs, data } });
  const withdraw = (call: CallOptions) => quorate.delete(CANDIDATE, { ...call, path });
  signal?.throwIfAborted();

  let hurry = new AbortController();
  const wake = () => {
    hurry.abort();
  };
  const watching = new AbortController();
  let guard: Guard | undefined;
  // The stream only triggers an early heartbeat. If it is refused, the next regular heartbeat finds the change.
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
      hurry = new AbortController();
      let sentAt = 0;
      const state = await patiently(() => {
        sentAt = performance.now();
        return stand(beatOptions(ttlMs));
      }, signal);
      signal?.throwIfAborted();
      watched ??= watch().catch(() => undefined);
      if (state?.leader?.id === id) {
        const { token } = state.leader;
        // Without this condition, a late renewal would rejoin the election, and a late withdrawal would end a later
        // campaign.
        const headers = ifLock(election, token);
        const renew = async (call: CallOptions) => {
          if ((await stand({ ...call, headers })).leader?.token !== token) {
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
      await rest(sentAt + ttlMs / 3 - performance.now(), hurry.signal);
      signal?.throwIfAborted();
    }
  } catch (error) {
    watching.abort();
    if (signal?.aborted) {
      // If the withdrawal fails, the candidate expires after its ttl.
      await withdraw(beatOptions(ttlMs)).catch(() => undefined);
    }
    throw error;
  } finally {
    signal?.removeEventListener("abort", wake);
  }
}

export function watchElection(
  quorate: Quorate,
  election: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Election, void> {
  return states(quorate, pathOf("/v1/elections/{election}/stream", { election }), "election", signal);
}
