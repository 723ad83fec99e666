import type { UserApi } from "../client/user-api.js";
import type { FeedEvent } from "../events.js";
import type { Pin } from "../types.js";
import { coalesce } from "../util/coalesce.js";
import { applyEdit } from "./message.js";

/** The pinned messages of a room. They are kept up to date from `load()` until `unload()`. */
export class Pins {
  all: readonly Pin[] = [];
  isWanted = false;
  readonly #quorate: UserApi;
  readonly #room: string;
  readonly #changed: () => void;
  /** Stands for the newest request while it is running. */
  #request: object | undefined;

  constructor(quorate: UserApi, room: string, changed: () => void) {
    this.#quorate = quorate;
    this.#room = room;
    this.#changed = changed;
  }

  async load(): Promise<void> {
    const request = (this.#request = {});
    this.isWanted = true;
    const { pins } = await this.#quorate.get("/v1/rooms/{room}/pins", { path: { room: this.#room } });
    // Ignore the response if a newer request has been sent.
    if (request === this.#request) {
      this.#request = undefined;
      this.#set(pins);
    }
  }

  unload(): void {
    this.all = [];
    this.#request = undefined;
    this.isWanted = false;
  }

  apply(event: FeedEvent): void {
    if (!this.isWanted || (event.event !== "pin" && event.event !== "edit" && event.event !== "redact")) {
      return;
    }
    const pinned = this.all.find(({ message }) => message.seq === event.data.seq);
    if (pinned && event.event === "edit") {
      this.#set(
        this.all.map((pin) => (pin === pinned ? { ...pin, message: applyEdit(pin.message, event.data) } : pin)),
      );
    } else if (pinned && event.event === "redact") {
      this.#set(this.all.filter((pin) => pin !== pinned));
    }
    // A response that is on its way may be older than the event.
    if (event.event === "pin" || (pinned && this.#request)) {
      this.#request = undefined;
      this.#reload().catch(() => undefined);
    }
  }

  /** Events that arrive during a request share the next one. */
  readonly #reload = coalesce(async () => {
    if (this.isWanted) {
      await this.load();
    }
  });

  #set(pins: readonly Pin[]): void {
    this.all = pins;
    this.#changed();
  }
}
