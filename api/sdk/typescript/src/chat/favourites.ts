import type { UserApi } from "../client/user-api.js";
import { hasCode } from "../error.js";
import { coalesce } from "../util/coalesce.js";
import { limitConcurrency } from "../util/limit.js";

/** The key in `/v1/me/data`. Its value lists ids, so a new room with a deleted room's name is no favourite. */
export const FAVOURITES_KEY = "favourite-rooms";
/** A further favourite replaces the oldest. */
const FAVOURITES_MAX = 500;

const path = { name: FAVOURITES_KEY };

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
    return this.#inTurn(async () => {
      const others = (await this.#read()).filter((one) => one !== id);
      const value = isFavourite ? [...others, id].slice(-FAVOURITES_MAX) : others;
      await this.#api.put("/v1/me/data/{name}", { path, body: { value } });
      this.#show(value);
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

  readonly #load = coalesce(() =>
    this.#inTurn(async () => {
      this.#show(await this.#read());
    }),
  );

  async #read(): Promise<number[]> {
    try {
      const { value } = await this.#api.get("/v1/me/data/{name}", { path });
      return Array.isArray(value) ? value.filter((id) => typeof id === "number") : [];
    } catch (error) {
      if (hasCode(error, "not_found")) {
        return [];
      }
      throw error;
    }
  }

  #show(ids: readonly number[]): void {
    this.#ids = new Set(ids);
    this.#changed();
  }
}
