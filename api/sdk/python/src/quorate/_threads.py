"""Runs the caller's blocking code outside the event loop."""

import asyncio
import contextvars
import threading
from collections.abc import AsyncGenerator, Callable, Generator, Iterable
from concurrent.futures import Future
from contextlib import closing
from queue import SimpleQueue
from typing import Any, TypeVar

T = TypeVar("T")
_END: Any = object()


class Worker:
    """A thread that runs calls in order. Unlike an executor's, it lets the process exit while a call blocks."""

    def __init__(self) -> None:
        # Callers wait for each call, so this holds at most one call, a clean-up and the end.
        self._calls: SimpleQueue[tuple[Callable[[], Any], Future[Any]] | None] = SimpleQueue()
        threading.Thread(target=contextvars.copy_context().run, args=[self._run], name="quorate", daemon=True).start()

    def submit(self, call: Callable[[], T]) -> Future[T]:
        future: Future[T] = Future()
        self._calls.put((call, future))
        return future

    async def run(self, call: Callable[[], T]) -> T:
        return await asyncio.wrap_future(self.submit(call))

    def close(self) -> None:
        self._calls.put(None)

    def _run(self) -> None:
        for call, future in iter(self._calls.get, None):
            if not future.set_running_or_notify_cancel():
                continue
            try:
                future.set_result(call())
            except BaseException as error:  # noqa: BLE001
                if isinstance(error, StopIteration) or not isinstance(error, Exception):
                    # An asyncio future cannot carry StopIteration, and SystemExit would end the event loop.
                    cause, error = error, RuntimeError(f"the call raised {error!r}")
                    error.__cause__ = cause
                future.set_exception(error)


async def iterate_in_thread(items: Iterable[T]) -> AsyncGenerator[T, None]:
    """Reads one item at a time. Closing does not wait for an item; the iterator is closed when that has come."""

    def generate() -> Generator[T, None, None]:
        yield from items

    iterator = generate()
    with closing(Worker()) as worker:
        try:
            while (item := await worker.run(lambda: next(iterator, _END))) is not _END:
                yield item
        finally:
            worker.submit(iterator.close)
