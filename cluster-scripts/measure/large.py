#!/usr/bin/env python3
"""Compares a large store with one of 50,000 messages, and measures what a scheduled erasure rewrites.

CPU time is that of all nodes until they rest. Sizes and restarts are those of the first node. Needs libzstd.
With --keep-in, a later run goes on with the same large store. Give it the same --nodes, --rooms, --small and --port.
"""

import argparse
import json
import os
import random
import signal
import string
import sys
import time
from collections.abc import Container
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

from cluster import Cluster, Node
from local_nodes import until
from marks import files_with, new_mark

PAGE = 50
REDACTIONS = 100
WAIT_SECONDS = 3600
REWRITTEN_SHARE_MAX = 0.1


class Store:
    def __init__(self, cluster: Cluster, rooms: int, small: int) -> None:
        self.cluster, self.node = cluster, cluster.nodes[0]
        self.client = self.node.client()
        self.paths = [f"/v1/rooms/room-{number}/messages" for number in range(rooms)]
        self.batch_size = max(PAGE, min(1000, small // rooms))
        # A kept store goes on with the same words.
        rng = random.Random(0)
        words = ["".join(rng.choices(string.ascii_lowercase, k=rng.randint(2, 8))) for _ in range(5000)]
        texts = [{"text": " ".join(rng.choices(words, k=12))} for _ in range(20_000)]
        self.bodies = [json.dumps({"messages": rng.sample(texts, self.batch_size)}).encode() for _ in range(101)]
        for number, path in enumerate(self.paths):
            if self.client.request("GET", path)[0] == 404:
                self.client.call("POST", "/v1/rooms", {"room": f"room-{number}", "kind": "group"})
        self.batches_sent = sum(self.room_sizes()) // self.batch_size

    def room_sizes(self) -> list[int]:
        pages = (self.client.call("GET", f"{path}?limit=1")["messages"] for path in self.paths)
        return [page[0]["seq"] if page else 0 for page in pages]

    def fill(self, messages: int) -> None:
        while (missing := messages - sum(self.room_sizes())) >= self.batch_size:
            print(f"{missing:,} messages to go, {self.cluster.cpu_seconds():.0f} CPU s so far", file=sys.stderr)
            self.add(min(missing, 2_000_000))
        print(f"filled, {self.rest():.0f} CPU s", file=sys.stderr)

    def add(self, messages: int) -> None:
        """Sends batches to the rooms in turn."""
        leader = self.cluster.leader()

        def send(numbers: range) -> None:
            with closing(leader.client()) as client:
                for number in numbers:
                    path, body = f"{self.paths[number % len(self.paths)]}/batch", random.choice(self.bodies)
                    while (answer := client.request("POST", path, body))[0] in (429, 503, 504):
                        # The node parses a batch before it refuses it.
                        time.sleep(1)
                    assert answer[0] < 300, answer

        batches = range(self.batches_sent, self.batches_sent + messages // self.batch_size)
        with ThreadPoolExecutor() as pool:
            list(pool.map(send, [batches[start::3] for start in range(3)]))
        self.batches_sent += len(batches)

    def rest(self) -> float:
        """Waits for the index and the compactions, and returns the CPU time so far."""

        def rests() -> bool:
            before, tables = self.cluster.cpu_seconds(), self.tables()
            time.sleep(1)
            # A compaction that pauses for requests uses little CPU time.
            if self.cluster.cpu_seconds() - before >= 0.065 * len(self.cluster.nodes) or self.tables() != tables:
                return False
            return not any(node.metrics().get("quorate_search_behind_changes") for node in self.cluster.nodes)

        until(rests, "the nodes rest", WAIT_SECONDS)
        return self.cluster.cpu_seconds()

    def measure(self, seconds: int, rate: int) -> dict[str, float]:
        rows = {}
        in_room = min(self.room_sizes())
        for page in ("newest", "random"):
            before, count, end = self.rest(), 0, time.monotonic() + seconds
            while time.monotonic() < end:
                after = f"&after={random.randint(0, in_room - PAGE)}" if page == "random" else ""
                status, answer = self.client.request("GET", f"{random.choice(self.paths)}?limit={PAGE}{after}")
                assert status == 200 and answer.count(b'"seq"') == PAGE, answer[:500]
                count += 1
            rows[f"{page} page, CPU µs"] = (self.cluster.cpu_seconds() - before) / count * 1e6
        before = self.rest()
        load = ["--rate", str(rate), "--duration", f"{seconds}s", "--warm-up", "0", "--sample", "10"]
        sent = self.cluster.bench("send", "--keyed", *load)["units"]
        rows["send, CPU µs"] = (self.rest() - before) / sent * 1e6
        metrics = self.node.metrics()
        rows["memory, MB"] = metrics["process_resident_memory_bytes"] / 1e6
        rows["state, MB"] = metrics['quorate_disk_bytes{of="state"}'] / 1e6
        rows["disk, MB"] = sum(value for name, value in metrics.items() if name.startswith("quorate_disk_bytes")) / 1e6
        for how in (signal.SIGKILL, signal.SIGTERM):
            began = time.monotonic()
            self.restart([self.node], how)
            rows[f"restart with {how.name}, s"] = time.monotonic() - began
        return rows

    def restart(self, nodes: list[Node], how: signal.Signals = signal.SIGTERM) -> None:
        self.client.close()
        for node in nodes:
            node.stop(how)
            node.start()
            node.wait_ready()
        self.node.wait_ready(self.paths[0])

    def set_erase_within(self, value: str) -> None:
        for node in self.cluster.nodes:
            node.flags[node.flags.index("--erase-within") + 1] = value
        self.restart(self.cluster.nodes)

    def tables(self, skipped: Container[str] = ()) -> dict[str, int]:
        sizes = {}
        for folder in filter(Path.is_dir, (self.node.data_dir / "state").iterdir()):
            for file in os.scandir(folder):
                if file.name.endswith(".sst") and file.path not in skipped:
                    with suppress(FileNotFoundError):
                        sizes[file.path] = file.stat().st_size
        return sizes

    def erase(self, what: str) -> float:
        """Lets a scheduled erasure run. Returns the share of the tables that appear until the nodes rest again."""
        revision = self.client.call("POST", self.paths[0], {"text": "before the erasure"})["rev"]
        self.rest()
        old, began = self.tables(), time.monotonic()
        seen: dict[str, int] = {}
        self.set_erase_within("20s")

        def is_done() -> bool:
            # Some tables live briefly, but frequent requests would slow the erasure down.
            for _ in range(20):
                seen.update(self.tables(old))
                time.sleep(0.05)
            nodes = self.client.call("GET", "/v1/cluster/erase")["nodes"]
            return all(node.get("finished", 0) >= revision for node in nodes)

        until(is_done, "the erasure is done", WAIT_SECONDS)
        seconds = time.monotonic() - began
        self.rest()
        new, total = sum((seen | self.tables(old)).values()), sum(old.values())
        print(f"{what}: {new / 1e6:.1f} of {total / 1e6:.1f} MB rewritten ({new / total:.1%}), {seconds:.0f} s")
        if (counted := self.node.metrics().get("quorate_disk_erasure_rewritten_bytes_total")) is not None:
            print(f"  by the node's own count: {counted / 1e6:.1f} MB ({counted / total:.1%})", flush=True)
        return new / total


def redact_and_erase(store: Store, messages: int, has_index: bool) -> None:
    store.erase("erasure after filling")
    store.set_erase_within("48h")
    mark, marked = new_mark(), []
    for path in random.choices(store.paths, k=REDACTIONS):
        marked.append(f"{path}/{store.client.call('POST', path, {'text': mark})['seq']}")
        store.add(messages // REDACTIONS)
    # This moves the messages from memory into tables.
    store.restart(store.cluster.nodes)
    store.rest()
    for folder in ["state", "search"] if has_index else ["state"]:
        assert any(files_with(store.node.data_dir / folder, mark.encode())), f"the mark must be in {folder} at first"
    for path in marked:
        store.client.call("DELETE", path)
    share = store.erase(f"erasure after {REDACTIONS} redactions")
    for node in store.cluster.nodes:
        node.stop()
    left = list(files_with(store.cluster.dir, mark.encode()))
    print(f"files with marked text: {len(left)}", *left, sep="\n")
    sys.exit(bool(left) or share > REWRITTEN_SHARE_MAX)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--messages", type=int, default=50_000_000, help="in the large store")
    parser.add_argument("--small", type=int, default=50_000, help="messages in the small store")
    parser.add_argument("--day", type=int, default=100_000, help="messages between the two erasures")
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--rooms", type=int, default=50)
    parser.add_argument("--seconds", type=int, default=10, help="of each load")
    parser.add_argument("--rate", type=int, default=2000, help="sends a second")
    parser.add_argument("--search", choices=["on", "off"], default="on")
    parser.add_argument("--keep-in", type=Path, help="a folder for the large store")
    parser.add_argument("--port", type=int, default=24600, help="the ports of a kept store follow this one")
    parser.add_argument("--only", choices=["fill", "costs", "erasure"], help="each of them first completes the fill")
    args = parser.parse_args()
    if args.small < args.rooms * PAGE:
        parser.error("--small must give each room a page of messages")
    flags = ["--search", args.search, "--erase-within", "48h"]
    small = {}
    if args.only in (None, "costs"):
        with Cluster(args.nodes, flags) as cluster:
            store = Store(cluster, args.rooms, args.small)
            store.fill(args.small)
            small = store.measure(args.seconds, args.rate)
    with Cluster(args.nodes, flags, keep_in=args.keep_in, port=args.port if args.keep_in else None) as cluster:
        store = Store(cluster, args.rooms, args.small)
        store.fill(args.messages)
        if small:
            large = store.measure(args.seconds, args.rate)
            print(f"{'messages':26}{args.small:12,}{args.messages:12,}{'ratio':>10}")
            for name, value in small.items():
                print(f"{name:26}{value:12.1f}{large[name]:12.1f}{large[name] / value:10.2f}", flush=True)
        if args.only in (None, "erasure"):
            redact_and_erase(store, args.day, args.search == "on")
        for node in cluster.nodes:
            node.stop(signal.SIGTERM)


if __name__ == "__main__":
    main()
