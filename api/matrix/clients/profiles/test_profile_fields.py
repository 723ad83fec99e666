"""The further fields of a profile: who changes them, their limits, and what happens to them with the account."""

import json
from io import BytesIO
from zipfile import ZipFile

from devices import OWN_URL, enable_matrix, own_node
from integrations import refusal
from people import CLIENT, ROOT, User, ok

from support import long

ZONE, JOB = "m.tz", "org.example.job"
FORBIDDEN = (403, "M_FORBIDDEN")


def path(user, field):
    return f"{CLIENT}/profile/{user.id}/{field}"


def put(user, field, value):
    return user.request("PUT", path(user, field), {field: value})


def test_others_see_a_field_until_its_user_removes_it(ada, bob):
    room = ada.matrix.create_room()
    fields = {ZONE: "Europe/London", JOB: {"title": "Countess", "floor": 1.5}, "org.example.nothing": None}
    for field, value in fields.items():
        ok(put(ada, field, value))
        assert bob.get(path(ada, field)) == {field: value}
    assert bob.get(f"{CLIENT}/profile/{ada.id}") == fields | {"displayname": ada.name}
    ok(put(ada, "displayname", "Ada"))
    assert ada.state(room)["m.room.member", ada.id] == {"membership": "join", "displayname": "Ada"}

    assert refusal(bob.request("PUT", path(ada, ZONE), {ZONE: "UTC"})) == FORBIDDEN
    assert refusal(bob.request("DELETE", path(ada, ZONE))) == FORBIDDEN
    for field in (ZONE, ZONE, "displayname"):
        ok(ada.request("DELETE", path(ada, field)))
    assert refusal(bob.request("GET", path(ada, ZONE))) == (404, "M_NOT_FOUND")
    assert bob.get(path(ada, "displayname")) == {"displayname": ada.name}


@long
def test_bad_fields_change_nothing(ada):
    ok(put(ada, JOB, "x" * 60_000))
    before = ada.get(f"{CLIENT}/profile/{ada.id}")
    for response, code in [
        (put(ada, "org.example.more", "x" * 4000), "M_PROFILE_TOO_LARGE"),
        (put(ada, JOB, "x" * 70_000), "M_PROFILE_TOO_LARGE"),
        (put(ada, "a" * 256, 1), "M_KEY_TOO_LARGE"),
        (put(ada, "Job title", 1), "M_INVALID_PARAM"),
        (put(ada, ZONE, 1), "M_BAD_JSON"),
        (ada.request("PUT", path(ada, JOB), {"other": 1}), "M_MISSING_PARAM"),
    ]:
        assert refusal(response) == (400, code)
    assert ada.get(f"{CLIENT}/profile/{ada.id}") == before


@long
def test_an_admin_removes_a_field_but_sets_none(ada, bob):
    ok(put(ada, JOB, "rude"))
    ok(ROOT.request("PATCH", f"/v1/users/{bob.name}", {"role": "admin"}))
    assert refusal(bob.request("PUT", path(ada, JOB), {JOB: "polite"})) == FORBIDDEN
    ok(bob.request("DELETE", path(ada, JOB)))
    assert ada.request("GET", path(ada, JOB)).status_code == 404


@long
def test_fields_are_exported_and_follow_the_account_and_the_policy(tmp_path):
    with own_node(tmp_path) as root:

        def create(name):
            ok(root.request("POST", "/v1/users", {"user": name}))
            return User(name, ok(root.request("POST", f"/v1/users/{name}/sessions", {}))["token"], OWN_URL)

        enable_matrix(root)
        ok(root.request("PUT", "/v1/undo", {"within_ms": 3_600_000}))
        ada, bob = create("ada"), create("bob")
        ok(put(ada, JOB, "Countess"))
        exported = ZipFile(BytesIO(root.get("/v1/users/ada/export"))).read("matrix/profile-fields.jsonl")
        assert json.loads(exported) == {JOB: "Countess"}

        ok(root.request("DELETE", "/v1/users/ada"))
        assert bob.request("GET", path(ada, JOB)).status_code == 404
        [deletion] = root.get("/v1/deletions")["deletions"]
        ok(root.request("POST", f"/v1/deletions/{deletion['deletion']}/undelete", {}))
        assert bob.get(path(ada, JOB)) == {JOB: "Countess"}

        assert bob.get(f"{CLIENT}/capabilities")["capabilities"]["m.profile_fields"] == {"enabled": True}
        ok(root.request("PATCH", "/v1/policy", {"users": {"profile": False, "find_users": "shared_rooms"}}))
        capabilities = bob.get(f"{CLIENT}/capabilities")["capabilities"]
        assert capabilities["m.profile_fields"] == capabilities["m.set_displayname"] == {"enabled": False}
        assert refusal(put(bob, JOB, "Baker")) == FORBIDDEN
        assert bob.request("GET", path(ada, JOB)).status_code == 404
