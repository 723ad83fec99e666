import type { QuorateError } from "../error.js";
import type { AnyInput, Method } from "./calls.js";
import type { Quorate } from "./quorate.js";
import { type Owner, type Scope, abortAll } from "./session.js";
import type { Stream } from "./transport.js";

/** The calls of a client, tied to one user. Once another user has signed in, they fail without a request. */
export interface UserApi extends Pick<Quorate, Method> {
  readonly owner: Owner;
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

/**
 * Returns the calls for a loop or a lock of the bus. They go on when the same user signs in again after a sign-out, or if
 * the client has not learnt who the user was.
 */
export function busApi(quorate: Quorate): UserApi {
  let { owner } = quorate.sessions;
  return within(quorate, {
    get owner() {
      if (owner.id === undefined || owner.id === quorate.sessions.owner.id) {
        owner = quorate.sessions.owner;
      }
      return owner;
    },
    calls: new Set(),
  });
}

function within(quorate: Quorate, scope: Scope): UserApi {
  const bound = <M extends Method>(method: M) =>
    ((path: string, input?: AnyInput) =>
      (quorate[method] as (path: string, input: AnyInput) => unknown)(path, { ...input, scope })) as Quorate[M];
  return {
    owner: scope.owner,
    get: bound("get"),
    post: bound("post"),
    put: bound("put"),
    patch: bound("patch"),
    delete: bound("delete"),
    openStream: (path, signal) => quorate.openStream(path, signal, { scope }),
    checking: (check) => within(quorate, { ...scope, check }),
    stop: (reason) => {
      abortAll(scope.calls, reason);
    },
  };
}
