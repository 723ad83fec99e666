import type { CallOptions } from "../client/calls.js";
import { Quorate, type QuorateOptions } from "../client/quorate.js";
import { busApi } from "../client/user-api.js";
import { type Change, type ChangesOptions, type WithPresses, changes } from "./changes.js";
import { Check, type CheckInfo } from "./check.js";
import { type CampaignOptions, type Election, campaign, watchElection } from "./elections.js";
import { Group } from "./group.js";
import type { Guard } from "./guard.js";
import { Hook } from "./hook.js";
import { type LockInfo, type LockOptions, acquire, watchLock } from "./locks.js";
import type { AbortOptions } from "./retry.js";
import { Records } from "./records.js";
import { type Instance, type InstanceState, type RegisterOptions, Registration, watchService } from "./services.js";
import type { Transaction, TransactionResult } from "./txn.js";

/**
 * The client for back-end services (see docs/BUS.md). Its endless loops end without an error when their signal aborts.
 * Loops, locks and registrations belong to the user who started them.
 */
export class Bus {
  /** The underlying client, for all other API calls. */
  readonly quorate: Quorate;

  constructor(quorate: Quorate | QuorateOptions) {
    this.quorate = quorate instanceof Quorate ? quorate : new Quorate(quorate);
  }

  /** Yields every change after a position, in order. Throws `position_expired` if the position is too old. */
  changes(options: WithPresses<ChangesOptions> = {}): AsyncGenerator<Change, void> {
    return changes(busApi(this.quorate), options);
  }

  group(name: string): Group {
    return new Group(this.quorate, name);
  }

  hook(name: string): Hook {
    return new Hook(this.quorate, name);
  }

  check(name: string): Check {
    return new Check(this.quorate, name);
  }

  async checks(options: CallOptions = {}): Promise<CheckInfo[]> {
    return (await this.quorate.get("/v1/checks", options)).checks;
  }

  /** Acquires the lock and renews it until `release()`. Throws `lock_held` if the wait times out. */
  lock(name: string, options: LockOptions = {}): Promise<Guard> {
    return acquire(busApi(this.quorate), name, options);
  }

  /** Yields the lock's state now and after each change. Intermediate states may be skipped. */
  watchLock(name: string, { signal }: AbortOptions = {}): AsyncGenerator<LockInfo, void> {
    return watchLock(busApi(this.quorate), name, signal);
  }

  /** Joins the election and resolves when this candidate becomes the leader. It leads until `release()`. */
  campaign(election: string, options: CampaignOptions = {}): Promise<Guard> {
    return campaign(busApi(this.quorate), election, options);
  }

  /** Yields the election's state now and after each change. Intermediate states may be skipped. */
  watchElection(election: string, { signal }: AbortOptions = {}): AsyncGenerator<Election, void> {
    return watchElection(busApi(this.quorate), election, signal);
  }

  /** Registers a service instance and sends its heartbeats until `close()`. */
  register(
    service: string,
    instance: string,
    state: InstanceState,
    options: RegisterOptions = {},
  ): Promise<Registration> {
    return Registration.create(busApi(this.quorate), { service, instance }, state, options);
  }

  /** Returns the healthy instances of a service. */
  async discover(service: string, options: CallOptions = {}): Promise<Instance[]> {
    const input = { ...options, path: { service }, query: { healthy: "true" as const } };
    return (await this.quorate.get("/v1/services/{service}", input)).instances;
  }

  /** Yields the healthy instances now and after each change. */
  watchService(service: string, { signal }: AbortOptions = {}): AsyncGenerator<Instance[], void> {
    return watchService(busApi(this.quorate), service, signal);
  }

  /** Returns a collection of records. `T` is the type of its values, which is not checked at run time. */
  records<T = unknown>(collection: string): Records<T> {
    return new Records(this.quorate, collection);
  }

  /** Applies the `then` operations if all conditions hold, otherwise the `else` operations. The branch is atomic. */
  txn(transaction: Transaction, options: CallOptions = {}): Promise<TransactionResult> {
    return this.quorate.post("/v1/txn", { ...options, body: transaction });
  }
}
