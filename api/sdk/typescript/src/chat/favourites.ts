import type { UserApi } from "../client/user-api.js";
import { updateList } from "../private-data.js";
import { coalesce } from "../util/coalesce.js";
import { limitConcurrency } from "../util/limit.js";

/** The key in `/v1/me/data`. Its value lists ids, so a new room with a deleted room's name is no favourite. */
export const FAVOURITES_KEY = "favourite-rooms";
/** A further favourite replaces the oldest. */
const FAVOURITES_MAX = 500;

/** The user's favourite rooms. They are loaded at their first use. */
export class Favourites {
  readonly #api: UserApi;
  readonly #changed: () => void;
  /** Each change rewrites the whole list, so requests must not overlap. */
  readonly #inTurn = limitConcurrency(1);
  #ids: ReadonlySet<number> = new Set();
  #isWanted = false;

  constructor(api: UserApi, changed: () => void) {
    this.#api = api;
    this.#changed = changed;
  }

  has(id: number): boolean {
    if (!this.#isWanted) {
      this.#isWanted = true;
      this.refresh();
    }
    return this.#ids.has(id);
  }

  set(id: number, isFavourite: boolean): Promise<void> {
    return this.#update((ids) => {
      const others = ids.filter((one) => one !== id);
      return isFavourite ? [...others, id].slice(-FAVOURITES_MAX) : others;
    });
  }

  /** Loads the list again if it is in use. After an error, the next use does. */
  refresh(): void {
    if (this.#isWanted) {
      this.#load().catch(() => {
        this.#isWanted = false;
      });
    }
  }

  readonly #load = coalesce(() => this.#update((ids) => ids));

  #update(change: (ids: readonly number[]) => readonly number[]): Promise<void> {
    return this.#inTurn(async () => {
      this.#ids = new Set(await updateList(this.#api, FAVOURITES_KEY, (id) => typeof id === "number", change));
      this.#changed();
    });
  }
}
