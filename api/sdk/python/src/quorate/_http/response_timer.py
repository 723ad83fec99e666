"""Measures how long a node has had to answer."""

import asyncio

STEPS = 10


class ResponseTimer:
    """Ends a time-out after `seconds` in which the event loop was able to read an answer.

    The time passes in steps. A loop that is blocked or overloaded loses one step, however late it runs.
    """

    def __init__(self, seconds: float) -> None:
        self._step_s = seconds / STEPS
        self._steps = 0
        self._timer: asyncio.TimerHandle | None = None

    @property
    def is_half_spent(self) -> bool:
        return self._steps >= STEPS / 2

    def start(self, timeout: asyncio.Timeout) -> None:
        self._timer = asyncio.get_running_loop().call_later(self._step_s, self._step, timeout)

    def renew(self) -> None:
        self._steps = -1  # The present step has partly passed.

    def stop(self) -> None:
        if self._timer:
            self._timer.cancel()

    def _step(self, timeout: asyncio.Timeout) -> None:
        self._steps += 1
        if self._steps < STEPS:
            self.start(timeout)
        elif not timeout.expired():
            timeout.reschedule(0)
