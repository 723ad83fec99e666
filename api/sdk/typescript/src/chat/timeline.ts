import { isRefusal } from "../error.js";
import type { EventOf } from "../events.js";
import { coalesce } from "../util/coalesce.js";
import {
  type LoadedMessage,
  type CurrentUser,
  type StoredMessage,
  applyReply,
  applyDelta,
  applyEdit,
  applyReaction,
  applyRedaction,
  keepLongerText,
  toStored,
} from "./message.js";
import type { RoomContext } from "./room.js";

export type MessageEvent = EventOf<"message" | "edit" | "delta" | "redact" | "reaction">;

/** How a page is joined to the loaded messages. */
export type Join = "replace" | "before" | "after";

export interface Page {
  readonly messages: readonly LoadedMessage[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
}

/** The maximum number of events buffered while a page is loading. On overflow, the page is loaded again. */
const BUFFERED_EVENTS_MAX = 1000;
/** An event has this key if the nodes no longer tell which reaction it was. */
const ERASED_KEY = "(erased)";

/**
 * A contiguous range of the messages of a room or thread, kept up to date by the feed. New messages are appended only
 * while the range includes the newest message.
 */
export class Timeline {
  readonly #quorate: RoomContext["quorate"];
  readonly #room: string;
  readonly #me: () => CurrentUser;
  readonly #max: number;
  readonly #thread: number | undefined;
  readonly #changed: () => void;
  #messages: readonly StoredMessage[] = [];
  #loading: { pageKey: string; done: Promise<void> } | undefined;
  /**
   * The events that arrived while a page of messages was loading. They are applied again afterwards, because the page
   * may have been read before they happened.
   */
  #buffered: MessageEvent[] = [];
  /** The seqs of the messages whose reactions must be read again. */
  readonly #outdated = new Set<number>();
  /** The running request for reactions, with the events that its answer may lack. */
  #reading: { seq: number; events: EventOf<"reaction">["data"][] } | undefined;

  hasOlder = false;
  hasNewer = false;
  isLoaded = false;
  /** The seqs at the two ends of the range. In a room, they can be those of thread replies, which are not kept. */
  first = 0;
  last = 0;

  /**
   * Beyond `messagesMax`, loading more evicts the messages at the opposite end. The timeline keeps only the
   * replies in `thread`, or without it only the messages outside of threads.
   */
  constructor(context: RoomContext, room: string, thread: number | undefined, changed: () => void) {
    this.#thread = thread;
    this.#quorate = context.quorate;
    this.#room = room;
    this.#me = () => context.me();
    this.#max = context.messagesMax;
    this.#changed = changed;
  }

  get messages(): readonly StoredMessage[] {
    return this.#messages;
  }

  get isLoading(): boolean {
    return this.#loading !== undefined;
  }

  find(seq: number): StoredMessage | undefined {
    return this.#messages.find((message) => message.seq === seq);
  }

  unload(): void {
    this.#messages = [];
    this.isLoaded = this.hasOlder = this.hasNewer = false;
    this.#changed();
  }

  /**
   * Stops appending new messages until the next page of messages is loaded. Call it when the feed has missed events,
   * because appending would leave messages missing in between.
   */
  detach(): void {
    this.hasNewer = this.isLoaded;
    this.#changed();
  }

  /** Loads one page at a time. `pageKey` identifies the page, so that concurrent calls for it share one request. */
  async load(pageKey: string, join: Join, fetchPage: () => Promise<Page>): Promise<void> {
    while (this.#loading) {
      const { pageKey: other, done } = this.#loading;
      if (other === pageKey) {
        return done;
      }
      await done.catch(() => undefined);
    }
    const done = this.#load(join, fetchPage).finally(() => {
      this.#loading = undefined;
      this.#buffered = [];
      this.#changed();
    });
    this.#loading = { pageKey, done };
    this.#changed();
    return done;
  }

  async #load(join: Join, fetchPage: () => Promise<Page>): Promise<void> {
    let page: Page;
    do {
      this.#buffered = [];
      page = await fetchPage();
    } while (this.#buffered.length > BUFFERED_EVENTS_MAX);
    if (join !== "replace" && !this.isLoaded) {
      return; // The timeline was unloaded in the meantime.
    }
    const messages = page.messages
      .filter(({ thread }) => thread === this.#thread)
      .map((message) => toStored(message, this.#me()))
      .map((message) => (message.streaming ? keepLongerText(message, this.find(message.seq)) : message));
    const [first, last] = [page.messages[0]?.seq, page.messages.at(-1)?.seq];
    if (join === "before") {
      this.#messages = [...messages.filter(({ seq }) => seq < this.first), ...this.#messages];
      this.first = first ?? this.first;
      this.hasOlder = page.hasOlder;
      this.#dropNewest();
    } else if (join === "after") {
      this.#messages = [...this.#messages, ...messages.filter(({ seq }) => seq > this.last)];
      this.last = last ?? this.last;
      this.hasNewer = page.hasNewer;
      this.#dropOldest();
    } else {
      this.#messages = messages;
      [this.first, this.last] = [first ?? 0, last ?? 0];
      this.isLoaded = true;
      this.hasOlder = page.hasOlder;
      this.hasNewer = page.hasNewer;
    }
    if (this.#reading) {
      // Its answer may be older than this page.
      this.#outdated.add(this.#reading.seq);
    }
    for (const event of this.#buffered) {
      this.#applyEvent(event);
    }
  }

  apply(event: MessageEvent): void {
    // Deltas could overflow the buffer, and the next delta or edit repeats their text.
    if (this.#loading && event.event !== "delta" && this.#buffered.length <= BUFFERED_EVENTS_MAX) {
      this.#buffered.push(event);
    }
    const before = this.#messages;
    this.#applyEvent(event);
    if (this.#messages !== before) {
      this.#changed();
    }
  }

  #applyEvent(event: MessageEvent): void {
    switch (event.event) {
      case "message":
        this.#add(toStored(event.data, this.#me()));
        break;
      case "edit":
        this.#replace(event.data.seq, (message) => applyEdit(message, event.data));
        break;
      case "delta":
        this.#replace(event.data.seq, (message) => applyDelta(message, event.data));
        break;
      case "redact":
        this.#replace(event.data.seq, (message) => ({ ...applyRedaction(message, event.data), reactions: [] }));
        break;
      case "reaction":
        this.#react(event.data);
    }
  }

  #react(event: EventOf<"reaction">["data"]): void {
    const { seq, key } = event;
    const events = this.#reading?.seq === seq ? this.#reading.events : [];
    if (key !== ERASED_KEY && events.length < BUFFERED_EVENTS_MAX) {
      events.push(event);
      this.#replace(seq, (message) => applyReaction(message, event, this.#me()));
    } else if (this.find(seq)) {
      this.#outdated.add(seq);
      this.refreshReactions();
    }
  }

  /** Reads the outdated reactions, one message at a time. After a failure, the next call continues. */
  refreshReactions(): void {
    this.#readOutdated().catch(() => undefined);
  }

  readonly #readOutdated = coalesce(async () => {
    // The loop also visits the seqs that are added while it runs.
    for (const seq of this.#outdated) {
      this.#outdated.delete(seq);
      if (this.find(seq)) {
        await this.#readReactions(seq);
      }
    }
  });

  async #readReactions(seq: number): Promise<void> {
    this.#reading = { seq, events: [] };
    const { events } = this.#reading;
    try {
      const request = { path: { room: this.#room, seq }, query: { limit: 1 } };
      const { reactions } = await this.#quorate.get("/v1/rooms/{room}/messages/{seq}/reactions", request);
      this.#replace(seq, (message) =>
        message.redacted_at === undefined
          ? events.reduce<StoredMessage>((one, event) => applyReaction(one, event, this.#me()), {
              ...message,
              reactions,
            })
          : message,
      );
      this.#changed();
    } catch (error) {
      if (!isRefusal(error)) {
        this.#outdated.add(seq);
        throw error;
      }
    } finally {
      this.#reading = undefined;
    }
  }

  #add(message: StoredMessage): void {
    if (message.thread !== undefined) {
      this.#replace(message.thread, (root) => applyReply(root, message));
    }
    if (message.seq <= this.last) {
      // A page of history that was loaded earlier already contained this message, possibly in a newer version.
      return;
    }
    if (this.isLoaded && !this.hasNewer) {
      this.last = message.seq;
      if (message.thread === this.#thread) {
        this.#messages = [...this.#messages, message];
        this.#dropOldest();
      }
    }
  }

  #dropOldest(): void {
    if (this.#messages.length > this.#max) {
      this.#messages = this.#messages.slice(-this.#max);
      this.first = this.#messages[0]?.seq ?? this.first;
      this.hasOlder = true;
    }
  }

  #dropNewest(): void {
    if (this.#messages.length > this.#max) {
      this.#messages = this.#messages.slice(0, this.#max);
      this.last = this.#messages.at(-1)?.seq ?? this.last;
      this.hasNewer = true;
    }
  }

  #replace(seq: number, change: (message: StoredMessage) => StoredMessage): void {
    const index = this.#messages.findIndex((message) => message.seq === seq);
    const message = this.#messages[index];
    const changed = message && change(message);
    if (changed !== message && changed) {
      this.#messages = this.#messages.map((message, at) => (at === index ? changed : message));
    }
  }
}
