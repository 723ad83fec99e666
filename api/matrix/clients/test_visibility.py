"""What a room hides from a member stays hidden, and what it has shown stays, because a sync can change neither."""

import pytest

from people import APIS, CLIENT, CLIENT_V1, User, ok


def memberships(user, room, *others):
    """Returns the memberships of the others in the room's timeline, as far as the user sees them."""
    events = [event for event in user.events(room) if event["type"] == "m.room.member"]
    return [[event["content"]["membership"] for event in events if event["state_key"] == other.id] for other in others]


@pytest.mark.parametrize("api", APIS)
def test_a_native_room_shows_an_invitation_to_those_who_were_moderators_then(api, ada, bob):
    room, owner = ada.v1.create_room(), ada.through(api)
    ada.add(room, bob)
    invited = [User.create(name) for name in ("before", "during", "after")]
    for user, role in zip(invited, ("member", "moderator", "member"), strict=True):
        ok(ada.v1.set_role(room, bob, role))
        ok(owner.invite(room, user))
    assert memberships(bob, room, *invited) == [[], ["invite"], []]
    for user in invited:
        ok(user.matrix.leave(room))
    for role in ("member", "moderator"):
        ok(ada.v1.set_role(room, bob, role))
        assert memberships(bob, room, *invited) == [[], ["invite", "leave"], []]
    assert memberships(ada, room, *invited) == [["invite", "leave"]] * 3


@pytest.mark.parametrize("api", APIS)
def test_a_reaction_to_a_hidden_message_stays_hidden_once_it_is_redacted(api, ada, bob):
    room = ada.matrix.create_room("joined")
    message = ada.say(room, "Tea?")
    ada.add(room, bob)
    ok(ada.through(api).react(message, "yes"))
    ok(ada.through(api).unreact(message, "yes"))
    assert not {"m.reaction", "m.room.redaction"} & {event["type"] for event in bob.events(room)}
    *_, reaction, redaction = ada.events(room)
    assert (reaction["type"], reaction["content"]) == ("m.reaction", {})
    assert reaction["unsigned"]["redacted_because"]["event_id"] == redaction["event_id"]


@pytest.mark.parametrize("creator", APIS)
def test_a_member_who_returns_pages_back_from_the_sync_to_the_earlier_stay(creator, ada, bob):
    if creator == "matrix":
        room = ada.matrix.create_room("joined")
    else:
        room = ada.v1.create_room()
        ok(ada.request("PATCH", room.v1, {"hide_history": True}))
    ada.add(room, bob)
    ok(ada.v1.set_title(room, "First title"))
    ok(bob.matrix.leave(room))
    ok(ada.v1.set_title(room, "Secret title"))
    during = ada.sync()["next_batch"]
    ada.say(room, "Secret")
    ok(ada.v1.set_title(room, "Last title"))
    ada.add(room, bob)
    whole = bob.sync()["rooms"]["join"][room.id]["timeline"]["events"]
    names = [event["content"]["name"] for event in whole if event["type"] == "m.room.name"]
    assert names[-2:] == ["First title", "Last title"]
    synced = bob.sync(limit=2)["rooms"]["join"][room.id]
    timeline = synced["timeline"]
    assert "Last title" in str(synced["state"]) and "title" not in str(timeline) and timeline["limited"]
    earlier = list(bob.events_before(room, timeline["prev_batch"]))
    assert "First title" in str(earlier)
    assert "Secret" not in str([whole, synced, earlier, bob.sync(during)])


def test_the_preview_of_a_room_has_no_events_of_other_rooms(ada):
    room, other = ada.matrix.create_room(), ada.matrix.create_room()
    since = ada.sync()["next_batch"]
    ada.say(other, "Coffee?")
    message = ada.say(room, "Tea?")
    chunk = ada.get(f"{CLIENT}/events", room_id=room.id, timeout=0, **{"from": since})["chunk"]
    assert [event["event_id"] for event in chunk if "event_id" in event] == [message.event_id]


def test_a_member_neither_reads_nor_removes_the_pin_of_a_hidden_message(ada, bob):
    room = ada.matrix.create_room("joined", state_default=0)
    hidden = ada.say(room, "Secret")
    ok(ada.v1.pin(hidden))
    ada.add(room, bob)
    shown = ada.say(room, "Tea?")
    ok(bob.matrix.pin(shown))
    pins = [user.state(room)["m.room.pinned_events", ""]["pinned"] for user in (ada, bob)]
    assert pins == [[hidden.event_id, shown.event_id], [shown.event_id]]
    assert hidden.event_id not in str([bob.events(room), bob.get(f"{room.matrix}/state")])


def test_a_hidden_reply_does_not_move_its_thread(ada, bob):
    room = ada.matrix.create_room("joined")
    ada.add(room, bob)
    roots = [ada.say(room, body) for body in ("Tea?", "Coffee?")]
    replies = [ada.say(room, "Yes", root) for root in roots]
    ok(bob.v1.leave(room))
    hidden = ada.say(room, "Secret", roots[0])
    ada.add(room, bob)
    first = bob.get(f"{room.v1}/threads", limit=1)
    threads = first["threads"] + bob.get(f"{room.v1}/threads", cursor=first["next_cursor"])["threads"]
    assert [(it["last_seq"], it["read"]) for it in threads] == [(reply.seq, reply.seq) for reply in replies[::-1]]
    chunk = bob.get(f"{CLIENT_V1}/rooms/{room.id}/threads")["chunk"]
    assert [event["event_id"] for event in chunk] == [root.event_id for root in roots[::-1]]
    assert bob.request("PUT", f"{room.v1}/threads/{roots[0].seq}/read", {"seq": hidden.seq}).is_client_error


def test_the_redaction_of_an_ignored_moderator_arrives_without_its_reason(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    message = bob.say(room, "Tea?")
    ok(bob.request("PUT", f"/v1/me/blocked/{ada.name}"))
    since = bob.sync()["next_batch"]
    ok(ada.request("PUT", f"{room.matrix}/redact/{message.event_id}/first", {"reason": "Rude"}))
    assert "Rude" not in str(bob.event(message))
    [redaction] = bob.sync(since)["rooms"]["join"][room.id]["timeline"]["events"]
    assert (redaction["redacts"], redaction["content"]) == (message.event_id, {"redacts": message.event_id})
