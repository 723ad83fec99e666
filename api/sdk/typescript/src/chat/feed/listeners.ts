import type { FeedEvent, FeedEvents } from "../../events.js";
import { runCallback } from "../../util/store.js";

/** The app's listeners for the events of the feed. */
export class Listeners {
  readonly #byEvent = new Map<string, Set<{ callback: (data: never) => void }>>();
  /**
   * For each room, the seq of the last message that was passed on. It filters out messages that arrive twice. It starts
   * again when the user joins, because a new room may have the name of a deleted one.
   */
  readonly #passed = new Map<string, { seq: number; joinedRev: number }>();

  /** Adds a listener, and returns a function that removes it. */
  add<Name extends keyof FeedEvents>(event: Name, listener: (data: FeedEvents[Name]) => void): () => void {
    const listeners = this.#byEvent.get(event) ?? new Set();
    const entry = { callback: listener as (data: never) => void };
    this.#byEvent.set(event, listeners.add(entry));
    return () => {
      listeners.delete(entry);
    };
  }

  emit({ event, data }: FeedEvent): void {
    if (event === "message" || (event === "member" && data.summary)) {
      const passed = this.#passed.get(data.room) ?? { seq: 0, joinedRev: 0 };
      if (event === "message") {
        if (data.seq <= passed.seq) {
          return;
        }
        this.#passed.set(data.room, { ...passed, seq: data.seq });
      } else if (data.rev > passed.joinedRev) {
        this.#passed.set(data.room, { seq: 0, joinedRev: data.rev });
      }
    } else if (event === "left") {
      this.#passed.delete(data.room);
    }
    for (const { callback } of this.#byEvent.get(event) ?? []) {
      runCallback(() => {
        callback(data as never);
      });
    }
  }

  /** Forgets which messages were passed on. Call it when a new feed begins. */
  reset(): void {
    this.#passed.clear();
  }
}
