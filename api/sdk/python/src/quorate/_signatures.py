"""Verifies the requests of hooks, checks and notifications, which nodes sign as Standard Webhooks specifies."""

import base64
import hmac
import json
import re
import time
from collections.abc import Iterable
from typing import Any, Literal, NotRequired, Protocol, TypedDict, cast

from . import models

TOLERANCE_MS = 300_000


class WebhookError(Exception):
    """The request is not from the hook or check, or is too old. Respond with 401."""


class Headers(Protocol):
    """A dictionary, or the headers of a web framework."""

    def items(self) -> Iterable[tuple[str, str]]: ...


class CheckedMessage(TypedDict):
    text: str
    seq: NotRequired[int]
    """The message that an edit changes."""
    kind: NotRequired[str]
    attributes: NotRequired[Any]
    files: NotRequired[list[str]]


class CheckRequest(TypedDict):
    """What a node posts to a check."""

    check: str
    event: Literal["message", "edit"]
    room: str
    sender: str
    sender_id: int
    guest: bool
    messages: list[CheckedMessage]


class ShownNotification(TypedDict):
    """A notification in words: with display names, without Markdown's signs, and in the user's language."""

    title: str
    sender: NotRequired[str]
    text: str


class Notification(TypedDict):
    """What a node posts to a device's URL."""

    id: str
    user: str
    room: str
    title: NotRequired[str]
    seq: int
    thread: NotRequired[int]
    sender: str
    text: str
    file: NotRequired[str]
    reason: Literal["mention", "direct", "message"]
    call: NotRequired[bool]
    event: NotRequired[str]
    shown: NotRequired[ShownNotification]


def verify_webhook(
    secret: str, headers: Headers, body: bytes | str, *, tolerance_ms: int = TOLERANCE_MS
) -> models.HookEvent:
    """Returns what a hook has posted, or raises `WebhookError`.

    Args:
        secret: The `secret` in the answer to `PUT /v1/hooks/{hook}`.
        body: The body as it arrived. JSON that was parsed and written again has another signature.
        tolerance_ms: How far the request's time may be from this machine's clock. It limits replays.
    """
    return cast(models.HookEvent, _verify(secret, headers, body, tolerance_ms))


def verify_check(secret: str, headers: Headers, body: bytes | str, *, tolerance_ms: int = TOLERANCE_MS) -> CheckRequest:
    """Like `verify_webhook`, for a request to a check."""
    return cast(CheckRequest, _verify(secret, headers, body, tolerance_ms))


def verify_notification(
    secret: str, headers: Headers, body: bytes | str, *, tolerance_ms: int = TOLERANCE_MS
) -> Notification:
    """Like `verify_webhook`, for a notification to a device that has a `secret`."""
    return cast(Notification, _verify(secret, headers, body, tolerance_ms))


def _verify(secret: str, headers: Headers, body: bytes | str, tolerance_ms: int) -> Any:
    key = _key(secret)
    if not isinstance(body, str | bytes | bytearray | memoryview):
        raise TypeError(f"the body must be the bytes of the request, not {type(body).__name__}")
    content = body.encode(errors="replace") if isinstance(body, str) else bytes(body)
    values = {name.lower(): value for name, value in headers.items()}

    def header(name: str, pattern: str) -> bytes:
        if not re.fullmatch(pattern, values.get(name, "")):
            raise WebhookError(f"the header {name} is missing or malformed")
        return values[name].encode()

    # The id has no dots, because dots separate the signed parts.
    id, timestamp = header("webhook-id", r"[!-\-/-~]+"), header("webhook-timestamp", r"[0-9]{1,20}")
    expected = b"v1," + base64.b64encode(hmac.digest(key, b".".join([id, timestamp, content]), "sha256"))
    if not any(hmac.compare_digest(given, expected) for given in header("webhook-signature", r"[ -~]+").split()):
        raise WebhookError("no signature matches the request")
    if not abs(time.time() - int(timestamp)) * 1000 <= tolerance_ms:
        raise WebhookError("the request's time is too far from this machine's clock")
    return json.loads(content)


def _key(secret: str) -> bytes:
    try:
        key = base64.b64decode(secret.strip().removeprefix("whsec_"), validate=True)
    except ValueError:
        key = b""
    if not key:
        raise ValueError("the secret must be whsec_ followed by base64, as the hook or check gave it")
    return key
