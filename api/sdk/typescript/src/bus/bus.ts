import type { CallOptions } from "../calls.js";
import { Quorate, type QuorateOptions } from "../quorate.js";
import { type Change, type ChangesOptions, changes } from "./changes.js";
import { type CampaignOptions, type Election, campaign, watchElection } from "./elections.js";
import { Group } from "./group.js";
import type { Guard } from "./guard.js";
import { Hook } from "./hook.js";
import { type LockInfo, type LockOptions, acquire, watchLock } from "./locks.js";
import type { Stoppable } from "./patience.js";
import { Records } from "./records.js";
import { type Instance, type InstanceState, type RegisterOptions, Registration, watchService } from "./services.js";
import type { Transaction, TransactionResult } from "./txn.js";

/** For the services around a chat: what docs/BUS.md describes. Endless loops end quietly when their signal aborts. */
export class Bus {
  /** For all other calls. */
  readonly quorate: Quorate;

  constructor(quorate: Quorate | QuorateOptions) {
    this.quorate = quorate instanceof Quorate ? quorate : new Quorate(quorate);
  }

  /** Every change after a position, in order. Throws `position_expired` if they are no longer kept. */
  changes(options: ChangesOptions = {}): AsyncGenerator<Change, void> {
    return changes(this.quorate, options);
  }

  group(name: string): Group {
    return new Group(this.quorate, name);
  }

  hook(name: string): Hook {
    return new Hook(this.quorate, name);
  }

  /** Takes the lock and keeps it until `release()`. Throws `lock_held` when the wait is over. */
  lock(name: string, options: LockOptions = {}): Promise<Guard> {
    return acquire(this.quorate, name, options);
  }

  /** The lock now and after each change. States in between may be left out. */
  watchLock(name: string, { signal }: Stoppable = {}): AsyncGenerator<LockInfo, void> {
    return watchLock(this.quorate, name, signal);
  }

  /** Stands as a candidate, and resolves when it leads. It leads until `release()`. */
  campaign(election: string, options: CampaignOptions = {}): Promise<Guard> {
    return campaign(this.quorate, election, options);
  }

  /** The election now and after each change. States in between may be left out. */
  watchElection(election: string, { signal }: Stoppable = {}): AsyncGenerator<Election, void> {
    return watchElection(this.quorate, election, signal);
  }

  /** Announces an instance, and sends its heartbeats until `close()`. */
  register(
    service: string,
    instance: string,
    state: InstanceState,
    options: RegisterOptions = {},
  ): Promise<Registration> {
    return Registration.begin(this.quorate, { service, instance }, state, options);
  }

  /** The healthy instances. */
  async discover(service: string, options: CallOptions = {}): Promise<Instance[]> {
    const input = { ...options, path: { service }, query: { healthy: "true" as const } };
    return (await this.quorate.get("/v1/services/{service}", input)).instances;
  }

  /** The healthy instances now and after each change. */
  watchService(service: string, { signal }: Stoppable = {}): AsyncGenerator<Instance[], void> {
    return watchService(this.quorate, service, signal);
  }

  /** `T` is what you keep in the collection. Nothing checks it at run time. */
  records<T = unknown>(collection: string): Records<T> {
    return new Records(this.quorate, collection);
  }

  /** Applies `then` if all conditions hold, otherwise `else`: all of its operations or none. */
  txn(transaction: Transaction, options: CallOptions = {}): Promise<TransactionResult> {
    return this.quorate.post("/v1/txn", { ...options, body: transaction });
  }
}
