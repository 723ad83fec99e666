"""What an upgrade takes to the new room, and what it leaves of the old one."""

from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest

from people import CLIENT, ROOT, SERVER, Room, User, ok

from support import long, unique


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


def test_the_attributes_and_invite_links_follow_an_upgrade_until_it_is_taken_back(ada, bob):
    old, topic, kind = ada.matrix.create_room(users={ada.id: 100, bob.id: 50}), {"topic": "Tea"}, "m.room.tombstone"
    ada.add(old, bob)
    ok(bob.request("PATCH", old.v1, {"attributes": topic}))
    token = ok(ROOT.request("POST", "/v1/invite-links", {"rooms": [old.name], "uses_max": 9}))["token"]

    def leads_to(room):
        eve = User.create("eve")
        ok(eve.request("POST", "/v1/invite-links/accept", {"token": token}))
        assert eve.get(f"{CLIENT}/joined_rooms")["joined_rooms"] == [room.id]
        assert ada.get(old.v1)["attributes"] == topic | ({} if room == old else {"replaced_by": room.name})

    new = upgrade(ada, old)
    assert ada.get(new.v1)["attributes"] == topic
    leads_to(new)
    ok(ada.matrix.set_state(old, kind, {"replacement_room": bob.matrix.create_room().id}))
    leads_to(old)
    tombstone = ok(ada.matrix.set_state(old, kind, {"replacement_room": new.id}))["event_id"]
    assert bob.matrix.redact_event(old, tombstone).status_code == 403
    leads_to(new)
    ok(ada.matrix.redact_event(old, tombstone))
    leads_to(old)


@long
@pytest.mark.timeout(900)
def test_the_bounds_on_knocks_and_on_the_bans_of_an_upgrade(ada, bob):
    room = ada.matrix.create_room()
    ok(ada.matrix.set_state(room, "m.room.join_rules", {"join_rule": "knock"}))

    def knock(user):
        return user.request("POST", f"{CLIENT}/knock/{room.id}", {})

    with ThreadPoolExecutor(16) as pool:
        users = list(pool.map(User.create, ["eve"] * 2000))
        list(pool.map(lambda user: ok(knock(user)), users[:500]))
        assert [knock(user).status_code for user in (bob, users[0])] == [403, 200]
        list(pool.map(lambda user: ok(ROOT.v1.ban(room, user)), users))
    ok(knock(bob))
    ok(ada.v1.ban(room, bob))
    assert "2000 bans" in ada.request("POST", f"{room.matrix}/upgrade", {"new_version": "11"}).text
    assert ("m.room.tombstone", "") not in ada.state(room)
    ok(ada.v1.unban(room, bob))
    assert len(ada.get(f"{upgrade(ada, room).matrix}/members", membership="ban")["chunk"]) == 2000
