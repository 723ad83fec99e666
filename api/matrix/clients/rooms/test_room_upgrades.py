"""What an upgrade takes to the new room, and what it leaves of the old one."""

from urllib.parse import quote

from people import CLIENT, SERVER, Room, User, ok
from support import unique


def upgrade(user, room):
    new = ok(user.request("POST", f"{room.matrix}/upgrade", {"new_version": "11"}))["replacement_room"]
    return Room(f"matrix:{new[1:].partition(':')[0]}", new)


def test_the_state_the_bans_and_the_settings_move_and_the_old_room_closes(ada, bob):
    old, eve, alias = ada.matrix.create_room(history="joined"), User.create("eve"), f"#{unique('tea')}:{SERVER}"
    settings = {"title": "Tea", "join": "open", "slow_ms": 1000, "retention": {"messages": 50}}
    ada.add(old, bob)
    ok(ada.request("PATCH", old.v1, settings))
    ok(ada.matrix.ban(old, eve))
    ok(ada.request("PUT", f"{CLIENT}/directory/room/{quote(alias)}", {"room_id": old.id}))
    ok(ada.request("PUT", f"{CLIENT}/directory/list/room/{old.id}", {"visibility": "public"}))
    ok(ada.matrix.set_state(old, "m.room.canonical_alias", {"alias": alias}))
    assert bob.request("POST", f"{old.matrix}/upgrade", {"new_version": "11"}).status_code == 403
    before, new = ada.state(old), upgrade(ada, old)
    assert upgrade(ada, old) == new

    after, tombstone = ada.state(new), ada.get(f"{old.matrix}/state/m.room.tombstone", format="event")
    assert tombstone["content"]["replacement_room"] == new.id
    predecessor = {"room_id": old.id, "event_id": tombstone["event_id"]}
    assert after.pop(("m.room.create", "")) == {"room_version": "11", "predecessor": predecessor}
    del before["m.room.create", ""], before["m.room.member", bob.id]
    assert after == before
    native, replaced = ada.get(new.v1), bob.get(old.v1)
    assert all(native[name] == replaced[name] for name in settings)
    assert (replaced["attributes"], replaced["send"]) == ({"replaced_by": new.name}, "moderators")
    assert ada.get(f"{CLIENT}/directory/room/{quote(alias)}")["room_id"] == new.id
    listed = [ada.get(f"{CLIENT}/directory/list/room/{room.id}")["visibility"] for room in (old, new)]
    assert listed == ["private", "public"]
    assert eve.v1.join(new).status_code == bob.matrix.send(old, "Hello?").status_code == 403


def test_tags_direct_chats_and_push_rules_follow_a_member(ada, bob):
    old, own, rules = ada.matrix.create_room(), f"{CLIENT}/user/{bob.id}", f"{CLIENT}/pushrules/global"
    ada.add(old, bob)
    condition = {"kind": "event_match", "key": "room_id", "pattern": old.id}
    ok(bob.request("PUT", f"{own}/rooms/{old.id}/tags/m.favourite", {}))
    ok(bob.request("PUT", f"{own}/account_data/m.direct", {ada.id: [old.id]}))
    ok(bob.request("PUT", f"{rules}/override/{old.id}", {"actions": [], "conditions": [condition]}))
    new = upgrade(ada, old)
    ada.add(new, bob)
    assert bob.get(f"{own}/rooms/{new.id}/tags") == {"tags": {"m.favourite": {}}}
    assert bob.get(f"{own}/account_data/m.direct") == {ada.id: [old.id, new.id]}
    assert bob.get(f"{rules}/override/{new.id}")["conditions"] == [condition | {"pattern": new.id}]


def test_only_version_11_keeps_the_level_for_inviting_and_the_target_of_a_redaction(ada):
    old = ada.matrix.create_room(invite=50)
    for room, is_kept in ((upgrade(ada, old), True), (old, False)):
        levels = ada.get(f"{room.matrix}/state/m.room.power_levels", format="event")["event_id"]
        redaction = ok(ada.matrix.redact_event(room, levels))["event_id"]
        ok(ada.matrix.redact_event(room, redaction))
        kept = ada.state(room)["m.room.power_levels", ""]
        assert (kept["users"], "invite" in kept) == ({ada.id: 100}, is_kept)
        assert ada.get(f"{room.matrix}/event/{redaction}")["content"] == ({"redacts": levels} if is_kept else {})
