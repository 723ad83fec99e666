import { PAGE_MAX, paginate } from "../../client/paginate.js";
import type { UserApi } from "../../client/user-api.js";
import { hasCode, isRefusal } from "../../error.js";
import type { FeedEvent } from "../../events.js";
import { limitConcurrency } from "../../util/limit.js";
import { OnDemand } from "../../util/on-demand.js";
import type { Summary } from "../../types.js";
import type { Room } from "../room.js";
import { newestFirst } from "./filter.js";

/** A room keeps this many flags. A further one replaces the oldest. */
const FLAGS_MAX = 100;
/** Threads and marks need a request each. These must leave connections for the feed and for sending. */
const REQUESTS_MAX = 3;

export interface RoomAttention {
  /** `unread` also holds for a room that the user has marked as unread. */
  readonly level: "none" | "unread" | "urgent";
  /** The unread mentions, direct messages, reminders and flagged messages. In a muted room, only the mentions. */
  readonly urgent: number;
  /** The unread messages, and the unread replies in the threads that the user follows. In a muted room, 0. */
  readonly unread: number;
}

interface Flag {
  readonly seq: number;
  readonly thread: number | undefined;
}

/** What needs the user's attention. The subscribers of the chat are notified of its changes. */
export class Attention {
  readonly #api: UserApi;
  readonly #rooms: () => readonly Room[];
  readonly #invitations: () => number;
  readonly #changed: () => void;
  readonly #failures: OnDemand<number>;
  /** The flag of a reply is removed when its thread is read. The others are compared with the room's `read`. */
  readonly #flags = new WeakMap<Room, readonly Flag[]>();
  /** The threads with flags that wait for a request for their read position. Each waits only once. */
  readonly #waitingThreads = new Set<string>();
  readonly #limitChecks = limitConcurrency(1);
  #listed: { among: readonly Room[]; rooms: readonly Room[] } | undefined;

  /** @internal */
  constructor(api: UserApi, rooms: () => readonly Room[], invitations: () => number, changed: () => void) {
    this.#api = api;
    this.#rooms = rooms;
    this.#invitations = invitations;
    this.#changed = changed;
    const countFailures = () =>
      api.get("/v1/me/scheduled").then(
        ({ scheduled }) => scheduled.filter(({ failure }) => failure !== undefined).length,
        (error: unknown) => {
          // After an error each use asks again, which is of no use with a node that has no scheduled messages.
          if (!isRefusal(error)) {
            throw error;
          }
          return 0;
        },
      );
    this.#failures = new OnDemand(0, countFailures, changed);
  }

  of(room: Room): RoomAttention {
    const { muted, read, marked_unread } = room.summary;
    const unread = muted ? 0 : room.unread + room.threadUnread;
    const flags = muted ? [] : (this.#flags.get(room) ?? []);
    const flagged = flags.filter(({ seq, thread }) => thread !== undefined || seq > read).length;
    // An unread mention in a thread can be in both counts.
    const urgent = Math.max(Math.max(room.mentions, room.threadMentions) + flagged, room.isDirect ? unread : 0);
    return { level: urgent > 0 ? "urgent" : unread > 0 || marked_unread ? "unread" : "none", urgent, unread };
  }

  /** The rooms that need attention. The urgent ones come first, and within each level those with the newest messages. */
  get rooms(): readonly Room[] {
    const among = this.#rooms();
    if (this.#listed?.among !== among) {
      const at = (level: string) => among.filter((room) => this.of(room).level === level).sort(newestFirst);
      this.#listed = { among, rooms: [...at("urgent"), ...at("unread")] };
    }
    return this.#listed.rooms;
  }

  /** The number for a badge: what is urgent in all rooms, the invitations, and `failedScheduled`. */
  get urgent(): number {
    return this.rooms.reduce((sum, room) => sum + this.of(room).urgent, this.#invitations() + this.failedScheduled);
  }

  /** The sum of `unread` over all rooms. */
  get unread(): number {
    return this.rooms.reduce((sum, room) => sum + this.of(room).unread, 0);
  }

  /** How many scheduled messages could not be sent. The first access starts loading them. */
  get failedScheduled(): number {
    return this.#failures.value;
  }

  /**
   * Makes a message urgent until the user has read the room that far, or its `thread` if it is a reply. Call it if
   * `notifications.concern` answers `keyword`, because nodes do not count keywords. The flag is kept only in memory.
   */
  flag(room: Room, seq: number, thread?: number): void {
    if (thread !== undefined && seq <= room.thread(thread).read) {
      return;
    }
    const others = this.#flags.get(room)?.filter((one) => one.seq !== seq) ?? [];
    this.#setFlags(room, [...others, { seq, thread }].slice(-FLAGS_MAX));
    if (thread !== undefined) {
      this.#checkThread(room, thread);
    }
  }

  /** The seqs of the flagged messages outside threads that are unread, oldest first. */
  flaggedMessages(room: Room): number[] {
    return (this.#flags.get(room) ?? [])
      .flatMap(({ seq, thread }) => (thread === undefined && seq > room.summary.read ? seq : []))
      .sort((one, other) => one - other);
  }

  /** The flagged replies that are unread in their threads, oldest first. */
  flaggedReplies(room: Room): { seq: number; thread: number }[] {
    return (this.#flags.get(room) ?? [])
      .flatMap(({ seq, thread }) => (thread === undefined ? [] : [{ seq, thread }]))
      .sort((one, other) => one.seq - other.seq);
  }

  /**
   * Marks rooms as read, by default all. That includes their threads, and removes `marked_unread`. Messages that arrive
   * meanwhile stay unread. It takes one request for each 500 rooms, and further ones for threads and marks.
   */
  async markRead(rooms: readonly Room[] = this.#rooms()): Promise<void> {
    const summaries = new Map(rooms.map((room) => [room, room.summary]));
    const receipts = rooms
      .filter((room) => room.summary.read < room.summary.last_seq || room.mentions > 0)
      .map(({ name, summary }) => [name, { read: summary.last_seq }] as const);
    while (receipts.length > 0) {
      await this.#api.put("/v1/receipts", { body: { rooms: Object.fromEntries(receipts.splice(0, PAGE_MAX)) } });
    }
    const limited = limitConcurrency(REQUESTS_MAX);
    await Promise.all([...summaries].map(([room, summary]) => limited(() => this.#markRest(room, summary))));
  }

  /** @internal */
  apply({ event, data }: FeedEvent): void {
    if (event === "data" && data.key === "scheduled-messages") {
      this.refresh();
    }
    if (event === "redact") {
      this.#dropFlags(this.#find(data.room), ({ seq }) => seq === data.seq);
    } else if (event === "read") {
      this.#checkThreads(this.#find(data.room));
    }
  }

  /** @internal */
  threadRead(name: string, thread: number, read: number): void {
    this.#dropReadFlags(this.#find(name), thread, read);
  }

  /** @internal */
  refresh(): void {
    this.#failures.refresh();
    for (const room of this.#rooms()) {
      this.#checkThreads(room);
    }
  }

  #find(name: string): Room | undefined {
    return this.#rooms().find((room) => room.name === name);
  }

  #setFlags(room: Room, flags: readonly Flag[]): void {
    this.#flags.set(room, flags);
    this.#listed = undefined;
    this.#changed();
  }

  #dropFlags(room: Room | undefined, matches: (flag: Flag) => boolean): void {
    const flags = room && this.#flags.get(room);
    if (room && flags?.some(matches)) {
      const kept = flags.filter((flag) => !matches(flag));
      this.#setFlags(room, kept);
    }
  }

  #dropReadFlags(room: Room | undefined, thread: number, read: number): void {
    this.#dropFlags(room, (flag) => flag.thread === thread && flag.seq <= read);
  }

  /** The user may have read a thread on another device, and the feed does not say which. */
  #checkThreads(room: Room | undefined): void {
    if (room) {
      for (const { thread } of this.flaggedReplies(room)) {
        this.#checkThread(room, thread);
      }
    }
  }

  #checkThread(room: Room, thread: number): void {
    const key = `${room.summary.id}/${thread}`;
    if (this.#waitingThreads.has(key)) {
      return;
    }
    this.#waitingThreads.add(key);
    void this.#limitChecks(async () => {
      this.#waitingThreads.delete(key);
      try {
        const request = { path: { room: room.name, seq: thread }, query: { limit: 1 } };
        const { read } = await this.#api.get("/v1/rooms/{room}/threads/{seq}", request);
        this.#dropReadFlags(room, thread, read);
      } catch (error) {
        // Retention may have removed the thread. After any other error, the flags stay until the next check.
        if (hasCode(error, "not_found")) {
          this.#dropReadFlags(room, thread, Infinity);
        }
      }
    });
  }

  /** Does what a room's receipt does not. `summary` is from the time at which the user asked. */
  async #markRest(room: Room, summary: Summary): Promise<void> {
    const path = { room: room.name };
    if (summary.marked_unread) {
      await room.unmarkUnread().catch(ignoreGone);
    }
    // The list of unread threads lacks those that the user does not follow.
    const flagged = this.flaggedReplies(room).filter(({ seq }) => seq <= summary.last_seq);
    for (const [thread, seq] of new Map(flagged.map(({ thread, seq }) => [thread, seq]))) {
      const request = { path: { ...path, seq: thread }, body: { seq } };
      await this.#api.put("/v1/rooms/{room}/threads/{seq}/read", request).catch(ignoreGone);
      this.#dropReadFlags(room, thread, seq);
    }
    if (summary.thread_unread || summary.thread_mentions) {
      const threads = paginate(
        (query) => this.#api.get("/v1/rooms/{room}/threads", { path, query: { ...query, unread: "true" } }),
        (page) => page.threads,
      );
      const markAll = async () => {
        for await (const { message, last_seq } of threads) {
          const request = { path: { ...path, seq: message.seq }, body: { seq: Math.min(last_seq, summary.last_seq) } };
          await this.#api.put("/v1/rooms/{room}/threads/{seq}/read", request).catch(ignoreGone);
        }
      };
      await markAll().catch(ignoreGone);
    }
  }
}

/** The user may have left the room meanwhile, and retention may have removed a thread. */
function ignoreGone(error: unknown): void {
  if (!hasCode(error, "not_found") && !hasCode(error, "not_a_member")) {
    throw error;
  }
}
