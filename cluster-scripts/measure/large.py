#!/usr/bin/env python3
"""Compares a large store with one of 50,000 messages, and measures what a scheduled erasure rewrites.

CPU time is that of all nodes until they rest. Sizes and restarts are those of the first node. Needs libzstd.
The search for marked text does not decode the dictionaries of the search index.
"""

import argparse
import ctypes
import json
import random
import secrets
import signal
import string
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path

from cluster import Cluster, Node, wait_until

PAGE = 50
REDACTIONS = 100
WAIT_SECONDS = 3600
ZSTD_MAGIC = b"\x28\xb5\x2f\xfd"


class Store:
    def __init__(self, cluster: Cluster, rooms: int, small: int) -> None:
        self.cluster, self.node = cluster, cluster.nodes[0]
        self.client = self.node.client()
        self.paths = [f"/v1/rooms/room-{number}/messages" for number in range(rooms)]
        self.batch_size, self.batches_sent = max(PAGE, min(1000, small // rooms)), 0
        words = ["".join(random.choices(string.ascii_lowercase, k=random.randint(2, 8))) for _ in range(5000)]
        texts = [{"text": " ".join(random.choices(words, k=12))} for _ in range(20_000)]
        self.bodies = [json.dumps({"messages": random.sample(texts, self.batch_size)}).encode() for _ in range(101)]
        for number in range(rooms):
            self.client.call("POST", "/v1/rooms", {"room": f"room-{number}", "kind": "group"})

    def add(self, messages: int) -> None:
        """Sends batches to the rooms in turn."""
        leader = self.cluster.leader()

        def send(numbers: range) -> None:
            with closing(leader.client()) as client:
                for number in numbers:
                    path, body = f"{self.paths[number % len(self.paths)]}/batch", random.choice(self.bodies)
                    while (answer := client.request("POST", path, body))[0] in (429, 503, 504):
                        time.sleep(0.1)
                    assert answer[0] < 300, answer

        batches = range(self.batches_sent, self.batches_sent + messages // self.batch_size)
        with ThreadPoolExecutor() as pool:
            list(pool.map(send, [batches[start::3] for start in range(3)]))
        self.batches_sent += len(batches)

    def rest(self) -> float:
        """Waits for the index and the compactions, and returns the CPU time so far."""

        def rests() -> bool:
            before = self.cluster.cpu_seconds()
            time.sleep(1)
            is_behind = any(node.metrics().get("quorate_search_behind_changes") for node in self.cluster.nodes)
            return not is_behind and self.cluster.cpu_seconds() - before < 0.065 * len(self.cluster.nodes)

        wait_until("the nodes to rest", rests, WAIT_SECONDS)
        return self.cluster.cpu_seconds()

    def measure(self, seconds: int, rate: int) -> dict[str, float]:
        rows = {}
        in_room = self.batches_sent // len(self.paths) * self.batch_size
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
        wait_until("a page", lambda: self.node.answers(self.paths[0]))

    def set_erase_within(self, value: str) -> None:
        for node in self.cluster.nodes:
            node.flags[node.flags.index("--erase-within") + 1] = value
        self.restart(self.cluster.nodes)

    def tables(self) -> dict[Path, int]:
        sizes = {}
        for path in self.node.data_dir.glob("state/*/*.sst"):
            with suppress(FileNotFoundError):
                sizes[path] = path.stat().st_size
        return sizes

    def erase(self, what: str) -> None:
        """Lets a scheduled erasure run. All tables that appear meanwhile count as rewritten."""
        revision = self.client.call("POST", self.paths[0], {"text": "before the erasure"})["rev"]
        self.rest()
        old, began = self.tables(), time.monotonic()
        seen = dict(old)
        self.set_erase_within("20s")

        def is_done() -> bool:
            seen.update(self.tables())
            nodes = self.client.call("GET", "/v1/cluster/erase")["nodes"]
            return all(node.get("finished", 0) >= revision for node in nodes)

        wait_until("the erasure", is_done, WAIT_SECONDS)
        new, total = sum(size for path, size in seen.items() if path not in old), sum(old.values())
        seconds = time.monotonic() - began
        print(f"{what}: {new / 1e6:.1f} of {total / 1e6:.1f} MB rewritten ({new / total:.1%}), {seconds:.0f} s")
        if (counted := self.node.metrics().get("quorate_disk_erasure_rewritten_bytes_total")) is not None:
            print(f"  by the node's own count: {counted / 1e6:.1f} MB ({counted / total:.1%})")


def files_with(folder: Path, mark: bytes) -> list[Path]:
    """Also looks into the compressed blocks of tables, each of which is a zstd frame."""
    zstd, block = ctypes.CDLL("libzstd.so.1"), ctypes.create_string_buffer(16 << 20)
    zstd.ZSTD_findFrameCompressedSize.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
    zstd.ZSTD_decompress.argtypes = [ctypes.c_void_p, ctypes.c_size_t] * 2
    # Errors are then negative.
    zstd.ZSTD_findFrameCompressedSize.restype = zstd.ZSTD_decompress.restype = ctypes.c_ssize_t

    def has_mark(data: bytes) -> bool:
        address, at = ctypes.cast(ctypes.c_char_p(data), ctypes.c_void_p).value or 0, -1
        while (at := data.find(ZSTD_MAGIC, at + 1)) >= 0:
            size = zstd.ZSTD_findFrameCompressedSize(address + at, len(data) - at)
            size = zstd.ZSTD_decompress(block, len(block), address + at, max(size, 0))
            if size > 0 and mark in ctypes.string_at(block, size):
                return True
        return mark in data

    found, inodes = [], set()
    for path in folder.rglob("*"):
        with suppress(FileNotFoundError):
            # Snapshots have links to the state's tables.
            if path.is_file() and (inode := path.stat().st_ino) not in inodes:
                inodes.add(inode)
                if has_mark(path.read_bytes()):
                    found.append(path)
    return found


def redact_and_erase(store: Store, messages: int) -> None:
    store.erase("erasure after filling")
    store.set_erase_within("48h")
    mark, marked = f"mark{secrets.token_hex(8)}", []
    for path in random.choices(store.paths, k=REDACTIONS):
        marked.append(f"{path}/{store.client.call('POST', path, {'text': mark})['seq']}")
        store.add(messages // REDACTIONS)
    # This moves the messages from memory into tables.
    store.restart(store.cluster.nodes)
    store.rest()
    assert files_with(store.node.data_dir / "state", mark.encode()), "the marked text must be found at first"
    for path in marked:
        store.client.call("DELETE", path)
    store.erase(f"erasure after {REDACTIONS} redactions")
    for node in store.cluster.nodes:
        node.stop()
    left = files_with(store.cluster.dir, mark.encode())
    print(f"files with marked text: {len(left)}", *left, sep="\n")
    sys.exit(bool(left))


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
    args = parser.parse_args()
    if args.small < args.rooms * PAGE:
        parser.error("--small must give each room a page of messages")
    with Cluster(args.nodes, ["--search", args.search, "--erase-within", "48h"]) as cluster:
        store = Store(cluster, args.rooms, args.small)
        store.add(args.small)
        small = store.measure(args.seconds, args.rate)
        store.add(args.messages - args.small)
        large = store.measure(args.seconds, args.rate)
        print(f"{'messages':26}{args.small:12,}{args.messages:12,}{'ratio':>10}")
        for name, value in small.items():
            print(f"{name:26}{value:12.1f}{large[name]:12.1f}{large[name] / value:10.2f}", flush=True)
        redact_and_erase(store, args.day)


if __name__ == "__main__":
    main()
