"""Imitates systemd for three nodes: listens on their notify sockets while they are started one after another, stopped and
restarted.

    supervisor.py BINARY FOLDER
"""

import contextlib
import itertools
import os
import pathlib
import queue
import signal
import socket
import subprocess
import sys
import threading
import time

import web

WATCHDOG_US = 900_000


class Node:
    def __init__(self, number, binary, folder, ports):
        self.client_port = ports[number][0]
        cluster = (f"{n}=127.0.0.1:{peer}=http://127.0.0.1:{client}" for n, (client, peer) in ports.items())
        self.command = [binary, "serve", "--id", str(number), "--data-dir", folder / str(number)]
        self.command += ["--client-addr", f"127.0.0.1:{self.client_port}", "--peer-addr", f"127.0.0.1:{ports[number][1]}"]
        self.command += ["--initial-cluster", ",".join(cluster)]
        self.log = folder / f"{number}.log"
        self.address = str(folder / f"{number}.notify")
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(self.address)
        self.messages = queue.SimpleQueue()
        threading.Thread(target=self.receive, daemon=True).start()

    def receive(self):
        """Reads all the time, as systemd does. A socket may hold only ten messages, and a node drops further ones."""
        while True:
            self.messages.put(self.socket.recv(4096).decode())

    def start(self):
        environment = os.environ | {"NOTIFY_SOCKET": self.address, "WATCHDOG_USEC": str(WATCHDOG_US)}
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, env=environment, stdout=log, stderr=log)

    def wait_for(self, *words):
        """Waits for a message that contains all of the words."""
        heard = []
        while not (heard and all(word in heard[-1] for word in words)):
            try:
                heard.append(self.messages.get(timeout=web.TIMEOUT_S))
            except queue.Empty:
                log = self.log.read_text()
                raise AssertionError(f"no message had {words}, got only {set(heard)}; the node's log:\n{log}") from None

    def is_ready(self):
        with contextlib.suppress(OSError):
            return web.Client(self.client_port).ask("GET", "/readyz")[0] == 200

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        self.wait_for("STOPPING=1")
        assert self.process.wait(web.TIMEOUT_S) == 0


def main(binary, folder):
    ports = {number: (web.free_port(), web.free_port()) for number in (1, 2, 3)}
    nodes = [Node(number, binary, pathlib.Path(folder), ports) for number in ports]
    try:
        for node in nodes[:2]:
            node.start()
            # The first two nodes must report READY=1 without the third, or starting them one by one would block.
            node.wait_for("READY=1", "STATUS=not ready: the cluster is not initialised yet")
        nodes[2].start()
        for node in nodes:
            node.wait_for("READY=1", "STATUS=ready")
        follower = next(node for node in nodes if web.Client(node.client_port).ask("GET", "/leader")[0] == 503)
        follower.stop()
        follower.start()
        follower.wait_for("READY=1")
        assert follower.is_ready(), "a restarted node reported READY=1 before it was ready"
        heard = []
        for _ in range(4):
            follower.wait_for("WATCHDOG=1")
            heard.append(time.monotonic())
        longest = max(later - earlier for earlier, later in itertools.pairwise(heard))
        for node in nodes:
            node.stop()
    finally:
        for node in nodes:
            if hasattr(node, "process"):
                node.process.kill()
                node.process.wait()
    print(f"systemd is notified when nodes are ready, alive (after {longest:.2f} s; it waits {WATCHDOG_US / 1e6} s) and stopping")


if __name__ == "__main__":
    main(*sys.argv[1:])
