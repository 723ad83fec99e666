"""Chooses the node for each attempt."""

import asyncio
import random
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from time import monotonic
from urllib.parse import urlsplit

from ._http.in_flight import InFlight

# The first pause is short, because a cluster replaces its leader within a few hundred milliseconds.
PAUSE_MIN_S = 0.01
PAUSE_MAX_S = 1.0
# The shortest time between two searches for the leader. Meanwhile a follower forwards the writes.
SEARCH_INTERVAL_S = 30.0


def backoff_s(failures: int) -> float:
    """Returns a pause that grows with each failure. It is random, so that clients do not all retry at once."""
    return min(PAUSE_MIN_S * 1.5 ** min(failures, 20), PAUSE_MAX_S) * random.uniform(0.5, 1)


@dataclass(eq=False)
class Node:
    url: str
    failures: int = 0
    not_before: float = 0
    leader_id: str | None = None
    """The node's id, if its last response said that it leads, or if it was since chosen while it was the leader."""
    id: str | None = None
    """The id of the node that last answered at this URL. A failure clears it, so that writes avoid the URL."""
    is_balancer: bool = False
    """Whether several nodes have answered at this URL."""
    in_flight: InFlight = field(default_factory=InFlight)
    _waits: set[asyncio.Timeout] = field(default_factory=set)

    def failed(self, pause_s: float = 0) -> None:
        self.not_before = max(self.not_before, monotonic() + max(pause_s, backoff_s(self.failures)))
        self.failures += 1
        self.id = None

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
            Node(url) for url in {checked_url(url) for url in (urls.split(",") if isinstance(urls, str) else urls)}
        ]
        if not self.all:
            raise ValueError("give the URL of at least one node")
        # A random order spreads clients evenly, at the start and when their node fails.
        random.shuffle(self.all)
        self.preferred = self.answered_last = self.all[0]
        self._named_leader_id: str | None = None
        self._search_not_before = 0.0

    @property
    def leader(self) -> Node | None:
        """The node that the last answer named as the leader, if the client has reached it and may send writes there."""
        if not self._wants_leader():
            return None
        return next((node for node in self.all if node.id == self._named_leader_id and not node.is_balancer), None)

    def choose(self, prefers_leader: bool = False) -> Node:
        """Returns the leader if asked, or else the preferred node. If that has failed, the first whose pause ends."""
        now = monotonic()
        if prefers_leader and (leader := self.leader) and leader.not_before <= now:
            return leader
        return min(self.all, key=lambda node: (max(node.not_before, now), node.failures, node is not self.preferred))

    def remove(self, node: Node) -> bool:
        """Returns False for the last node, which stays."""
        if len(self.all) == 1:
            return False
        self.all.remove(node)
        if self.preferred is node:
            self.preferred = random.choice(self.all)
        return True

    def record_attempt(self, node: Node) -> None:
        """Lets an attempt watch for a silent leader, even if only another node has said that this one leads."""
        if node is self.leader:
            node.leader_id = node.id

    def record_roles(self, node: Node, headers: Mapping[str, str]) -> None:
        """Records which node has answered at this URL, and which leader it names."""
        own_id, leader_id = headers.get("x-quorate-node"), headers.get("x-quorate-leader")
        node.leader_id = own_id if own_id == leader_id else None
        if own_id is not None:
            node.is_balancer |= node.id not in (None, own_id)
            node.id, self._named_leader_id = own_id, leader_id

    def succeeded(self, node: Node, was_chosen_as_leader: bool = False) -> None:
        node.failures, node.not_before = 0, 0
        self.answered_last = node
        # Reads and feeds do not follow the writes, so that they stay spread over the nodes.
        if not was_chosen_as_leader and node in self.all:
            self.preferred = node

    def begin_search(self) -> list[Node]:
        """Returns the nodes to ask for their ids. There are none unless the leader's URL is missing."""
        if not self._wants_leader() or self.leader or monotonic() < self._search_not_before:
            return []
        self._search_not_before = monotonic() + SEARCH_INTERVAL_S
        return [node for node in self.all if node is not self.answered_last]

    def _wants_leader(self) -> bool:
        # A client stays with a load balancer that works.
        return bool(self._named_leader_id) and not self.preferred.is_balancer


def checked_url(url: str) -> str:
    parts = urlsplit(url.strip())
    if parts.scheme not in ("http", "https") or not parts.hostname or parts.query or parts.fragment:
        raise ValueError(f"{url!r} is not the URL of a node, such as https://chat.example.org")
    return parts.geturl().rstrip("/")
