"""The Matrix Rust SDK against the nodes that checks/matrix-rust-sdk has started. Each request goes to another node."""

import asyncio
import json
import socket
import threading
from urllib.parse import urlsplit

import matrix_sdk_python as sdk
import pytest
from balancer import balancer
from device import PASSWORD, UNREADABLE, Calls, Device, until

from people import CLIENT, User, ok

import support
from support import URLS, Cluster, unique

pytestmark = pytest.mark.anyio

# The SDK asks for 20 rooms at first, and then for more.
ROOMS = 25
# More than the 20 events that the SDK asks for in an open room.
GAP = 30


@pytest.fixture
def anyio_backend():
    return "asyncio"


@pytest.fixture
def proxy():
    with balancer() as proxy:
        yield proxy
    failed = [answer for answer in proxy.answers if not answer.is_success]
    print(*sorted({f"{it.request.method} {it.url.path} {it.status_code} {it.text}" for it in failed}), sep="\n")
    assert [it.url for it in failed if it.status_code in (400, 500)] == []


@pytest.fixture
async def sign_in(proxy, tmp_path):
    sdk._ffi.uniffi_set_event_loop(asyncio.get_running_loop())
    for url in URLS:
        await until(lambda url=url: User("", None, url).request("GET", f"{CLIENT}/login").is_success)
    devices = []

    async def sign_in(user, in_memory=False):
        devices.append(await Device.sign_in(proxy.url, user.name, None if in_memory else tmp_path / unique("device")))
        return devices[-1]

    yield sign_in
    states = [device.states.last["on_update"] for device in devices]
    for device in devices:
        await device.sync.stop()
    assert states == [(sdk.SyncServiceState.RUNNING,)] * len(devices)


@pytest.fixture(params=["healthy", "killed leader"])
def fail(request):
    """Gives a function that kills the leader, in the second run of a test. It restarts the node killed before."""
    cluster = Cluster()

    def kill_leader():
        if request.param != "healthy":
            cluster.repair()
            cluster.kill(leader := cluster.leader())
            # The kernel may close the port a moment after the process has exited.
            support.until(lambda: refuses_connections(leader))

    yield lambda: asyncio.to_thread(kill_leader)
    cluster.repair()


def refuses_connections(url):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", urlsplit(url).port)) != 0


def register(proxy, prefix):
    """Returns a user who acts with plain HTTP."""
    body = {"username": unique(prefix), "password": PASSWORD, "auth": {"type": "m.login.dummy"}}
    answer = ok(User("", None, proxy.url).request("POST", f"{CLIENT}/register", body))
    return User(body["username"], answer["access_token"], proxy.url)


def windows(proxy):
    bodies = [json.loads(it.request.content) for it in proxy.answers if it.url.path.endswith("/sync")]
    return {body["lists"]["all_rooms"]["ranges"][0][1] + 1 for body in bodies if body.get("lists")}


async def test_the_room_list_grows_and_follows_messages_invitations_and_kicks(proxy, sign_in, fail):
    ada, bob = register(proxy, "ada"), register(proxy, "bob")
    oldest = ada.v1.create_room()
    ok(ada.v1.set_title(oldest, "Oldest"))
    ada.add(oldest, bob)
    names = [f"Room {number}" for number in range(ROOMS)]
    for name in names:
        ok(ada.request("POST", f"{CLIENT}/createRoom", {"name": name}))
    phone = await sign_in(ada)
    await until(lambda: sorted(phone.room_names()), sorted([*names, "Oldest"]))
    assert windows(proxy) >= {20, ROOMS + 1}

    await fail()
    ok(bob.v1.send(oldest, "Anybody here?"))
    await until(lambda: phone.room_names()[0], "Oldest")
    chat = await phone.open(oldest.id)
    await until(chat.texts, ["Anybody here?"])
    await until(chat.unread, 1)
    await chat.timeline.mark_as_read(sdk.ReceiptType.READ)
    await until(chat.unread, 0)
    await chat.say("Yes.")
    assert [message["text"] for message in bob.messages(oldest)] == ["Anybody here?", "Yes."]
    typists = Calls()
    phone.handles.append(chat.room.subscribe_to_typing_notifications(typists))
    ok(bob.matrix.set_typing(oldest, True))
    await until(lambda: typists.last, {"call": ([bob.id],)})

    await phone.sync.stop()
    missed = [f"Message {number}" for number in range(GAP)]
    for text in missed:
        ok(bob.v1.send(oldest, text))
    await phone.sync.start()
    await until(lambda: chat.texts()[-1:], missed[-1:])
    await chat.scroll_to_start()
    await until(chat.texts, ["Anybody here?", "Yes.", *missed])

    await fail()
    for api in (bob.v1, bob.matrix):
        room, title = api.create_room(), unique("Tea house")
        ok(api.set_title(room, title))
        ok(api.invite(room, ada))
        await until(lambda title=title: title in phone.room_names())
        assert (await phone.client.get_room(room.id).inviter()).user_id == bob.id
        await (await phone.accept(room.id)).say("Thank you.")
        ok(api.kick(room, ada))
        await until(lambda title=title: title not in phone.room_names())


@pytest.mark.parametrize("in_memory", [False, True])
async def test_a_send_is_answered_before_the_echo_of_the_previous_one(proxy, sign_in, in_memory):
    ada = register(proxy, "ada")
    room = ada.matrix.create_room()
    chat = await (await sign_in(ada, in_memory)).open(room.id)
    synced, released = [], threading.Event()

    def hold_first_echo(answer):
        if b"room_subscriptions" in answer.request.content:
            events = answer.json().get("rooms", {}).get(room.id, {}).get("timeline", [])
            synced.extend(event["content"]["body"] for event in events if "body" in event["content"])
            if "one" in synced:
                released.wait(support.WAIT_S)

    proxy.before_answer = hold_first_echo
    ok(ada.matrix.send(room, "begin"))
    await until(lambda: (synced, chat.texts()), (["begin"], ["begin"]))
    await chat.say("one")
    await until(lambda: "one" in synced)
    await chat.say("two")
    released.set()
    ok(ada.matrix.send(room, "end"))
    await until(lambda: chat.texts()[-1:], ["end"])
    assert synced == ["begin", "one", "two", "end"]
    # The SDK moves a sent event to the end when its echo arrives. Its store in memory keeps the old places of the later
    # events (`RemoveItem` in `RelationalLinkedChunk`), so the next echo removes the wrong one. Synapse gets the same.
    assert chat.texts() == (["begin", "two", "two", "end"] if in_memory else synced)


async def encrypted_chat(ada, bob):
    room_id = await ada.create_encrypted_room(bob)
    chats = await ada.open(room_id), await bob.accept(room_id)
    await until(chats[0].room.joined_members_count, 2)
    return room_id, chats


async def test_a_new_device_reads_encrypted_messages_from_the_key_backup(proxy, sign_in, fail):
    users = register(proxy, "ada"), register(proxy, "bob")
    ada, bob = [await sign_in(user) for user in users]
    room_id, (adas, bobs) = await encrypted_chat(ada, bob)
    await until(bobs.room.display_name, users[0].name)
    await until(lambda: ada.client.get_dm_room(bob.id) is not None)

    await fail()
    texts = ["Is the Longjing in?", "Since Monday."]
    await adas.say(texts[0])
    await until(bobs.texts, texts[:1])
    await bobs.say(texts[1])
    await until(adas.texts, texts)
    stored = users[0].get(f"{CLIENT}/rooms/{room_id}/messages", dir="b", limit=2)["chunk"]
    assert [event["type"] for event in stored] == ["m.room.encrypted"] * 2

    await until(ada.encryption.verification_state, sdk.VerificationState.VERIFIED)
    recovery_key = await ada.encryption.enable_recovery(True, None, Calls())
    await until(lambda: users[0].get(f"{CLIENT}/room_keys/version")["count"], 2)
    await ada.sync.stop()

    await fail()
    tablet = await sign_in(users[0])
    await until(tablet.encryption.recovery_state, sdk.RecoveryState.INCOMPLETE)
    await until(tablet.encryption.verification_state, sdk.VerificationState.UNVERIFIED)
    tablets = await tablet.open(room_id)
    await until(tablets.texts, [UNREADABLE] * 2)
    await tablet.encryption.recover(recovery_key)
    await until(tablets.texts, texts)
    await until(tablet.encryption.verification_state, sdk.VerificationState.VERIFIED)

    # Bob must learn of the tablet, and the phone must get the keys that were sent while it was away.
    await tablets.say("A pound, please.")
    await until(bobs.texts, [*texts, "A pound, please."])
    await bobs.say("Gladly.")
    await ada.sync.start()
    for chat in (tablets, adas):
        await until(chat.texts, [*texts, "A pound, please.", "Gladly."])


async def test_two_devices_verify_each_other_with_emoji(proxy, sign_in, fail):
    user = register(proxy, "ada")
    phone, tablet = await sign_in(user), await sign_in(user)
    await until(phone.encryption.verification_state, sdk.VerificationState.VERIFIED)
    await until(tablet.encryption.verification_state, sdk.VerificationState.UNVERIFIED)
    await until(phone.encryption.is_last_device, False)
    old, new = [await device.client.get_session_verification_controller() for device in (phone, tablet)]
    at_old, at_new = Calls(), Calls()
    old.set_delegate(at_old)
    new.set_delegate(at_new)

    await new.request_device_verification()
    await until(lambda: "did_receive_verification_request" in at_old.last)
    await fail()
    await old.acknowledge_verification_request(user.id, at_old.last["did_receive_verification_request"][0].flow_id)
    await old.accept_verification_request()
    await until(lambda: "did_accept_verification_request" in at_new.last)
    await new.start_sas_verification()
    await until(lambda: all("did_receive_verification_data" in calls.last for calls in (at_old, at_new)))
    assert len({calls.last["did_receive_verification_data"][0].indices for calls in (at_old, at_new)}) == 1
    await old.approve_verification()
    await new.approve_verification()
    await until(tablet.encryption.verification_state, sdk.VerificationState.VERIFIED)
    # The phone shares the backup's key with a device that it has verified.
    await until(tablet.encryption.backup_state, sdk.BackupState.ENABLED)


async def test_a_notification_is_decrypted_while_the_app_does_not_sync(proxy, sign_in):
    ada, bob = [await sign_in(register(proxy, name)) for name in ("ada", "bob")]
    room_id, (adas, _) = await encrypted_chat(ada, bob)
    await bob.sync.stop()
    await adas.say("Is the Longjing in?")
    notifications = await bob.client.notification_client(sdk.NotificationProcessSetup.SINGLE_PROCESS(bob.sync))
    status = await notifications.get_notification(room_id, adas.messages()[-1].event_or_transaction_id.event_id)
    assert json.loads(status.item.raw_event)["content"]["body"] == "Is the Longjing in?"
    await bob.sync.start()
    await until(lambda: bob.states.last["on_update"], (sdk.SyncServiceState.RUNNING,))
