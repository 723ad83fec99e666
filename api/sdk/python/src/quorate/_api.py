"""Turns calls into requests, with credentials, idempotency keys and JSON."""

import json
import re
import uuid
from collections.abc import AsyncGenerator, Iterable, Mapping
from dataclasses import dataclass, replace
from time import monotonic
from typing import Any

import httpx

from ._errors import QuorateError
from ._http.in_flight import RequestKind
from ._nodes import Node
from ._paths import Query, with_query
from ._routes import WITHOUT_KEY, WITHOUT_LOCK
from ._session.caller import Caller, Credentials, user_changed
from ._transport import Request, Transport

PAGE_SIZE = 500
# These writes create a secret and ignore idempotency keys. A second attempt could leave a secret that nobody has.
NEVER_REPEATED = (
    "POST /v1/invite-links",
    "POST /v1/me/passkeys/finish",
    "POST /v1/me/recovery-codes",
    "PUT /v1/me/totp",
    "POST /v1/rooms/{room}/incoming",
    "POST /v1/users/{user}/keys",
    # This creates no secret, but a second attempt could remove a later user of that name.
    "POST /v1/users/{user}/removal",
)
# These requests gain nothing at the leader, so they stay with the node for reads.
AT_READ_NODE = (
    # Nodes never redirect these to the leader. A snapshot is taken by the node that receives the request.
    "POST /v1/cluster/nodes/{id}/refill",
    "POST /v1/cluster/skip",
    "POST /v1/cluster/snapshot",
    # A link names the node for reads, so its request must notice if that node is dead.
    "POST /v1/files/{file}/link",
    # Appended text stays at the node that receives it, so a change of leader must not move the appends.
    "POST /v1/rooms/{room}/messages/{seq}/append",
    # These write no log entry.
    "POST /v1/invite-links/preview",
    "POST /v1/invite-links/recipients",
    "POST /v1/mail/test",
    "POST /v1/me/confirmation/begin",
    "POST /v1/me/hand-over",
    "POST /v1/me/passkeys/begin",
    "POST /v1/me/totp/begin",
    "PUT /v1/presence",
    "POST /v1/push/apps/{app}/test",
    "POST /v1/rooms/{room}/signals",
    "PUT /v1/rooms/{room}/typing",
    "POST /v1/sessions/passkey/begin",
)


def _pattern(routes: Iterable[str]) -> re.Pattern[str]:
    return re.compile("|".join(re.sub(r"\{\w+\}", "[^/]+", route) for route in routes))


_without_key, _without_lock, _never_repeated = map(_pattern, (WITHOUT_KEY, WITHOUT_LOCK, NEVER_REPEATED))
_at_read_node = _pattern(AT_READ_NODE)


def present(**fields: Any) -> dict[str, Any]:
    """Drops the fields that are None, because the API refuses null for a missing value."""
    return {name: value for name, value in fields.items() if value is not None}


def _utf8(text: str) -> bytes:
    """Encodes text, and joins surrogate pairs. The joined tokens of a language model may contain them."""
    try:
        return text.encode("utf-16-le", "surrogatepass").decode("utf-16-le").encode()
    except UnicodeDecodeError:
        raise ValueError("a string contains half of a surrogate pair, which is not a character") from None


@dataclass(frozen=True)
class Api:
    transport: Transport
    caller: Caller
    deadline_s: float
    attempt_s: float
    if_lock: str | None = None
    if_unencrypted: bool = False
    kind: RequestKind = "call"
    user_changes: int | None = None
    """If set, requests fail once the caller's count differs."""

    def for_present_user(self) -> "Api":
        """Returns a copy for work with several requests. They fail once the client has signed in as another user."""
        return self if self.user_changes is not None else replace(self, user_changes=self.caller.user_changes)

    def using(self, credentials: Credentials) -> "Api":
        return replace(self, caller=Caller(credentials), user_changes=None)

    def with_kind(self, kind: RequestKind) -> "Api":
        return replace(self, kind=kind)

    def within(self, seconds: float) -> "Api":
        """Returns a copy with a short deadline. If one node is silent, half of the time remains for another."""
        return replace(self, deadline_s=seconds, attempt_s=min(self.attempt_s, seconds / 2))

    async def call(
        self,
        method: str,
        path: str,
        body: Any = None,
        query: Query | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Any:
        response, _ = await self.send(self.build(method, path, body, query, headers))
        if not response.content:
            return None
        return response.json() if "json" in response.headers.get("content-type", "") else response.content

    async def pages(self, path: str, key: str, query: Query | None = None) -> AsyncGenerator[Any, None]:
        api, query = self.for_present_user(), {"limit": PAGE_SIZE, **(query or {})}
        while True:
            page = await api.call("GET", path, query=query)
            for item in page[key]:
                yield item
            if "next_cursor" not in page:
                return
            query["cursor"] = page["next_cursor"]

    def build(
        self,
        method: str,
        path: str,
        body: Any = None,
        query: Query | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Request:
        # Without the slash, the path would continue the node's host name.
        if not path.startswith("/"):
            raise ValueError(f"the path {path!r} must begin with a slash")
        method, query = method.upper(), query or {}
        route = f"{method} {path.partition('?')[0]}"
        fields = body if isinstance(body, Mapping) else {}
        request = Request(method, with_query(path, query), self.deadline_s, self.attempt_s, kind=self.kind)
        request.wait_s = float(fields.get("wait_ms", query.get("wait_ms")) or 0) / 1000
        request.repeatable = not _never_repeated.fullmatch(route)
        request.is_log_write = method not in ("GET", "HEAD", "OPTIONS") and not _at_read_node.fullmatch(route)
        if body is not None:
            request.body = _utf8(json.dumps(body, ensure_ascii=False, allow_nan=False, separators=(",", ":")))
            request.headers["content-type"] = "application/json"
        if method != "GET":
            # A change of the cluster keeps the header. The node then refuses it, and does not apply it unguarded.
            if self.if_lock and (path.startswith("/v1/cluster") or not _without_lock.fullmatch(route)):
                request.headers["if-lock"] = self.if_lock
            if self.if_unencrypted:
                request.headers["if-unencrypted"] = "true"
            if not _without_key.fullmatch(route):
                request.headers["idempotency-key"] = uuid.uuid4().hex
        elif query.get("level") == "local" and self.caller.last_write:
            # The node that answers may lag behind the node that took this client's last write.
            request.headers["x-quorate-min-position"] = ".".join(map(str, self.caller.last_write))
        request.headers |= {name.lower(): value for name, value in (headers or {}).items()}
        return request

    async def send(self, request: Request) -> tuple[httpx.Response, Node]:
        user_changes = self.caller.user_changes if self.user_changes is None else self.user_changes
        request = await self._prepared(request, user_changes)
        credentials, is_user_known = self.caller.credentials, self.caller.user is not None
        try:
            response, node = await self._send_with(credentials, request)
        except QuorateError as error:
            if error.status != 401 or error.outcome == "unknown" or not credentials:
                raise
            if not await self._is_valid(credentials):
                if error.code != "unauthenticated" or not is_user_known or not self.caller.can_replace(credentials):
                    raise
                request = await self._prepared(request, user_changes)
                credentials = self.caller.credentials
            response, node = await self._send_with(credentials, request)
        if request.method != "GET" and (position := response.headers.get("x-quorate-position")):
            self.caller.last_write = max(self.caller.last_write, tuple(map(int, position.split("."))))
        return response, node

    async def _prepared(self, request: Request, user_changes: int) -> Request:
        """Waits for a session of the user who made the request. Returns the request with the rest of its time."""
        deadline = monotonic() + request.deadline_s
        await self.caller.prepare(deadline)
        if user_changes != self.caller.user_changes:
            raise user_changed("the client has signed in as another user since this call began")
        return replace(request, deadline_s=deadline - monotonic())

    async def _send_with(self, credentials: Credentials, request: Request) -> tuple[httpx.Response, Node]:
        headers = {**credentials, **request.headers}
        for name, value in headers.items():
            # The message omits the value, because it may be a token.
            if not (value.isascii() and value.isprintable() and value == value.strip()):
                raise ValueError(f"the header {name} must be printable ASCII without surrounding white space")
        return await self.transport.send(replace(request, headers=headers))

    async def _is_valid(self, credentials: Credentials) -> bool:
        """Checks the credentials with a linearizable read. A node that lags may have refused a new token."""
        try:
            await self._send_with(credentials, self.build("GET", "/v1/me"))
        except QuorateError as error:
            if error.status == 401:
                return False
            raise
        return True
