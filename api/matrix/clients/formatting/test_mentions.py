"""A mention that is written through one API arrives in the other."""

import pytest

from people import ok, related, text


@pytest.fixture
def room(ada, bob):
    room = ada.v1.create_room()
    ada.add(room, bob)
    return room


def test_a_client_without_m_mentions_mentions_by_text(ada, bob, room):
    link = f'<a href="https://matrix.to/#/{bob.id}">Robert</a>'
    html = text("tea?") | {"format": "org.matrix.custom.html"}
    for content, mentions in [
        (html | {"formatted_body": f"{link}: tea?"}, [bob.name]),
        (html | {"formatted_body": f"<mx-reply>{link}</mx-reply>tea?"}, None),
        (text(f"tea, @{bob.name.upper()}?"), [bob.name]),
        (text("@room: tea"), "room"),
        (text(f"@room {bob.id}") | {"m.mentions": {}}, None),
    ]:
        ok(ada.matrix.send_event(room, "m.room.message", content))
        assert bob.messages(room)[-1].get("mentions") == mentions, content


def test_a_matrix_edit_adds_mentions_and_removes_none(ada, bob, room):
    message = ada.say(room, "tea")
    for ids in [[bob.id], []]:
        edit = text("* tea?") | {"m.new_content": text("tea?") | {"m.mentions": {"user_ids": ids}}}
        ok(ada.matrix.send_event(room, "m.room.message", edit | related("m.replace", message.event_id)))
        assert bob.get(message.v1)["mentions"] == [bob.name]


def test_a_native_edit_notifies_matrix_clients_once(ada, bob, room):
    message = ada.say(room, "tea")
    for body, added in [("tea?", {"user_ids": [bob.id]}), ("tea!", {})]:
        ok(ada.request("PATCH", message.v1, {"text": body, "mentions": [bob.name]}))
        assert ada.last_event(room)["content"]["m.mentions"] == added
