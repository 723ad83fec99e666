import { hasCode, isRefusal } from "./error.js";
import type { FeedEvent, FeedEvents } from "./events.js";
import { Feed } from "./feed.js";
import type { Files } from "./files.js";
import { pauseAfter } from "./nodes.js";
import type { Notifications } from "./notifications.js";
import { People } from "./people.js";
import { Quorate, type QuorateOptions } from "./quorate.js";
import type { Room } from "./room.js";
import { Rooms, type Unread } from "./rooms.js";
import type { SearchOptions, SearchPage } from "./search.js";
import { Changes, Store, guarded } from "./store.js";
import { sleep } from "./time.js";
import type { Credentials, Invitation, Me, NewRoom, NewUser, Presence, User } from "./types.js";

export interface ChatOptions extends QuorateOptions {
  /** Rooms in memory. Beyond it, the least active ones go; a message brings them back. Default 1000. */
  roomsMax?: number;
  /** Rooms with messages in memory. Beyond it, the one that was loaded first forgets them. Default 20. */
  loadedRoomsMax?: number;
  /** Messages in memory, of each room and thread. Beyond it, those at the other end go. Default 1000. */
  messagesMax?: number;
}

/** `closed`: before the first sign-in or `resume()`, and after `close()`. */
export type ChatStatus = "closed" | "signed-out" | "connecting" | "online";

const OVERVIEW_PAGE = 200;
const WATCHED_MAX = 500;
/** A node reads 32 KiB of a request before its body. */
const WATCHED_LENGTH_MAX = 24_000;
/** While nodes refuse to go on. */
const PAUSE_MAX_MS = 10_000;

/** What concerns one user: objects that one feed keeps up to date. Subscribers hear of everything but messages. */
export class Chat extends Store {
  /** For all that docs/API.md has beside. */
  readonly quorate: Quorate;
  readonly #changes = new Changes();
  readonly #people: People;
  readonly #rooms: Rooms;
  readonly #roomsMax: number;
  readonly #listeners = new Map<string, Set<{ tell: (data: never) => void }>>();
  /** The last message of each room that listeners have heard of: an event may come twice. */
  readonly #told = new Map<string, number>();
  #me: Me = { user: "", id: -1, role: "user" };
  #invitations: readonly Invitation[] = [];
  #invitationsAsked = 0;
  #watched: readonly string[] = [];
  #status: ChatStatus = "closed";
  #feed: Feed | undefined;
  /** Since the last connection. */
  #failures = 0;
  #running = new AbortController();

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
    this.#people = new People(quorate, changed);
    this.#rooms = new Rooms({ quorate, changes, roomsMax, loadedRoomsMax, messagesMax, me, changed });
  }

  get status(): ChatStatus {
    return this.#status;
  }

  /** Who is signed in. */
  get me(): Me | undefined {
    return this.#me.id < 0 ? undefined : this.#me;
  }

  /** The user's rooms, those with the newest messages first. Another array whenever something in it has changed. */
  get rooms(): readonly Room[] {
    return this.#rooms.list;
  }

  get unread(): Unread {
    return this.#rooms.unread;
  }

  /** Rooms that the user may `join()` or `decline()`. */
  get invitations(): readonly Invitation[] {
    return this.#invitations;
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

  /** A room in memory. */
  room(name: string): Room | undefined {
    return this.#rooms.get(name);
  }

  /**
   * The profile of a message's `sender_id`, or of a present name. Undefined until it is there: the first use asks for it,
   * and subscribers hear when it has come or changed.
   */
  person(idOrName: number | string): User | undefined {
    return this.#people.get(idOrName);
  }

  /** Of somebody whom `watchPresence()` names. */
  presence(user: string): Presence | undefined {
    return this.#people.presence(user);
  }

  /** Goes on with the session that `storage` has, or signs in with `getJwt`. False: somebody has to sign in. */
  async resume(): Promise<boolean> {
    try {
      await this.#begin(() => this.quorate.resume());
    } catch (error) {
      // The session was over.
      if (!hasCode(error, "unauthenticated")) {
        throw error;
      }
    }
    return this.quorate.isSignedIn;
  }

  /** Resolves when the rooms are there. */
  async signIn(credentials: Credentials): Promise<void> {
    await this.#begin(() => this.quorate.signIn(credentials));
  }

  /** Makes an account and signs in. Nodes permit it with `--sign-up open`. */
  async signUp(user: NewUser & { password: string }): Promise<void> {
    await this.#begin(() => this.quorate.signUp(user));
  }

  async signOut(): Promise<void> {
    this.#end("signed-out");
    await this.quorate.signOut();
  }

  /** Closes the connection and stays signed in: `resume()` goes on. */
  close(): void {
    this.#end("closed");
  }

  /** A room that the user is in, also if it is not in memory. */
  open(name: string): Promise<Room> {
    return this.#rooms.find(name);
  }

  /** Joins a room that is open to the user. `create`: makes a public room if there is none. */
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
        // Somebody else was faster.
        await this.quorate.put("/v1/rooms/{room}/members/{user}", member);
      }
    }
    return this.open(name);
  }

  async create(room: NewRoom): Promise<Room> {
    await this.quorate.post("/v1/rooms", { body: room });
    return this.open(room.room);
  }

  /** The one direct room with somebody. */
  async direct(user: string): Promise<Room> {
    const { room } = await this.quorate.put("/v1/direct/{user}", { path: { user } });
    return this.open(room);
  }

  /** Declines an invitation. */
  async decline(room: string): Promise<void> {
    const path = { room, user: this.#me.user };
    await this.quorate.delete("/v1/rooms/{room}/invitations/{user}", { path });
  }

  /** Whose presence the feed tells from now on: at most 500 people. */
  watchPresence(users: readonly string[]): void {
    let length = 0;
    const watched = [...new Set(users)].sort().filter((user) => {
      length += encodeURIComponent(user).length + "&presence=".length;
      return length <= WATCHED_LENGTH_MAX;
    });
    if (watched.join("/") !== this.#watched.join("/")) {
      this.#watched = watched.slice(0, WATCHED_MAX);
      this.#people.watch(this.#watched);
      this.#feed?.watch(this.#watched);
    }
  }

  /** Calls the listener with the data of each event of this name, after the objects have changed. */
  on<Name extends keyof FeedEvents>(event: Name, listener: (data: FeedEvents[Name]) => void): () => void {
    const listeners = this.#listeners.get(event) ?? new Set();
    const entry = { tell: listener as (data: never) => void };
    this.#listeners.set(event, listeners.add(entry));
    return () => {
      listeners.delete(entry);
    };
  }

  /** Ends what was there, so that nothing of it happens in the name of the next user. Resolves when the overview is there. */
  async #begin(signIn: () => Promise<unknown>): Promise<void> {
    this.#end("connecting");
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
        this.#end(this.quorate.isSignedIn ? "closed" : "signed-out");
      }
    }
  }

  async #run(signal: AbortSignal, ready: () => void): Promise<void> {
    let isReady = false;
    const isOver = () => signal.aborted;
    while (!isOver()) {
      try {
        if (!this.#feed) {
          this.#feed = await this.#overview(signal);
          ready();
          isReady = true;
        }
        await this.#feed.run(signal);
      } catch (error) {
        if (isOver()) {
          return;
        }
        if (!this.quorate.isSignedIn) {
          this.#end("signed-out");
          throw error;
        }
        if (isRefusal(error) && !isReady) {
          throw error;
        }
        if (hasCode(error, "position_expired")) {
          this.#feed = undefined;
        }
        const pauseMs = pauseAfter(this.#failures++, Math.random(), PAUSE_MAX_MS);
        await sleep(pauseMs, signal).catch(() => undefined);
      }
    }
  }

  /** Asks for everything, and for the feed that goes on from there. */
  async #overview(signal: AbortSignal): Promise<Feed> {
    const me = await this.quorate.get("/v1/me", { signal });
    const first = await this.quorate.get("/v1/overview", { query: { limit: OVERVIEW_PAGE }, signal });
    const rooms = [...first.rooms];
    for (let cursor = first.next_cursor; cursor !== undefined && rooms.length < this.#roomsMax;) {
      const page = await this.quorate.get("/v1/overview", { query: { limit: OVERVIEW_PAGE, cursor }, signal });
      rooms.push(...page.rooms);
      cursor = page.next_cursor;
    }
    signal.throwIfAborted();
    this.#me = me;
    this.#told.clear();
    this.#invitations = first.invitations ?? [];
    this.#changes.batch(() => {
      this.#rooms.renew(rooms.slice(0, this.#roomsMax));
    });
    return new Feed(this.quorate, first.position, this.#watched, {
      take: (events) => {
        this.#take(events);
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

  #take(events: readonly FeedEvent[]): void {
    this.#changes.batch(() => {
      events.forEach((event) => {
        this.#fold(event);
      });
    });
    for (const { event, data } of events) {
      if (event === "message") {
        if (data.seq <= (this.#told.get(data.room) ?? 0)) {
          continue;
        }
        this.#told.set(data.room, data.seq);
      }
      for (const { tell } of this.#listeners.get(event) ?? []) {
        guarded(() => {
          tell(data as never);
        });
      }
    }
  }

  #fold(event: FeedEvent): void {
    switch (event.event) {
      case "invitation":
        this.#invitations = this.#invitations.filter(({ room }) => room !== event.data.room);
        this.#changes.add(this);
        if (event.data.invited) {
          void this.#askForInvitations();
        }
        break;
      case "user":
        if ("user" in event.data && event.data.id === this.#me.id) {
          this.#me = { ...this.#me, user: event.data.user };
        }
        this.#people.take(event.data);
        break;
      case "presence":
        this.#people.takePresence(event.data);
        break;
      default:
        this.#rooms.take(event);
    }
  }

  /** The event does not say who invites. */
  async #askForInvitations(): Promise<void> {
    this.#invitationsAsked += 1;
    const asked = this.#invitationsAsked;
    try {
      const { invitations } = await this.quorate.get("/v1/me/invitations");
      // A later question has the later answer.
      if (asked === this.#invitationsAsked) {
        this.#invitations = invitations;
        this.#changes.add(this);
      }
    } catch {
      // The next overview has it.
    }
  }

  #end(status: ChatStatus): void {
    this.#running.abort();
    this.#feed = undefined;
    this.#invitationsAsked += 1;
    this.#changes.batch(() => {
      this.#rooms.clear();
      this.#people.clear();
      this.#invitations = [];
      this.#me = { user: "", id: -1, role: "user" };
      this.#setStatus(status);
    });
  }

  #setStatus(status: ChatStatus): void {
    if (status !== this.#status) {
      this.#status = status;
      this.#changes.add(this);
    }
  }
}
