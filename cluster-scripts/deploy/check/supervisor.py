"""Imitates systemd for three nodes: listens on their notify sockets while they are started one after another, stopped and
restarted.

    supervisor.py BINARY FOLDER
"""

import itertools
import os
import pathlib
import queue
import signal
import socket
import sys
import threading
import time

import local_nodes
import web

WATCHDOG_US = 900_000


class Node(local_nodes.Node):
    def __init__(self, number, binary, folder):
        address = str(folder / f"{number}.notify")
        environment = os.environ | {"NOTIFY_SOCKET": address, "WATCHDOG_USEC": str(WATCHDOG_US)}
        super().__init__(folder, id=number, env=environment, binary=binary)
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(address)
        self.messages = queue.SimpleQueue()
        threading.Thread(target=self.receive, daemon=True).start()

    def receive(self):
        """Reads all the time, as systemd does. A socket may hold only ten messages, and a node drops further ones."""
        while True:
            self.messages.put(self.socket.recv(4096).decode())

    def wait_for(self, *words):
        """Waits for a message that contains all of the words."""
        heard = []
        while not (heard and all(word in heard[-1] for word in words)):
            try:
                heard.append(self.messages.get(timeout=web.TIMEOUT_S))
            except queue.Empty:
                log = self.log.read_text()
                raise AssertionError(f"no message had {words}, got only {set(heard)}; the node's log:\n{log}") from None

    def terminate(self):
        self.send_signal(signal.SIGTERM)
        self.wait_for("STOPPING=1")
        assert self.process.wait(web.TIMEOUT_S) == 0


def main(binary, folder):
    cluster = local_nodes.Cluster([Node(number, binary, pathlib.Path(folder)) for number in (1, 2, 3)])
    nodes = cluster.nodes
    try:
        for node in nodes[:2]:
            node.start()
            # The first two nodes must report READY=1 without the third, or starting them one by one would block.
            node.wait_for("READY=1", "STATUS=not ready: the cluster is not initialised yet")
        nodes[2].start()
        for node in nodes:
            node.wait_for("READY=1", "STATUS=ready")
        follower = next(node for node in nodes if web.Client(node.port).ask("GET", "/leader")[0] == 503)
        follower.terminate()
        follower.start()
        follower.wait_for("READY=1")
        assert follower.answers("/readyz"), "a restarted node reported READY=1 before it was ready"
        heard = []
        for _ in range(4):
            follower.wait_for("WATCHDOG=1")
            heard.append(time.monotonic())
        longest = max(later - earlier for earlier, later in itertools.pairwise(heard))
        for node in nodes:
            node.terminate()
    finally:
        cluster.stop()
    print(f"systemd is notified when nodes are ready, alive (after {longest:.2f} s; it waits {WATCHDOG_US / 1e6} s) and stopping")


if __name__ == "__main__":
    main(*sys.argv[1:])
