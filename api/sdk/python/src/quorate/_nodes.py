"""Chooses the node for each attempt."""

import asyncio
import random
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from time import monotonic
from urllib.parse import urlsplit

from ._http.in_flight import InFlight

# The first pause is short, because a cluster replaces its leader within a few hundred milliseconds.
PAUSE_MIN_S = 0.01
PAUSE_MAX_S = 1.0


def backoff_s(failures: int) -> float:
    """Returns a pause that grows with each failure. It is random, so that clients do not all retry at once."""
    return min(PAUSE_MIN_S * 1.5 ** min(failures, 20), PAUSE_MAX_S) * random.uniform(0.5, 1)


@dataclass(eq=False)
class Node:
    url: str
    failures: int = 0
    not_before: float = 0
    leader_id: str | None = None
    """The node's id, if its last response said that it leads."""
    in_flight: InFlight = field(default_factory=InFlight)
    _waits: set[asyncio.Timeout] = field(default_factory=set)

    def failed(self, pause_s: float = 0) -> None:
        self.not_before = max(self.not_before, monotonic() + max(pause_s, backoff_s(self.failures)))
        self.failures += 1

    @asynccontextmanager
    async def timeout(self, seconds: float) -> AsyncIterator[asyncio.Timeout]:
        """Like `asyncio.timeout`, but `abandon` ends it early."""
        async with asyncio.timeout(seconds) as timeout:
            self._waits.add(timeout)
            try:
                yield timeout
            finally:
                self._waits.remove(timeout)

    def abandon(self) -> None:
        """Ends the waits for this node, because it is a leader that was replaced."""
        self.leader_id = None
        for timeout in self._waits:
            if not timeout.expired():
                timeout.reschedule(0)


class Nodes:
    def __init__(self, urls: str | Iterable[str]) -> None:
        self.all = [
            Node(url) for url in {_checked(url) for url in (urls.split(",") if isinstance(urls, str) else urls)}
        ]
        if not self.all:
            raise ValueError("give the URL of at least one node")
        # A random order spreads clients evenly, at the start and when their node fails.
        random.shuffle(self.all)
        self.preferred = self.all[0]

    def choose(self) -> Node:
        """Returns the node that answered last. If that has failed since, returns the first whose pause ends."""
        now = monotonic()
        return min(self.all, key=lambda node: (max(node.not_before, now), node.failures, node is not self.preferred))

    def succeeded(self, node: Node) -> None:
        node.failures, node.not_before = 0, 0
        self.preferred = node


def _checked(url: str) -> str:
    parts = urlsplit(url.strip())
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.query or parts.fragment:
        raise ValueError(f"{url!r} is not the URL of a node, such as https://chat.example.org")
    return parts.geturl().rstrip("/")
