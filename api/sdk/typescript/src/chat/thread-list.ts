import { coalesce } from "../util/coalesce.js";
import { hasCode } from "../error.js";
import type { FeedEvent } from "../events.js";
import { PAGE_MAX } from "../client/paginate.js";
import type { RoomContext } from "./room.js";
import { Store } from "../util/store.js";
import { sleep } from "../util/time.js";
import type { ThreadInfo } from "../types.js";

/** The maximum number of threads in a list. */
const LISTED_MAX = 1000;
/** The pause before a list is loaded again, so that a burst of events causes few requests. */
const REFRESH_DELAY_MS = 200;

/** Threads of a room, those with the newest replies first. The list is kept up to date while it has subscribers. */
export class ThreadList extends Store {
  readonly #context: RoomContext;
  readonly #room: string;
  readonly #hasUnread: (() => boolean) | undefined;
  #threads: readonly ThreadInfo[] | undefined;
  #hasMore = false;
  /** The number of threads to load, or 0 before the first `load()`. */
  #count = 0;
  readonly #fetch = coalesce(() => this.#fetchNow());
  readonly #refresh = coalesce(() => sleep(REFRESH_DELAY_MS).then(() => (this.isWatched ? this.#fetch() : undefined)));

  /** @internal With `hasUnread`, the list has only unread threads. The function says whether the room has any. */
  constructor(context: RoomContext, room: string, hasUnread?: () => boolean) {
    super();
    this.#context = context;
    this.#room = room;
    this.#hasUnread = hasUnread;
  }

  /** The threads, after `load()`. */
  get threads(): readonly ThreadInfo[] | undefined {
    return this.#threads;
  }

  /** Whether the room has more such threads than the list. */
  get hasMore(): boolean {
    return this.#hasMore;
  }

  /** Whether the list has its maximum of 1000 threads. */
  get isFull(): boolean {
    return (this.#threads?.length ?? 0) >= LISTED_MAX;
  }

  /** Loads the first `count` threads, at most 1000. */
  async load(count = LISTED_MAX): Promise<void> {
    this.#count = Math.min(count, LISTED_MAX);
    await this.#fetch();
  }

  /** Marks the listed threads as read. Replies that the list does not count yet stay unread. */
  async markRead(): Promise<void> {
    for (const { message, last_seq, read } of this.#threads ?? []) {
      const request = { path: { room: this.#room, seq: message.seq }, body: { seq: last_seq } };
      if (read < last_seq) {
        await this.#context.quorate.put("/v1/rooms/{room}/threads/{seq}/read", request).catch((error: unknown) => {
          // Retention may have removed the thread.
          if (!hasCode(error, "not_found")) {
            throw error;
          }
        });
      }
    }
  }

  /** @internal */
  apply({ event, data }: FeedEvent): void {
    const has = (seq: number | undefined) => this.#threads?.some(({ message }) => message.seq === seq) ?? false;
    if (
      event === "read"
      || (event === "message" && data.thread !== undefined && (!this.#hasUnread || has(data.thread)))
      || ((event === "edit" || event === "redact") && has(data.seq))
    ) {
      this.refresh();
    }
  }

  /** @internal A failure is ignored, because the list is loaded again when the feed reconnects. */
  refresh(): void {
    if (this.#count > 0 && this.isWatched) {
      this.#refresh().catch(() => undefined);
    }
  }

  /** @internal */
  unload(): void {
    if (!this.isWatched) {
      this.#threads = undefined;
      this.#count = 0;
    }
  }

  /** @internal */
  end(): void {
    this.#count = 0;
  }

  async #fetchNow(): Promise<void> {
    const threads: ThreadInfo[] = [];
    let cursor: string | undefined;
    let hasMore = this.#hasUnread?.() ?? true;
    while (hasMore && threads.length < this.#count) {
      const limit = Math.min(this.#count - threads.length, PAGE_MAX);
      const page = await this.#context.quorate.get("/v1/rooms/{room}/threads", {
        path: { room: this.#room },
        query: { cursor, limit, unread: this.#hasUnread && "true" },
      });
      threads.push(...page.threads);
      cursor = page.next_cursor;
      hasMore = cursor !== undefined;
    }
    if (threads.length > 0 || this.#threads?.length !== 0) {
      this.#threads = threads;
      this.#hasMore = hasMore;
      this.#context.changes.add(this);
    }
  }
}
