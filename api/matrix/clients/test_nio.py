"""matrix-nio against the nodes that checks/matrix-clients has started. Ada and Bob use different nodes.

The tests of a conversation run twice: in a plain room and in an encrypted one.
"""

import asyncio
import io
from contextlib import AsyncExitStack

import aiohttp
import nio
import pytest
from nio.crypto import decrypt_attachment
from nio.store import SqliteMemoryStore

from people import CLIENT, User, related, text

from local_nodes import WAIT_S
from support import URLS, Cluster, long, unique

pytestmark = pytest.mark.anyio

PASSWORD = "correct horse"
# By default nio repeats failed requests, which would hide them.
CONFIG = nio.AsyncClientConfig(max_timeouts=0, max_limit_exceeded=0, store=SqliteMemoryStore)
# No test sends more events than this between two syncs, so no timeline has a gap.
FILTER = {"room": {"timeline": {"limit": 50}}}

only_encrypted = pytest.mark.parametrize("encrypted", [True], ids=["encrypted"])


async def ok(call):
    """Returns the answer. nio returns an error for a refusal, and for an answer that does not fit its schema."""
    answer = await call
    assert not isinstance(answer, nio.ErrorResponse), answer
    return answer


def message_ids(events):
    return [event.event_id for event in events if isinstance(event, nio.RoomMessageText)]


class Client(nio.AsyncClient):
    """Records the timeline events and to-device messages of its syncs."""

    def __init__(self, url, user=""):
        super().__init__(url, user, config=CONFIG)
        self.events, self.inbox, self.fallback = [], [], None

    async def send(self, *arguments, **options):
        """Repeats a request at the node `fallback` if its connection fails, as a proxy does."""
        if self.fallback in (None, self.homeserver):
            return await super().send(*arguments, **options)
        try:
            response = await super().send(*arguments, **options)
            await response.read()
        except aiohttp.ClientError:
            self.homeserver = self.fallback
            return await super().send(*arguments, **options)
        return response

    async def update_keys(self):
        """Does what `sync_forever` does between two syncs."""
        if self.should_upload_keys:
            await ok(self.keys_upload())
        if self.should_query_keys:
            await ok(self.keys_query())
        for message in list(self.outgoing_to_device_messages):
            await ok(self.to_device(message))

    async def sync_until(self, condition):
        async with asyncio.timeout(WAIT_S):
            while not (value := condition()):
                # The poll outlasts the time limit, so a poll that is not woken fails the test.
                answer = await ok(self.sync(2 * WAIT_S * 1000, FILTER))
                self.events += [event for room in answer.rooms.join.values() for event in room.timeline.events]
                self.inbox += answer.to_device_events
                await self.update_keys()
        return value

    async def receive(self, event_id):
        return await self.sync_until(lambda: next((event for event in self.events if event.event_id == event_id), None))

    async def receive_to_device(self, kind):
        return await self.sync_until(lambda: next((event for event in self.inbox if isinstance(event, kind)), None))

    async def post(self, room, content, event_type="m.room.message"):
        return (await ok(self.room_send(room, event_type, content, ignore_unverified_devices=True))).event_id

    def devices_of(self, user_id):
        return {device.id for device in self.device_store.active_user_devices(user_id)}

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


@pytest.fixture(params=[pytest.param(False, marks=long), True], ids=["plain", "encrypted"])
def encrypted(request):
    return request.param


@pytest.fixture
async def pair(connect, cluster, encrypted):
    """Ada, Bob and their private room. Neither uses the leader."""
    leader = cluster.leader()
    ada, bob = (connect(url) for url in URLS if url != leader)
    for client, name in (ada, "ada"), (bob, "bob"):
        await ok(client.register(unique(name), PASSWORD))
        await client.update_keys()
    state = [nio.EnableEncryptionBuilder().as_dict()] if encrypted else []
    preset = nio.RoomPreset.private_chat
    room = (
        await ok(ada.room_create(name="Tea house", invite=[bob.user_id], preset=preset, initial_state=state))
    ).room_id
    invitation = await bob.sync_until(lambda: bob.invited_rooms.get(room))
    assert (invitation.name, invitation.inviter) == ("Tea house", ada.user_id)
    await ok(bob.join(room))
    for client in (ada, bob):
        await client.sync_until(lambda client=client: room in client.rooms and client.rooms[room].joined_count == 2)
    return ada, bob, room


async def add_device(connect, owner, room, other):
    """Signs in once more as `owner`, and returns the new device when it and `other` know each other."""
    device = connect(other.homeserver, owner.user_id)
    await ok(device.login(PASSWORD))
    await device.sync_until(lambda: room in device.rooms and other.device_id in device.devices_of(other.user_id))
    await other.sync_until(lambda: device.device_id in other.devices_of(owner.user_id))
    return device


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


async def test_a_message_and_its_edit_reaction_and_thread_arrive_as_sent(pair, encrypted):
    ada, bob, room = pair
    first = await ada.post(room, text("Is the Longjing in?"))
    message = await bob.receive(first)
    assert (message.sender, message.body, message.decrypted) == (ada.user_id, "Is the Longjing in?", encrypted)
    stored = User(bob.user_id, bob.access_token).get(f"{CLIENT}/rooms/{room}/event/{first}")
    assert ("Longjing" in str(stored)) != encrypted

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


async def test_an_upload_is_downloaded_from_another_node(pair, encrypted):
    ada, bob, room = pair
    upload, keys = await ada.upload(io.BytesIO(b"hello file"), "text/plain", "tea.txt", encrypted, filesize=10)
    assert isinstance(upload, nio.UploadResponse), upload
    link = {"url": upload.content_uri}
    content = {"msgtype": "m.file", "body": "tea.txt"} | ({"file": keys | link} if encrypted else link)
    message = await bob.receive(await ada.post(room, content))
    file = await ok(bob.download(message.url))
    if encrypted:
        assert decrypt_attachment(file.body, message.key["k"], message.hashes["sha256"], message.iv) == b"hello file"
    else:
        assert (file.body, file.content_type, file.filename) == (b"hello file", "text/plain", "tea.txt")


@only_encrypted
async def test_a_device_gets_room_keys_from_its_sign_in_until_its_deletion(pair, connect):
    ada, bob, room = pair
    old = await ada.post(room, text("Before the phone."))
    phone = await add_device(connect, bob, room, ada)
    assert isinstance(await phone.receive(old), nio.MegolmEvent)
    new = await ada.post(room, text("For both devices."))
    for device in (bob, phone):
        assert (await device.receive(new)).body == "For both devices."

    challenge = await ok(bob.delete_devices([phone.device_id]))
    assert challenge.flows == [{"stages": ["m.login.password"]}]
    identifier = {"type": "m.id.user", "user": bob.user_id}
    auth = {"type": "m.login.password", "identifier": identifier, "password": PASSWORD, "session": challenge.session}
    assert isinstance(await bob.delete_devices([phone.device_id], auth), nio.DeleteDevicesResponse)
    assert [device.id for device in (await ok(bob.devices())).devices] == [bob.device_id]
    assert (await phone.whoami()).status_code == "M_UNKNOWN_TOKEN"
    await ada.sync_until(lambda: ada.devices_of(bob.user_id) == {bob.device_id})


@only_encrypted
async def test_two_devices_verify_each_other_with_emoji(pair):
    ada, bob, _ = pair
    await ok(ada.start_key_verification(ada.device_store[bob.user_id][bob.device_id]))
    verification = (await bob.receive_to_device(nio.KeyVerificationStart)).transaction_id
    await ok(bob.accept_key_verification(verification))
    await ada.receive_to_device(nio.KeyVerificationAccept)
    for client in (bob, ada):
        await client.receive_to_device(nio.KeyVerificationKey)
    assert ada.key_verifications[verification].get_emoji() == bob.key_verifications[verification].get_emoji()
    for client in (ada, bob):
        await ok(client.confirm_short_auth_string(verification))
    for client, other in (ada, bob), (bob, ada):
        await client.receive_to_device(nio.KeyVerificationMac)
        assert client.device_store[other.user_id][other.device_id].verified


@long
async def test_no_call_fails_and_each_event_arrives_once_when_the_leader_is_killed(pair, cluster, encrypted):
    """Bob uses a follower. Ada uses the leader, and loses her sync and perhaps the answer to a write with it."""
    ada, bob, room = pair
    leader = next(url for url in URLS if url not in (ada.homeserver, bob.homeserver))
    ada.homeserver, ada.fallback = leader, ada.homeserver
    sent = {ada: [], bob: []}

    async def send(client):
        for _ in range(5):
            # Each encrypted message needs a new room key, so a lost to-device message would leave one unreadable.
            if encrypted:
                client.invalidate_outbound_session(room)
            sent[client].append(await client.post(room, text(unique("message"))))

    async def exchange():
        """Both clients send and sync at once, until each has received ten more messages."""
        count = len(sent[ada]) + len(sent[bob]) + 10
        async with asyncio.TaskGroup() as calls:
            for client in sent:
                calls.create_task(client.sync_until(lambda client=client: len(message_ids(client.events)) >= count))
                calls.create_task(send(client))

    await exchange()
    assert ada.homeserver == leader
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
        room_keys = [event.session_id for event in client.inbox]
        received = [event.session_id for event in client.events if event.decrypted and event.sender != client.user_id]
        assert room_keys == list(dict.fromkeys(received))
