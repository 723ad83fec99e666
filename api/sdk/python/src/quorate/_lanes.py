"""Limits the requests in flight to one node.

One event loop serves all requests. With hundreds in flight, each turn of the loop takes so long that all of them are
late, including those that keep a lease. So requests wait here, where waiting costs nothing.
"""

import asyncio
from typing import Literal

Lane = Literal["call", "append", "direct"]
"""`direct` has no limit. It is for requests that keep a lease, and for those that may stay open for long."""

# Further requests of a lane wait in order, until their deadline.
IN_FLIGHT_MAX: dict[Lane, int] = {"call": 16, "append": 8}


class Lanes:
    def __init__(self) -> None:
        self._slots = {lane: asyncio.Semaphore(count) for lane, count in IN_FLIGHT_MAX.items()}

    async def enter(self, lane: Lane, within_s: float) -> bool:
        """Returns whether the request has got a slot in time. If so, it must `leave`."""
        if slots := self._slots.get(lane):
            try:
                async with asyncio.timeout(within_s):
                    await slots.acquire()
            except TimeoutError:
                return False
        return True

    def leave(self, lane: Lane) -> None:
        if slots := self._slots.get(lane):
            slots.release()
