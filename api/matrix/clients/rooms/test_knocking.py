"""Asking for an invitation, and each way in which that ends."""

import pytest

from people import APIS, CLIENT, CLIENT_V1, ROOT, SLIDING_SYNC, User, contents, ok


@pytest.fixture
def room(ada):
    room = ada.matrix.create_room()
    ok(ada.matrix.set_state(room, "m.room.join_rules", {"join_rule": "knock"}))
    return room


def knock(user, room):
    return user.request("POST", f"{CLIENT}/knock/{room.id}", {"reason": "Tea?"})


def slide(user, **params):
    lists = {"all": {"ranges": [[0, 9]], "timeline_limit": 1, "required_state": []}}
    return ok(user.request("POST", SLIDING_SYNC, {"lists": lists}, **params))


@pytest.mark.parametrize("api", APIS)
def test_a_knock_is_in_both_syncs_and_opens_nothing_until_an_invitation(api, ada, bob, room):
    assert bob.get(f"{CLIENT_V1}/rooms/{room.id}/hierarchy")["rooms"][0]["join_rule"] == "knock"
    since = bob.sync()["next_batch"]
    ok(knock(bob, room))
    state = bob.poll(since)["rooms"]["knock"][room.id]["knock_state"]["events"]
    own = {"membership": "knock", "reason": "Tea?", "displayname": bob.name}
    assert contents(state)["m.room.member", bob.id] == ada.last_event(room)["content"] == own
    assert slide(bob)["rooms"][room.id]["invite_state"] == state
    assert bob.through(api).join(room).status_code == bob.request("GET", f"{room.matrix}/state").status_code == 403
    ok(ada.through(api).invite(room, bob))
    ok(bob.through(api).join(room))
    assert "knock" not in bob.sync()["rooms"]


@pytest.mark.parametrize("end", ["retraction", "refusal", "ban", "deletion"])
def test_the_end_of_a_knock_is_in_both_syncs(end, ada, bob, room):
    ok(knock(bob, room))
    since, pos = bob.sync()["next_batch"], slide(bob)["pos"]
    ends = {
        "retraction": lambda: bob.matrix.leave(room),
        "refusal": lambda: ada.matrix.kick(room, bob),
        "ban": lambda: ada.v1.ban(room, bob),
        "deletion": lambda: ada.request("DELETE", room.v1),
    }
    ok(ends[end]())
    [event] = bob.poll(since)["rooms"]["leave"][room.id]["timeline"]["events"]
    assert event["content"]["membership"] == ("ban" if end == "ban" else "leave")
    assert slide(bob, pos=pos)["rooms"][room.id]["timeline"][-1]["event_id"] == event["event_id"]
    assert knock(bob, room).is_success == (end in ("retraction", "refusal"))


def test_a_room_that_closes_tells_those_who_knocked_nothing_new(ada, bob, room):
    ok(knock(bob, room))
    ok(ada.matrix.set_open(room, False))
    ok(ada.matrix.set_title(room, "Secret"))
    assert knock(User.create("eve"), room).status_code == 403
    assert "Secret" not in str(bob.sync()["rooms"]["knock"])
    ok(ROOT.request("DELETE", f"/v1/users/{bob.name}"))
    assert ada.state(room)["m.room.member", bob.id] == {"membership": "leave"}
