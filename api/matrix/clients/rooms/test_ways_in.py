"""What tells a user that they can come in: the spaces that admit to a room, and a repeated invitation."""

from people import CLIENT, CLIENT_V1, SERVER, ok

from support import long


@long
def test_a_restricted_room_names_the_spaces_whose_members_may_join(ada, bob):
    body = {"creation_content": {"type": "m.space"}, "preset": "public_chat"}
    space, room = ok(ada.request("POST", f"{CLIENT}/createRoom", body))["room_id"], ada.matrix.create_room()
    ok(ada.request("PUT", f"{CLIENT}/rooms/{space}/state/m.space.child/{room.id}", {"via": [SERVER]}))
    ok(bob.request("POST", f"{CLIENT}/join/{space}", {}))
    allow = [{"type": "m.room_membership", "room_id": space}, {"type": "org.example.other", "room_id": room.id}]
    for rule, expected in [("restricted", [space]), ("knock_restricted", [space]), ("public", None)]:
        ok(ada.matrix.set_state(room, "m.room.join_rules", {"join_rule": rule, "allow": allow}))
        _, in_tree = bob.get(f"{CLIENT_V1}/rooms/{space}/hierarchy")["rooms"]
        for entry in (in_tree, bob.get(f"{CLIENT_V1}/room_summary/{room.id}")):
            assert (entry.get("allowed_room_ids"), entry["room_version"]) == (expected, "10")


@long
def test_an_invitation_comes_again_only_with_another_reason(ada, bob):
    room = ada.matrix.create_room()
    for reason, comes in [("Tea?", True), ("Tea?", False), ("There is cake too", True)]:
        since = bob.sync()["next_batch"]
        ok(ada.request("POST", f"{room.matrix}/invite", {"user_id": bob.id, "reason": reason}))
        invited = bob.sync(since)["rooms"]["invite"]
        assert (reason in str(invited)) == comes
    assert len(bob.get("/v1/me/invitations")["invitations"]) == 1
    ok(bob.matrix.join(room))
