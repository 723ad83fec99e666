"""Measures how losing the leader affects clients behind a proxy. Prints the longest wait for a write, for a read and for
the next event of a stream. Fails only if a client does not recover.

    failover.py kill|pause FOLDER CERTIFICATE CLUSTER ROUNDS PORT PORT PORT

CLUSTER is the folder of the nodes that `cluster up` started. A killed process is noticed at once. A paused one keeps
its connections open and answers nothing, so only health checks detect it. In each round, the clients of all
proxies share one fault.
"""

import contextlib
import http.client
import pathlib
import subprocess
import sys
import threading
import time
import uuid

import proxies
import web
from local_nodes import until

CLIENTS = 4
# The number of responses that each client must get before the fault, and again after it.
ANSWERS = 20
# Caddy sends no new requests to a hanging node, but never aborts those in progress. So its clients need their own
# time-out, as the manual says. HAProxy must work without one.
CADDY_CLIENT_TIMEOUT_S = 5


class Clients:
    """Writers, readers and one stream. Each retries after a failure, as an app would. Writes reuse their key."""

    def __init__(self, port, certificate, room, timeout):
        self.timeout = timeout
        self.port, self.certificate, self.path = port, certificate, f"/v1/rooms/{room}"
        self.over = threading.Event()
        # For each client, the start and end time of every wait.
        self.waited = {"write": [[] for _ in range(CLIENTS)], "read": [[] for _ in range(CLIENTS)], "stream": [[]]}
        work = {"write": self.write, "read": self.read, "stream": self.follow}
        self.threads = [
            threading.Thread(target=work[kind], args=(waits,)) for kind, clients in self.waited.items() for waits in clients
        ]
        for thread in self.threads:
            thread.start()

    def client(self):
        return web.Client(self.port, self.certificate, user="ada", timeout=self.timeout)

    def repeat(self, waits, ask, with_key=False):
        client = self.client()
        while not self.over.is_set():
            began, headers = time.monotonic(), {"Idempotency_Key": str(uuid.uuid4())} if with_key else {}
            while True:
                try:
                    status = ask(client, headers)
                    if status < 300:
                        break
                    assert status in (502, 503, 504), status
                except (OSError, http.client.HTTPException):
                    pass
                time.sleep(0.01)
            waits.append((began, time.monotonic()))

    def write(self, waits):
        def send(client, headers):
            return client.ask("POST", self.path + "/messages", {"text": "?"}, **headers)[0]

        self.repeat(waits, send, with_key=True)

    def read(self, waits):
        self.repeat(waits, lambda client, _: client.ask("GET", self.path + "/messages?limit=1")[0])

    def follow(self, waits):
        last, resume = time.monotonic(), {}
        while not self.over.is_set():
            try:
                answer = self.client().open("GET", self.path + "/stream", **resume)
                for _, position, _ in web.events(answer) if answer.status == 200 else []:
                    now, resume = time.monotonic(), {"Last_Event_ID": position}
                    waits.append((last, now))
                    last = now
                    if self.over.is_set():
                        return
            except (OSError, http.client.HTTPException):
                pass
            time.sleep(0.01)

    def longest(self, since):
        """Returns the longest wait of each kind that ended after `since`, in seconds."""
        return {
            kind: max(end - began for waits in clients for began, end in waits if end > since)
            for kind, clients in self.waited.items()
        }

    def wait_for_answers(self, since):
        """Waits until each client has got responses to ANSWERS requests that it began after `since`."""
        clients = [waits for one in self.waited.values() for waits in one]
        what = "all clients get answers"
        until(lambda: all(sum(began > since for began, _ in waits) >= ANSWERS for waits in clients), what, web.TIMEOUT_S)

    def stop(self):
        self.over.set()
        # Send one more event, so that the stream's thread wakes up and exits.
        self.client().ask("POST", self.path + "/messages", {"text": "!"})
        for thread in self.threads:
            thread.join()


def cluster(folder, *words):
    command = proxies.DEPLOY.parent / "cluster"
    return subprocess.run([command, *words, "--dir", folder], check=True, capture_output=True, text=True).stdout


def lose_leader(fault, turn, group, folder, certificate, nodes_folder, ports):
    """Kills or pauses the leader while clients use each proxy of the group. Prints their longest waits."""
    with contextlib.ExitStack() as afterwards, contextlib.ExitStack() as running:
        fronts, clients = {}, {}
        for proxy in group:
            room = f"{fault}-{proxy.name}-{turn}"
            web.Client(ports[0]).must("POST", "/v1/rooms", {"room": room, "kind": "group", "members": ["ada"]})
            fronts[proxy] = room, running.enter_context(proxy.run(folder / room, certificate, ports))
        for proxy, (room, port) in fronts.items():
            gives_up = fault == "pause" and proxy.name == "Caddy"
            clients[proxy.name] = Clients(port, certificate, room, CADDY_CLIENT_TIMEOUT_S if gives_up else web.TIMEOUT_S)
            running.callback(clients[proxy.name].stop)
        for one in clients.values():
            one.wait_for_answers(0)
        leader = cluster(nodes_folder, "leader").strip()
        # Later checks need the node, also if this one fails.
        afterwards.callback(cluster, nodes_folder, "restart", leader)
        killed = time.monotonic()
        cluster(nodes_folder, fault, leader)
        for name, one in clients.items():
            one.wait_for_answers(killed)
            print(f"{name:10}" + "".join(f"{wait * 1000:8.0f}" for wait in one.longest(killed).values()))
    until(lambda: all(web.Client(one).ask("GET", "/readyz")[0] == 200 for one in ports), "the node is back", web.TIMEOUT_S)


def main(fault, folder, certificate, nodes_folder, rounds, *ports):
    ports = [int(port) for port in ports]
    root = web.Client(ports[0])
    root.ask("POST", "/v1/users", {"user": "ada"})
    # nginx has no health checks.
    tried = [proxy for proxy in proxies.ALL if fault == "kill" or proxy.name != "nginx"]
    print(f"longest wait of a client after `{fault} leader`, in ms (10 ms of it between two tries):")
    print(f"{'':10}{'write':>8}{'read':>8}{'stream':>8}")
    for turn in range(int(rounds)):
        lose_leader(fault, turn, tried, pathlib.Path(folder), certificate, nodes_folder, ports)


if __name__ == "__main__":
    main(*sys.argv[1:])
