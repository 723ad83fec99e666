"""Details on which clients rely: thread summaries, devices, and that strangers cannot disturb a node or a sync."""

import json
import time

from people import CLIENT, CLIENT_V1, User, ok, relation

from support import unique


def test_json_inside_strings_is_refused_before_it_is_expanded():
    # serde_json parses the value of this key again, each time with a new limit on the depth.
    value = "0"
    for _ in range(30):
        inner = json.dumps(value).replace("\\\\", "\\u005c").replace('\\"', "\\u0022")
        value = "[" * 120 + '{"$serde_json::private::RawValue":' + inner + "}" + "]" * 120
    response = User("nobody", None).request("POST", f"{CLIENT}/register", f'{{"auth":{value}}}'.encode())
    assert (response.status_code, response.json()["errcode"]) == (400, "M_NOT_JSON")


def test_a_ban_by_a_stranger_is_in_the_sync_until_the_room_is_forgotten():
    ada, eve = User.create("ada"), User.create("eve")
    room, since = eve.matrix.create_room(), ada.sync()["next_batch"]
    ok(eve.matrix.ban(room, ada))
    for answer in (ada.sync(since), ada.sync()):
        left = answer["rooms"]["leave"][room.id]
        assert [event["state_key"] for event in left["state"]["events"] + left["timeline"]["events"]] == [ada.id]
    ok(ada.request("POST", f"{room.matrix}/forget", {}))
    assert not ada.sync()["rooms"]["leave"]


def test_a_member_of_a_native_room_cannot_write_with_member_events():
    ada, eve = User.create("ada"), User.create("eve")
    room = ada.v1.create_room()
    ada.add(room, eve)
    renamed = eve.matrix.set_state(room, f"m.room.member/{eve.id}", {"membership": "join", "displayname": "Buy tea"})
    assert renamed.status_code == 403
    ok(eve.request("POST", f"{room.matrix}/leave", {"reason": "Buy tea"}))
    assert ada.last_event(room)["content"] == {"membership": "leave"}


def test_a_thread_has_the_reactions_of_its_replies_and_omits_redacted_last_replies():
    ada = User.create("ada")
    room = ada.matrix.create_room()
    root = ada.say(room, "Tea?")
    first, second = (ada.say(room, body, thread=root) for body in ("Yes", "No"))
    ok(ada.matrix.react(first, "👍"))
    ok(ada.matrix.redact(second))

    page = ada.get(f"{CLIENT_V1}/rooms/{room.id}/relations/{root.event_id}", recurse="true", dir="f")
    assert [relation(event)["rel_type"] for event in page["chunk"]] == ["m.thread", "m.annotation"]
    summary = ada.event(root)["unsigned"]["m.relations"]["m.thread"]
    assert (summary["count"], summary["latest_event"]["event_id"]) == (1, first.event_id)
    ok(ada.matrix.redact(first))
    assert ada.get(f"{CLIENT_V1}/rooms/{room.id}/threads")["chunk"] == []


def test_a_sync_holds_back_a_devices_own_reply_in_a_thread_and_its_redaction():
    """matrix-js-sdk reports such a send as failed if the sync brings the event before the answer."""
    ada = User.create("ada")
    room = ada.matrix.create_room()
    root, since = ada.say(room, "Tea?"), ada.sync()["next_batch"]
    for send in (lambda: ada.matrix.send(room, "Yes", root), lambda: ada.matrix.redact(root)):
        sent, began = ok(send()), time.monotonic()
        answer = ada.poll(since)
        assert time.monotonic() - began >= 0.25
        assert answer["rooms"]["join"][room.id]["timeline"]["events"][-1]["event_id"] == sent["event_id"]
        since = answer["next_batch"]


def test_a_mention_in_a_thread_is_counted_once():
    ada, bob = User.create("ada"), User.create("bob")
    room = ada.v1.create_room()
    ada.add(room, bob)
    root = bob.say(room, "Tea?")
    ok(ada.request("POST", f"{room.v1}/messages", {"text": "Yes", "thread": root.seq, "mentions": [bob.name]}))
    synced = bob.get(f"{CLIENT}/sync", filter={"room": {"timeline": {"unread_thread_notifications": True}}})
    counts = synced["rooms"]["join"][room.id]
    assert counts["unread_notifications"]["highlight_count"] == 0
    assert counts["unread_thread_notifications"][root.event_id]["highlight_count"] == 1


def test_signing_in_with_a_known_device_ends_only_that_devices_session():
    nobody, name = User("nobody", None), unique("ada")
    account = {"username": name, "user": name, "password": "correct horse battery"}

    def open_session(path, **body):
        return User(name, ok(nobody.request("POST", CLIENT + path, account | body))["access_token"])

    old = open_session("/register", device_id="PHONE", auth={"type": "m.login.dummy"})
    other, new = (open_session("/login", type="m.login.password", device_id=it) for it in ("DESK", "PHONE"))
    statuses = [user.request("GET", f"{CLIENT}/account/whoami").status_code for user in (old, other, new)]
    assert statuses == [401, 200, 200]
