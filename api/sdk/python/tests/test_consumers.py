"""Consumer loops. Deliveries are invisible for ten minutes, and the tests move the client's clock."""

import asyncio
import threading

import pytest
from quorate import QuorateError, _consumer

from local_nodes import WAIT_S, until
from support import URLS, Clock, long, unique

VISIBILITY_MS = 600_000


@pytest.fixture
def group(ada, room):
    group = ada.group(unique("group"))
    group.set(events=["message"], room=room.name, visibility_ms=VISIBILITY_MS, attempts_max=2)
    return group


@pytest.fixture
def clock(monkeypatch):
    clock = Clock()
    monkeypatch.setattr(_consumer, "monotonic", clock)
    monkeypatch.setattr(_consumer, "EXTEND_AFTER", 50 / VISIBILITY_MS)
    return clock


def wait_for_extension(network):
    # The first extension may have begun earlier. The third shows that the second has ended.
    count = len(network.answers("/extend")) + 3
    until(lambda: len(network.answers("/extend")) >= count)


def test_a_failed_change_comes_again_in_order_and_then_is_dead(group, room, network):
    seen = []

    def handle(delivery):
        seen.append(text := delivery["data"]["text"])
        if text == "bad":
            raise StopIteration("line\nbreak " + "茶" * 200)
        if text == "last":
            group.stop()

    for text in ("first", "bad", "last"):
        room.send(text)
    network.lose = "/next"
    group.consume(handle)
    assert seen == ["first", "bad", "bad", "last"]
    assert (group.get()["pending"], group.get()["acked"]) == (0, 2)
    assert ["line" in letter["reason"] for letter in group.dead()] == [True]
    assert group.requeue()["requeued"] == 1


def test_a_long_job_is_extended_with_the_changes_behind_it(group, room, network, clock):
    seen = []

    def handle(delivery):
        if not seen:
            for _ in range(2):
                clock.ahead_s += VISIBILITY_MS / 1000 * 0.6
                wait_for_extension(network)
        seen.append((delivery["data"]["text"], delivery["attempt"]))
        group.stop()

    room.send("long")
    room.send("behind")
    group.consume(handle)
    assert seen == [("long", 1), ("behind", 1)]
    assert network.answers("/extend")[0].json() == {"late": []}


def test_changes_that_another_member_may_have_are_not_handled(group, room, network, clock):
    seen = []

    def handle(delivery):
        seen.append(delivery["data"]["text"])
        # This passes the limit of a job, so the extensions end.
        clock.ahead_s += _consumer.JOB_MAX_S + 1
        group.stop()

    room.send("too long")
    room.send("behind")
    group.consume(handle)
    assert seen == ["too long"]


def test_a_bot_handles_its_rooms_concurrently(ada, connect, new_key):
    bot, both = connect(new_key(bot=True)), threading.Barrier(2)
    group = bot.group(bot.me()["user"])
    group.set(events=["message"], visibility_ms=VISIBILITY_MS)
    for _ in range(2):
        room = ada.room(unique("room"))
        room.create(members=[bot.me()["user"]])
        room.send("hello")

    def handle(_):
        try:
            both.wait(WAIT_S)
        finally:
            group.stop()

    group.consume(handle)
    assert group.get()["acked"] == 2


def test_a_room_whose_backlog_fills_the_member_blocks_no_other(ada, room):
    group, quiet, seen = ada.group(unique("group")), ada.room(unique("room")), []
    quiet.create()
    group.set(events=["message"], visibility_ms=VISIBILITY_MS)
    room.send("busy 1")
    room.send("busy 2")

    def handle(delivery):
        seen.append(text := delivery["data"]["text"])
        if text == "busy 2":
            try:
                quiet.send("quiet")
                until(lambda: "quiet" in seen)
            finally:
                group.stop()

    group.consume(handle, held_max=2)
    assert seen == ["busy 1", "busy 2", "quiet"]


@pytest.mark.parametrize("fault", ["cut off", pytest.param("killed", marks=long)])
def test_a_loop_survives_its_node_and_ends_with_its_group(cluster, ada, group, room, network, background, fault):
    seen = []

    async def handle(delivery):
        if delivery["data"]["text"] == "after" and delivery["attempt"] == 1:
            raise asyncio.CancelledError
        seen.append(delivery["data"]["text"])

    network.route_to_leader(ada, cluster)
    consuming = background(group.consume, handle, held_max=1)
    room.send("before")
    until(lambda: seen)
    if fault == "killed":
        cluster.kill(ada.node)
    else:
        network.reachable = [url for url in URLS if url != ada.node]
    room.send("after")
    until(lambda: group.get()["acked"] == 2)
    assert seen == ["before", "after"]
    group.delete()
    with pytest.raises(QuorateError, match="not_found"):
        consuming.result(WAIT_S)
