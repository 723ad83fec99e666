import type { EventOf } from "../events.js";
import {
  type LoadedMessage,
  type CurrentUser,
  type StoredMessage,
  applyReply,
  applyEdit,
  applyReaction,
  applyRedaction,
  toStored,
} from "./message.js";

export type MessageEvent = EventOf<"message"> | EventOf<"edit"> | EventOf<"redact"> | EventOf<"reaction">;

export interface Page {
  readonly messages: readonly LoadedMessage[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
}

/** The maximum number of events buffered while a page is loading. On overflow, the page is loaded again. */
const BUFFERED_EVENTS_MAX = 1000;

/**
 * A contiguous range of the messages of a room or thread, kept up to date by the feed. New messages are appended only
 * while the range includes the newest message.
 */
export class Timeline {
  readonly #me: () => CurrentUser;
  readonly #max: number;
  readonly #changed: () => void;
  #messages: readonly StoredMessage[] = [];
  #loading: { pageKey: string; done: Promise<void> } | undefined;
  /**
   * The events that arrived while a page of messages was loading. They are applied again afterwards, because the page
   * may have been read before they happened.
   */
  #buffered: MessageEvent[] = [];

  hasOlder = false;
  hasNewer = false;
  isLoaded = false;

  /** `max` is the maximum number of messages. Loading more evicts those at the opposite end. */
  constructor(me: () => CurrentUser, max: number, changed: () => void) {
    this.#me = me;
    this.#max = max;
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
  async load(pageKey: string, join: "replace" | "before" | "after", fetchPage: () => Promise<Page>): Promise<void> {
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

  async #load(join: "replace" | "before" | "after", fetchPage: () => Promise<Page>): Promise<void> {
    let page: Page;
    do {
      this.#buffered = [];
      page = await fetchPage();
    } while (this.#buffered.length > BUFFERED_EVENTS_MAX);
    const messages = page.messages.map((message) => toStored(message, this.#me()));
    const [first, last] = [this.#messages[0]?.seq ?? Infinity, this.#messages.at(-1)?.seq ?? 0];
    if (join === "before") {
      const all = [...messages.filter(({ seq }) => seq < first), ...this.#messages];
      this.#messages = all.slice(0, this.#max);
      this.hasNewer ||= all.length > this.#max;
      this.hasOlder = page.hasOlder;
    } else if (join === "after") {
      this.#messages = [...this.#messages, ...messages.filter(({ seq }) => seq > last)];
      this.hasNewer = page.hasNewer;
      this.#dropOldest();
    } else {
      this.#messages = messages;
      this.isLoaded = true;
      this.hasOlder = page.hasOlder;
      this.hasNewer = page.hasNewer;
    }
    for (const event of this.#buffered) {
      this.#applyEvent(event);
    }
  }

  apply(event: MessageEvent): void {
    if (this.#loading && this.#buffered.length <= BUFFERED_EVENTS_MAX) {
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
      case "redact":
        this.#replace(event.data.seq, (message) => ({ ...applyRedaction(message, event.data), reactions: [] }));
        break;
      case "reaction":
        this.#replace(event.data.seq, (message) => applyReaction(message, event.data, this.#me()));
    }
  }

  #add(message: StoredMessage): void {
    if (message.thread !== undefined) {
      this.#replace(message.thread, (root) => applyReply(root, message));
    }
    if (message.seq <= (this.#messages.at(-1)?.seq ?? 0)) {
      // A page of history that was loaded earlier already contained this message, possibly in a newer version.
      return;
    }
    if (this.isLoaded && !this.hasNewer) {
      this.#messages = [...this.#messages, message];
      this.#dropOldest();
    }
  }

  #dropOldest(): void {
    if (this.#messages.length > this.#max) {
      this.#messages = this.#messages.slice(-this.#max);
      this.hasOlder = true;
    }
  }

  #replace(seq: number, change: (message: StoredMessage) => StoredMessage): void {
    const index = this.#messages.findIndex((message) => message.seq === seq);
    const message = this.#messages[index];
    const changed = message && change(message);
    if (changed !== message && changed) {
      this.#messages = this.#messages.with(index, changed);
    }
  }
}
