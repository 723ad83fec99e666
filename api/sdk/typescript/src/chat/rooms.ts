import { hasAttribute } from "../attributes.js";
import type { FeedEvent } from "../events.js";
import { QuorateError, isRefusal } from "../error.js";
import { limitConcurrency } from "../util/limit.js";
import type { CurrentUser } from "./message.js";
import type { UserApi } from "../client/user-api.js";
import { revisionOf } from "../client/position.js";
import { readOverview } from "./overview.js";
import { type Filter, newestFirst } from "./rooms/filter.js";
import { Room, type RoomContext } from "./room.js";
import { type SavedMessages, roomKeyOf } from "./saved.js";
import { type ChangeBatcher, evictUnwatched } from "../util/store.js";
import type { Summary } from "../types.js";

export interface RoomsContext {
  readonly quorate: UserApi;
  readonly changes: ChangeBatcher;
  readonly roomsMax: number;
  readonly loadedRoomsMax: number;
  readonly messagesMax: number;
  readonly saved: SavedMessages;
  /** The filters that the app has not closed. */
  readonly filters: Set<Filter>;
  me(): CurrentUser;
  /** Called when the room list, or data shown in it, has changed. */
  readonly changed: () => void;
  senderErased(id: number): void;
  readonly threadRead: RoomContext["threadRead"];
}

/** Unread totals. `rooms` and `unread` exclude muted rooms; `mentions` includes them. */
export interface Unread {
  readonly rooms: number;
  readonly unread: number;
  readonly mentions: number;
}

/** The maximum number of events buffered while a room is loading. On overflow, the room is loaded again. */
const BUFFERED_EVENTS_MAX = 1000;
/** A browser has six connections to a node. These requests must leave some for the feed and for sending. */
const PEER_REQUESTS_MAX = 3;

function isNotInRoom(error: unknown): boolean {
  return isRefusal(error) && ["not_found", "not_a_member", "banned"].includes(error.code);
}

/** The user's rooms, most recently active first. */
export class Rooms {
  readonly #context: RoomsContext;
  readonly #roomContext: RoomContext;
  /** The rooms in insertion order, least recently active first. */
  readonly #rooms = new Map<string, Room>();
  /** The rooms with messages in memory, least recently loaded first. */
  readonly #loaded = new Map<string, Room>();
  /** The rooms that are being loaded, each with the feed events buffered in the meantime. */
  readonly #requests = new Map<string, { promise: Promise<Room>; events: FeedEvent[] }>();
  /**
   * For a room that was loaded by itself, the revision of its summary. The feed may be behind, and its earlier events may
   * concern a deleted room of the same name.
   */
  readonly #loadedAt = new WeakMap<Room, number>();
  #list: readonly Room[] | undefined;
  #unread: Unread | undefined;
  /** Whom the user has blocked. It is loaded at the first mention of a whole room. */
  #blocked: Promise<{ blocked: readonly { user: string }[] }> | undefined;
  #hasEnded = false;

  constructor(context: RoomsContext) {
    this.#context = context;
    this.#roomContext = {
      quorate: context.quorate,
      changes: context.changes,
      messagesMax: context.messagesMax,
      saved: context.saved,
      limitPeerRequests: limitConcurrency(PEER_REQUESTS_MAX),
      me: () => context.me(),
      summaryChanged: () => {
        this.#changed();
      },
      senderErased: (id) => {
        context.senderErased(id);
      },
      threadRead: context.threadRead,
      loadStarted: (room) => {
        this.#loadStarted(room);
      },
    };
  }

  get list(): readonly Room[] {
    this.#list ??= [...this.#rooms.values()].reverse();
    return this.#list;
  }

  get unread(): Unread {
    this.#unread ??= this.list.reduce(
      ({ rooms, unread, mentions }, room) => {
        const counts = room.unread > 0 && !room.summary.muted;
        return {
          rooms: rooms + (counts ? 1 : 0),
          unread: unread + (counts ? room.unread : 0),
          mentions: mentions + room.mentions,
        };
      },
      { rooms: 0, unread: 0, mentions: 0 },
    );
    return this.#unread;
  }

  get(name: string): Room | undefined {
    return this.#rooms.get(name);
  }

  /** Returns the room, and loads it if it is not in memory. Rejects if the user is not a member. */
  async find(name: string): Promise<Room> {
    if (this.#hasEnded) {
      throw new QuorateError({ detail: "the chat was closed before the room was loaded" });
    }
    return this.#rooms.get(name) ?? this.#request(name);
  }

  /** Like `find`, but asks a node whether the room in memory was deleted and made again. */
  async findNewest(name: string): Promise<Room> {
    const known = this.#rooms.get(name);
    if (known && known.summary.id !== (await this.#fetchSummary(name)).summary.id && this.#rooms.get(name) === known) {
      this.#remove(name);
    }
    return this.find(name);
  }

  /**
   * Replaces the rooms with those of a reloaded room list. `summaries` has the most recently active room first.
   * Existing `Room` objects reload their data.
   */
  reload(summaries: readonly Summary[]): void {
    this.#blocked = undefined;
    this.#resetFilters();
    const before = new Map(this.#rooms);
    const listed = new Set(summaries.map(({ room }) => room));
    this.#rooms.clear();
    this.#requests.clear();
    for (const room of before.values()) {
      if (listed.has(room.name)) {
        continue;
      }
      if (room.isWatched) {
        // Keep a room that has subscribers, and load it separately. The reloaded room list may omit a room that has
        // been inactive for long, or whose rank changed while the list's pages were fetched.
        this.#rooms.set(room.name, room);
        void this.#reloadUnlisted(room);
      } else {
        room.end();
      }
    }
    for (const summary of [...summaries].reverse()) {
      const room = before.get(summary.room);
      if (room?.summary.id === summary.id) {
        this.#rooms.set(room.name, room);
        void room.reload(summary);
      } else {
        room?.end();
        this.#rooms.set(summary.room, this.#newRoom(summary));
      }
    }
    this.loadFilters();
    this.#changed();
  }

  /** Loads the rooms of the filters that may lack some. */
  loadFilters(): void {
    for (const filter of this.#context.filters) {
      if (filter.isStale && !filter.load && !this.#hasEnded && this.#context.me().id >= 0) {
        void this.#loadFilter(filter);
      }
    }
  }

  /** Applies a feed event to its room. */
  apply(event: FeedEvent): void {
    if (event.event === "blocked") {
      this.#blocked = undefined;
    }
    if (!("room" in event.data)) {
      return;
    }
    const { room: name } = event.data;
    const pending = this.#requests.get(name);
    const room = this.#rooms.get(name);
    if (room && this.#isBeforeLoading(event, room)) {
      return;
    }
    for (const filter of "rev" in event.data ? this.#context.filters : []) {
      filter.load?.missed.add(name);
    }
    if (event.event === "left") {
      this.#requests.delete(name);
      this.#remove(name);
    } else if (pending) {
      pending.events.push(event);
      if (pending.events.length > BUFFERED_EVENTS_MAX) {
        this.#requests.delete(name);
      }
    } else if (event.event === "member" && event.data.summary) {
      this.#add(event.data.summary);
    } else if (room) {
      const { mentions } = room.summary;
      room.apply(event);
      if (event.event === "message") {
        if (event.data.mentions === "room" && room.summary.mentions > mentions) {
          this.#recountIfBlocked(room, event.data.sender).catch(() => (this.#blocked = undefined));
        }
        this.#rooms.delete(name);
        this.#rooms.set(name, room);
        this.#changed();
      }
    } else if (event.event === "message") {
      // The room is not in memory, because only the most active rooms are kept. Load it now. The response will already
      // reflect this message.
      this.#request(name).catch(() => undefined);
    } else if (event.event === "room" && !("deleted" in event.data)) {
      const { data } = event;
      this.#reloadFilters(({ attribute }) => hasAttribute(data, attribute));
    }
  }

  connected(): void {
    // This node may accept a filter that a node of an earlier release has refused.
    for (const filter of this.#context.filters) {
      filter.isStale ||= filter.error !== undefined;
    }
    this.loadFilters();
    for (const room of this.#rooms.values()) {
      room.connected();
      if (room.unsent.length === 0) {
        room.resend();
      } else {
        // The feed has not caught up yet, and the room may have been made again. After an error, `sendSaved` follows.
        this.findNewest(room.name).then(
          (newest) => {
            newest.resend();
          },
          () => undefined,
        );
      }
    }
  }

  /** Sends the saved messages that still wait, and removes those of rooms that the user is no longer in. */
  sendSaved(): void {
    const { saved } = this.#context;
    const userId = this.#context.me().id;
    const messages = saved.list(userId);
    for (const [roomKey, name] of new Map(messages.map(({ roomKey, room }) => [roomKey, room]))) {
      const isWaiting = messages.some((one) => one.roomKey === roomKey && !one.refusal);
      this.find(name).then(
        (room) => {
          if (roomKeyOf(room.summary) !== roomKey) {
            saved.removeRoom(userId, roomKey);
          } else if (isWaiting) {
            room.resend();
          }
        },
        (error: unknown) => {
          if (isNotInRoom(error)) {
            saved.removeRoom(userId, roomKey);
          }
        },
      );
    }
  }

  end(): void {
    this.#hasEnded = true;
    this.#resetFilters();
    for (const name of [...this.#rooms.keys()]) {
      this.#remove(name);
    }
    this.#requests.clear();
  }

  async #loadFilter(filter: Filter): Promise<void> {
    const { quorate, roomsMax } = this.#context;
    const { attribute } = filter;
    const { missed, controller } = (filter.load = { missed: new Set<string>(), controller: new AbortController() });
    const { signal } = controller;
    filter.isStale = false;
    try {
      const { position, rooms } = await readOverview(quorate, roomsMax, { attribute, signal });
      if (signal.aborted) {
        return;
      }
      filter.load = undefined;
      filter.error = undefined;
      const added = [];
      let lacksRooms = false;
      for (const summary of rooms.filter(({ room }) => !this.#requests.has(room))) {
        const known = this.#rooms.get(summary.room);
        if (missed.has(summary.room)) {
          lacksRooms ||= !known;
          filter.isStale ||= !known || !hasAttribute(known.summary, attribute);
        } else if (!known) {
          const room = this.#newRoom(summary);
          this.#loadedAt.set(room, revisionOf(position));
          added.push(room);
        }
      }
      filter.isLoaded ||= !lacksRooms;
      this.#insert(added);
      this.#reloadFilters((one) => one === filter && one.isStale);
    } catch (error) {
      if (signal.aborted) {
        return;
      }
      filter.reset(error);
      filter.isStale = !isRefusal(error);
    }
    this.#changed();
  }

  /** Loads these filters again, each after its running load. Those that have failed are left to `loadFilters`. */
  #reloadFilters(mayLackRooms: (filter: Filter) => boolean): void {
    for (const filter of this.#hasEnded ? [] : this.#context.filters) {
      if ((filter.error === undefined || filter.load) && mayLackRooms(filter)) {
        filter.isStale = true;
        if (!filter.load) {
          void this.#loadFilter(filter);
        }
      }
    }
  }

  /** Places rooms by their last message. Those in memory keep their order. */
  #insert(added: Room[]): void {
    const known = [...this.#rooms.values()];
    added.sort(newestFirst);
    this.#rooms.clear();
    for (const room of known) {
      for (let oldest = added.at(-1); oldest && newestFirst(room, oldest) < 0; oldest = added.at(-1)) {
        this.#rooms.set(oldest.name, oldest);
        added.pop();
      }
      this.#rooms.set(room.name, room);
    }
    added.reverse().forEach((room) => this.#rooms.set(room.name, room));
    this.#evict();
  }

  #resetFilters(): void {
    for (const filter of this.#context.filters) {
      filter.reset();
    }
  }

  /** The rooms of filters stay, and do not count. */
  #evict(): void {
    const { filters, roomsMax } = this.#context;
    const kept = new Set([...filters].flatMap((filter) => filter.select([...this.#rooms.values()].reverse())));
    evictUnwatched(this.#rooms, roomsMax + kept.size, kept);
  }

  #request(name: string): Promise<Room> {
    const pending = this.#requests.get(name);
    if (pending) {
      return pending.promise;
    }
    const events: FeedEvent[] = [];
    const promise = this.#fetchRoom(name, events);
    this.#requests.set(name, { promise, events });
    return promise;
  }

  /** The nodes do not count a mention of the whole room by a blocked person, and the event does not show that. */
  async #recountIfBlocked(room: Room, sender: string): Promise<void> {
    this.#blocked ??= this.#context.quorate.get("/v1/me/blocked");
    const { blocked } = await this.#blocked;
    if (blocked.some(({ user }) => user === sender)) {
      const { summary } = await this.#fetchSummary(room.name);
      if (summary.id === room.summary.id) {
        room.refresh(summary);
      }
    }
  }

  async #fetchRoom(name: string, events: readonly FeedEvent[]): Promise<Room> {
    const isCurrent = () => this.#requests.get(name)?.events === events;
    try {
      const { summary, revision } = await this.#fetchSummary(name);
      if (!isCurrent()) {
        // The request is obsolete, because the user has left the room or the whole room list has been reloaded.
        return await this.find(name);
      }
      this.#requests.delete(name);
      return this.#context.changes.batch(() => {
        const known = this.#rooms.get(name);
        const room = this.#add(summary);
        if (room !== known) {
          this.#loadedAt.set(room, revision);
        }
        for (const event of events) {
          this.apply(event);
        }
        return room;
      });
    } catch (error) {
      if (isCurrent()) {
        this.#requests.delete(name);
        // The room's attributes are unknown, so any filter may lack it until the next `loadFilters`.
        for (const filter of isNotInRoom(error) ? [] : this.#context.filters) {
          filter.isStale ||= filter.error === undefined;
        }
      }
      throw error;
    }
  }

  async #fetchSummary(name: string): Promise<{ summary: Summary; revision: number }> {
    const { rooms, position } = await this.#context.quorate.get("/v1/overview", { query: { room: name } });
    const [summary] = rooms;
    if (!summary) {
      throw new TypeError(`the overview of room ${JSON.stringify(name)} is empty`);
    }
    return { summary, revision: revisionOf(position) };
  }

  async #reloadUnlisted(room: Room): Promise<void> {
    try {
      const { summary } = await this.#fetchSummary(room.name);
      if (this.#rooms.get(room.name) === room) {
        await (summary.id === room.summary.id ? room : this.#add(summary)).reload(summary);
      }
    } catch (error) {
      if (isRefusal(error) && this.#rooms.get(room.name) === room) {
        this.#remove(room.name);
      }
    }
  }

  /** Read positions and receipts may be newer than their event's revision says. */
  #isBeforeLoading({ event, data }: FeedEvent, room: Room): boolean {
    return event !== "read" && event !== "receipt" && "rev" in data && data.rev <= (this.#loadedAt.get(room) ?? -1);
  }

  /** Requests name a room only by its name, so those of a deleted room must not reach its successor. */
  #newRoom(summary: Summary): Room {
    const { room: name, id } = summary;
    const detail = `the room ${JSON.stringify(name)} was deleted, and another one has its name`;
    const quorate = this.#context.quorate.checking(() =>
      (this.#rooms.get(name)?.summary.id ?? id) === id
        ? undefined
        : new QuorateError({ code: "not_found", status: 404, retryable: false, detail }),
    );
    return new Room({ ...this.#roomContext, quorate }, summary);
  }

  #add(summary: Summary): Room {
    let room = this.#rooms.get(summary.room);
    if (room?.summary.id === summary.id) {
      room.refresh(summary);
    } else {
      room?.end();
      room = this.#newRoom(summary);
    }
    this.#rooms.delete(room.name);
    this.#rooms.set(room.name, room);
    this.#evict();
    this.#changed();
    return room;
  }

  #remove(name: string): void {
    this.#rooms.get(name)?.end();
    this.#rooms.delete(name);
    this.#loaded.delete(name);
    this.#changed();
  }

  #loadStarted(room: Room): void {
    this.#loaded.delete(room.name);
    this.#loaded.set(room.name, room);
    const before = [...this.#loaded.values()];
    evictUnwatched(this.#loaded, this.#context.loadedRoomsMax);
    for (const old of before) {
      if (!this.#loaded.has(old.name)) {
        old.unloadMessages();
      }
    }
  }

  #changed(): void {
    this.#list = undefined;
    this.#unread = undefined;
    this.#reloadFilters((filter) => filter.isLoaded && filter.needsRefill(this.#rooms));
    this.#context.changed();
  }
}
