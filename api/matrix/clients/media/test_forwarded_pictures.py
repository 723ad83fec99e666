"""A client forwards a picture by sending its content again."""

import pytest

from media.test_media import UPLOAD, fetch
from people import User, ok
from test_specification import png

from support import long

pytestmark = long

ENCRYPTION = {"algorithm": "m.megolm.v1.aes-sha2"}


def picture_in_room_of(owner, reader, api="matrix"):
    """Returns the content of a picture with a thumbnail, its room, and the id of its event."""
    room = owner.through(api).create_room()
    owner.add(room, reader)
    url, small = (ok(owner.request("POST", UPLOAD, png(size)))["content_uri"] for size in (64, 8))
    content = {"msgtype": "m.image", "body": "tea.png", "url": url, "info": {"thumbnail_url": small}}
    return content, room, ok(owner.matrix.send_event(room, "m.room.message", content))["event_id"]


def statuses(user, content):
    scaled = fetch(user, content["url"], "thumbnail", width=16, height=16)
    originals = (fetch(user, uri) for uri in (content["url"], content["info"]["thumbnail_url"]))
    return {response.status_code for response in (scaled, *originals)}


def as_edit(user, room, content):
    target = ok(user.matrix.send_event(room, "m.room.message", {"msgtype": "m.text", "body": "wait"}))["event_id"]
    edit = {"m.new_content": content, "m.relates_to": {"rel_type": "m.replace", "event_id": target}}
    return user.matrix.send_event(room, "m.room.message", content | edit)


FORMS = {
    "message": lambda user, room, content: user.matrix.send_event(room, "m.room.message", content),
    "sticker": lambda user, room, content: user.matrix.send_event(room, "m.sticker", content),
    "avatar": lambda user, room, content: user.matrix.set_state(room, "m.room.avatar", content),
    "edit": as_edit,
}


@pytest.mark.parametrize("form", FORMS)
def test_only_a_reader_of_a_picture_brings_it_into_a_plain_room(ada, bob, form):
    (content, _, _), cyd, eve = picture_in_room_of(ada, bob), User.create("cyd"), User.create("eve")
    for sender, expected in [(eve, {404}), (bob, {200})]:
        room = sender.matrix.create_room()
        sender.add(room, cyd)
        ok(FORMS[form](sender, room, content))
        assert (statuses(cyd, content), statuses(eve, content)) == (expected, {404})


@pytest.mark.parametrize("api", ["matrix", "v1"])
def test_a_forward_outlasts_its_original_but_not_the_file(ada, bob, api):
    (content, source, original), cyd = picture_in_room_of(ada, bob, api), User.create("cyd")
    room = bob.through(api).create_room()
    bob.add(room, cyd)
    ok(FORMS["message"](bob, room, content))
    ok(ada.matrix.redact_event(source, original))
    assert statuses(cyd, content) == {200}
    for uri in (content["url"], content["info"]["thumbnail_url"]):
        ok(ada.request("DELETE", f"/v1/files/{uri.split('/')[-1]}"))
    assert statuses(cyd, content) == {404}


def test_an_encrypted_message_of_a_reader_opens_no_picture(ada, bob):
    (content, _, _), cyd = picture_in_room_of(ada, bob), User.create("cyd")
    room = bob.matrix.create_room()
    ok(bob.matrix.set_state(room, "m.room.encryption", ENCRYPTION))
    bob.add(room, cyd)
    ok(bob.matrix.send_event(room, "m.room.encrypted", ENCRYPTION | {"ciphertext": "hello"}))
    assert statuses(cyd, content) == {404}


@pytest.mark.parametrize("form", ["message", "edit"])
def test_an_encrypted_picture_stays_open_when_it_is_forwarded_to_a_plain_room(ada, bob, form):
    uris = [ok(ada.request("POST", UPLOAD, data))["content_uri"] for data in (b"sealed", b"small")]
    file, small = ({"url": uri, "key": {"k": "a"}, "iv": "b"} for uri in uris)
    content = {"msgtype": "m.image", "body": "tea.png", "file": file, "info": {"thumbnail_file": small}}
    for sender in (ada, User.create("cyd")):
        room = sender.matrix.create_room()
        sent = ok(FORMS[form](sender, room, content))
        assert [fetch(bob, uri).status_code for uri in uris] == [200, 200]
        ok(sender.matrix.redact_event(room, sent["event_id"]))
        assert [fetch(bob, uri).status_code for uri in uris] == [200, 200]
