#!/usr/bin/env python3
"""Measures the CPU time of a send with and without search, until every node has indexed and merged everything."""

import argparse
import time
from contextlib import closing

from cluster import Cluster, Node, wait_until


def is_complete(node: Node) -> bool:
    with closing(node.client()) as client:
        return bool(client.call("GET", "/v1/search?q=absent")["complete"])


def is_idle(cluster: Cluster) -> bool:
    before = cluster.cpu_seconds()
    time.sleep(2)
    return cluster.cpu_seconds() - before < 0.06 * len(cluster.nodes)


def measure(search: str, nodes: int, clients: int, seconds: int) -> float:
    with Cluster(nodes=nodes, flags=["--search", search]) as cluster:
        before = cluster.cpu_seconds()
        report = cluster.bench("send", f"--clients={clients}", f"--duration={seconds}s", "--warm-up=0")
        if search == "on":
            wait_until("the index", lambda: all(map(is_complete, cluster.nodes)), 600)
        wait_until("merges and compactions", lambda: is_idle(cluster), 600)
        rate = float(report["units_per_second"])
        cost = (cluster.cpu_seconds() - before) * 1e6 / (rate * seconds)
        print(f"| {search} | {rate:,.0f} | {cost:.1f} |", flush=True)
        return cost


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name, default in {"nodes": 3, "clients": 64, "seconds": 60, "rounds": 1}.items():
        parser.add_argument(f"--{name}", type=int, default=default)
    flags = parser.parse_args()
    print("| search | sends a second | CPU µs for each |\n|---|---|---|")
    for _ in range(flags.rounds):
        off, on = (measure(search, flags.nodes, flags.clients, flags.seconds) for search in ("off", "on"))
        print(f"| on / off | | {on / off:.2f} |")


if __name__ == "__main__":
    main()
