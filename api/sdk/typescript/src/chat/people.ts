import { coalesce } from "../util/coalesce.js";
import { isRefusal } from "../error.js";
import type { EventOf } from "../events.js";
import type { UserApi } from "../client/user-api.js";
import type { User } from "../types.js";

/** The maximum number of cached profiles, far more than a screen shows. The least recently used are evicted. */
const PROFILES_MAX = 5000;
/** The maximum number of users that one request can look up. */
const LOOKUP_MAX = 100;

/** Begins the key of a name that may be a former one. No name contains it. */
const FORMER = "/";

type Key = string | number;

interface Profile {
  /** `undefined` if the profile has not been loaded yet, or the user does not exist. */
  readonly user: User | undefined;
  /** Whether the profile needs to be loaded again. */
  isStale: boolean;
}

/** Caches the profiles of the users that the app shows. */
export class People {
  readonly #quorate: UserApi;
  readonly #changed: () => void;
  readonly #profiles = new Map<Key, Profile>();
  readonly #queued = new Set<Key>();
  #all: readonly User[] | undefined;

  constructor(quorate: UserApi, changed: () => void) {
    this.#quorate = quorate;
    this.#changed = () => {
      this.#all = undefined;
      changed();
    };
  }

  get all(): readonly User[] {
    const profiles = this.#all ? [] : [...this.#profiles.values()].flatMap(({ user }) => user ?? []);
    return (this.#all ??= [...new Map(profiles.map((user) => [user.id, user])).values()]);
  }

  /** Returns a cached profile by id or current name. Missing profiles are collected and loaded in one batch. */
  get(key: Key): User | undefined {
    const profile = this.#profiles.get(key) ?? { user: undefined, isStale: true };
    this.#profiles.delete(key);
    this.#profiles.set(key, profile);
    if (profile.isStale) {
      profile.isStale = false;
      if (this.#queued.size === 0) {
        queueMicrotask(() => void this.#loadQueued());
      }
      this.#queued.add(key);
    }
    return profile.user;
  }

  /** Like `get`, but also finds a user by a former name. */
  getByAnyName(name: string): User | undefined {
    return this.get(name) ?? this.get(FORMER + name);
  }

  apply(event: EventOf<"user">["data"]): void {
    if ("all" in event) {
      for (const profile of this.#profiles.values()) {
        profile.isStale = true;
      }
    } else {
      for (const [key, { user }] of this.#profiles) {
        if (user?.id === event.id) {
          this.#profiles.set(key, { user: event, isStale: false });
        }
      }
    }
    this.#changed();
  }

  /** Drops a user's profile, so that its next use loads it again. */
  forget(id: number): void {
    if (this.#profiles.get(id)?.user) {
      this.#profiles.delete(id);
      this.#changed();
    }
  }

  /** Forgets which users were not found. The policy may have hidden them until they shared a room with the user. */
  forgetMissing(): void {
    const missing = [...this.#profiles.values()].filter(({ user, isStale }) => user === undefined && !isStale);
    for (const profile of missing) {
      profile.isStale = true;
    }
    if (missing.length > 0) {
      this.#changed();
    }
  }

  clear(): void {
    this.#profiles.clear();
    this.#queued.clear();
    this.#all = undefined;
  }

  /** Profiles that are asked for during a request share the next one. */
  readonly #loadQueued = coalesce(async () => {
    const queued = [...this.#queued];
    this.#queued.clear();
    const former = queued.filter((key): key is string => typeof key === "string" && key.startsWith(FORMER));
    const current = queued.filter((key) => typeof key === "number" || !key.startsWith(FORMER));
    await this.#loadInBatches(current, (keys) => this.#findCurrent(keys));
    const found = former.filter((key) => this.#profiles.get(key.slice(FORMER.length))?.user);
    found.forEach((key) => this.#profiles.delete(key));
    const missing = former.filter((key) => this.#profiles.has(key));
    await this.#loadInBatches(missing, (keys) => this.#findFormer(keys.map((key) => key.slice(FORMER.length))));
    while (this.#profiles.size > PROFILES_MAX) {
      const [oldest] = this.#profiles.keys();
      this.#profiles.delete(oldest ?? "");
    }
    this.#changed();
  });

  async #loadInBatches<K extends Key>(all: K[], find: (keys: K[]) => Promise<(User | undefined)[]>): Promise<void> {
    for (let start = 0; start < all.length; start += LOOKUP_MAX) {
      const keys = all.slice(start, start + LOOKUP_MAX);
      try {
        const users = await find(keys);
        keys.forEach((key, index) => this.#profiles.set(key, { user: users[index], isStale: false }));
      } catch (error) {
        // Retry on the next use of each profile, unless the request was refused.
        for (const key of keys) {
          this.#profiles.set(key, { user: this.#profiles.get(key)?.user, isStale: !isRefusal(error) });
        }
      }
    }
  }

  async #findCurrent(keys: Key[]): Promise<(User | undefined)[]> {
    const name = keys.filter((key) => typeof key === "string");
    const id = keys.filter((key) => typeof key === "number");
    const { users } = await this.#quorate.get("/v1/users", { query: { name, id } });
    return keys.map((key) => users.find((one) => one.id === key || one.user === key));
  }

  /** An answer does not say which name found a user. So a list that finds somebody is halved until one name is left. */
  async #findFormer(names: string[]): Promise<(User | undefined)[]> {
    const { users } = await this.#quorate.get("/v1/users", { query: { name: names } });
    if (names.length === 1 || users.length === 0) {
      return names.map(() => users[0]);
    }
    const half = names.length >> 1;
    return [...(await this.#findFormer(names.slice(0, half))), ...(await this.#findFormer(names.slice(half)))];
  }
}
