import { isRefusal } from "../error.js";
import type { EventOf } from "../events.js";
import type { UserApi } from "../client/user-api.js";
import type { Message } from "../types.js";

interface Receipt {
  readonly delivered: number;
  readonly read: number;
}

/** Tracks how far a room's members have read, and reports the user's own read position. */
export class Receipts {
  readonly #quorate: UserApi;
  readonly #path: { room: string };
  readonly #changed: () => void;
  #all: ReadonlyMap<string, Receipt> = new Map();
  /** The seq up to which the user has read. */
  #localRead = 0;
  /** The read position that the cluster has confirmed. */
  #confirmedRead = 0;
  #isFlushing = false;
  isLoaded = false;

  constructor(quorate: UserApi, room: string, changed: () => void) {
    this.#quorate = quorate;
    this.#path = { room };
    this.#changed = changed;
  }

  get all(): ReadonlyMap<string, Receipt> {
    return this.#all;
  }

  /**
   * Loads the read receipts of the first 500 members. In rooms with more than 100 members, the feed does not update
   * them afterwards.
   */
  async load(): Promise<void> {
    const { receipts } = await this.#quorate.get("/v1/rooms/{room}/receipts", {
      path: this.#path,
      query: { limit: 500 },
    });
    this.isLoaded = true;
    for (const receipt of receipts) {
      this.apply(receipt);
    }
  }

  /** Applies a receipt. Receipts only move forward, so their order does not matter. */
  apply({ user, delivered, read }: { user: string } & Receipt): void {
    const before = this.#all.get(user) ?? { delivered: 0, read: 0 };
    if (delivered > before.delivered || read > before.read) {
      const merged = { delivered: Math.max(delivered, before.delivered), read: Math.max(read, before.read) };
      this.#all = new Map(this.#all).set(user, merged);
      this.#changed();
    }
  }

  /**
   * Records that the sender of a message has read the room up to that message. Nodes send no receipt event in this
   * case.
   */
  sent({ sender, seq, thread, kind }: Message): void {
    if (this.isLoaded && thread === undefined && kind !== "system") {
      this.apply({ user: sender, delivered: seq, read: seq });
    }
  }

  /** Returns whether the event predates the user's latest read position. */
  isOutdated(event: EventOf<"read">["data"]): boolean {
    return event.read < this.#localRead;
  }

  markRead(seq: number): void {
    this.#localRead = Math.max(this.#localRead, seq);
    void this.flush();
  }

  /** Sends the position even if it has not advanced, which clears the mentions by edits. */
  markReadAgain(seq: number): void {
    this.#confirmedRead = 0;
    this.markRead(seq);
  }

  end(): void {
    this.#localRead = this.#confirmedRead;
  }

  /** Sends the user's read position if it has advanced. After a failure, it is sent again when the feed reconnects. */
  async flush(): Promise<void> {
    if (this.#isFlushing) {
      return;
    }
    this.#isFlushing = true;
    try {
      while (this.#confirmedRead < this.#localRead) {
        const read = this.#localRead;
        await this.#quorate.put("/v1/rooms/{room}/receipts", { path: this.#path, body: { read } });
        this.#confirmedRead = read;
      }
    } catch (error) {
      if (isRefusal(error)) {
        this.#localRead = this.#confirmedRead;
      }
    } finally {
      this.#isFlushing = false;
    }
  }
}
