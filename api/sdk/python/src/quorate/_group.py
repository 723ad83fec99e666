"""A consumer group. Its members share the changes, and each change is delivered at least once."""

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from typing import TypedDict, Unpack, cast

from . import models
from ._api import Api, present
from ._consumer import Consumer, Handler
from ._paths import segment

DELIVERIES_MAX = 1000


class GroupSettings(TypedDict, total=False):
    """Like `models.PutGroup`, but `events` may name later kinds of change, such as `press`."""

    attempts_max: int
    events: Sequence[str]
    position: str
    room: str
    visibility_ms: int


class AsyncGroup:
    def __init__(self, api: Api, name: str) -> None:
        self._api = api
        self._path = f"/v1/consumers/{segment(name)}"
        self._stopping = asyncio.Event()

    async def set(self, **settings: Unpack[GroupSettings]) -> models.Group:
        """Creates the group or replaces its settings. A `position` moves the whole group, so omit it at start-up."""
        return cast(models.Group, await self._api.call("PUT", self._path, settings))

    async def get(self) -> models.Group:
        return cast(models.Group, await self._api.call("GET", self._path))

    async def delete(self) -> None:
        await self._api.call("DELETE", self._path)

    async def consume(
        self, handler: Handler, *, held_max: int = 100, on_lost: Callable[[models.Lost], object] | None = None
    ) -> None:
        """Handles changes until `stop` is called: rooms concurrently, and the changes of each room in order.

        Returning acknowledges a change. An exception is logged, and the change comes again after a pause. A running
        handler keeps its change for up to 15 minutes. A handler that is not `async` runs on a thread.

        Args:
            held_max: The number of changes that this member holds at once.
            on_lost: Called if changes were deleted before the group read them. It must not block. The default logs.
        """
        if not 1 <= held_max <= DELIVERIES_MAX:
            raise ValueError(f"held_max must be from 1 to {DELIVERIES_MAX}")
        await Consumer(self._api, self._path, handler, held_max, on_lost, self._stopping).run()

    async def stop(self) -> None:
        """Makes `consume` of this object return when it has handled the changes that it holds. It does not wait."""
        self._stopping.set()

    def dead(self) -> AsyncGenerator[models.DeadLetter, None]:
        """Lists the changes that have failed too often."""
        return self._api.pages(f"{self._path}/dead", "dead")

    async def requeue(self, positions: Sequence[str] | None = None) -> models.Requeued:
        """Delivers dead letters again: those at these positions, or else the oldest."""
        body = present(positions=positions)
        return cast(models.Requeued, await self._api.call("POST", f"{self._path}/dead/requeue", body))
