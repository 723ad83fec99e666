"""Limits the requests in flight to one node.

One event loop serves all requests. With hundreds in flight, each turn of the loop takes so long that all of them are
late, including those that keep a lease. So requests wait here, where waiting costs nothing.
"""

import asyncio
from typing import Literal

RequestKind = Literal["call", "append", "unlimited"]
"""`unlimited` is for requests that keep a lease, and for those that may stay open for long."""

# Further requests of a kind wait in order, until their deadline.
IN_FLIGHT_MAX: dict[RequestKind, int] = {"call": 16, "append": 8}


class InFlight:
    def __init__(self) -> None:
        self._slots = {kind: asyncio.Semaphore(count) for kind, count in IN_FLIGHT_MAX.items()}

    async def enter(self, kind: RequestKind, within_s: float) -> bool:
        """Returns whether the request has got a slot in time. If so, it must `leave`."""
        if slots := self._slots.get(kind):
            try:
                async with asyncio.timeout(within_s):
                    await slots.acquire()
            except TimeoutError:
                return False
        return True

    def leave(self, kind: RequestKind) -> None:
        if slots := self._slots.get(kind):
            slots.release()
