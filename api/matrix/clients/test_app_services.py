"""Application services: their registration files, what they may do, and the events that they get."""

import json
import time
from urllib.parse import quote

import pytest

from integrations import (
    ALLOWED,
    PASSWORD,
    Nodes,
    Recorder,
    Service,
    add_second_factor,
    ids,
    refusal,
    token,
)
from people import APIS, CLIENT, CLIENT_V1, SERVER, User, ok, text
from test_specification import PICTURE

from local_nodes import until
from support import long, unique

FORBIDDEN, EXCLUSIVE = (403, "M_FORBIDDEN"), (400, "M_EXCLUSIVE")


def bodies(events):
    return [event["content"]["body"] for event in events if "body" in event["content"]]


def alias_path(name):
    return f"{CLIENT}/directory/room/{quote(f'#{name}:{SERVER}')}"


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with Nodes(tmp_path_factory.mktemp("services"), preview_allow=ALLOWED) as nodes:
        yield nodes


@pytest.fixture
def ada(nodes):
    return nodes.user("ada")


# It has the layout and the extra fields of the files that mautrix bridges write.
YAML = """# Keep this file secret.
id: {id}
url: {url}
as_token: {as_token}
hs_token: "{hs_token}"
sender_localpart: Xq7{as_token:.8}
rate_limited: false
namespaces:
    users:
        - regex: ^@{id}bot:localhost$
          exclusive: true
        - regex: '^@{id}_.*:localhost$'
          exclusive: true
    aliases: []
    rooms:
protocols: [tea]
de.sorunome.msc2409.push_ephemeral: true
receive_ephemeral: true
"""
FILES = {
    "as a bridge writes it": lambda yaml, _: yaml.encode(),
    "BOM and CRLF": lambda yaml, _: yaml.replace("\n", "\r\n").encode("utf-8-sig"),
    "UTF-16": lambda yaml, _: yaml.replace("\n", "\r\n").encode("utf-16"),
    "tabs after colons and at line ends": lambda yaml, _: yaml.replace(": ", ":\t").replace("\n", "\t\n").encode(),
    "document markers": lambda yaml, _: f"---\n{yaml}...".encode(),
    "JSON with tabs": lambda _, fields: json.dumps(fields, indent="\t").encode(),
}


@pytest.mark.parametrize("form", FILES)
def test_a_registration_file_is_added_listed_and_removed(nodes, tmp_path, form):
    with Recorder() as server:
        service, file = Service(nodes, server), tmp_path / "registration.yaml"
        fields = service.registration() | {"id": service.id}
        file.write_bytes(FILES[form](YAML.format(**fields), fields))
        added = nodes.command("matrix", "service", "add", file)
        assert added.returncode == 0, added.stderr
        nodes.catch_up()
        ok(service.register(f"{service.prefix}ben"))
        ok(service.bot.request("POST", f"{CLIENT_V1}/appservice/{service.id}/ping", {}))
        assert server.requests[0].headers["authorization"] == f"Bearer {service.hs_token}"

    listed = nodes.command("matrix", "service", "list").stdout
    assert server.url in listed
    assert service.as_token not in listed
    assert service.hs_token not in listed
    assert nodes.command("matrix", "service", "remove", service.id).returncode == 0
    nodes.catch_up()
    assert refusal(service.bot.request("GET", f"{CLIENT}/account/whoami")) == (401, "M_UNKNOWN_TOKEN")
    nodes.root.get(f"/v1/users/{service.prefix}ben")


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("hs_token:", "hs-token:", "hs_token"),
        ("    users", "\tusers", "line 9"),
        ('"{hs_token}"', '"{hs_token}', "line"),
        ('"{hs_token}"', "secret", "16 to 256"),
        ("_.*", "_(?!x).*", "look-around"),
    ],
)
def test_a_faulty_file_is_refused_with_its_reason_and_without_its_tokens(nodes, tmp_path, old, new, message):
    with Recorder() as server:
        service, file = Service(nodes, server), tmp_path / "registration.yaml"
        file.write_text(YAML.replace(old, new).format(id=service.id, **service.registration()))
        added = nodes.command("matrix", "service", "add", file)
    assert added.returncode != 0
    assert message in added.stderr
    assert service.as_token not in added.stderr
    assert service.hs_token not in added.stderr


def test_only_admins_manage_services_and_only_at_allowed_addresses(nodes, service, ada):
    assert ada.request("GET", "/v1/matrix/services").status_code == 403
    assert ada.request("PUT", service.path, service.registration()).status_code == 403
    assert ada.request("DELETE", service.path).status_code == 403
    assert nodes.root.request("PUT", f"{service.path}2", service.registration()).status_code == 409
    with Recorder("127.0.0.1") as unlisted:
        response = nodes.root.request("PUT", service.path, service.registration() | {"url": unlisted.url})
    assert response.status_code == 400
    assert "--outgoing-allow" in response.text


def test_a_person_cannot_become_the_sender_of_a_service(nodes, service):
    def put(sender):
        return nodes.root.request("PUT", service.path, service.registration() | {"sender_localpart": sender.name})

    admin, careful, person = nodes.user("eve"), nodes.user("eve"), nodes.user("eve", password=PASSWORD)
    ok(nodes.root.request("PATCH", f"/v1/users/{admin.name}", {"role": "admin"}))
    add_second_factor(careful)
    assert [put(user).status_code for user in (admin, careful, person)] == [409, 409, 409]
    ok(nodes.root.request("PATCH", f"/v1/users/{admin.name}", {"role": "user"}))
    ok(put(admin))


def test_a_service_acts_only_for_its_registered_users_and_only_with_their_rights(service, ada):
    ben, whoami = service.user("Ben[m]"), f"{CLIENT}/account/whoami"
    assert [user.get(whoami)["user_id"] for user in (service.bot, ben)] == [service.bot.id, ben.id]
    assert refusal(service.register(ben.name)) == (400, "M_USER_IN_USE")
    assert refusal(service.register(unique("eve"))) == EXCLUSIVE
    for name in (ada.name, "root", f"{service.prefix}nobody"):
        assert refusal(service.acting_as(name).request("GET", whoami)) == FORBIDDEN
    assert refusal(service.sign_in(ada)) == EXCLUSIVE
    assert service.bot.request("GET", "/v1/me").status_code == 401
    assert User("", service.hs_token, ada.url).request("GET", whoami).status_code == 401
    assert refusal(ben.request("POST", f"{CLIENT}/account/deactivate", {})) == FORBIDDEN

    room = ada.matrix.create_room()
    assert refusal(ben.matrix.join(room)) == FORBIDDEN
    assert refusal(ben.matrix.send(room, "let me in")) == FORBIDDEN
    assert refusal(ben.request("GET", f"{room.matrix}/messages", dir="b")) == FORBIDDEN


def test_a_service_gets_no_session_of_a_person_and_no_rights_of_an_admin(nodes, service, ada):
    ben = service.user("ben")
    session = ok(service.sign_in(ben))
    whoami = User(ben.name, session["access_token"], ada.url).get(f"{CLIENT}/account/whoami")
    assert (whoami["user_id"], whoami["device_id"]) == (ben.id, session["device_id"])

    admin, careful, person = nodes.user("staff"), nodes.user("staff"), nodes.user("staff", password=PASSWORD)
    ok(nodes.root.request("PATCH", f"/v1/users/{admin.name}", {"role": "admin"}))
    add_second_factor(careful)
    service.put(users="@staff-.*")
    for user in (admin, careful, person):
        assert refusal(service.sign_in(user)) == FORBIDDEN
    assert refusal(service.acting_as(person.name).request("POST", f"{CLIENT}/logout/all", {})) == FORBIDDEN
    room = ada.v1.create_room()
    assert refusal(service.acting_as(admin.name).request("GET", f"{room.matrix}/messages", dir="b")) == FORBIDDEN


def test_exclusive_namespaces_belong_to_the_service(nodes, service, ada):
    name, room = f"{service.prefix}tea", ada.matrix.create_room()
    account = {"username": name, "password": PASSWORD, "auth": {"type": "m.login.dummy"}}
    assert refusal(User("", None, ada.url).request("POST", f"{CLIENT}/register", account)) == EXCLUSIVE
    assert refusal(ada.request("PUT", alias_path(name), {"room_id": room.id})) == EXCLUSIVE
    assert refusal(ada.request("POST", f"{CLIENT}/createRoom", {"room_alias_name": name})) == EXCLUSIVE
    native = nodes.user(name)
    assert not native.get(f"{CLIENT}/account/whoami")["user_id"].startswith(f"@{service.prefix}")
    assert refusal(service.acting_as(native.name).request("GET", f"{CLIENT}/account/whoami")) == FORBIDDEN

    service.join(ada, room)
    ok(service.bot.request("PUT", alias_path(name), {"room_id": room.id}))
    assert refusal(ada.request("DELETE", alias_path(name))) == EXCLUSIVE
    assert refusal(service.bot.request("PUT", alias_path(unique("other")), {"room_id": room.id})) == EXCLUSIVE


def test_an_exclusive_namespace_needs_a_plain_beginning(nodes, service):
    for is_exclusive, status in [(True, 400), (False, 204)]:
        namespaces = {"users": [{"regex": "@.*_irc:.*", "exclusive": is_exclusive}]}
        answer = nodes.root.request("PUT", service.path, service.registration() | {"namespaces": namespaces})
        assert answer.status_code == status


def test_a_namespace_of_one_user_reserves_no_longer_names(nodes, service):
    name = unique("bot")
    namespaces = {"users": [{"regex": f"^@{name}:{SERVER}$", "exclusive": True}]}
    ok(nodes.root.request("PUT", service.path, service.registration() | {"namespaces": namespaces}))
    person = nodes.user(name)
    assert person.get(f"{CLIENT}/account/whoami")["user_id"] == person.id


@pytest.mark.parametrize("api", APIS)
def test_a_service_gets_the_events_of_a_room_only_while_its_user_is_in_it(service, ada, api):
    acts = ada.through(api)
    room, other, last = (acts.create_room() for _ in range(3))
    ok(acts.send(room, "before the invitation"))
    ok(ada.matrix.invite(room, service.bot))
    ok(acts.send(room, "before the join"))
    ok(service.bot.matrix.join(room))
    ok(acts.send(other, "elsewhere"))
    message = ada.say(room, "tea?")
    service.events_through(message.event_id)
    ok(acts.react(message, "x"))
    ok(acts.edit(message, "coffee?"))
    ok(service.bot.matrix.send(room, "yes"))
    service.events_through(ada.last_event(room)["event_id"])
    ok(acts.redact(ada.say(room, "oops")))
    ok(service.bot.matrix.leave(room))
    ok(acts.send(room, "after the leave"))
    ok(ada.matrix.invite(last, service.bot))

    *events, _ = service.events_through(ada.last_event(last)["event_id"])
    history = ada.events(room)
    invited, joined, left = (at for at, event in enumerate(history) if event.get("state_key") == service.bot.id)
    assert ids(events) == ids([history[invited], *history[joined : left + 1]])
    assert {event["room_id"] for event in events} == {room.id}
    assert bodies(events)[:3] == ["tea?", "* coffee?", "yes"]
    assert {request.headers["authorization"] for request in service.transactions()} == {f"Bearer {service.hs_token}"}


def test_a_service_gets_the_events_of_the_rooms_and_aliases_in_its_namespaces(service, ada):
    by_id, by_alias, other = (ada.matrix.create_room() for _ in range(3))
    alias = unique("watched")
    ok(ada.request("PUT", alias_path(alias), {"room_id": by_alias.id}))
    service.put(rooms=f"{by_id.id}$", aliases=f"#{alias}:")
    sent = [ada.say(room, body) for room, body in [(other, "other"), (by_id, "id"), (by_alias, "alias")]]
    assert bodies(service.events_through(sent[-1].event_id)) == ["id", "alias"]


def test_only_a_service_backdates_a_message_and_it_counts_as_unread(service, ada):
    room, earlier_ms = ada.matrix.create_room(), int(time.time() - 86400) * 1000
    service.join(ada, room)
    for user in (ada, service.bot):
        ok(user.request("PUT", f"{room.matrix}/send/m.room.message/t", text("old"), ts=earlier_ms))
    joined = ada.sync()["rooms"]["join"][room.id]
    assert [event["origin_server_ts"] == earlier_ms for event in joined["timeline"]["events"][-2:]] == [False, True]
    assert joined["unread_notifications"]["notification_count"] == 1


def test_a_ping_reports_how_the_service_answers(service, ada):
    path = f"{CLIENT_V1}/appservice/{service.id}/ping"
    assert "duration_ms" in ok(service.bot.request("POST", path, {"transaction_id": "t1"}))
    [ping] = service.server.requests
    assert (ping.method, ping.path, ping.json) == ("POST", "/_matrix/app/v1/ping", {"transaction_id": "t1"})
    service.server.respond = lambda _: (403, {"errcode": "M_FORBIDDEN"})
    refused = service.bot.request("POST", path, {})
    assert (refusal(refused), refused.json()["status"]) == ((502, "M_BAD_STATUS"), 403)
    assert refusal(ada.request("POST", path, {})) == FORBIDDEN
    assert refusal(service.bot.request("POST", f"{CLIENT_V1}/appservice/other/ping", {})) == FORBIDDEN


def test_a_service_gets_the_receipts_typing_and_presence_of_its_rooms_only(nodes, service, ada):
    def got(kind):
        events = [event for request in service.transactions() for event in request.json.get("ephemeral", [])]
        return [event for event in events if event["type"] == kind]

    def is_served():
        status = {"presence": "online", "status_msg": token()}
        ok(service.bot.request("PUT", f"{CLIENT}/presence/{service.bot.id}/status", status))
        return got("m.presence")

    service.put({"receive_ephemeral": True})
    until(is_served)
    other, room = ada.matrix.create_room(), ada.matrix.create_room()
    service.join(ada, room)
    ok(service.bot.matrix.send(room, "Tea?"))
    message = ada.last_message(room)
    ok(ada.matrix.mark_read(ada.say(other, "Coffee?")))
    markers = dict.fromkeys(["m.read", "m.read.private"], message.event_id)
    ok(ada.request("POST", f"{room.matrix}/read_markers", markers))
    until(lambda: ada.id in str(got("m.receipt")))
    nodes.user("eve").sync()
    ada.sync()
    for place in (other, room):
        ok(ada.matrix.set_typing(place, True))
    until(lambda: got("m.typing") and ada.id in str(got("m.presence")))
    assert got("m.typing") == [{"type": "m.typing", "room_id": room.id, "content": {"user_ids": [ada.id]}}]
    assert {event["sender"] for event in got("m.presence")} == {service.bot.id, ada.id}
    assert all(list(event["content"][message.event_id]) == ["m.read"] for event in got("m.receipt"))


def test_clients_find_the_networks_users_and_open_rooms_of_a_bridge(service, ada):
    ben = {"userid": f"@{service.prefix}ben:{SERVER}", "protocol": "tea", "fields": {}}
    protocol = {"instances": [{"network_id": "green"}]}
    service.server.respond = lambda request: (200, protocol if "/protocol/" in request.path else [ben, 7])
    service.put({"protocols": ["tea"]})
    [instance] = ada.get(f"{CLIENT}/thirdparty/protocols")["tea"]["instances"]
    assert ada.get(f"{CLIENT}/thirdparty/user", userid=ben["userid"]) == [ben]
    assert ada.get(f"{CLIENT}/thirdparty/user/tea", nick="ben", access_token="secret") == [ben]
    assert service.server.requests[-1].path == "/_matrix/app/v1/thirdparty/user/tea?nick=ben"
    assert ada.get(f"{CLIENT}/thirdparty/user/coffee") == []

    def is_listed(**search):
        return room.id in [it["room_id"] for it in ok(ada.request("POST", f"{CLIENT}/publicRooms", search))["chunk"]]

    room = ada.matrix.create_room()
    path = f"{CLIENT}/directory/list/appservice/green/{room.id}"
    assert refusal(ada.request("PUT", path, {"visibility": "public"})) == FORBIDDEN
    ok(service.bot.request("PUT", path, {"visibility": "public"}))
    assert not is_listed(include_all_networks=True)
    ok(ada.matrix.set_open(room, True))
    assert (is_listed(), is_listed(third_party_instance_id=instance["instance_id"])) == (False, True)
    ok(service.bot.request("PUT", path, {"visibility": "private"}))
    assert not is_listed(include_all_networks=True)


def test_profiles_and_the_directory_need_a_token_if_the_policy_hides_them_from_new_users(nodes, ada):
    for find_users, public_rooms, status in [("shared_rooms", False, 401), ("all", True, 200)]:
        rights = {"find_users": find_users, "public_rooms": public_rooms}
        ok(nodes.root.request("PATCH", "/v1/policy", {"users": rights}))
        for path in (f"profile/{ada.id}", "publicRooms"):
            assert User("", None, ada.url).request("GET", f"{CLIENT}/{path}").status_code == status


def test_a_link_gets_a_preview_only_with_the_setting_and_at_an_allowed_address(nodes, ada):
    path, page = f"{CLIENT_V1}/media/preview_url", b'<title>Tea</title><meta property="og:image" content="/cup">'
    with Recorder() as site, Recorder("127.0.0.3") as forbidden:
        site.respond = lambda request: (200, PICTURE if request.path == "/cup" else page, ("content-type", "text/html"))
        assert ada.request("GET", path, url=site.url).status_code == 404
        ok(nodes.root.request("PUT", "/v1/previews", {"enabled": True}))
        preview = ada.get(path, url=site.url)
        assert preview == ada.get("/_matrix/media/v3/preview_url", url=site.url)
        assert (preview["og:title"], len(site.requests)) == ("Tea", 2)
        assert len(ok(ada.matrix.download(preview["og:image"].split("/")[-1]))) == preview["matrix:image:size"]
        assert (ada.request("GET", path, url=forbidden.url).status_code, forbidden.requests) == (502, [])
    ok(nodes.root.request("PUT", "/v1/previews", {"enabled": False}))


def test_a_service_is_asked_for_unknown_users_and_aliases_and_creates_them(service, ada):
    ben, tea = service.acting_as(f"{service.prefix}ben"), f"{service.prefix}tea"
    user_query, alias_query = f"/_matrix/app/v1/users/{ben.id}", f"/_matrix/app/v1/rooms/#{tea}:{SERVER}"

    def respond(request):
        if request.path == user_query:
            ok(service.register(ben.name))
        elif request.path == alias_query:
            ok(service.bot.request("POST", f"{CLIENT}/createRoom", {"room_alias_name": tea, "preset": "public_chat"}))
        elif request.method == "GET":
            return 404, {"errcode": "M_NOT_FOUND"}
        return 200, {}

    service.server.respond = respond
    assert User("", None, ada.url).request("GET", f"{CLIENT}/profile/{ben.id}").status_code == 404
    assert ada.request("GET", alias_path(unique("other"))).status_code == 404
    assert service.server.requests == []
    ok(ada.matrix.invite(ada.matrix.create_room(), ben))
    ada.get(f"{CLIENT}/profile/{ben.id}")
    joined = ok(ada.request("POST", f"{CLIENT}/join/{quote(f'#{tea}:{SERVER}')}", {}))
    assert ada.get(alias_path(tea))["room_id"] == joined["room_id"]
    assert [request.path for request in service.server.requests if request.method == "GET"] == [user_query, alias_query]
    assert ada.request("GET", alias_path(f"{service.prefix}coffee")).status_code == 404


def test_a_refused_transaction_is_repeated_before_any_later_event(service, ada):
    room = ada.matrix.create_room()
    service.server.respond = lambda _: (500, {})
    service.join(ada, room)
    sent = [ada.say(room, str(number)) for number in range(3)]
    until(lambda: len(service.transactions()) >= 2)
    assert len({request.path for request in service.transactions()}) == 1
    assert "waiting_since" in service.listed()
    service.server.respond = lambda _: (200, {})
    assert bodies(service.events_through(sent[-1].event_id)) == ["0", "1", "2"]
    until(lambda: "waiting_since" not in service.listed())


@long
def test_the_next_leader_repeats_a_transaction_with_the_same_id_and_events(nodes, service):
    leader = nodes.leader()
    ada = nodes.user("ada", node=(leader + 1) % 3)
    room = ada.matrix.create_room()
    service.join(ada, room)
    service.events_through(ada.say(room, "first").event_id)
    with service.server.holding_a_response(b"unacknowledged") as held:
        ada.say(room, "unacknowledged")
        unacknowledged = held()
        ada.say(room, "waiting")
        with nodes.without(leader):
            events = service.events_through(ok(ada.matrix.send(room, "last"))["event_id"])
    assert bodies(events) == ["first", "unacknowledged", "waiting", "last"]
    copies = [ids(request.json["events"]) for request in service.transactions() if request.path == unacknowledged.path]
    assert len(copies) >= 2
    assert all(copy == copies[0] for copy in copies)


def test_a_service_gets_markdown_as_html(ada, service):
    room = ada.matrix.create_room()
    service.join(ada, room)
    ok(ada.request("POST", f"{room.v1}/messages", {"text": "*Tea*", "attributes": {"format": "markdown"}}))
    events = service.events_through(ada.last_event(room)["event_id"])
    assert events[-1]["content"]["formatted_body"] == "<em>Tea</em>"
