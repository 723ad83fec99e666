import type { Chat } from "./chat/chat.js";
import { userApi } from "./client/user-api.js";
import { isRefusal } from "./error.js";
import { updateList } from "./private-data.js";
import type { Message } from "./types.js";
import { limitConcurrency } from "./util/limit.js";
import { Store } from "./util/store.js";

/** Names a saved message. The time tells it from a message in a later room of the same name. */
export type Bookmark = Pick<Message, "room" | "seq" | "sent_at">;

/** The key in `/v1/me/data`. */
const NAME = "saved-messages";
/** This many fit into one value, even with the longest names of rooms. Further ones are refused. */
const BOOKMARKS_MAX = 200;

const instances = new WeakMap<Chat, Bookmarks>();

/** The messages that the user has saved, on all their devices. No text is copied, so edits and deletions apply. */
export class Bookmarks extends Store {
  readonly #chat: Chat;
  #all: readonly Bookmark[] = [];
  #isWanted = false;
  #loaded: Promise<unknown> | undefined;
  /** Each change rewrites the whole list, so requests must not overlap. */
  readonly #inTurn = limitConcurrency(1);

  static of(chat: Chat): Bookmarks {
    const bookmarks = instances.get(chat) ?? new Bookmarks(chat);
    instances.set(chat, bookmarks);
    return bookmarks;
  }

  private constructor(chat: Chat) {
    super();
    this.#chat = chat;
    let [user, status] = [chat.me?.id, chat.status];
    chat.subscribe(() => {
      if (chat.me?.id !== user) {
        this.#loaded = undefined;
        this.#set([]);
      }
      // The feed may have missed a change.
      if (chat.status === "online" && status !== "online") {
        this.#reload();
      }
      [user, status] = [chat.me?.id, chat.status];
    });
    chat.on("data", ({ key }) => {
      if (key === NAME) {
        this.#reload();
      }
    });
  }

  /** The most recently saved first, after `load()`. */
  get all(): readonly Bookmark[] {
    return this.#all;
  }

  has(message: Bookmark): boolean {
    return this.#all.some((one) => isSame(one, message));
  }

  /** Loads the list once, and keeps it up to date. */
  async load(): Promise<void> {
    this.#isWanted = true;
    try {
      await (this.#loaded ??= this.#update((all) => all));
    } catch (error) {
      this.#loaded = undefined;
      throw error;
    }
  }

  /** Resolves with false if the list is full. */
  async add({ room, seq, sent_at }: Bookmark): Promise<boolean> {
    const added = { room, seq, sent_at };
    const isIn = (all: readonly Bookmark[]) => all.some((one) => isSame(one, added));
    return isIn(await this.#update((all) => (isIn(all) || all.length >= BOOKMARKS_MAX ? all : [added, ...all])));
  }

  async remove(message: Bookmark): Promise<void> {
    await this.#update((all) => all.filter((one) => !isSame(one, message)));
  }

  /** Returns the message as it is now, or `undefined` if it is gone or the user may no longer read it. */
  async message(bookmark: Bookmark): Promise<Message | undefined> {
    const path = { room: bookmark.room, seq: bookmark.seq };
    try {
      const message = await this.#chat.quorate.get("/v1/rooms/{room}/messages/{seq}", { path });
      return isSame(message, bookmark) ? message : undefined;
    } catch (error) {
      if (isRefusal(error) && (error.status === 403 || error.status === 404)) {
        return undefined;
      }
      throw error;
    }
  }

  #reload(): void {
    this.#loaded = undefined;
    if (this.#isWanted) {
      this.load().catch(() => undefined);
    }
  }

  #update(change: (all: readonly Bookmark[]) => readonly Bookmark[]): Promise<readonly Bookmark[]> {
    const api = userApi(this.#chat.quorate);
    return this.#inTurn(async () => {
      const value = await updateList(api, NAME, isBookmark, change);
      if (api.isCurrent() && this.#chat.me) {
        this.#set(value);
      }
      return value;
    });
  }

  #set(all: readonly Bookmark[]): void {
    this.#all = all;
    this.notify();
  }
}

function isSame(one: Bookmark, other: Bookmark): boolean {
  return one.room === other.room && one.seq === other.seq && one.sent_at === other.sent_at;
}

function isBookmark(item: unknown): item is Bookmark {
  const one = item as Partial<Bookmark> | null;
  return typeof one?.room === "string" && Number.isInteger(one.seq);
}
