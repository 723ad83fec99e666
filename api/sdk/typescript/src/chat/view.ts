import type { UserApi } from "../client/user-api.js";
import { QuorateError } from "../error.js";
import type { FeedEvent } from "../events.js";
import type { Me } from "../types.js";
import { coalesce } from "../util/coalesce.js";
import { FAVOURITES_KEY, Favourites } from "./favourites.js";
import { Invitations } from "./invitations.js";
import { readOverview } from "./overview.js";
import { People } from "./people.js";
import { Rooms, type RoomsContext } from "./rooms.js";
import { Attention } from "./rooms/attention.js";
import { SECTIONS_KEY, Sections } from "./rooms/sections.js";
import { throwIfAborted } from "../util/abort.js";

export type ViewContext = Omit<RoomsContext, "quorate" | "me" | "senderErased" | "threadRead">;

const NOBODY: Me = { user: "", id: -1, role: "user" };

/**
 * All that a chat has loaded for one user. The chat replaces it as a whole when it closes or its user changes, so a late
 * answer can only reach objects that are no longer shown.
 */
export class View {
  readonly api: UserApi;
  readonly rooms: Rooms;
  readonly people: People;
  readonly invitations: Invitations;
  readonly favourites: Favourites;
  readonly sections: Sections;
  readonly attention: Attention;
  /** Its id is negative before `load()` and after `end()`. */
  me = NOBODY;
  readonly #context: ViewContext;

  constructor(api: UserApi, context: ViewContext) {
    this.api = api;
    this.#context = context;
    this.people = new People(api, context.changed);
    this.invitations = new Invitations(api, context.changed);
    this.favourites = new Favourites(api, context.changed);
    this.sections = new Sections(api, context.changed);
    const [rooms, invitations] = [() => this.rooms.list, () => this.invitations.all.length];
    this.attention = new Attention(api, rooms, invitations, context.changed);
    const senderErased = (id: number) => {
      this.people.forget(id);
    };
    const threadRead = this.attention.threadRead.bind(this.attention);
    this.rooms = new Rooms({ ...context, quorate: api, me: () => this.me, senderErased, threadRead });
  }

  /** Loads the user and the overview of their rooms. Returns the position at which the feed continues. */
  async load(signal: AbortSignal): Promise<string> {
    const { changes, roomsMax, saved } = this.#context;
    const me = await this.api.get("/v1/me", { signal });
    const { position, rooms, invitations } = await readOverview(this.api, roomsMax, { signal });
    throwIfAborted(signal);
    this.me = me;
    this.api.owner.id = me.id;
    saved.hideOtherUsers(me.id);
    this.invitations.set(invitations);
    this.favourites.refresh();
    this.sections.refresh();
    this.attention.refresh();
    changes.batch(() => {
      this.rooms.reload(rooms);
    });
    return position;
  }

  apply(event: FeedEvent): void {
    if (event.event === "member") {
      this.people.forgetMissing();
    }
    if (event.event === "data" && event.data.key === FAVOURITES_KEY) {
      this.favourites.refresh();
    }
    if (event.event === "data" && event.data.key === SECTIONS_KEY) {
      this.sections.refresh();
    }
    this.attention.apply(event);
    switch (event.event) {
      case "invitation":
        this.invitations.apply(event.data);
        break;
      case "user":
        if ("user" in event.data && event.data.id === this.me.id) {
          this.me = { ...this.me, user: event.data.user, guest: event.data.guest };
          // After an error, the next reload of the room list brings the role.
          this.reloadRole().catch(() => undefined);
        }
        this.people.apply(event.data);
        break;
      default:
        this.rooms.apply(event);
    }
  }

  end(): void {
    this.api.stop(new QuorateError({ detail: "the chat was closed before a node answered" }));
    this.rooms.end();
    this.people.clear();
    this.invitations.set([]);
    this.me = NOBODY;
  }

  /** The event has the account's role. A session without a required second factor has a lower one. */
  readonly reloadRole = coalesce(async () => {
    if (this.me === NOBODY) {
      return;
    }
    const { id, role } = await this.api.get("/v1/me");
    if (id === this.me.id) {
      this.me = { ...this.me, role };
      this.#context.changed();
    }
  });
}
