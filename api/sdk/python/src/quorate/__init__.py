"""A client for Quorate. Start with `Quorate`, or with `AsyncQuorate` in asyncio programs.

The asyncio classes are the only implementation. `_blocking` runs them on a thread. Every request goes through `_api`,
which encodes it, and `_transport`, which retries it on other nodes.
"""

from . import models
from ._blocking import Files, Group, Quorate, Records, Room
from ._client import AsyncQuorate
from ._errors import QuorateError
from ._files import AsyncFiles
from ._group import AsyncGroup
from ._lock import Lock
from ._paths import path
from ._presses import press_of
from ._records import AsyncRecords
from ._room import AsyncRoom
from ._signatures import (
    CheckedMessage,
    CheckRequest,
    Notification,
    WebhookError,
    verify_check,
    verify_notification,
    verify_webhook,
)
from ._texts import StreamingTexts

__all__ = [
    "AsyncFiles",
    "AsyncGroup",
    "AsyncQuorate",
    "AsyncRecords",
    "AsyncRoom",
    "CheckRequest",
    "CheckedMessage",
    "Files",
    "Group",
    "Lock",
    "Notification",
    "Quorate",
    "QuorateError",
    "Records",
    "Room",
    "StreamingTexts",
    "WebhookError",
    "models",
    "path",
    "press_of",
    "verify_check",
    "verify_notification",
    "verify_webhook",
]
