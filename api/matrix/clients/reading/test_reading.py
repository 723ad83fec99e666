"""Who reads which event, and how events are found by time and by relation."""

import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import enable_matrix, own_node
from people import CLIENT, CLIENT_V1, ROOT, User, ok, related, text

from local_nodes import WAIT_S, until
from support import long


def set_visibility(user, room, value):
    ok(user.matrix.set_state(room, "m.room.history_visibility", {"history_visibility": value}))


def bodies(events):
    return [(it["content"]["body"], it["unsigned"]["membership"]) for it in events if "body" in it["content"]]


def ids(events):
    return [event["event_id"] for event in events]


def test_each_event_keeps_the_visibility_of_its_time(ada, bob):
    room = ada.matrix.create_room()
    ada.say(room, "shared")
    set_visibility(ada, room, "invited")
    hidden = ada.say(room, "secret")
    ok(ada.matrix.invite(room, bob))
    refused = ada.say(room, "refused")
    ok(bob.matrix.leave(room))
    ada.say(room, "secret")
    assert bodies(bob.events(room)) == [("refused", "invite")]
    assert bob.request("GET", f"{room.v1}/messages").is_client_error
    ok(ada.matrix.invite(room, bob))
    for visibility, body in [("invited", "first"), ("joined", "secret"), ("invited", "second")]:
        set_visibility(ada, room, visibility)
        ada.say(room, body)
    ok(bob.matrix.join(room))
    ada.say(room, "last")

    expected = [("shared", "leave"), ("refused", "invite"), ("first", "invite"), ("second", "invite"), ("last", "join")]
    assert bodies(bob.events(room)) == expected
    assert bodies(bob.sync()["rooms"]["join"][room.id]["timeline"]["events"]) == expected
    assert [message["text"] for message in bob.messages(room)] == [body for body, _ in expected]
    assert bob.get(f"{CLIENT}/events/{refused.event_id}") == bob.event(refused)
    for event_id in (hidden.event_id, "$unknown"):
        assert bob.request("GET", f"{CLIENT}/events/{event_id}").status_code == 404


def send_at(root, room, *seconds):
    sender = root.get(f"{room.v1}/members")["members"][0]["user"]
    for second in seconds:
        message = {"text": "old", "sender": sender, "sent_at": f"2020-01-01T00:00:{second}Z"}
        ok(root.request("POST", f"{room.v1}/messages/batch", {"messages": [message]}))


def check_times(user, room, around):
    path = f"{CLIENT_V1}/rooms/{room.id}/timestamp_to_event"
    events = sorted(user.events(room), key=lambda event: event["origin_server_ts"])
    for ts in {event["origin_server_ts"] + offset for event in around for offset in (0, 1)}:
        later = [event for event in events if event["origin_server_ts"] >= ts]
        earlier = [event for event in events[::-1] if event["origin_server_ts"] <= ts]
        for direction, wanted in [("f", later), ("b", earlier)]:
            found = user.request("GET", path, ts=ts, dir=direction).json()
            assert found.get("event_id", found.get("errcode")) == [*ids(wanted), "M_NOT_FOUND"][0]


@long
def test_an_upgrade_fills_the_indexes_and_retention_empties_them(tmp_path):
    with own_node(tmp_path, "--cluster-version-max=5") as root:
        until(lambda: root.request("GET", "/v1/cluster").json().get("version") == 5)
        enable_matrix(root)
        ok(root.request("POST", "/v1/users", {"user": "ada"}))
        ada = User("ada", ok(root.request("POST", "/v1/users/ada/sessions", {}))["token"], root.url)
        room = ada.matrix.create_room()
        topic = ok(ada.matrix.set_state(room, "m.room.topic", {"topic": "Chess"}))["event_id"]
        ok(ada.matrix.send_event(room, "m.reaction", related("m.annotation", topic, key="yes")))
        message = ada.say(room, "Chess?")
        ok(ada.matrix.send_event(room, "org.example.move", related("m.thread", message.event_id)))
        send_at(root, room, 20, 40, 10, 30, 50, 15, 45, 25)
        events = ada.events(room)
        assert ada.request("POST", f"{CLIENT}/rooms/{room.id}/upgrade", {"new_version": "10"}).status_code == 404
        avatar = {"avatar_url": "mxc://a.example/cat"}
        assert ada.request("PUT", f"{CLIENT}/profile/{ada.id}/avatar_url", avatar).status_code == 400

    def reactions():
        return ada.get(f"{CLIENT_V1}/rooms/{room.id}/relations/{topic}")["chunk"]

    with own_node(tmp_path):
        until(reactions)
        until(lambda: "m.thread" in str(ada.event(message)))
        check_times(ada, room, events)
        ok(ada.request("PATCH", room.v1, {"retention": {"messages": 4}}))
        until(lambda: len(ada.messages(room)) == 4)
        check_times(ada, room, events)
        assert reactions() == []


@pytest.mark.parametrize("step", [4, pytest.param(1, marks=long)])
def test_a_time_finds_the_nearest_readable_event(ada, bob, step):
    room = ada.matrix.create_room("joined")
    path = f"{CLIENT_V1}/rooms/{room.id}/timestamp_to_event"
    send_at(ROOT, room, 20, 40, 10)
    assert bob.request("GET", path, ts=0).status_code == 403
    ada.add(room, bob)
    send_at(ROOT, room, 30, 50, 15, 45, 55, 55)
    ada.say(room, "new")
    for user in (ada, bob):
        check_times(user, room, ada.events(room)[::step])
    for params in ({}, {"ts": "noon"}, {"ts": 1, "dir": "up"}):
        assert ada.request("GET", path, **params).status_code == 400


@pytest.mark.parametrize("kind", ["state", "custom"])
def test_any_event_has_relations(kind, ada):
    room = ada.matrix.create_room()
    put = ada.matrix.set_state if kind == "state" else ada.matrix.send_event
    target = ok(put(room, "org.example.move", {"to": "e4"}))["event_id"]
    events = [
        ("m.reaction", related("m.annotation", target, key="yes")),
        ("m.room.message", text("Why?") | related("m.thread", target)),
        ("m.room.message", text("See") | related("m.reference", target)),
        ("org.example.move", {"m.new_content": {"to": "d4"}} | related("m.replace", target)),
    ]
    sent = ids(ok(ada.matrix.send_event(room, *event)) for event in events)
    assert ada.matrix.send_event(room, *events[0]).status_code == 400
    path = f"{CLIENT_V1}/rooms/{room.id}/relations/{target}"
    assert ids(ada.get(path, dir="f")["chunk"]) == sent
    assert ids(ada.get(f"{path}/m.thread")["chunk"]) == [sent[1]]
    ok(ada.matrix.redact_event(room, sent[0]))
    assert ids(ada.get(path, dir="f")["chunk"]) == sent[1:]
    if kind == "custom":
        [root] = ada.get(f"{CLIENT_V1}/rooms/{room.id}/threads")["chunk"]
        bundled = root["unsigned"]["m.relations"]
        assert ids([root, bundled["m.thread"]["latest_event"], bundled["m.replace"]]) == [target, sent[1], sent[3]]


def test_a_thread_counts_neither_redacted_replies_nor_blocked_users(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    root = ada.say(room, "Tea?")
    replies = [user.say(room, "Yes", root) for user in (ada, bob, ada)]

    def counts():
        return [user.event(root)["unsigned"]["m.relations"]["m.thread"]["count"] for user in (ada, bob)]

    ok(ada.request("PUT", f"/v1/me/blocked/{bob.name}"))
    assert counts() == [2, 3]
    ok(ada.matrix.redact(replies[0]))
    assert counts() == [1, 2]


def test_a_thread_counts_custom_events(ada):
    room = ada.matrix.create_room()
    root, sent = ada.say(room, "Chess?"), []
    for kind in ("org.example.move", "m.room.message", "org.example.move"):
        sent.append(ok(ada.matrix.send_event(room, kind, text("e4") | related("m.thread", root.event_id)))["event_id"])
        [listed] = ada.get(f"{CLIENT_V1}/rooms/{room.id}/threads")["chunk"]
        thread = listed["unsigned"]["m.relations"]["m.thread"]
        assert (thread["count"], thread["latest_event"]["event_id"]) == (len(sent), sent[-1])
    assert ids(ada.matrix.relations(root, "m.thread")) == sent[::-1]


def test_an_outsider_follows_a_room_while_it_is_world_readable(ada, bob):
    room = ada.matrix.create_room("world_readable")
    token, began = bob.get(f"{room.matrix}/initialSync")["messages"]["end"], time.monotonic()

    def follow(token, timeout=0):
        return bob.request("GET", f"{CLIENT}/events", room_id=room.id, timeout=timeout, **{"from": token})

    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(follow, token, WAIT_S * 1000)
        assert ok(follow(token, 50))["chunk"] == []
        sent = ok(ada.matrix.send_event(room, "m.room.encrypted", {"ciphertext": "abc"}))
        page = ok(waiting.result())
    assert ids(page["chunk"]) == ids([sent]) and time.monotonic() - began < WAIT_S
    ada.say(room, "open")
    set_visibility(ada, room, "shared")
    ada.say(room, "secret")
    assert follow(page["end"]).status_code == 403
    set_visibility(ada, room, "world_readable")
    assert bodies(ok(follow(page["end"]))["chunk"]) == [("open", "leave")]


def test_a_lazy_sync_repeats_a_member_only_on_request(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)

    def sync(since, **state):
        ada.say(room, "Tea?")
        answer = bob.get(f"{CLIENT}/sync", since=since, filter={"room": {"state": {"lazy_load_members": True} | state}})
        return answer["next_batch"], [it["state_key"] for it in answer["rooms"]["join"][room.id]["state"]["events"]]

    first = bob.sync()["next_batch"]
    # The client does not get this answer.
    sync(first)
    since, members = sync(first)
    assert [members, sync(since)[1], sync(since, include_redundant_members=True)[1]] == [[ada.id], [], [ada.id]]
