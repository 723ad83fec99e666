import type { UserApi } from "../client/user-api.js";
import type { EventOf } from "../events.js";
import type { Invitation } from "../types.js";
import { coalesce } from "../util/coalesce.js";

/** The user's open invitations. */
export class Invitations {
  all: readonly Invitation[] = [];
  readonly #quorate: UserApi;
  readonly #changed: () => void;
  /** Whether an event has announced an invitation that `all` does not have yet. */
  #isIncomplete = false;
  /** Counts the changes, because a response that is on its way may be older. */
  #version = 0;

  constructor(quorate: UserApi, changed: () => void) {
    this.#quorate = quorate;
    this.#changed = changed;
  }

  set(all: readonly Invitation[]): void {
    this.all = all;
    this.#isIncomplete = false;
    this.#version += 1;
  }

  apply({ room, invited }: EventOf<"invitation">["data"]): void {
    this.all = this.all.filter((one) => one.room !== room);
    this.#isIncomplete ||= invited;
    this.#version += 1;
    this.#changed();
    // After an error, the next invitation or the next reload of the room list loads them.
    this.#reload().catch(() => undefined);
  }

  /** Loads the list, because an event does not say who sent the invitation. */
  readonly #reload = coalesce(async () => {
    if (this.#isIncomplete) {
      const version = this.#version;
      const { invitations } = await this.#quorate.get("/v1/me/invitations");
      if (version === this.#version) {
        this.set(invitations);
        this.#changed();
      }
    }
  });
}
