"""Delayed events (MSC4140). The rules' script delayed_events.txt has the rights, and js-sdk-calls.test.js a call."""

import subprocess
import time

from devices import OWN_URL, Device, enable_matrix, own_node
from integrations import URLS, Nodes, Recorder, refusal
from people import CLIENT, ROOT, User, ok, text

from local_nodes import program, until
from support import long, unique

UNSTABLE = "/_matrix/client/unstable/org.matrix.msc4140"
EVENTS = f"{UNSTABLE}/delayed_events"
DELAY = "org.matrix.msc4140.delay"
NOT_FOUND = (404, "M_NOT_FOUND")
DAY_MS = 86_400_000


def put(user, room, body, delay_ms, transaction=None):
    path = f"{room.matrix}/send/m.room.message/{transaction or unique('t')}"
    return user.request("PUT", path, text(body), **{DELAY: delay_ms})


def schedule(*arguments):
    return ok(put(*arguments))["delay_id"]


def act(user, delay_id, action):
    return user.request("POST", f"{EVENTS}/{delay_id}/{action}")


def bodies(user, room):
    return [event["content"]["body"] for event in user.events(room) if event["type"] == "m.room.message"]


def applied(root):
    return max(node["applied"] for node in root.get("/v1/cluster")["nodes"])


def test_an_event_is_sent_when_due_or_by_hand_unless_it_is_cancelled(ada, bob):
    room = ada.matrix.create_room()
    by_hand, cancelled = schedule(ada, room, "by hand", DAY_MS, "t"), schedule(ada, room, "cancelled", 60_000)
    assert schedule(ada, room, "by hand", DAY_MS, "t") == by_hand
    assert [it["content"]["body"] for it in ada.get(EVENTS)["delayed_events"]] == ["cancelled", "by hand"]
    assert bob.get(EVENTS)["delayed_events"] == []
    assert refusal(bob.request("GET", f"{EVENTS}/{by_hand}")) == refusal(act(bob, by_hand, "send")) == NOT_FOUND

    ok(ada.request("POST", f"{EVENTS}/{cancelled}", {"action": "cancel"}))
    ok(act(ada, by_hand, "send"))
    assert schedule(ada, room, "by hand", DAY_MS, "t") == by_hand
    assert {refusal(act(ada, it, "restart")) for it in (by_hand, cancelled, "unknown")} == {NOT_FOUND}

    topic = {"delay_ms": 1, "state_key": "", "content": {"topic": "Tea"}}
    ok(ada.request("PUT", f"{UNSTABLE}/rooms/{room.id}/delayed_event/m.room.topic/t", topic))
    schedule(ada, room, "due", 2)
    until(lambda: ada.get(EVENTS)["delayed_events"] == [])
    assert (bodies(ada, room), ada.state(room)["m.room.topic", ""]) == (["by hand", "due"], {"topic": "Tea"})


def test_a_bad_delay_is_refused(ada):
    room = ada.matrix.create_room()
    assert {refusal(put(ada, room, "no", delay)) for delay in (0, -1, "soon", "")} == {(400, "M_INVALID_PARAM")}
    error = put(ada, room, "no", DAY_MS + 1).json()
    assert (error["errcode"], error["org.matrix.msc4140.errcode"]) == ("M_UNKNOWN", "M_MAX_DELAY_EXCEEDED")
    limits = ada.get(f"{CLIENT}/capabilities")["capabilities"]["org.matrix.msc4140.delayed_events"]
    assert error["org.matrix.msc4140.max_delay"] == limits["max_delay_ms"] == DAY_MS
    assert bodies(ada, room) == []


def test_a_device_that_was_signed_out_leaves_nothing_behind():
    stolen = Device.of_new_user("ada")
    own, room, large = stolen.another("LAPTOP"), stolen.matrix.create_room(), "a" * 50_000
    for _ in range(2):
        schedule(stolen, room, large, DAY_MS)
    assert refusal(put(own, room, large, DAY_MS)) == (429, "M_LIMIT_EXCEEDED")
    ok(stolen.request("POST", f"{CLIENT}/logout"))
    assert own.get(EVENTS)["delayed_events"] == []
    ok(act(own, schedule(own, room, large, DAY_MS), "cancel"))


@long
def test_leaves_of_calls_have_a_reserve(ada):
    room = ada.matrix.create_room()
    for _ in range(100):
        schedule(ada, room, "later", DAY_MS)
    leave = f"{room.matrix}/state/org.matrix.msc3401.call.member/_{ada.id}_PHONE"
    assert put(ada, room, "no", DAY_MS).status_code == 429
    assert [ada.request("PUT", leave, {}, **{DELAY: DAY_MS}).status_code for _ in range(17)] == [200] * 16 + [429]
    assert len(ada.get(EVENTS)["delayed_events"]) == 116


@long
def test_an_erasure_removes_an_id_from_the_delayed_events_of_others(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    delay_id = schedule(ada, room, f"Ask {bob.id}", DAY_MS)
    ok(ROOT.request("DELETE", f"/v1/users/{bob.name}", erase="true"))
    until(lambda: bob.id not in ada.get(f"{EVENTS}/{delay_id}")["content"]["body"])


@long
def test_a_delay_is_refused_before_version_7(tmp_path):
    with own_node(tmp_path, "--cluster-version-max=6") as root:
        until(lambda: root.request("GET", "/v1/cluster").json().get("version") == 6)
        enable_matrix(root)
        ada = Device.of_new_user("ada", OWN_URL)
        room = ada.matrix.create_room()
        assert refusal(put(ada, room, "no", 1000)) == (404, "M_UNRECOGNIZED")
        assert not ada.get("/_matrix/client/versions")["unstable_features"]["org.matrix.msc4140"]
        assert bodies(ada, room) == []


@long
def test_restarts_write_nothing_and_checks_see_the_event_when_it_is_sent(tmp_path):
    def judge(request):
        texts = [message["text"] for message in request.json["messages"]]
        replace = {"action": "replace", "texts": [it.replace("darn", "****") for it in texts]}
        return 200, {"action": "refuse"} if "spam" in texts else replace

    with Nodes(tmp_path) as nodes, Recorder() as check:
        ada = nodes.user("ada")
        room, token = ada.matrix.create_room(), ada.headers["authorization"].split()[1]
        at_nodes = [User(ada.name, token, url) for url in URLS]
        short, lengthy = schedule(ada, room, "darn", 30_000), schedule(ada, room, "spam", DAY_MS)
        ok(act(ada, lengthy, "restart"))
        before = applied(nodes.root)
        for user in at_nodes * 10:
            ok(act(user, short, "restart"))
            ok(act(user, lengthy, "restart"))
        # The nodes write a few entries of their own.
        assert applied(nodes.root) - before < 6

        check.respond = judge
        ok(nodes.root.request("PUT", "/v1/checks/words", {"url": check.url, "on_failure": "refuse"}))
        nodes.catch_up()
        assert refusal(act(ada, lengthy, "send")) == (403, "M_FORBIDDEN")
        ok(act(ada, lengthy, "cancel"))
        ok(act(ada, short, "send"))
        schedule(ada, room, "spam", 1)
        schedule(ada, room, "darn it", 1)
        until(lambda: ada.get(EVENTS)["delayed_events"] == [])
        assert bodies(ada, room) == ["****", "**** it"]


@long
def test_a_long_delay_keeps_its_time_through_a_restart_of_its_node(tmp_path):
    with own_node(tmp_path) as root:
        enable_matrix(root)
        ada = Device.of_new_user("ada", OWN_URL)
        room = ada.matrix.create_room()
        due_ms = ada.get(f"{EVENTS}/{schedule(ada, room, 'on time', 61_000)}")["delayed_since_ts"] + 61_000
        time.sleep(40)
    with own_node(tmp_path):
        time.sleep(max(0, due_ms / 1000 - time.time() - 2))
        until(lambda: bodies(ada, room) == ["on time"])
        assert due_ms <= ada.last_event(room)["origin_server_ts"] < due_ms + 30_000


@long
def test_a_recovered_cluster_sends_no_event_from_before(tmp_path):
    (tmp_path / "old").mkdir()
    with own_node(tmp_path / "old") as root:
        enable_matrix(root)
        ada = Device.of_new_user("ada", OWN_URL)
        room = ada.matrix.create_room()
        schedule(ada, room, "before", 15_000)
    recover = [program(), "recover", "old/node-1", "--into", "node-1", "--accept-data-loss"]
    subprocess.run(recover, cwd=tmp_path, check=True)
    with own_node(tmp_path):
        ada = ada.another("PHONE")
        schedule(ada, room, "after", 15_000)
        until(lambda: bodies(ada, room))
        assert bodies(ada, room) == ["after"]
