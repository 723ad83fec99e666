"""How blocking code waits and runs concurrently: with threads, or with greenlets if gevent has patched the process.

The event loop always gets a thread of the operating system. asyncio keeps one running loop for each such thread. In a
greenlet, the loop would keep a second client from starting, and Django would take all other greenlets for async code.
"""

import sys
import threading
from _queue import Empty, SimpleQueue
from collections import deque
from collections.abc import Callable
from contextlib import closing
from contextvars import Context, ContextVar
from importlib import import_module
from typing import Any, Generic, Protocol, TypeVar

T = TypeVar("T")


class Mailbox(Protocol[T]):
    """A queue with one reader. Any thread may put an item, and never waits."""

    def put(self, item: T, /) -> None: ...

    def get(self, *, timeout: float | None = None) -> T:
        """Raises `queue.Empty` after the time-out."""


class Threads:
    def mailbox(self) -> Mailbox[Any]:
        return SimpleQueue()

    def spawn(self, run: Callable[[], None]) -> None:
        """Runs blocking code of the caller. Any thread may call this."""
        self.start_thread(run)

    def start_thread(self, run: Callable[[], None]) -> Callable[[], None]:
        """Starts a thread of the operating system. Returns a function that waits for its end."""
        thread = threading.Thread(target=run, name="quorate", daemon=True)
        thread.start()
        return thread.join


class Greenlets(Threads):
    """The caller's code stays on the caller's thread, because a socket of gevent works on only one thread."""

    def __init__(self) -> None:
        self._gevent = import_module("gevent")
        self.new_selector = import_module("gevent.selectors").GeventSelector
        self._hub = self._gevent.get_hub()

    def mailbox(self) -> Mailbox[Any]:
        return _GreenletMailbox(self._hub)

    def spawn(self, run: Callable[[], None]) -> None:
        self._hub.loop.run_callback_threadsafe(self._gevent.spawn, run)

    def start_thread(self, run: Callable[[], None]) -> Callable[[], None]:
        start, new_lock = self._gevent.monkey.get_original("_thread", ["start_new_thread", "allocate_lock"])
        running, get_hub = new_lock(), self._gevent.get_hub

        def run_and_clean_up() -> None:
            try:
                run()
                # The thread's hub has open files.
                get_hub().destroy(destroy_loop=True)
            finally:
                running.release()

        def wait() -> None:
            with running:
                pass

        running.acquire()
        start(run_and_clean_up, ())
        return lambda: get_hub().threadpool.apply(wait)


class _GreenletMailbox(Generic[T]):
    def __init__(self, hub: Any) -> None:
        self._hub = hub
        self._items: deque[T] = deque()
        self._arrived: Any = None

    def put(self, item: T, /) -> None:
        self._items.append(item)
        self._hub.loop.run_callback_threadsafe(lambda: self._arrived and self._arrived.set())

    def get(self, *, timeout: float | None = None) -> T:
        # Without an active watcher, the hub takes a wait for another thread for a deadlock.
        with closing(self._hub.loop.async_()) as watcher:
            watcher.start(lambda: None)
            while not self._items:
                self._arrived = import_module("gevent.event").Event()
                if not self._arrived.wait(timeout):
                    raise Empty
        return self._items.popleft()


def current_runtime() -> Threads:
    # This is decided for each call, because a server may patch its workers after it has imported the program.
    monkey = sys.modules.get("gevent.monkey")
    return Greenlets() if monkey and any(map(monkey.is_module_patched, ("socket", "threading"))) else Threads()


callers_runtime: ContextVar[Threads | None] = ContextVar("callers_runtime", default=None)
"""In a task of the blocking client, the runtime of the code that waits for the task."""


def background_context() -> Context:
    """Returns a context for work that outlasts a call. The caller's own variables could keep a dropped client alive."""
    context = Context()
    context.run(callers_runtime.set, callers_runtime.get())
    return context
