"""A check sees the texts that Matrix clients show beside messages."""

import json

import pytest

from integrations import ALLOWED, PASSWORD, Nodes, Recorder, refusal
from people import CLIENT, CLIENT_V1, User, ok, related, text

from support import unique

FORBIDDEN = (403, "M_FORBIDDEN")


def judge(request):
    """Refuses the word `spam` and replaces the word `darn`. Like a receiver of release 0.2.0, it reads only texts."""
    texts = [message["text"] for message in request.json["messages"]]
    if any("spam" in it for it in texts):
        return 200, {"action": "refuse"}
    return 200, {"action": "replace", "texts": [it.replace("darn", "****") for it in texts]}


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with Nodes(tmp_path_factory.mktemp("checks"), preview_allow=ALLOWED) as nodes, Recorder() as check:
        check.respond = judge
        settings = {"url": check.url, "on_failure": "refuse", "timeout_ms": 3000}
        ok(nodes.root.request("PUT", "/v1/checks/words", settings))
        ok(nodes.root.request("PUT", "/v1/previews", {"enabled": True}))
        nodes.catch_up()
        yield nodes


@pytest.fixture
def ada(nodes):
    return nodes.user("ada")


@pytest.fixture
def bob(nodes):
    return nodes.user("bob", node=1)


def test_a_refused_word_reaches_nobody(ada, bob):
    room = ada.matrix.create_room()
    message = ada.say(room, "Tea?")
    ok(ada.matrix.set_state(room, "m.room.join_rules", {"join_rule": "knock"}))
    edit = {"m.new_content": text("Tea!")} | related("m.replace", message.event_id)

    def put_field(name, value):
        return ada.request("PUT", f"{CLIENT}/profile/{ada.id}/{name}", {name: value})

    def attempts(word):
        poll = {"question": "Which?", "answers": [{"id": "1", "text": word}]}
        return {
            "topic": ada.matrix.set_state(room, "m.room.topic", {"topic": word}),
            "name": ada.matrix.set_title(room, word),
            "reaction": ada.matrix.react(message, word),
            "poll": ada.matrix.send_event(room, "org.example.poll", poll),
            "fallback of an edit": ada.matrix.send_event(room, "m.room.message", text(word) | edit),
            "further field": ada.matrix.send_event(room, "m.room.message", text("Tea?") | {"filename": word}),
            "display name": ada.matrix.set_display_name(word),
            "profile field": put_field("org.example.job", word),
            "name of a profile field": put_field(f"org.example.{word}", 1),
            "key in a profile field": put_field("org.example.job", {word: None}),
            "status": ada.request(
                "PUT", f"{CLIENT}/presence/{ada.id}/status", {"presence": "online", "status_msg": word}
            ),
            "new room": ada.request("POST", f"{CLIENT}/createRoom", {"name": word}),
            "alias": ada.request("POST", f"{CLIENT}/createRoom", {"room_alias_name": unique(word)}),
            "knock": bob.request("POST", f"{CLIENT}/knock/{room.id}", {"reason": word}),
        }

    assert {way: it.text for way, it in attempts("spam").items() if refusal(it) != FORBIDDEN} == {}
    assert "spam" not in json.dumps(ada.sync())
    assert {way: it.text for way, it in attempts("sencha").items() if not it.is_success} == {}


def test_a_replaced_word_is_stored_and_a_refused_reason_stops_no_kick(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    ok(ada.matrix.set_state(room, "m.room.topic", {"topic": "darn tea"}))
    ok(ada.request("POST", f"{room.matrix}/kick", {"user_id": bob.id, "reason": "spam"}))
    state = ada.state(room)
    assert state["m.room.topic", ""] == {"topic": "**** tea"}
    assert state["m.room.member", bob.id] == {"membership": "leave"}


def test_the_name_of_a_new_account_is_checked(ada):
    stranger = User("", None, ada.url)
    for word, status in [("spam", 403), ("sencha", 201)]:
        account = {"user": unique("eve"), "display_name": word, "password": PASSWORD}
        assert stranger.request("POST", "/v1/users", account).status_code == status
    account = {"username": unique("spam"), "password": PASSWORD, "auth": {"type": "m.login.dummy"}}
    assert refusal(stranger.request("POST", f"{CLIENT}/register", account)) == FORBIDDEN


@pytest.mark.parametrize(("title", "shown"), [("darn", "****"), ("spam", None)])
def test_a_requested_preview_is_checked(bob, title, shown):
    with Recorder() as site:
        site.respond = lambda _: (200, f"<title>{title}</title>".encode(), ("content-type", "text/html"))
        preview = bob.request("GET", f"{CLIENT_V1}/media/preview_url", url=site.url)
        assert site.requests
    assert preview.json().get("og:title") == shown
