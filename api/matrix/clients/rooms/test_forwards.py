"""Matrix clients get a forward as a quotation, which goes with its original."""

import json

import pytest

from people import APIS, ok

from local_nodes import until


@pytest.fixture
def original(ada):
    return ada.say(ada.matrix.create_room(), "The Sencha\nhas come.")


@pytest.fixture
def room(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    return room


def forward(user, message, room):
    body = {"original": {"room": message.room.name, "seq": message.seq}, "comment": {"text": "Look"}}
    return user.request("POST", f"{room.v1}/forwards", body)


@pytest.mark.parametrize("end", [*APIS, "deletion of the room"])
def test_the_end_of_the_original_reaches_clients_as_an_edit(end, ada, bob, original, room):
    ok(forward(ada, original, room))
    sent = bob.last_message(room)
    quoted = f"Look\n\n[Forwarded message]\n> {ada.name} wrote:\n> The Sencha\n> has come."
    assert bob.event(sent)["content"]["body"] == quoted
    # Element's editor holds the whole body, with escapes.
    ok(ada.matrix.edit(sent, quoted.replace("Look", "Look here").replace("[", "\\[").replace(">", "\\>")))
    assert bob.last_event(room)["content"]["m.new_content"]["body"] == quoted.replace("Look", "Look here")
    assert bob.messages(room)[-1]["text"] == "Look here\n\n[Forwarded message]"

    since = bob.sync()["next_batch"]
    ok(ada.through(end).redact(original) if end in APIS else ada.request("DELETE", original.room.v1))
    [edit] = until(lambda: bob.sync(since).get("rooms", {}).get("join", {}).get(room.id))["timeline"]["events"]
    body = edit["content"]["m.new_content"]["body"]
    assert body == "Look here\n\n[Forwarded message]\n> The message is no longer available."
    assert "Sencha" not in json.dumps(ada.events(room))


@pytest.mark.parametrize(
    "quoted", ["<br />&gt; {}<br />&gt; {}</p>", "</p>\n<blockquote><p>{}<br>{}</p></blockquote>\n"]
)
def test_an_edited_comment_keeps_its_html_but_not_the_quotation(quoted, ada, bob, original, room):
    ok(forward(ada, original, room))
    sent = bob.last_message(room)
    body = bob.event(sent)["content"]["body"].replace("Look", "**Look**")
    comment = "<p><b>Look</b></p><p>[Forwarded message]"
    html = comment + quoted.format(f"{ada.name} wrote:", "The Sencha has come.")
    new = {"msgtype": "m.text", "body": body, "format": "org.matrix.custom.html", "formatted_body": html}
    relation = {"rel_type": "m.replace", "event_id": sent.event_id}
    ok(ada.matrix.send_event(room, "m.room.message", {**new, "m.new_content": new, "m.relates_to": relation}))

    def latest_html():
        return bob.last_event(room)["content"]["m.new_content"].get("formatted_body")

    assert bob.messages(room)[-1]["html"] == f"{comment}</p>"
    assert latest_html() == f"{comment}</p><blockquote>{ada.name} wrote:<br>The Sencha<br>has come.</blockquote>"
    since = bob.sync()["next_batch"]
    ok(ada.matrix.redact(original))
    until(lambda: bob.sync(since).get("rooms", {}).get("join", {}).get(room.id))
    assert latest_html() == f"{comment}</p><blockquote>The message is no longer available.</blockquote>"
    assert "Sencha" not in json.dumps([ada.events(room), ada.messages(room)])


def test_a_redacted_edit_is_not_replaced_by_another_text(ada, original, room):
    edit = ok(ada.matrix.edit(original, "The Longjing has come."))["event_id"]
    ok(forward(ada, original, room))
    assert "Longjing" in ada.last_event(room)["content"]["body"]
    ok(ada.matrix.redact_event(original.room, edit))
    assert "has come" not in json.dumps(ada.events(room))


def test_an_encrypted_room_takes_no_forward(ada, original, room):
    ok(ada.matrix.set_state(room, "m.room.encryption", {"algorithm": "m.megolm.v1.aes-sha2"}))
    refused = forward(ada, original, room)
    assert (refused.status_code, refused.json()["cause"]) == (409, "encrypted")
