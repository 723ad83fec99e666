"""What a client has in one process and on one event loop: its connections, and its state of the nodes."""

import asyncio
import os
import weakref
from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager, suppress
from typing import Any, TypeVar

import httpx

from ._following import Following
from ._leader import LeaderWatch, identify
from ._nodes import Node, Nodes

T = TypeVar("T")
Http = httpx.AsyncClient | Callable[[], httpx.AsyncClient]

# The time that a cancelled call gets to end what it has begun.
FINISH_S = 5.0
# The time that `close` gives a search for the leader. httpx warns if it is cancelled just as it begins to connect.
# The time has several steps, so that one pause of the process cannot use it up.
SEARCH_END_STEPS = 10
SEARCH_END_STEP_S = 0.01

# What this process has inherited. Closing it, even by garbage collection, could end connections of the parent.
_inherited: list[object] = []
# The tasks that close the connections of dropped clients. An event loop keeps only weak references to its tasks.
_closing: set[asyncio.Task[None]] = set()


class Resources:
    def __init__(self, nodes: Nodes, http: Http, follows_cluster: bool = True) -> None:
        self.has_callers_http = isinstance(http, httpx.AsyncClient)
        self.is_closed = False
        self._http, self._follows_cluster = http, follows_cluster
        self._given = [node.url for node in nodes.all]
        self._reset(nodes)

    def _reset(self, nodes: Nodes) -> None:
        self.http = self._http if isinstance(self._http, httpx.AsyncClient) else self._http()
        self.nodes = nodes
        self.following = Following(self.http, nodes, self._given, self._follows_cluster)
        self._watches: dict[tuple[Node, bool], LeaderWatch] = {}
        self._search: asyncio.Task[None] | None = None
        self._may_search = True
        self.open_feeds = 0
        self.finishing: set[asyncio.Task[Any]] = set()
        self._writers: dict[asyncio.Future[None], asyncio.Task[Any] | None] = {}
        self._pid = os.getpid()
        self._loop: asyncio.AbstractEventLoop | None = None

    def bind(self) -> None:
        """Prepares for a request on the running loop. After a fork, it replaces everything."""
        if self.is_closed:
            raise RuntimeError("the client is closed")
        if self._pid != os.getpid():
            if self._loop and self.has_callers_http:
                raise RuntimeError("`http` was used before this process forked: pass a function that creates it")
            _inherited.append(dict(vars(self)))
            self._reset(Nodes(node.url for node in self.nodes.all))
        if self._loop is None:
            self._loop = asyncio.get_running_loop()
            if not self.has_callers_http:
                weakref.finalize(self, _close_dropped, self._pid, self._loop, self.http).atexit = False
        # Connections belong to one loop. On another, httpx can fail after it has sent the request.
        if self._loop is not asyncio.get_running_loop():
            raise RuntimeError("this client was used on another event loop: create one client for each loop")

    def watch(self, leader: Node, is_long_poll: bool) -> LeaderWatch:
        if (leader, is_long_poll) not in self._watches:
            self._watches = {key: watch for key, watch in self._watches.items() if key[0] in self.nodes.all}
            self._watches[leader, is_long_poll] = LeaderWatch(self.http, leader, self.nodes.all, is_long_poll)
        return self._watches[leader, is_long_poll]

    def find_leader(self) -> None:
        """Searches for the leader's URL in the background, if that is due. `close` ends the search."""
        if self._may_search and (self._search is None or self._search.done()) and (nodes := self.nodes.begin_search()):
            self._search = asyncio.create_task(identify(self.http, nodes))

    async def stop_searching(self) -> None:
        """Begins no further search, and gives a running one time to connect. Only then may it be cancelled."""
        self._may_search = False
        self.following.stop()
        for _ in range(SEARCH_END_STEPS):
            if searches := self._searches():
                await asyncio.wait(searches, timeout=SEARCH_END_STEP_S)

    def _searches(self) -> list[asyncio.Task[None]]:
        """Returns the running searches for the leader and for new nodes."""
        return [task for task in (self._search, self.following.task) if task and not task.done()]

    def finish(self, work: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        """Starts work that goes on if its caller is cancelled. `close` waits for it."""
        task = asyncio.create_task(work)
        self.finishing.add(task)
        task.add_done_callback(self.finishing.discard)
        return task

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Makes `close` wait for the block if its task has been cancelled, but has not yet begun to `finish`."""
        self.bind()
        writers, ended = self._writers, asyncio.get_running_loop().create_future()
        writers[ended] = asyncio.current_task()
        try:
            yield
        finally:
            del writers[ended]
            ended.set_result(None)

    async def close(self, is_dropped: bool = False) -> None:
        """A dropped client leaves the caller's HTTP client open, because the caller may still use it."""
        is_ours = self._pid == os.getpid()
        cancelled = [ended for ended, task in self._writers.items() if task and task.cancelling()]
        try:
            if is_ours and (pending := [*self.finishing, *cancelled]):
                await asyncio.wait(pending, timeout=FINISH_S)
            if is_ours:
                await self.stop_searching()
        finally:
            self.is_closed = True
            if is_ours:
                self.following.stop()
            if is_ours and (searches := [task for task in self._searches() if task.cancel()]):
                await asyncio.wait(searches)
            if (is_ours or not self._loop) and not (is_dropped and self.has_callers_http):
                await self.http.aclose()


def _close_dropped(pid: int, loop: asyncio.AbstractEventLoop, http: httpx.AsyncClient) -> None:
    def close() -> None:
        _closing.add(task := loop.create_task(http.aclose()))
        task.add_done_callback(_closing.discard)

    if pid != os.getpid():
        _inherited.append((loop, http))
    elif not http.is_closed:
        # If the loop is closed, the garbage collector closes the sockets.
        with suppress(RuntimeError):
            loop.call_soon_threadsafe(close)
