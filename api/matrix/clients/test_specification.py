"""Every answer and every event of the Matrix API fits the schemas of the specification, version 1.17."""

import os
import re
import struct
import zlib
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from urllib.parse import quote, unquote

import pytest
import yaml
from jsonschema import Draft202012Validator
from referencing import Registry
from referencing.jsonschema import DRAFT202012

from devices import BACKUP, ONE_TIME, PASSWORD, CrossSigning, Device, one_time_keys, room_key
from people import APIS, CLIENT, CLIENT_V1, HTTP, ROOT, SERVER, Room, User, ok, related, text

from local_nodes import until
from support import unique

CHECKOUT = os.environ.get("QUORATE_TEST_MATRIX_SPEC", "")
DATA = Path(CHECKOUT).resolve() / "data"
ENDPOINTS, EVENTS = DATA / "api/client-server", DATA / "event-schemas/schema"
MEDIA = "/_matrix/media/v3"
# These need an issuer, a public URL, an application service, a site or a TURN server, which the shared nodes lack.
NEEDS_SETTINGS = "/login/sso/|/auth_metadata|/appservice/|/thirdparty/protocol/|/preview_url|/turnServer"
# These endpoints always refuse, because addresses are changed through /v1.
REFUSED = "POST .*(/requestToken|/3pid(/add|/bind|/delete)?)$"

pytestmark = pytest.mark.skipif(
    not CHECKOUT, reason="QUORATE_TEST_MATRIX_SPEC must name a checkout of matrix-org/matrix-spec at the tag v1.17"
)


def png(side):
    """Returns a black square."""
    header, pixels = struct.pack(">IIB4x", side, side, 8), zlib.compress(bytes(side * (side + 1)))
    chunks = (b"IHDR" + header, b"IDAT" + pixels, b"IEND")
    framed = (struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk)) for chunk in chunks)
    return b"\x89PNG\r\n\x1a\n" + b"".join(framed)


PICTURE = png(64)


@cache
def load(uri):
    """Reads a file of the checkout. No reference leads to the network."""
    source = Path(unquote(uri.removeprefix("file://"))).read_bytes()
    return DRAFT202012.create_resource(yaml.load(source, yaml.CSafeLoader))


@cache
def validator(uri):
    return Draft202012Validator({"$ref": uri}, registry=Registry(retrieve=load))


def violations(value, uri):
    return [f"{error.json_path}: {error.message}" for error in validator(uri).iter_errors(value)]


@dataclass(frozen=True)
class Operation:
    method: str
    path: str
    file: str
    key: str

    def matches(self, request):
        path = request.url.raw_path.decode().partition("?")[0]
        # The slash before an empty state key is optional.
        pattern = re.sub(r"{\w+}", "[^/]+", self.path.replace("/{stateKey}", "(/[^/]*)?"))
        return request.method == self.method and re.fullmatch(pattern, path)

    def schema(self, status):
        """Returns the address of the schema for this status. A refusal without one is a standard error."""
        method, uri = self.method.lower(), f"{ENDPOINTS.as_uri()}/definitions/errors/error.yaml"
        response = load(self.file).contents["paths"][self.key][method]["responses"].get(str(status), {})
        if "schema" in response.get("content", {}).get("application/json", {}):
            key = quote(self.key.replace("/", "~1"))
            return f"{self.file}#/paths/{key}/{method}/responses/{status}/content/application~1json/schema"
        assert status >= 400, f"{self.method} {self.path} has no answer {status} with JSON"
        return uri


def operations():
    for file in sorted(ENDPOINTS.glob("*.yaml")):
        document = load(file.as_uri()).contents
        prefix = document["servers"][0]["variables"]["basePath"]["default"]
        for key, methods in document["paths"].items():
            # A space at the end distinguishes two descriptions of one path.
            yield from (Operation(method.upper(), prefix + key.strip(), file.as_uri(), key) for method in methods)


def events_in(value):
    """Yields the events of an answer, also those inside other events."""
    if isinstance(value, dict):
        if "type" in value and "content" in value:
            yield value
        value = [inner for key, inner in value.items() if key != "content"]
    if isinstance(value, list):
        for inner in value:
            yield from events_in(inner)


def event_violations(event):
    # A redacted event lacks the content that its schema requires.
    if "redacted_because" in event.get("unsigned", {}):
        return []
    name = event["type"] + (f"${event['content'].get('msgtype')}" if event["type"] == "m.room.message" else "")
    if not name.startswith("m."):
        return []
    # /sync omits the room, and an invitation has stripped events. The schema of the endpoint checks these fields.
    omitted = {"room_id": f"!0:{SERVER}", "event_id": "$0", "origin_server_ts": 0}
    return [f"{name} {violation}" for violation in violations(omitted | event, (EVENTS / f"{name}.yaml").as_uri())]


class Checker:
    """Validates each response of the Matrix API that a test receives."""

    def __init__(self):
        self.operations = list(operations())
        self.succeeded, self.violations, self.events = set(), set(), []

    def __call__(self, response):
        if response.url.path.startswith("/v1/"):
            return
        matching = [operation for operation in self.operations if operation.matches(response.request)]
        assert matching, f"the specification lacks {response.request.method} {response.url.path}"
        if response.is_success:
            self.succeeded.update(matching)
        if response.is_success and re.search("/(download|thumbnail)/", response.url.path):
            return
        response.read()
        assert response.headers["content-type"] == "application/json"
        answer, operation = response.json(), matching[0]
        events = list(events_in(answer))
        if operation.path == f"{CLIENT}/events" and response.is_success:
            # This stream also has typing, receipts and account data, but its schema describes only room events.
            answer["chunk"] = [event for event in answer["chunk"] if "sender" in event]
        if operation.path.startswith(f"{CLIENT}/devices"):
            # matrix-nio requires these fields, so a device has them as null, as in Synapse.
            for device in answer.get("devices", [answer]):
                device.update(
                    {field: "" for field in ("display_name", "last_seen_ip") if device.get(field, "") is None}
                )
        found = violations(answer, operation.schema(response.status_code))
        for event in events:
            if event not in self.events:
                self.events.append(event)
                found += event_violations(event)
        self.violations.update(f"{operation.method} {operation.path} {violation}" for violation in found)


@pytest.fixture
def checker(monkeypatch):
    checker = Checker()
    monkeypatch.setitem(HTTP.event_hooks, "response", [checker])
    return checker


def call(user, method, path, body=None, status=200, **params):
    response = user.request(method, path, body, **params)
    assert response.status_code == status, f"{method} {path}: {response.text}"
    return response.json()


def sign_in_and_out(nobody):
    name, password = unique("eve"), "correct horse battery"
    nobody.get("/_matrix/client/versions")
    # Only a node with --public-url has an answer.
    assert nobody.request("GET", "/.well-known/matrix/client").status_code in (200, 404)
    assert nobody.request("GET", f"{CLIENT_V1}/auth_metadata").status_code in (200, 404)
    nobody.get(f"{CLIENT}/login")
    nobody.get(f"{CLIENT}/register/available", username=name)
    account = {"username": name, "password": password}
    session = call(nobody, "POST", f"{CLIENT}/register", account, 401)["session"]
    auth = {"auth": {"type": "m.login.dummy", "session": session}}
    pair = call(nobody, "POST", f"{CLIENT}/register", account | auth | {"refresh_token": True})
    first = User(name, call(nobody, "POST", f"{CLIENT}/refresh", pair)["access_token"])
    nobody.get(f"{CLIENT_V1}/register/m.login.registration_token/validity", token="unknown")
    call(nobody, "GET", f"{CLIENT}/register/available", status=400, username=name)
    login = {"type": "m.login.password", "identifier": {"type": "m.id.user", "user": name}}
    call(nobody, "POST", f"{CLIENT}/login", login | {"password": "wrong"}, 403)
    second = User(name, call(nobody, "POST", f"{CLIENT}/login", login | {"password": password})["access_token"])
    first.get(f"{CLIENT}/account/whoami")
    call(first, "POST", f"{CLIENT}/logout", {})
    call(second, "POST", f"{CLIENT}/logout/all", {})
    call(first, "GET", f"{CLIENT}/account/whoami", status=401)


def use_devices(peer):
    phone = Device.of_new_user("eve", password=PASSWORD)
    since, auth = phone.sync()["next_batch"], {"auth": phone.auth()}
    phone.another("DESK")
    call(phone, "PUT", f"{CLIENT}/devices/DESK", {"display_name": "Desk"})
    for path in ("devices", "devices/DESK", "account/3pid", "thirdparty/protocols"):
        phone.get(f"{CLIENT}/{path}")

    phone.get(f"{CLIENT}/admin/whois/{phone.id}")
    call(phone, "POST", f"{CLIENT_V1}/login/get_token", auth)
    for path in (f"/user/{phone.id}/openid/request_token", "/account/3pid/unbind"):
        ok(phone.post(path, {}))

    identity, keys = phone.upload_identity(), CrossSigning(phone)
    ok(phone.upload(one_time_keys=one_time_keys("a"), fallback_keys=one_time_keys("b")))
    ok(phone.post("/keys/device_signing/upload", keys.body))
    for signed in (keys.self_signing.sign(identity), identity):
        ok(phone.post("/keys/signatures/upload", {phone.id: {"PHONE": signed}}))
    phone.keys_of(phone)
    call(peer, "POST", f"{CLIENT}/keys/claim", {"one_time_keys": {phone.id: {"PHONE": ONE_TIME}}})
    phone.send_note(phone, {"cups": 2})
    phone.get(f"{CLIENT}/keys/changes", to=phone.sync(since)["next_batch"], **{"from": since})

    old, version, sessions = phone.create_backup(), phone.create_backup(), {"sessions": {"a": room_key()}}
    call(phone, "PUT", f"{CLIENT}/room_keys/version/{version}", BACKUP)
    for path, body in [("", {"rooms": {"!a:b": sessions}}), ("/!a:b", sessions), ("/!a:b/a", room_key())]:
        assert phone.backup("PUT", old, path, body).status_code == 403
        for method in ("PUT", "GET", "DELETE"):
            ok(phone.backup(method, version, path, body))
    for method, path in [("GET", ""), ("GET", f"/{old}"), ("DELETE", f"/{old}")]:
        call(phone, method, f"{CLIENT}/room_keys/version{path}")

    for method, path, body in [
        ("DELETE", "devices/DESK", {}),
        ("POST", "delete_devices", {"devices": []}),
        ("POST", "account/password", {"new_password": PASSWORD}),
        ("POST", "account/deactivate", {}),
    ]:
        call(phone, method, f"{CLIENT}/{path}", body, 401)
        call(phone, method, f"{CLIENT}/{path}", body | auth)


def use_push(user):
    rule = f"{CLIENT}/pushrules/global/content/tea"
    call(user, "PUT", rule, {"pattern": "tea", "actions": ["notify"]})
    for field, value in [("enabled", False), ("actions", [{"set_tweak": "sound", "value": "bell"}])]:
        call(user, "PUT", f"{rule}/{field}", {field: value})
        user.get(f"{rule}/{field}")
    user.get(rule)
    user.get(f"{CLIENT}/pushrules/")
    user.get(f"{CLIENT}/pushrules/global/")
    call(user, "DELETE", rule)
    call(user, "POST", f"{CLIENT}/pushers/set", {"app_id": "org.example", "pushkey": "a", "kind": None})
    user.get(f"{CLIENT}/pushers")
    assert user.get(f"{CLIENT}/notifications")["notifications"]


def use_space(user, room):
    space = call(user, "POST", f"{CLIENT}/createRoom", {"creation_content": {"type": "m.space"}})["room_id"]
    call(user, "PUT", f"{CLIENT}/rooms/{space}/state/m.space.child/{room.id}", {"via": [SERVER]})
    assert len(user.get(f"{CLIENT_V1}/rooms/{space}/hierarchy")["rooms"]) == 2
    allow = [{"type": "m.room_membership", "room_id": space}]
    ok(user.matrix.set_state(room, "m.room.join_rules", {"join_rule": "restricted", "allow": allow}))
    assert user.get(f"{CLIENT_V1}/room_summary/{room.id}")["allowed_room_ids"] == [space]


def use_media(user):
    uri = call(user, "POST", f"{MEDIA}/upload", PICTURE, filename="tea.png")["content_uri"]
    file = uri.removeprefix("mxc://")
    for prefix in (MEDIA, f"{CLIENT_V1}/media"):
        user.get(f"{prefix}/config")
        assert user.get(f"{prefix}/download/{file}") == user.get(f"{prefix}/download/{file}/cup.png") == PICTURE
        user.get(f"{prefix}/thumbnail/{file}", width=32, height=32)
        call(user, "GET", f"{prefix}/download/{SERVER}/unknown", status=404)
    reserved = call(user, "POST", "/_matrix/media/v1/create", {})["content_uri"].removeprefix("mxc://")
    call(user, "PUT", f"{MEDIA}/upload/{reserved}", PICTURE)
    for path in ("user", "user/tea", "location", "location/tea"):
        user.get(f"{CLIENT}/thirdparty/{path}", userid=user.id, alias=f"#tea:{SERVER}")
    return uri


def use_profiles(ada, bob, avatar):
    ok(ada.v1.set_display_name("Ada L."))
    ok(bob.matrix.set_display_name("Bob Ö."))
    call(ada, "PUT", f"{CLIENT}/profile/{ada.id}/avatar_url", {"avatar_url": avatar})
    call(ada, "PUT", f"{CLIENT}/profile/{ada.id}/m.tz", {"m.tz": "Europe/London"})
    call(bob, "DELETE", f"{CLIENT}/profile/{bob.id}/m.tz")
    call(bob, "POST", f"{CLIENT}/users/{ada.id}/report", {"reason": "spam"})
    call(ada, "PUT", f"{CLIENT}/presence/{ada.id}/status", {"presence": "online", "status_msg": "Tea"})
    for user in (ada, bob):
        for field in ("", "/displayname", "/avatar_url", "/m.tz"):
            assert bob.request("GET", f"{CLIENT}/profile/{user.id}{field}").status_code in (200, 404)
        bob.get(f"{CLIENT}/presence/{user.id}/status")
        assert call(bob, "POST", f"{CLIENT}/user_directory/search", {"search_term": user.name})["results"]


def use_account(user, room):
    own = f"{CLIENT}/user/{user.id}"
    user.get(f"{CLIENT}/capabilities")
    user.get(f"{CLIENT}/pushrules/")
    user.get(f"{CLIENT}/pushrules/global/")
    user.get(f"{CLIENT}/joined_rooms")
    filter_id = call(user, "POST", f"{own}/filter", {"room": {"timeline": {"limit": 3}}})["filter_id"]
    user.get(f"{own}/filter/{filter_id}")
    for path in (f"{own}/account_data/org.example.tea", f"{own}/rooms/{room.id}/account_data/org.example.tea"):
        call(user, "GET", path, status=404)
        call(user, "PUT", path, {"cups": 2})
        user.get(path)
    for tag in ("m.favourite", "u.tea"):
        call(user, "PUT", f"{own}/rooms/{room.id}/tags/{tag}", {"order": 0.5})
    call(user, "DELETE", f"{own}/rooms/{room.id}/tags/u.tea")
    user.get(f"{own}/rooms/{room.id}/tags")


def knock_and_upgrade(owner, guest):
    room = owner.matrix.create_room()
    ok(owner.matrix.set_state(room, "m.room.join_rules", {"join_rule": "knock"}))
    call(guest, "POST", f"{CLIENT}/knock/{room.id}", {})
    call(owner, "POST", f"{room.matrix}/upgrade", {"new_version": "11"})


def use_directory(owner, guest, room, avatar):
    name = f"#{unique('tea')}:{SERVER}"
    alias, listing = f"{CLIENT}/directory/room/{quote(name)}", f"{CLIENT}/directory/list/room/{room.id}"
    call(owner, "PUT", alias, {"room_id": room.id})
    call(owner, "PUT", alias, {"room_id": room.id}, 409)
    call(owner, "PUT", listing, {"visibility": "public"})
    ok(owner.matrix.set_open(room, True))
    state = {"canonical_alias": {"alias": name}, "topic": {"topic": "Tea"}, "avatar": {"url": avatar}}
    for kind, content in state.items():
        call(owner, "PUT", f"{room.matrix}/state/m.room.{kind}/", content)
    for path in (alias, listing, f"{room.matrix}/aliases", f"{CLIENT}/publicRooms"):
        owner.get(path)
    call(owner, "POST", f"{CLIENT}/publicRooms", {"limit": 1})
    call(guest, "POST", f"{CLIENT}/join/{quote(name)}", {})
    call(owner, "DELETE", alias)


def write(api, owner, member, room):
    """Fills the room with messages of each kind, and returns one that has every relation."""
    actor, other = owner.through(api), member.through(api)
    root = owner.say(room, "Is the Longjing in?")
    ok(other.send(room, "It is", thread=root))
    reply = member.last_message(room)
    ok(other.edit(reply, "It is in"))
    ok(actor.edit(root, "Is the Sencha in?"))
    for key in ("👍", "tea"):
        ok(other.react(root, key))
    ok(other.unreact(root, "tea"))
    ok(actor.pin(root))
    ok(actor.set_title(room, f"Tea by {api}"))
    ok(actor.send_file(room, "tea.png", PICTURE))
    ok(actor.send_file(room, "prices.txt", b"Sencha 4"))
    ok(actor.redact(owner.say(room, "A mistake")))
    ok(other.set_typing(room, True))
    native = {"text": "Look", "reply_to": root.seq, "mentions": [member.name]}
    ok(owner.request("POST", f"{room.v1}/messages", native))
    html = text("Hot") | {"format": "org.matrix.custom.html", "formatted_body": "<b>Hot</b>"}
    ok(member.matrix.send_event(room, "m.room.message", html))
    ok(member.matrix.send_event(room, "org.example.cup", related("m.reference", root.event_id)))
    return root


def mark_read(owner, member, root):
    room, markers = root.room, dict.fromkeys(("m.fully_read", "m.read", "m.read.private"), root.event_id)
    ok(member.v1.mark_read(root))
    call(owner, "POST", f"{room.matrix}/read_markers", markers)
    reply = member.say(room, "Two cups", thread=root)
    call(owner, "POST", f"{room.matrix}/receipt/m.read/{reply.event_id}", {"thread_id": root.event_id})


def moderate(api, owner, room):
    actor, user = owner.through(api), User.create("eve")
    since = user.sync()["next_batch"]
    ok(actor.invite(room, user))
    assert room.id in user.sync(since)["rooms"]["invite"]
    ok(user.through(api).join(room))
    ok(actor.set_role(room, user, "moderator"))
    since = user.sync(since)["next_batch"]
    ok(actor.kick(room, user))
    assert room.id in user.sync(since)["rooms"]["leave"]
    ok(actor.ban(room, user))
    call(user, "POST", f"{room.matrix}/join", {}, 403)
    ok(actor.unban(room, user))
    ok(actor.invite(room, user))
    ok(user.matrix.leave(room))
    user.get(f"{CLIENT}/sync", filter={"room": {"include_leave": True}})
    call(user, "POST", f"{room.matrix}/forget", {})


def read(user, message):
    room, lazy = message.room, {"lazy_load_members": True}
    for path in ("state", "state/m.room.create/", f"state/m.room.member/{user.id}", "members", "joined_members"):
        user.get(f"{room.matrix}/{path}")
    user.events(room)
    user.get(f"{room.matrix}/initialSync")
    user.get(f"{CLIENT}/events/{message.event_id}")
    user.get(f"{CLIENT_V1}/rooms/{room.id}/timestamp_to_event", ts=0, dir="f")
    call(user, "POST", f"{room.matrix}/report/{message.event_id}", {"reason": "spam"})
    call(user, "POST", f"{room.matrix}/report", {"reason": "spam"})
    until(lambda: user.get("/v1/search", q="Sencha")["complete"])
    criteria = {"room_events": {"search_term": "Sencha", "event_context": {"include_profile": True}}}
    found = call(user, "POST", f"{CLIENT}/search", {"search_categories": criteria})
    assert found["search_categories"]["room_events"]["results"]
    user.event(message)
    user.get(f"{room.matrix}/messages", dir="f", limit=10, filter=lazy)
    user.get(f"{room.matrix}/context/{message.event_id}", filter=lazy)
    call(user, "GET", f"{room.matrix}/event/$unknown", status=404)
    relations = f"{CLIENT_V1}/rooms/{room.id}/relations/{message.event_id}"
    for path in ("", "/m.thread", "/m.annotation/m.reaction"):
        assert user.get(relations + path, recurse="true", limit=2)["chunk"]
    assert user.get(f"{CLIENT_V1}/rooms/{room.id}/threads")["chunk"]


def test_answers_and_events_fit_the_schemas(checker):
    nobody, ada, bob = User("nobody", None), User.create("ada"), User.create("bob")
    since = bob.sync()["next_batch"]
    sign_in_and_out(nobody)
    avatar = use_media(ada)
    rooms = [ada.through(api).create_room() for api in APIS]
    for room in rooms:
        ada.add(room, bob)
        for api in APIS:
            moderate(api, ada, room)
            root = write(api, ada, bob, room)
        read(bob, root)
    mark_read(ada, bob, root)
    ok(ada.v1.set_open(rooms[0], True))
    use_directory(ada, User.create("eve"), rooms[1], avatar)
    use_profiles(ada, bob, avatar)
    use_account(bob, rooms[0])
    use_devices(ada)
    use_push(bob)
    use_space(ada, rooms[1])
    knock_and_upgrade(ada, bob)

    direct = ok(ada.request("PUT", f"/v1/direct/{bob.name}", {}))
    ada.say(Room(direct["room"], f"!{direct['id']}:{SERVER}"), "Between us")
    call(ada, "POST", f"{CLIENT}/createRoom", {"preset": "trusted_private_chat", "is_direct": True, "invite": [bob.id]})
    ada.sync()
    bob.sync(since)
    bob.sync(since, use_state_after="true")
    bob.get(f"{CLIENT}/events", timeout=0, **{"from": since})
    timeline = {"limit": 2, "unread_thread_notifications": True}
    bob.get(f"{CLIENT}/sync", filter={"room": {"timeline": timeline, "state": {"lazy_load_members": True}}})

    since = bob.sync()["next_batch"]
    ok(ROOT.request("DELETE", rooms[0].v1))
    assert rooms[0].id in bob.sync(since)["rooms"]["leave"]

    assert not checker.violations, "\n".join(sorted(checker.violations))
    types = {event["type"] for event in checker.events}
    assert types >= {"m.direct", "m.fully_read", "m.reaction", "m.receipt", "m.room.redaction", "m.tag", "m.typing"}

    # The nodes serve every endpoint but one, and each must be called above.
    for operation in set(checker.operations) - checker.succeeded:
        if re.match(REFUSED, f"{operation.method} {operation.path}"):
            assert ada.request("POST", operation.path, {}).status_code in (400, 403)
        elif operation.path.startswith("/_matrix") and not re.search(NEEDS_SETTINGS, operation.path):
            assert (operation.method, operation.path) == ("GET", f"{CLIENT}/initialSync")
