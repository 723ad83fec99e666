// Keeps unsent messages for their own user, so that they outlast a session and a connection. They are in the app's
// storage if it has space, and then survive a reload too. Otherwise they are in memory. Each message has a key of its
// own, so that two tabs never overwrite each other's.

import type { PendingMessage } from "./message.js";
import type { Problem, Summary } from "../types.js";

/** Storage for unsent messages, such as `localStorage`. */
export interface OutboxStorage {
  readonly length: number;
  key(index: number): string | null;
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

/** The part of an unsent message that is plain data. */
export type Content = Omit<
  PendingMessage,
  "state" | "key" | "sender" | "streaming" | "interrupted" | "error" | "isSaved" | "retry" | "discard"
>;
export type Refusal = Pick<Problem, "detail"> & Partial<Problem>;

export interface SavedMessage {
  readonly room: string;
  /** Tells the room from an earlier one of the same name. */
  readonly roomKey: string;
  /** The place in the order of sending. It is the time of saving, unless another message has a later one. */
  readonly order: number;
  readonly content: Content;
  /** Why a node has refused the message. It is then sent again only by `retry()`. */
  readonly refusal?: Refusal;
  /** Set if the message is not in the storage. */
  readonly isInMemory?: boolean;
}

/** The saved messages of one user in one room. */
export interface SavedInRoom {
  /** Returns the messages in the order of sending. */
  list(): SavedMessage[];
  /** Returns whether any message in the storage waits to be sent. */
  hasWaitingInStorage(): boolean;
  /** Saves a message as the last one. Returns whether it is in the storage. */
  add(content: Content): boolean;
  refuse(clientId: string, refusal: Refusal): void;
  remove(clientId: string): void;
}

const PREFIX = "quorate.outbox.";
/** Lists the keys that a tab of another user has moved out of the storage, so that their own tab keeps those messages. */
const MOVED_KEY = "quorate.outbox-moved";
/** The storage's limits for all rooms together. A further message is kept in memory. */
const MESSAGES_MAX = 200;
const CHARS_MAX = 1_000_000;
/** The limit in memory. A further message waits only in its room, and fails for good when the chat closes. */
const IN_MEMORY_MAX = 10_000;
/** An older message counts as refused, because the user may no longer want to send it. */
const AGE_MAX_MS = 7 * 86_400_000;
const TOO_OLD: Refusal = { detail: "the message has waited for more than a week", code: "conflict", retryable: false };

export const roomKeyOf = ({ id, created_at }: Summary): string => `${id}@${created_at}`;

const userPrefix = (userId: number) => `${PREFIX}${userId}/`;
const roomPrefix = (userId: number, roomKey: string) => `${userPrefix(userId)}${roomKey}/`;
const isTooOld = ({ order }: SavedMessage) => Date.now() - order > AGE_MAX_MS;
const isWaiting = (saved: SavedMessage | undefined) => saved !== undefined && !saved.refusal && !isTooOld(saved);

export class SavedMessages {
  readonly #storage: OutboxStorage | undefined;
  readonly #memory = new Map<string, SavedMessage>();
  /** The messages that this chat has last seen in the storage. */
  readonly #seen = new Map<string, SavedMessage>();
  /** The latest `order` that this chat has given or read. */
  #lastOrder = 0;

  constructor(storage: OutboxStorage | undefined) {
    this.#storage = storage;
  }

  /** Returns a user's messages in all rooms. */
  list(userId: number): SavedMessage[] {
    return this.#list(userPrefix(userId));
  }

  /** Returns a user's messages in a room. */
  of(userId: number, summary: Summary): SavedInRoom {
    const roomKey = roomKeyOf(summary);
    const prefix = roomPrefix(userId, roomKey);
    return {
      list: () => this.#list(prefix),
      hasWaitingInStorage: () => this.#storedKeys(prefix).some((key) => isWaiting(this.#read(key))),
      add: (content) => {
        // Another tab may have saved a later message.
        this.#storedKeys(prefix).forEach((key) => this.#readStored(key));
        const order = (this.#lastOrder = Math.max(Date.now(), this.#lastOrder + 1));
        return this.#write(prefix + content.client_id, { room: summary.room, roomKey, order, content });
      },
      refuse: (clientId, refusal) => {
        this.#keepMoved();
        const saved = this.#read(prefix + clientId);
        if (saved) {
          this.#write(prefix + clientId, { ...saved, refusal });
        }
      },
      remove: (clientId) => {
        this.#remove([prefix + clientId]);
      },
    };
  }

  removeRoom(userId: number, roomKey: string): void {
    this.#remove(this.#keys(roomPrefix(userId, roomKey)));
  }

  /** Moves the messages of other users from the storage into memory, where the person at this browser cannot read them. */
  hideOtherUsers(userId: number): void {
    const keys = this.#storedKeys(PREFIX).filter((key) => !key.startsWith(userPrefix(userId)));
    const mark = () => this.#setItem(MOVED_KEY, JSON.stringify([...keys, ...this.#movedKeys()].slice(0, MESSAGES_MAX)));
    // Another tab must find the mark as soon as it misses a message. A full storage has space for it only afterwards.
    const isMarked = keys.length === 0 || mark();
    for (const key of keys) {
      const saved = this.#read(key);
      this.#remove([key]);
      if (saved) {
        this.#keepInMemory(key, saved);
      }
    }
    if (!isMarked) {
      mark();
    }
  }

  /** Removes a user's refused messages from memory. Nobody would retry or discard them after the chat has closed. */
  removeRefusedFromMemory(userId: number): void {
    this.#remove(this.#keys(userPrefix(userId)).filter((key) => this.#memory.get(key)?.refusal));
  }

  /** Removes all messages from the storage, and those of the user who signs out from memory too. */
  signOut(userId: number | undefined): void {
    if (userId === undefined) {
      this.#remove(this.#storedKeys(PREFIX));
    } else {
      this.hideOtherUsers(userId);
      this.#remove(this.#keys(userPrefix(userId)));
    }
  }

  #storedKeys(prefix: string): string[] {
    const keys = Array.from({ length: this.#storage?.length ?? 0 }, (_, index) => this.#storage?.key(index) ?? "");
    return keys.filter((key) => key.startsWith(prefix));
  }

  #movedKeys(): string[] {
    try {
      const keys: unknown = JSON.parse(this.#storage?.getItem(MOVED_KEY) ?? "[]");
      return Array.isArray(keys) ? keys.map(String) : [];
    } catch {
      return [];
    }
  }

  /** A message that has left the storage was sent or discarded by another tab, unless that tab has moved it. */
  #keepMoved(): void {
    const gone = [...this.#seen].filter(([key]) => this.#storage?.getItem(key) === null);
    const moved = gone.length > 0 ? this.#movedKeys() : [];
    for (const [key, saved] of gone) {
      this.#seen.delete(key);
      if (moved.includes(key)) {
        this.#keepInMemory(key, saved);
      }
    }
  }

  #keys(prefix: string): string[] {
    this.#keepMoved();
    const inMemory = [...this.#memory.keys()].filter((key) => key.startsWith(prefix));
    return [...inMemory, ...this.#storedKeys(prefix).filter((key) => !this.#memory.has(key))];
  }

  #list(prefix: string): SavedMessage[] {
    return this.#keys(prefix)
      .flatMap((key) => this.#read(key) ?? [])
      .map((one) => (isTooOld(one) ? { refusal: TOO_OLD, ...one } : one))
      .sort((a, b) => a.order - b.order);
  }

  #read(key: string): SavedMessage | undefined {
    return this.#memory.get(key) ?? this.#readStored(key);
  }

  #readStored(key: string): SavedMessage | undefined {
    try {
      const saved = JSON.parse(this.#storage?.getItem(key) ?? "null") as Partial<SavedMessage> | null;
      if (typeof saved?.content?.client_id !== "string") {
        return undefined;
      }
      this.#seen.set(key, saved as SavedMessage);
      this.#lastOrder = Math.max(this.#lastOrder, Number(saved.order) || 0);
      return saved as SavedMessage;
    } catch {
      return undefined;
    }
  }

  /** Returns whether the message is in the storage. */
  #write(key: string, saved: SavedMessage): boolean {
    if (!saved.isInMemory && this.#store(key, saved)) {
      this.#memory.delete(key);
      this.#seen.set(key, saved);
      return true;
    }
    this.#keepInMemory(key, saved);
    return false;
  }

  #keepInMemory(key: string, saved: SavedMessage): void {
    if (this.#memory.size < IN_MEMORY_MAX || this.#memory.has(key)) {
      this.#memory.set(key, { ...saved, isInMemory: true });
    }
  }

  #store(key: string, saved: SavedMessage): boolean {
    const storage = this.#storage;
    if (!storage) {
      return false;
    }
    const text = JSON.stringify(saved);
    const others = this.#storedKeys(PREFIX).filter((other) => other !== key);
    const chars = others.reduce((sum, other) => sum + (storage.getItem(other)?.length ?? 0), text.length);
    return others.length < MESSAGES_MAX && chars <= CHARS_MAX && this.#setItem(key, text);
  }

  #setItem(key: string, text: string): boolean {
    try {
      this.#storage?.setItem(key, text);
      return true;
    } catch {
      // The browser's quota is used up.
      return false;
    }
  }

  #remove(keys: readonly string[]): void {
    for (const key of keys) {
      this.#memory.delete(key);
      this.#seen.delete(key);
      this.#storage?.removeItem(key);
    }
  }
}
