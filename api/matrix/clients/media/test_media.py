"""Asynchronous uploads, thumbnails, avatars, idle users, and what opens without a token."""

import struct
from concurrent.futures import ThreadPoolExecutor
from io import BytesIO
from urllib.parse import quote
from zipfile import ZipFile

import pytest

from integrations import refusal
from people import CLIENT, CLIENT_V1, ROOT, SERVER, User, ok
from test_specification import png

from local_nodes import WAIT_S, until
from support import unique

CREATE, UPLOAD = "/_matrix/media/v1/create", "/_matrix/media/v3/upload"
NOBODY = User("nobody", None)


def reserve(user):
    return ok(user.request("POST", CREATE, {}))["content_uri"]


def put(user, uri, data):
    return user.request("PUT", f"{UPLOAD}/{uri.removeprefix('mxc://')}", data)


def fetch(user, uri, kind="download", **params):
    return user.request("GET", f"{CLIENT_V1}/media/{kind}/{uri.removeprefix('mxc://')}", **params)


def test_a_download_at_another_node_waits_for_the_upload(ada, bob):
    uri = reserve(ada)
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(fetch, bob, uri, timeout_ms=WAIT_S * 1000)
        assert refusal(fetch(bob, uri, timeout_ms=100)) == (504, "M_NOT_YET_UPLOADED")
        assert refusal(put(bob, uri, b"coffee")) == (403, "M_FORBIDDEN")
        ok(put(ada, uri, b"tea"))
        assert ok(waiting.result()) == b"tea"
    assert refusal(put(ada, uri, b"coffee")) == (409, "M_CANNOT_OVERWRITE_MEDIA")
    assert refusal(put(ada, f"mxc://{SERVER}/{1:032}", b"tea")) == (404, "M_NOT_FOUND")


def test_only_unfinished_uploads_count_towards_the_limit(ada):
    uris = [reserve(ada) for _ in range(20)]
    assert refusal(ada.request("POST", CREATE, {})) == (429, "M_LIMIT_EXCEEDED")
    ok(put(ada, uris[0], b"tea"))
    reserve(ada)


@pytest.mark.parametrize("is_redacted_first", [False, True])
def test_a_late_file_opens_only_through_its_event(ada, bob, is_redacted_first):
    room, uri = ada.matrix.create_room(), reserve(ada)
    ada.add(room, bob)
    sent = ok(ada.matrix.send_event(room, "m.room.message", {"msgtype": "m.file", "body": "tea", "url": uri}))
    if not is_redacted_first:
        ok(put(ada, uri, b"tea"))
        assert [fetch(user, uri).status_code for user in (bob, User.create("eve"))] == [200, 404]
    ok(ada.matrix.redact_event(room, sent["event_id"]))
    if is_redacted_first:
        ok(put(ada, uri, b"tea"))
    assert fetch(bob, uri).status_code == 404


def test_a_late_file_becomes_an_attachment_and_an_avatar_in_v1_without_new_events(ada, bob):
    room, uri = ada.matrix.create_room(), reserve(ada)
    ok(ada.request("PUT", f"{CLIENT}/profile/{ada.id}/avatar_url", {"avatar_url": uri}))
    for body in ("tea.png", "Look"):
        content = {"msgtype": "m.image", "body": body, "filename": "tea.png", "url": uri}
        ok(ada.matrix.send_event(room, "m.room.message", content))
    file, last = uri.split("/")[-1], ada.last_event(room)["event_id"]
    ok(put(ada, uri, png(8)))
    shown = [(it["text"], it["files"][0]["id"], it.get("edited_at")) for it in ada.messages(room)]
    assert shown == [("", file, None), ("Look", file, None)]
    assert ada.last_event(room)["event_id"] == last
    assert bob.get(f"/v1/users/{ada.name}")["avatar"] == file
    assert ok(fetch(bob, uri)) == png(8)


def test_a_cropped_thumbnail_has_the_requested_shape_and_is_never_enlarged(ada):
    uri = ok(ada.request("POST", UPLOAD, png(64)))["content_uri"]
    for method, width, size in [("crop", 32, (32, 16)), ("scale", 32, (16, 16)), ("crop", 128, (64, 8))]:
        picture = ok(fetch(ada, uri, "thumbnail", width=width, height=16, method=method))
        assert struct.unpack(">II", picture[16:24]) == size


def test_an_avatar_of_another_server_shows_only_in_matrix_until_it_is_removed(ada):
    room, path = ada.matrix.create_room(), f"{CLIENT}/profile/{ada.id}/avatar_url"
    for uri in (ok(ada.request("POST", UPLOAD, png(8)))["content_uri"], "mxc://example.org/cat"):
        ok(ada.request("PUT", path, {"avatar_url": uri}))
        assert NOBODY.get(path)["avatar_url"] == ada.state(room)["m.room.member", ada.id]["avatar_url"] == uri
    assert not ada.get(f"/v1/users/{ada.name}").get("avatar")
    assert uri.encode() in ZipFile(BytesIO(ROOT.get(f"/v1/users/{ada.name}/export"))).read("matrix/avatar.jsonl")
    ok(ROOT.request("PATCH", f"/v1/users/{ada.name}", {"avatar": None}))
    assert "avatar_url" not in ada.get(path) | ada.state(room)["m.room.member", ada.id]


def test_an_alias_resolves_without_a_token_but_the_name_of_a_private_room_does_not(ada):
    room = ada.v1.create_room()
    made, automatic = (f"{CLIENT}/directory/room/{quote(f'#{name}:{SERVER}')}" for name in (unique("tea"), room.name))
    ok(ada.request("PUT", made, {"room_id": room.id}))
    assert NOBODY.get(made)["room_id"] == room.id
    assert NOBODY.request("GET", automatic).status_code == 404


def test_the_members_of_a_room_see_a_user_away_while_all_clients_are_idle(ada, bob):
    def presence_for(reader):
        return {it["sender"]: it["content"]["presence"] for it in reader.sync()["presence"]["events"]}.get(ada.id)

    phone = User(ada.name, ok(ROOT.request("POST", f"/v1/users/{ada.name}/sessions", {}))["token"])
    assert (presence_for(phone), presence_for(bob)) == ("online", None)
    ada.add(ada.matrix.create_room(), bob)
    ada.sync(set_presence="unavailable")
    assert ada.get(f"{CLIENT}/presence/{ada.id}/status")["presence"] == "online"
    phone.sync(set_presence="unavailable")
    until(lambda: presence_for(bob) == "unavailable")
    ada.sync()
    until(lambda: presence_for(bob) == "online")
    ok(ada.request("PUT", f"{CLIENT}/user/{ada.id}/account_data/m.ignored_user_list", {"ignored_users": {bob.id: {}}}))
    assert presence_for(bob) == "online"
    ok(ada.request("PUT", f"/v1/me/blocked/{bob.name}"))
    assert presence_for(bob) == "offline"
