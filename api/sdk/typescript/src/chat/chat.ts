import { type QuorateError, hasCode, isRefusal } from "../error.js";
import type { FeedEvent, FeedEvents } from "../events.js";
import { coalesce } from "../util/coalesce.js";
import { Feed } from "./feed.js";
import type { Files } from "../client/files.js";
import { Invitations } from "./invitations.js";
import { Listeners } from "./listeners.js";
import { backoffMs } from "../client/nodes.js";
import type { Notifications } from "../client/notifications.js";
import { readOverview } from "./overview.js";
import { People } from "./people.js";
import { Presences } from "./presence.js";
import { Quorate, type QuorateOptions } from "../client/quorate.js";
import type { Room } from "./room.js";
import { Rooms, type Unread } from "./rooms.js";
import { type OutboxStorage, SavedMessages } from "./saved.js";
import type { SearchOptions, SearchPage } from "../client/search.js";
import type { PasskeyCredentials } from "../client/security.js";
import { ChangeBatcher, Store } from "../util/store.js";
import { sleep } from "../util/time.js";
import type { Credentials, Invitation, Me, NewRoom, NewUser, Presence, User } from "../types.js";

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
   * same user is connected again. `signOut()` and the sign-in of another user remove them. Default: memory.
   */
  outbox?: OutboxStorage;
}

/**
 * The connection status. It is `closed` before the first sign-in or `resume()`, after `close()`, and after a
 * suspension.
 */
export type ChatStatus = "closed" | "signed-out" | "connecting" | "online";

/** The longest pause between retries while the nodes refuse to open the user's event feed. */
const PAUSE_MAX_MS = 10_000;
/**
 * How often saved messages are sent again while the feed stays connected. That happens if the cluster has no leader, or
 * if the tab that saved them was closed.
 */
const RESEND_INTERVAL_MS = 15_000;

/**
 * One user's view of the chat. Its objects are kept up to date by a single stream of the user's events, called the
 * feed. Subscribers are notified of changes to the status, rooms and people. For a room's messages, subscribe to the
 * `Room`.
 */
export class Chat extends Store {
  /** The underlying client, for all other calls of docs/API.md. */
  readonly quorate: Quorate;
  readonly #changes = new ChangeBatcher();
  readonly #people: People;
  readonly #rooms: Rooms;
  readonly #roomsMax: number;
  /** Whether the app provides the token, with `getJwt` or `token`. */
  readonly #hasAppToken: boolean;
  readonly #saved: SavedMessages | undefined;
  readonly #invitations: Invitations;
  readonly #presences = new Presences();
  readonly #listeners = new Listeners();
  #me: Me = { user: "", id: -1, role: "user" };
  #status: ChatStatus = "closed";
  #suspension: QuorateError | undefined;
  #signInError: unknown;
  #feed: Feed | undefined;
  /** The number of failures since the last successful connection. */
  #failures = 0;
  #running = new AbortController();
  #resendTimer: ReturnType<typeof setInterval> | undefined;

  constructor(options: ChatOptions = {}) {
    super();
    const { roomsMax = 1000, loadedRoomsMax = 20, messagesMax = 1000 } = options;
    const quorate = new Quorate(options);
    const changes = this.#changes;
    const me = () => this.#me;
    const changed = () => {
      changes.add(this);
    };
    this.quorate = quorate;
    this.#roomsMax = roomsMax;
    this.#hasAppToken = options.getJwt !== undefined || options.token !== undefined;
    this.#people = new People(quorate, changed);
    this.#invitations = new Invitations(quorate, changed);
    const senderErased = (id: number) => {
      this.#people.forget(id);
    };
    const saved = options.outbox && new SavedMessages(options.outbox, () => this.#me.id);
    const limits = { roomsMax, loadedRoomsMax, messagesMax };
    this.#saved = saved;
    this.#rooms = new Rooms({ quorate, changes, ...limits, saved, me, changed, senderErased });
  }

  get status(): ChatStatus {
    return this.#status;
  }

  /**
   * The error that closed the chat because the user is suspended. The session stays, so `resume()` succeeds once the
   * suspension has ended.
   */
  get suspension(): QuorateError | undefined {
    return this.#suspension;
  }

  /** Why the chat is signed out, if the app's `token` or `getJwt` gave it no session. `resume()` tries again. */
  get signInError(): unknown {
    return this.#signInError;
  }

  /** The signed-in user. */
  get me(): Me | undefined {
    return this.#me.id < 0 ? undefined : this.#me;
  }

  /** The user's rooms, most recently active first. Returns a new array whenever any of them has changed. */
  get rooms(): readonly Room[] {
    return this.#rooms.list;
  }

  get unread(): Unread {
    return this.#rooms.unread;
  }

  /** The unread replies in the threads that the user follows, without muted rooms. */
  get threadUnread(): number {
    return this.rooms.reduce((sum, room) => sum + (room.summary.muted ? 0 : room.threadUnread), 0);
  }

  /** The unread mentions in the threads of all rooms. */
  get threadMentions(): number {
    return this.rooms.reduce((sum, room) => sum + room.threadMentions, 0);
  }

  /** Rooms that the user may `join()` or `decline()`. */
  get invitations(): readonly Invitation[] {
    return this.#invitations.all;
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

  /** Returns the room if it is in memory. */
  room(name: string): Room | undefined {
    return this.#rooms.get(name);
  }

  /**
   * Returns the profile for a message's `sender_id` or a current user name. The first call starts loading it and
   * returns `undefined`. Subscribers are notified when the profile arrives or changes.
   */
  person(idOrName: number | string): User | undefined {
    return this.#people.get(idOrName);
  }

  /** Returns the presence of a user that was passed to `watchPresence()`. */
  presence(user: string): Presence | undefined {
    return this.#presences.get(user);
  }

  /** Resumes the session in `storage`, or signs in with `getJwt`. Returns false if the user has to sign in. */
  async resume(): Promise<boolean> {
    try {
      await this.#start(() => this.quorate.resume());
    } catch (error) {
      if (!hasCode(error, "unauthenticated")) {
        throw error;
      }
      // The end of a stored session is no error.
      this.#signInError = this.#hasAppToken ? error : undefined;
      this.#changes.add(this);
    }
    return this.quorate.isSignedIn;
  }

  /** Signs in, and resolves when the rooms are loaded. */
  async signIn(credentials: Credentials | PasskeyCredentials): Promise<void> {
    await this.#start(() => this.quorate.signIn(credentials));
  }

  /** Creates an account and signs in. The nodes must run with `--sign-up open`. */
  async signUp(user: NewUser & { password: string }): Promise<void> {
    await this.#start(() => this.quorate.signUp(user));
  }

  async signOut(): Promise<void> {
    this.#stop("signed-out");
    this.#saved?.clear();
    await this.quorate.signOut();
  }

  /** Closes the connection but stays signed in. Call `resume()` to reconnect. */
  close(): void {
    this.#stop("closed");
  }

  /** Returns a room that the user is a member of, and loads it if it is not in memory. */
  open(name: string): Promise<Room> {
    return this.#rooms.find(name);
  }

  /** Joins a room that is open to the user. With `create`, creates a public room if it does not exist. */
  async join(name: string, { create = false } = {}): Promise<Room> {
    const member = { path: { room: name, user: this.#me.user } };
    try {
      await this.quorate.put("/v1/rooms/{room}/members/{user}", member);
    } catch (error) {
      if (!create || !hasCode(error, "not_found")) {
        throw error;
      }
      try {
        await this.quorate.post("/v1/rooms", { body: { room: name, kind: "public" } });
      } catch (refusal) {
        if (!hasCode(refusal, "already_exists")) {
          throw refusal;
        }
        // Another client created the room first.
        await this.quorate.put("/v1/rooms/{room}/members/{user}", member);
      }
    }
    return this.open(name);
  }

  async create(room: NewRoom): Promise<Room> {
    await this.quorate.post("/v1/rooms", { body: room });
    return this.open(room.room);
  }

  /** Returns the room for direct messages with this user, and creates it if necessary. */
  async direct(user: string): Promise<Room> {
    const { room } = await this.quorate.put("/v1/direct/{user}", { path: { user } });
    return this.open(room);
  }

  /** Declines an invitation. */
  async decline(room: string): Promise<void> {
    const path = { room, user: this.#me.user };
    await this.quorate.delete("/v1/rooms/{room}/invitations/{user}", { path });
  }

  /** Sets the users whose presence the feed reports, at most 500. */
  watchPresence(users: readonly string[]): void {
    if (this.#presences.watch(users)) {
      this.#feed?.watch(this.#presences.watched);
    }
  }

  /**
   * Calls the listener for each event with this name, after the event has been applied. Returns a function that removes
   * the listener.
   */
  on<Name extends keyof FeedEvents>(event: Name, listener: (data: FeedEvents[Name]) => void): () => void {
    return this.#listeners.add(event, listener);
  }

  /**
   * Stops all activity of the previous user, so that no pending request is sent as the next user, and then signs in.
   * Resolves when the user's list of rooms is loaded.
   */
  async #start(signIn: () => Promise<unknown>): Promise<void> {
    this.#stop("connecting");
    const running = new AbortController();
    this.#running = running;
    try {
      await signIn();
      if (this.quorate.isSignedIn) {
        await new Promise<void>((resolve, reject) => {
          this.#run(running.signal, resolve).then(resolve, reject);
        });
      }
    } finally {
      if (!this.#feed && !running.signal.aborted) {
        this.#stop(this.quorate.isSignedIn ? "closed" : "signed-out");
      }
    }
  }

  async #run(signal: AbortSignal, ready: () => void): Promise<void> {
    let isReady = false;
    const isAborted = () => signal.aborted;
    while (!isAborted()) {
      try {
        if (!this.#feed) {
          this.#feed = await this.#loadOverview(signal);
          ready();
          isReady = true;
        }
        await this.#feed.run(signal);
      } catch (error) {
        if (isAborted()) {
          return;
        }
        if (!this.quorate.isSignedIn) {
          this.#changes.batch(() => {
            this.#stop("signed-out");
            this.#signInError = this.#hasAppToken ? error : undefined;
          });
          throw error;
        }
        if (isRefusal(error) && error.cause === "suspended") {
          this.#stop("closed", error);
          throw error;
        }
        if (isRefusal(error) && !isReady) {
          throw error;
        }
        if (hasCode(error, "position_expired")) {
          this.#feed = undefined;
        }
        const pauseMs = backoffMs(this.#failures++, Math.random(), PAUSE_MAX_MS);
        await sleep(pauseMs, signal).catch(() => undefined);
      }
    }
  }

  /**
   * Loads the user and the overview of their rooms. Returns an event feed that starts at the position at which the
   * overview was read.
   */
  async #loadOverview(signal: AbortSignal): Promise<Feed> {
    const me = await this.quorate.get("/v1/me", { signal });
    const { position, rooms, invitations } = await readOverview(this.quorate, this.#roomsMax, signal);
    signal.throwIfAborted();
    this.#me = me;
    this.#saved?.removeOtherUsers();
    this.#listeners.reset();
    this.#invitations.set(invitations);
    this.#changes.batch(() => {
      this.#rooms.reload(rooms);
    });
    return new Feed(this.quorate, position, this.#presences.watched, {
      apply: (events) => {
        this.#applyBatch(events);
      },
      connected: (isConnected) => {
        this.#setStatus(isConnected ? "online" : "connecting");
        if (isConnected) {
          this.#failures = 0;
          this.#rooms.connected();
        }
      },
    });
  }

  #applyBatch(events: readonly FeedEvent[]): void {
    this.#changes.batch(() => {
      events.forEach((event) => {
        this.#applyEvent(event);
      });
    });
    for (const event of events) {
      this.#listeners.emit(event);
    }
  }

  #applyEvent(event: FeedEvent): void {
    if (event.event === "member") {
      this.#people.forgetMissing();
    }
    switch (event.event) {
      case "invitation":
        this.#invitations.apply(event.data);
        break;
      case "user":
        if ("user" in event.data && event.data.id === this.#me.id) {
          this.#me = { ...this.#me, user: event.data.user, guest: event.data.guest };
          // After an error, the next reload of the room list brings the role.
          this.#reloadRole().catch(() => undefined);
        }
        this.#people.apply(event.data);
        break;
      case "presence":
        this.#presences.apply(event.data);
        this.#changes.add(this);
        break;
      default:
        this.#rooms.apply(event);
    }
  }

  /** The event has the account's role. A session without a required second factor has a lower one. */
  readonly #reloadRole = coalesce(async () => {
    const { id, role } = await this.quorate.get("/v1/me", { signal: this.#running.signal });
    if (id === this.#me.id) {
      this.#me = { ...this.#me, role };
      this.#changes.add(this);
    }
  });

  #stop(status: ChatStatus, suspension?: QuorateError): void {
    this.#running.abort();
    this.#feed = undefined;
    this.#changes.batch(() => {
      this.#rooms.clear();
      this.#people.clear();
      this.#presences.clear();
      this.#invitations.set([]);
      this.#me = { user: "", id: -1, role: "user" };
      this.#suspension = suspension;
      this.#signInError = undefined;
      this.#changes.add(this);
      this.#setStatus(status);
    });
  }

  #setStatus(status: ChatStatus): void {
    if (status !== this.#status) {
      this.#status = status;
      clearInterval(this.#resendTimer);
      if (status === "online" && this.#saved) {
        this.#resendTimer = setInterval(() => {
          this.#rooms.sendSaved();
        }, RESEND_INTERVAL_MS);
      }
      this.#changes.add(this);
    }
  }
}
