"""Runs the caller's blocking code outside the event loop."""

import asyncio
import contextvars
import inspect
from collections.abc import AsyncGenerator, Awaitable, Callable, Generator, Iterable
from contextlib import closing, suppress
from functools import partial
from typing import Any, TypeVar, cast

from .runtime import Mailbox, callers_runtime, current_runtime

T = TypeVar("T")
_END: Any = object()


class Worker:
    """A thread that runs calls in order. Unlike an executor's, it lets the process exit while a call blocks."""

    def __init__(self) -> None:
        runtime = callers_runtime.get() or current_runtime()
        # Callers wait for each call, so this holds at most one call, a clean-up and the end.
        self._calls: Mailbox[Callable[[], object] | None] = runtime.mailbox()
        runtime.spawn(partial(contextvars.copy_context().run, self._run))

    def submit(self, call: Callable[[], object]) -> None:
        """Runs a call whose result and error nobody needs."""
        self._calls.put(call)

    async def run(self, call: Callable[[], T]) -> T:
        future: asyncio.Future[T] = asyncio.get_running_loop().create_future()
        self.submit(partial(_settle, future, call))
        return await future

    def close(self) -> None:
        self._calls.put(None)

    def _run(self) -> None:
        for call in iter(self._calls.get, None):
            with suppress(Exception):
                call()


def _settle(future: asyncio.Future[T], call: Callable[[], T]) -> None:
    if future.cancelled():
        return
    try:
        settle = partial(future.set_result, call())
    except BaseException as error:  # noqa: BLE001
        if isinstance(error, StopIteration) or not isinstance(error, Exception):
            # An asyncio future cannot carry StopIteration, and SystemExit would end the event loop.
            cause, error = error, RuntimeError(f"the call raised {error!r}")
            error.__cause__ = cause
        settle = partial(future.set_exception, error)
    future.get_loop().call_soon_threadsafe(lambda: future.cancelled() or settle())


async def call_in_thread(call: Callable[[], T]) -> T:
    with closing(Worker()) as worker:
        return await worker.run(call)


async def call_back(function: Callable[..., T | Awaitable[T]], *arguments: object) -> T:
    """Calls a function of the caller: on the event loop if it is `async`, and otherwise on a thread."""
    result: object
    if inspect.iscoroutinefunction(function):
        result = function(*arguments)
    else:
        result = await call_in_thread(partial(function, *arguments))
    return cast(T, await result if inspect.isawaitable(result) else result)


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
