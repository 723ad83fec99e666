#!/usr/bin/env python3
"""Makes the golden files of a format: runs a small cluster of one `quorate` binary on loopback, uses all that it
can do, and keeps what it wrote: a node's directory before and after a snapshot, and the bytes between nodes.

    record.py BINARY FOLDER        FOLDER must not exist

What is done with them stands in storage/state-machine/tests/format-1/README.md.
"""

import http.client
import json
import pathlib
import re
import shutil
import signal
import socket
import struct
import sys
import threading
import urllib.parse
from functools import partial

import local_nodes

HOST = "127.7.1.{}"
CLIENT, PEER, LISTEN = 7100, 7200, 7300
SOON = 30
until = partial(local_nodes.until, seconds=SOON)


class Wire:
    """What passes between the nodes: proxies before their peer ports, which keep every frame."""

    def __init__(self):
        self.frames, self.listeners = [], {}

    def open(self, node):
        host = HOST.format(node)
        self.listeners[node] = socket.create_server((host, PEER))
        threading.Thread(target=self.accept, args=(self.listeners[node], (host, LISTEN)), daemon=True).start()

    def close(self, node):
        """Nobody listens there any more: that is how the others know that the process has ended."""
        self.listeners[node].shutdown(socket.SHUT_RDWR)
        self.listeners[node].close()

    def accept(self, listener, to):
        while True:
            try:
                near, _ = listener.accept()
            except OSError:
                return
            try:
                far = socket.create_connection(to)
            except OSError:
                near.close()
                continue
            connection = {"purpose": None}
            for out, back, way in [(near, far, "ask"), (far, near, "answer")]:
                threading.Thread(target=self.carry, args=(out, back, way, connection), daemon=True).start()

    def carry(self, out, back, way, connection):
        kept = b""
        while True:
            try:
                some = out.recv(1 << 16)
            except OSError:
                some = b""
            if not some:
                break
            kept += some
            # Length, and two checksums, before each frame.
            while len(kept) >= 12 and len(kept) >= (end := 12 + struct.unpack(">I", kept[:4])[0]):
                frame, kept = kept[:end], kept[end:]
                if connection["purpose"] is None:
                    # kind, version, and the first fields of the handshake: two versions, what for.
                    connection["purpose"] = ["control", "append", "forward", "bootstrap", "snapshot"][frame[16]]
                self.frames.append((connection["purpose"], way, frame))
            # Not before it is kept: the answer must come after the question.
            try:
                back.sendall(some)
            except OSError:
                break
        for end in (out, back):
            try:
                end.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass


class Cluster(local_nodes.Cluster):
    def __init__(self, binary, folder):
        self.wire, self.all = Wire(), {}
        for n in range(1, 6):
            host = HOST.format(n)
            flag = f"--advertise-peer-addr={host}:{PEER}"
            self.all[n] = local_nodes.Node(folder, flag, id=n, host=host, ports=(CLIENT, LISTEN), binary=binary)
            self.all[n].advertised_peer_port = PEER
        super().__init__([self.all[n] for n in (1, 2, 3)])
        for node in self.nodes:
            self.wire.open(node.id)

    def start_node(self, node, *flags):
        self.wire.open(node)
        self.all[node].flags += flags
        self.all[node].start()

    def kill(self, node):
        self.all[node].stop()
        self.wire.close(node)

    def stop(self):
        for node in self.all.values():
            node.stop()

    def url(self, node):
        return self.all[node].url

    def log(self, node):
        return self.all[node].log.read_text()

    def add(self, asked, node, status, peer=None, **more):
        """With `peer` at the address of that node."""
        body = {"id": node, "client_url": self.url(node), "peer_addr": f"{HOST.format(peer or node)}:{PEER}", **more}
        self.call(asked, "POST", "/v1/cluster/nodes", body, status=status)

    def call(self, node, method, path, body=None, by=None, status=None, **headers):
        """The answer's status and JSON; with `status`, that one is insisted on."""
        headers = {name.replace("_", "-"): value for name, value in headers.items()}
        if by and by.startswith("qst_"):
            headers["Authorization"] = f"Bearer {by}"
        elif by:
            headers["X-Quorate-User"] = urllib.parse.quote(by)
        if body is not None:
            headers["Content-Type"] = "application/json"
        connection = http.client.HTTPConnection(HOST.format(node), self.all[node].port, timeout=SOON)
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        answer = connection.getresponse()
        text = answer.read()
        connection.close()
        if status and answer.status != status:
            sys.exit(f"{method} {path} by {by}: {answer.status}, not {status}: {text.decode()}")
        parsed = json.loads(text) if text and "json" in answer.headers.get("Content-Type", "") else None
        return answer.status, parsed

    def leader_among(self, among):
        return until(lambda: next((n for n in among if self.all[n].answers("/leader")), None), "a node leads")

    def lead(self, node, among):
        if self.leader_among(among) != node:
            self.call(node, "POST", "/v1/cluster/transfer", {"to": node}, status=200)

    def wait_member(self, asked, node, there):
        def look():
            nodes = self.call(asked, "GET", "/v1/cluster", status=200)[1]["nodes"]
            return any(n["id"] == node and n["role"] == "voter" for n in nodes) == there

        until(look, f"node {node} {'votes' if there else 'has left'}")


def chat(c):
    """Everything that clients do. Each write that takes a key is also made with one, so that there is a record of
    each kind. Goes from node to node, so that followers forward."""
    turn = iter(range(10**6))

    def write(status, method, path, body=None, by=None, **headers):
        return c.call(1 + next(turn) % 3, method, path, body, by, status, **headers)[1]

    def keyed(key, *args, **more):
        return write(*args, Idempotency_Key=key, **more)

    # People.
    ada = {"user": "ada", "display_name": "Ada L.", "email": "ada@example.org", "password": "pw-ada",
           "attributes": {"n": 1, "deep": {"a": [1, 2.5, None, "ü"]}}}
    keyed("user-made", 201, "POST", "/v1/users", ada)
    keyed("user-refused", 409, "POST", "/v1/users", ada)
    write(201, "POST", "/v1/users", {"user": "bo", "password": "pw-bo"})
    write(201, "POST", "/v1/users", {"user": "小雨"})
    write(201, "POST", "/v1/users", {"user": "dan", "email": "dan@example.org"})
    rev = write(200, "GET", "/v1/users/ada")["rev"]
    change = {"display_name": "Ada", "email": None, "attributes": {"n": None, "deep": {"b": True}}}
    keyed("user-changed", 200, "PATCH", "/v1/users/ada", change, If_Match=f'"{rev}"')

    # Rooms and who is in them.
    lobby = {"room": "lobby", "kind": "public", "title": "The lobby", "attributes": {"colour": "blue"}}
    keyed("room-made", 201, "POST", "/v1/rooms", lobby, "ada")
    write(201, "POST", "/v1/rooms", {"room": "茶馆", "kind": "public"})
    write(201, "POST", "/v1/rooms", {"room": "staff", "kind": "group", "members": ["bo", "dan", "小雨"]}, "ada")
    write(201, "POST", "/v1/rooms", {"room": "pair", "kind": "direct", "members": ["bo"]}, "ada")
    write(201, "POST", "/v1/rooms", {"room": "attic", "kind": "group", "members": ["bo"]}, "ada")
    write(201, "POST", "/v1/rooms/attic/messages", {"text": "nobody will read this"}, "ada")
    keyed("room-deleted", 204, "DELETE", "/v1/rooms/attic", None, "ada")
    keyed("room-changed", 200, "PATCH", "/v1/rooms/lobby", {"title": "Our lobby", "attributes": {"floor": 0}}, "ada")
    keyed("member-changed", 200, "PUT", "/v1/rooms/staff/members/bo", {"role": "moderator"}, "ada")
    keyed("member-added", 201, "PUT", "/v1/rooms/lobby/members/bo", None, "bo", If_None_Match="*")
    write(204, "DELETE", "/v1/rooms/staff/members/dan", None, "ada")
    write(204, "DELETE", "/v1/users/dan")

    # Messages.
    said = "/v1/rooms/lobby/messages"
    first = {"text": "hello, ü 茶", "client_id": "c-1", "attributes": {"i": 1}}
    keyed("sent", 201, "POST", said, first, "ada")
    write(201, "POST", said, first, "ada")
    write(201, "POST", said, {"text": "waves", "kind": "emote", "reply_to": 1}, "bo")
    batch = [{"text": "one", "client_id": "c-2"}, {"text": "hello, ü 茶", "client_id": "c-1"}, {"text": "three"}]
    keyed("batch", 201, "POST", f"{said}/batch", {"messages": batch}, "ada")
    old = [{"text": "long ago", "sender": "bo", "sent_at": "2001-02-03T04:05:06.789Z"}, {"text": "root's own"}]
    write(201, "POST", "/v1/rooms/%E8%8C%B6%E9%A6%86/messages/batch", {"messages": old})
    # Enough for a log of which a part is cut off.
    for n in range(20):
        write(201, "POST", "/v1/rooms/staff/messages", {"text": f"staff {n}"}, "bo")
        write(201, "POST", "/v1/rooms/pair/messages", {"text": f"pair {n}"}, "ada")
    write(200, "PATCH", f"{said}/2", {"text": "waves twice"}, "bo")
    keyed("edited", 200, "PATCH", f"{said}/2", {"text": "waves thrice"}, "bo")
    write(200, "PATCH", f"{said}/3", {"text": "a text that goes"}, "ada")
    keyed("redacted", 204, "DELETE", f"{said}/3", None, "ada")

    # Sessions: one that is used, one that ends.
    session = write(201, "POST", "/v1/sessions", {"user": "ada", "password": "pw-ada", "device": "laptop"})["token"]
    write(201, "POST", "/v1/sessions", {"user": "bo", "password": "pw-bo"})
    over = write(201, "POST", "/v1/sessions", {"user": "ada", "password": "pw-ada"})["token"]
    write(201, "POST", said, {"text": "signed in"}, session)
    write(204, "DELETE", "/v1/sessions/current", None, over)

    # Locks: held, renewed, given back, expired.
    hour = 3_600_000
    nightly = {"owner": "job", "ttl_ms": hour, "data": {"pid": 7}}
    token = keyed("lock-taken", 200, "PUT", "/v1/locks/nightly", nightly, "ada")["token"]
    keyed("lock-renewed", 200, "POST", "/v1/locks/nightly/renew", {"token": token}, "ada")
    keyed("lock-refused", 409, "PUT", "/v1/locks/nightly", {"owner": "late", "ttl_ms": hour}, "bo")
    write(201, "POST", said, {"text": "under the lock"}, "ada", If_Lock=f"nightly;token={token}")
    back = write(200, "PUT", "/v1/locks/back", {"owner": "short", "ttl_ms": hour}, "bo")["token"]
    write(204, "DELETE", f"/v1/locks/back?token={back}", None, "bo")
    write(200, "PUT", "/v1/locks/brief", {"owner": "brief", "ttl_ms": 100}, "bo")
    until(lambda: not c.call(1, "GET", "/v1/locks/brief", status=200)[1]["holders"], "a lock expires")


def wait_for_lock(c, node, owner, by, waiters, **headers):
    """Begins to wait for the lock `nightly`; returns the connection when the waiter is counted."""
    connection = http.client.HTTPConnection(HOST.format(node), c.all[node].port, timeout=3600)
    body = json.dumps({"owner": owner, "ttl_ms": 60_000, "wait_ms": 3_600_000, "data": [owner]})
    headers = {name.replace("_", "-"): value for name, value in headers.items()}
    connection.request("PUT", "/v1/locks/nightly", body,
                       {"Content-Type": "application/json", "X-Quorate-User": by, **headers})
    wait_waiters(c, node, waiters)
    return connection


def wait_waiters(c, node, waiters):
    until(lambda: c.call(node, "GET", "/v1/locks/nightly", status=200)[1]["waiters"] == waiters, f"{waiters} wait")


def main(binary, folder):
    folder = pathlib.Path(folder)
    folder.mkdir()
    with Cluster(binary, folder) as c:
        record(c, folder)


def record(c, folder):
    until(lambda: c.call(1, "GET", "/v1/cluster")[1]["version"] >= 3, "sessions are there")
    chat(c)

    # A client that is gone, and a node that is gone and comes back elsewhere, no longer wait.
    wait_for_lock(c, 1, "gone", "bo", 1).close()
    wait_waiters(c, 1, 0)
    c.lead(1, [1, 2, 3])
    wait_for_lock(c, 3, "fallen", "bo", 1)
    c.kill(3)
    c.all[3].port += 1
    c.start_node(3)
    c.all[3].wait_ready()
    wait_waiters(c, 1, 0)

    # A leader that dies, one that hangs, one that hands over.
    c.kill(1)
    leader = c.leader_among([2, 3])
    c.start_node(1)
    c.all[1].wait_ready()
    c.all[leader].send_signal(signal.SIGSTOP)
    c.leader_among([n for n in [1, 2, 3] if n != leader])
    c.all[leader].send_signal(signal.SIGCONT)
    c.all[leader].wait_ready()
    c.lead(2, [1, 2, 3])

    # Node 4 takes the place of node 3, which hears that it was removed. Asked of a follower, which is also refused once.
    c.add(1, 4, 409, peer=2)
    c.add(1, 4, 202, replaces=3)
    c.start_node(4, "--log-age-max-s", "1", "--join", c.url(1))
    c.wait_member(1, 4, True)
    c.all[3].process.wait(SOON)

    # Two who wait, one of them under a key. From here on the state stays as it is.
    c.lead(4, [1, 2, 4])
    waiting = [wait_for_lock(c, 2, "second", "bo", 1, Idempotency_Key="lock-awaited"),
               wait_for_lock(c, 4, "third", "ada", 2)]
    verified = c.call(1, "GET", "/v1/cluster/verify", status=200)[1]
    assert verified["agree"], verified

    # A follower whose state is on its disk, and which then dies: its log goes back to the beginning.
    c.call(1, "POST", "/v1/cluster/snapshot", {}, status=202)
    until(lambda: "took a snapshot" in c.log(1), "the snapshot is there")
    c.kill(1)
    keep(folder / "node-1", folder / "whole")

    # Node 5 comes when the leader's log no longer goes back so far, and gets a snapshot. Then the dead node goes.
    until(lambda: re.search(r'"purge_upto":"Some.[1-9]', c.log(4)), "the log is purged")
    c.start_node(5, "--join", c.url(4))
    c.add(2, 5, 202)
    c.wait_member(4, 5, True)
    c.all[5].wait_ready()
    c.call(2, "DELETE", "/v1/cluster/nodes/1", status=204)
    c.wait_member(5, 1, False)
    c.kill(5)
    keep(folder / "node-5", folder / "from-snapshot")
    for connection in waiting:
        connection.close()

    print("state hash", verified["nodes"][0]["hash"])
    write_frames(c.wire.frames, folder)


def keep(node, to):
    """Without what no later start reads: what RocksDB writes for people, and the snapshot for others."""
    shutil.copytree(node, to, ignore=shutil.ignore_patterns("LOG*", "OPTIONS-*", "tmp"))


def number(data, at):
    """A number as bincode writes it, and where it ends."""
    more = {251: 2, 252: 4, 253: 8, 254: 16}.get(data[at], 0)
    return (int.from_bytes(data[at + 1:at + 1 + more], "little") if more else data[at]), at + 1 + more


def examples(kinds):
    """Of each kind the first line, and the longest one that people would still look at."""
    longest = [max((line for line in lines if len(line) < 2000), key=len, default=lines[0]) for lines in kinds.values()]
    return list(dict.fromkeys(line for pair in zip((lines[0] for lines in kinds.values()), longest) for line in pair))


def write_frames(frames, folder):
    """Examples of each kind of frame and of outcome, and the snapshot whole."""
    kinds, outcomes, snapshot = {}, {}, []
    for purpose, way, frame in frames:
        body = frame[12:]
        line = f"{purpose} {way} {frame.hex()}"
        if purpose == "snapshot":
            snapshot.append(line)
            continue
        if body[0] == 96:  # a handshake
            variant = body[2] if way == "answer" else None
        else:
            # kind, version, the frame's number, which request or reply.
            tag, at = number(body, number(body, 2)[1])
            variant = (tag, body[at:at + 2] if way == "answer" and tag in (5, 10) else None)
            if way == "answer" and tag == 5 and body[at] == 0:
                # An outcome: how long it is; kind, version, whether refused, which response.
                outcome = body[number(body, at + 1)[1]:]
                outcomes.setdefault((outcome[2], outcome[3]), []).append(outcome.hex())
        kinds.setdefault((purpose == "bootstrap", way, body[0], variant), []).append(line)
    for name, lines in [("frames", examples(kinds)), ("snapshot", snapshot), ("outcomes", examples(outcomes))]:
        (folder / f"{name}.txt").write_text("\n".join(lines) + "\n")


if __name__ == "__main__":
    main(*sys.argv[1:])
