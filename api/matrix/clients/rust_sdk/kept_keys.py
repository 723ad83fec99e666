"""With the Matrix Rust SDK, neither ignoring nor another sender's flood makes later messages unreadable."""

import asyncio

import pytest
from device import until
from scenarios import anyio_backend, proxy, register, sign_in  # noqa: F401

from people import CLIENT, User, ok

from support import unique

# ruff: noqa: F811
pytestmark = pytest.mark.anyio

MORE_THAN_A_SHARE = 66


async def chat_of(ada, bob):
    """Returns both views of an encrypted direct chat, in which no key has been sent yet."""
    room_id = await ada.create_encrypted_room(bob)
    chats = await ada.open(room_id), await bob.accept(room_id)
    for chat in chats:
        await until(chat.room.joined_members_count, 2)
    return room_id, chats


@pytest.mark.parametrize("way", ["ignoring", "a block"])
async def test_messages_are_readable_when_it_has_ended(proxy, sign_in, way):
    users = register(proxy, "ada"), register(proxy, "bob")
    ada, bob = [await sign_in(user) for user in users]
    if way == "ignoring":
        room_id, (_, bobs) = await chat_of(ada, bob)
        await ada.client.ignore_user(bob.id)
    else:
        # A block refuses the messages of a direct chat.
        encryption = {"type": "m.room.encryption", "content": {"algorithm": "m.megolm.v1.aes-sha2"}}
        body = {"initial_state": [encryption], "invite": [bob.id]}
        room_id = ok(users[0].request("POST", f"{CLIENT}/createRoom", body))["room_id"]
        bobs = await bob.accept(room_id)
        await until(bobs.room.joined_members_count, 2)
        ok(users[0].request("PUT", f"/v1/me/blocked/{users[1].name}"))
    await until(ada.client.ignored_users, [bob.id])
    await bobs.say("Are you there?")

    await ada.client.unignore_user(bob.id)
    await until(ada.client.ignored_users, [])
    adas = await ada.open(room_id)
    await bobs.say("The Longjing is in.")
    await until(lambda: adas.texts()[-1:], ["The Longjing is in."])
    events = users[1].get(f"{CLIENT}/rooms/{room_id}/messages", dir="b", limit=2)["chunk"]
    assert len({event["content"]["session_id"] for event in events}) == 1, "the second message needs the first key"


def send_large(user, recipient, count):
    for _ in range(count):
        body = {"messages": {recipient: {"*": {"x": "x" * (63 << 10)}}}}
        ok(user.request("PUT", f"{CLIENT}/sendToDevice/org.example.note/{unique('t')}", body))


async def test_messages_are_readable_after_others_have_flooded_the_inbox(proxy, sign_in):
    users = register(proxy, "ada"), register(proxy, "bob")
    ada, bob = [await sign_in(user) for user in users]
    _, (adas, bobs) = await chat_of(ada, bob)
    await ada.sync.stop()
    # A sender who has used a little of their share must not lose more of it in a crowded inbox.
    send_large(users[1], ada.id, 2)
    strangers = [User.create("eve") for _ in range(5)]
    await asyncio.gather(*(asyncio.to_thread(send_large, it, ada.id, MORE_THAN_A_SHARE) for it in strangers))
    await bobs.say("Are you there?")

    await ada.sync.start()
    await bobs.say("The Longjing is in.")
    await until(adas.texts, ["Are you there?", "The Longjing is in."])
