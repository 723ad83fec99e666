"""Bad input gets the specification's error, and changes nothing."""

import json

from people import CLIENT, CLIENT_V1, ROOT, SERVER, User, ok, related, text

from support import unique

NOT_JSON, BAD_JSON, INVALID = (400, "M_NOT_JSON"), (400, "M_BAD_JSON"), (400, "M_INVALID_PARAM")
FORBIDDEN, NOT_FOUND, TOO_LARGE = (403, "M_FORBIDDEN"), (404, "M_NOT_FOUND"), (413, "M_TOO_LARGE")


def error_of(response):
    body = response.json()
    assert response.is_success or isinstance(body["error"], str)
    assert response.headers["access-control-allow-origin"] == "*"
    return response.status_code, body.get("errcode")


def test_bad_requests_change_nothing():
    ada, bob = User.create("ada"), User.create("bob")
    room, other, alias, new_alias = ada.matrix.create_room(), ada.matrix.create_room(), unique("tea"), unique("new")
    message, elsewhere = ada.say(room, "Tea?"), ada.say(other, "Coffee?")
    directory = f"{CLIENT}/directory/room/%23"
    ok(ada.request("PUT", f"{directory}{alias}:{SERVER}", {"room_id": other.id}))
    ok(ada.matrix.react(message, "👍"))
    send, state, create = f"{room.matrix}/send/m.room.message/1", f"{room.matrix}/state", f"{CLIENT}/createRoom"
    own, profile, nobody = f"{CLIENT}/user/{ada.id}", f"{CLIENT}/profile/{ada.id}", f"@nobody:{SERVER}"
    reaction = f"{room.matrix}/send/m.reaction/1"
    # Each of these rooms is refused only after its first events.
    new_room = {"room_alias_name": new_alias, "visibility": "public"}

    cases = [
        ("PUT", send, b"{", NOT_JSON),
        ("PUT", send, b'{"body": "\xff"}', NOT_JSON),
        ("PUT", send, [], BAD_JSON),
        ("PUT", send, {"body": "no msgtype"}, BAD_JSON),
        ("PUT", send, text(7), BAD_JSON),
        ("PUT", send, text("x") | {"n": 1.5}, BAD_JSON),
        ("PUT", send, text("x") | {"n": 2**53}, BAD_JSON),
        ("PUT", send, text("x") | {"n": json.loads("[" * 100 + "]" * 100)}, BAD_JSON),
        ("PUT", send, text("x" * 70_000), TOO_LARGE),
        ("PUT", send, text("x" * 300_000), TOO_LARGE),
        ("PUT", f"{room.matrix}/send/{'x' * 256}/1", {}, TOO_LARGE),
        ("PUT", f"{room.matrix}/send/a%00b/1", {}, BAD_JSON),
        ("PUT", f"{room.matrix}/send/%ff/1", {}, INVALID),
        ("PUT", f"{room.matrix}/send/m.room.member/1", {"membership": "leave"}, INVALID),
        ("PUT", f"{CLIENT}/rooms/tea/send/m.room.message/1", text("x"), INVALID),
        ("PUT", f"{CLIENT}/rooms/!1:example.org/send/m.room.message/1", text("x"), FORBIDDEN),
        ("PUT", reaction, related("m.annotation", message.event_id, key="👍"), (400, "M_DUPLICATE_ANNOTATION")),
        ("PUT", reaction, related("m.annotation", message.event_id, key=7), INVALID),
        ("PUT", f"{room.matrix}/redact/$none/1", {}, NOT_FOUND),
        ("PUT", f"{room.matrix}/redact/{elsewhere.event_id}/1", {}, INVALID),
        ("PUT", f"{room.matrix}/redact/{ada.events(room)[0]['event_id']}/1", {}, FORBIDDEN),
        ("PUT", f"{state}/m.room.create", {}, FORBIDDEN),
        ("PUT", f"{state}/org.example.board/{bob.id}", {}, FORBIDDEN),
        ("PUT", f"{state}/org.example.board/{'x' * 256}", {}, TOO_LARGE),
        ("PUT", f"{state}/m.room.power_levels", {"ban": "50"}, BAD_JSON),
        ("PUT", f"{state}/m.room.power_levels", {"users": {"bob": 50}}, BAD_JSON),
        ("PUT", f"{state}/m.room.power_levels", {"users": {ada.id: 101}}, FORBIDDEN),
        ("PUT", f"{state}/m.room.join_rules", {"join_rule": 7}, INVALID),
        ("PUT", f"{state}/m.room.canonical_alias", {"alias": "tea"}, INVALID),
        ("PUT", f"{state}/m.room.canonical_alias", {"alias": f"#{alias}:{SERVER}"}, (400, "M_BAD_ALIAS")),
        ("PUT", f"{state}/m.room.member/{ada.id}", {"membership": "lurk"}, INVALID),
        ("PUT", f"{state}/m.room.member/{bob.id}", {"membership": "join"}, FORBIDDEN),
        ("POST", f"{room.matrix}/invite", {}, (400, "M_MISSING_PARAM")),
        ("POST", f"{room.matrix}/invite", {"user_id": 7}, BAD_JSON),
        ("POST", f"{room.matrix}/invite", {"user_id": nobody}, NOT_FOUND),
        ("POST", f"{room.matrix}/invite", {"user_id": ada.id}, FORBIDDEN),
        ("POST", f"{room.matrix}/kick", {"user_id": bob.id}, FORBIDDEN),
        ("POST", f"{room.matrix}/unban", {"user_id": bob.id}, FORBIDDEN),
        ("POST", f"{room.matrix}/leave", {"reason": 7}, BAD_JSON),
        ("POST", f"{CLIENT}/join/%23none:{SERVER}", {}, NOT_FOUND),
        ("POST", create, {"room_version": "1"}, (400, "M_UNSUPPORTED_ROOM_VERSION")),
        ("POST", create, {"preset": "party"}, BAD_JSON),
        ("POST", create, {"room_alias_name": alias}, (400, "M_ROOM_IN_USE")),
        ("POST", create, new_room | {"invite": [bob.id, nobody]}, NOT_FOUND),
        ("POST", create, new_room | {"initial_state": [{"type": "m.room.create", "content": {}}]}, FORBIDDEN),
        ("POST", f"{room.matrix}/receipt/m.seen/{message.event_id}", {}, INVALID),
        ("POST", f"{room.matrix}/receipt/m.read/{message.event_id}", {"thread_id": 7}, INVALID),
        ("POST", f"{room.matrix}/read_markers", {"m.fully_read": message.event_id, "m.read": "$none"}, NOT_FOUND),
        ("PUT", f"{room.matrix}/typing/{ada.id}", {"typing": "yes"}, BAD_JSON),
        ("PUT", f"{room.matrix}/typing/{bob.id}", {"typing": True}, FORBIDDEN),
        ("PUT", f"{profile}/displayname", {"displayname": 7}, BAD_JSON),
        ("PUT", f"{profile}/displayname", {"displayname": "x" * 1000}, BAD_JSON),
        ("PUT", f"{profile}/avatar_url", {"avatar_url": "picture.png"}, INVALID),
        ("PUT", f"{CLIENT}/profile/{bob.id}/displayname", {"displayname": "Eve"}, FORBIDDEN),
        ("PUT", f"{own}/account_data/org.example.theme", [], BAD_JSON),
        ("PUT", f"{own}/rooms/{room.id}/account_data/m.fully_read", {}, (405, "M_BAD_JSON")),
        ("PUT", f"{CLIENT}/user/{bob.id}/account_data/org.example.theme", {}, FORBIDDEN),
        ("GET", f"{CLIENT}/user/{bob.id}/account_data/m.direct", None, FORBIDDEN),
        ("PUT", f"{directory}{alias}:{SERVER}", {"room_id": room.id}, (409, "M_UNKNOWN")),
        ("PUT", f"{CLIENT}/directory/room/tea", {"room_id": room.id}, INVALID),
        ("POST", f"{own}/filter", {"room": {"timeline": {"limit": -1}}}, BAD_JSON),
        ("GET", f"{CLIENT}/sync?since=yesterday", None, INVALID),
        ("GET", f"{CLIENT}/sync?timeout=soon", None, INVALID),
        ("GET", f"{CLIENT}/sync?filter=%7B", None, NOT_JSON),
        ("GET", f"{room.matrix}/messages?dir=up", None, INVALID),
        ("GET", f"{room.matrix}/messages?dir=b&from=start", None, INVALID),
        ("GET", f"{room.matrix}/messages?dir=b&limit=-1", None, INVALID),
        ("GET", f"{room.matrix}/event/{elsewhere.event_id}", None, NOT_FOUND),
        ("GET", f"{state}/m.room.topic", None, NOT_FOUND),
        ("GET", f"{CLIENT_V1}/media/download/{SERVER}/none", None, NOT_FOUND),
        ("GET", f"{CLIENT_V1}/media/thumbnail/{SERVER}/none?width=0&height=1", None, INVALID),
        ("GET", f"{CLIENT}/teapot", None, (404, "M_UNRECOGNIZED")),
        ("DELETE", send, None, (405, "M_UNRECOGNIZED")),
    ]

    def everything():
        syncs = [user.sync() | {"next_batch": None} for user in (ada, bob)]
        natives = [user.get("/v1/overview") | {"position": None} for user in (ada, bob)]
        aliases = [ada.request("GET", f"{directory}{name}:{SERVER}").json() for name in (alias, new_alias)]
        return syncs, natives, aliases, ada.get(f"{CLIENT}/publicRooms")

    before = everything()
    got = [(method, path[:120], error_of(ada.request(method, path, body))) for method, path, body, _ in cases]
    assert got == [(method, path[:120], error) for method, path, _, error in cases]
    assert everything() == before
    # A refused send has not used up its transaction id.
    assert ok(ada.request("PUT", send, text("Yes.")))["event_id"] == ada.last_message(room).event_id


def test_bad_credentials_and_registrations():
    ada, anonymous, name = User.create("ada"), User("anonymous", None), unique("new")

    def login(**body):
        return error_of(anonymous.request("POST", f"{CLIENT}/login", body))

    def register(**body):
        return error_of(anonymous.request("POST", f"{CLIENT}/register", body | {"auth": {"type": "m.login.dummy"}}))

    assert error_of(anonymous.request("GET", f"{CLIENT}/sync")) == (401, "M_MISSING_TOKEN")
    assert error_of(User("anonymous", "wrong").request("GET", f"{CLIENT}/sync")) == (401, "M_UNKNOWN_TOKEN")
    assert error_of(ROOT.request("GET", f"{CLIENT}/sync")) == FORBIDDEN
    assert login(type="m.login.telepathy") == (400, "M_UNKNOWN")
    assert login(type="m.login.password", user=ada.name, password=7) == BAD_JSON
    assert login(type="m.login.password", user=ada.name, password="wrong horse") == FORBIDDEN
    assert register(username="two words", password="correct horse") == (400, "M_INVALID_USERNAME")
    assert register(username=ada.name, password="correct horse") == (400, "M_USER_IN_USE")
    assert register(username=name) == (400, "M_MISSING_PARAM")
    assert ROOT.request("GET", f"/v1/users/{name}").status_code == 404
