#!/usr/bin/env python3
"""Records data with a released `quorate` binary: runs three nodes on loopback, fills them, and writes an archive with
their stopped directories and the answers that they gave (`want.json`). From format 2 on it also has a backup.
From format 3 on, accounts are on and the Matrix API is enabled. Format 4 also has scheduled backups, in `place`.

    record.py BINARY ARCHIVE        for example: record.py ./quorate-c424683 data-c424683.tar.xz

jepsen-like-tests/tests/process/released reads the archive.
"""

import base64
import fnmatch
import hashlib
import hmac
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
from functools import partial
from typing import Any

import local_nodes
from local_nodes import Cluster, Node

Want = dict[str, Any]
# Requests to record, as (caller, path).
Questions = list[tuple[str | None, str]]

NODES = [1, 2, 3]
HOST = "127.7.2.{}"
CLIENT, PEER = 7100, 7200
SOON = 30
until = partial(local_nodes.until, seconds=SOON)
DAY_S = 24 * 3600
# No start reads these, and RocksDB's have paths of the recording machine.
LEFT_OUT = ["LOG", "LOG.old.*", "OPTIONS-*", "tmp", "node-?.log"]
TEA = "/v1/rooms/" + urllib.parse.quote("茶馆")
LOBBY = "/v1/rooms/lobby"
MATRIX = "/_matrix/client/v3"
# The token of each caller, if accounts are on. A name that begins with `m-` is a user's Matrix device.
TOKENS: dict[str, str] = {}


def ask(
    method: str, path: str, body: Any = None, by: str | None = None, headers: Any = None, node: int = 1
) -> tuple[int, Any]:
    """The status and the JSON or text of an answer. `by` is a user; without one, root asks."""
    headers = {"Content-Type": "application/json"} | (headers or {}) if body is not None else headers or {}
    if TOKENS:
        headers["Authorization"] = f"Bearer {TOKENS[by or 'root']}"
    elif by:
        headers["X-Quorate-User"] = urllib.parse.quote(by)
    connection = http.client.HTTPConnection(HOST.format(node), CLIENT, timeout=SOON)
    connection.request(method, path, body if body is None or isinstance(body, bytes) else json.dumps(body), headers)
    answer = connection.getresponse()
    text = answer.read()
    connection.close()
    return answer.status, json.loads(text) if text and "json" in answer.headers.get("Content-Type", "") else text.decode()


def do(method: str, path: str, *args: Any, **more: Any) -> Any:
    status, body = ask(method, path, *args, **more)
    if status >= 300:
        sys.exit(f"{method} {path}: {status} {body}")
    return body


def fill_format_1(want: Want) -> Questions:
    """Users, rooms, messages, a session and a lock. Returns the questions about them."""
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


def fill_format_2(want: Want, hook_url: str) -> Questions:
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
    until(lambda: do("GET", "/v1/search?q=longjing", by="ada")["complete"], "the index is built")
    of_root = ["/v1/users/dee", "/v1/reports", "/v1/records/stock", "/v1/consumers", "/v1/consumers/mailer/dead"]
    of_root += ["/v1/hooks", "/v1/push/key", "/v1/rooms/staff/invitations"]
    of_root += [f"{LOBBY}/{part}" for part in ["incoming", "pins", "bans", "receipts", "messages/3/reactions"]]
    own = ["/v1/overview", "/v1/unread", f"{LOBBY}/threads", f"{LOBBY}/threads/1", "/v1/search?q=longjing&order=newest"]
    own += [f"/v1/me/{part}" for part in ["data", "blocked", "invitations", "notifications", "devices"]]
    return [(None, path) for path in of_root] + [(user, path) for user in ["ada", "cy"] for path in own]


def totp_code(secret: str) -> str:
    """The code that an authenticator app shows now (RFC 6238)."""
    digest = hmac.digest(base64.b32decode(secret), (int(time.time()) // 30).to_bytes(8, "big"), "sha1")
    start = digest[-1] & 15
    return f"{(int.from_bytes(digest[start : start + 4], 'big') & 0x7FFFFFFF) % 10**6:06}"


def fill_accounts(want: Want) -> Questions:
    """The accounts, policy and messages of format 3. Returns the questions about them."""
    for user in ["ada", "bo", "cy", "late", "pest", "gone", "kim"]:
        account = {"user": user, "password": f"password-{user}"}
        do("POST", "/v1/users", account)
        TOKENS[user] = do("POST", "/v1/sessions", account)["token"]
    do("PATCH", "/v1/users/kim", {"guest": True})
    do("POST", "/v1/users", {"user": "helper"})
    do("PATCH", "/v1/users/helper", {"bot": True})
    TOKENS["helper"] = do("POST", "/v1/users/helper/keys", {"name": "program"})["token"]
    want["totp"] = do("POST", "/v1/me/totp/begin", by="cy")["secret"]
    factor = {"secret": want["totp"], "code": totp_code(want["totp"])}
    do("PUT", "/v1/me/totp", factor, "cy")

    members = ["bo", "cy", "pest", "gone"]
    do("POST", "/v1/rooms", {"room": "lobby", "kind": "public", "members": [*members, "helper"]}, "ada")
    do("POST", "/v1/rooms", {"room": "desk", "kind": "group", "members": ["ada", "kim"]})
    do("PATCH", "/v1/policy", {"preset": "community"})
    for user in ["ada", *members]:
        do("POST", f"{LOBBY}/messages", {"text": f"oolong for {user}"}, user)
    do("POST", "/v1/rooms/desk/messages", {"text": "my parcel?"}, "kim")
    answer = f"{LOBBY}/messages/" + str(do("POST", f"{LOBBY}/messages", {"text": "", "streaming": True}, "helper")["seq"])
    do("POST", f"{answer}/append", {"offset": 0, "text": "Green"}, "helper")
    do("PATCH", answer, {"text": "Green tea.", "streaming": False}, "helper")
    do("PUT", "/v1/users/pest/suspension", {"reason": "spam"})

    of_root = ["policy", "users", "rooms", "users/cy/factors", "users/helper/keys", "suspensions", "erasures", "matrix"]
    own = [("ada", f"{LOBBY}/messages"), ("cy", "/v1/overview"), ("bo", "/v1/search?q=oolong&order=newest")]
    own += [("kim", "/v1/rooms/desk/messages"), ("helper", "/v1/me")]
    return [*(("root", f"/v1/{path}") for path in of_root), *own]


def erase_user() -> None:
    do("DELETE", "/v1/users/gone?erase=true")
    until(lambda: "done_at" in do("GET", "/v1/erasures")["erasures"][0], "the user is erased")
    until(lambda: do("GET", "/v1/search?q=oolong", by="bo")["complete"], "the index is built")


def fill_matrix(want: Want) -> Questions:
    """A Matrix room with hidden history, and what encryption stores. Returns the questions about them."""
    do("POST", "/v1/matrix", {"server_name": "old.test"})
    until(lambda: do("GET", "/v1/matrix")["ready"], "the Matrix API is ready")
    for user in ["ada", "bo", "late"]:
        login = {"type": "m.login.password", "identifier": {"type": "m.id.user", "user": user}}
        login |= {"password": f"password-{user}", "device_id": user.upper()}
        TOKENS[f"m-{user}"] = do("POST", f"{MATRIX}/login", login)["access_token"]
    want["since"] = do("GET", f"{MATRIX}/sync", by="m-bo")["next_batch"]

    hiding = {"type": "m.room.history_visibility", "state_key": "", "content": {"history_visibility": "joined"}}
    board = {"preset": "public_chat", "room_alias_name": "board", "name": "The board", "initial_state": [hiding]}
    want["room"] = urllib.parse.quote(do("POST", f"{MATRIX}/createRoom", board, "m-ada")["room_id"], safe="")
    room = f"{MATRIX}/rooms/{want['room']}"

    def send(kind: str, transaction: str, content: object, by: str) -> Any:
        return do("PUT", f"{room}/send/{kind}/{transaction}", content, by)["event_id"]

    do("POST", f"{room}/join", {}, "m-bo")
    want["hidden"] = send("m.room.message", "a", {"msgtype": "m.text", "body": "before the newcomer"}, "m-ada")
    do("POST", f"{room}/join", {}, "m-late")
    upload = do("POST", "/_matrix/media/v3/upload", b"minutes\n" * 50, "m-ada", {"Content-Type": "text/plain"})
    file = send("m.room.message", "b", {"msgtype": "m.file", "body": "minutes", "url": upload["content_uri"]}, "m-ada")
    send("m.reaction", "c", {"m.relates_to": {"rel_type": "m.annotation", "event_id": file, "key": "👍"}}, "m-bo")
    do("PUT", f"{room}/state/org.example.state/k", {"v": 2}, "m-ada")
    data, rule = f"{MATRIX}/user/@ada:old.test/account_data/org.example.data", f"{MATRIX}/pushrules/global/content/tea"
    do("PUT", data, {"dark": True}, "m-ada")
    do("PUT", rule, {"pattern": "tea", "actions": ["notify"]}, "m-bo")

    signed = {"signatures": {"@ada:old.test": {"ed25519:ADA": "s" * 86}}}
    keys: dict[str, object] = {"user_id": "@ada:old.test", "device_id": "ADA", "algorithms": ["m.olm.v1.curve25519-aes-sha2"]}
    keys |= {"keys": {"curve25519:ADA": "c" * 43, "ed25519:ADA": "k" * 43}} | signed
    do("POST", f"{MATRIX}/keys/upload", {"device_keys": keys}, "m-ada")
    backup = {"algorithm": "m.megolm_backup.v1.curve25519-aes-sha2", "auth_data": {"public_key": "p" * 43}}
    version = do("POST", f"{MATRIX}/room_keys/version", backup, "m-ada")["version"]
    key = {"first_message_index": 0, "forwarded_count": 0, "is_verified": True, "session_data": {"ciphertext": "x"}}
    do("PUT", f"{MATRIX}/room_keys/keys/{want['room']}/s1?version={version}", key, "m-ada")
    do("PUT", f"{MATRIX}/sendToDevice/org.example.ping/d", {"messages": {"@bo:old.test": {"BO": {"n": 1}}}}, "m-ada")

    history, media = f"{room}/messages?dir=b&limit=99", upload["content_uri"].removeprefix("mxc://")
    of_ada = [history, f"{room}/state", data, f"{MATRIX}/room_keys/keys?version={version}", f"{MATRIX}/devices"]
    of_ada += [f"{MATRIX}/directory/room/%23board:old.test", f"{MATRIX}/rooms/%211%3Aold.test/messages?dir=b&limit=99"]
    others = [("m-late", history), ("m-bo", rule), ("m-bo", f"/_matrix/client/v1/media/download/{media}")]
    return [*(("m-ada", path) for path in of_ada), *others]


def timestamp(seconds: float) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds))


def wait_for_backups() -> None:
    """Waits until the scheduled backups have all writes so far."""
    goal = timestamp(time.time() + 1)
    until(lambda: do("GET", "/v1/cluster/backups")["schedule"].get("restorable_until", "") > goal, "the backups are complete")


def schedule_backups(place: pathlib.Path) -> None:
    do("PUT", "/v1/cluster/backups", {"place": str(place), "every_ms": DAY_S * 1000, "keep_ms": 14 * DAY_S * 1000})
    until(lambda: "proven_at" in do("GET", "/v1/cluster/backups")["schedule"], "a base is proven")


def fill_around_middle(want: Want) -> Questions:
    """Writes to the room `long` before and after the time `middle`. Returns the questions about it."""
    long = "/v1/rooms/long/messages"
    do("POST", "/v1/rooms", {"room": "long", "kind": "public", "members": ["ada", "bo", "cy"]})
    do("POST", f"{long}/batch", {"messages": [{"text": f"harbour {n}"} for n in range(20)]}, "bo")
    want["keyed"] = do("POST", long, {"text": "once", "client_id": "once"}, "ada")["seq"]
    middle_s = int(time.time()) + 1
    want["middle"] = timestamp(middle_s)
    until(lambda: time.time() > middle_s + 1, "the middle is over")
    do("POST", long, {"text": "after the middle"}, "bo")
    return [("ada", f"{long}?limit=99")]


def fill_format_4(want: Want) -> Questions:
    """What cluster version 6 added. Returns the questions about it."""
    stays = "/v1/rooms/stays"
    do("POST", "/v1/rooms", {"room": "stays", "kind": "group", "members": ["ada", "bo"]})
    do("PATCH", stays, {"hide_history": True})
    do("POST", f"{stays}/messages", {"text": "first stay"}, "ada")
    do("DELETE", f"{stays}/members/bo")
    do("POST", f"{stays}/messages", {"text": "between the stays"}, "ada")
    do("PUT", f"{stays}/members/bo", {"role": "member"})
    do("POST", f"{stays}/messages", {"text": "second stay"}, "ada")

    do("PUT", "/v1/user-groups/design", {"members": ["ada", "bo"]})
    want["link"] = do("POST", "/v1/invite-links", {"rooms": ["long"], "ttl_ms": 30 * DAY_S * 1000})
    later = {"room": "long", "message": {"text": "next winter"}, "send_at": timestamp(time.time() + 300 * DAY_S)}
    do("PUT", "/v1/me/scheduled/winter", later, "ada")
    do("PUT", "/v1/me/notes", None, "cy")
    do("PUT", "/v1/rooms/long/notifications", {"level": "all"}, "cy")
    do("PUT", "/v1/rooms/long/unread", {"seq": 3}, "cy")
    do("POST", "/v1/rooms", {"room": "shelved", "kind": "public", "members": ["cy"]})
    do("POST", "/v1/rooms/shelved/messages", {"text": "for cy", "mentions": ["cy"]})
    do("PUT", "/v1/rooms/shelved/archive")

    knock = {"type": "m.room.join_rules", "state_key": "", "content": {"join_rule": "knock"}}
    door = do("POST", f"{MATRIX}/createRoom", {"room_version": "11", "initial_state": [knock]}, "m-ada")["room_id"]
    door = urllib.parse.quote(door, safe="")
    do("POST", f"{MATRIX}/knock/{door}", {"reason": "may I?"}, "m-late")

    do("PUT", "/v1/undo", {"within_ms": 180 * DAY_S * 1000})
    do("POST", "/v1/rooms", {"room": "binned", "kind": "group", "members": ["ada", "bo"]})
    do("POST", "/v1/rooms/binned/messages", {"text": "still wanted"}, "ada")
    do("DELETE", "/v1/rooms/binned")
    do("POST", "/v1/users", {"user": "dropped", "password": "password-dropped"})
    do("DELETE", "/v1/users/dropped")
    until(lambda: not do("GET", "/v1/undo")["running"], "the deletions are complete")

    of_root = [("root", f"/v1/{path}") for path in ["user-groups", "invite-links", "deletions", "undo"]]
    own = [("bo", f"{stays}/messages?after=0"), ("bo", f"{stays}/messages"), ("ada", "/v1/me/scheduled")]
    return [*of_root, *own, ("cy", "/v1/me/mentions"), ("m-ada", f"{MATRIX}/rooms/{door}/state")]


def recorded_answer(user: str | None, path: str) -> object:
    """Of a refusal only the code is kept: its request id and its words may differ."""
    status, body = ask("GET", path, by=user)
    return {"status": status, "body": body if status == 200 else {"code": body["code"]}}


def is_on_all_nodes(data: pathlib.Path, file: str) -> bool:
    return len(list(data.glob(f"node-*/files/*/{file}"))) == len(NODES)


def record(binary: pathlib.Path, data: pathlib.Path, data_format: int) -> None:
    version = data_format + 2
    until(lambda: do("GET", "/v1/cluster")["version"] == version, f"cluster version {version}")
    want: Want = {}
    if data_format >= 3:
        want["tokens"] = TOKENS
        questions = fill_accounts(want)
        if data_format == 4:
            # Before the erasure, because a base after it has 800 KB of padding.
            schedule_backups(data / "place")
        erase_user()
        questions += fill_matrix(want)
    else:
        questions = fill_format_1(want)
    if data_format == 4:
        questions += fill_around_middle(want) + fill_format_4(want)
    if data_format == 2:
        with socket.create_server((HOST.format(9), 0)) as receiver:
            questions += fill_format_2(want, "http://{}:{}/".format(*receiver.getsockname()))
    # Before the backup, because the first request for the push key makes that key.
    want["want"] = [[user, path, recorded_answer(user, path)] for user, path in questions]
    if data_format >= 2:
        create = ["backup", "create", "backup", "--key-file", "backup-key"]
        create += ["--token", TOKENS["root"]] if TOKENS else []
        subprocess.run([binary, *create, "--endpoints", f"http://{HOST.format(1)}:{CLIENT}"], cwd=data, check=True)
        for name in {file.name for file in data.glob("node-*/files/*/*.file")}:
            until(partial(is_on_all_nodes, data, name), "all nodes have the file")
    if data_format == 4:
        wait_for_backups()
    (data / "want.json").write_text(json.dumps(want, ensure_ascii=False, indent=1), encoding="utf-8")
    if not do("GET", "/v1/cluster/verify")["agree"]:
        sys.exit("the nodes differ")


def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo | None:
    if any(fnmatch.fnmatch(pathlib.PurePath(entry.name).name, pattern) for pattern in LEFT_OUT):
        return None
    entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
    return entry


def main(program: str, archive: str) -> None:
    binary = pathlib.Path(program).resolve()
    # Format 2 came with the command `backup`, format 3 with `matrix`, and format 4 with `undo`.
    commands = ["backup", "matrix", "undo"]
    helps = [subprocess.run([binary, name, "--help"], capture_output=True, check=False) for name in commands]
    data_format = 1 + sum(shown.returncode == 0 for shown in helps)
    with tempfile.TemporaryDirectory() as folder:
        data = pathlib.Path(folder)
        if data_format >= 2:
            (data / "backup-key").touch(0o600)
            (data / "backup-key").write_text(secrets.token_hex(32) + "\n")
        if data_format >= 3:
            TOKENS["root"] = "r" * 40
            (data / "root-token").touch(0o600)
            (data / "root-token").write_text(TOKENS["root"])
        flags = ["--outgoing-allow", HOST.format(9)] if data_format == 2 else []
        flags += ["--auth", "on", "--root-token-file", "root-token"] if TOKENS else []
        flags += ["--backup-key-file", "backup-key", "--erase-within", "365d"] if data_format == 4 else []
        nodes = [Node(data, *flags, id=n, host=HOST.format(n), ports=(CLIENT, PEER), binary=binary) for n in NODES]
        with Cluster(nodes):
            record(binary, data, data_format)
            # Node 3 is killed, so the build that opens its directory has to apply the recorded log itself.
            nodes[2].stop(signal.SIGKILL)
            nodes[1].stop(signal.SIGTERM)
            nodes[0].stop(signal.SIGTERM)
        with tarfile.open(archive, "w:xz") as tar:
            tar.add(data, "data", filter=anonymous)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
