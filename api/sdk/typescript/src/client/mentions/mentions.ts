import type { ResponseOf } from "../calls.js";
import type { Quorate } from "../quorate.js";

export type MentionPage = ResponseOf<"get", "/v1/me/mentions">;
export type MentionLookup = ResponseOf<"get", "/v1/rooms/{room}/mentions">;
export type UserGroup = ResponseOf<"get", "/v1/user-groups">["groups"][number];

export interface MentionQuery {
  /** Lists only what the user has not read. */
  unread?: boolean;
  limit?: number;
  /** The `next_cursor` of the previous page. */
  cursor?: string | undefined;
}

/** The user's mentions and threads of all rooms, and the groups of users. */
export class MentionApi {
  readonly #quorate: Quorate;

  /** @internal */
  constructor(quorate: Quorate) {
    this.#quorate = quorate;
  }

  /** Returns one page of the messages that mention the user, newest first. More can follow an empty page. */
  list(query: MentionQuery = {}): Promise<MentionPage> {
    return this.#quorate.get("/v1/me/mentions", { query: { ...query, unread: query.unread ? "true" : "false" } });
  }

  /** Returns one page of the threads that the user follows, by their last reply. More can follow an empty page. */
  threads(query: MentionQuery = {}): Promise<ResponseOf<"get", "/v1/me/threads">> {
    return this.#quorate.get("/v1/me/threads", { query: { ...query, unread: query.unread ? "true" : "false" } });
  }

  /** Finds whom names mean in a room. Each is a member, a group or `here`, in any letter case. */
  lookUp(room: string, names: readonly string[]): Promise<MentionLookup> {
    return this.#quorate.get("/v1/rooms/{room}/mentions", { path: { room }, query: { name: [...names] } });
  }

  async groups(): Promise<readonly UserGroup[]> {
    return (await this.#quorate.get("/v1/user-groups")).groups;
  }

  /** Creates a group, or replaces its members. For admins. */
  async setGroup(group: string, members: readonly string[]): Promise<void> {
    await this.#quorate.put("/v1/user-groups/{group}", { path: { group }, body: { members: [...members] } });
  }

  async deleteGroup(group: string): Promise<void> {
    await this.#quorate.delete("/v1/user-groups/{group}", { path: { group } });
  }
}
