"""What encrypting clients need of the server: keys, signatures, device lists, to-device messages and the key backup."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import (
    BACKUP,
    INVALID,
    MEGOLM,
    NOT_FOUND,
    ONE_TIME,
    PASSWORD,
    CrossSigning,
    Device,
    SigningKey,
    error_of,
    one_time_keys,
    room_key,
)
from people import CLIENT, ROOT, ok

from local_nodes import until
from support import URLS


@pytest.fixture
def ada():
    return Device.of_new_user("ada", URLS[0])


@pytest.fixture
def bob():
    return Device.of_new_user("bob", URLS[1])


def test_a_device_uploads_only_its_own_identity(ada, bob):
    desk, identity = ada.another("DESK"), ada.upload_identity()
    for other in (desk, bob):
        assert error_of(other.upload(device_keys=identity, one_time_keys=one_time_keys("a"))) == INVALID
        assert other.key_count() == 0
    ok(ada.upload(device_keys=identity | {"unsigned": {"device_display_name": "Forged"}}))
    assert bob.keys_of(ada) == {"device_keys": {"PHONE": identity | {"unsigned": {}}}}
    desk.upload_identity()
    answer = ok(bob.post("/keys/query", {"device_keys": {ada.id: ["DESK"], "@ada:example.org": []}}))
    assert {user: list(keys) for user, keys in answer["device_keys"].items() if keys} == {ada.id: ["DESK"]}


def test_each_one_time_key_is_given_once_although_all_nodes_are_asked_at_once(ada, bob):
    keys = one_time_keys(*range(12))
    assert ok(ada.upload(one_time_keys=keys))["one_time_key_counts"] == {ONE_TIME: 12}
    callers = [bob.another(f"D{node}") for node in range(3)]
    for caller, url in zip(callers, URLS, strict=True):
        caller.url = url
    with ThreadPoolExecutor(15) as pool:
        claimed = list(pool.map(lambda caller: caller.claim(ada), callers * 5))
    assert sorted(int(name) for name in claimed if name) == list(range(12))
    # A client repeats an upload whose answer it has lost.
    assert ok(ada.upload(one_time_keys=keys))["one_time_key_counts"] == {ONE_TIME: 0}


def test_the_fallback_key_follows_the_oldest_one_time_keys(ada, bob):
    def unused():
        return ada.sync()["device_unused_fallback_key_types"]

    ok(ada.upload(one_time_keys=one_time_keys("z"), fallback_keys=one_time_keys("fallback")))
    ok(ada.upload(one_time_keys=one_time_keys("a")))
    assert [bob.claim(ada), bob.claim(ada), unused()] == ["z", "a", [ONE_TIME]]
    assert [bob.claim(ada), bob.claim(ada), unused()] == ["fallback", "fallback", []]
    ok(ada.upload(fallback_keys=one_time_keys("fallback")))
    assert unused() == []
    ok(ada.upload(fallback_keys=one_time_keys("next")))
    assert [unused(), bob.claim(ada)] == [[ONE_TIME], "next"]


def test_only_the_first_signing_keys_need_no_password(bob):
    ada = Device.of_new_user("ada", password=PASSWORD)
    first, second, path = CrossSigning(ada), CrossSigning(ada), "/keys/device_signing/upload"
    assert error_of(bob.post(path, first.body)) == INVALID
    assert error_of(ada.post(path, {"self_signing_key": first.body["self_signing_key"]})) == INVALID
    for _ in range(2):
        ok(ada.post(path, first.body))
    for kind, key in second.body.items():
        assert ada.post(path, {kind: key}).status_code == 401
    public = {"device_keys": {}, "master_keys": first.body["master_key"]}
    assert bob.keys_of(ada) == public | {"self_signing_keys": first.body["self_signing_key"]}
    assert ada.keys_of(ada)["user_signing_keys"] == first.body["user_signing_key"]

    ok(ada.post(path, {"master_key": second.body["master_key"], "auth": ada.auth()}))
    assert ada.keys_of(ada) == {"device_keys": {}, "master_keys": second.body["master_key"]}


def test_only_valid_signatures_are_stored_and_those_of_other_users_stay_private(ada, bob):
    eve, identity = Device.of_new_user("eve"), ada.upload_identity()
    own, of_bob = CrossSigning(ada), CrossSigning(bob)
    for user, keys in [(ada, own), (bob, of_bob)]:
        ok(user.post("/keys/device_signing/upload", keys.body))
    master, before = own.body["master_key"], ada.keys_of(ada)

    def sign(signer, name, signed):
        failures = ok(signer.post("/keys/signatures/upload", {ada.id: {name: signed}}))["failures"]
        return failures and failures[ada.id][name]["errcode"]

    forged = SigningKey(ada.id, own.self_signing.public)
    for signer, name, signed in [
        (ada, "PHONE", forged.sign(identity)),
        (ada, "PHONE", own.user_signing.sign(identity)),
        (ada, "PHONE", own.self_signing.sign(identity | {"algorithms": []})),
        (ada, "PHONE", identity | {"signatures": {ada.id: {own.self_signing.id: 7}}}),
        (ada, "PHONE", "signed"),
        (bob, "PHONE", of_bob.self_signing.sign(identity)),
        (bob, "PHONE", own.self_signing.sign(identity)),
        (bob, own.master.public, of_bob.self_signing.sign(master)),
        (eve, own.master.public, of_bob.user_signing.sign(master)),
    ]:
        assert sign(signer, name, signed) == "M_INVALID_SIGNATURE", signed
    assert ada.keys_of(ada) == before

    since = bob.sync()["next_batch"]
    assert not sign(ada, "PHONE", own.self_signing.sign(identity))
    assert not sign(ada, own.master.public, ada.key.sign(master))
    assert not sign(bob, own.master.public, of_bob.user_signing.sign(master))
    # A repeated upload keeps the signatures.
    ok(ada.upload(device_keys=identity))
    assert eve.keys_of(ada)["device_keys"]["PHONE"]["signatures"][ada.id].keys() == {ada.key.id, own.self_signing.id}
    signers = [set(user.keys_of(ada)["master_keys"]["signatures"]) for user in (ada, eve, bob)]
    assert signers == [{ada.id}, {ada.id}, {ada.id, bob.id}]
    assert ada.id in bob.sync(since)["device_lists"]["changed"]


def test_device_lists_name_those_who_share_a_room(ada, bob):
    eve, rooms = Device.of_new_user("eve"), [ada.matrix.create_room() for _ in range(2)]
    tokens = {user: user.sync()["next_batch"] for user in (ada, bob, eve)}

    def lists(user):
        """Returns whose keys have changed and who has left, without the user."""
        answer = user.sync(tokens[user])
        changes = user.get(f"{CLIENT}/keys/changes", to=answer["next_batch"], **{"from": tokens[user]})
        assert changes == answer["device_lists"]
        tokens[user] = answer["next_batch"]
        return [[other for other in changes[kind] if other != user.id] for kind in ("changed", "left")]

    for room in rooms:
        ok(ada.matrix.set_state(room, "m.room.encryption", {"algorithm": MEGOLM}))
        ada.add(room, bob)
    assert (lists(ada), lists(bob)) == ([[bob.id], []], [[ada.id], []])
    desk = bob.another("DESK")
    for change in (
        desk.upload_identity,
        lambda: ok(desk.post("/keys/device_signing/upload", CrossSigning(bob).body)),
        lambda: ok(desk.post("/logout", {})),
    ):
        lists(ada)
        since = bob.sync()["next_batch"]
        with ThreadPoolExecutor() as pool:
            waiting = pool.submit(ada.poll, tokens[ada])
            change()
        assert waiting.result()["device_lists"]["changed"] == [bob.id]
        assert bob.sync(since)["device_lists"]["changed"] == [bob.id]
    assert (lists(ada), lists(bob), lists(eve)) == ([[bob.id], []], [[], []], [[], []])

    ok(bob.upload(one_time_keys=one_time_keys("a")))
    ok(bob.matrix.leave(rooms[0]))
    assert (lists(ada), lists(bob)) == ([[], []], [[], []])
    ok(bob.matrix.leave(rooms[1]))
    assert (lists(ada), lists(bob)) == ([[], [bob.id]], [[], [ada.id]])
    ada.upload_identity()
    assert lists(bob) == [[], []]


def test_a_to_device_message_reaches_only_its_devices_and_stays_until_it_is_acknowledged(ada, bob):
    desk, tablet, since = bob.another("DESK"), bob.another("TABLET"), bob.sync()["next_batch"]
    messages = {bob.id: {"DESK": {"n": 1}, "*": {"n": 2}, "NONE": {"n": 3}}, "@bob:example.org": {"*": {}}}
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(bob.poll, since)
        for ada.url in URLS:
            ok(ada.send_to(messages, "once"))
    answer = waiting.result()
    assert answer["to_device"]["events"] == [{"type": "org.example.note", "sender": ada.id, "content": {"n": 2}}]
    assert [device.inbox() for device in (desk, ada, bob.another("LATER"))] == [[{"n": 1}], [], []]
    assert bob.inbox(since) == [{"n": 2}]

    # Another device may use the same transaction id.
    ada.another("DESK").send_note(bob, {"n": 4}, "once")
    assert bob.inbox(answer["next_batch"]) == [{"n": 4}]
    until(lambda: bob.inbox() == [{"n": 4}])
    assert tablet.inbox() == [{"n": 2}]


def test_an_erased_users_to_device_messages_are_removed(ada, bob):
    bob.send_note(ada, {"n": "secret"})
    ada.send_note(ada, {"n": "own"})
    number = bob.get("/v1/me")["id"]
    ok(ROOT.request("DELETE", f"/v1/users/{bob.name}", erase="true"))
    until(lambda: "done_at" in ROOT.get("/v1/erasures", id=number)["erasures"][0])
    assert ada.inbox() == [{"n": "own"}]
    assert ada.inbox(ada.sync()["next_batch"]) == []
    until(lambda: ada.inbox() == [])


def test_the_key_backup_keeps_the_better_key_and_is_private(ada, bob):
    assert error_of(ada.request("GET", f"{CLIENT}/room_keys/version")) == NOT_FOUND
    version, path, etags = ada.create_backup(), "/!a:localhost/one%2Fsession", []
    for key, is_better in [
        (room_key("first"), True),
        (room_key("same"), False),
        (room_key("forwarded less", forwarded_count=4), True),
        (room_key("later", first_message_index=6, forwarded_count=0), False),
        (room_key("earlier", first_message_index=4), True),
        (room_key("verified", first_message_index=9, is_verified=True), True),
        (room_key("unverified", first_message_index=0), False),
    ]:
        answer = ok(ada.backup("PUT", version, path, key))
        assert (answer["count"], answer["etag"] not in etags) == (1, is_better)
        assert (ok(ada.backup("GET", version, path)) == key) == is_better
        etags.append(answer["etag"])

    for method in ("GET", "PUT", "DELETE"):
        assert error_of(bob.backup(method, version, path, room_key())) == NOT_FOUND
        assert error_of(bob.request(method, f"{CLIENT}/room_keys/version/{version}", BACKUP)) == NOT_FOUND
    newer = ada.create_backup()
    refused = ada.backup("PUT", version, path, room_key())
    assert (error_of(refused), refused.json()["current_version"]) == ((403, "M_WRONG_ROOM_KEYS_VERSION"), newer)
    assert ok(ada.backup("GET", newer)) == {"rooms": {}}
    ok(ada.request("DELETE", f"{CLIENT}/room_keys/version/{newer}"))
    latest = ada.another("DESK").get(f"{CLIENT}/room_keys/version")
    assert latest == BACKUP | {"version": version, "count": 1, "etag": etags[-1]}


def test_a_large_key_backup_comes_back_whole_and_is_deleted_by_room(ada):
    # A node reads 64 keys at a time. The id of the first room begins that of the second.
    version, sizes = ada.create_backup(), {"!a:localhost": 64, "!a:localhost2": 127, '!"b:localhost': 1}
    rooms = {room: {"sessions": {f"s{n}": room_key(room) for n in range(size)}} for room, size in sizes.items()}
    assert ok(ada.backup("PUT", version, "", {"rooms": rooms}))["count"] == 192
    assert ok(ada.backup("GET", version)) == {"rooms": rooms}
    assert {room: ok(ada.backup("GET", version, f"/{room}")) for room in rooms} == rooms
    paths = ["/!a:localhost2/s1", "/!a:localhost", ""]
    assert [ok(ada.backup("DELETE", version, path))["count"] for path in paths] == [191, 127, 0]
    assert ok(ada.backup("GET", version, "/!a:localhost2")) == {"sessions": {}}
