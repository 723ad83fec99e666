import type { BodyOf, ResponseOf } from "../client/calls.js";
import { fileIds } from "../client/files.js";
import { paginate } from "../client/paginate.js";
import type { UserApi } from "../client/user-api.js";
import { QuorateError } from "../error.js";
import type { Ban, BanTerms, Role, RoomChange, RoomInvitation } from "../types.js";
import { randomId } from "../util/random.js";
import { Store } from "../util/store.js";
import type { MessageChange } from "./message.js";

export type Posting = Pick<BodyOf<"patch", "/v1/rooms/{room}">, "send" | "slow_ms">;
export type LinkPreview = ResponseOf<"get", "/v1/rooms/{room}/messages/{seq}/previews">["previews"][number];
export type Reactor = ResponseOf<"get", "/v1/rooms/{room}/messages/{seq}/reactions">["users"][number];
export type RoomReport = ResponseOf<"get", "/v1/rooms/{room}/reports">["reports"][number];

/** The methods of a `Room` that only send a request. Their effects reach the room through the feed. */
export class RoomRequests extends Store {
  readonly name: string;
  readonly #quorate: UserApi;
  /** The last press, if it may have been stored without an answer. */
  #unsettledPress: { what: string; headers: Record<string, string> } | undefined;

  /** @internal */
  constructor(quorate: UserApi, name: string) {
    super();
    this.#quorate = quorate;
    this.name = name;
  }

  /** Changes the text or other parts of a message. The text of a streaming message cannot be changed. */
  async edit(seq: number, change: string | MessageChange): Promise<void> {
    const { files, ...rest }: MessageChange = typeof change === "string" ? { text: change } : change;
    const body = { ...rest, files: files && fileIds(files) };
    await this.#quorate.patch("/v1/rooms/{room}/messages/{seq}", { path: { room: this.name, seq }, body });
  }

  /** Permanently removes the content of a message. */
  async redact(seq: number): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}", { path: { room: this.name, seq } });
  }

  /** Starts to remove all messages and reactions of the user with this id, permanently. */
  async redactAll(senderId: number): Promise<void> {
    const body = { sender_id: senderId };
    await this.#quorate.post("/v1/rooms/{room}/redactions", { path: { room: this.name }, body });
  }

  /** Asks the writer of a streaming message to finish it. */
  async stop(seq: number): Promise<void> {
    await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/stop", { path: { room: this.name, seq } });
  }

  /**
   * Sends JSON to the member `to`, or else to all members, who get it with `chat.on("signal", …)`. It is never stored,
   * and may be lost or arrive twice.
   */
  async signal(type: string, data?: unknown, { to }: { to?: string } = {}): Promise<void> {
    const body = { type, data: data ?? undefined, to };
    await this.#quorate.post("/v1/rooms/{room}/signals", { path: { room: this.name }, body });
  }

  /**
   * Presses a button of a message, or chooses an `option` of a list. If the last call failed with the outcome "unknown",
   * the same call repeats that press, so that it is stored once. With the `rev` that the user has seen, it fails with
   * `precondition_failed` if the message has changed since.
   */
  async press(seq: number, button: string, option?: string, { rev }: { rev?: number | undefined } = {}): Promise<void> {
    const what = JSON.stringify([seq, button, option]);
    const fresh = { "idempotency-key": randomId(), ...(rev !== undefined && { "if-match": `"${rev}"` }) };
    const headers = this.#unsettledPress?.what === what ? this.#unsettledPress.headers : fresh;
    const input = { path: { room: this.name, seq }, body: { button, option }, headers };
    try {
      await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/presses", input);
      this.#unsettledPress = undefined;
    } catch (error) {
      if (error instanceof QuorateError && error.outcome === "unknown") {
        this.#unsettledPress = { what, headers };
      } else if (error instanceof QuorateError && !error.retryable) {
        this.#unsettledPress = undefined;
      }
      throw error;
    }
  }

  /** Adds a reaction. `key` is an emoji or a short word. */
  async react(seq: number, key: string): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/messages/{seq}/reactions/{key}", { path: { room: this.name, seq, key } });
  }

  /** Removes the caller's reaction. Owners and moderators can name another `user`. */
  async unreact(seq: number, key: string, user?: string): Promise<void> {
    const path = { room: this.name, seq, key };
    const query = user === undefined ? {} : { user };
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}/reactions/{key}", { path, query });
  }

  /** Yields the users who have reacted to a message, each with their `keys`. */
  reactors(seq: number): AsyncGenerator<Reactor, void> {
    const path = { room: this.name, seq };
    return paginate(
      (query) => this.#quorate.get("/v1/rooms/{room}/messages/{seq}/reactions", { path, query }),
      ({ users }) => users,
    );
  }

  /** Ask only if the message has a `preview_rev`, and again when that changes. */
  async linkPreviews(seq: number): Promise<readonly LinkPreview[]> {
    const path = { room: this.name, seq };
    return (await this.#quorate.get("/v1/rooms/{room}/messages/{seq}/previews", { path })).previews;
  }

  async removeLinkPreviews(seq: number): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}/previews", { path: { room: this.name, seq } });
  }

  async pin(seq: number): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/messages/{seq}/pin", { path: { room: this.name, seq } });
  }

  async unpin(seq: number): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/messages/{seq}/pin", { path: { room: this.name, seq } });
  }

  /** Turns this room's notifications off, or back on with `false`. */
  async mute(muted = true): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/settings", { path: { room: this.name }, body: { muted } });
  }

  /** Sets which messages notify the user. `nothing` mutes the room. Without a level, the user's general one applies. */
  async setLevel(level?: "all" | "mentions" | "nothing"): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/notifications", { path: { room: this.name }, body: { level } });
  }

  /** Changes the room. `join`, `listed` and `retention` are for owners, the rest also for moderators. */
  async update(change: RoomChange): Promise<void> {
    await this.#quorate.patch("/v1/rooms/{room}", { path: { room: this.name }, body: change });
  }

  /** Sets who may send, and the wait of slow mode (0 turns it off). For owners and moderators. */
  setPosting(posting: Posting): Promise<void> {
    return this.update(posting);
  }

  /** Makes the room read-only for everybody, or undoes that with `false`. For owners. */
  async archive(archived = true): Promise<void> {
    const input = { path: { room: this.name } };
    await (archived
      ? this.#quorate.put("/v1/rooms/{room}/archive", input)
      : this.#quorate.delete("/v1/rooms/{room}/archive", input));
  }

  /** Sets `summary.marked_unread` on all of the user's devices, until `unmarkUnread()`. */
  async markUnread(seq: number): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/unread", { path: { room: this.name }, body: { seq } });
  }

  async unmarkUnread(): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/unread", { path: { room: this.name } });
  }

  /** Deletes the room with all its messages. For owners. An admin can undo it for a limited time. */
  async delete(): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}", { path: { room: this.name } });
  }

  /** Gives a user a role, and adds them if they are no member. */
  async setRole(user: string, role: Role): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/members/{user}", { path: { room: this.name, user }, body: { role } });
  }

  /** Ends a membership. The user can join an open room again, unless they are banned. */
  async removeMember(user: string): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/members/{user}", { path: { room: this.name, user } });
  }

  async invite(user: string): Promise<void> {
    await this.#quorate.put("/v1/rooms/{room}/invitations/{user}", { path: { room: this.name, user } });
  }

  async withdrawInvitation(user: string): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/invitations/{user}", { path: { room: this.name, user } });
  }

  /** Returns the open invitations. For owners and moderators. */
  async invitations(): Promise<readonly RoomInvitation[]> {
    return (await this.#quorate.get("/v1/rooms/{room}/invitations", { path: { room: this.name } })).invited;
  }

  /** Removes a user from the room and keeps them out. The user can read the reason. */
  async ban(user: string, { reason, until }: BanTerms = {}): Promise<void> {
    const body = { reason, until: until?.toISOString() };
    await this.#quorate.put("/v1/rooms/{room}/bans/{user}", { path: { room: this.name, user }, body });
  }

  async unban(user: string): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/bans/{user}", { path: { room: this.name, user } });
  }

  /** Yields the room's bans. For owners and moderators. */
  bans(): AsyncGenerator<Ban, void> {
    return paginate(
      (query) => this.#quorate.get("/v1/rooms/{room}/bans", { path: { room: this.name }, query }),
      ({ bans }) => bans,
    );
  }

  /** Reports a message to the admins and the room's moderators. */
  async report(seq: number, reason: string): Promise<void> {
    const path = { room: this.name, seq };
    await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/reports", { path, body: { reason } });
  }

  /** Yields the room's open reports, of which one request reads `pageSize`. For owners and moderators. */
  reports({ pageSize }: { pageSize?: number } = {}): AsyncGenerator<RoomReport, void> {
    return paginate(
      (query) => this.#quorate.get("/v1/rooms/{room}/reports", { path: { room: this.name }, query }),
      ({ reports }) => reports,
      pageSize,
    );
  }

  /** Takes a report off the room's list. It stays open for the admins. */
  async dismissReport(report: number): Promise<void> {
    await this.#quorate.delete("/v1/rooms/{room}/reports/{report}", { path: { room: this.name, report } });
  }
}
