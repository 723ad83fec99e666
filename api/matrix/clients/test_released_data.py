"""Data that the released builds wrote shows in the Matrix API once that is enabled."""

import hashlib
import json
import subprocess
from urllib.parse import quote

import pytest

from devices import OWN_URL, enable_matrix, own_node
from people import CLIENT, SERVER, Room, User, contents, ok, relation

from local_nodes import program
from support import REPOSITORY

GOLDEN = REPOSITORY / "jepsen-like-tests/released/golden"


@pytest.fixture(params=["328aa7f", "c424683"], ids=["format 1", "format 2"])
def recorded(request, tmp_path):
    """Serves the data of one recorded node as a cluster of its own, and returns what was recorded with it."""
    archive = GOLDEN / f"data-{request.param}.tar.xz"
    subprocess.run(["tar", "-xJf", archive], cwd=tmp_path, check=True)
    recover = [program(), "recover", "data/node-1", "--into", "node-1", "--accept-data-loss"]
    subprocess.run(recover, cwd=tmp_path, check=True)
    with own_node(tmp_path) as root:
        assert root.request("GET", f"{CLIENT}/login").status_code == 404
        enable_matrix(root)
        yield json.loads((tmp_path / "data/want.json").read_text())


def sign_in(name):
    body = {"type": "m.login.password", "identifier": {"type": "m.id.user", "user": name}, "password": f"pw-{name}"}
    session = ok(User(name, None, OWN_URL).request("POST", f"{CLIENT}/login", body))
    user = User(name, session["access_token"], OWN_URL)
    user.id = session["user_id"]
    return user


def test_old_rooms_members_and_messages_show(recorded):
    answers = {path: answer["body"] for user, path, answer in recorded["want"] if user is None}
    rooms = {room["room"]: Room(room["room"], f"!{room['id']}:{SERVER}") for room in answers["/v1/rooms"]["rooms"]}
    ada, lobby, natives = sign_in("ada"), rooms["lobby"], answers["/v1/rooms/lobby/messages"]["messages"]

    synced = ada.sync()["rooms"]["join"]
    assert synced.keys() == {lobby.id, rooms["staff"].id}
    events = ada.events(lobby)
    assert [event["event_id"] for event in synced[lobby.id]["timeline"]["events"]] == [e["event_id"] for e in events]
    assert events[0]["type"] == "m.room.create"
    state = contents(event for event in events if "state_key" in event)
    assert state == ada.state(lobby)
    assert state["m.room.name", ""]["name"] == "The lobby"
    joined = {key for (_, key), content in state.items() if content.get("membership") == "join"}
    assert joined == {f"@{member['user']}:{SERVER}" for member in answers["/v1/rooms/lobby/members"]["members"]}
    assert ada.state(rooms["staff"])["m.room.power_levels", ""]["users"] == {ada.id: 100, f"@bo:{SERVER}": 50}

    # A message has one event for each of its files, and only the first has its text.
    messages = [event for event in events if event["type"] == "m.room.message"]
    bodies = [[native.get("text")] + [file["name"] for file in native.get("files", [])[1:]] for native in natives]
    assert [event["content"].get("body") for event in messages] == [body for parts in bodies for body in parts]
    assert (messages[1]["sender"], messages[1]["content"]["body"]) == (f"@bo:{SERVER}", "edited")
    assert "redacted_because" in messages[3]["unsigned"]
    assert messages[5]["sender"].startswith("@deleted/")

    rain = sign_in("小雨")
    assert rain.id == f"@{quote('小雨').lower().replace('%', '=')}:{SERVER}"
    assert [event["content"]["body"] for event in rain.events(rooms["茶馆"])[-2:]] == ["你好", "waves"]
    assert rain.request("GET", f"{rooms['staff'].matrix}/messages", dir="b").status_code == 403

    ok(ada.matrix.send(lobby, "Hello from Matrix"))
    assert ada.messages(lobby)[-1]["text"] == "Hello from Matrix"

    # Only format 2 has the rest.
    if "files" in recorded:
        urls = {event["content"]["url"] for event in messages if "url" in event["content"]}
        assert urls == {f"mxc://{SERVER}/{file}" for file in recorded["files"]}
        for file, digest in recorded["files"].items():
            assert hashlib.sha256(ok(ada.matrix.download(file))).hexdigest() == digest
        first, third = messages[0]["event_id"], messages[2]["event_id"]
        [reaction] = [event for event in events if event["type"] == "m.reaction"]
        assert relation(reaction) == {"rel_type": "m.annotation", "event_id": third, "key": "👍"}
        assert messages[0]["unsigned"]["m.relations"]["m.thread"]["latest_event"]["content"]["body"] == "in a thread"
        assert state["m.room.pinned_events", ""] == {"pinned": [first]}
        assert state["m.room.member", f"@eve:{SERVER}"]["membership"] == "ban"
        assert sign_in("cy").sync()["rooms"]["invite"].keys() == {rooms["staff"].id}
