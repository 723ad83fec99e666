"""Two sessions of one admin. Only `full` has shown the second factor that the policy requires."""

from datetime import UTC, datetime, timedelta
from io import BytesIO
from types import SimpleNamespace
from zipfile import ZipFile

import pytest

from devices import OWN_URL, PASSWORD, enable_matrix, own_node
from integrations import ALLOWED, Recorder, add_second_factor
from people import User, ok

from local_nodes import until
from support import long, unique

NOBODY = User("nobody", None, OWN_URL)


def sign_in(name):
    return User(
        name, ok(NOBODY.request("POST", "/v1/sessions", {"user": name, "password": PASSWORD}))["token"], OWN_URL
    )


@pytest.fixture(scope="module")
def team(tmp_path_factory):
    with own_node(tmp_path_factory.mktemp("rights"), f"--outgoing-allow={ALLOWED}") as root, Recorder() as recorder:
        enable_matrix(root)
        for name in ("owner", "boss"):
            ok(root.request("POST", "/v1/users", {"user": name, "password": PASSWORD}))
        ok(root.request("PATCH", "/v1/users/boss", {"role": "admin"}))
        full = sign_in("boss")
        weak = User("boss", ok(root.request("POST", "/v1/users/boss/sessions", {}))["token"], OWN_URL)
        add_second_factor(full)
        ok(root.request("PATCH", "/v1/policy", {"admin_second_factor": True}))
        assert [it.get("/v1/me")["role"] for it in (weak, full)] == ["user", "admin"]
        yield SimpleNamespace(root=root, owner=sign_in("owner"), weak=weak, full=full, recorder=recorder)


@pytest.fixture
def hidden(team):
    """A message from before the admin joined."""
    message = team.owner.say(team.owner.matrix.create_room("joined"), "saffron")
    team.owner.add(message.room, team.weak)
    return message


def text_until(events, word):
    seen = ""
    while word not in seen:
        seen += str(next(events))
    return seen


def test_lists_and_search(team, hidden):
    for path in ("/v1/overview", "/v1/search?q=saffron"):
        until(lambda path=path: "saffron" in str(team.full.get(path)))
        assert "saffron" not in str(team.weak.get(path))
    team.owner.say(hidden.room, "pepper")
    for user, first_seq in ((team.weak, 2), (team.full, 1)):
        assert [it["first_seq"] for it in user.get("/v1/rooms")["rooms"] if it["room"] == hidden.room.name] == [
            first_seq
        ]


@long
def test_mentions_and_notifications(team, hidden):
    ok(team.weak.request("PUT", "/v1/me/devices/phone/push", {"url": team.recorder.url}))
    ok(team.owner.request("PATCH", hidden.v1, {"text": "saffron!", "mentions": ["boss"]}))
    ok(team.owner.request("POST", f"{hidden.room.v1}/messages", {"text": "pepper", "mentions": ["boss"]}))
    until(lambda: "pepper" in str(team.recorder.requests))
    assert "saffron" not in str(team.recorder.requests)
    assert ["saffron" in str(it.get("/v1/me/mentions")) for it in (team.weak, team.full)] == [False, True]


@long
def test_live_and_missed_events(team):
    message = team.owner.say(team.owner.matrix.create_room("joined"), "saffron")
    position = team.weak.get("/v1/overview")["position"]
    with team.weak.stream("/v1/stream", position) as weak, team.full.stream("/v1/stream", position) as full:
        team.owner.add(message.room, team.weak)
        text_until(full, "joined_seq")
        ok(team.owner.v1.edit(message, "more saffron"))
        team.owner.say(message.room, "pepper")
        assert ["saffron" in text_until(it, "pepper") for it in (full, weak)] == [True, False]
    assert ["saffron" in str(it.get("/v1/sync", position=position)) for it in (team.weak, team.full)] == [False, True]


@long
def test_a_download_link_has_the_rights_of_its_session(team):
    room = team.owner.v1.create_room()
    team.owner.add(room, team.weak)
    ok(team.owner.v1.send_file(room, "a.txt", b"tea"))
    [file] = team.owner.messages(room)[-1]["files"]
    links = [ok(it.request("POST", f"/v1/files/{file['id']}/link"))["url"] for it in (team.weak, team.full)]
    ok(NOBODY.request("GET", links[0]))
    ok(team.owner.request("DELETE", f"{room.v1}/members/boss"))
    assert [NOBODY.request("GET", link).is_success for link in links] == [False, True]


@long
def test_the_export_has_the_rights_of_its_session(team):
    room = team.owner.matrix.create_room("joined")
    message = team.owner.say(room, "saffron")
    team.owner.add(room, team.weak)
    ok(team.owner.v1.set_role(room, team.weak, "moderator"))
    ok(team.owner.v1.pin(message))
    # The event of a pin names all pinned messages.
    ok(team.weak.v1.pin(team.weak.say(room, "pepper")))
    for user in (team.weak, team.full):
        export = ZipFile(BytesIO(user.get("/v1/users/boss/export")))
        assert any(message.event_id.encode() in export.read(name) for name in export.namelist()) == (user is team.full)


@long
def test_only_a_full_session_sets_up_what_acts_later(team):
    room, tomorrow = team.weak.v1.create_room(), (datetime.now(UTC) + timedelta(days=1)).isoformat()
    ok(team.root.request("PUT", "/v1/policy/invites", {"all_users": True, "default_rooms": [], "inviters": []}))
    for request in (
        ("PUT", "/v1/hooks/own", {"url": team.recorder.url, "room": room.name}),
        ("DELETE", "/v1/hooks/own"),
        ("POST", f"{room.v1}/incoming", {"name": "in"}),
        ("POST", "/v1/invite-links", {}),
        ("PUT", "/v1/me/scheduled/note", {"room": room.name, "send_at": tomorrow, "message": {"text": "tea"}}),
    ):
        assert "your account's role" in team.weak.request(*request).text, request
        ok(team.full.request(*request))
        assert team.weak.get("/v1/hooks")["hooks"] == []


@long
@pytest.mark.parametrize(("session", "state"), [("weak", "offline"), ("full", "away")])
def test_a_block_hides_presence(team, session, state):
    name = unique("shy")
    ok(team.root.request("POST", "/v1/users", {"user": name}))
    shy = User(name, ok(team.root.request("POST", f"/v1/users/{name}/sessions", {}))["token"], OWN_URL)
    with getattr(team, session).stream(f"/v1/stream?presence={name}") as events:
        states = (data["state"] for kind, data in events if kind == "presence")
        next(states)
        ok(shy.request("PUT", "/v1/me/blocked/boss"))
        ok(shy.request("PUT", "/v1/presence", {"state": "away"}))
        assert next(states) == state


@long
def test_a_stream_gets_only_the_presence_that_it_watches(team):
    room = team.weak.v1.create_room()
    with team.weak.stream("/v1/stream") as weak, team.full.stream("/v1/stream?presence=owner") as full:
        team.weak.say(room, "salt")
        for events in (weak, full):
            text_until(events, "salt")
        ok(team.owner.request("PUT", "/v1/presence", {"state": "away", "status": "saffron"}))
        text_until(full, "saffron")
        team.weak.say(room, "pepper")
        assert "saffron" not in text_until(weak, "pepper")
