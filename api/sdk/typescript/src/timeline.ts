import type { EventOf } from "./events.js";
import {
  type LoadedMessage,
  type Self,
  type StoredMessage,
  answered,
  edited,
  reacted,
  redacted,
  stored,
} from "./message.js";

export type MessageEvent = EventOf<"message"> | EventOf<"edit"> | EventOf<"redact"> | EventOf<"reaction">;

export interface Page {
  readonly messages: readonly LoadedMessage[];
  readonly hasOlder: boolean;
  readonly hasNewer: boolean;
}

/** The maximum number of events buffered while a page is loading. On overflow, the page is loaded again. */
const MEANWHILE_MAX = 1000;

/**
 * A contiguous range of the messages of a room or thread, kept up to date by the feed. New messages are appended only
 * while the range includes the newest message.
 */
export class Timeline {
  readonly #me: () => Self;
  readonly #max: number;
  readonly #changed: () => void;
  #messages: readonly StoredMessage[] = [];
  #loading: { what: string; done: Promise<void> } | undefined;
  /** The events that arrived while a page was loading. They are applied again, because the page may be older. */
  #meanwhile: MessageEvent[] = [];

  hasOlder = false;
  hasNewer = false;
  isLoaded = false;

  /** `max` is the maximum number of messages. Loading more evicts those at the opposite end. */
  constructor(me: () => Self, max: number, changed: () => void) {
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

  forget(): void {
    this.#messages = [];
    this.isLoaded = this.hasOlder = this.hasNewer = false;
    this.#changed();
  }

  /** Stops appending new messages until the next page is loaded, because the feed has missed events. */
  detach(): void {
    this.hasNewer = this.isLoaded;
    this.#changed();
  }

  /** Loads one page at a time. `what` identifies the page, so that concurrent calls for it share one request. */
  async load(what: string, join: "replace" | "before" | "after", ask: () => Promise<Page>): Promise<void> {
    while (this.#loading) {
      const { what: other, done } = this.#loading;
      if (other === what) {
        return done;
      }
      await done.catch(() => undefined);
    }
    const done = this.#load(join, ask).finally(() => {
      this.#loading = undefined;
      this.#meanwhile = [];
      this.#changed();
    });
    this.#loading = { what, done };
    this.#changed();
    return done;
  }

  async #load(join: "replace" | "before" | "after", ask: () => Promise<Page>): Promise<void> {
    let page: Page;
    do {
      this.#meanwhile = [];
      page = await ask();
    } while (this.#meanwhile.length > MEANWHILE_MAX);
    const messages = page.messages.map((message) => stored(message, this.#me()));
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
    for (const event of this.#meanwhile) {
      this.#fold(event);
    }
  }

  take(event: MessageEvent): void {
    if (this.#loading && this.#meanwhile.length <= MEANWHILE_MAX) {
      this.#meanwhile.push(event);
    }
    const before = this.#messages;
    this.#fold(event);
    if (this.#messages !== before) {
      this.#changed();
    }
  }

  #fold(event: MessageEvent): void {
    switch (event.event) {
      case "message":
        this.#add(stored(event.data, this.#me()));
        break;
      case "edit":
        this.#replace(event.data.seq, (message) => edited(message, event.data));
        break;
      case "redact":
        this.#replace(event.data.seq, (message) => ({ ...redacted(message, event.data), reactions: [] }));
        break;
      case "reaction":
        this.#replace(event.data.seq, (message) => reacted(message, event.data, this.#me()));
    }
  }

  #add(message: StoredMessage): void {
    if (message.thread !== undefined) {
      this.#replace(message.thread, (root) => answered(root, message));
    }
    if (message.seq <= (this.#messages.at(-1)?.seq ?? 0)) {
      // A page already contained this message, possibly in a newer version.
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
