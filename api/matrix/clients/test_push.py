"""Push rules, and what the gateway of a pusher gets."""

import re
import socket
import time
from contextlib import ExitStack, suppress

import pytest

from integrations import PASSWORD, URLS, Nodes, Recorder, refusal
from people import APIS, CLIENT, User, ok, related, text

from local_nodes import until
from support import ROOT_TOKEN, long, unique

NOTIFY = "/_matrix/push/v1/notify"
RULES = f"{CLIENT}/pushrules/global"
SOUND, HIGHLIGHT = {"sound": "default"}, {"highlight": True}
ENCRYPTED = {"algorithm": "m.megolm.v1.aes-sha2", "ciphertext": "AwgA", "session_id": "s"}


class Phone:
    """Sets a pusher. Its notifications arrive in order, so a later one shows that an earlier event has sent none."""

    def __init__(self, user, gateway, pushkey=None, *, append=False, **data):
        self.gateway, self.pushkey = gateway, pushkey or unique("key")
        self.pusher = pusher(gateway.url + NOTIFY, self.pushkey, **data)
        ok(user.request("POST", f"{CLIENT}/pushers/set", self.pusher | {"append": append}))

    def notifications(self):
        return [it for it in self.pushes() if "event_id" in it]

    def pushes(self):
        received = [request.json["notification"] for request in self.gateway.requests]
        return [it for it in received if it["devices"][0]["pushkey"] == self.pushkey]

    def receive(self, event_id):
        return until(lambda: [it for it in self.notifications() if it["event_id"] == event_id])[0]

    def tweaks_through(self, event_id):
        """Waits for an event, and returns the tweaks of all notifications so far by their text."""
        self.receive(event_id)
        return {it["content"].get("body", it["type"]): it["devices"][0]["tweaks"] for it in self.notifications()}


def pusher(url, pushkey, **data):
    names = {"app_display_name": "Tea", "device_display_name": "Phone", "lang": "en"}
    return {"kind": "http", "app_id": "org.example.tea", "pushkey": pushkey, "data": {"url": url} | data} | names


def pushkeys(user):
    return [it["pushkey"] for it in user.get(f"{CLIENT}/pushers")["pushers"]]


def send(user, room, content, event_type="m.room.message"):
    return ok(user.matrix.send_event(room, event_type, content))["event_id"]


def room_of(owner, *members):
    room = owner.matrix.create_room()
    owner.add(room, *members)
    return room


def outcomes(nodes, outcome):
    metrics = User("root", ROOT_TOKEN, URLS[nodes.leader()]).get("/metrics").decode()
    return sum(map(float, re.findall(rf'quorate_notifications_total{{outcome="{outcome}"}} (\S+)', metrics)))


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with Nodes(tmp_path_factory.mktemp("push")) as nodes:
        yield nodes


@pytest.fixture
def ada(nodes):
    return nodes.user("ada", display_name="Ada L.")


@pytest.fixture
def bob(nodes):
    return nodes.user("bob", node=1, display_name="Robert")


@pytest.fixture
def gateway():
    with Recorder() as gateway:
        gateway.respond = lambda _: (200, {"rejected": []})
        yield gateway


@pytest.mark.parametrize("api", APIS)
def test_a_gateway_gets_the_whole_message_or_only_its_ids(gateway, ada, bob, api):
    acts = ada.through(api)
    room = acts.create_room()
    ok(acts.set_title(room, "Tea"))
    ada.add(room, bob)
    ada.say(room, "before the pusher")
    full, brief = Phone(bob, gateway, colour="green"), Phone(bob, gateway, format="event_id_only")
    assert bob.get(f"{CLIENT}/pushers")["pushers"] == [full.pusher, brief.pusher]
    bob.say(room, "own message")
    ok(acts.send(room, "tea?"))
    event = ada.last_event(room)

    def expected(phone, **data):
        [device] = phone.receive(event["event_id"])["devices"]
        assert abs(device["pushkey_ts"] - event["origin_server_ts"] / 1000) < 600
        own = {"app_id": "org.example.tea", "pushkey": phone.pushkey, "pushkey_ts": device["pushkey_ts"]}
        ids = {"event_id": event["event_id"], "room_id": room.id}
        return ids | {"prio": "high", "counts": {"unread": 1}, "devices": [own | {"data": data, "tweaks": SOUND}]}

    details = {name: event[name] for name in ("type", "sender", "content")}
    details |= {"room_name": "Tea", "sender_display_name": "Ada L."}
    assert [expected(full, colour="green") | details] == full.notifications()
    assert [expected(brief, format="event_id_only")] == brief.notifications()
    assert {(request.method, request.path) for request in gateway.requests} == {("POST", NOTIFY)}


def test_the_default_rules_decide_what_notifies_and_how(nodes, gateway, ada, bob):
    eve = nodes.user("eve")
    room, phone = room_of(ada, bob, eve), Phone(bob, gateway)
    first = ada.say(room, "plain")
    ok(ada.matrix.react(first, "x"))
    send(ada, room, text("* edit") | {"m.new_content": text("plain")} | related("m.replace", first.event_id))
    send(ada, room, {"msgtype": "m.notice", "body": "notice"})
    ok(ada.matrix.set_title(room, "Tea"))
    send(ada, room, text("mention") | {"m.mentions": {"user_ids": [bob.id]}})
    send(ada, room, text("hello robert"))
    send(ada, room, text("Robert, not meant") | {"m.mentions": {}})
    send(ada, room, text("everybody") | {"m.mentions": {"room": True}})
    send(eve, room, text("everybody, without the right") | {"m.mentions": {"room": True}})
    ok(ada.request("POST", f"{room.v1}/messages", {"text": "native mention", "mentions": [bob.name]}))
    send(ada, room, {"call_id": "c"}, "m.call.invite")
    assert phone.tweaks_through(send(ada, room, ENCRYPTED, "m.room.encrypted")) == {
        "plain": {},
        "mention": SOUND | HIGHLIGHT,
        "hello robert": SOUND | HIGHLIGHT,
        "Robert, not meant": {},
        "everybody": HIGHLIGHT,
        "everybody, without the right": {},
        "native mention": SOUND | HIGHLIGHT,
        "m.call.invite": {"sound": "ring"},
        "m.room.encrypted": {},
    }
    first, *_, encrypted = phone.notifications()
    assert (first["prio"], encrypted["prio"], encrypted["content"]) == ("low", "high", ENCRYPTED)
    highlights = bob.get(f"{CLIENT}/notifications", only="highlight")["notifications"]
    texts = [it["event"]["content"]["body"] for it in highlights]
    assert texts == ["native mention", "everybody", "hello robert", "mention"]


@long
def test_the_memberships_of_a_call_leave_the_first_page_of_notifications_filled(ada, bob):
    quiet, busy = room_of(ada, bob), room_of(ada, bob)
    send(ada, quiet, text("first"))
    send(ada, busy, text("second"))
    path = f"{busy.matrix}/state/org.matrix.msc3401.call.member/_{ada.id}_PHONE"
    for number in range(110):
        ok(ada.request("PUT", path, {"application": "m.call", "expires": 3_600_000 + number}))
    first_page = bob.get(f"{CLIENT}/notifications")["notifications"]
    assert [it["event"]["content"].get("body") for it in first_page[:2]] == ["second", "first"]


@long
def test_the_pages_of_notifications_reach_past_many_events_and_rooms(ada, bob):
    def mention(room, body):
        send(ada, room, text(body) | {"m.mentions": {"user_ids": [bob.id]}})

    quiet, busy = room_of(ada, bob), room_of(ada, bob)
    mention(quiet, "first")
    mention(busy, "second")
    for _ in range(51):
        bob.matrix.create_room()
    mention(busy, "third")
    ok(ada.request("POST", f"{busy.v1}/messages/batch", {"messages": [{"text": "plain"}] * 60}))
    mention(busy, "fourth")
    texts, token = [], {}
    for _ in range(10):
        page = bob.get(f"{CLIENT}/notifications", only="highlight", **token)
        texts += [it["event"]["content"]["body"] for it in page["notifications"]]
        if "next_token" not in page:
            break
        token = {"from": page["next_token"]}
    assert (texts, page.get("next_token")) == (["fourth", "third", "second", "first"], None)


@pytest.mark.parametrize("api", APIS)
def test_an_invitation_notifies_and_the_messages_of_its_room_do_not(gateway, ada, bob, api):
    acts, shared = ada.through(api), room_of(ada, bob)
    room, phone = acts.create_room(), Phone(bob, gateway)
    ok(acts.invite(room, bob))
    invitation = phone.receive(ada.last_event(room)["event_id"])
    assert (invitation["membership"], invitation["user_is_target"], invitation["sender"]) == ("invite", True, ada.id)
    assert invitation["counts"] == {"unread": 1}
    ada.say(room, "before the join")
    ok(bob.matrix.join(room))
    ok(bob.matrix.leave(room))
    ada.say(room, "after the leave")
    last = ada.say(shared, "last").event_id
    assert phone.tweaks_through(last) == {"m.room.member": SOUND, "last": SOUND}
    assert phone.receive(last)["counts"] == {"unread": 1}


def test_a_room_of_an_ignored_user_notifies_only_when_another_member_invites(nodes, gateway, ada, bob):
    eve = nodes.user("eve")
    added, invited, phone = eve.v1.create_room(), room_of(eve, ada), Phone(bob, gateway)
    eve.add(added, ada)
    ok(eve.v1.set_role(invited, ada, "moderator"))
    ok(bob.request("PUT", f"{CLIENT}/user/{bob.id}/account_data/m.ignored_user_list", {"ignored_users": {eve.id: {}}}))
    ok(eve.request("PUT", f"{added.v1}/members/{bob.name}", {}))
    ada.say(added, "in a hidden room")
    ok(eve.matrix.invite(invited, bob))
    ok(ada.matrix.invite(invited, bob))
    phone.receive(ada.last_event(invited)["event_id"])
    assert {(it["type"], it["sender"]) for it in phone.notifications()} == {("m.room.member", ada.id)}


def test_the_count_is_the_number_of_unread_rooms(gateway, ada, bob):
    first, second, _ = (room_of(ada, bob) for _ in range(3))
    phone = Phone(bob, gateway)

    def count_after(room):
        return phone.receive(ada.say(room, "tea?").event_id)["counts"]["unread"]

    assert [count_after(room) for room in (first, first, second)] == [1, 1, 2]
    ok(bob.matrix.mark_read(bob.last_message(first)))
    until(lambda: phone.pushes()[-1]["counts"] == {"unread": 1})
    assert count_after(second) == 1
    ok(bob.v1.send(second, "Yes"))
    until(lambda: phone.pushes()[-1]["counts"] == {"unread": 0})
    assert count_after(first) == 1
    ok(ada.request("DELETE", first.v1))
    until(lambda: phone.pushes()[-1]["counts"] == {"unread": 0})


@long
def test_a_new_leader_lowers_the_count_that_the_old_one_has_sent(nodes, gateway):
    leader = nodes.leader()
    ada, bob = (nodes.user(name, node=(leader + 1) % 3) for name in ("ada", "bob"))
    room, phone = room_of(ada, bob), Phone(bob, gateway)
    message = ada.say(room, "Tea?")
    phone.receive(message.event_id)
    with nodes.without(leader):
        until(lambda: ada.matrix.redact(message).is_success)
        until(lambda: phone.pushes()[-1]["counts"] == {"unread": 0})


@long
@pytest.mark.timeout(300)
def test_an_interrupted_message_notifies_once(gateway, ada, bob):
    room, phone = room_of(ada, bob), Phone(bob, gateway)
    ok(ada.request("POST", f"{room.v1}/messages", {"text": "Green", "streaming": True}))
    message = ada.last_message(room)
    # A message is interrupted after a minute without an append.
    time.sleep(60)
    phone.receive(message.event_id)
    ok(ada.request("PATCH", message.v1, {"text": "Green tea", "streaming": False}))
    phone.receive(ada.say(room, "last").event_id)
    assert [it["content"]["body"] for it in phone.notifications()] == ["Green", "last"]


def test_a_streamed_message_notifies_once_with_its_whole_text(gateway, ada, bob):
    room, phone = room_of(ada, bob), Phone(bob, gateway)
    ok(ada.request("POST", f"{room.v1}/messages", {"text": "Green", "streaming": True}))
    message = ada.last_message(room)
    phone.receive(ada.say(room, "meanwhile").event_id)
    ok(ada.request("PATCH", message.v1, {"text": "Green tea", "streaming": False}))
    ok(ada.request("PATCH", message.v1, {"text": "Black tea"}))
    phone.receive(ada.say(room, "last").event_id)
    assert [it["content"]["body"] for it in phone.notifications()] == ["meanwhile", "Green tea", "last"]
    assert bob.event(message)["content"]["body"] == "Green tea"
    assert bob.sync()["rooms"]["join"][room.id]["unread_notifications"]["notification_count"] == 3


def test_muted_rooms_and_ignored_senders_are_silent(nodes, gateway, ada, bob):
    eve = nodes.user("eve")
    muted, mentions_only, natively_muted = (room_of(ada, bob) for _ in range(3))
    other, phone = room_of(ada, bob, eve), Phone(bob, gateway)
    is_muted = {"kind": "event_match", "key": "room_id", "pattern": muted.id}
    ok(bob.request("PUT", f"{RULES}/override/{muted.id}", {"conditions": [is_muted], "actions": []}))
    ok(bob.request("PUT", f"{RULES}/room/{mentions_only.id}", {"actions": ["dont_notify"]}))
    ok(bob.request("PUT", f"{natively_muted.v1}/settings", {"muted": True}))
    ok(bob.request("PUT", f"{CLIENT}/user/{bob.id}/account_data/m.ignored_user_list", {"ignored_users": {eve.id: {}}}))
    mention = {"m.mentions": {"user_ids": [bob.id]}}
    send(eve, other, text("ignored") | mention)
    for name, room in [("muted", muted), ("natively muted", natively_muted), ("mentions only", mentions_only)]:
        send(ada, room, text(f"plain, {name}"))
        send(ada, room, ENCRYPTED, "m.room.encrypted")
        last = send(ada, room, text(f"mention, {name}") | mention)
    assert phone.tweaks_through(last) == {"mention, mentions only": SOUND | HIGHLIGHT}
    joined = bob.sync()["rooms"]["join"]
    assert [joined[room.id]["unread_notifications"]["notification_count"] for room in (muted, mentions_only)] == [0, 1]


def test_pushers_follow_the_level_of_a_room(gateway, ada, bob):
    loud, quiet, phone = room_of(ada, bob), room_of(ada, bob), Phone(bob, gateway)
    ok(bob.request("PUT", f"{RULES}/room/{loud.id}", {"actions": []}))
    for level, room in [("all", loud), ("mentions", quiet)]:
        ok(bob.request("PUT", f"{room.v1}/notifications", {"level": level}))
        send(ada, room, text(level))
    last = send(ada, quiet, text("you") | {"m.mentions": {"user_ids": [bob.id]}})
    assert phone.tweaks_through(last) == {"all": SOUND, "you": SOUND | HIGHLIGHT}


def test_a_join_notifies_no_other_member_whatever_their_rules(nodes, gateway, ada, bob):
    room, phone = room_of(ada, bob), Phone(bob, gateway)
    ok(bob.request("PUT", f"{RULES}/override/everything", {"conditions": [], "actions": ["notify"]}))
    ada.add(room, nodes.user("eve"))
    send(ada, room, {}, "org.example.note")
    assert phone.tweaks_through(ada.say(room, "last").event_id).keys() == {"org.example.note", "last"}


def test_a_users_own_rules_apply_in_their_order_and_reach_the_other_devices(gateway, ada, bob):
    room, phone, since = room_of(ada, bob), Phone(bob, gateway), bob.sync()["next_batch"]

    def put(name, pattern, **params):
        rule = {"pattern": pattern, "actions": ["notify", {"set_tweak": "sound", "value": name}]}
        return bob.request("PUT", f"{RULES}/content/{name}", rule, **params)

    def sound(body):
        return phone.receive(ada.say(room, body).event_id)["devices"][0]["tweaks"]["sound"]

    ok(put("tea", "tea*"))
    ok(put("green", "gr?en"))
    ok(put("pot", "teapot", after="tea"))
    assert [sound(body) for body in ("Green tea", "a TEAPOT", "steam")] == ["green", "tea", "default"]
    ok(bob.request("PUT", f"{RULES}/content/green/enabled", {"enabled": False}))
    assert sound("green teapot") == "tea"
    ok(bob.request("DELETE", f"{RULES}/content/tea"))
    assert sound("green teapot") == "pot"
    [event] = bob.sync(since)["account_data"]["events"]
    assert (event["type"], event["content"]) == ("m.push_rules", bob.get(f"{CLIENT}/pushrules/"))
    rules = [(rule["rule_id"], rule["enabled"]) for rule in event["content"]["global"]["content"]]
    assert rules == [("green", False), ("pot", True), (".m.rule.contains_user_name", True)]

    assert put(".m.rule.mine", "x").status_code == 400
    assert refusal(bob.request("DELETE", f"{RULES}/content/tea")) == (404, "M_NOT_FOUND")
    ok(bob.request("PUT", f"{RULES}/override/.m.rule.master/enabled", {"enabled": True}))
    ada.say(room, "silenced")
    sounds = [it["actions"][1]["value"] for it in bob.get(f"{CLIENT}/notifications")["notifications"]]
    assert sounds == ["pot", "tea", "default", "tea", "green"]


def test_a_pusher_ends_with_a_rejection_or_a_sign_out_and_another_user_pauses_it(nodes, gateway, ada):
    bob = nodes.user("bob", password=PASSWORD)
    login = {"type": "m.login.password", "user": bob.name, "password": PASSWORD}
    device = User(bob.name, ok(bob.request("POST", f"{CLIENT}/login", login))["access_token"], bob.url)
    room, _ = room_of(ada, bob), Phone(device, gateway)
    rejected, deleted, sold, shared = (Phone(bob, gateway) for _ in range(4))
    ok(device.request("POST", f"{CLIENT}/logout", {}))
    ok(bob.request("POST", f"{CLIENT}/pushers/set", deleted.pusher | {"kind": None}))
    Phone(ada, gateway, sold.pushkey)
    Phone(ada, gateway, shared.pushkey, append=True)
    assert pushkeys(bob) == [rejected.pushkey, sold.pushkey, shared.pushkey]

    gateway.respond = lambda _: (200, {"rejected": [rejected.pushkey]})
    ada.say(room, "first")
    until(lambda: pushkeys(bob) == [sold.pushkey, shared.pushkey])
    shared.receive(ada.say(room, "second").event_id)
    # Ada's sends mark the room as read, so Ada's pushers may get a count at any time.
    pushes = [request.json["notification"] for request in gateway.requests]
    to_bob = [it for it in pushes if "event_id" in it or it["counts"] != {"unread": 0}]
    assert (len(rejected.pushes()), len(to_bob)) == (1, 3)


def test_a_failed_notification_is_repeated_unless_its_message_was_redacted(gateway, ada, bob):
    room, phone = room_of(ada, bob), Phone(bob, gateway)
    gateway.respond = lambda _: (502, {})
    with gateway.holding_a_response(b"first") as held:
        ada.say(room, "first")
        held()
        gateway.respond = lambda _: (200, {"rejected": []})
        ok(ada.matrix.redact(ada.say(room, "oops")))
    phone.receive(ada.say(room, "last").event_id)
    assert [it["content"]["body"] for it in phone.notifications()] == ["first", "first", "last"]


def test_no_request_goes_to_an_address_that_is_not_allowed(nodes, gateway, ada, bob):
    def set_pusher(url):
        return bob.request("POST", f"{CLIENT}/pushers/set", pusher(url, "key"))

    room = room_of(ada, bob)
    with Recorder("127.0.0.1") as unlisted, ExitStack() as stack:
        port, servers = unlisted.server_port, [unlisted]
        # Listen at every address of the name, so that even a faulty node reaches only this test.
        for family, *_, address in socket.getaddrinfo("localhost", port, type=socket.SOCK_STREAM):
            if family == socket.AF_INET6:
                with suppress(OSError):
                    servers.append(stack.enter_context(Recorder(address[0], port)))
        for url in (unlisted.url + NOTIFY, f"http://0x7f.1:{port}{NOTIFY}", f"{gateway.url}/other"):
            assert refusal(set_pusher(url)) == (400, "M_INVALID_PARAM")

        forbidden, refused = outcomes(nodes, "forbidden"), outcomes(nodes, "refused")
        ok(set_pusher(f"http://localhost:{port}{NOTIFY}"))
        ada.say(room, "to a name")
        until(lambda: outcomes(nodes, "forbidden") > forbidden)

        gateway.respond = lambda _: (307, {}, ("location", unlisted.url + NOTIFY))
        ok(set_pusher(gateway.url + NOTIFY))
        ada.say(room, "to a redirect")
        until(lambda: outcomes(nodes, "refused") > refused)
        assert gateway.requests[-1].json["notification"]["content"]["body"] == "to a redirect"
        assert not any(server.requests for server in servers)


@long
def test_the_next_leader_sends_what_a_killed_leader_had_not_finished(nodes, gateway):
    leader = nodes.leader()
    ada, bob = (nodes.user(name, node=(leader + 1) % 3) for name in ("ada", "bob"))
    room, phone = room_of(ada, bob), Phone(bob, gateway)
    phone.receive(ada.say(room, "first").event_id)
    with gateway.holding_a_response(b"unacknowledged") as held:
        ok(ada.matrix.send(room, "unacknowledged"))
        held()
        ok(ada.matrix.send(room, "waiting"))
        with nodes.without(leader):
            received = phone.tweaks_through(send(ada, room, text("last")))
    assert list(received) == ["first", "unacknowledged", "waiting", "last"]
    assert [it["content"]["body"] for it in phone.notifications()].count("unacknowledged") >= 2
