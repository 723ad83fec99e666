"""matrix-nio against the nodes that check-matrix-clients has started. Ada and Bob use different nodes."""

import asyncio
import io
from contextlib import AsyncExitStack

import nio
import pytest

from people import related, text

from support import URLS, WAIT_S, Cluster, unique

pytestmark = pytest.mark.anyio

PASSWORD = "correct horse"
# By default nio repeats failed requests, which would hide them.
NO_RETRIES = nio.AsyncClientConfig(max_timeouts=0, max_limit_exceeded=0)
# No test sends more events than this between two syncs, so no timeline has a gap.
FILTER = {"room": {"timeline": {"limit": 50}}}


async def ok(call):
    """Returns the answer. nio returns an error for a refusal, and for an answer that does not fit its schema."""
    answer = await call
    assert not isinstance(answer, nio.ErrorResponse), answer
    return answer


def message_ids(events):
    return [event.event_id for event in events if isinstance(event, nio.RoomMessageText)]


class Client(nio.AsyncClient):
    """Records the timeline events of its syncs."""

    def __init__(self, url, user=""):
        super().__init__(url, user, config=NO_RETRIES)
        self.events = []

    async def sync_until(self, condition):
        async with asyncio.timeout(WAIT_S):
            while not (value := condition()):
                # The poll outlasts the time limit, so a poll that is not woken fails the test.
                answer = await ok(self.sync(2 * WAIT_S * 1000, FILTER))
                self.events += [event for room in answer.rooms.join.values() for event in room.timeline.events]
        return value

    async def receive(self, event_id):
        return await self.sync_until(lambda: next((event for event in self.events if event.event_id == event_id), None))

    async def post(self, room, content, event_type="m.room.message"):
        return (await ok(self.room_send(room, event_type, content))).event_id

    async def history(self, room):
        """Returns all events, oldest first. Reads them in several pages."""
        events, start = [], self.next_batch
        while start:
            page = await ok(self.room_messages(room, start, limit=7))
            events, start = events + page.chunk, page.end
        return events[::-1]


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
async def connect():
    async with AsyncExitStack() as clients:

        def open_client(url, user=""):
            client = Client(url, user)
            clients.push_async_callback(client.close)
            return client

        yield open_client


@pytest.fixture
def cluster():
    cluster = Cluster()
    yield cluster
    cluster.repair()


@pytest.fixture
async def pair(connect, cluster):
    """Ada, Bob and their private room. Neither uses the leader."""
    leader = cluster.leader()
    ada, bob = (connect(url) for url in URLS if url != leader)
    await ok(ada.register(unique("ada"), PASSWORD))
    await ok(bob.register(unique("bob"), PASSWORD))
    created = await ok(ada.room_create(name="Tea house", invite=[bob.user_id], preset=nio.RoomPreset.private_chat))
    room = created.room_id
    invitation = await bob.sync_until(lambda: bob.invited_rooms.get(room))
    assert (invitation.name, invitation.inviter) == ("Tea house", ada.user_id)
    await ok(bob.join(room))
    for client in (ada, bob):
        await client.sync_until(lambda client=client: room in client.rooms and client.rooms[room].joined_count == 2)
    return ada, bob, room


async def test_a_user_signs_in_at_another_node_and_signs_out(connect):
    name = unique("ada")
    user_id = (await ok(connect(URLS[0]).register(name, PASSWORD))).user_id
    assert user_id == f"@{name}:localhost"

    ada = connect(URLS[1], user_id)
    assert (await ada.login("wrong horse")).status_code == "M_FORBIDDEN"
    session = await ok(ada.login(PASSWORD))
    assert (await ok(ada.whoami())).user_id == user_id
    assert (await ok(ada.sync(full_state=True))).rooms.join == {}

    await ok(ada.logout())
    ada.access_token = session.access_token
    assert (await ada.whoami()).status_code == "M_UNKNOWN_TOKEN"


async def test_a_message_and_its_edit_reaction_and_thread_arrive_as_sent(pair):
    ada, bob, room = pair
    first = await ada.post(room, text("Is the Longjing in?"))
    message = await bob.receive(first)
    assert (message.sender, message.body) == (ada.user_id, "Is the Longjing in?")

    edit = text("* Is it in?") | {"m.new_content": text("Is it in?")} | related("m.replace", first)
    assert (await bob.receive(await ada.post(room, edit))).source["content"] == edit
    reaction = await ada.receive(await bob.post(room, related("m.annotation", first, key="👍"), "m.reaction"))
    assert (reaction.reacts_to, reaction.key) == (first, "👍")
    reply = text("Yes.") | related("m.thread", first)
    assert (await ada.receive(await bob.post(room, reply))).source["content"] == reply

    history = await ada.history(room)
    assert isinstance(history[0], nio.RoomCreateEvent)
    assert [event.event_id for event in history] == [event.event_id for event in ada.events]


async def test_typing_receipts_and_display_names_reach_the_other_member(pair):
    ada, bob, room = pair
    await ok(ada.room_typing(room, True, timeout=WAIT_S * 1000))
    await bob.sync_until(lambda: bob.rooms[room].typing_users == [ada.user_id])
    await ok(ada.room_typing(room, False))
    await bob.sync_until(lambda: bob.rooms[room].typing_users == [])

    first = await ada.post(room, text("Is the Longjing in?"))
    await bob.receive(first)
    await ok(bob.update_receipt_marker(room, first))
    receipts = await ada.sync_until(lambda: ada.rooms[room].threaded_read_receipts.get(bob.user_id))
    assert receipts["main"].event_id == first
    await ok(bob.room_read_markers(room, first, first))
    await bob.sync_until(lambda: bob.rooms[room].fully_read_marker == first)

    await ok(ada.set_displayname("Ada"))
    await bob.sync_until(lambda: bob.rooms[room].user_name(ada.user_id) == "Ada")


async def test_a_redacted_message_loses_its_text(pair):
    ada, bob, room = pair
    first = await ada.post(room, text("Is the Longjing in?"))
    await bob.receive(first)
    redaction = await bob.receive((await ok(ada.room_redact(room, first, "wrong room"))).event_id)
    assert (redaction.redacts, redaction.reason) == (first, "wrong room")

    [redacted] = [event for event in await bob.history(room) if event.event_id == first]
    assert (redacted.source["content"], redacted.redacter, redacted.reason) == ({}, ada.user_id, "wrong room")


async def test_an_upload_is_downloaded_from_another_node(pair):
    ada, bob, _ = pair
    upload, _ = await ada.upload(io.BytesIO(b"hello file"), "text/plain", "tea.txt", filesize=10)
    assert isinstance(upload, nio.UploadResponse), upload
    file = await ok(bob.download(upload.content_uri))
    assert (file.body, file.content_type, file.filename) == (b"hello file", "text/plain", "tea.txt")


async def test_no_call_fails_and_each_event_arrives_once_when_the_leader_is_killed(pair, cluster):
    ada, bob, room = pair
    leader = next(url for url in URLS if url not in (ada.homeserver, bob.homeserver))
    sent = {ada: [], bob: []}

    async def send(client):
        for _ in range(5):
            sent[client].append(await client.post(room, text(unique("message"))))

    async def exchange():
        """Both clients send and sync at once, until each has received ten more messages."""
        count = len(sent[ada]) + len(sent[bob]) + 10
        async with asyncio.TaskGroup() as calls:
            for client in sent:
                calls.create_task(client.sync_until(lambda client=client: len(message_ids(client.events)) >= count))
                calls.create_task(send(client))

    await exchange()
    killed = asyncio.create_task(asyncio.to_thread(cluster.kill, leader))
    try:
        while not killed.done():
            await exchange()
    finally:
        await killed
    await exchange()

    # Any duplicate would arrive before this message.
    sent[ada].append(await ada.post(room, text("That is all.")))
    for client in sent:
        await client.receive(sent[ada][-1])
    order = message_ids(ada.events)
    assert sorted(order) == sorted(sent[ada] + sent[bob])
    assert len(set(order)) == len(order)
    for client, own in sent.items():
        assert message_ids(client.events) == order
        assert message_ids(await client.history(room)) == order
        assert [event_id for event_id in order if event_id in own] == own
