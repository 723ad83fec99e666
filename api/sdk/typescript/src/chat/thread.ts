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
  #lastSeq = 0;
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

  /** The message that started the thread, available after `load()`. */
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
    if (this.#unread > 0) {
      this.#unread = 0;
      this.#context.changes.add(this);
      const body = { seq: this.#lastSeq };
      await this.#context.quorate.put("/v1/rooms/{room}/threads/{seq}/read", { path: this.#path, body });
    }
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
      const { seq, thread, sender_id } = event.data;
      if (thread === this.seq && seq > this.#lastSeq) {
        this.#lastSeq = seq;
        this.#unread = sender_id === this.#context.me().id ? 0 : this.#unread + 1;
        this.#timeline.apply(event);
        this.pendingChanged();
      }
    } else if (event.event === "edit" || event.event === "redact" || event.event === "reaction") {
      this.#timeline.apply(event);
      if (this.#root?.seq === event.data.seq && event.event !== "reaction") {
        this.#root =
          event.event === "edit" ? applyEdit(this.#root, event.data) : applyRedaction(this.#root, event.data);
        this.pendingChanged();
      }
    }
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
      this.#lastSeq = page.last_seq;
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
      return { message, messages: [], replies: 0, last_seq: 0, read: 0, unread: 0 };
    }
  }
}
