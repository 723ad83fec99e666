"""An ignored user is not told so, and reaches nothing but the devices' inboxes with room keys."""

from itertools import takewhile

import pytest

from devices import Device, one_time_keys
from people import CLIENT, ROOT, SERVER, SLIDING_SYNC, Room, User, ok

from support import long, unique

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
def test_another_member_shows_a_hidden_invitation_and_the_room_sees_no_change(ada, bob, api):
    room, cyd = bob.through(api).create_room(), User.create("cyd")
    bob.add(room, cyd)
    ok(bob.through(api).set_role(room, cyd, "moderator"))
    ignore(ada, bob)
    ok(bob.through(api).invite(room, ada))
    since, before = ada.sync()["next_batch"], (bob.events(room), bob.get(f"{room.v1}/invitations"))
    ok(cyd.through(api).invite(room, ada))
    assert ada.sync(since)["rooms"]["invite"].keys() == {room.id}
    assert invitations(ada) == ([cyd.name], [cyd.id])
    assert [it["event_id"] for it in bob.events(room)] == [it["event_id"] for it in before[0]]
    assert bob.get(f"{room.v1}/invitations") == before[1]
    ignore(ada, bob, cyd)
    assert invitations(ada) == ([], [])


@pytest.mark.parametrize("then", ["role", "withdrawal", "block"])
def test_an_invitation_of_two_members_behaves_as_that_of_the_second(ada, bob, then):
    room, cyd = bob.matrix.create_room(), User.create("cyd")
    bob.add(room, cyd)
    ok(bob.v1.set_role(room, cyd, "owner"))
    ignore(ada, bob)
    ok(bob.v1.invite(room, ada))
    ok(cyd.v1.set_role(room, ada, "moderator") if then == "role" else cyd.v1.invite(room, ada))
    since = ada.sync()["next_batch"]
    if then == "withdrawal":
        ok(bob.matrix.kick(room, ada))
        assert left(ada, since) == {room.id}
        return
    if then == "block":
        ok(ada.request("PUT", f"/v1/me/blocked/{bob.name}"))
    assert invitations(ada) == ([cyd.name], [cyd.id])


def test_a_deleted_hidden_room_comes_back_shown_if_the_ignoring_has_ended(ada, bob):
    room = bob.v1.create_room()
    ignore(ada, bob)
    with ada.stream("/v1/stream") as events:
        next(events)
        ok(add(bob, room, ada))
        ok(bob.request("DELETE", room.v1))
        ok(ada.request("PUT", "/v1/me/data/end", {"value": 1}))
        assert room.name not in str(list(takewhile(lambda it: it[0] != "data", events)))
    ignore(ada)
    [deletion] = [it["deletion"] for it in ROOT.get("/v1/deletions")["deletions"] if it["name"] == room.name]
    ok(ROOT.request("POST", f"/v1/deletions/{deletion}/undelete", {}))
    assert listed(ada) == {room.id}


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


def listed(user):
    """Returns the ids of the user's rooms, which every kind of list must agree on."""
    rooms = {f"!{it['id']}:{SERVER}" for it in user.get("/v1/rooms")["rooms"]}
    assert user.sync().get("rooms", {}).get("join", {}).keys() == rooms
    assert set(user.get(f"{CLIENT}/joined_rooms")["joined_rooms"]) == rooms
    lists = {"all": {"ranges": [[0, 9]], "timeline_limit": 1, "required_state": []}}
    assert ok(user.request("POST", SLIDING_SYNC, {"lists": lists})).get("rooms", {}).keys() == rooms
    return rooms


def add(user, room, other):
    return user.request("PUT", f"{room.v1}/members/{other.name}", {})


@pytest.mark.parametrize("way", ["opened", "named", "group chat", "group", "added"])
def test_a_new_room_has_all_members_and_shows_only_after_the_ignoring(ada, bob, way):
    others = [ada.name, User.create("cyd").name] if way == "group chat" else [ada.name]
    request = {
        "opened": ("PUT", f"/v1/direct/{ada.name}"),
        "named": ("POST", "/v1/rooms", {"room": unique("room"), "kind": "direct", "members": others}),
        "group chat": ("PUT", "/v1/direct", {"users": others}),
        "group": ("POST", "/v1/rooms", {"room": unique("room"), "kind": "group", "members": others}),
        "added": ("POST", "/v1/rooms", {"room": unique("room"), "kind": "group"}),
    }[way]
    ignore(ada, bob)
    since = ada.sync()["next_batch"]
    with ada.stream("/v1/stream") as events:
        next(events)
        made = ok(bob.request(*request))
        room = Room(made["room"], f"!{made['id']}:{SERVER}")
        if way == "added":
            assert add(bob, room, ada).status_code == 201
        assert bob.roles(room).keys() == {bob.name, *others}
        assert bob.state(room)["m.room.member", ada.id]["membership"] == "join"
        ok(bob.request("POST", f"{room.v1}/messages", {"text": "Tea?", "mentions": [ada.name]}))
        ok(ada.request("PUT", "/v1/me/data/end", {"value": 1}))
        assert room.name not in str(list(takewhile(lambda it: it[0] != "data", events)))
        assert listed(ada) == set()
        answer = ada.sync(since)
        assert room.id not in str(answer)
        ignore(ada)
        ok(ada.request("PUT", "/v1/me/data/end", {"value": 2}))
        assert room.name in str(list(takewhile(lambda it: it[0] != "data", events)))
    assert listed(ada) == {room.id}
    assert "Tea?" in str(ada.sync(answer["next_batch"])["rooms"]["join"][room.id]["timeline"])
    assert ada.messages(room)[0]["text"] == "Tea?"


@pytest.mark.parametrize("way", ["mention", "addition", "invitation", "join", "join in Matrix", "own message"])
def test_a_hidden_group_shows_when_somebody_else_wants_the_user_there(ada, bob, way):
    room, cyd = bob.v1.create_room(), User.create("cyd")
    bob.add(room, cyd)
    ok(bob.v1.set_role(room, cyd, "moderator"))
    ignore(ada, bob)
    for _ in range(2):
        ok(add(bob, room, ada))
    cyd.say(room, "Tea?")
    assert listed(ada) == set()
    since = ada.sync()["next_batch"]
    actions = {
        "mention": lambda: cyd.request("POST", f"{room.v1}/messages", {"text": "Ada?", "mentions": [ada.name]}),
        "addition": lambda: add(cyd, room, ada),
        "invitation": lambda: cyd.v1.invite(room, ada),
        "join": lambda: ada.v1.join(room),
        "join in Matrix": lambda: ada.matrix.join(room),
        "own message": lambda: ada.matrix.send(room, "Yes"),
    }
    ok(actions[way]())
    assert listed(ada) == {room.id}
    assert "Tea?" in str(ada.sync(since)["rooms"]["join"][room.id]["timeline"])


@long
def test_a_flood_of_hidden_rooms_displaces_only_its_own(ada, bob):
    def create(owner):
        body = {"room": unique("room"), "kind": "group", "members": [ada.name]}
        return f"!{ok(owner.request('POST', '/v1/rooms', body))['id']}:{SERVER}"

    cyd = User.create("cyd")
    ignore(ada, bob, cyd)
    first, flood = create(cyd), [create(bob) for _ in range(1001)]
    ignore(ada)
    assert set(ada.get(f"{CLIENT}/joined_rooms")["joined_rooms"]) == {first, *flood[2:]}


def test_a_hidden_membership_tells_neither_of_its_end_nor_keeps_an_earlier_end_from_a_client(ada, bob):
    known, unknown = bob.v1.create_room(), bob.v1.create_room()
    bob.add(known, ada)
    ignore(ada, bob)
    since = ada.sync()["next_batch"]
    ok(ada.v1.leave(known))
    with ada.stream("/v1/stream") as events:
        next(events)
        for room in (known, unknown):
            ok(add(bob, room, ada))
        ok(bob.v1.kick(unknown, ada))
        ok(ada.request("PUT", "/v1/me/data/end", {"value": 1}))
        assert unknown.name not in str(list(takewhile(lambda it: it[0] != "data", events)))
    assert left(ada, since) == {known.id}
    assert left(ada) == listed(ada) == set()


def left(user, since=None):
    return set(user.sync(since).get("rooms", {}).get("leave", {}))


@apis
def test_a_removal_shows_only_if_the_client_knew_the_room(ada, bob, api):
    owner = bob.through(api)
    joined, earlier, never, later = (owner.create_room() for _ in range(4))
    bob.add(joined, ada)
    ok(owner.invite(earlier, ada))
    ignore(ada, bob)
    since = ada.sync()["next_batch"]
    ok(owner.invite(later, ada))
    ok(bob.matrix.kick(later, ada))
    for room in (joined, earlier, never):
        ok(owner.ban(room, ada))
    assert left(ada, since) == left(ada) == {joined.id, earlier.id}
    since = ada.sync()["next_batch"]
    ok(owner.unban(joined, ada))
    ok(owner.ban(joined, ada))
    assert left(ada, since) == set()


def test_the_deletion_of_a_room_with_a_hidden_invitation_does_not_show(ada, bob):
    ignore(ada, bob)
    room, since = bob.v1.create_room(), ada.sync()["next_batch"]
    ok(bob.v1.invite(room, ada))
    ok(bob.request("DELETE", room.v1))
    assert left(ada, since) == set()


def test_typing_is_left_out(ada, bob):
    room, cyd = ada.matrix.create_room(), User.create("cyd")
    ada.add(room, bob, cyd)
    ignore(ada, bob)
    since, typists = ada.sync()["next_batch"], []
    for user in (bob, cyd):
        ok(user.matrix.set_typing(room, True))
    while cyd.id not in typists:
        answer = ada.poll(since)
        since, events = answer["next_batch"], answer["rooms"]["join"][room.id]["ephemeral"]["events"]
        typists += [user for it in events if it["type"] == "m.typing" for user in it["content"]["user_ids"]]
    assert typists == [cyd.id]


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
