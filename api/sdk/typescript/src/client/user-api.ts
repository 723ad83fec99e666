import type { QuorateError } from "../error.js";
import type { AnyInput, Method } from "./calls.js";
import type { Quorate } from "./quorate.js";
import { type Owner, type Scope, abortAll } from "./session.js";
import type { Stream } from "./transport.js";

/** The calls of a client, tied to one user. Once another user has signed in, they fail without a request. */
export interface UserApi extends Pick<Quorate, Method> {
  readonly owner: Owner;
  /** Returns whether the user is still the client's user. */
  isCurrent(): boolean;
  /** The stream is closed when the user changes. */
  openStream(path: string, signal: AbortSignal): Promise<Stream>;
  /** Keeps the running calls from being repeated. Later calls are not affected. */
  stop(reason: QuorateError): void;
  /** Returns the same calls with a check before each attempt. */
  checking(check: Scope["check"]): UserApi;
}

/** Returns the calls of the client's current user. */
export function userApi(quorate: Quorate): UserApi {
  return within(quorate, { owner: quorate.sessions.owner, calls: new Set() });
}

/** Returns the calls for a loop or a lock of the bus. They go on when the same user signs in again after a sign-out. */
export function busApi(quorate: Quorate): UserApi {
  let { owner } = quorate.sessions;
  return within(quorate, {
    get owner() {
      if (owner.isVacant || owner.isSameUser(quorate.sessions.owner)) {
        owner = quorate.sessions.owner;
      }
      return owner;
    },
    calls: new Set(),
    needsUserId: true,
  });
}

function within(quorate: Quorate, scope: Scope): UserApi {
  const bound = <M extends Method>(method: M) =>
    ((path: string, input?: AnyInput) =>
      (quorate[method] as (path: string, input: AnyInput) => unknown)(path, { ...input, scope })) as Quorate[M];
  const isCurrent = () => scope.owner === quorate.sessions.owner;
  return {
    owner: scope.owner,
    isCurrent,
    get: bound("get"),
    post: bound("post"),
    put: bound("put"),
    patch: bound("patch"),
    delete: bound("delete"),
    async openStream(path, signal) {
      const stream = await quorate.openStream(path, signal, { scope });
      const check = () => {
        if (!isCurrent()) {
          stream.close();
        }
      };
      const unsubscribe = quorate.sessions.subscribe(check);
      check();
      const close = () => {
        unsubscribe();
        stream.close();
      };
      return { ...stream, close };
    },
    checking: (check) => within(quorate, { ...scope, check }),
    stop: (reason) => {
      abortAll(scope.calls, reason);
    },
  };
}
