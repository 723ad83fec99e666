import type { ResponseOf, CallOptions } from "../client/calls.js";
import { hasCode } from "../error.js";
import { backoffMs } from "../client/nodes.js";
import { pathOf } from "../client/path.js";
import type { Quorate } from "../client/quorate.js";
import { sleep } from "../util/time.js";
import { Deadline } from "./deadline.js";
import { paginate } from "../client/paginate.js";
import { type Condition, type Operation, operation } from "./txn.js";

const RECORD = "/v1/records/{collection}/{key}";
/** The default deadline of `update`. If it keeps conflicting for this long, it throws `precondition_failed`. */
const UPDATE_MS_MAX = 30_000;

export type StoredRecord<T> = Omit<ResponseOf<"get", typeof RECORD>, "value"> & { value: T };

export interface WriteOptions extends CallOptions {
  /** The time after which the record is deleted. A write without it makes the record permanent. */
  ttlMs?: number;
  /**
   * Write only if the record has this `rev`; with `null`, only if it does not exist. Otherwise the write throws
   * `precondition_failed`.
   */
  rev?: number | null;
}

/** The JSON values of one collection, by key. */
export class Records<T> {
  readonly #quorate: Quorate;
  readonly #collection: string;

  /** @internal */
  constructor(quorate: Quorate, collection: string) {
    this.#quorate = quorate;
    this.#collection = collection;
  }

  /** Returns the record, or `undefined` if it does not exist. */
  async get(key: string, options: CallOptions = {}): Promise<StoredRecord<T> | undefined> {
    try {
      return (await this.#quorate.get(RECORD, { ...options, path: this.#path(key) })) as StoredRecord<T>;
    } catch (error) {
      if (hasCode(error, "not_found")) {
        return undefined;
      }
      throw error;
    }
  }

  async put(key: string, value: T, options: WriteOptions = {}): Promise<StoredRecord<T>> {
    const input = { ...withPrecondition(options), path: this.#path(key), body: { value, ttl_ms: options.ttlMs } };
    return (await this.#quorate.put(RECORD, input)) as StoredRecord<T>;
  }

  async delete(key: string, options: Omit<WriteOptions, "ttlMs"> = {}): Promise<void> {
    await this.#quorate.delete(RECORD, { ...withPrecondition(options), path: this.#path(key) });
  }

  /**
   * Reads the record, applies `change` and writes the result. Retries on a conflict, so `change` may run many times.
   */
  async update(
    key: string,
    change: (value: T | undefined) => T | Promise<T>,
    options: Omit<WriteOptions, "rev"> = {},
  ): Promise<StoredRecord<T>> {
    const { signal, deadlineMs = UPDATE_MS_MAX } = options;
    const deadline = new Deadline(deadlineMs);
    for (let conflicts = 0; ; conflicts += 1) {
      const before = await this.get(key, { signal, ...deadline.options });
      const value = await change(before?.value);
      try {
        return await this.put(key, value, { ...options, ...deadline.options, rev: before?.rev ?? null });
      } catch (error) {
        const pauseMs = backoffMs(conflicts, Math.random());
        if (!hasCode(error, "precondition_failed") || pauseMs >= deadline.leftMs) {
          throw error;
        }
        await sleep(pauseMs, signal);
      }
    }
  }

  /** Lists the records in key order. Each page of up to 500 records is read from one consistent state. */
  list({ prefix, ...options }: CallOptions & { prefix?: string } = {}): AsyncGenerator<StoredRecord<T>, void> {
    const path = { collection: this.#collection };
    return paginate(
      (page) => this.#quorate.get("/v1/records/{collection}", { ...options, path, query: { ...page, prefix } }),
      ({ records }) => records as StoredRecord<T>[],
    );
  }

  /** Returns a transaction condition: the record is still as `get` returned it, or is absent if given `undefined`. */
  unchanged(key: string, record: { rev: number } | undefined): Condition {
    const path = pathOf(RECORD, this.#path(key));
    return record ? { path, rev: record.rev } : { path, absent: true };
  }

  /** Returns a transaction operation that writes the record. */
  toPut(key: string, value: T, { ttlMs }: Pick<WriteOptions, "ttlMs"> = {}): Operation {
    return operation("put", RECORD, { path: this.#path(key), body: { value, ttl_ms: ttlMs } });
  }

  /** Returns a transaction operation that deletes the record. */
  toDelete(key: string): Operation {
    return operation("delete", RECORD, { path: this.#path(key) });
  }

  #path(key: string) {
    return { collection: this.#collection, key };
  }
}

function withPrecondition({ rev, signal, deadlineMs, headers }: WriteOptions): CallOptions {
  const condition: Record<string, string> = rev === null ? { "if-none-match": "*" } : { "if-match": `"${rev ?? ""}"` };
  return { signal, deadlineMs, headers: rev === undefined ? headers : { ...headers, ...condition } };
}
