"""An event loop on a thread, on which blocking code runs coroutines."""

import asyncio
import threading
from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterator
from concurrent.futures import CancelledError
from contextlib import AbstractAsyncContextManager, contextmanager
from typing import Any, TypeVar

T = TypeVar("T")
_END: Any = object()


class LoopThread:
    def __init__(self, clean_up: Callable[[], Awaitable[None]]) -> None:
        self._loop = asyncio.new_event_loop()
        self._closing = asyncio.Event()
        # The mutex keeps a call from being submitted after the loop has cancelled its last tasks.
        # It is reentrant, so that a signal handler can call the client.
        self._mutex = threading.RLock()
        self._is_closed = False
        self._thread = threading.Thread(target=self._serve, args=[clean_up], name="quorate", daemon=True)
        self._thread.start()

    def run(self, start: Callable[[], Awaitable[T]]) -> T:
        """Awaits `start()` on the loop. An interrupt, such as ctrl-c, cancels it."""

        async def call() -> T:
            return await start()

        self._check_thread()
        with self._mutex:
            if self._is_closed or not self._thread.is_alive():
                raise RuntimeError("the client is closed, or was created before this process forked")
            future = asyncio.run_coroutine_threadsafe(call(), self._loop)
        try:
            return future.result()
        except CancelledError:
            raise RuntimeError("the client was closed during the call") from None
        finally:
            future.cancel()

    def iterate(self, items: AsyncIterator[T]) -> Generator[T, None, None]:
        """Reads one item at a time. The loop closes an unfinished async generator when it is garbage-collected."""
        while (item := self.run(lambda: anext(items, _END))) is not _END:
            yield item

    @contextmanager
    def enter(self, manager: AbstractAsyncContextManager[T]) -> Iterator[T]:
        value = self.run(manager.__aenter__)
        try:
            yield value
        except BaseException:
            # The manager sees a cancellation, because KeyboardInterrupt or SystemExit would end the event loop.
            self.run(lambda: manager.__aexit__(asyncio.CancelledError, asyncio.CancelledError(), None))
            raise
        self.run(lambda: manager.__aexit__(None, None, None))

    def close(self) -> None:
        self._check_thread()
        with self._mutex:
            if not self._is_closed and self._thread.is_alive():
                self._loop.call_soon_threadsafe(self._closing.set)
            self._is_closed = True
        self._thread.join()

    def _check_thread(self) -> None:
        if threading.current_thread() is self._thread:
            raise RuntimeError("this code runs on the client's event loop, so it cannot call the blocking client")

    def _serve(self, clean_up: Callable[[], Awaitable[None]]) -> None:
        async def main() -> None:
            await self._closing.wait()
            tasks = asyncio.all_tasks() - {asyncio.current_task()}
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)
            await clean_up()

        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(main())
