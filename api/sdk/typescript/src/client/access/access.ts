import type { BodyOf, CallOptions, ResponseOf } from "../calls.js";
import { PAGE_MAX, paginate } from "../paginate.js";
import type { Quorate } from "../quorate.js";

export type AccessEntry = ResponseOf<"get", "/v1/users/{user}/access">["access"][number];
export type RoomAccess = Omit<ResponseOf<"get", "/v1/rooms/{room}/access">, "next_cursor">;
export type AssistantList = ResponseOf<"get", "/v1/me/assistants">;
export type Assistant = AssistantList["assistants"][number];
export type Dependent = ResponseOf<"get", "/v1/users/{user}/dependents">["dependents"][number];
export type Removal = ResponseOf<"post", "/v1/users/{user}/removal">;

/** Lists and ends what acts in a user's name and what leads into a room, and removes people who have left. */
export class AccessApi {
  readonly #quorate: Quorate;

  /** @internal */
  constructor(quorate: Quorate) {
    this.#quorate = quorate;
  }

  /** Yields the user's sessions, apps, keys, hooks, links and ways to sign in. For that user and for admins. */
  ofUser(user: string, options: CallOptions = {}): AsyncGenerator<AccessEntry, void> {
    return paginate(
      (query) => this.#quorate.get("/v1/users/{user}/access", { ...options, path: { user }, query }),
      ({ access }) => access,
    );
  }

  /** Ends an entry of `ofUser()`. It may be refused with the `cause` `confirmation`. */
  async end(user: string, id: string, options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/users/{user}/access/{entry}", { ...options, path: { user, entry: id } });
  }

  /** Ends all entries except this session and those with `is_sign_in`. Returns their number. */
  async endAll(user: string, options: CallOptions = {}): Promise<number> {
    for (let ended = 0; ;) {
      const step = await this.#quorate.delete("/v1/users/{user}/access", { ...options, path: { user } });
      ended += step.ended;
      if (step.more !== true) {
        return ended;
      }
    }
  }

  /** Returns the assistants that the user has connected to `/mcp`, and the URL to give to another one. */
  assistants(options: CallOptions = {}): Promise<AssistantList> {
    return this.#quorate.get("/v1/me/assistants", options);
  }

  async disconnectAssistant(assistant: number, options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/me/assistants/{assistant}", { ...options, path: { assistant } });
  }

  /** Returns all that leads into the room. For its owners and for admins. */
  async ofRoom(room: string, options: CallOptions = {}): Promise<RoomAccess> {
    const all: RoomAccess = { access: [], readers_of_all_rooms: 0 };
    let cursor: string | undefined;
    do {
      const query = { cursor, limit: PAGE_MAX };
      const page = await this.#quorate.get("/v1/rooms/{room}/access", { ...options, path: { room }, query });
      all.access.push(...page.access);
      all.readers_of_all_rooms = Math.max(all.readers_of_all_rooms, page.readers_of_all_rooms);
      cursor = page.next_cursor;
    } while (cursor !== undefined);
    return all;
  }

  /** Ends an entry of `ofRoom()`. The members stay. */
  async endInRoom(room: string, id: string, options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/access/{entry}", { ...options, path: { room, entry: id } });
  }

  /** Lets the groups of logins give the room again, after its `login` entry was ended. */
  async allowLogins(room: string, options: CallOptions = {}): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/access/{entry}", { ...options, path: { room, entry: "login" } });
  }

  /**
   * Yields what others would lose if the user were removed. With the `step` `demotion`, it is what they would lose by a
   * demotion, a plain deletion or an erasure. For admins.
   */
  dependents(
    user: string,
    { step = "removal", ...options }: CallOptions & { step?: "removal" | "demotion" | "takeover" } = {},
  ): AsyncGenerator<Dependent, void> {
    return paginate(
      (page) =>
        this.#quorate.get("/v1/users/{user}/dependents", { ...options, path: { user }, query: { ...page, step } }),
      ({ dependents }) => dependents,
    );
  }

  /**
   * Takes over the passwords, identities and roles that this admin has set, so that they outlast the admin's role. For
   * admins. It may be refused with the `cause` `confirmation`.
   */
  async takeOver(user: string, options: CallOptions = {}): Promise<void> {
    await this.#quorate.post("/v1/users/{user}/takeover", { ...options, path: { user } });
  }

  /** Yields what would end if the policy's `strict_grants` were turned on now. For admins. */
  policyDependents(options: CallOptions = {}): AsyncGenerator<Dependent, void> {
    return paginate(
      (query) => this.#quorate.get("/v1/policy/dependents", { ...options, query }),
      ({ dependents }) => dependents,
    );
  }

  /** Like `takeOver()`, for the passwords, identities and roles among `policyDependents()`. */
  async takeOverFromFormerAdmins(options: CallOptions = {}): Promise<void> {
    await this.#quorate.post("/v1/policy/takeover", options);
  }

  /**
   * Ends all that acts in the user's name, and deletes the account. If there are `dependents()`, it rejects with
   * `conflict` unless `take_over` is given. For admins. It is not repeated if its outcome is unknown. A large removal
   * takes several requests.
   */
  async remove(
    user: string,
    body: BodyOf<"post", "/v1/users/{user}/removal"> = {},
    options: CallOptions = {},
  ): Promise<Removal> {
    let removal = await this.#quorate.post("/v1/users/{user}/removal", { ...options, path: { user }, body });
    while (removal.more === true) {
      const again = { ...body, user_id: removal.user_id };
      removal = await this.#quorate.post("/v1/users/{user}/removal", { ...options, path: { user }, body: again });
    }
    return removal;
  }

  /** Returns what is `left` of a removed user. */
  removal(userId: number, options: CallOptions = {}): Promise<Removal> {
    return this.#quorate.get("/v1/removals/{user_id}", { ...options, path: { user_id: userId } });
  }
}
