"""State that has an effect: retention, nicknames and the levels for types of events."""

from people import ok

DAY_MS = 86_400_000


def test_retention_is_the_native_one_and_needs_an_owner(ada, bob):
    room, kind = ada.matrix.create_room(users={ada.id: 100, bob.id: 50}), "m.room.retention"
    ada.add(room, bob)
    assert bob.matrix.set_state(room, kind, {"max_lifetime": DAY_MS}).status_code == 403
    for wrong in ({"max_lifetime": 1}, {"max_lifetime": "1d"}, {"max_lifetime": DAY_MS, "min_lifetime": 2 * DAY_MS}):
        refusal = ada.matrix.set_state(room, kind, wrong)
        assert (refusal.status_code, "1 hour" in refusal.text) == (400, True)
    ok(ada.matrix.set_state(room, kind, {"max_lifetime": DAY_MS}))
    assert ada.get(room.v1)["retention"]["age_ms"] == DAY_MS
    ok(ada.request("PATCH", room.v1, {"retention": {"age_ms": 2 * DAY_MS}}))
    event = ada.last_event(room)
    assert event["content"] == {"max_lifetime": 2 * DAY_MS}
    assert bob.matrix.redact_event(room, event["event_id"]).status_code == 403
    ok(ada.matrix.redact_event(room, event["event_id"]))
    assert not ada.get(room.v1).get("retention")


def test_a_nickname_lasts_until_it_is_redacted(ada):
    room, nickname = ada.matrix.create_room(), {"membership": "join", "displayname": "Otter"}
    event = ok(ada.matrix.set_state(room, f"m.room.member/{ada.id}", nickname))["event_id"]
    ok(ada.v1.set_display_name("Ada L."))
    assert ada.state(room)["m.room.member", ada.id] == nickname
    ok(ada.matrix.redact_event(room, event))
    for name in ("Ada K.", "Ada B."):
        ok(ada.v1.set_display_name(name))
        assert ada.state(room)["m.room.member", ada.id]["displayname"] == name


def test_a_sticker_needs_only_its_own_level_unless_the_room_is_read_only(ada, bob):
    room = ada.matrix.create_room(events={"m.room.message": 50, "m.sticker": 0})
    ada.add(room, bob)
    ok(bob.matrix.send_event(room, "m.sticker", {"body": "Cup"}))
    assert bob.request("POST", f"{room.v1}/messages", {"text": "Cup", "kind": "m.sticker"}).status_code == 403
    ok(ada.request("PATCH", room.v1, {"send": "moderators"}))
    assert bob.matrix.send_event(room, "m.sticker", {"body": "Cup"}).status_code == 403


def test_a_moderator_redacts_rules_but_changes_none_that_way(ada, bob):
    room = ada.matrix.create_room(history="joined", invite=50, users={ada.id: 100, bob.id: 50})
    ada.add(room, bob)
    before = ada.state(room)
    for kind, status in (("join_rules", 200), ("history_visibility", 200), ("power_levels", 403)):
        content = before[f"m.room.{kind}", ""]
        event = ok(ada.matrix.set_state(room, f"m.room.{kind}", content | {"note": "Rude"}))["event_id"]
        assert bob.matrix.redact_event(room, event).status_code == status
        assert (ada.state(room)[f"m.room.{kind}", ""] == content) == (status == 200)


def test_a_blocked_stranger_cannot_write_with_the_reason_of_a_ban(ada, bob):
    ok(ada.request("PUT", f"/v1/me/blocked/{bob.name}"))
    room = bob.matrix.create_room()
    ok(bob.matrix.ban(room, ada))
    [event] = ada.sync()["rooms"]["leave"][room.id]["timeline"]["events"]
    assert event["content"] == {"membership": "ban"}
