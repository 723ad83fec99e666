#!/usr/bin/env python3
"""Measures the costs behind docs/CAPACITY.md: memory at rest, and the CPU time of sends, deliveries and replicas."""

import argparse
import time
from contextlib import ExitStack

from cluster import Cluster, Node

LOW_RATE, HIGH_RATE = 200, 2000
ROOMS, READERS_PER_ROOM = 10, 10
REPLICAS = (4, 5)


def send_us(cluster: Cluster, rate: int, seconds: int, *workload: str) -> float:
    """Returns the CPU time of all voters for one send."""
    before = cluster.cpu_seconds()
    load = f"--rate {rate} --duration {seconds} --rooms {ROOMS} --members 1 --message-bytes 100 --warm-up 0 --sample 1"
    report = cluster.bench(*workload, *load.split())
    return (cluster.cpu_seconds() - before) * 1e6 / int(report.get("sends", report)["operations"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=10, help="of each load")
    seconds = parser.parse_args().seconds
    with Cluster() as cluster, ExitStack() as replicas:
        voters = len(cluster.nodes)
        time.sleep(seconds / 2)
        print(f"a node at rest: {cluster.leader().metrics()['process_resident_memory_bytes'] / 1e6:.0f} MB")
        plain = send_us(cluster, LOW_RATE, seconds, "send")
        print(f"a send at {LOW_RATE} a second: {plain / voters:.0f} µs on each node")
        read = send_us(cluster, LOW_RATE, seconds, "streams", "--subscribers", str(ROOMS * READERS_PER_ROOM))
        print(f"a delivery: {(read - plain) / READERS_PER_ROOM:.0f} µs")
        for number in REPLICAS:
            replicas.enter_context(Node(cluster.dir, "--replica", "--join", cluster.leader().url, id=number))
        copied = send_us(cluster, LOW_RATE, seconds, "send")
        print(f"a replica: {(copied - plain) / len(REPLICAS):.0f} µs of all voters for a send at {LOW_RATE} a second")
    with Cluster() as cluster:
        busy = send_us(cluster, HIGH_RATE, seconds, "send")
        print(f"a send at {HIGH_RATE} a second: {busy / voters:.0f} µs on each node")


if __name__ == "__main__":
    main()
