// Keeps a client's nodes up to date while nodes join and leave. docs/api/cluster.md has the protocol. No request here
// carries a token.

import { withTimeLimit } from "../../util/abort.js";
import { uncached } from "../../util/fetch.js";
import type { ResponseOf } from "../calls.js";
import type { Nodes } from "../nodes.js";
import { isSameUrl, normalUrl } from "./urls.js";

export type NodeList = ResponseOf<"get", "/v1/nodes">;

/** The pause before each round of requests. A script that ends sooner makes none. */
const PAUSE_MS = 1000;
/** A client that has had no response for this long asks for the list. */
const QUIET_MS = 10_000;
/** The longest pause between attempts to reach a listed node. */
const RETRY_PAUSE_MAX_MS = 60_000;
const ANSWER_MS_MAX = 3000;
/** Further listed nodes are ignored. It is more than any cluster has. */
const NODES_MAX = 128;

export class Following {
  /** The newest list from a node that was ready. */
  list: NodeList | undefined;
  onChange: (() => void) | undefined;
  readonly #nodes: Nodes;
  readonly #given: readonly string[];
  readonly #accepts: (url: string) => boolean;
  /** The URLs that were given or are in use, and that a list has had. Any other may be a proxy, and always stays. */
  readonly #members = new Set<string>();
  #timer: ReturnType<typeof setTimeout> | undefined;
  #dueAt = Infinity;
  #isAsking = false;
  #isResting = false;
  /** Whether a response has had another tag since the last round began. */
  #isOutdated = false;
  /** When a response last had the tag of `list`. */
  #confirmedAt = -Infinity;
  #pauseMs = PAUSE_MS;
  #retryAt = Infinity;
  #retryPauseMs = PAUSE_MS;

  constructor(nodes: Nodes, accepts: (url: string) => boolean) {
    this.#nodes = nodes;
    this.#given = nodes.urls;
    this.#accepts = accepts;
  }

  /** Records the tag in a response. Nodes of earlier releases send none, and are never asked for their list. */
  recordTag(tag: string | null): void {
    if (!tag) {
      return;
    }
    const wasResting = this.#isResting;
    this.#isResting = false;
    if (tag !== this.list?.tag || wasResting) {
      this.#isOutdated = true;
      this.#schedule(performance.now() + this.#pauseMs);
    } else {
      this.#confirmedAt = performance.now();
    }
  }

  /** Asks nothing more until the client makes another call. */
  rest(): void {
    this.#isResting = true;
    this.#dueAt = Infinity;
    clearTimeout(this.#timer);
  }

  /** Returns `undefined` if no node answers there. */
  listAt(url: string): Promise<NodeList | undefined> {
    return withTimeLimit(ANSWER_MS_MAX, async (signal) => {
      const response = await fetch(`${url}/v1/nodes`, { ...uncached(), credentials: "omit", signal });
      const list = (await response.json()) as Partial<NodeList>;
      return list.nodes?.every(({ url }) => typeof url === "string") ? (list as NodeList) : undefined;
    }).catch(() => undefined);
  }

  /** The timer keeps neither the process nor a dropped client alive. */
  #schedule(at: number): void {
    if (at < this.#dueAt && !this.#isAsking && !this.#isResting) {
      clearTimeout(this.#timer);
      this.#dueAt = at;
      this.#timer = Following.#startTimer(weakly(this), at - performance.now());
      (this.#timer as { unref?: () => void }).unref?.();
    }
  }

  static #startTimer(following: { deref(): Following | undefined }, ms: number): ReturnType<typeof setTimeout> {
    return setTimeout(() => {
      const alive = following.deref();
      void (alive && alive.#run());
    }, ms);
  }

  async #run(): Promise<void> {
    const dueAt = this.#dueAt;
    this.#dueAt = Infinity;
    const quietAt = this.#confirmedAt + QUIET_MS;
    if (!this.#isOutdated && quietAt > dueAt && this.#retryAt > dueAt) {
      this.#schedule(Math.min(quietAt, this.#retryAt));
      return;
    }
    this.#isAsking = true;
    try {
      await this.#ask(dueAt);
    } finally {
      this.#isAsking = false;
    }
    const now = performance.now();
    if (this.#isOutdated) {
      this.#schedule(now + this.#pauseMs);
    } else if (!this.list || this.#members.size > 0) {
      this.#schedule(Math.max(now + this.#pauseMs, Math.min(now + QUIET_MS, this.#retryAt)));
    }
  }

  async #ask(dueAt: number): Promise<void> {
    this.#isOutdated = false;
    const newest = await this.#currentList();
    const isChanged = newest !== undefined && newest.tag !== this.list?.tag;
    const list = (this.list = newest ?? this.list);
    this.#pauseMs = newest ? PAUSE_MS : Math.min(2 * this.#pauseMs, QUIET_MS / 2);
    const listed = list?.nodes.slice(0, NODES_MAX).flatMap(({ url }) => normalUrl(url) ?? []) ?? [];
    const isListed = (url: string) => listed.some((other) => isSameUrl(url, other));
    this.#nodes.urls.filter(isListed).forEach((url) => this.#members.add(url));
    if (this.#members.size === 0) {
      return;
    }
    if (isChanged || !newest || this.#retryAt <= dueAt) {
      const pauseMs = isChanged ? PAUSE_MS : Math.min(2 * this.#retryPauseMs, RETRY_PAUSE_MAX_MS);
      const missing = listed.filter((url) => this.#mayUse(url) && !this.#isInUse(url));
      const hasAll = await this.#addReachable(missing);
      [this.#retryPauseMs, this.#retryAt] = [pauseMs, hasAll ? Infinity : performance.now() + pauseMs];
    }
    if (!newest) {
      // The app has named these URLs, and the cluster may have returned to them.
      await this.#addReachable(this.#given.filter((url) => !this.#isInUse(url)));
    } else if (listed.length > 0) {
      // Somebody else may get the address of a node that has left.
      for (const url of this.#nodes.urls.filter((url) => this.#members.has(url) && !isListed(url))) {
        if (this.#nodes.remove(url) && !this.#given.includes(url)) {
          this.#members.delete(url);
        }
      }
    }
    if (isChanged) {
      this.onChange?.();
    }
  }

  async #currentList(): Promise<NodeList | undefined> {
    for (const url of new Set([this.#nodes.preferred, ...this.#nodes.urls])) {
      const list = this.#isResting ? undefined : await this.listAt(url);
      if (list?.current && this.#isOurs(list)) {
        return list;
      }
    }
    return undefined;
  }

  /** Adds each node that answers as a member of the cluster. Returns whether all did. */
  async #addReachable(urls: readonly string[]): Promise<boolean> {
    const add = async (url: string) => {
      const list = this.#isResting ? undefined : await this.listAt(url);
      const isMember = list !== undefined && this.#isOurs(list);
      if (isMember) {
        this.#nodes.add(url);
        this.#members.add(url);
      }
      return isMember;
    };
    return (await Promise.all(urls.map(add))).every(Boolean);
  }

  /** Once the cluster is known, no other cluster's list counts. */
  #isOurs({ cluster_id }: NodeList): boolean {
    return cluster_id === (this.list?.cluster_id ?? cluster_id);
  }

  #isInUse(url: string): boolean {
    return this.#nodes.urls.some((other) => isSameUrl(url, other));
  }

  /** A client that was given only https never sends its token unencrypted. */
  #mayUse(url: string): boolean {
    return (url.startsWith("https:") || this.#given.some((given) => given.startsWith("http:"))) && this.#accepts(url);
  }
}

function weakly<T extends object>(value: T): { deref(): T | undefined } {
  return typeof WeakRef === "function" ? new WeakRef(value) : { deref: () => value };
}
