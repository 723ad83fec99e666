import type { UserStatus } from "../attributes.js";
import { Connection } from "./connection.js";
import { type QuorateError, hasCode } from "../error.js";
import type { FeedEvents } from "../events.js";
import { type Files, fileIds } from "../client/files.js";
import type { Draft } from "./message.js";
import { randomId } from "../util/random.js";
import type { Notifications } from "../client/notifications.js";
import { Quorate, type QuorateOptions } from "../client/quorate.js";
import type { Room } from "./room.js";
import type { Attention } from "./rooms/attention.js";
import type { RoomFilter } from "./rooms/filter.js";
import type { Sections } from "./rooms/sections.js";
import type { Unread } from "./rooms.js";
import type { OutboxStorage } from "./saved.js";
import type { SearchOptions, SearchPage } from "../client/search.js";
import type { PasskeyCredentials } from "../client/security.js";
import { userChanged } from "../client/session.js";
import { Store } from "../util/store.js";
import type { Credentials, Invitation, Me, NewRoom, NewUser, Presence, ScheduledMessage, User } from "../types.js";
import type { Forwarded, MessagePlace, Reminder } from "../types.js";
import type { UserApi } from "../client/user-api.js";
import type { View } from "./view.js";

export interface ChatOptions extends QuorateOptions {
  /**
   * The maximum number of rooms in memory. The least active are evicted, and a new message reloads them. Default 1000.
   */
  roomsMax?: number;
  /**
   * The maximum number of rooms with messages in memory. The least recently loaded room drops its messages. Default 20.
   */
  loadedRoomsMax?: number;
  /**
   * The maximum number of messages in memory per room or thread. Loading more evicts those at the opposite end. Default
   * 1000.
   */
  messagesMax?: number;
  /**
   * Where up to 200 unsent messages survive a reload, such as `localStorage`. They are sent once and in order when the
   * same user is connected again. `signOut()` removes them, and the sign-in of another user moves them into memory. Default:
   * memory.
   */
  outbox?: OutboxStorage;
  /**
   * Called when the chat stops by itself, because its session cannot be renewed or its user is suspended. By default the
   * error is logged, and a process of Node that then runs out of work exits with 1.
   */
  onSessionLost?: (error: unknown) => void;
}

/**
 * The connection status. It is `closed` before the first sign-in or `resume()`, after `close()`, and after a
 * suspension.
 */
export type ChatStatus = "closed" | "signed-out" | "connecting" | "online";

/**
 * One user's view of the chat. Its objects are kept up to date by a single stream of the user's events, called the
 * feed. Subscribers are notified of changes to the status, rooms and people. For a room's messages, subscribe to the
 * `Room`.
 */
export class Chat extends Store {
  /** The underlying client, for all other calls of docs/API.md. */
  readonly quorate: Quorate;
  readonly #connection: Connection;

  constructor(options: ChatOptions = {}) {
    super();
    this.quorate = new Quorate(options);
    this.#connection = new Connection(this, this.quorate, options);
  }

  get #view(): View {
    return this.#connection.view;
  }

  get status(): ChatStatus {
    return this.#connection.status;
  }

  /**
   * The error that closed the chat because the user is suspended. The session stays, so `resume()` succeeds once the
   * suspension has ended.
   */
  get suspension(): QuorateError | undefined {
    return this.#connection.suspension;
  }

  /**
   * Why the app's `token` or `getJwt` gave the chat no session. While the status is `connecting`, the chat tries again
   * by itself. Otherwise `resume()` does.
   */
  get signInError(): unknown {
    return this.#connection.signInError;
  }

  /** The signed-in user. */
  get me(): Me | undefined {
    return this.#view.me.id < 0 ? undefined : this.#view.me;
  }

  /** The user's rooms, most recently active first. Returns a new array whenever any of them has changed. */
  get rooms(): readonly Room[] {
    return this.#view.rooms.list;
  }

  get unread(): Unread {
    return this.#view.rooms.unread;
  }

  /** The unread replies in the threads that the user follows, without muted rooms. */
  get threadUnread(): number {
    return this.rooms.reduce((sum, room) => sum + (room.summary.muted ? 0 : room.threadUnread), 0);
  }

  /** The unread mentions in the threads of all rooms. */
  get threadMentions(): number {
    return this.rooms.reduce((sum, room) => sum + room.threadMentions, 0);
  }

  /** What needs the user's attention, for lists of rooms, badges and "mark all as read". */
  get attention(): Attention {
    return this.#view.attention;
  }

  /** The sections that the user has made in their list of rooms. */
  get sections(): Sections {
    return this.#view.sections;
  }

  /** Rooms that the user may `join()` or `decline()`. */
  get invitations(): readonly Invitation[] {
    return this.#view.invitations.all;
  }

  get files(): Files {
    return this.quorate.files;
  }

  get notifications(): Notifications {
    return this.quorate.notifications;
  }

  /** Finds messages in the user's rooms by words and "phrases". */
  search(words: string, options?: SearchOptions): Promise<SearchPage> {
    return this.quorate.search(words, options);
  }

  /**
   * Follows the user's rooms that have an attribute, such as `status:open`, also those that are not in memory. Rooms
   * enter and leave the list as their attributes change. Close the filter when you no longer show it.
   */
  filterRooms(attribute: string): RoomFilter {
    return this.#connection.filterRooms(attribute);
  }

  /** Returns the room if it is in memory. */
  room(name: string): Room | undefined {
    return this.#view.rooms.get(name);
  }

  /**
   * Returns the profile for a message's `sender_id` or a current user name. The first call starts loading it and
   * returns `undefined`. Subscribers are notified when the profile arrives or changes.
   */
  person(idOrName: number | string): User | undefined {
    return this.#view.people.get(idOrName);
  }

  /** Like `person()`, for a name in a mention or another stored text. It also finds a user who has been renamed since. */
  personByAnyName(name: string): User | undefined {
    return this.#view.people.getByAnyName(name);
  }

  /** The profiles that `person()` has loaded. It is the same array until one changes. */
  get knownPeople(): readonly User[] {
    return this.#view.people.all;
  }

  /** Returns the presence of a user that was passed to `watchPresence()`. */
  presence(user: string): Presence | undefined {
    return this.#connection.presences.get(user);
  }

  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  resume(): Promise<boolean> {
    return this.#connection.resume();
  }

  /** Signs in, and resolves when the rooms are loaded. */
  async signIn(credentials: Credentials | PasskeyCredentials): Promise<void> {
    await this.#connection.start(() => this.quorate.signIn(credentials));
  }

  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  async signUp(user: NewUser & { password: string }): Promise<void> {
    await this.#connection.start(() => this.quorate.signUp(user));
  }

  signOut(): Promise<void> {
    return this.#connection.signOut();
  }

  /** Reads `me.role` again. Call it after an admin has added or shown a second factor, which no event reports. */
  reloadRole(): Promise<void> {
    return this.#view.reloadRole();
  }

  /** Closes the connection and ends all timers, but stays signed in. Call `resume()` to reconnect. */
  close(): void {
    this.#connection.close();
    this.quorate.following?.rest();
  }

  /** Returns a room that the user is a member of, and loads it if it is not in memory. */
  open(name: string): Promise<Room> {
    return this.#view.rooms.find(name);
  }

  /** Joins a room that is open to the user. With `create`, creates a public room if it does not exist. */
  async join(name: string, { create = false } = {}): Promise<Room> {
    const { api, me } = this.#view;
    const member = { path: { room: name, user: me.user } };
    try {
      await api.put("/v1/rooms/{room}/members/{user}", member);
    } catch (error) {
      if (!create || !hasCode(error, "not_found")) {
        throw error;
      }
      try {
        await api.post("/v1/rooms", { body: { room: name, kind: "public" } });
      } catch (refusal) {
        if (!hasCode(refusal, "already_exists")) {
          throw refusal;
        }
        // Another client created the room first.
        await api.put("/v1/rooms/{room}/members/{user}", member);
      }
    }
    return this.#openAs(api, name);
  }

  async create(room: NewRoom): Promise<Room> {
    const { api } = this.#view;
    await api.post("/v1/rooms", { body: room });
    return this.#openAs(api, room.room);
  }

  /** Returns the room for direct messages with this user, and creates it if necessary. */
  async direct(user: string): Promise<Room> {
    const { api } = this.#view;
    const { room } = await api.put("/v1/direct/{user}", { path: { user } });
    return this.#openAs(api, room);
  }

  /** Returns the direct chat with up to 8 other users, and creates it if necessary. Their order does not matter. */
  async directWith(users: readonly string[]): Promise<Room> {
    const { api } = this.#view;
    return this.#openAs(api, (await api.put("/v1/direct", { body: { users: [...users] } })).room);
  }

  /** Returns the room for the user's own notes, and creates it if necessary. */
  async notes(): Promise<Room> {
    const { api } = this.#view;
    return this.#openAs(api, (await api.put("/v1/me/notes")).room);
  }

  /**
   * Has the cluster send a message once, at `at` or else now. Returns the message's name, which is `client_id` if you
   * give one. A later call with that `client_id` replaces the message, or fails with `conflict` if it was sent.
   */
  async schedule(room: string, draft: Draft, at?: Date): Promise<string> {
    const { client_id: name = randomId(), text = "", files, ...rest } = draft;
    const body = { room, send_at: at?.toISOString(), message: { ...rest, text, files: files && fileIds(files) } };
    await this.#view.api.put("/v1/me/scheduled/{name}", { path: { name }, body });
    return name;
  }

  /** Returns the messages that wait or have a `failure`. A `data` event for `scheduled-messages` reports changes. */
  async scheduled(): Promise<readonly ScheduledMessage[]> {
    return (await this.#view.api.get("/v1/me/scheduled")).scheduled;
  }

  /** Fails with `not_found` if the message was already sent. */
  async cancelScheduled(name: string): Promise<void> {
    await this.#view.api.delete("/v1/me/scheduled/{name}", { path: { name } });
  }

  /** Forwards a message to a room, and returns the forward's place. For a person, get the room from `direct`. */
  forward({ room, seq }: MessagePlace, to: string, { text = "", files, ...rest }: Draft = {}): Promise<MessagePlace> {
    const body = { original: { room, seq }, comment: { ...rest, text, files: files && fileIds(files) } };
    return this.#view.api.post("/v1/rooms/{room}/forwards", { path: { room: to }, body });
  }

  /**
   * Returns what a message with `forward` set shows. Afterwards `files` can get its files. Do not store the
   * answer, because it ends with the original.
   */
  async forwarded({ room, seq }: MessagePlace): Promise<Forwarded> {
    const path = { room, seq };
    const shown = await this.#view.api.get("/v1/rooms/{room}/messages/{seq}/forwarded", { path });
    for (const { id } of shown.messages.flatMap(({ files = [] }) => files)) {
      this.files.reachThrough(id, path);
    }
    return shown;
  }

  /** Sets a reminder with a text, of a message, or both. Returns its name. A reminder of the same name is replaced. */
  async remind(at: Date, what: { text?: string; about?: MessagePlace; name?: string }): Promise<string> {
    const { text, about, name = randomId() } = what;
    const body = { remind_at: at.toISOString(), text, about: about && { room: about.room, seq: about.seq } };
    await this.#view.api.put("/v1/me/reminders/{name}", { path: { name }, body });
    return name;
  }

  /** Returns the reminders that have not arrived. They are also among the `scheduled` messages. */
  async reminders(): Promise<readonly Reminder[]> {
    return (await this.#view.api.get("/v1/me/reminders")).reminders;
  }

  /** Fails with `not_found` if the reminder has already arrived. */
  cancelReminder(name: string): Promise<void> {
    return this.cancelScheduled(name);
  }

  /** The first call starts loading the favourites. Subscribers are notified when they arrive or change. */
  isFavourite(room: Room): boolean {
    return this.#view.favourites.value.has(room.summary.id);
  }

  /** Adds a room to the favourites on all of the user's devices, or removes it with `false`. */
  setFavourite(room: Room, isFavourite = true): Promise<void> {
    return this.#view.favourites.set(room.summary.id, isFavourite);
  }

  /** Stores a status in the user's profile, or removes it. `userStatusOf` reads it. */
  async setUserStatus(status: UserStatus | undefined): Promise<void> {
    const { api, me } = this.#view;
    const attributes = { status_text: status?.text ?? null, status_until: status?.until?.toISOString() ?? null };
    await api.patch("/v1/users/{user}", { path: { user: me.user }, body: { attributes } });
  }

  /** Declines an invitation. */
  async decline(room: string): Promise<void> {
    const { api, me } = this.#view;
    const path = { room, user: me.user };
    await api.delete("/v1/rooms/{room}/invitations/{user}", { path });
  }

  /** Sets the users whose presence the feed reports, at most 500. */
  watchPresence(users: readonly string[]): void {
    this.#connection.watchPresence(users);
  }

  /**
   * Calls the listener for each event with this name, after the event has been applied. Returns a function that removes
   * the listener.
   */
  on<Name extends keyof FeedEvents>(event: Name, listener: (data: FeedEvents[Name]) => void): () => void {
    return this.#connection.listeners.add(event, listener);
  }

  /** Opens the room that an earlier request has joined, unless the user has changed since. */
  #openAs({ owner }: UserApi, name: string): Promise<Room> {
    return owner === this.#view.api.owner ? this.#view.rooms.findNewest(name) : Promise.reject(userChanged());
  }
}
