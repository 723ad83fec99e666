"""Markdown reaches Matrix clients as HTML, and their HTML reaches /v1."""

import pytest

from people import CLIENT_V1, ROOT, ok, related, text
from test_finding import search
from test_sliding_sync import Connection, window

MARKDOWN = {"attributes": {"format": "markdown"}}


@pytest.fixture
def room(ada):
    return ada.v1.create_room()


def post(user, room, body, **more):
    ok(user.request("POST", f"{room.v1}/messages", {"text": body, **more}))
    return user.last_message(room)


def send(user, room, content):
    return ok(user.matrix.send_event(room, "m.room.message", content))["event_id"]


def formatted(body, html):
    return text(body) | {"format": "org.matrix.custom.html", "formatted_body": html}


def v1_view(user, message):
    native = user.get(message.v1)
    return native["text"], native.get("html") or None


def test_every_read_has_the_html(ada, room):
    root = ada.say(room, "**plain**")
    reply = post(ada, room, "**Oolong** <b>", thread=root.seq, **MARKDOWN)
    assert "formatted_body" not in ada.event(root)["content"]
    [thread] = ada.get(f"{CLIENT_V1}/rooms/{room.id}/threads")["chunk"]
    for event in [
        ada.event(reply),
        ada.last_event(room),
        ada.sync()["rooms"]["join"][room.id]["timeline"]["events"][-1],
        Connection(ada, lists={"all": window(1)}).sync()["rooms"][room.id]["timeline"][-1],
        ada.matrix.relations(root, "m.thread")[0],
        thread["unsigned"]["m.relations"]["m.thread"]["latest_event"],
        search(ada, "Oolong")["results"][0]["result"],
    ]:
        assert event["content"].items() >= formatted("**Oolong** <b>", "<strong>Oolong</strong> &lt;b&gt;").items()


def test_a_finished_stream_and_each_edit_have_the_html(ada, room):
    message = post(ada, room, "", streaming=True, **MARKDOWN)
    for change, html in [
        ({"text": "*a*", "streaming": False}, "<em>a</em>"),
        ({"text": "`a` __b__"}, "<code>a</code> <strong>b</strong>"),
        ({"attributes": {"dialect": "typed"}}, "<code>a</code> __b__"),
        ({"attributes": {"format": None}}, None),
    ]:
        since = ada.sync()["next_batch"]
        ok(ada.request("PATCH", message.v1, change))
        [edit] = ada.sync(since)["rooms"]["join"][room.id]["timeline"]["events"]
        assert edit["content"]["m.new_content"].get("formatted_body") == html
        assert ada.event(message)["unsigned"]["m.relations"]["m.replace"]["content"] == edit["content"]


def test_the_html_follows_edits_and_their_redactions(ada, room):
    contents = [formatted("a", "<b>a</b>"), formatted("a", "<i>a</i>"), text("b"), formatted("c", "<u>c</u>")]
    relation = related("m.replace", send(ada, room, contents[0]))
    message = ada.last_message(room)
    edits = [send(ada, room, text("*") | {"m.new_content": content} | relation) for content in contents[1:]]
    for content in reversed(contents):
        assert v1_view(ada, message) == (content["body"], content.get("formatted_body"))
        if edits:
            ok(ada.matrix.redact_event(room, edits.pop()))
    ok(ada.request("PATCH", message.v1, {"attributes": {"seen": True}}))
    assert v1_view(ada, message) == ("a", "<b>a</b>")
    ok(ada.v1.edit(message, "d"))
    assert v1_view(ada, message) == ("d", None)


def test_a_reply_keeps_nothing_of_other_users(ada, room):
    reply = {"m.relates_to": {"m.in_reply_to": {"event_id": ada.say(room, "Tea?").event_id}}}
    html = f'<mx-reply><blockquote>Tea?</blockquote></mx-reply><a href="https://matrix.to/#/{ada.id}">Ada</a>'
    send(ada, room, formatted(f"> <{ada.id}> Tea?\n\nAda", html) | reply)
    assert v1_view(ada, ada.last_message(room)) == ("Ada", '<a href="https://matrix.to/#/@">Ada</a>')
    send(ada, room, text("> my own quote\n\nYes") | reply)
    assert v1_view(ada, ada.last_message(room)) == ("> my own quote\n\nYes", None)


def test_v1_gets_sanitised_html(ada, room):
    send(ada, room, formatted("a", "<b onclick=x><img src=x onerror=y alt=a>"))
    assert v1_view(ada, ada.last_message(room)) == ("a", "<b>a</b>")


def test_an_import_keeps_sanitised_html(ada, room):
    for html, kept in [("<b onclick=x>a &lt; b", "<b>a &lt; b</b>"), ("<script>", None), (7, None)]:
        message = {"text": "a < b", "sent_at": "2020-01-01T00:00:00Z", "attributes": {"matrix_html": html}}
        assert ada.request("POST", f"{room.v1}/messages/batch", {"messages": [message]}).status_code == 403
        ok(ROOT.request("POST", f"{room.v1}/messages/batch", {"messages": [message]}))
        assert v1_view(ada, ada.last_message(room)) == ("a < b", kept)


def test_v1_cannot_set_the_html(ada, room):
    forged = {"attributes": {"matrix_html": "unchecked"}}
    message = post(ada, room, "checked", **forged)
    assert v1_view(ada, message) == ("checked", None)
    ok(ada.request("PATCH", message.v1, forged))
    assert v1_view(ada, message) == ("checked", None)


def test_an_apps_attribute_and_the_html_leave_each_other_alone(ada, room):
    def edit(body, html):
        relation = {"rel_type": "m.replace", "event_id": first}
        return send(ada, room, text("*") | {"m.new_content": formatted(body, html), "m.relates_to": relation})

    def both():
        native = ada.get(message.v1)
        return native["html"], native["attributes"]["matrix_html"]

    first = send(ada, room, formatted("a", "<b>a</b>"))
    message = ada.last_message(room)
    assert both() == ("<b>a</b>", "<b>a</b>")
    ok(ada.request("PATCH", message.v1, {"attributes": {"matrix_html": "own"}}))
    assert both() == ("<b>a</b>", "own")
    second = edit("b", "<i>b</i>")
    assert both() == ("<i>b</i>", "own")
    ok(ada.request("PUT", f"/_matrix/client/v3/rooms/{room.id}/redact/{second}/undo", {}))
    assert both() == ("<b>a</b>", "own")
    ok(ada.request("PATCH", message.v1, {"attributes": {"matrix_html": None}}))
    assert both() == ("<b>a</b>", "<b>a</b>")
