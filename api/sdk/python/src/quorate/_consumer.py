"""The loop of one member of a consumer group."""

import asyncio
import uuid
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from time import monotonic
from typing import Any

from . import models
from ._api import Api
from ._concurrency.threads import call_back
from ._errors import QuorateError
from ._feed import POLL_MS
from ._transport import log, outlasting_outages

Handler = Callable[[models.Delivery], object]

# A handler that runs longer than this gets no more extensions, so its change is delivered again.
JOB_MAX_S = 15 * 60
# No handler starts in the rest of the visibility time-out, which begins before the deliveries arrive.
VISIBILITY_FRACTION = 0.9
# The loop asks for more time after this fraction of the visibility time-out.
EXTEND_AFTER = 1 / 3
# The pause before a failed change comes again doubles from the first value to the second.
DELAY_MIN_MS = 100
DELAY_MAX_MS = 60_000
REASON_BYTES_MAX = 256
# The nacks in flight. Further ones wait, and their deliveries are extended meanwhile.
NACKS_MAX = 4


@dataclass(eq=False)
class Lease:
    """The deliveries of one room from one answer that are not handled yet."""

    renewed_at: float
    progressed_at: float
    deliveries: deque[models.Delivery] = field(default_factory=deque)
    is_late: bool = False


class Consumer:
    def __init__(
        self,
        api: Api,
        path: str,
        handler: Handler,
        held_max: int,
        on_lost: Callable[[models.Lost], object] | None,
        stopping: asyncio.Event,
    ) -> None:
        # The loop's requests must not wait behind those of its handlers.
        self._api = api.for_present_user().with_kind("unlimited")
        self._path, self._handler, self._held_max, self._stopping = path, handler, held_max, stopping
        self._on_lost = on_lost or (lambda lost: log.error("%s has lost changes: %s", path, lost))
        self._visibility_ms = 0
        self._tasks = asyncio.TaskGroup()
        # The last task of each room. A room's next deliveries can arrive while a slow handler still runs.
        self._rooms: dict[str | None, asyncio.Task[None]] = {}
        # The number of deliveries that are not settled. It bounds the tasks, the threads and `_handled`.
        self._held = 0
        self._settled = asyncio.Event()
        # The ids for the next `ack`. They collect while the previous one is in flight.
        self._handled: list[str] = []
        self._acknowledging = asyncio.Lock()
        self._rejecting = asyncio.Semaphore(NACKS_MAX)
        # One task extends all leases with one request. It runs while there are any.
        self._leases: set[Lease] = set()
        self._extending: asyncio.Task[None] | None = None

    async def run(self) -> None:
        try:
            async with self._tasks:
                receiving = self._tasks.create_task(self._receive())
                await self._stopping.wait()
                receiving.cancel()
        except ExceptionGroup as errors:
            raise errors.exceptions[0] from None

    async def _receive(self) -> None:
        self._visibility_ms = (await outlasting_outages(partial(self._api.call, "GET", self._path)))["visibility_ms"]
        while True:
            while self._held >= self._held_max:
                self._settled.clear()
                await self._settled.wait()
            # If an answer is lost, the retry with the same key gets the same deliveries.
            headers = {"idempotency-key": uuid.uuid4().hex}
            answer = await self._post("next", {"max": self._held_max - self._held, "wait_ms": POLL_MS}, headers)
            if "lost" in answer:
                self._on_lost(answer["lost"])
            leases: dict[str | None, Lease] = {}
            for delivery in answer["deliveries"]:
                # The earlier changes of a deleted room have no room name, and its deletion must follow them.
                room = None if delivery["event"] == "room_deleted" else delivery.get("room")
                leases.setdefault(room, Lease(monotonic(), monotonic())).deliveries.append(delivery)
            self._held += len(answer["deliveries"])
            for room, lease in leases.items():
                self._rooms[room] = self._tasks.create_task(self._work(room, lease, self._rooms.get(room)))

    async def _work(self, room: str | None, lease: Lease, previous: asyncio.Task[None] | None) -> None:
        self._leases.add(lease)
        self._extending = self._extending or self._tasks.create_task(self._extend(lease.renewed_at))
        if previous:
            await previous
        await self._handle_in_order(lease)
        self._leases.remove(lease)
        if not self._leases:
            self._extending.cancel()
            self._extending = None
        await self._acknowledge()
        if self._rooms[room] is asyncio.current_task():
            del self._rooms[room]
        self._release(len(lease.deliveries))

    def _release(self, count: int) -> None:
        self._held -= count
        self._settled.set()

    async def _handle_in_order(self, lease: Lease) -> None:
        while lease.deliveries:
            # Another member may have these changes by now. Going on could handle them out of order.
            if lease.is_late or monotonic() >= lease.renewed_at + self._visibility_ms / 1000 * VISIBILITY_FRACTION:
                return
            delivery, lease.progressed_at = lease.deliveries[0], monotonic()
            try:
                await call_back(self._handler, delivery)
            except (Exception, asyncio.CancelledError) as error:
                # A handler also raises CancelledError if it awaits a task of its own that was cancelled.
                if (task := asyncio.current_task()) and task.cancelling():
                    raise
                log.exception("failed to handle the change at %s of %s", delivery["position"], self._path)
                await self._acknowledge()
                # The nodes also take back the later deliveries of the room.
                delay_ms = min(DELAY_MIN_MS * 2 ** (delivery["attempt"] - 1), DELAY_MAX_MS)
                async with self._rejecting:
                    await self._post("nack", {"ids": [delivery["id"]], "delay_ms": delay_ms, "reason": _reason(error)})
                return
            self._handled.append(lease.deliveries.popleft()["id"])
            self._tasks.create_task(self._acknowledge())

    async def _extend(self, sent_at: float) -> None:
        while True:
            await asyncio.sleep(sent_at + self._visibility_ms / 1000 * EXTEND_AFTER - monotonic())
            sent_at = monotonic()
            for lease in self._leases:
                if sent_at > lease.progressed_at + JOB_MAX_S and not lease.is_late:
                    lease.is_late = True
                    log.warning("a job of %s has run for %d s, so its change may come again", self._path, JOB_MAX_S)
            leases = [lease for lease in self._leases if not lease.is_late]
            # These are at most `held_max`, which one request can take.
            ids = [delivery["id"] for lease in leases for delivery in lease.deliveries]
            if not ids:
                continue
            body = {"ids": ids, "visibility_ms": self._visibility_ms}
            try:
                late = set((await self._api.call("POST", f"{self._path}/extend", body))["late"])
            except QuorateError as error:
                log.warning("failed to extend deliveries of %s: %s", self._path, error)
                continue
            for lease in leases:
                lease.renewed_at = sent_at
                lease.is_late = any(delivery["id"] in late for delivery in lease.deliveries)

    async def _acknowledge(self) -> None:
        async with self._acknowledging:
            ids, self._handled = self._handled, []
            if ids:
                await self._post("ack", {"ids": ids})
                # Other rooms must not wait until a room with a long backlog is done.
                self._release(len(ids))

    async def _post(self, action: str, body: Any, headers: Mapping[str, str] | None = None) -> Any:
        call = partial(self._api.call, "POST", f"{self._path}/{action}", body, headers=headers)
        return await outlasting_outages(call, give_up=self._stopping.is_set)


def _reason(error: BaseException) -> str:
    """Describes an error in one short line, because nodes refuse any other reason."""
    line = "".join(char if char.isprintable() else " " for char in f"{type(error).__name__}: {error}")
    return line.encode()[:REASON_BYTES_MAX].decode(errors="ignore").strip()
