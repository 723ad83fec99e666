import type { Session } from "../types.js";
import { limitConcurrency } from "../util/limit.js";

/** Storage for the session, such as `localStorage`. */
export interface TokenStorage {
  getItem(key: string): string | null | Promise<string | null>;
  setItem(key: string, value: string): void | Promise<void>;
  removeItem(key: string): void | Promise<void>;
}

const KEY = "quorate.session";

/** The session in the app's storage. The storage may be asynchronous, so its operations run one after another. */
export class StoredSession {
  readonly #storage: TokenStorage | undefined;
  readonly #inOrder = limitConcurrency(1);

  constructor(storage: TokenStorage | undefined) {
    this.#storage = storage;
  }

  load(): Promise<Session | undefined> {
    return this.#inOrder(() => this.#read());
  }

  save(session: Session): Promise<void> {
    return this.#inOrder(async () => this.#storage?.setItem(KEY, JSON.stringify(session)));
  }

  /** Removes only this session. Another tab may have stored a newer one. */
  remove(session: Session | undefined): Promise<void> {
    return this.#inOrder(async () => {
      if ((await this.#read())?.token === session?.token) {
        await this.#storage?.removeItem(KEY);
      }
    });
  }

  async #read(): Promise<Session | undefined> {
    const text = await this.#storage?.getItem(KEY);
    try {
      const session = JSON.parse(text ?? "null") as Partial<Session> | null;
      return typeof session?.token === "string" ? (session as Session) : undefined;
    } catch {
      return undefined;
    }
  }
}
