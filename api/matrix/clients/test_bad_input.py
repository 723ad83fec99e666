"""Bad input gets the specification's error, and changes nothing."""

import json

from devices import (
    BACKUP,
    BAD_JSON,
    FORBIDDEN,
    INVALID,
    MISSING,
    NOT_FOUND,
    NOT_JSON,
    PASSWORD,
    TOO_LARGE,
    CrossSigning,
    Device,
    error_of,
    one_time_keys,
    room_key,
)
from people import CLIENT, CLIENT_V1, ROOT, SERVER, User, ok, related, text

from support import unique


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
        ("POST", f"{room.matrix}/invite", {}, MISSING),
        ("POST", f"{room.matrix}/invite", {"user_id": 7}, BAD_JSON),
        ("POST", f"{room.matrix}/invite", {"user_id": nobody}, NOT_FOUND),
        ("POST", f"{room.matrix}/invite", {"user_id": ada.id}, FORBIDDEN),
        ("POST", f"{room.matrix}/kick", {"user_id": bob.id}, FORBIDDEN),
        ("POST", f"{room.matrix}/unban", {"user_id": bob.id}, (403, "M_BAD_STATE")),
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
        syncs = [user.sync() | {"next_batch": None, "presence": None} for user in (ada, bob)]
        natives = [user.get("/v1/overview") | {"position": None} for user in (ada, bob)]
        aliases = [ada.request("GET", f"{directory}{name}:{SERVER}").json() for name in (alias, new_alias)]
        return syncs, natives, aliases, ada.get(f"{CLIENT}/publicRooms")

    before = everything()
    got = [(method, path[:120], error_of(ada.request(method, path, body))) for method, path, body, _ in cases]
    assert [answer for answer, case in zip(got, cases, strict=True) if answer[2] != case[3]] == []
    assert everything() == before
    # A refused send has not used up its transaction id.
    assert ok(ada.request("PUT", send, text("Yes.")))["event_id"] == ada.last_message(room).event_id


def test_bad_requests_about_devices_keys_and_push_change_nothing():
    ada = Device.of_new_user("ada", password=PASSWORD)
    room, identity, version = ada.matrix.create_room(), ada.upload_identity(), ada.create_backup()
    master, good = CrossSigning(ada).body["master_key"], one_time_keys("good")
    send, signing, rules = "/sendToDevice/org.example.note/1", "/keys/device_signing/upload", "/pushrules/global"
    key, described = f"/room_keys/keys/{room.id}/a?version={version}", f"/room_keys/version/{version}"
    terms, deep = {"search_categories": {"room_events": {"search_term": "tea"}}}, json.loads("[" * 70 + "]" * 70)
    pusher = {"app_id": "org.example", "pushkey": "a", "kind": "http"}

    cases = [
        ("PUT", "/devices/PHONE", {"display_name": 7}, BAD_JSON),
        ("PUT", "/devices/PHONE", {"display_name": "x" * 1000}, BAD_JSON),
        ("PUT", "/devices/a%00b", {"display_name": "Desk"}, NOT_FOUND),
        ("DELETE", "/devices/PHONE", b"{", NOT_JSON),
        ("DELETE", "/devices/PHONE", {"auth": ada.auth(7)}, INVALID),
        ("DELETE", "/devices/PHONE", {"auth": ada.auth("x" * 2000)}, INVALID),
        ("POST", "/delete_devices", {"devices": "PHONE", "auth": ada.auth()}, BAD_JSON),
        ("POST", "/account/password", {"auth": ada.auth()}, BAD_JSON),
        ("POST", "/account/password", {"new_password": "", "auth": ada.auth()}, INVALID),
        ("POST", "/login", ada.auth() | {"device_id": "*"}, INVALID),
        ("POST", "/login", ada.auth() | {"device_id": "x" * 200}, INVALID),
        ("POST", "/login", ada.auth() | {"device_id": "a\0b"}, INVALID),
        ("POST", "/login", {"type": "m.login.token", "token": "none"}, FORBIDDEN),
        ("POST", "/login", {"type": "m.login.application_service", "user": ada.name}, FORBIDDEN),
        ("POST", "/keys/upload", {"device_keys": 7}, BAD_JSON),
        ("POST", "/keys/upload", {"device_keys": identity | {"keys": {"ed25519:PHONE": 7}}}, BAD_JSON),
        ("POST", "/keys/upload", {"device_keys": identity | {"signatures": {ada.id: 7}}}, BAD_JSON),
        ("POST", "/keys/upload", {"device_keys": identity | {"x": deep}}, BAD_JSON),
        ("POST", "/keys/upload", {"device_keys": identity | {"x": "x" * 17_000}}, TOO_LARGE),
        ("POST", "/keys/upload", {"one_time_keys": []}, BAD_JSON),
        ("POST", "/keys/upload", {"one_time_keys": good | {"unnamed": "key"}}, BAD_JSON),
        ("POST", "/keys/upload", {"one_time_keys": good, "fallback_keys": {"a:b\0": "key"}}, BAD_JSON),
        ("POST", "/keys/query", {}, BAD_JSON),
        ("POST", "/keys/query", {"device_keys": {ada.id: "PHONE"}}, BAD_JSON),
        ("POST", "/keys/query", {"device_keys": {"": [], "@\0:localhost": []}}, (200, None)),
        ("POST", "/keys/claim", {"one_time_keys": {ada.id: ["PHONE"]}}, BAD_JSON),
        ("POST", "/keys/claim", {"one_time_keys": {ada.id: {"\0": "", "x" * 70_000: "a"}}}, (200, None)),
        ("GET", "/keys/changes", None, MISSING),
        ("GET", "/keys/changes?from=yesterday", None, INVALID),
        ("GET", f"/keys/changes?from=s1_{2**64 - 1}", None, (200, None)),
        ("GET", f"/sync?since=s1_1_d{2**64 - 1}_p{2**64 - 1}-1", None, (200, None)),
        ("POST", signing, {"master_key": "key"}, BAD_JSON),
        ("POST", signing, {"master_key": master | {"keys": {}}}, INVALID),
        ("POST", signing, {"master_key": master | {"usage": ["self_signing"]}}, INVALID),
        ("POST", signing, {"master_key": master, "user_signing_key": master}, INVALID),
        ("POST", "/keys/signatures/upload", {ada.id: 7}, BAD_JSON),
        ("PUT", send, {}, BAD_JSON),
        ("PUT", send, {"messages": {ada.id: {"PHONE": "note"}}}, BAD_JSON),
        ("PUT", send, {"messages": {ada.id: {"PHONE": {"x": deep}}}}, BAD_JSON),
        ("PUT", f"/sendToDevice/{'x' * 256}/1", {"messages": {ada.id: {"*": {}}}}, TOO_LARGE),
        ("POST", "/room_keys/version", {"auth_data": {}}, BAD_JSON),
        ("PUT", described, BACKUP | {"algorithm": "other"}, INVALID),
        ("PUT", described, BACKUP | {"version": "0"}, INVALID),
        ("DELETE", "/room_keys/version/latest", None, NOT_FOUND),
        ("PUT", key, room_key(first_message_index=-1), BAD_JSON),
        ("PUT", key, room_key(session_data=deep), BAD_JSON),
        ("PUT", f"/room_keys/keys/a%00b/a?version={version}", room_key(), BAD_JSON),
        ("PUT", f"/room_keys/keys?version={version}", {"rooms": {room.id: {}}}, BAD_JSON),
        ("GET", "/room_keys/keys", None, MISSING),
        ("GET", key, None, NOT_FOUND),
        ("POST", "/search", {"search_categories": {}}, BAD_JSON),
        ("POST", "/search", {"search_categories": {"room_events": {"search_term": ' \0"'}}}, (200, None)),
        ("POST", "/search?next_batch=1_2", terms, INVALID),
        ("POST", f"/search?next_batch={'_'.join([str(2**64 - 1)] * 4)}", terms, (200, None)),
        ("GET", f"/../v1/rooms/{room.id}/hierarchy?max_depth=-1", None, INVALID),
        ("GET", f"/../v1/rooms/{room.id}/hierarchy?from=start", None, INVALID),
        ("GET", "/../v1/room_summary/tea", None, INVALID),
        ("POST", f"/rooms/{room.id}/report/$none", {}, NOT_FOUND),
        ("PUT", f"/presence/{ada.id}/status", {"presence": "asleep"}, INVALID),
        ("PUT", f"/presence/@nobody:{SERVER}/status", {"presence": "online"}, FORBIDDEN),
        ("PUT", f"{rules}/override/tea", {"actions": "notify"}, BAD_JSON),
        ("PUT", f"{rules}/content/tea", {"actions": []}, BAD_JSON),
        ("PUT", f"{rules}/override/.m.rule.master/enabled", {"enabled": "yes"}, BAD_JSON),
        ("DELETE", f"{rules}/override/.m.rule.master", None, INVALID),
        ("DELETE", f"{rules}/override/none", None, NOT_FOUND),
        ("POST", "/pushers/set", pusher, INVALID),
        ("POST", "/pushers/set", pusher | {"kind": "email"}, INVALID),
        ("GET", "/notifications?from=start", None, INVALID),
        ("GET", "/login/sso/redirect", None, MISSING),
    ]

    def everything():
        answers = [ada.get(CLIENT + path) for path in ("/devices", "/room_keys/version", "/pushrules/", "/pushers")]
        return answers, ada.keys_of(ada), ada.sync() | {"next_batch": None, "presence": None}

    before = everything()
    got = [(method, path[:120], error_of(ada.request(method, CLIENT + path, body))) for method, path, body, _ in cases]
    assert [answer for answer, case in zip(got, cases, strict=True) if answer[2] != case[3]] == []
    assert everything() == before
    ada.sign_in()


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
    assert register(username=name) == MISSING
    assert ROOT.request("GET", f"/v1/users/{name}").status_code == 404
