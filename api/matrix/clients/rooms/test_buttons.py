"""Matrix clients get the labels of a message's buttons as text."""

import json

from people import ok

LINE = "Buttons that this app cannot show:"
BUTTONS = [
    {"id": "yes", "label": "Approve"},
    {"id": "to", "label": "Region", "options": [{"id": "eu", "label": "Europe"}, {"id": "us", "label": "America"}]},
]


def test_labels_follow_the_text_until_the_buttons_are_removed(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    ok(ada.request("POST", f"{room.v1}/messages", {"text": "Deploy?", "buttons": BUTTONS}))
    sent = bob.last_message(room)
    body = f"Deploy?\n\n{LINE} [Approve] [Region: Europe / America]"
    assert bob.event(sent)["content"]["body"] == body

    # Element's editor holds the whole body, with escapes.
    ok(ada.matrix.edit(sent, body.replace("?", " now?").replace("[", "\\[")))
    assert bob.last_event(room)["content"]["m.new_content"]["body"] == body.replace("?", " now?")
    assert bob.messages(room)[-1]["text"] == "Deploy now?"

    edit = bob.last_event(room)["event_id"]
    ok(ada.request("PATCH", f"{room.v1}/messages/{sent.seq}", {"buttons": []}))
    assert bob.last_event(room)["event_id"] != edit
    assert bob.last_event(room)["content"]["m.new_content"]["body"] == "Deploy now?"
    assert "Approve" not in json.dumps(bob.events(room))


def test_an_edit_keeps_its_html(ada):
    room = ada.matrix.create_room()
    ok(ada.request("POST", f"{room.v1}/messages", {"text": "Go?", "buttons": [{"id": "a", "label": "<i>"}]}))
    sent = ada.last_message(room)
    html = "<p><b>Go</b></p>"
    labels = f"<p>{LINE} [&lt;i>]</p>"
    new = {"msgtype": "m.text", "body": f"**Go**\n\n{LINE} [<i>]"}
    formatted = {**new, "format": "org.matrix.custom.html", "formatted_body": html + labels}
    relation = {"rel_type": "m.replace", "event_id": sent.event_id}
    ok(ada.matrix.send_event(room, "m.room.message", {**new, "m.new_content": formatted, "m.relates_to": relation}))
    assert ada.last_event(room)["content"]["m.new_content"] == formatted
    message = ada.messages(room)[-1]
    assert (message["text"], message["html"]) == ("**Go**", html)


def test_a_label_is_no_markdown(ada):
    room = ada.matrix.create_room()
    buttons = [{"id": "a", "label": "`[a](https://example.org)"}]
    message = {"text": "**Go?**", "attributes": {"format": "markdown"}, "buttons": buttons}
    ok(ada.request("POST", f"{room.v1}/messages", message))
    html = ada.last_event(room)["content"]["formatted_body"]
    assert "<strong>Go?</strong>" in html
    assert "<code>" in html
    assert "href" not in html
