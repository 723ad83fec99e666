"""Finds the leader among the client's URLs, and detects that a silent leader was replaced.

A machine that has lost power closes no connection, so its requests would otherwise wait for their time-out.
"""

import asyncio
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress

import httpx

from ._http.connections import NETWORK_ERRORS
from ._nodes import Node

# With default settings, the cluster replaces a leader that is silent for this long.
SILENCE_S = 0.4
# The pause between questions to another node doubles from the first value to the second.
PAUSE_MIN_S = 0.05
PAUSE_MAX_S = 1.0
PROBE_TIMEOUT_S = 2.0


async def identify(http: httpx.AsyncClient, nodes: Iterable[Node]) -> None:
    """Asks each URL for its node's id. No call waits for this, so a node that cannot be reached delays nothing."""

    async def ask(node: Node) -> None:
        response = await http.get(f"{node.url}/livez", timeout=PROBE_TIMEOUT_S, follow_redirects=False)
        node.id = response.headers.get("x-quorate-node")

    await asyncio.gather(*map(ask, nodes), return_exceptions=True)


class LeaderWatch:
    """Asks the other nodes while a leader's answer is overdue. All overdue requests share the questions."""

    def __init__(self, http: httpx.AsyncClient, leader: Node, nodes: Iterable[Node], is_long_poll: bool) -> None:
        self._http, self._leader, self._nodes, self._is_long_poll = http, leader, nodes, is_long_poll
        self._overdue: set[object] = set()
        self._task: asyncio.Task[None] | None = None

    @contextmanager
    def waiting(self) -> Iterator[None]:
        request, leader_id = object(), self._leader.leader_id

        def become_overdue() -> None:
            self._overdue.add(request)
            if self._task is None:
                self._task = asyncio.create_task(
                    _watch(self._http, self._leader, leader_id, self._nodes, self._is_long_poll)
                )

        timer = asyncio.get_running_loop().call_later(PAUSE_MAX_S if self._is_long_poll else SILENCE_S, become_overdue)
        try:
            yield
        finally:
            timer.cancel()
            self._overdue.discard(request)
            if self._task and not self._overdue:
                self._task.cancel()
                self._task = None


async def _watch(
    http: httpx.AsyncClient, leader: Node, leader_id: str | None, nodes: Iterable[Node], is_long_poll: bool
) -> None:
    """Abandons `leader` when another node names a new one."""

    async def watch(other: Node) -> None:
        pause_s = PAUSE_MAX_S if is_long_poll else PAUSE_MIN_S
        while True:
            with suppress(*NETWORK_ERRORS):
                headers = (await http.get(f"{other.url}/livez", timeout=PROBE_TIMEOUT_S)).headers
                # A node that names itself may be an earlier leader that was cut off.
                if headers.get("x-quorate-leader") not in (None, "", leader_id, headers.get("x-quorate-node")):
                    leader.abandon()
            await asyncio.sleep(pause_s)
            pause_s = min(pause_s * 2, PAUSE_MAX_S)

    await asyncio.gather(*(watch(other) for other in nodes if other is not leader))
