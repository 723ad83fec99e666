"""Keeps a client's nodes up to date while nodes join and leave. No request here carries a token."""

import asyncio
import math
import weakref
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from time import monotonic
from urllib.parse import urlsplit

import httpx

from ._concurrency.runtime import background_context
from ._http.connections import NETWORK_ERRORS
from ._nodes import Node, Nodes, checked_url

# The pause before each round of requests. A script that ends sooner makes none.
PAUSE_S = 1.0
# A client that has had no response for this long asks for the list.
QUIET_S = 10.0
# The longest pause between attempts to reach a listed node.
RETRY_PAUSE_MAX_S = 60.0
ANSWER_S_MAX = 3.0
# Further listed nodes are ignored. It is more than any cluster has.
NODES_MAX = 128


@dataclass(frozen=True)
class NodeList:
    cluster_id: str
    tag: str
    is_current: bool
    urls: list[str]


class Following:
    def __init__(self, http: httpx.AsyncClient, nodes: Nodes, given: list[str], is_on: bool) -> None:
        self._http, self._nodes, self._given, self._is_on = http, nodes, given, is_on
        self.task: asyncio.Task[None] | None = None
        self._timer: asyncio.TimerHandle | None = None
        self._list: NodeList | None = None
        # The URLs that are known to be a node's own. Any other may be a proxy, and always stays.
        self._members = {node.url for node in nodes.all if node.url not in given}
        self._is_outdated = False
        self._due_at = self._retry_at = math.inf
        self._confirmed_at = -math.inf
        self._pause_s = self._retry_pause_s = PAUSE_S

    def record_tag(self, tag: str | None) -> None:
        """Records the tag in a response. Nodes of earlier releases send none, and are never asked for their list."""
        if self._list and tag == self._list.tag:
            self._confirmed_at = monotonic()
        elif tag is not None:
            self._is_outdated = True
            self._schedule(monotonic() + self._pause_s)

    def stop(self) -> None:
        """Begins no further round. A running one is in `task`."""
        self._is_on = False
        if self._timer:
            self._timer.cancel()

    def _schedule(self, at: float) -> None:
        if self._is_on and self.task is None and at < self._due_at:
            if self._timer:
                self._timer.cancel()
            # The timer must not keep a dropped client alive.
            wake = weakref.WeakMethod(self._wake)
            self._due_at = at
            loop, context = asyncio.get_running_loop(), background_context()
            self._timer = loop.call_later(at - monotonic(), lambda: (it := wake()) and it(), context=context)

    def _wake(self) -> None:
        due_at, self._due_at = self._due_at, math.inf
        next_at = min(self._confirmed_at + QUIET_S, self._retry_at)
        if self._is_outdated or next_at <= due_at:
            self._is_outdated = False
            self.task = asyncio.create_task(self._run(due_at))
        else:
            self._schedule(next_at)

    async def _run(self, due_at: float) -> None:
        try:
            await self._ask(due_at)
        finally:
            self.task = None
        now = monotonic()
        if self._is_outdated:
            self._schedule(now + self._pause_s)
        elif self._members or not self._list:
            self._schedule(max(now + self._pause_s, min(now + QUIET_S, self._retry_at)))

    async def _ask(self, due_at: float) -> None:
        newest = await self._current_list()
        is_changed = newest is not None and (self._list is None or newest.tag != self._list.tag)
        self._pause_s = PAUSE_S if newest else min(2 * self._pause_s, QUIET_S / 2)
        self._list = listed = newest or self._list
        if listed is None:
            return
        addresses = set(map(_address, listed.urls))
        self._members.update(node.url for node in self._nodes.all if _address(node.url) in addresses)
        if not self._members:
            return
        if is_changed or not newest or self._retry_at <= due_at:
            self._retry_pause_s = PAUSE_S if is_changed else min(2 * self._retry_pause_s, RETRY_PAUSE_MAX_S)
            # A client that was given only https never sends its token unencrypted.
            schemes = ("https:", *(url[:5] for url in self._given if url.startswith("http:")))
            has_all = await self._add_reachable(url for url in listed.urls if url.startswith(schemes))
            self._retry_at = math.inf if has_all else monotonic() + self._retry_pause_s
        if not newest:
            # The caller has named these URLs, and the cluster may have returned to them.
            await self._add_reachable(self._given)
        elif addresses:
            # Somebody else may get the address of a node that has left.
            for node in [node for node in self._nodes.all if node.url in self._members]:
                if _address(node.url) not in addresses and self._nodes.remove(node) and node.url not in self._given:
                    self._members.remove(node.url)

    async def _current_list(self) -> NodeList | None:
        for node in dict.fromkeys([self._nodes.preferred, *self._nodes.all]):
            if (listed := await self._list_at(node.url)) and listed.is_current:
                return listed
        return None

    async def _add_reachable(self, urls: Iterable[str]) -> bool:
        """Adds each further node that answers as a member of the cluster. Returns whether all did."""

        async def add(url: str) -> bool:
            if await self._list_at(url) is None:
                return False
            self._nodes.all.append(Node(url))
            self._members.add(url)
            return True

        in_use = {_address(node.url) for node in self._nodes.all}
        return all(await asyncio.gather(*(add(url) for url in set(urls) if _address(url) not in in_use)))

    async def _list_at(self, url: str) -> NodeList | None:
        """Returns None if no node answers there. Once the cluster is known, no other cluster's list counts."""
        if not self._is_on or self._http.is_closed:
            return None
        with suppress(*NETWORK_ERRORS, httpx.InvalidURL, TimeoutError, ValueError, LookupError, TypeError):
            async with asyncio.timeout(ANSWER_S_MAX):
                body = (await self._http.get(f"{url}/v1/nodes", timeout=None, follow_redirects=False)).json()
            urls = [checked_url(str(node["url"])) for node in body["nodes"][:NODES_MAX]]
            if self._list is None or body["cluster_id"] == self._list.cluster_id:
                return NodeList(body["cluster_id"], body["tag"], body["current"], urls)
        return None


def _address(url: str) -> tuple[str, str, str]:
    """Treats `localhost` as 127.0.0.1, because people type the name while nodes advertise the address."""
    parts = urlsplit(url)
    host = parts.netloc.lower().removesuffix(":443" if parts.scheme == "https" else ":80")
    return parts.scheme, host.replace("localhost:", "127.0.0.1:") if parts.hostname == "localhost" else host, parts.path
