"""What a room hides from a member stays hidden, and what it has shown stays, because a sync can change neither."""

import pytest

from people import APIS, CLIENT, User, ok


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
    synced = bob.sync()["rooms"]["join"][room.id]
    timeline = synced["timeline"]
    assert "Last title" in str(synced["state"]) and "title" not in str(timeline) and timeline["limited"]
    earlier = list(bob.events_before(room, timeline["prev_batch"]))
    assert "First title" in str(earlier)
    assert "Secret" not in str([synced, earlier, bob.sync(during)])


def test_the_preview_of_a_room_has_no_events_of_other_rooms_and_no_encrypted_ones(ada):
    room, other = ada.matrix.create_room(), ada.matrix.create_room()
    since = ada.sync()["next_batch"]
    ada.say(other, "Coffee?")
    ok(ada.matrix.send_event(room, "m.room.encrypted", {"algorithm": "m.megolm.v1.aes-sha2", "ciphertext": "abc"}))
    message = ada.say(room, "Tea?")
    chunk = ada.get(f"{CLIENT}/events", room_id=room.id, timeout=0, **{"from": since})["chunk"]
    assert [event["event_id"] for event in chunk if "event_id" in event] == [message.event_id]
