// The state machine of a client's session. `#set` makes every transition.
//
//   none, signed-out, lost  -> active     `signIn()` or `resume()`
//   active                  -> renewing   the nodes refuse the token, and the client has `getJwt`
//   active                  -> lost       the same without `getJwt`
//   none, lost              -> renewing   a call needs a session, and the client has `getJwt`
//   renewing                -> active     `getJwt` gives a token of the same user
//   renewing                -> lost       it gives a refused token or another user's, or it fails too often
//   any                     -> signed-out `signOut()`
//
// A call belongs to the `Owner` at its start, and is only ever sent with a token of that owner.

import { QuorateError, hasCode, isFromElsewhere, isRefusal, sessionError, withOutcome } from "../error.js";
import type { Session } from "../types.js";
import { Store } from "../util/store.js";
import { sleep, sleepInBackground } from "../util/time.js";
import { askForJwt } from "./jwt.js";
import { backoffMs } from "./nodes.js";
import type { QuorateOptions } from "./quorate.js";
import type { Grant, SessionRequests } from "./session-requests.js";
import { StoredSession } from "./stored-session.js";
import { abortWith, throwIfAborted } from "../util/abort.js";

/** The fraction of a session's remaining lifetime after which the client extends it with a new JWT. */
const EXTEND_AFTER = 0.8;
const EXTEND_PAUSE_MIN_MS = 1000;
/** The pauses between failed renewals grow from 0.1 s to this. */
const RENEW_PAUSE_MAX_MS = 5000;
/** After this many failed renewals in a row, which take about five minutes, the session is lost. */
const RENEWALS_MAX = 80;
/** The request for a token's user must not delay a sign-in or keep a process alive for long. */
const LEARN_USER_MS = 5000;

export type State =
  | { readonly name: "none" | "signed-out" }
  | { readonly name: "active"; readonly session: Session }
  | Renewing
  | { readonly name: "lost"; readonly error: unknown };

interface Renewing {
  readonly name: "renewing";
  readonly failures: number;
  /** The time of the next attempt, by `performance.now()`. */
  readonly notBefore: number;
  readonly error?: QuorateError;
}

/** The user for whom calls are made. It stays the same object through all consecutive sessions of that user. */
export class Owner {
  /** The user's id, once it is known. Names do not tell users apart, because they can change hands. */
  id: number | undefined;
  /** The request for `id` that is running or was refused. */
  idRequest: AbortController | undefined;
  /** The calls that are running. */
  readonly calls = new Set<AbortController>();
  /** A vacant owner has had no token yet, and becomes the first user who signs in. */
  isVacant: boolean;

  constructor(readonly source: "nothing" | "token" | "session") {
    this.isVacant = source === "nothing";
  }

  /** Returns whether both are known to be the same user, also across a sign-out. */
  isSameUser(other: Owner): boolean {
    return (this.id !== undefined && this.id === other.id) || (this.source === "token" && other.source === "token");
  }
}

/** Ties a call to an owner, and lets the caller stop it through `calls`. */
export interface Scope {
  readonly owner: Owner;
  readonly calls: Set<AbortController>;
  /** If true, the client finds out who its user is, so that it recognises that user's next session. */
  readonly needsUserId?: boolean;
  /** Called before each attempt. If it returns an error, the call fails with that. */
  readonly check?: () => QuorateError | undefined;
}

export interface CallTerms {
  readonly isRead: boolean;
  /** How long the call may wait for a renewal. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
  readonly scope?: Scope | undefined;
}

/** Subscribers are notified of every transition, at once and before the client's own subscribers. */
export class Sessions extends Store {
  readonly #options: QuorateOptions;
  readonly #requests: SessionRequests;
  readonly #stored: StoredSession;
  readonly #sessionChanged: () => void;
  #state: State = { name: "none" };
  #owner: Owner;
  /** The renewal or extension that runs for the current state. A transition aborts it. */
  #work: AbortController | undefined;
  /** The calls of `resume()` that wait for `getJwt` or a node. */
  readonly #resumes = new Set<AbortController>();
  #isPaused = false;
  /** Sign-ins and sign-outs are numbered as they start. One is dropped if a later one has already taken effect. */
  #lastStarted = 0;
  #lastApplied = 0;

  constructor(options: QuorateOptions, requests: SessionRequests, sessionChanged: () => void) {
    super();
    this.#options = options;
    this.#requests = requests;
    // With `getJwt` the app decides who the user is, and a stored session may belong to another user.
    this.#stored = new StoredSession(options.getJwt ? undefined : options.storage);
    this.#sessionChanged = sessionChanged;
    this.#owner = this.#ownerWithoutSession();
  }

  get state(): State {
    return this.#state;
  }

  get owner(): Owner {
    return this.#owner;
  }

  get session(): Session | undefined {
    return this.#state.name === "active" ? this.#state.session : undefined;
  }

  get token(): string | undefined {
    return this.session?.token ?? this.#options.token;
  }

  get #canRenew(): boolean {
    return this.#options.getJwt !== undefined && this.#options.token === undefined;
  }

  /** Goes on with the current or the stored session. Otherwise it asks `getJwt` once, and accepts any user. */
  async resume(): Promise<void> {
    this.#isPaused = false;
    const { session } = this;
    const turn = ++this.#lastStarted;
    this.#set(session || this.#state.name === "renewing" ? this.#state : { name: "none" });
    if (session) {
      return;
    }
    if (!this.#canRenew) {
      const stored = await this.#stored.load();
      if (stored && turn > this.#lastApplied && !this.session) {
        this.#set({ name: "active", session: stored }, this.#ownerFor(undefined));
      }
      return;
    }
    const resuming = new AbortController();
    this.#resumes.add(resuming);
    try {
      const jwt = await askForJwt(this.#options, resuming.signal);
      await this.#apply(turn, await this.#requests.signIn({ jwt }, resuming.signal));
    } catch (error) {
      if (!resuming.signal.aborted) {
        throw error;
      }
    } finally {
      this.#resumes.delete(resuming);
    }
  }

  async signIn(request: () => Promise<Grant>): Promise<Session> {
    this.#isPaused = false;
    const turn = ++this.#lastStarted;
    const grant = await request();
    const { owner, token } = this;
    if (owner.id === undefined && token !== undefined) {
      // Only the id shows whether the user stays the same, and with that whether the owner's calls go on.
      owner.id = await this.#requests.userId(token, { deadlineMs: LEARN_USER_MS }).catch(() => owner.id);
    }
    await this.#apply(turn, grant);
    if (this.session && this.#owner.id !== grant.userId) {
      throw userChanged();
    }
    return this.session ?? grant.session;
  }

  async signOut(): Promise<void> {
    const { session } = this;
    this.#lastApplied = ++this.#lastStarted;
    abortAll(this.#resumes, userChanged());
    const removed = this.#stored.remove(session);
    this.#owner.idRequest?.abort();
    this.#set({ name: "signed-out" }, this.#owner.source === "token" ? this.#owner : this.#ownerWithoutSession());
    await Promise.all([removed, session && this.#requests.end(session)]);
  }

  /** Ends all timers until the next `resume()` or sign-in. A call that needs a session still renews it. */
  pause(): void {
    this.#isPaused = true;
    this.#owner.idRequest?.abort();
    abortAll(this.#resumes, new QuorateError({ detail: "the client was closed" }));
    this.#set(this.#state);
  }

  /** Lets a renewal go on that `pause()` has interrupted. Returns false if there is none. */
  continueRenewal(): boolean {
    const isRenewing = this.#state.name === "renewing" && !this.#owner.isVacant;
    this.#isPaused &&= !isRenewing;
    return isRenewing;
  }

  /**
   * Makes a call with its owner's token. After a 401, it renews the session if possible, and tries once more. When the
   * user changes, `until` aborts, and the answer to a read is dropped. A write that is on its way gets its answer.
   */
  async call<T>(terms: CallTerms, send: (token: string | undefined, until: AbortSignal) => Promise<T>): Promise<T> {
    const { owner = this.#owner, calls, needsUserId } = terms.scope ?? {};
    if (needsUserId) {
      void this.#learnUser(terms.signal);
    }
    const stop = new AbortController();
    const checkOwner = () => {
      if (owner !== this.#owner) {
        throw userChanged();
      }
    };
    let refusal: QuorateError | undefined;
    owner.calls.add(stop);
    calls?.add(stop);
    try {
      for (;;) {
        if (owner === this.#owner && this.#state.name === "renewing") {
          await this.#awaitRenewal(terms, stop.signal);
        }
        checkOwner();
        const { token } = this;
        try {
          const result = await send(token, stop.signal);
          if (terms.isRead) {
            checkOwner();
          }
          return result;
        } catch (error) {
          if (refusal || !hasCode(error, "unauthenticated") || stop.signal.aborted) {
            throw error;
          }
          refusal = error as QuorateError;
          await this.#refused(token, refusal, terms.signal, stop.signal);
          // After a sign-out, the user of the `token` option goes on with that token.
          const hasOtherToken = owner === this.#owner && owner.source === "token" && token !== this.token;
          if (!hasOtherToken && !["active", "renewing"].includes(this.#state.name)) {
            throw error;
          }
        }
      }
    } catch (error) {
      throw refusal?.outcome === "unknown" ? withOutcome(error, "unknown") : error;
    } finally {
      owner.calls.delete(stop);
      calls?.delete(stop);
    }
  }

  /** Asks for the user of a `token` or a stored session. After a temporary error, the next call asks again. */
  async #learnUser(signal: AbortSignal | undefined): Promise<void> {
    const { owner, token } = this;
    if (owner.id === undefined && token !== undefined && !owner.idRequest) {
      owner.idRequest = new AbortController();
      const options = { signal, deadlineMs: LEARN_USER_MS };
      try {
        owner.id = await this.#requests.userId(token, options, owner.idRequest.signal);
      } catch (error) {
        if (isRefusal(error)) {
          return;
        }
      }
      owner.idRequest = undefined;
    }
  }

  /** Makes the transition for a token that a node has refused, unless the token is valid or was replaced meanwhile. */
  async #refused(token: string | undefined, error: QuorateError, signal: AbortSignal | undefined, until: AbortSignal) {
    const isCurrent = () => token === this.token && this.#state.name !== "renewing";
    if (!isCurrent() || (token !== undefined && (await this.#requests.isValid(token, signal, until)))) {
      return;
    }
    const { session } = this;
    if (session && isCurrent()) {
      // If the storage fails, the next `resume()` finds out that this session has ended.
      await this.#stored.remove(session).catch(() => undefined);
    }
    if (!isCurrent()) {
      return;
    }
    if (this.#canRenew && this.#state.name !== "signed-out") {
      this.#set({ name: "renewing", failures: 0, notBefore: 0 });
    } else if (token !== undefined) {
      // The calls of the session's user must not go on with the `token` option.
      const owner = session && this.#options.token !== undefined ? new Owner("token") : this.#owner;
      this.#set({ name: "lost", error }, owner);
    }
  }

  /** The waiting calls start the attempts and share them. So nothing runs once no call waits. */
  async #awaitRenewal({ deadlineMs, signal }: CallTerms, until: AbortSignal): Promise<void> {
    const deadline = performance.now() + deadlineMs;
    for (let state = this.#state; state.name === "renewing"; state = this.#state) {
      throwIfAborted(signal);
      throwIfAborted(until);
      const now = performance.now();
      if (now >= deadline) {
        const detail = `no session within ${deadlineMs / 1000} s: ${state.error?.detail ?? "the renewal is running"}`;
        throw new QuorateError({ detail, sessionFault: "jwt_unavailable" });
      }
      if (now >= state.notBefore && !this.#work) {
        void this.#renew(state, (this.#work = new AbortController()).signal);
      }
      const changed = new AbortController();
      const unsubscribe = this.subscribe(() => {
        changed.abort();
      });
      const wakeAt = now < state.notBefore ? Math.min(state.notBefore, deadline) : deadline;
      await sleep(Math.ceil(wakeAt - now), changed.signal, signal, until).catch(() => undefined);
      unsubscribe();
    }
    if (this.#state.name === "lost") {
      throw this.#state.error;
    }
  }

  async #renew({ failures }: Renewing, signal: AbortSignal): Promise<void> {
    let grant: Grant;
    try {
      const jwt = await askForJwt(this.#options, signal, { wrapsErrors: true });
      grant = await this.#requests.signIn({ jwt }, signal);
    } catch (caught) {
      if (!signal.aborted) {
        this.#set(afterFailure(failures + 1, caught));
      }
      return;
    }
    if (!signal.aborted && (this.#owner.isVacant || this.#owner.id === grant.userId)) {
      this.#set({ name: "active", session: grant.session }, this.#ownerFor(grant.userId));
      return;
    }
    this.#requests.discard(grant.session);
    if (!signal.aborted) {
      const detail = `getJwt returned a token of ${JSON.stringify(grant.session.user)}, who is not this client's user`;
      this.#set({ name: "lost", error: sessionError("user_changed", detail) });
    }
  }

  #startExtending(): void {
    const { session } = this;
    if (session && this.#options.getJwt && !this.#isPaused && !this.#work) {
      this.#work = new AbortController();
      this.#extend(session, this.#work.signal).catch(() => undefined);
    }
  }

  /** Extends the session before it expires. If that fails, the next 401 starts a renewal. */
  async #extend(session: Session, signal: AbortSignal): Promise<void> {
    for (;;) {
      const leftMs = await this.#requests.timeLeftMs(session, signal);
      await sleepInBackground(Math.max(leftMs * EXTEND_AFTER, EXTEND_PAUSE_MIN_MS), signal);
      // The nodes refuse the token of another user, and the session then stays as it is.
      const extended = await askForJwt(this.#options, signal)
        .then((jwt) => this.#requests.extend(session, jwt, signal))
        .catch(() => undefined);
      throwIfAborted(signal);
      if (extended) {
        this.#set({ name: "active", session: extended });
        return;
      }
    }
  }

  async #apply(turn: number, { session, userId }: Grant): Promise<void> {
    if (turn < this.#lastApplied) {
      this.#requests.discard(session);
      return;
    }
    this.#lastApplied = turn;
    const saved = this.#stored.save(session);
    this.#set({ name: "active", session }, this.#ownerFor(userId));
    await saved;
  }

  #ownerWithoutSession(): Owner {
    return new Owner(this.#options.token === undefined ? "nothing" : "token");
  }

  /** Returns the owner for a new session. The user of a stored session is not known. */
  #ownerFor(userId: number | undefined): Owner {
    const isSame = this.#owner.isVacant || (userId !== undefined && userId === this.#owner.id);
    return Object.assign(isSame ? this.#owner : new Owner("session"), { id: userId, isVacant: false });
  }

  #set(state: State, owner = this.#owner): void {
    const [ownerBefore, sessionBefore] = [this.#owner, this.session];
    this.#state = state;
    this.#owner = owner;
    this.#work?.abort();
    this.#work = undefined;
    if (owner !== ownerBefore) {
      ownerBefore.idRequest?.abort();
      abortAll(ownerBefore.calls, userChanged());
    }
    const hasChanged = this.session !== sessionBefore;
    this.notify();
    this.#startExtending();
    if (hasChanged) {
      this.#sessionChanged();
    }
  }
}

/** Returns the state after a failed renewal. */
function afterFailure(failures: number, caught: unknown): State {
  const error = caught instanceof QuorateError ? caught : new QuorateError({ detail: String(caught) });
  if (!error.retryable && !isFromElsewhere(error)) {
    return { name: "lost", error };
  }
  if (failures >= RENEWALS_MAX) {
    return { name: "lost", error: sessionError("jwt_unavailable", `${failures} renewals failed: ${error.detail}`) };
  }
  const pauseMs = backoffMs(failures + 6, Math.random(), RENEW_PAUSE_MAX_MS);
  return { name: "renewing", failures, notBefore: performance.now() + pauseMs, error };
}

export function userChanged(): QuorateError {
  return sessionError("user_changed", "the call was made for a user who is no longer signed in");
}

export function abortAll(calls: Set<AbortController>, reason: QuorateError): void {
  for (const call of [...calls]) {
    abortWith(call, reason);
  }
}
