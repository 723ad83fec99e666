#!/usr/bin/env python3
"""Measures writes at the leader and linearizable reads at each of three voters that are far apart.

A relay in front of each node delays the traffic between the nodes. Writes and reads run at the same time.
"""

import argparse
import multiprocessing
import queue
import random
import socket
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress

from cluster import Cluster, Node, percentile
from local_nodes import HOST, until

MESSAGES = "/v1/rooms/regions/messages"
WARM_UP_SECONDS = 2


def spawn(work: Callable[..., None], *arguments: object) -> None:
    threading.Thread(target=work, args=arguments, daemon=True).start()


def forward(source: socket.socket, sink: socket.socket, delay: float) -> None:
    """Passes each piece on after the delay, however many are on their way."""
    pieces: queue.SimpleQueue[tuple[float, bytes]] = queue.SimpleQueue()

    def receive() -> None:
        with suppress(OSError):
            while data := source.recv(1 << 16):
                pieces.put((time.monotonic() + delay, data))
        pieces.put((0, b""))

    spawn(receive)
    with suppress(OSError):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for due, data in iter(pieces.get, (0, b"")):
            time.sleep(max(0, due - time.monotonic()))
            sink.sendall(data)
        sink.shutdown(socket.SHUT_RDWR)


def relay(listener: socket.socket, port: int, delay: float) -> None:
    while True:
        near = listener.accept()[0]
        try:
            far = socket.create_connection((HOST, port))
        except OSError:
            near.close()
            continue
        spawn(forward, near, far, delay)
        spawn(forward, far, near, delay)


def times_ms(node: Node, kind: str, seconds: float) -> list[float]:
    times = []
    start = time.monotonic() + WARM_UP_SECONDS
    with closing(node.client()) as client:
        while (began := time.monotonic()) < start + seconds:
            if kind == "write":
                client.call("POST", MESSAGES, {"text": "hello"})
            else:
                client.call("GET", f"{MESSAGES}?limit=1&level=linearizable")
            if began >= start:
                times.append((time.monotonic() - began) * 1000)
            # Without a pause, the clients would fall into step and share their rounds.
            time.sleep(random.uniform(0, 0.02))
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--round-trip-ms", type=int, default=70)
    parser.add_argument("--seconds", type=float, default=15)
    parser.add_argument("--clients", type=int, default=8, help="for each line of the table")
    parser.add_argument("--prefer", action="store_true", help="first move the leader with `quorate node prefer`")
    options = parser.parse_args()

    cluster = Cluster(flags=["--round-trip-ms", str(options.round_trip_ms)])
    for node in cluster.nodes:
        with socket.create_server((HOST, 0)) as listener:
            node.advertised_peer_port = listener.getsockname()[1]
            arguments = (listener, node.peer_port, options.round_trip_ms / 2000)
            multiprocessing.Process(target=relay, args=arguments, daemon=True).start()

    with cluster, ThreadPoolExecutor(4 * options.clients) as pool:
        cluster.run("room", "create", "regions")
        if options.prefer:
            chosen = cluster.nodes[cluster.leader().id % 3]
            cluster.run("node", "prefer", str(chosen.id))
            until(lambda: chosen.answers("/leader"), "the preferred node leads", 20)
        leader = cluster.leader()
        lines = [(leader, "write"), *((node, "read") for node in cluster.nodes)]
        runs = [[pool.submit(times_ms, *line, options.seconds) for _ in range(options.clients)] for line in lines]
        print(f"{f'round trip {options.round_trip_ms} ms':22}{'requests':>9}{'p50 ms':>9}{'p99 ms':>9}")
        for (node, kind), clients in zip(lines, runs, strict=True):
            times = [ms for client in clients for ms in client.result()]
            name = f"{kind} at {'leader' if node is leader else 'follower'} {node.id}"
            print(f"{name:22}{len(times):9}{percentile(times, 50):9.1f}{percentile(times, 99):9.1f}")


if __name__ == "__main__":
    main()
