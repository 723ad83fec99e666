"""An ignored user is not told so, and reaches nothing but the devices' inboxes with room keys."""

from itertools import takewhile

import pytest

from devices import Device, one_time_keys
from people import CLIENT, ROOT, User, ok

from support import unique

ENCRYPTED = "m.room.encrypted"
apis = pytest.mark.parametrize("api", ["v1", "matrix"])


def ignore(user, *others):
    content = {"ignored_users": {other.id: {} for other in others}}
    ok(user.request("PUT", f"{CLIENT}/user/{user.id}/account_data/m.ignored_user_list", content))


def invitations(user):
    """Returns the inviters that each API shows."""
    invited = user.sync().get("rooms", {}).get("invite", {}).values()
    in_matrix = [room["invite_state"]["events"][-1]["sender"] for room in invited]
    return [it["by"] for it in user.get("/v1/me/invitations")["invitations"]], in_matrix


def send_to(sender, device, kind, device_id=None):
    body = {"messages": {device.id: {device_id or device.device_id: {"kind": kind}}}}
    ok(sender.request("PUT", f"{CLIENT}/sendToDevice/{kind}/{unique('t')}", body))


@apis
def test_an_invitation_succeeds_and_shows_only_when_the_ignoring_ends(ada, bob, api):
    room = bob.through(api).create_room()
    ignore(ada, bob)
    ok(bob.through(api).invite(room, ada))
    assert bob.state(room)["m.room.member", ada.id]["membership"] == "invite"
    assert invitations(ada) == ([], [])
    since = ada.sync()["next_batch"]
    ignore(ada)
    assert ada.sync(since)["rooms"]["invite"].keys() == {room.id}
    assert invitations(ada) == ([bob.name], [bob.id])


@apis
def test_a_hidden_invitation_gives_way_to_that_of_another_member(ada, bob, api):
    room, cyd = bob.through(api).create_room(), User.create("cyd")
    bob.add(room, cyd)
    ok(bob.through(api).set_role(room, cyd, "moderator"))
    ignore(ada, bob)
    ok(bob.through(api).invite(room, ada))
    since = ada.sync()["next_batch"]
    ok(cyd.through(api).invite(room, ada))
    assert ada.sync(since)["rooms"]["invite"].keys() == {room.id}
    assert invitations(ada) == ([cyd.name], [cyd.id])


def test_the_list_of_blocks_marks_an_ignored_user_until_they_are_blocked(ada, bob):
    ignore(ada, bob)
    assert [it.get("ignored") for it in ada.get("/v1/me/blocked")["blocked"]] == [True]
    ok(ada.request("PUT", f"/v1/me/blocked/{bob.name}"))
    assert [it.get("ignored") for it in ada.get("/v1/me/blocked")["blocked"]] == [None]
    assert bob.v1.invite(bob.v1.create_room(), ada).status_code == 403


def test_the_feed_withdraws_an_earlier_invitation_and_names_no_later_one(ada, bob):
    earlier, later = bob.v1.create_room(), bob.v1.create_room()
    ok(bob.v1.invite(earlier, ada))
    with ada.stream("/v1/stream") as events:
        next(events)
        ignore(ada, bob)
        ok(bob.v1.invite(later, ada))
        ok(bob.request("DELETE", f"{later.v1}/invitations/{ada.name}"))
        ignore(ada)
        ok(ada.request("PUT", "/v1/me/data/end", {"value": 1}))
        told = [data for kind, data in takewhile(lambda it: it[0] != "data", events) if kind == "invitation"]
    assert [(it["room"], it["invited"]) for it in told] == [(earlier.name, False), (earlier.name, True)]


def test_a_new_account_with_the_ignored_name_is_not_told_either(ada, bob):
    ignore(ada, bob)
    ok(ROOT.request("DELETE", f"/v1/users/{bob.name}"))
    ok(ROOT.request("POST", "/v1/users", {"user": bob.name}))
    again = User(bob.name, ok(ROOT.request("POST", f"/v1/users/{bob.name}/sessions", {}))["token"])
    ok(again.request("POST", f"{CLIENT}/createRoom", {"invite": [ada.id]}))
    assert invitations(ada) == ([], [])


def test_calls_in_a_direct_chat_are_accepted_and_neither_show_nor_ring(ada, bob):
    opened = ok(bob.request("POST", f"{CLIENT}/createRoom", {"invite": [ada.id], "is_direct": True}))["room_id"]
    path, v1 = f"{CLIENT}/rooms/{opened}", f"/v1/rooms/matrix:{opened[1:].partition(':')[0]}"
    ok(ada.request("POST", f"{path}/join", {}))
    ignore(ada, bob)
    since, mention = ada.sync()["next_batch"], {"m.mentions": {"user_ids": [ada.id], "room": True}}
    for kind in ("m.call.invite", "m.rtc.notification", ENCRYPTED):
        ok(bob.request("PUT", f"{path}/send/{kind}/{unique('t')}", mention))
    call = ok(bob.request("POST", f"{v1}/calls", {"peer": "phone", "video": False}))
    assert not ada.get(f"{v1}/calls/{call['seq']}").get("ring_ms")
    joined = ada.sync(since).get("rooms", {}).get("join", {}).get(opened, {})
    assert joined.get("timeline", {}).get("events", []) == []
    assert ada.get(f"{CLIENT}/notifications")["notifications"] == []


@pytest.mark.parametrize("way", ["ignoring", "a block"])
def test_only_room_keys_reach_the_devices(way):
    ada, bob = Device.of_new_user("ada"), Device.of_new_user("bob")
    ada.upload_identity()
    ok(ada.upload(one_time_keys=one_time_keys("a")))
    if way == "ignoring":
        ignore(ada, bob)
    else:
        ok(ada.request("PUT", f"/v1/me/blocked/{bob.name}"))
    assert bob.keys_of(ada)["device_keys"].keys() == {ada.device_id}
    assert bob.claim(ada) == "a"
    for kind in (ENCRYPTED, "m.key.verification.request", "m.call.invite", "m.room_key.withheld"):
        send_to(bob, ada, kind)
    assert ada.inbox() == [{"kind": ENCRYPTED}, {"kind": "m.room_key.withheld"}]


def test_a_guest_sends_room_keys_to_a_known_device_of_a_hidden_user():
    ada, guest = Device.of_new_user("ada"), Device.of_new_user("guest")
    ok(ROOT.request("PATCH", f"/v1/users/{guest.name}", {"guest": True}))
    assert guest.keys_of(ada) == {"device_keys": {}}
    send_to(guest, ada, "org.example.note")
    send_to(guest, ada, ENCRYPTED, "*")
    assert ada.inbox() == []
    send_to(guest, ada, ENCRYPTED)
    assert ada.inbox() == [{"kind": ENCRYPTED}]
