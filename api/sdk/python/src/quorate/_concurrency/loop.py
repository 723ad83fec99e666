"""An event loop on a thread, on which blocking code runs coroutines."""

import asyncio
import os
import weakref
from _queue import Empty, SimpleQueue
from _thread import RLock
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterator
from contextlib import AbstractAsyncContextManager, contextmanager, suppress
from functools import partial
from typing import Any, TypeVar

from .._resources import FINISH_S, Resources
from .runtime import Greenlets, Mailbox, Threads, callers_runtime, current_runtime
from .threads import call_in_thread

T = TypeVar("T")
_END: Any = object()


class Loop:
    """Gives each process a thread, from its first call until this object is closed or garbage-collected."""

    def __init__(self, resources: Resources) -> None:
        self._resources = resources
        self._is_closed = False
        # By process id. A child keeps the loop of its parent, because closing it would disturb the parent's sockets.
        self._threads: dict[int, _LoopThread] = {}
        weakref.finalize(self, _stop_dropped, self._threads).atexit = False

    def run(self, start: Callable[[], Awaitable[T]]) -> T:
        """Awaits `start()` on the loop. An interrupt, such as ctrl-c, cancels it."""
        return self._thread().run(start)

    def iterate(self, items: AsyncIterator[T]) -> Generator[T, None, None]:
        """Reads one item at a time. The loop closes an unfinished async generator when it is garbage-collected."""
        pid = os.getpid()
        while (item := self.run(lambda: anext(items, _END))) is not _END:
            yield item
            if pid != os.getpid():
                raise RuntimeError("this iteration began before the process forked: begin a new one")

    @contextmanager
    def enter(self, manager: AbstractAsyncContextManager[T]) -> Iterator[T]:
        pid, value = os.getpid(), self.run(manager.__aenter__)

        def leave(error: BaseException | None) -> None:
            # A child that leaves the block must not release what its parent holds.
            if pid == os.getpid():
                self.run(lambda: manager.__aexit__(type(error) if error else None, error, None))

        try:
            yield value
        except BaseException:
            # The manager sees a cancellation, because KeyboardInterrupt or SystemExit would end the event loop.
            leave(asyncio.CancelledError())
            raise
        leave(None)

    def close(self) -> None:
        self._thread().close()
        self._is_closed = True

    def _thread(self) -> "_LoopThread":
        pid = os.getpid()
        return self._threads.get(pid) or self._threads.setdefault(pid, _LoopThread(self._resources, self._is_closed))


def _stop_dropped(threads: "dict[int, _LoopThread]") -> None:
    if thread := threads.get(os.getpid()):
        thread.stop(is_dropped=True)


class _LoopThread:
    def __init__(self, resources: Resources, is_closed: bool) -> None:
        self._resources, self._is_closed = resources, is_closed
        self._is_dropped = False
        self._closing = asyncio.Event()
        # The mutex keeps a call from being submitted after the loop has cancelled its last tasks.
        # It is reentrant, so that a signal handler can call the client. gevent does not patch this class.
        self._mutex = RLock()
        self._loop: asyncio.AbstractEventLoop | None = None
        self._join: Callable[[], None] = lambda: None

    def run(self, start: Callable[[], Awaitable[T]]) -> T:
        self._check_thread()
        runtime = current_runtime()
        done: Mailbox[asyncio.Task[T]] = runtime.mailbox()
        task: asyncio.Task[T]

        async def call() -> T:
            callers_runtime.set(runtime)
            return await start()

        def submit() -> None:
            nonlocal task
            task = asyncio.create_task(call())
            task.add_done_callback(done.put)

        with self._mutex:
            if self._is_closed:
                raise RuntimeError("the client is closed")
            loop = self._loop or self._start(runtime)
            loop.call_soon_threadsafe(submit)
        try:
            done.get()
        except BaseException:
            # The program may exit next, so give the call time to end its streaming message.
            with suppress(RuntimeError, Empty, asyncio.CancelledError):
                loop.call_soon_threadsafe(lambda: task.cancel())
                done.get(timeout=FINISH_S).exception()
            raise
        if task.cancelled():
            raise RuntimeError("the client was closed during the call")
        return task.result()

    def close(self) -> None:
        self._check_thread()
        with self._mutex:
            # The caller's HTTP client is closed even if this client has never used it.
            if not self._is_closed and not self._loop and self._resources.has_callers_http:
                self._start(current_runtime())
            self.stop(is_dropped=False)
        self._join()

    def stop(self, is_dropped: bool) -> None:
        """Does not wait, because the garbage collector may call it on any thread."""
        with self._mutex:
            if not self._is_closed:
                self._is_dropped, self._is_closed = is_dropped, True
            # A signal handler may have interrupted an earlier call before this step. The loop may also have ended.
            if self._loop:
                with suppress(RuntimeError):
                    self._loop.call_soon_threadsafe(self._closing.set)

    def _check_thread(self) -> None:
        if self._loop and asyncio._get_running_loop() is self._loop:
            raise RuntimeError("this code runs on the client's event loop, so it cannot call the blocking client")

    def _start(self, runtime: Threads) -> asyncio.AbstractEventLoop:
        # The thread creates the loop, because with gevent a loop belongs to the thread that has created it.
        created: SimpleQueue[asyncio.AbstractEventLoop | Exception] = SimpleQueue()
        self._join = runtime.start_thread(partial(self._serve, runtime, created))
        if isinstance(loop := created.get(), Exception):
            raise loop
        return loop

    def _serve(self, runtime: Threads, created: "SimpleQueue[asyncio.AbstractEventLoop | Exception]") -> None:
        runner = asyncio.Runner(loop_factory=partial(_GeventLoop, runtime) if isinstance(runtime, Greenlets) else None)
        try:
            self._loop = runner.get_loop()
        except Exception as error:  # noqa: BLE001
            created.put(error)
            return
        created.put(self._loop)
        with runner:
            try:
                runner.run(self._wait_and_clean_up())
            finally:
                # A signal handler may wait in `close` for this thread while the interrupted code holds the mutex.
                if not self._is_closed:
                    with self._mutex:
                        self._is_closed = True

    async def _wait_and_clean_up(self) -> None:
        await self._closing.wait()
        await self._resources.stop_searching()
        tasks = asyncio.all_tasks() - {asyncio.current_task()} - self._resources.finishing
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await self._resources.close(self._is_dropped)


class _GeventLoop(asyncio.SelectorEventLoop):
    """Has no default executor. Its threads would be greenlets of this thread, which hang the exit of the process."""

    def __init__(self, runtime: Greenlets) -> None:
        super().__init__(runtime.new_selector())

    def run_in_executor(self, executor: Any, func: Callable[..., T], *args: Any) -> asyncio.Future[T]:  # type: ignore[override]
        if executor is None:
            return self.create_task(call_in_thread(partial(func, *args)))
        return super().run_in_executor(executor, func, *args)
