"""`state_after` with lazy members, and for a room that was left. test_sync_property.py has the general case."""

from people import CLIENT, User, contents, ok

from support import long

MEMBER = "m.room.member"


def sync(user, since=None, limit=2):
    wanted = {"room": {"timeline": {"limit": limit}, "state": {"lazy_load_members": True}}}
    return user.get(f"{CLIENT}/sync", filter=wanted, use_state_after="true", **({"since": since} if since else {}))


def test_it_has_the_last_of_each_change_and_the_members_that_the_timeline_needs(ada, bob):
    room, cy, dee = ada.matrix.create_room(), User.create("cy"), User.create("dee")
    ok(ada.matrix.set_title(room, "Tea"))
    ada.add(room, bob, cy, dee)
    ok(ada.matrix.kick(room, cy))
    ok(ada.matrix.set_title(room, "Coffee"))
    first = sync(bob)
    state = contents(first["rooms"]["join"][room.id]["state_after"]["events"])
    assert state["m.room.name", ""] == {"name": "Coffee"}
    members = {key: content["membership"] for (kind, key), content in state.items() if kind == MEMBER}
    assert members == {ada.id: "join", bob.id: "join", cy.id: "leave"}

    ok(ada.matrix.send(room, "Hello"))
    second = sync(bob, first["next_batch"])
    assert second["rooms"]["join"][room.id]["state_after"] == {"events": []}

    for title in ("Cocoa", "Milk"):
        ok(ada.matrix.set_title(room, title))
    events = sync(bob, second["next_batch"])["rooms"]["join"][room.id]["state_after"]["events"]
    assert [event["content"] for event in events if event["type"] != MEMBER] == [{"name": "Milk"}]


@long
def test_it_ends_with_the_leave_of_a_member_and_of_an_invited_user(ada, bob):
    room, cy = ada.matrix.create_room(), User.create("cy")
    ada.add(room, bob)
    ok(ada.matrix.invite(room, cy))
    for user in (bob, cy):
        since = sync(user)["next_batch"]
        ok(ada.matrix.ban(room, user))
        ok(ada.matrix.set_title(room, f"Without {user.name}"))
        section = sync(user, since)["rooms"]["leave"][room.id]
        own = [event for event in section["state_after"]["events"] if event["state_key"] == user.id]
        assert own == section["timeline"]["events"][-1:]
        assert own[0]["content"]["membership"] == "ban"
        assert "state" not in section
        assert "Without" not in str(section)
