#!/usr/bin/env python3
"""Records data with a released `quorate` binary: runs three nodes on loopback, fills them, and writes an archive with
their stopped directories and the answers that they gave (`want.json`). From format 2 on it also has a backup.

    record.py BINARY ARCHIVE        for example: record.py ./quorate-c424683 data-c424683.tar.xz

jepsen-like-tests/tests/process/released reads the archive.
"""

import fnmatch
import hashlib
import http.client
import json
import pathlib
import secrets
import signal
import socket
import subprocess
import sys
import tarfile
import tempfile
import time
import urllib.parse

NODES = [1, 2, 3]
HOST = "127.7.2.{}"
CLIENT, PEER = 7100, 7200
SOON = 30
# No start reads these, and RocksDB's have paths of the recording machine.
LEFT_OUT = ["LOG", "LOG.old.*", "OPTIONS-*", "tmp"]
TEA = "/v1/rooms/" + urllib.parse.quote("茶馆")
LOBBY = "/v1/rooms/lobby"


def wait(what, check):
    end = time.monotonic() + SOON
    while time.monotonic() < end:
        try:
            if check():
                return
        except ConnectionError:
            pass
        time.sleep(0.02)
    sys.exit(f"{what}: not within {SOON} s")


def ask(method, path, body=None, by=None, headers=None, node=1):
    """The status and the JSON of an answer. `by` is a user; without one, root asks."""
    headers = {"Content-Type": "application/json"} | (headers or {}) if body is not None else headers or {}
    if by:
        headers["X-Quorate-User"] = urllib.parse.quote(by)
    connection = http.client.HTTPConnection(HOST.format(node), CLIENT, timeout=SOON)
    connection.request(method, path, body if body is None or isinstance(body, bytes) else json.dumps(body), headers)
    answer = connection.getresponse()
    text = answer.read()
    connection.close()
    return answer.status, json.loads(text) if text and "json" in answer.headers.get("Content-Type", "") else None


def do(method, path, *args, **more):
    status, body = ask(method, path, *args, **more)
    if status >= 300:
        sys.exit(f"{method} {path}: {status} {body}")
    return body


def fill_format_1(want):
    """Users, rooms, messages, a session and a lock. Returns the questions about them, as (user, path)."""
    for user in ["ada", "bo", "cy", "dee", "eve", "gone", "小雨"]:
        account = {"user": user, "password": f"pw-{user}", "attributes": {"n": 1, "deep": [2.5, None, "ü"]}}
        do("POST", "/v1/users", account)
    members = ["bo", "cy", "dee", "eve", "gone"]
    do("POST", "/v1/rooms", {"room": "lobby", "kind": "public", "title": "The lobby", "members": members}, "ada")
    do("POST", "/v1/rooms", {"room": "茶馆", "kind": "public"}, "小雨")
    do("POST", "/v1/rooms", {"room": "staff", "kind": "group", "members": ["bo"]}, "ada")
    do("PUT", "/v1/rooms/staff/members/bo", {"role": "moderator"}, "ada")
    for n, user in enumerate(["ada", *members]):
        message = {"text": f"line {n}: Longjing ü 茶", "client_id": f"c{n}", "attributes": {"n": n}}
        do("POST", f"{LOBBY}/messages", message, user)
    do("POST", f"{TEA}/messages/batch", {"messages": [{"text": "你好"}, {"text": "waves", "kind": "emote"}]}, "小雨")
    do("PATCH", f"{LOBBY}/messages/2", {"text": "edited"}, "bo")
    do("DELETE", f"{LOBBY}/messages/4", None, "dee")
    do("DELETE", "/v1/users/gone")
    want["keyed"] = do("POST", f"{LOBBY}/messages", {"text": "with a key"}, "ada", {"Idempotency-Key": "key-1"})
    want["session"] = do("POST", "/v1/sessions", {"user": "ada", "password": "pw-ada"})["token"]
    want["lock"] = do("PUT", "/v1/locks/nightly", {"owner": "job", "ttl_ms": 3_600_000}, "ada")["token"]
    paths = ["/v1/users", "/v1/users/gone", "/v1/rooms", f"{LOBBY}/messages/2/revisions", "/v1/locks/nightly"]
    paths += [room + part for room in [LOBBY, TEA, "/v1/rooms/staff"] for part in ["", "/members", "/messages"]]
    return [(None, path) for path in paths]


def fill_format_2(want, hook_url):
    """What format 2 added. Returns the questions about it."""
    want["position"] = do("GET", "/v1/overview", by="bo")["position"]
    do("PUT", "/v1/consumers/mailer", {"room": "staff", "events": ["message"], "attempts_max": 1})
    # Nothing is pinned in that room, so the hook is never called.
    do("PUT", "/v1/hooks/crm", {"url": hook_url, "room": "茶馆", "events": ["pin"]})
    incoming = do("POST", f"{LOBBY}/incoming", {"name": "builds"}, "ada")
    want["incoming"] = urllib.parse.urlparse(incoming["url"]).path

    want["files"] = {}
    for content in [b"a short note\n", bytes(range(256)) * 300]:
        file = do("POST", "/v1/files?name=note", content, "ada", {"Content-Type": "application/octet-stream"})
        want["files"][file["id"]] = hashlib.sha256(content).hexdigest()
    do("POST", f"{LOBBY}/messages", {"text": "two files", "files": list(want["files"])}, "ada")
    do("POST", f"{LOBBY}/messages", {"text": "in a thread", "thread": 1, "mentions": ["cy"]}, "bo")
    do("PUT", f"{LOBBY}/messages/3/reactions/" + urllib.parse.quote("👍"), None, "bo")
    do("PUT", f"{LOBBY}/messages/1/pin", None, "ada")
    do("PUT", f"{LOBBY}/receipts", {"delivered": 5, "read": 3}, "cy")
    do("PUT", f"{LOBBY}/bans/eve", {"reason": "spam"}, "ada")
    do("POST", f"{LOBBY}/messages/5/reports", {"reason": "off topic"}, "cy")
    do("PUT", "/v1/rooms/staff/invitations/cy", None, "ada")
    do("PUT", "/v1/me/blocked/eve", None, "cy")
    do("PUT", "/v1/me/data/theme", {"value": "dark"}, "ada")
    do("PUT", "/v1/me/notifications", {"level": "nothing"}, "cy")
    do("PUT", "/v1/me/devices/pager/push", {"url": hook_url}, "cy")
    do("PATCH", "/v1/users/dee", {"user": "dana"})
    do("PUT", "/v1/records/stock/longjing", {"value": 12})

    # The group has one acknowledged change, one dead letter, and one change that waits.
    for settle in ["ack", "nack"]:
        do("POST", "/v1/rooms/staff/messages", {"text": f"to {settle}"}, "ada")
        deliveries = do("POST", "/v1/consumers/mailer/next", {"wait_ms": 5000})["deliveries"]
        do("POST", f"/v1/consumers/mailer/{settle}", {"ids": [delivery["id"] for delivery in deliveries]})
    do("POST", "/v1/rooms/staff/messages", {"text": "waits"}, "ada")

    events = do("GET", f"/v1/sync?position={want['position']}", by="bo")["events"]
    want["missed"] = [[event["event"], event["data"].get("room"), event["data"].get("seq")] for event in events]
    wait("the index is built", lambda: do("GET", "/v1/search?q=longjing", by="ada")["complete"])
    of_root = ["/v1/users/dee", "/v1/reports", "/v1/records/stock", "/v1/consumers", "/v1/consumers/mailer/dead"]
    of_root += ["/v1/hooks", "/v1/push/key", "/v1/rooms/staff/invitations"]
    of_root += [f"{LOBBY}/{part}" for part in ["incoming", "pins", "bans", "receipts", "messages/3/reactions"]]
    own = ["/v1/overview", "/v1/unread", f"{LOBBY}/threads", f"{LOBBY}/threads/1", "/v1/search?q=longjing&order=newest"]
    own += [f"/v1/me/{part}" for part in ["data", "blocked", "invitations", "notifications", "devices"]]
    return [(None, path) for path in of_root] + [(user, path) for user in ["ada", "cy"] for path in own]


def recorded_answer(user, path):
    """Of a refusal only the code is kept: its request id and its words may differ."""
    status, body = ask("GET", path, by=user)
    return {"status": status, "body": body if status == 200 else {"code": body["code"]}}


def record(binary, data, is_format_2):
    version = 4 if is_format_2 else 3
    for node in NODES:
        wait(f"node {node} is ready", lambda node=node: ask("GET", "/readyz", node=node)[0] == 200)
    wait(f"cluster version {version}", lambda: do("GET", "/v1/cluster")["version"] == version)
    want = {}
    questions = fill_format_1(want)
    if is_format_2:
        with socket.create_server((HOST.format(9), 0)) as receiver:
            questions += fill_format_2(want, "http://{}:{}/".format(*receiver.getsockname()))
    # Before the backup, because the first request for the push key makes that key.
    want["want"] = [[user, path, recorded_answer(user, path)] for user, path in questions]
    if is_format_2:
        (data / "backup-key").write_text(secrets.token_hex(32) + "\n")
        (data / "backup-key").chmod(0o600)
        create = ["backup", "create", "backup", "--key-file", "backup-key"]
        subprocess.run([binary, *create, "--endpoints", f"http://{HOST.format(1)}:{CLIENT}"], cwd=data, check=True)
        for digest in want["files"].values():
            copies = f"node-*/files/*/{digest}.file"
            wait("all nodes have the file", lambda copies=copies: len(list(data.glob(copies))) == len(NODES))
    (data / "want.json").write_text(json.dumps(want, ensure_ascii=False, indent=1), encoding="utf-8")
    if not do("GET", "/v1/cluster/verify")["agree"]:
        sys.exit("the nodes differ")


def anonymous(entry):
    if any(fnmatch.fnmatch(pathlib.PurePath(entry.name).name, pattern) for pattern in LEFT_OUT):
        return None
    entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
    return entry


def main(binary, archive):
    binary = pathlib.Path(binary).resolve()
    is_format_2 = subprocess.run([binary, "backup", "--help"], capture_output=True, check=False).returncode == 0
    voters = ",".join(f"{n}={HOST.format(n)}:{PEER}=http://{HOST.format(n)}:{CLIENT}" for n in NODES)
    with tempfile.TemporaryDirectory() as folder:
        data, nodes = pathlib.Path(folder), []
        try:
            for n in NODES:
                flags = ["--id", str(n), "--data-dir", f"node-{n}", "--initial-cluster", voters, "--log-filter", "error"]
                flags += ["--client-addr", f"{HOST.format(n)}:{CLIENT}", "--peer-addr", f"{HOST.format(n)}:{PEER}"]
                flags += ["--outgoing-allow", HOST.format(9)] if is_format_2 else []
                nodes.append(subprocess.Popen([binary, "serve", *flags], cwd=data))
            record(binary, data, is_format_2)
        finally:
            # Node 3 is killed, so the build that opens its directory has to apply the recorded log itself.
            for node, how in reversed(list(zip(nodes, [signal.SIGTERM, signal.SIGTERM, signal.SIGKILL]))):
                node.send_signal(how)
                node.wait()
        with tarfile.open(archive, "w:xz") as tar:
            tar.add(data, "data", filter=anonymous)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
