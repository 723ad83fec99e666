"""Streaming messages and signals."""

import asyncio
import itertools
import json
import queue
import threading

import pytest
from quorate import QuorateError, StreamingTexts

from local_nodes import WAIT_S, until
from support import long


class Reader:
    """Follows the text of the one streaming message that a test writes."""

    def __init__(self, client):
        self._feed, self._texts, self.states = client.feed(deltas=True), StreamingTexts(), []
        next(self._feed)

    def wait_for(self, text):
        """Reads until the text is shown, and returns the event that completed it."""
        for event in self._feed:
            if (state := self._texts.apply(event)) is not None:
                self.states.append(state)
                if state == text:
                    return event

    def wait_for_end(self):
        return next(event for event in self._feed if event["data"].get("streaming") is False)["data"]["text"]


@pytest.fixture
def tokens():
    """A queue for `iter(tokens.get, None)`, which is silent until the test adds a token."""
    tokens = queue.SimpleQueue()
    yield tokens
    tokens.put(None)


@long
def test_a_stream_survives_the_leader_and_then_its_own_node(cluster, ada, bob, room, network, tokens, background):
    reader, text = Reader(bob), ""
    network.route(ada, cluster.follower())
    writing = background(room.stream, iter(tokens.get, None))

    def write(token):
        nonlocal text
        text += token
        tokens.put(token)
        return reader.wait_for(text)

    write("绿茶 ")
    cluster.kill(cluster.leader())
    write("needs ")
    cluster.repair()
    write("water ")
    cluster.kill(ada.node)
    write("at 80 °C.")
    tokens.put(None)
    assert writing.result()["text"] == reader.wait_for_end() == text
    assert all(text.startswith(state) for state in reader.states)


def test_the_writer_resends_what_the_node_lacks(bob, room, network, tokens, background):
    reader = Reader(bob)
    writing = background(room.stream, iter(tokens.get, None))
    tokens.put("绿茶")
    reader.wait_for("绿茶")
    # The next answer claims that the node has only a part of the second character.
    network.rewrite = ("/append", {"received": 4})
    until(lambda: any(sent.content == '{"offset":3,"text":"茶"}'.encode() for sent, _ in network.exchanges))
    tokens.put(None)
    assert writing.result()["text"] == "绿茶"


@pytest.mark.parametrize("is_async", [False, True])
def test_stop_ends_a_message_whose_iterator_is_silent(bob, room, background, is_async):
    resume, closed = threading.Event(), threading.Event()

    def blocking():
        try:
            yield "Green"
            resume.wait()
            yield " tea"
        finally:
            closed.set()

    async def asynchronous():
        try:
            yield "Green"
            await asyncio.Event().wait()
        finally:
            closed.set()

    reader, iterator = Reader(bob), asynchronous() if is_async else blocking()
    writing = background(room.stream, iterator)
    bob.room(room.name).stop(reader.wait_for("Green")["data"]["seq"])
    message = writing.result(WAIT_S)
    assert (message["text"], message["streaming"]) == ("Green", False)
    resume.set()
    assert closed.wait(WAIT_S)


def test_an_endless_iterator_is_cut_between_characters(room):
    assert room.stream(itertools.repeat("茶" * 1000))["text"] == "茶" * (65_536 // 3)


def test_surrogates_are_joined_and_none_is_skipped(room):
    tokens = ["a", "\ud83c", None, "", "\udf75", "b", "\udf75", "\ud83c", "c", "\ud83c\udf75", None, "\ud83c"]
    assert room.stream(tokens)["text"] == "a🍵b\ufffd\ufffdc🍵\ufffd"
    assert room.message(room.send("\ud83c\udf75")["seq"])["text"] == "🍵"
    with pytest.raises(ValueError, match="half of a surrogate pair"):
        room.send("\ud83c")


def test_other_types_are_refused(room):
    with pytest.raises(TypeError, match="iterable of str, not NoneType"):
        room.stream(None)
    assert not room.messages()["messages"]
    for token in (b"tea", 0, {"text": "tea"}):
        with pytest.raises(TypeError, match=f"str or None, not {type(token).__name__}"):
            room.stream([token], client_id="answer")


def test_a_failed_answer_stays_unfinished_and_its_repeat_is_not_mixed_with_it(bob, room, network, tokens, background):
    reader = Reader(bob)

    def failing():
        yield "Black"
        reader.wait_for("Black")
        raise OSError("the model is away")

    with pytest.raises(OSError, match="away"):
        room.stream(failing(), client_id="answer")
    assert room.message(1)["streaming"]
    network.exchanges.clear()
    tokens.put("Green tea")
    writing = background(room.stream, iter(tokens.get, None), client_id="answer")
    until(lambda: len(network.answers("/append")) >= 2)
    tokens.put(None)
    assert writing.result(WAIT_S)["text"] == reader.wait_for_end() == "Green tea"
    assert {json.loads(sent.content)["text"] for sent, _ in network.exchanges if sent.url.path.endswith("/append")} == {
        ""
    }


def test_a_repeat_keeps_a_finished_answer(room):
    first, tokens = room.stream(["Green tea"], client_id="answer"), iter(["Black tea"])
    assert room.stream(tokens, client_id="answer") == first == room.message(1)
    assert list(tokens) == ["Black tea"]


@pytest.mark.parametrize("is_silent", [True, False])
def test_a_writer_returns_its_redacted_message(bob, room, tokens, background, is_silent):
    writing = background(bob.room(room.name).stream, iter(tokens.get, None))
    until(lambda: room.messages()["messages"])
    room.redact(1)
    if not is_silent:
        tokens.put(None)
    assert "redacted_at" in writing.result(WAIT_S)


@pytest.mark.parametrize("is_deleted", [False, True])
def test_a_writer_raises_when_it_is_removed_or_its_room_is_deleted(bob, room, tokens, background, is_deleted):
    writing = background(bob.room(room.name).stream, iter(tokens.get, None))
    until(lambda: room.messages()["messages"])
    room.delete() if is_deleted else room.remove_member(bob.me()["user"])
    with pytest.raises(QuorateError, match=r"not_found|not_a_member"):
        writing.result(WAIT_S)


def test_a_signal_reaches_a_feed(ada, room):
    feed = ada.feed(signals=True)
    next(feed)
    room.signal("cursor", {"line": 7}, to=ada.me()["user"])
    assert next(event for event in feed if event["event"] == "signal")["data"]["data"] == {"line": 7}


def test_texts_follow_the_rules_for_deltas_and_edits():
    texts = StreamingTexts()
    for event, data, expected in [
        ("delta", {"offset": 0, "text": "not streaming"}, None),
        ("message", {"text": "", "streaming": True}, ""),
        ("delta", {"offset": 0, "text": "茶"}, "茶"),
        ("delta", {"offset": 4, "text": "after a gap"}, None),
        ("delta", {"offset": 3, "text": "!"}, "茶!"),
        ("delta", {"offset": 0, "text": "茶"}, None),
        ("edit", {"text": "茶", "streaming": True}, None),
        ("edit", {"text": "T", "streaming": False}, "T"),
        ("delta", {"offset": 1, "text": "late"}, None),
        ("edit", {"text": "an ordinary edit"}, None),
    ]:
        assert texts.apply({"event": event, "data": {"room": "tea", "seq": 1, **data}}) == expected, (event, data)
