"""Streaming messages and locks whose task is cancelled."""

import asyncio
import signal
import threading

import anyio
import httpx
import pytest
from quorate import AsyncQuorate

from local_nodes import WAIT_S
from support import URLS, Network, unique


@pytest.fixture(scope="module")
def key(root):
    user = root.request("POST", "/v1/users", {"user": unique("user")})["user"]
    root.request("PATCH", f"/v1/users/{user}", {"role": "service"})
    return root.request("POST", f"/v1/users/{user}/keys", {"name": "test"})["token"]


@pytest.fixture
def room(connect, key):
    room = connect(key).room(unique("room"))
    room.create()
    return room


def async_client(key, **hooks):
    return AsyncQuorate(URLS, token=key, http=httpx.AsyncClient(transport=Network(), event_hooks=hooks))


def state(room):
    message = room.message(1)
    return message["text"], message["streaming"]


async def words(then):
    yield "Green"
    then()
    await asyncio.Event().wait()


@pytest.mark.parametrize(("client_id", "is_left_open"), [(None, False), ("answer", True)])
def test_a_cancelled_stream_is_finished_unless_a_repetition_can_complete_it(key, room, client_id, is_left_open):
    async def main():
        async with async_client(key) as client:
            task = asyncio.create_task(client.room(room.name).stream(words(lambda: task.cancel()), client_id=client_id))
            await asyncio.wait([task])
            assert task.cancelled()

    asyncio.run(main())
    assert room.message(1)["streaming"] == is_left_open
    assert room.stream(["Green tea"], client_id=client_id)["text"] == "Green tea"
    assert state(room) == ("Green tea" if is_left_open else "Green", False)


def test_close_waits_for_a_stream_that_was_just_cancelled(key, room):
    async def main():
        async with async_client(key) as client:
            written = asyncio.Event()
            task = asyncio.create_task(client.room(room.name).stream(words(written.set)))
            await written.wait()
            task.cancel()

    asyncio.run(main())
    assert state(room) == ("Green", False)


def test_a_scope_that_cancels_at_every_await_leaves_no_stream_and_no_lock(root, key, room):
    async def main():
        async with async_client(key) as client:
            with anyio.CancelScope() as scope:
                async with client.lock(room.name, ttl_ms=600_000):
                    await client.room(room.name).stream(words(scope.cancel))

    asyncio.run(main())
    assert state(room) == ("Green", False)
    with root.lock(room.name):
        pass


def test_a_stream_that_is_cancelled_before_it_knows_its_message_is_finished(key, room):
    async def main():
        async def cancel(response):
            if response.status_code == 201:
                task.cancel()
                await asyncio.sleep(0)

        async with async_client(key, response=[cancel]) as client:
            task = asyncio.create_task(client.room(room.name).stream(["Green"]))
            await asyncio.wait([task])

    asyncio.run(main())
    assert state(room) == ("", False)


def test_an_iterator_that_was_cancelled_itself_has_failed(key, room):
    async def main():
        async with async_client(key) as client:
            with pytest.raises(asyncio.CancelledError):
                await client.room(room.name).stream(words(lambda: asyncio.current_task().cancel()))

    asyncio.run(main())
    assert room.message(1)["streaming"]


@pytest.mark.parametrize(("client_id", "is_left_open"), [(None, False), ("answer", True)])
def test_ctrl_c_leaves_only_what_a_restart_completes(room, client_id, is_left_open):
    interrupted = threading.Event()

    def tokens():
        yield "Green"
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        interrupted.wait(WAIT_S)

    # A shell makes its background jobs ignore SIGINT.
    before = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    with pytest.raises(KeyboardInterrupt):
        room.stream(tokens(), client_id=client_id)
    signal.signal(signal.SIGUSR1, before)
    interrupted.set()
    assert room.message(1)["streaming"] == is_left_open
    assert room.stream(["Green tea"], client_id=client_id)["text"] == "Green tea"


@pytest.mark.parametrize(("client_id", "is_left_open"), [(None, False), ("answer", True)])
def test_a_cancelled_consumer_leaves_only_what_the_next_delivery_completes(key, room, client_id, is_left_open):
    async def main():
        async with async_client(key) as client:

            async def answer(_):
                await client.room(room.name).stream(words(consuming.cancel), client_id=client_id)

            group = client.group(unique("group"))
            await group.set(room=room.name, events=["message"])
            room.send("Which tea?")
            consuming = asyncio.create_task(group.consume(answer))
            await asyncio.wait([consuming])

    asyncio.run(main())
    assert room.message(2)["streaming"] == is_left_open
