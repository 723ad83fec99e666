import { PAGE_MAX } from "../client/paginate.js";
import type { UserApi } from "../client/user-api.js";
import type { EventOf } from "../events.js";
import type { RoomMember } from "../types.js";

/** The number of members that `load()` keeps in memory. In a larger room, these are the first by name. */
const FIRST_MAX = 500;
/** The same for `loadAll()`. */
const ALL_MAX = 10_000;

type MemberEvent = EventOf<"member">["data"];

/** The members of a room. They are kept up to date from `load()` until `unload()`. */
export class Members {
  all: readonly RoomMember[] = [];
  /** The beginning of `all`. */
  first: readonly RoomMember[] = [];
  /** Whether `all` has every member of the room. */
  isComplete = false;
  readonly #quorate: UserApi;
  readonly #room: string;
  readonly #changed: () => void;
  #max = FIRST_MAX;
  /** Whether the list is kept up to date. A load that fails does not change that. */
  #isWanted = false;
  #loaded: Promise<void> | undefined;
  /** The events since the running load began, because its responses may be older. Their deadlines bound them. */
  #missed: MemberEvent[] | undefined;

  constructor(quorate: UserApi, room: string, changed: () => void) {
    this.#quorate = quorate;
    this.#room = room;
    this.#changed = changed;
  }

  /** Loads the members, unless they are loaded or being loaded. */
  load(): Promise<void> {
    this.#isWanted = true;
    return (this.#loaded ??= this.#fetch());
  }

  /** Like `load()`, with a higher limit. A load that is running continues up to that limit. */
  loadAll(): Promise<void> {
    if (this.#max < ALL_MAX && !this.isComplete && !this.#missed) {
      this.#loaded = undefined;
    }
    this.#max = ALL_MAX;
    return this.load();
  }

  /** Loads the members again, if they were loaded. */
  async reload(): Promise<void> {
    if (this.#isWanted) {
      await (this.#loaded = this.#fetch());
    }
  }

  unload(): void {
    this.#set([]);
    this.#max = FIRST_MAX;
    this.isComplete = this.#isWanted = false;
    this.#loaded = this.#missed = undefined;
  }

  apply(event: MemberEvent): void {
    if (this.#isWanted && (this.#loaded !== undefined || this.all.length > 0)) {
      this.#missed?.push(event);
      this.#update(event);
      this.#changed();
    }
  }

  #update({ user, role, was }: MemberEvent): void {
    const isSame = (member: RoomMember) => member.user === user || member.user === was;
    const place = this.all.findIndex(isSame);
    const all = this.all.filter((member) => !isSame(member));
    if (role !== undefined && all.length >= this.#max) {
      this.isComplete = false;
    } else if (role !== undefined) {
      all.splice(place < 0 ? all.length : place, 0, { user, role });
    }
    this.#set(all);
  }

  #set(all: readonly RoomMember[]): void {
    this.all = all;
    this.first = all.slice(0, FIRST_MAX);
  }

  async #fetch(): Promise<void> {
    const missed: MemberEvent[] = [];
    this.#missed = missed;
    try {
      const members: RoomMember[] = [];
      let cursor: string | undefined;
      do {
        const request = { path: { room: this.#room }, query: { limit: PAGE_MAX, cursor } };
        const page = await this.#quorate.get("/v1/rooms/{room}/members", request);
        members.push(...page.members);
        cursor = page.next_cursor;
      } while (cursor !== undefined && members.length < this.#max && this.#missed === missed);
      if (this.#missed === missed) {
        this.#missed = undefined;
        this.#set(members);
        this.isComplete = cursor === undefined;
        for (const event of missed) {
          this.#update(event);
        }
        this.#changed();
      }
    } catch (error) {
      if (this.#missed === missed) {
        this.#loaded = this.#missed = undefined;
      }
      throw error;
    }
  }
}
