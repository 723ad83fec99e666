"""What a user does through one API shows in both, whichever API has created the room."""

import pytest

from people import APIS, CLIENT_V1, SERVER, User, ok, relation

from local_nodes import until

pytestmark = pytest.mark.parametrize("api", APIS)


@pytest.fixture(params=APIS, ids=lambda api: f"{api} room")
def room(request, ada, bob):
    room = ada.through(request.param).create_room()
    ada.add(room, bob)
    return room


class Feeds:
    """Follows one room with a user's /sync and /v1/sync."""

    def __init__(self, user, room):
        self.user, self.room = user, room
        self.since, self.position = user.sync()["next_batch"], user.get("/v1/overview")["position"]

    def matrix(self, section="join"):
        answer = self.user.sync(self.since)
        self.since = answer["next_batch"]
        return answer["rooms"][section][self.room.id]

    def event(self):
        [event] = self.matrix()["timeline"]["events"]
        return event

    def v1(self, kind):
        """Waits for the next event of this kind."""

        def poll():
            for event in (answer := self.user.get("/v1/sync", position=self.position, wait_ms=1000))["events"]:
                if event["event"] == kind:
                    self.position = event["position"]
                    return event["data"]
            self.position = answer["position"]

        return until(poll)


def test_a_message_its_edit_and_its_redaction(api, ada, bob, room):
    feeds = Feeds(bob, room)
    ok(ada.through(api).send(room, "Is the Longjing in?"))
    event, native, message = feeds.event(), feeds.v1("message"), bob.last_message(room)
    assert (event["type"], event["sender"], event["event_id"]) == ("m.room.message", ada.id, message.event_id)
    assert (event["content"]["msgtype"], event["content"]["body"]) == ("m.text", "Is the Longjing in?")
    assert (native["sender"], native["seq"], native["text"]) == (ada.name, 1, "Is the Longjing in?")

    ok(ada.through(api).edit(message, "Is the Sencha in?"))
    edit = feeds.event()
    assert (edit["sender"], edit["content"]["m.new_content"]["body"]) == (ada.id, "Is the Sencha in?")
    assert relation(edit) == {"rel_type": "m.replace", "event_id": message.event_id}
    edited = bob.event(message)
    assert edited["content"] == event["content"]
    assert edited["unsigned"]["m.relations"]["m.replace"]["event_id"] == edit["event_id"]
    assert feeds.v1("edit")["text"] == "Is the Sencha in?"
    assert [native["text"] for native in bob.messages(room)] == ["Is the Sencha in?"]

    ok(ada.through(api).redact(message))
    redaction, redacted = feeds.event(), bob.event(message)
    assert (redaction["type"], redaction["redacts"]) == ("m.room.redaction", message.event_id)
    assert (redacted["content"], redacted["unsigned"]["redacted_because"]["event_id"]) == ({}, redaction["event_id"])
    assert feeds.v1("redact")["seq"] == message.seq
    everything = str([bob.events(room), bob.messages(room)])
    assert "Longjing" not in everything
    assert "Sencha" not in everything


def test_redacting_the_last_edit_restores_the_text_before_it(api, ada, bob, room):
    message = ada.say(room, "first")
    for body in ("second", "third"):
        ok(ada.through(api).edit(message, body))
    ok(ada.matrix.redact_event(room, bob.last_event(room)["event_id"]))
    assert bob.get(message.v1)["text"] == "second"
    assert bob.event(message)["unsigned"]["m.relations"]["m.replace"]["content"]["m.new_content"]["body"] == "second"
    assert "third" not in str([bob.events(room), bob.get(f"{message.v1}/revisions")])


def test_a_reaction_is_added_through_one_api_and_removed_through_the_other(api, ada, bob, room):
    message = ada.say(room, "Tea?")
    feeds = Feeds(ada, room)
    ok(bob.through(api).react(message, "👍"))
    reaction = feeds.event()
    assert (reaction["type"], reaction["sender"]) == ("m.reaction", bob.id)
    assert relation(reaction) == {"rel_type": "m.annotation", "event_id": message.event_id, "key": "👍"}
    assert feeds.v1("reaction")["user"] == bob.name
    assert bob.get(f"{message.v1}/reactions")["reactions"] == [{"key": "👍", "count": 1, "mine": True}]

    ok((bob.matrix if api == "v1" else bob.v1).unreact(message, "👍"))
    assert feeds.event()["redacts"] == reaction["event_id"]
    assert feeds.v1("reaction")["removed"]
    assert ada.matrix.relations(message, "m.annotation") == []
    assert ada.get(f"{message.v1}/reactions")["reactions"] == []


def test_a_thread(api, ada, bob, room):
    root = ada.say(room, "Tea?")
    ok(bob.through(api).send(room, "Green, please.", thread=root))
    [reply] = ada.matrix.relations(root, "m.thread")
    assert (reply["sender"], reply["content"]["body"]) == (bob.id, "Green, please.")
    [listed] = ada.get(f"{CLIENT_V1}/rooms/{room.id}/threads")["chunk"]
    summary = listed["unsigned"]["m.relations"]["m.thread"]
    assert listed["event_id"] == root.event_id
    assert (summary["count"], summary["latest_event"]["event_id"]) == (1, reply["event_id"])
    [thread] = ada.get(f"{room.v1}/threads")["threads"]
    assert (thread["message"]["seq"], thread["replies"], thread["unread"]) == (root.seq, 1, 1)
    assert ada.messages(room)[-1]["thread"] == root.seq


def test_a_file(api, ada, bob, room):
    ok(ada.through(api).send_file(room, "menu.txt", b"Longjing, 80 degrees"))
    content, [file] = bob.last_event(room)["content"], bob.messages(room)[-1]["files"]
    assert (content["msgtype"], content["body"], file["name"]) == ("m.file", "menu.txt", "menu.txt")
    assert content["url"] == f"mxc://{SERVER}/{file['id']}"
    for reader in APIS:
        assert ok(bob.through(reader).download(file["id"])) == b"Longjing, 80 degrees"


def test_a_title_a_pin_and_a_display_name(api, ada, bob, room):
    message = ada.say(room, "We open at nine.")
    ok(ada.through(api).set_title(room, "Tea house"))
    ok(ada.through(api).pin(message))
    ok(ada.through(api).set_display_name("Ada L."))
    state = bob.state(room)
    assert state["m.room.name", ""]["name"] == bob.get(room.v1)["title"] == "Tea house"
    assert state["m.room.pinned_events", ""]["pinned"] == [message.event_id]
    assert [pin["message"]["seq"] for pin in bob.get(f"{room.v1}/pins")["pins"]] == [message.seq]
    assert state["m.room.member", ada.id]["displayname"] == bob.get(f"/v1/users/{ada.name}")["display_name"] == "Ada L."


# A receipt waits up to a second for others, so one kind of room must do.
@pytest.mark.parametrize("room", ["matrix"], indirect=True)
def test_a_receipt(api, ada, bob, room):
    read, _ = ada.say(room, "one"), ada.say(room, "two")
    feeds = Feeds(ada, room)
    ok(bob.through(api).mark_read(read))
    [receipt] = feeds.matrix()["ephemeral"]["events"]
    assert (receipt["type"], list(receipt["content"][read.event_id]["m.read"])) == ("m.receipt", [bob.id])
    native = feeds.v1("receipt")
    assert (native["user"], native["read"]) == (bob.name, read.seq)
    assert bob.get("/v1/unread")["unread"] == 1
    assert bob.sync()["rooms"]["join"][room.id]["unread_notifications"]["notification_count"] == 1


def test_typing(api, ada, bob, room):
    since = bob.sync()["next_batch"]
    with bob.stream("/v1/stream") as events:
        assert next(events)[0] == "bookmark"
        for typing in (True, False):
            ok(ada.through(api).set_typing(room, typing))
            answer = bob.poll(since)
            [event], since = answer["rooms"]["join"][room.id]["ephemeral"]["events"], answer["next_batch"]
            assert (event["type"], event["content"]["user_ids"]) == ("m.typing", [ada.id] if typing else [])
            native = next(data for kind, data in events if kind == "typing")
            assert (native["room"], native["user"], native["typing"]) == (room.name, ada.name, typing)


def test_invitations_joins_roles_kicks_and_bans(api, ada, room):
    cy = User.create("cy", node=2)
    owner, guest, feeds, own_feeds = ada.through(api), cy.through(api), Feeds(ada, room), Feeds(cy, room)

    def check(sender, membership):
        [event] = [event for event in feeds.matrix()["timeline"]["events"] if event["type"] == "m.room.member"]
        assert (event["sender"], event["state_key"], event["content"]["membership"]) == (sender.id, cy.id, membership)
        lists = {"join": ("members", "members"), "invite": ("invitations", "invited"), "ban": ("bans", "bans")}
        for listed, (path, field) in lists.items():
            names = [entry["user"] for entry in ada.get(f"{room.v1}/{path}")[field]]
            assert (cy.name in names) == (membership == listed), listed

    ok(owner.invite(room, cy))
    check(ada, "invite")
    assert own_feeds.matrix("invite")["invite_state"]["events"][-1]["sender"] == ada.id
    assert own_feeds.v1("invitation")["room"] == room.name
    ok(guest.join(room))
    check(cy, "join")
    ok(owner.kick(room, cy))
    check(ada, "leave")
    assert own_feeds.matrix("leave")["timeline"]["events"][-1]["content"]["membership"] == "leave"
    assert own_feeds.v1("left")["room"] == room.name

    ok(owner.set_open(room, True))
    ok(owner.ban(room, cy))
    check(ada, "ban")
    assert ada.get(f"{room.v1}/bans")["bans"][0]["reason"] == "spam"
    assert [cy.through(other).join(room).status_code for other in APIS] == [403, 403]
    ok(owner.unban(room, cy))
    check(ada, "leave")
    ok(guest.join(room))
    check(cy, "join")

    ok(owner.set_role(room, cy, "moderator"))
    assert (feeds.event()["content"]["users"][cy.id], ada.roles(room)[cy.name]) == (50, "moderator")
    ok(guest.leave(room))
    check(cy, "leave")
