import { isRefusal } from "./error.js";
import type { EventOf } from "./events.js";
import type { Quorate } from "./quorate.js";
import type { Message } from "./types.js";

interface Reading {
  readonly delivered: number;
  readonly read: number;
}

/** Tracks how far a room's members have read, and reports the user's own read position. */
export class Receipts {
  readonly #quorate: Quorate;
  readonly #path: { room: string };
  readonly #changed: () => void;
  #all: ReadonlyMap<string, Reading> = new Map();
  /** The seq up to which the user has read. */
  #toTell = 0;
  /** The read position that the cluster has confirmed. */
  #told = 0;
  #isTelling = false;
  isLoaded = false;

  constructor(quorate: Quorate, room: string, changed: () => void) {
    this.#quorate = quorate;
    this.#path = { room };
    this.#changed = changed;
  }

  get all(): ReadonlyMap<string, Reading> {
    return this.#all;
  }

  /** Loads the receipts of the first 500 members. Rooms with more than 100 members send no updates afterwards. */
  async load(): Promise<void> {
    const { receipts } = await this.#quorate.get("/v1/rooms/{room}/receipts", {
      path: this.#path,
      query: { limit: 500 },
    });
    this.isLoaded = true;
    for (const receipt of receipts) {
      this.take(receipt);
    }
  }

  /** Applies a receipt. Receipts only move forward, so their order does not matter. */
  take({ user, delivered, read }: { user: string } & Reading): void {
    const before = this.#all.get(user) ?? { delivered: 0, read: 0 };
    if (delivered > before.delivered || read > before.read) {
      const reading = { delivered: Math.max(delivered, before.delivered), read: Math.max(read, before.read) };
      this.#all = new Map(this.#all).set(user, reading);
      this.#changed();
    }
  }

  /** Marks a message's sender as having read up to it. Nodes send no receipt event for that. */
  sent({ sender, seq, thread, kind }: Message): void {
    if (this.isLoaded && thread === undefined && kind !== "system") {
      this.take({ user: sender, delivered: seq, read: seq });
    }
  }

  /** Returns whether the event predates the user's latest read position. */
  isOutdated(event: EventOf<"read">["data"]): boolean {
    return event.read < this.#toTell;
  }

  markRead(seq: number): void {
    this.#toTell = Math.max(this.#toTell, seq);
    void this.tell();
  }

  end(): void {
    this.#toTell = this.#told;
  }

  /** Sends the user's read position if it has advanced. After a failure, it is sent again when the feed reconnects. */
  async tell(): Promise<void> {
    if (this.#isTelling) {
      return;
    }
    this.#isTelling = true;
    try {
      while (this.#told < this.#toTell) {
        const read = this.#toTell;
        await this.#quorate.put("/v1/rooms/{room}/receipts", { path: this.#path, body: { read } });
        this.#told = read;
      }
    } catch (error) {
      if (isRefusal(error)) {
        this.#toTell = this.#told;
      }
    } finally {
      this.#isTelling = false;
    }
  }
}
