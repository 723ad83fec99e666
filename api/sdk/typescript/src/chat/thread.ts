import { hasCode } from "../error.js";
import type { FeedEvent } from "../events.js";
import { type Draft, type RoomMessage, applyEdit, applyRedaction } from "./message.js";
import type { Outbox } from "./outbox.js";
import type { RoomContext } from "./room.js";
import { Store } from "../util/store.js";
import { type Page, Timeline } from "./timeline.js";
import type { Message, ThreadPage } from "../types.js";

const PAGE = 100;

/** The replies to one message, kept up to date by the feed. */
export class Thread extends Store {
  /** The seq of the message that started the thread. */
  readonly seq: number;
  readonly #context: RoomContext;
  readonly #path: { room: string; seq: number };
  readonly #outbox: Outbox;
  readonly #timeline: Timeline;
  #root: Message | undefined;
  #messages: readonly RoomMessage[] | undefined;
  #unread = 0;
  #read = 0;
  #lastSeq = 0;
  #isFollowing = false;
  #cursor: string | undefined;

  /** @internal */
  constructor(context: RoomContext, room: string, outbox: Outbox, seq: number) {
    super();
    this.seq = seq;
    this.#context = context;
    this.#path = { room, seq };
    this.#outbox = outbox;
    this.#timeline = new Timeline(
      () => context.me(),
      context.messagesMax,
      () => {
        this.pendingChanged();
      },
    );
  }

  /** The message that started the thread, available after `load()`. It is redacted if retention has removed it. */
  get root(): Message | undefined {
    return this.#root;
  }

  /** The loaded replies, oldest first, followed by those that are still being sent. */
  get messages(): readonly RoomMessage[] {
    const { messages } = this.#timeline;
    this.#messages ??= [...messages, ...this.#outbox.excluding(messages)].filter(({ thread }) => thread === this.seq);
    return this.#messages;
  }

  get unread(): number {
    return this.#unread;
  }

  /** Whether the user follows the thread, after `load()`. A change on another device shows after the next `load()`. */
  get isFollowing(): boolean {
    return this.#isFollowing;
  }

  get hasNewer(): boolean {
    return this.#timeline.hasNewer;
  }

  get isLoading(): boolean {
    return this.#timeline.isLoading;
  }

  /** Loads the first page of replies. */
  async load(): Promise<void> {
    await this.#load("first", "replace", undefined);
  }

  async loadNewer(): Promise<void> {
    if (this.hasNewer) {
      await this.#load("newer", "after", this.#cursor);
    }
  }

  /** Sends a reply to this thread, like `Room.send`. */
  async send(message: string | Draft): Promise<RoomMessage> {
    const reply = typeof message === "string" ? { text: message } : message;
    const sent = this.#outbox.add({ ...reply, thread: this.seq });
    // Load the remaining replies, so that the user sees their own after them.
    this.#loadRest().catch(() => undefined);
    return sent;
  }

  /** Marks all replies as read. */
  async markRead(): Promise<void> {
    if (this.#read < this.#lastSeq) {
      this.#read = this.#lastSeq;
      this.#unread = 0;
      this.#context.changes.add(this);
      const body = { seq: this.#lastSeq };
      await this.#context.quorate.put("/v1/rooms/{room}/threads/{seq}/read", { path: this.#path, body });
    }
  }

  /** Follows the thread, so that its replies notify the user and count in `threadUnread`. `false` stops that. */
  async follow(isFollowing = true): Promise<void> {
    const [{ quorate }, route] = [this.#context, "/v1/rooms/{room}/threads/{seq}/follow"] as const;
    await (isFollowing ? quorate.put(route, { path: this.#path }) : quorate.delete(route, { path: this.#path }));
    this.#setFollowing(isFollowing);
  }

  /** @internal */
  get isLoaded(): boolean {
    return this.#timeline.isLoaded;
  }

  /** @internal */
  pendingChanged(): void {
    this.#messages = undefined;
    this.#context.changes.add(this);
  }

  /** @internal */
  find(seq: number): Message | undefined {
    return seq === this.seq ? this.#root : this.#timeline.find(seq);
  }

  /** @internal */
  apply(event: FeedEvent): void {
    if (event.event === "message") {
      if (event.data.thread === this.seq && event.data.seq > this.#lastSeq) {
        this.#countReply(event.data);
        this.#timeline.apply(event);
        this.pendingChanged();
      }
    } else if (event.event === "edit" || event.event === "redact" || event.event === "reaction") {
      const reply = this.#timeline.find(event.data.seq);
      if (event.event === "redact" && reply && this.#isUnread(reply)) {
        this.#unread = Math.max(this.#unread - 1, 0);
      }
      this.#timeline.apply(event);
      if (this.#root?.seq === event.data.seq && event.event !== "reaction") {
        this.#root =
          event.event === "edit" ? applyEdit(this.#root, event.data) : applyRedaction(this.#root, event.data);
        this.pendingChanged();
      }
    }
  }

  #isUnread({ seq, kind, redacted_at }: Message): boolean {
    return seq > this.#read && kind !== "system" && redacted_at === undefined;
  }

  #countReply(reply: Message): void {
    const me = this.#context.me();
    const isFirst = this.#lastSeq === 0;
    this.#lastSeq = reply.seq;
    if (reply.sender_id === me.id) {
      this.#read = reply.seq;
      this.#unread = 0;
    } else if (this.#isUnread(reply)) {
      this.#unread += 1;
    }
    if (reply.sender_id === me.id || (reply.mentions !== "room" && reply.mentions?.includes(me.user))) {
      this.#setFollowing(true);
    } else if (isFirst && this.isLoaded) {
      // The node decides with the first reply who follows because of the root message.
      this.#page(undefined).then(
        ({ following }) => {
          this.#setFollowing(following);
        },
        () => undefined,
      );
    }
  }

  #setFollowing(isFollowing: boolean): void {
    this.#isFollowing = isFollowing;
    this.#context.changes.add(this);
  }

  async #loadRest(): Promise<void> {
    while (this.hasNewer) {
      await this.loadNewer();
    }
  }

  async #load(pageKey: string, join: "replace" | "after", cursor: string | undefined): Promise<void> {
    await this.#timeline.load(pageKey, join, async (): Promise<Page> => {
      const page = await this.#page(cursor);
      this.#root = page.message;
      this.#unread = page.unread;
      this.#read = page.read;
      this.#lastSeq = page.last_seq;
      this.#isFollowing = page.following;
      this.#cursor = page.next_cursor;
      return { messages: page.messages, hasOlder: false, hasNewer: page.next_cursor !== undefined };
    });
  }

  async #page(cursor: string | undefined): Promise<ThreadPage> {
    const { quorate } = this.#context;
    try {
      const query = { limit: PAGE, cursor };
      return await quorate.get("/v1/rooms/{room}/threads/{seq}", { path: this.#path, query });
    } catch (error) {
      if (!hasCode(error, "not_found")) {
        throw error;
      }
      // A thread does not exist until its first reply, so return an empty one.
      const message = await quorate.get("/v1/rooms/{room}/messages/{seq}", { path: this.#path });
      return { message, messages: [], replies: 0, last_seq: 0, read: 0, unread: 0, following: this.#isFollowing };
    }
  }
}
