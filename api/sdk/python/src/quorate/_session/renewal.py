"""Gets, prolongs and replaces a session with the JSON Web Tokens of the caller's `get_jwt`."""

import asyncio
import inspect
import math
import random
import re
import weakref
from collections.abc import Awaitable, Callable
from contextlib import suppress
from time import monotonic

from .._api import Api
from .._concurrency.runtime import background_context
from .._concurrency.threads import call_back
from .._errors import QuorateError, amended, is_temporary, refusal
from .._transport import log
from .caller import Caller, Credentials, bearer, user_changed

GetJwt = Callable[[], str | Awaitable[str | None] | None]

# The pause after a failed attempt doubles from the first value to the second.
PAUSE_MIN_S = 0.1
PAUSE_MAX_S = 5.0
# A session is prolonged after this fraction of its remaining time, but not sooner than the time below.
PROLONG_AFTER = 0.8
PROLONG_PAUSE_MIN_S = 1.0
# A blocking `get_jwt` keeps its thread after its time limit. With this many, attempts fail until one of them returns.
HANGING_MAX = 16
JWT = re.compile(r"[\w-]+\.[\w-]+\.[\w-]+", re.ASCII)


class RenewingCaller(Caller):
    """`user` is an id, because a user can be renamed, and a name can pass to somebody else.

    At most one attempt runs at a time, and all waiting requests share it. After a failure they start the next one.
    """

    def __init__(self, api: Api, get_jwt: GetJwt, get_jwt_s: float) -> None:
        super().__init__({})
        self._api, self._get_jwt, self._get_jwt_s = api.with_kind("unlimited"), get_jwt, get_jwt_s
        self._has_session = False
        self._is_stopped = False
        self._prolong_at = self._ends_at = math.inf
        self._failures, self._not_before = 0, 0.0
        self._error: QuorateError | None = None
        self._loop: asyncio.AbstractEventLoop | None = None
        self._attempt: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._hanging: set[object] = set()

    async def prepare(self, deadline: float) -> None:
        self._bind()
        while not self._has_session and not self._is_stopped:
            if self._error and not is_temporary(self._error) and monotonic() < self._not_before:
                raise amended(self._error, outcome="not_applied")
            attempt = self._start_attempt()
            await asyncio.wait([attempt], timeout=deadline - monotonic())
            if not attempt.done():
                error = self._error or _unavailable("the deadline has passed before the client had a session")
                raise amended(error, outcome="not_applied") from error.__cause__
            if not attempt.cancelled():
                attempt.result()
                if self._error and not is_temporary(self._error):
                    raise amended(self._error, outcome="not_applied")
        if not self.credentials:
            raise refusal("unauthenticated", 401, "the client is signed out")

    def can_replace(self, ended: Credentials) -> bool:
        if self.credentials is ended:
            self._has_session = False
        return not self._is_stopped or self.credentials is not ended

    async def sign_in(self, credentials: Credentials, user: str | int) -> None:
        user, left_s = await self._describe(credentials)
        self._bind()
        self.stop_renewing()
        # Requests that wait for the first session were not meant for this user either.
        self.user_changes += self.user != user
        self._is_stopped = False
        self._use(credentials, user, left_s)

    def stop_renewing(self) -> None:
        self._is_stopped = True
        if self._loop is asyncio.get_running_loop():
            for pending in (self._attempt, self._timer):
                if pending:
                    pending.cancel()
            self._attempt = None

    def _bind(self) -> None:
        self._api.transport.resources.bind()
        # After a fork, the task, the timer and the threads are those of the parent.
        if self._loop is not asyncio.get_running_loop():
            self._loop, self._attempt, self._timer, self._hanging = asyncio.get_running_loop(), None, None, set()
            self._set_timer()

    def _start_attempt(self) -> asyncio.Task[None]:
        if not self._attempt or self._attempt.done():
            self._attempt = asyncio.create_task(self._renew())
        return self._attempt

    async def _renew(self) -> None:
        await asyncio.sleep(self._not_before - monotonic())
        try:
            jwt = await self._ask()
            await (self._prolong(jwt) if self._has_session else self._replace(jwt))
        except QuorateError as error:
            log.warning("failed to renew the session: %s", error)
            pause_s = min(PAUSE_MIN_S * 2 ** min(self._failures, 20), PAUSE_MAX_S) * random.uniform(0.5, 1)
            self._error, self._failures, self._not_before = error, self._failures + 1, monotonic() + pause_s
            self._plan(self._ends_at - monotonic())

    async def _ask(self) -> str:
        def blocking() -> str | Awaitable[str | None] | None:
            hanging.add(call := object())
            try:
                return self._get_jwt()
            finally:
                hanging.remove(call)

        if len(hanging := self._hanging) >= HANGING_MAX:
            raise _unavailable(f"{HANGING_MAX} calls of get_jwt have not returned")
        try:
            async with asyncio.timeout(self._get_jwt_s):
                jwt = await call_back(self._get_jwt if inspect.iscoroutinefunction(self._get_jwt) else blocking)
        except (Exception, asyncio.CancelledError) as error:
            # `get_jwt` also raises CancelledError if it awaits a task of its own that was cancelled.
            if (task := asyncio.current_task()) and task.cancelling():
                raise
            raise _unavailable(f"get_jwt failed with {error!r}") from error
        if jwt is None:
            raise refusal("unauthenticated", 401, "get_jwt returned None")
        # This may be the error page of the token service. The message omits it, because it may contain a token.
        if not isinstance(jwt, str) or not JWT.fullmatch(jwt.strip()):
            raise _unavailable(f"the {type(jwt).__name__} that get_jwt returned is not a JSON Web Token")
        return jwt.strip()

    async def _replace(self, jwt: str) -> None:
        session = await self._api.call("POST", "/v1/sessions", {"jwt": jwt})
        credentials = bearer(session["token"])
        user, left_s = await self._describe(credentials)
        if self.user not in (None, user):
            with suppress(QuorateError):
                await self._api.using(credentials).call("DELETE", "/v1/sessions/current")
            raise user_changed(f"get_jwt returned a token of {session['user']!r}, who is not this client's user")
        self._use(credentials, user, left_s)

    async def _prolong(self, jwt: str) -> None:
        """The nodes refuse the token of another user. The session then stays as it is."""
        try:
            await self._api.using(self.credentials).call("POST", "/v1/sessions", {"jwt": jwt})
            user, left_s = await self._describe(self.credentials)
        except QuorateError as error:
            # The session may have ended, so this error does not show that a new one would be refused.
            raise _unavailable(f"the session was not prolonged: {error}") from error
        self._use(self.credentials, user, left_s)

    async def _describe(self, credentials: Credentials) -> tuple[int, float]:
        """Returns the session's user and its remaining seconds. It asks a node, because our clock may be wrong."""
        api = self._api.using(credentials)
        user = (await api.call("GET", "/v1/me"))["id"]
        sessions = (await api.call("GET", "/v1/sessions"))["sessions"]
        return user, next((session["expires_in_ms"] / 1000 for session in sessions if session["current"]), 0)

    def _use(self, credentials: Credentials, user: int, left_s: float) -> None:
        self.credentials, self.user, self._has_session = credentials, user, True
        self._error, self._failures, self._not_before = None, 0, 0
        self._ends_at = monotonic() + left_s
        self._plan(left_s)

    def _plan(self, left_s: float) -> None:
        self._prolong_at = monotonic() + max(left_s * PROLONG_AFTER, PROLONG_PAUSE_MIN_S)
        self._set_timer()

    def _set_timer(self) -> None:
        if self._timer:
            self._timer.cancel()
        if self._has_session and not self._is_stopped and self._prolong_at < self._ends_at:
            # The timer must not keep a dropped client alive.
            context = background_context()
            self._timer = asyncio.get_running_loop().call_later(
                self._prolong_at - monotonic(), _wake, weakref.ref(self), context=context
            )


def _wake(reference: weakref.ref[RenewingCaller]) -> None:
    if (caller := reference()) and caller._has_session:
        caller._start_attempt()


def _unavailable(detail: str) -> QuorateError:
    return QuorateError({"code": "jwt_unavailable", "detail": detail})
