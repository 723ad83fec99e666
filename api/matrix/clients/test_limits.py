"""Each limit of devices, keys and syncs: what fits is served, and a refusal beyond it changes nothing."""

import re
import time
from collections import Counter
from concurrent import futures
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import (
    BACKUP,
    INVALID,
    NOT_FOUND,
    ONE_TIME,
    TOO_LARGE,
    Device,
    enable_matrix,
    error_of,
    one_time_keys,
    own_node,
    room_key,
)
from people import CLIENT, HTTP, User, ok, text

from local_nodes import until
from support import ROOT_TOKEN, long

KIB, MIB = 1 << 10, 1 << 20


@pytest.fixture(scope="module")
def url(tmp_path_factory):
    """One node does a third of the work of three."""
    with own_node(tmp_path_factory.mktemp("limits")) as root:
        enable_matrix(root)
        yield root.url


@pytest.fixture
def ada(url):
    return Device.of_new_user("ada", url)


@pytest.fixture
def bob(url):
    return Device.of_new_user("bob", url)


def dropped(url):
    metrics = User("root", ROOT_TOKEN, url).request("GET", "/metrics").text
    return sum(map(int, re.findall(r'^quorate_matrix_losses_total\{what="to_device"\} (\d+)', metrics, re.MULTILINE)))


def test_the_oldest_of_50_devices_is_replaced_but_not_by_native_sessions(ada, url):
    second, *_, last = (ada.another(f"D{number}") for number in range(49))
    root = User("root", ROOT_TOKEN, url)
    for _ in range(52):
        ok(root.request("POST", f"/v1/users/{ada.name}/sessions", {}))
    assert (ada.status(), len(ada.device_ids())) == ("signed in", 50)
    ada.another("NEW")
    assert (ada.status(), second.status()) == ("signed out", "signed in")
    assert last.device_ids() == {"NEW", *(f"D{number}" for number in range(49))}


def test_a_device_without_keys_is_replaced_before_an_older_one_with_keys(ada):
    ada.upload_identity()
    for number in range(50):
        ada.another(f"D{number}")
    assert ada.device_ids() == {"PHONE", *(f"D{number}" for number in range(1, 50))}


def test_1000_one_time_keys_of_4_algorithms(ada, bob):
    ok(ada.upload(one_time_keys=one_time_keys(*range(999))))
    assert error_of(ada.upload(one_time_keys=one_time_keys("a", "b"), fallback_keys=one_time_keys("c"))) == INVALID
    assert (ada.key_count(), ada.sync()["device_unused_fallback_key_types"]) == (999, [])
    assert ok(ada.upload(one_time_keys=one_time_keys("a")))["one_time_key_counts"] == {ONE_TIME: 1000}

    assert error_of(bob.upload(one_time_keys={f"{ONE_TIME}:a": "x" * KIB})) == TOO_LARGE
    for kind in ("one_time_keys", "fallback_keys"):
        ok(bob.upload(**{kind: {f"algorithm{number}:a": "key" for number in range(4)}}))
        assert error_of(bob.upload(**{kind: one_time_keys("a")})) == INVALID
    assert ada.claim(bob) is None


def test_2000_recipients_and_100_signatures_but_more_claims(ada, bob):
    def devices(count, value):
        return {bob.id: dict.fromkeys(["PHONE", *map(str, range(count - 1))], value)}

    ok(bob.upload(one_time_keys=one_time_keys("a")))
    assert error_of(ada.send_to(devices(2001, {}), "again")) == TOO_LARGE
    assert error_of(ada.post("/keys/signatures/upload", devices(101, {}))) == INVALID
    assert (bob.key_count(), bob.inbox()) == (1, [])
    ok(ada.post("/keys/claim", {"one_time_keys": devices(2001, ONE_TIME)}))
    ok(ada.send_to(devices(2000, {}), "again"))
    ok(ada.post("/keys/signatures/upload", devices(100, {})))
    assert (bob.key_count(), bob.inbox()) == (0, [{}])


def test_the_sizes_of_a_to_device_message_of_its_copies_and_of_its_request(ada, url):
    users, large = [Device.of_new_user("bob", url) for _ in range(3)], {"x": "x" * 63 * KIB}
    with ThreadPoolExecutor(8) as pool:
        for user in users:
            list(pool.map(user.another, [f"D{number}" for number in range(43)]))
    first = users[0]
    for messages in (
        {first.id: {"PHONE": {"x": "x" * 64 * KIB}}},
        {user.id: {"*": large} for user in users},
        {first.id: {"PHONE": {}} | {f"D{number}": large for number in range(33)}},
    ):
        assert error_of(ada.send_to(messages)) == TOO_LARGE
    assert first.inbox() == []
    ok(ada.send_to({first.id: {"PHONE": {}} | {f"D{number}": large for number in range(5)}}))
    assert first.inbox() == [{}]


def test_a_sync_has_100_to_device_messages_and_the_next_does_not_wait(ada, bob):
    for number in range(101):
        ada.send_note(bob, {"n": number})
    first = bob.sync()
    second = bob.poll(first["next_batch"])
    pages = [[event["content"]["n"] for event in answer["to_device"]["events"]] for answer in (first, second)]
    assert pages == [list(range(100)), [100]]
    assert bob.inbox(second["next_batch"]) == []


def test_a_sender_who_fills_4_mib_of_an_inbox_displaces_only_their_own_oldest_messages(ada, bob, url):
    eve, before, filler = Device.of_new_user("eve", url), dropped(url), "x" * 63 * KIB
    for number in range(66):
        eve.send_note(bob, {"n": number, "x": filler})
    ada.send_note(bob, {"n": "ada", "x": filler})
    answer = bob.sync()
    assert [event["content"]["n"] for event in answer["to_device"]["events"]] == [*range(2, 66), "ada"]
    assert dropped(url) == before + 2
    bob.sync(answer["next_batch"])
    until(lambda: bob.inbox() == [])
    eve.send_note(bob, {"x": filler})
    assert bob.inbox() == [{"x": filler}]


def test_8_versions_of_the_key_backup_with_8_kib_a_key_and_2000_keys_a_request(ada):
    oldest = ada.create_backup()
    for sessions in (
        {"small": room_key(), "large": room_key("x" * 8 * KIB)},
        {str(number): room_key() for number in range(2001)},
        {str(number): room_key("x" * 7 * KIB) for number in range(300)},
    ):
        assert error_of(ada.backup("PUT", oldest, "/!a:localhost", {"sessions": sessions})) == TOO_LARGE
    assert error_of(ada.post("/room_keys/version", BACKUP | {"auth_data": {"x": "x" * 8 * KIB}})) == TOO_LARGE
    assert ok(ada.backup("PUT", oldest, "/!a:localhost/a", room_key("x" * 7 * KIB)))["count"] == 1
    second, *_ = (ada.create_backup() for _ in range(7))
    ok(ada.backup("GET", oldest))
    ada.create_backup()
    assert (error_of(ada.backup("GET", oldest)), ok(ada.backup("GET", second))) == (NOT_FOUND, {"rooms": {}})


@long
def test_strangers_who_fill_their_shares_of_an_inbox_take_nothing_from_that_of_another(ada, bob, url):
    before, content = dropped(url), {"x": "x" * 63 * KIB}
    ada.send_note(bob, content | {"n": "first"})
    for _ in range(5):
        sender = Device.of_new_user("eve", url)
        for _ in range(64):
            sender.send_note(bob, content)
    ada.send_note(bob, content | {"n": "last"})
    received, answer = [], bob.sync()
    while events := answer["to_device"]["events"]:
        received += [event["content"] for event in events]
        answer = bob.sync(answer["next_batch"])
    assert [it.get("n") for it in received] == ["first", *[None] * 5 * 64, "last"]
    assert dropped(url) == before


def test_a_page_of_search_results_ends_after_16_mib(ada):
    room, content = ada.matrix.create_room(), text("needle") | {"x": "x" * 63 * KIB}
    sent = [ok(ada.matrix.send_event(room, "m.room.message", content))["event_id"] for _ in range(20)]
    criteria = {"search_term": "needle", "order_by": "recent", "filter": {"limit": 50}}

    def search(context, **params):
        wanted = criteria | {"event_context": {"before_limit": context, "after_limit": context}}
        answer = ada.request("POST", f"{CLIENT}/search", {"search_categories": {"room_events": wanted}}, **params)
        return ok(answer)["search_categories"]["room_events"]

    until(lambda: search(0)["count"] == 20)
    first = search(10)
    results = first["results"] + search(10, next_batch=first["next_batch"])["results"]
    assert [found["result"]["event_id"] for found in results] == sent[::-1]


@long
def test_a_page_or_timeline_above_64_mib_has_fewer_events(ada):
    room = ada.matrix.create_room()
    for _ in range(175):
        # A control character takes six bytes in JSON.
        ok(ada.request("POST", f"{room.v1}/messages", {"text": "\x01" * 64 * KIB}))
    page = ada.get(f"{room.matrix}/messages", dir="b", limit=500)
    timeline = ada.sync(limit=500)["rooms"]["join"][room.id]["timeline"]
    assert (len(page["chunk"]), "end" in page) == (32, True)
    assert (len(timeline["events"]), timeline["limited"]) == (32, True)


@long
def test_after_16_mib_a_sync_has_only_the_last_event_of_each_further_room(ada):
    # A sync takes the rooms in the order of their numbers, which are random.
    both = [ada.matrix.create_room(), ada.matrix.create_room()]
    full, further = sorted(both, key=lambda room: int(room.id[1:].split(":")[0]))
    for _ in range(265):
        ok(ada.matrix.send_event(full, "org.example.filler", {"x": "x" * 63 * KIB}))
    for body in ("one", "two"):
        ok(ada.matrix.send_event(further, "m.room.message", text(body)))
    rooms = ada.sync(limit=500)["rooms"]["join"]
    timeline = rooms[further.id]["timeline"]
    assert not rooms[full.id]["timeline"]["limited"]
    assert (timeline["limited"], [event["content"] for event in timeline["events"]]) == (True, [text("two")])
    assert next(ada.events_before(further, timeline["prev_batch"]))["content"] == text("one")


@long
@pytest.mark.timeout(900)
def test_a_sync_of_more_than_64_mib_is_refused_until_the_user_leaves_rooms(ada):
    rooms = [ada.matrix.create_room() for _ in range(35)]
    for room in rooms:
        for key in range(31):
            ok(ada.matrix.set_state(room, f"org.example.filler/{key}", {"x": "x" * 63 * KIB}))
    assert error_of(ada.request("GET", f"{CLIENT}/sync")) == TOO_LARGE
    for room in rooms[2:]:
        ok(ada.matrix.leave(room))
    assert ada.sync()["rooms"]["join"].keys() == {room.id for room in rooms[:2]}


@long
@pytest.mark.timeout(900)
def test_a_query_of_more_than_64_mib_of_keys_is_refused(ada, url):
    users = [Device.of_new_user("eve", url) for _ in range(90)]
    for user in users:
        for device in [user, *(user.another(f"D{number}") for number in range(49))]:
            identity = {"user_id": device.id, "device_id": device.device_id, "keys": {}, "signatures": {}}
            ok(device.upload(device_keys=identity | {"algorithms": ["x" * 15 * KIB]}))
    assert error_of(ada.post("/keys/query", {"device_keys": {user.id: [] for user in users}})) == TOO_LARGE
    assert len(ok(ada.post("/keys/query", {"device_keys": {users[0].id: []}}))["device_keys"][users[0].id]) == 50


@long
def test_a_deleted_user_of_many_rooms_leaves_50_in_a_step(ada, bob):
    for _ in range(501):
        ada.add(ada.matrix.create_room(), bob)
    since = bob.sync(limit=1)["next_batch"]
    ok(ada.request("DELETE", f"/v1/users/{ada.name}"))
    rooms = until(lambda: len(rooms := bob.sync(since)["rooms"]["join"]) == 501 and rooms)
    leaves = []
    for room in rooms.values():
        # Ada was the last owner, so Bob becomes one.
        levels, leave = sorted(room["timeline"]["events"], key=lambda event: event["type"], reverse=True)
        assert levels["content"]["users"][bob.id] == 100
        leaves.append(leave)
    assert {(event["state_key"], event["content"]["membership"]) for event in leaves} == {(ada.id, "leave")}
    # An event's id has its room and then its revision.
    revisions = Counter(re.findall(r"\d+", event["event_id"])[1] for event in leaves)
    assert sorted(revisions.values()) == [1] + [50] * 10


@long
def test_a_user_stays_online_during_the_longest_wait(ada):
    since = ada.sync()["next_batch"]

    def wait(seconds):
        query = {"since": since, "timeout": seconds * 1000, "filter": '{"presence":{"not_types":["m.presence"]}}'}
        ok(HTTP.get(f"{ada.url}{CLIENT}/sync", params=query, headers=ada.headers, timeout=seconds + 10))

    # The second sync begins while the first one's announcement is still recent, and outlasts it.
    wait(15)
    with ThreadPoolExecutor() as pool:
        longest, began = pool.submit(wait, 60), time.monotonic()
        while not futures.wait([longest], timeout=1).done:
            assert ada.get(f"{CLIENT}/presence/{ada.id}/status")["presence"] == "online"
        longest.result()
    assert time.monotonic() - began >= 59
