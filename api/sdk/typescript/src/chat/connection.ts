import { backoffMs } from "../client/nodes.js";
import type { Quorate } from "../client/quorate.js";
import { userApi } from "../client/user-api.js";
import { type QuorateError, hasCode, isRefusal, isUserChange } from "../error.js";
import type { FeedEvent } from "../events.js";
import { ChangeBatcher, type Store, runCallback } from "../util/store.js";
import { sleep } from "../util/time.js";
import type { ChatOptions, ChatStatus } from "./chat.js";
import { Feed } from "./feed/feed.js";
import { Listeners } from "./feed/listeners.js";
import { Presences } from "./presence.js";
import { Filter } from "./rooms/filter.js";
import { SavedMessages } from "./saved.js";
import { reportUnhandled } from "./unhandled.js";
import { View, type ViewContext } from "./view.js";
import { throwIfAborted } from "../util/abort.js";

/** The longest pause between retries while the nodes refuse to open the user's event feed. */
const PAUSE_MAX_MS = 10_000;
/**
 * How often saved messages are sent again while the feed stays connected. That happens if the cluster has no leader, or
 * if the tab that saved them was closed. Filters that have failed are loaded again as often.
 */
const RESEND_INTERVAL_MS = 15_000;

/** Starts and stops a chat as the app and the session demand. Each stop replaces the `View`. */
export class Connection {
  readonly #quorate: Quorate;
  readonly #changes = new ChangeBatcher();
  readonly #context: ViewContext;
  /** Whether the app provides the token, with `getJwt` or `token`. */
  readonly #hasAppToken: boolean;
  readonly #onSessionLost: ChatOptions["onSessionLost"];
  readonly presences = new Presences();
  readonly listeners = new Listeners();
  view: View;
  status: ChatStatus = "closed";
  suspension: QuorateError | undefined;
  #signInError: unknown;
  #feed: Feed | undefined;
  /** Aborted when the chat stops or starts again. */
  #running = new AbortController();
  /** Whether the chat has a session, and loads or shows its user. */
  #isFollowing = false;
  /** Tells the call that has started the chat of an error, until the rooms are loaded. */
  #rejectStart: ((error: unknown) => void) | undefined;
  /** Withdraws the report of a lost session, once the app has reacted. */
  #markHandled: (() => void) | undefined;
  #resendTimer: ReturnType<typeof setInterval> | undefined;

  constructor(chat: Store, quorate: Quorate, options: ChatOptions) {
    const { roomsMax = 1000, loadedRoomsMax = 20, messagesMax = 1000 } = options;
    const changed = () => {
      this.#changes.add(chat);
    };
    const saved = new SavedMessages(options.outbox);
    const filters = new Set<Filter>();
    this.#quorate = quorate;
    this.#context = { changes: this.#changes, roomsMax, loadedRoomsMax, messagesMax, saved, filters, changed };
    this.view = new View(userApi(quorate), this.#context);
    this.#hasAppToken = options.getJwt !== undefined || options.token !== undefined;
    this.#onSessionLost = options.onSessionLost;
    quorate.sessions.subscribe(() => {
      this.#followSession();
    });
  }

  get signInError(): unknown {
    const { state } = this.#quorate.sessions;
    return this.#isFollowing && state.name === "renewing" ? state.error : this.#signInError;
  }

  async resume(): Promise<boolean> {
    const { sessions } = this.#quorate;
    try {
      await this.start(async () => sessions.continueRenewal() || this.#quorate.resume());
    } catch (error) {
      if (!hasCode(error, "unauthenticated")) {
        throw error;
      }
      // The earlier session has ended, and another user is signed in to the app.
      const { state } = sessions;
      return isUserChange(error) && state.name === "lost" && this.status === "signed-out" && this.resume();
    }
    return this.#quorate.isSignedIn;
  }

  async signOut(): Promise<void> {
    this.#context.saved.signOut(this.#quorate.sessions.owner.id);
    this.#stop("signed-out");
    await this.#quorate.signOut();
  }

  close(): void {
    this.#context.saved.removeRefusedFromMemory(this.#quorate.sessions.owner.id ?? -1);
    this.#stop("closed");
  }

  filterRooms(attribute: string): Filter {
    const filter = new Filter(attribute, this.#context, () => this.view.rooms.list);
    this.#context.filters.add(filter);
    this.view.rooms.loadFilters();
    return filter;
  }

  watchPresence(users: readonly string[]): void {
    if (this.presences.watch(users)) {
      this.#feed?.watch(this.presences.watched);
    }
  }

  /** Drops all that is shown, and signs in. Resolves when the rooms are loaded, or when a later call stops the chat. */
  async start(signIn: () => Promise<unknown>): Promise<void> {
    const signal = this.#stop("connecting");
    const isStopped = () => signal.aborted;
    try {
      if (!isStopped()) {
        await signIn();
      }
    } catch (error) {
      if (!isStopped()) {
        this.#changes.batch(() => {
          this.#stop(this.#quorate.isSignedIn ? "closed" : "signed-out");
          this.#signInError = this.#hasAppToken && hasCode(error, "unauthenticated") ? error : undefined;
        });
      }
      throw error;
    }
    if (isStopped()) {
      return;
    }
    if (!this.#quorate.isSignedIn && this.#quorate.sessions.state.name !== "renewing") {
      this.#stop("signed-out");
      return;
    }
    await new Promise<void>((resolve, reject) => {
      this.#rejectStart = reject;
      void this.#run(signal, resolve).then(resolve);
    });
  }

  /** Follows a transition of the session, also one that the app has made through `quorate`. */
  #followSession(): void {
    const { state, owner } = this.#quorate.sessions;
    const isOtherUser = owner !== this.view.api.owner;
    if (!this.#isFollowing) {
      if (isOtherUser) {
        this.#replaceView();
      }
    } else if (state.name === "lost") {
      this.#fail(state.error);
    } else if (state.name === "signed-out") {
      this.#stop("signed-out");
    } else if (isOtherUser) {
      void this.#run(this.#stop("connecting"), () => undefined);
    } else {
      this.#context.changed();
    }
  }

  /** Loads the view, and keeps it up to date until the signal aborts. */
  async #run(signal: AbortSignal, loaded: () => void): Promise<void> {
    const view = this.view;
    const isStopped = () => signal.aborted;
    let failures = 0;
    const connected = (isConnected: boolean) => {
      this.#setStatus(isConnected ? "online" : "connecting");
      if (isConnected && !isStopped()) {
        failures = 0;
        view.rooms.connected();
      }
    };
    const apply = (events: readonly FeedEvent[]) => {
      this.#apply(events, signal);
    };
    this.#isFollowing ||= !isStopped();
    while (!isStopped()) {
      try {
        if (!this.#feed) {
          const position = await view.load(signal);
          throwIfAborted(signal);
          this.listeners.reset();
          this.#feed = new Feed(this.#quorate, position, this.presences.watched, { apply, connected });
          this.#rejectStart = undefined;
          loaded();
        }
        await this.#feed.run(signal);
      } catch (error) {
        if (isStopped()) {
          return;
        }
        // A refused token is left to the session, which is either renewed or lost.
        const isFinal = this.#rejectStart !== undefined && !hasCode(error, "unauthenticated");
        if (isRefusal(error) && (isFinal || error.cause === "suspended")) {
          this.#fail(error);
          return;
        }
        if (hasCode(error, "position_expired")) {
          this.#feed = undefined;
        }
        await sleep(backoffMs(failures++, Math.random(), PAUSE_MAX_MS), signal).catch(() => undefined);
      }
    }
  }

  /** A subscriber or listener may stop the chat. The remaining events are then dropped. */
  #apply(events: readonly FeedEvent[], signal: AbortSignal): void {
    this.#changes.batch(() => {
      for (const event of signal.aborted ? [] : events) {
        if (event.event === "presence") {
          this.presences.apply(event.data);
          this.#context.changed();
        } else {
          this.view.apply(event);
        }
      }
    });
    for (const event of events) {
      if (!signal.aborted) {
        this.listeners.emit(event);
      }
    }
  }

  /** Stops the chat for an error, and tells the call that is starting it, or else the app. */
  #fail(error: unknown): void {
    const report = this.#rejectStart ?? this.#onSessionLost;
    const suspension = isRefusal(error) && error.cause === "suspended" ? error : undefined;
    const isSignedOut = this.#quorate.sessions.state.name === "lost" && !suspension;
    this.#changes.batch(() => {
      this.#stop(isSignedOut ? "signed-out" : "closed");
      this.suspension = suspension;
      // The end of a stored session is no error of the app.
      this.#signInError = isSignedOut && this.#hasAppToken ? error : undefined;
      if (report) {
        runCallback(() => {
          report(error);
        });
      } else {
        this.#markHandled = reportUnhandled(error);
      }
    });
  }

  /** Ends all activity, and drops all that is shown. Returns a signal that aborts at the next stop. */
  #stop(status: ChatStatus): AbortSignal {
    const [before, running] = [this.#running, new AbortController()];
    this.#running = running;
    this.#isFollowing = false;
    this.#markHandled?.();
    this.#feed = this.#rejectStart = this.#markHandled = this.suspension = this.#signInError = undefined;
    before.abort();
    this.#changes.batch(() => {
      this.#replaceView();
      this.#setStatus(status);
      if (status === "closed") {
        this.#quorate.sessions.pause();
      }
    });
    return running.signal;
  }

  #replaceView(): void {
    const before = this.view;
    this.view = new View(userApi(this.#quorate), this.#context);
    this.#changes.batch(() => {
      before.end();
      this.presences.clear();
      this.#context.changed();
    });
  }

  #setStatus(status: ChatStatus): void {
    if (status !== this.status) {
      this.status = status;
      clearInterval(this.#resendTimer);
      if (status === "online") {
        this.#resendTimer = setInterval(() => {
          this.view.rooms.sendSaved();
          this.view.rooms.loadFilters();
        }, RESEND_INTERVAL_MS);
      }
      this.#context.changed();
    }
  }
}
