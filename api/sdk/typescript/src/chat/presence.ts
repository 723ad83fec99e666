import type { Presence } from "../types.js";

const WATCHED_MAX = 500;
/** The maximum length of the `presence` parameters. Nodes accept 32 KiB of request line and headers. */
const WATCHED_LENGTH_MAX = 24_000;

/** The presence of the users that the app watches. */
export class Presences {
  watched: readonly string[] = [];
  readonly #byUser = new Map<string, Presence>();

  get(user: string): Presence | undefined {
    return this.#byUser.get(user);
  }

  apply(presence: Presence): void {
    this.#byUser.set(presence.user, presence);
  }

  /** Watches the first users by name that fit the limits, and forgets the others. Returns whether `watched` changed. */
  watch(users: readonly string[]): boolean {
    let length = 0;
    const watched = [...new Set(users)].sort().filter((user, index) => {
      length += encodeURIComponent(user).length + "&presence=".length;
      return index < WATCHED_MAX && length <= WATCHED_LENGTH_MAX;
    });
    if (watched.join("/") === this.watched.join("/")) {
      return false;
    }
    this.watched = watched;
    for (const user of this.#byUser.keys()) {
      if (!watched.includes(user)) {
        this.#byUser.delete(user);
      }
    }
    return true;
  }

  /** Forgets the states, but not whom to watch. */
  clear(): void {
    this.#byUser.clear();
  }
}
