"""What clients see of a node's settings, of a restored backup, and of a node that has lost the majority."""

import base64
import hmac
import os
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import (
    OWN_URL,
    PASSWORD,
    CrossSigning,
    Device,
    enable_matrix,
    error_of,
    one_time_keys,
    own_node,
    room_key,
)
from people import CLIENT, ok, text

from local_nodes import program, until
from support import REPOSITORY, ROOT_TOKEN, URLS, Cluster

THROTTLED, UNAVAILABLE = (429, "M_LIMIT_EXCEEDED"), (503, "M_UNKNOWN")


def check_throttling(guess, wrong, left):
    """Guesses until it is throttled. A node allows ten guesses at once, and then one a second.

    Each guess waits for the last one, because a guess that queues too long for its hash gets 503.
    """
    began, responses = time.monotonic(), []

    def is_refused():
        responses.append(guess())
        return error_of(responses[-1]) != wrong

    until(is_refused)
    *allowed, refused = responses
    assert error_of(refused) == THROTTLED
    assert refused.json()["retry_after_ms"] == 1000
    assert left <= len(allowed) <= 10 + time.monotonic() - began


def test_the_settings_for_calls_sessions_and_sign_ins_apply(tmp_path):
    # No test connects to the relay.
    secret, relay = "s" * 32, "turn:127.0.0.1:3478"
    (tmp_path / "turn").write_text(secret)
    with own_node(tmp_path, "--turn-url", relay, "--turn-secret-file", "turn", "--session-ttl", "12s") as root:
        enable_matrix(root)
        ada = Device.of_new_user("ada", OWN_URL, password=PASSWORD)
        ada = ada.another("PHONE", ttl_ms=600_000)
        turn = ada.get(f"{CLIENT}/voip/turnServer")
        assert turn["uris"] == [relay]
        assert base64.b64decode(turn["password"]) == hmac.digest(secret.encode(), turn["username"].encode(), "sha1")
        assert int(turn["username"].partition(":")[0]) > time.time() + turn["ttl"]

        syncing, _ = ada.sign_in(device_id="OLDER"), ada.sign_in(device_id="NEWER")

        def is_renewed():
            syncing.sync(syncing.sync()["next_batch"], timeout=200)
            left_ms = {session["device"]: session["expires_in_ms"] for session in ada.get("/v1/sessions")["sessions"]}
            return left_ms["Matrix OLDER"] > left_ms["Matrix NEWER"]

        until(is_renewed)

        bob = Device.of_new_user("bob", OWN_URL, password=PASSWORD).another("PHONE", ttl_ms=600_000)
        guess = {"devices": ["PHONE"], "auth": bob.auth("wrong")}
        check_throttling(lambda: bob.post("/delete_devices", guess), (401, "M_FORBIDDEN"), left=10)
        # Guesses from a stolen session do not keep the user from signing in.
        bob.sign_in()
        check_throttling(lambda: bob.login("wrong"), (403, "M_FORBIDDEN"), left=9)


def test_a_restore_keeps_devices_and_key_backups_but_nothing_that_may_have_been_used(tmp_path):
    def quorate(*arguments):
        variables = os.environ | {"QUORATE_TOKEN": ROOT_TOKEN, "QUORATE_ENDPOINTS": OWN_URL}
        subprocess.run([program(), *arguments], cwd=tmp_path, env=variables, check=True)

    with own_node(tmp_path) as root:
        enable_matrix(root)
        ada, bob = Device.of_new_user("ada", OWN_URL, password=PASSWORD), Device.of_new_user("bob", OWN_URL)
        room, version = ada.matrix.create_room(), ada.create_backup()
        ada.upload_identity()
        ok(ada.post("/keys/device_signing/upload", CrossSigning(ada).body))
        ok(ada.upload(one_time_keys=one_time_keys("used"), fallback_keys=one_time_keys("fallback")))
        ok(ada.backup("PUT", version, f"/{room.id}/a", room_key()))
        bob.send_note(ada, {"n": "received"})
        ada.add(room, bob)
        ada.say(room, "kept")
        keys = ada.keys_of(ada)
        quorate("backup", "create", "backups")

        assert bob.claim(ada) == "used"
        ada.say(room, "undone")
        undone, later, since = ada.create_backup(), ada.another("LATER"), ada.sync()["next_batch"]

    shutil.rmtree(tmp_path / "node-1")
    quorate("backup", "restore", "backups", "--data-dir", "node-1")
    with own_node(tmp_path):
        assert (ada.status(), later.status()) == ("soft logout", "signed out")
        ada, bob = ada.sign_in(device_id="PHONE"), bob.another("PHONE")
        # The client may know keys that the restore has undone, so it must fetch all again.
        assert set(ada.sync(since)["device_lists"]["changed"]) == {ada.id, bob.id}
        assert ada.sync()["device_lists"]["changed"] == []
        assert (ada.keys_of(ada), ada.key_count(), bob.claim(ada)) == (keys, 0, "fallback")
        ok(ada.upload(one_time_keys=one_time_keys("used", "new")))
        assert [bob.claim(ada), bob.claim(ada)] == ["new", "fallback"]

        # The old token acknowledges nothing, and gets an initial sync.
        bob.send_note(ada, {"n": "new"})
        assert ada.inbox(since) == [{"n": "new"}]
        assert ada.sync(since)["rooms"]["join"][room.id]["timeline"]["events"][-1]["content"]["body"] == "kept"
        assert ok(ada.backup("GET", version, f"/{room.id}/a")) == room_key()
        assert int(ada.create_backup()) > int(undone)


@pytest.fixture
def cluster():
    cluster = Cluster()
    yield cluster
    cluster.repair()


def test_a_node_without_the_majority_does_not_call_a_new_token_unknown(cluster):
    """A client deletes its keys after M_UNKNOWN_TOKEN. This node has missed the beginning of the session."""
    behind = cluster.follower()
    others = [url for url in URLS if url != behind]
    ada = Device.of_new_user("ada", behind)
    room, since = ada.matrix.create_room(), ada.sync()["next_batch"]
    cluster.kill(behind)
    ada.url = others[0]
    desk = ada.another("DESK")
    desk.url = behind
    for url in others:
        cluster.pause(url)
    subprocess.run([REPOSITORY / "cluster-scripts/cluster", "restart", str(URLS.index(behind) + 1)], check=True)

    requests = [
        ("GET", "/account/whoami"),
        ("GET", "/capabilities"),
        ("GET", "/sync"),
        ("GET", f"/sync?since={since}&timeout=1"),
        ("PUT", f"/rooms/{room.id}/typing/{desk.id}", {"typing": False}),
        ("PUT", f"/rooms/{room.id}/send/m.room.message/1", text("Tea?")),
        ("POST", "/keys/query", {"device_keys": {}}),
        ("POST", "/keys/upload", {}),
    ]
    with ThreadPoolExecutor(len(requests)) as pool:
        answers = [pool.submit(desk.request, method, CLIENT + path, *body) for method, path, *body in requests]
        # /v1 gives up first.
        assert desk.request("GET", "/v1/me").status_code == 503
        cluster.repair()
    assert {error_of(answer.result()) for answer in answers} <= {(200, None), UNAVAILABLE, (504, "M_UNKNOWN")}
    assert desk.status() == "signed in"
