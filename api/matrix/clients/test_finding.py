"""Search, the hierarchy of spaces, room summaries, reports, presence and calls."""

import pytest

from devices import FORBIDDEN, INVALID, NOT_FOUND, error_of
from people import APIS, CLIENT, CLIENT_V1, ROOT, SERVER, Room, User, ok, text

from local_nodes import until
from support import unique


def search(user, word, params=None, **criteria):
    # The Matrix API does not say whether the index has caught up.
    until(lambda: user.get("/v1/search", q=word)["complete"])
    body = {"search_categories": {"room_events": {"search_term": word, "order_by": "recent", **criteria}}}
    return ok(user.request("POST", f"{CLIENT}/search", body, **params or {}))["search_categories"]["room_events"]


def bodies(page):
    return [found["result"]["content"]["body"] for found in page["results"]]


def test_search_pages_through_both_kinds_of_room_and_obeys_the_filter(ada, bob):
    word, rooms = unique("tea").replace("-", ""), [ada.through(api).create_room() for api in APIS]
    for room in rooms:
        ada.add(room, bob)
    for number in range(5):
        ok([ada, bob][number // 3].through(APIS[number % 2]).send(rooms[number % 2], f"{word} {number}"))
    ok(ada.matrix.redact(ada.say(rooms[1], f"{word} redacted")))
    page = search(bob, word, filter={"limit": 2})
    pages = [bodies(page)]
    while "next_batch" in page:
        pages.append(bodies(page := search(bob, word, {"next_batch": page["next_batch"]}, filter={"limit": 2})))
    assert pages == [[f"{word} {number}" for number in numbers] for numbers in ([4, 3], [2, 1], [0])]
    assert bodies(search(bob, word, filter={"rooms": [rooms[1].id]})) == [f"{word} 3", f"{word} 1"]
    assert bodies(search(bob, word, filter={"senders": [bob.id]})) == [f"{word} 4", f"{word} 3"]

    limits = {"before_limit": 1, "after_limit": 1}
    context = search(bob, word, event_context=limits)["results"][2]["context"]
    around = [event["content"]["body"] for event in context["events_before"] + context["events_after"]]
    assert around == [f"{word} 0", f"{word} 4"]


@pytest.mark.parametrize("role", ["user", "admin"])
def test_search_shows_nothing_that_the_history_visibility_forbids(role, ada, bob):
    ok(ROOT.request("PATCH", f"/v1/users/{bob.name}", {"role": role}))
    word, room, foreign = unique("tea").replace("-", ""), ada.matrix.create_room("joined"), ada.v1.create_room()
    early = ada.say(room, f"{word} secret")
    assert search(bob, word) == {"count": 0, "highlights": [], "results": []}
    ada.add(room, bob)
    ok(ada.matrix.edit(early, f"{word} secret edit"))
    ada.say(room, f"{word} welcome", thread=early)
    for _ in range(2):
        ada.say(foreign, f"{word} secret")
    page = search(bob, word, event_context={"before_limit": 10}, filter={"limit": 2})
    assert bodies(page) == [f"{word} welcome"]
    assert "secret" not in str(page)

    other = ada.matrix.create_room()
    ada.add(other, bob)
    ada.say(other, f"{word} elsewhere")
    assert bodies(search(bob, word, filter={"rooms": [room.id]})) == [f"{word} welcome"]
    ok(ada.matrix.kick(room, bob))
    ada.say(room, f"{word} secret")
    page = search(bob, word, event_context={})
    assert f"{word} elsewhere" in bodies(page)
    assert "secret" not in str(page)


def create(user, name, join_rule="invite", is_space=False, **rule):
    state = [{"type": "m.room.join_rules", "content": {"join_rule": join_rule, **rule}}]
    body = {"name": name, "initial_state": state, "creation_content": {"type": "m.space"} if is_space else {}}
    return Room(name, ok(user.request("POST", f"{CLIENT}/createRoom", body))["room_id"])


def test_the_hierarchy_and_summaries_show_only_rooms_that_the_caller_may_enter(ada, bob):
    eve, space = User.create("eve"), create(ada, "space", "public", is_space=True)
    inner, hidden = create(ada, "inner", "public", is_space=True), create(ada, "hidden", is_space=True)
    restricted = create(ada, "restricted", "restricted", allow=[{"type": "m.room_membership", "room_id": space.id}])
    public, invited, behind, removed = (
        create(ada, name, "invite" if name == "invited" else "public")
        for name in ("public", "invited", "behind", "removed")
    )
    via = {"via": [SERVER]}
    for parent, child, content in [
        (space, restricted, via),
        (space, hidden, via),
        (space, invited, via),
        (space, inner, via | {"order": "a", "suggested": True}),
        (space, removed, {}),
        (space, Room("foreign", "!1:example.org"), via),
        (inner, space, via),
        (inner, public, via),
        (hidden, behind, via),
    ]:
        ok(ada.matrix.set_state(parent, f"m.space.child/{child.id}", content))
    ok(bob.matrix.join(space))
    ok(ada.matrix.invite(invited, bob))
    ok(ada.matrix.ban(public, eve))

    def names(user, **params):
        page = user.get(f"{CLIENT_V1}/rooms/{space.id}/hierarchy", **params)
        rest = names(user, **params | {"from": page["next_batch"]}) if "next_batch" in page else []
        return [room["name"] for room in page["rooms"]] + rest

    assert names(ada) == ["space", "inner", "public", "restricted", "hidden", "behind", "invited"]
    assert names(bob) == names(bob, limit=2) == ["space", "inner", "public", "restricted", "invited"]
    assert names(bob, max_depth=1) == ["space", "inner", "restricted", "invited"]
    assert names(bob, suggested_only="true") == ["space", "inner"]
    # Somebody outside the space sees only its listed rooms.
    outside = eve.get(f"{CLIENT_V1}/rooms/{space.id}/hierarchy")
    assert names(eve) == ["space"]
    assert inner.id not in str(outside)
    ok(ada.request("PUT", f"{CLIENT}/directory/list/room/{inner.id}", {"visibility": "public"}))
    assert names(eve) == ["space", "inner"]
    # An own space does not lead into one that only takes knocks.
    own, knock = create(eve, "own", is_space=True), create(ada, "knock", "knock", is_space=True)
    ok(ada.matrix.set_state(knock, f"m.space.child/{behind.id}", via))
    ok(eve.matrix.set_state(own, f"m.space.child/{knock.id}", via))
    through_own = eve.get(f"{CLIENT_V1}/rooms/{own.id}/hierarchy")
    assert [room["name"] for room in through_own["rooms"]] == ["own", "knock"]
    assert behind.id not in str(through_own)

    def summary(user, room):
        response = user.request("GET", f"{CLIENT_V1}/room_summary/{room.id}")
        return response.json()["membership"] if response.is_success else error_of(response)

    rooms = [space, invited, restricted, public, hidden]
    assert [summary(bob, room) for room in rooms] == ["join", "invite", "leave", "leave", NOT_FOUND]
    assert [summary(eve, room) for room in rooms] == ["leave", *[NOT_FOUND] * 4]
    assert error_of(bob.request("GET", f"{CLIENT_V1}/rooms/{hidden.id}/hierarchy")) == FORBIDDEN
    ok(ROOT.request("PATCH", f"/v1/users/{bob.name}", {"guest": True}))
    assert [summary(bob, room) for room in (space, restricted)] == ["join", NOT_FOUND]


@pytest.mark.parametrize("creator", APIS, ids=lambda api: f"{api} room")
def test_both_directories_list_the_same_rooms_whichever_api_changes_that(creator, ada, bob):
    room, title = ada.through(creator).create_room(), unique("title")
    ok(ada.v1.set_title(room, title))
    ok(ada.v1.set_open(room, True))

    def directories():
        published = ok(bob.request("POST", f"{CLIENT}/publicRooms", {"filter": {"generic_search_term": title}}))
        return [len(published["chunk"]), len(bob.get("/v1/rooms", public="true", q=title)["rooms"])]

    assert directories() == {"v1": [1, 1], "matrix": [0, 0]}[creator]
    for listed in (False, True):
        ok(ada.request("PATCH", room.v1, {"listed": listed}))
        assert directories() == [listed] * 2
    for visibility, listed in (("private", False), ("public", True)):
        ok(ada.request("PUT", f"{CLIENT}/directory/list/room/{room.id}", {"visibility": visibility}))
        assert directories() == [listed] * 2


def test_new_and_upgraded_matrix_rooms_have_random_ids(ada):
    first, second = ada.matrix.create_room(), ada.matrix.create_room()
    upgraded = ok(ada.request("POST", f"{first.matrix}/upgrade", {"new_version": "11"}))["replacement_room"]
    low, middle, high = sorted(int(room[1:].partition(":")[0]) for room in (first.id, second.id, upgraded))
    assert 2**52 <= low < middle - 1 < high - 2 < 2**53


@pytest.mark.parametrize("creator", APIS, ids=lambda api: f"{api} room")
def test_a_report_reaches_the_moderators_and_admins_of_v1(creator, ada, bob):
    room, eve = ada.through(creator).create_room(), User.create("eve")
    ada.add(room, bob, eve)
    first, second = eve.say(room, "Buy tea"), eve.say(room, "Buy more")
    ok(bob.request("POST", f"{room.matrix}/report/{first.event_id}", {"reason": "spam\nagain", "score": -100}))
    ok(bob.request("POST", f"{room.matrix}/report/{second.event_id}", {}))
    ok(ada.request("POST", f"{room.matrix}/report/{second.event_id}", {"reason": "茶" * 1000}))
    assert error_of(bob.request("POST", f"{room.matrix}/report/{ada.events(room)[0]['event_id']}", {})) == INVALID
    reports = ada.get(f"{room.v1}/reports")["reports"]
    expected = [(first.seq, "spam again"), (second.seq, ""), (second.seq, "茶" * 341)]
    assert sorted((report["seq"], report["reason"]) for report in reports) == expected
    assert bob.name not in str(reports)
    assert bob.name in str(ROOT.get("/v1/reports", limit=500))


def test_presence_reaches_direct_chats_at_other_nodes_but_not_blocked_users(ada, bob):
    eve, path = User.create("eve", node=1), f"{CLIENT}/presence/{ada.id}/status"
    for user in (bob, eve):
        direct = ok(user.request("PUT", f"/v1/direct/{ada.name}"))
        user.say(Room(direct["room"], f"!{direct['id']}:{SERVER}"), "Hello")
    ok(ada.request("PUT", f"/v1/me/blocked/{eve.name}"))
    away = {"presence": "unavailable", "status_msg": "At tea"}
    ok(ada.request("PUT", path, away))
    until(lambda: bob.get(path) == away)
    answer = bob.sync()
    assert {event["sender"]: event["content"] for event in answer["presence"]["events"]}[ada.id] == away
    assert bob.sync(answer["next_batch"])["presence"]["events"] == []
    assert eve.get(path) == {"presence": "offline"}
    assert "At tea" not in str(eve.sync())


@pytest.mark.parametrize("creator", APIS, ids=lambda api: f"{api} room")
def test_the_signals_of_a_call_reach_the_other_person_in_order(creator, ada, bob):
    if creator == "v1":
        direct = ok(ada.request("PUT", f"/v1/direct/{bob.name}"))
        room = Room(direct["room"], f"!{direct['id']}:{SERVER}")
    else:
        room = ada.matrix.create_room()
        ada.add(room, bob)
    ok(ada.matrix.send_event(room, "m.room.message", text("May I call?")))
    candidate = {"candidate": "candidate:1 1 udp 1 127.0.0.1 9 typ host", "sdpMid": "0", "sdpMLineIndex": 0}
    for sender, receiver, kind, fields in [
        (ada, bob, "invite", {"lifetime": 60_000, "offer": {"type": "offer", "sdp": "v=0\r\n" * 2000}}),
        (ada, bob, "candidates", {"candidates": [candidate]}),
        (bob, ada, "answer", {"answer": {"type": "answer", "sdp": "v=0\r\n"}}),
        (ada, bob, "select_answer", {"selected_party_id": bob.name}),
        (bob, ada, "hangup", {"reason": "user_hangup"}),
    ]:
        since = receiver.sync()["next_batch"]
        content = {"call_id": "1", "version": "1", "party_id": sender.name} | fields
        ok(sender.matrix.send_event(room, f"m.call.{kind}", content))
        [event] = receiver.sync(since)["rooms"]["join"][room.id]["timeline"]["events"]
        assert (event["type"], event["sender"], event["content"]) == (f"m.call.{kind}", sender.id, content)
        # A client rings only while the invitation's age is below its lifetime.
        assert 0 <= event["unsigned"]["age"] < 60_000
    assert ada.get(f"{CLIENT}/voip/turnServer") == {}
