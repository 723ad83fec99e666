"""Tests the Matrix API behind each proxy: discovery, uploads, and that no poll or send fails when the leader is killed.

    matrix.py FOLDER CERTIFICATE CLUSTER short|long PORT PORT PORT

CLUSTER is the folder of the nodes that `cluster up` started. They must serve Matrix clients and allow sign-ups. `long`
also waits for a poll of 60 s.
"""

import contextlib
import pathlib
import re
import sys
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

import failover
import proxies
import web
from local_nodes import until

CLIENT = "/_matrix/client/v3"
POLL_S = 60
# How long the polls wait before the leader is killed. A proxy that limits its retries by time has given up by then.
POLL_AGE_S = 5
# The number of clients that send through each proxy.
SENDERS = 3


class User:
    """A new user with a room. It puts its token into the query, as older clients do."""

    def __init__(self, name, node, certificate):
        self.certificate = certificate
        account = {"username": name, "password": "correct horse", "auth": {"type": "m.login.dummy"}}
        self.token = web.Client(node).must("POST", f"{CLIENT}/register", account)["access_token"]
        room = web.Client(node).must("POST", self.signed(f"{CLIENT}/createRoom"), {})["room_id"]
        self.room, self.room_path = room, f"{CLIENT}/rooms/{room}"

    def signed(self, path):
        return f"{path}{'&' if '?' in path else '?'}access_token={self.token}"

    def ask(self, port, method, path, body=None):
        return web.Client(port, self.certificate, timeout=POLL_S + web.TIMEOUT_S).ask(method, self.signed(path), body)

    def must(self, port, method, path, body=None):
        status, answer = self.ask(port, method, path, body)
        assert status == 200, f"{method} {path}: {status} {answer}"
        return answer

    def poll(self, port, since):
        return self.must(port, "GET", f"{CLIENT}/sync?since={since}&timeout={POLL_S * 1000}")

    def next_events(self, port, since):
        """Polls until the room has new events, and returns their ids."""
        while not (room := self.poll(port, since)["rooms"]["join"].get(self.room)):
            pass
        return [event["event_id"] for event in room["timeline"]["events"]]

    def send(self, proxy, port):
        path, body = f"{self.room_path}/send/m.room.message/{uuid.uuid4()}", {"msgtype": "m.text", "body": "?"}
        deadline = time.monotonic() + web.TIMEOUT_S
        status, answer = self.ask(port, "PUT", path, body)
        # If the proxy cannot repeat the request, the client has to.
        while status in (502, 503) and not proxy.repeats_body and time.monotonic() < deadline:
            time.sleep(0.05)
            status, answer = self.ask(port, "PUT", path, body)
        assert status == 200, f"a send through {proxy.name} failed: {status} {answer}"
        return answer["event_id"]

    def messages(self, port):
        ids, start = [], ""
        while True:
            page = self.must(port, "GET", f"{self.room_path}/messages?dir=b&limit=500{start}")
            ids += [event["event_id"] for event in page["chunk"] if event["type"] == "m.room.message"]
            if "end" not in page:
                return ids
            start = f"&from={page['end']}"


def discovery(port, certificate):
    client = web.Client(port, certificate)
    assert client.must("GET", "/.well-known/matrix/client")["m.homeserver"]["base_url"]
    assert client.must("GET", "/_matrix/client/versions")["versions"]


def repeated_room(user, nodes):
    """Checks that createRoom makes one room for one key. HAProxy relies on that."""
    path, key = user.signed(f"{CLIENT}/createRoom"), str(uuid.uuid4())
    rooms = {web.Client(node).must("POST", path, {}, Idempotency_Key=key)["room_id"] for node in nodes}
    assert len(rooms) == 1, rooms


def large_file(user, port):
    """Uploads and downloads a file that exceeds the size limit for other request bodies."""
    content = {"text": "x" * (5 << 20)}
    uri = user.must(port, "POST", "/_matrix/media/v3/upload", content)["content_uri"]
    reserved = user.must(port, "POST", "/_matrix/media/v1/create", {})["content_uri"]
    user.must(port, "PUT", reserved.replace("mxc://", "/_matrix/media/v3/upload/"), content)
    for file in (uri, reserved):
        assert user.must(port, "GET", file.replace("mxc://", "/_matrix/client/v1/media/download/")) == content


def longest_poll(user, port, since):
    began = time.monotonic()
    user.poll(port, since)
    assert time.monotonic() - began >= POLL_S


def polls_at(node):
    metrics = web.Client(node).must("GET", "/metrics")
    found = re.search(r'^quorate_http_requests_in_flight{class="waits".*} (\d+)', metrics, re.MULTILINE)
    return int(found[1]) if found else 0


def start_polls(pool, user, port, since, nodes):
    """Starts polls through one proxy until each node has one of them. Returns their futures."""
    before, polls = [polls_at(node) for node in nodes], []
    while any(polls_at(node) == count for node, count in zip(nodes, before, strict=True)):
        assert len(polls) < 2 * len(nodes), "the proxy sends no poll to one of the nodes"
        polls.append(pool.submit(user.next_events, port, since))
        until(lambda: sum(map(polls_at, nodes)) == sum(before) + len(polls), "the poll waits", web.TIMEOUT_S)
    return polls


def send_while_leader_is_killed(pool, user, fronts, cluster):
    """Sends through all proxies without a pause. Returns the ids of the events."""
    killed, started = threading.Event(), threading.Barrier(len(fronts) * SENDERS + 1, timeout=web.TIMEOUT_S)

    def send(proxy, port):
        sent = [user.send(proxy, port)]
        started.wait()
        while not killed.is_set():
            sent.append(user.send(proxy, port))
        return [*sent, user.send(proxy, port)]

    senders = [pool.submit(send, proxy, port) for proxy, port in fronts.items() for _ in range(SENDERS)]
    try:
        started.wait()
        failover.cluster(cluster, "kill", "leader")
    finally:
        killed.set()
    return [event for sender in senders for event in sender.result()]


def main(folder, certificate, cluster, length, *nodes):
    folder, nodes = pathlib.Path(folder), [int(node) for node in nodes]
    # Ada sends and Bob polls. They share no room, so the polls keep waiting.
    ada, bob = (User(name, nodes[0], certificate) for name in ("ada", "bob"))
    repeated_room(ada, nodes)
    with ThreadPoolExecutor(64) as pool, contextlib.ExitStack() as running:
        fronts = {proxy: running.enter_context(proxy.run(folder / proxy.name, certificate, nodes)) for proxy in proxies.ALL}
        first, ports = proxies.ALL[0], list(fronts.values())
        since = bob.must(fronts[first], "GET", f"{CLIENT}/sync")["next_batch"]
        if length == "long":
            list(pool.map(lambda port: longest_poll(bob, port, since), ports))

        try:
            polls = [poll for port in ports for poll in start_polls(pool, bob, port, since, nodes)]
            are_old_at = time.monotonic() + POLL_AGE_S
            for port in ports:
                discovery(port, certificate)
                large_file(ada, port)
            time.sleep(max(0, are_old_at - time.monotonic()))
            sent = send_while_leader_is_killed(pool, ada, fronts, cluster)
        finally:
            # This message ends the polls. A proxy that is asked to stop waits for them.
            last = bob.send(first, fronts[first])
        for poll in polls:
            assert poll.result() == [last]
        assert sorted(ada.messages(fronts[first])) == sorted(sent), "a message was lost or stored twice"

    for proxy in proxies.ALL:
        log = (folder / proxy.name / "log").read_text()
        assert ada.token not in log and bob.token not in log, f"{proxy.name} logged an access token"
    print(f"{len(polls)} polls and {len(sent)} sends outlived the leader, and no proxy logged a token")


if __name__ == "__main__":
    main(*sys.argv[1:])
