"""Clients in processes that fork, and clients that nobody closes."""

import asyncio
import contextvars
import gc
import os
import signal
import threading
import traceback
from contextlib import suppress

import httpx
import pytest
from quorate import AsyncQuorate, Quorate

from local_nodes import WAIT_S, until
from support import ROOT_TOKEN, URLS, Network, unique

pytestmark = pytest.mark.filterwarnings("ignore:.*use of fork:DeprecationWarning")


def in_child(check):
    if (pid := os.fork()) == 0:
        try:
            check()
            os._exit(0)
        except BaseException:  # noqa: BLE001
            os.write(2, traceback.format_exc().encode())
            os._exit(1)
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 0


def new_http():
    return httpx.AsyncClient(transport=Network())


def open_files():
    """Returns the identities of the process's open files. Their numbers are used again."""
    files = set()
    for name in os.listdir("/dev/fd"):
        try:
            files.add((name, os.fstat(int(name)).st_ino))
        except OSError:
            continue
    return files


@pytest.mark.parametrize("http", [None, new_http])
def test_parent_and_child_use_a_client_and_its_rooms(new_key, http):
    with Quorate(URLS, token=new_key(role="service"), http=http) as client:
        room = client.room(unique("room"))
        in_child(room.create)
        changes = client.changes(client.position(), room=room.name, events=["message"])
        room.send("parent")
        assert next(changes)["data"]["text"] == "parent"

        def child():
            room.stream(["child"])
            in_child(lambda: room.send("grandchild"))
            with pytest.raises(RuntimeError, match="before the process forked"):
                next(changes)
            client.close()

        in_child(child)
        room.send("parent again")
        assert [message["text"] for message in room.history()] == ["parent", "child", "grandchild", "parent again"]
        assert next(changes)["data"]["seq"] == 2


def test_a_child_does_not_share_the_connections_of_the_callers_http():
    with Quorate(URLS, token=ROOT_TOKEN, http=new_http()) as client:
        in_child(client.me)
        client.me()

        def child():
            with pytest.raises(RuntimeError, match="pass a function"):
                client.me()
            client.close()

        in_child(child)
        assert client.me()


def test_a_child_that_leaves_the_block_of_a_lock_does_not_release_it(root):
    block = root.lock(unique("lock"))
    with block as lock:
        in_child(lambda: block.__exit__(None, None, None))
        root.guarded_by(lock).records(lock.name).put("tea", 1)


def test_an_async_client_gets_a_new_loop_in_a_child():
    client = AsyncQuorate(URLS, token=ROOT_TOKEN, http=new_http)
    with asyncio.Runner() as runner:
        runner.run(client.me())
        in_child(lambda: asyncio.run(client.me()))
        assert runner.run(client.me())
        runner.run(client.close())


def test_a_dropped_client_lives_as_long_as_its_rooms_and_feeds_and_then_leaves_nothing(new_key):
    key = new_key()
    threads, files, request = set(threading.enumerate()), open_files(), contextvars.ContextVar("request")

    def view():
        request.set(client := Quorate(URLS, token=key))
        return client.room(unique("room")), client.feed(client.position())

    room, feed = contextvars.copy_context().run(view)
    gc.collect()
    room.create()
    del room
    assert next(feed)
    del feed
    until(lambda: set(threading.enumerate()) <= threads and open_files() <= files)


def test_a_dropped_async_client_closes_its_connections():
    async def main():
        files = open_files()
        await AsyncQuorate(URLS, token=ROOT_TOKEN).me()
        await asyncio.to_thread(until, lambda: open_files() <= files)

    asyncio.run(main())


def test_only_close_closes_the_callers_http():
    threads = set(threading.enumerate())
    http = httpx.AsyncClient(transport=httpx.MockTransport(lambda _: httpx.Response(204)))
    Quorate(URLS, http=http).room("tea").delete()
    until(lambda: set(threading.enumerate()) <= threads)
    assert not http.is_closed
    Quorate(URLS, http=http).close()
    assert http.is_closed


@pytest.mark.parametrize("action", [lambda client: client.room("tea").delete(), Quorate.close], ids=["call", "close"])
def test_a_signal_handler_closes_a_client_that_is_waking_its_loop(action):
    def child():
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(WAIT_S)
        http = httpx.AsyncClient(transport=httpx.MockTransport(lambda _: httpx.Response(204)))
        client = Quorate(URLS, http=http)
        client.room("tea").delete()
        loop = client._loop._thread()._loop

        def wake_and_get_signal(callback):
            del loop.call_soon_threadsafe
            loop.call_soon_threadsafe(callback)
            signal.raise_signal(signal.SIGTERM)

        loop.call_soon_threadsafe = wake_and_get_signal
        signal.signal(signal.SIGTERM, lambda *_: client.close())
        with suppress(RuntimeError):
            action(client)
        assert http.is_closed

    in_child(child)
