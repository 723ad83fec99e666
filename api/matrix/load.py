"""Implements cluster-scripts/matrix-load. It uses only the client-server API, so it measures any Matrix server."""

import argparse
import asyncio
import secrets
import statistics
import sys
import time
from collections import Counter
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import quote

import aiohttp
import psutil

ROOM_MEMBERS = 10
TEXT_BYTES = 100
SYNC_ROUNDS = 5
# A message that has not reached every member this long after the last send counts as lost.
DELIVERY_S_MAX = 30
# The server gets this long to finish the work of the preparation, before CPU time is counted.
SETTLE_S = 3
SLIDING_SYNC = "/unstable/org.matrix.simplified_msc3575/sync"
SCREEN_ROOMS = 20
SCREEN_STATE = ["name", "avatar", "topic", "create", "encryption", "canonical_alias", "power_levels", "join_rules"]
FIRST_SCREEN = {
    "lists": {
        "all": {
            "ranges": [[0, SCREEN_ROOMS - 1]],
            "timeline_limit": 1,
            "required_state": [[f"m.room.{kind}", ""] for kind in SCREEN_STATE]
            + [["m.room.member", key] for key in ("$LAZY", "$ME")],
            "filters": {"not_room_types": ["m.space"]},
        }
    },
    "extensions": {name: {"enabled": True} for name in ("to_device", "e2ee", "account_data", "receipts", "typing")},
}


class Failure(Exception):
    pass


@dataclass
class User:
    http: aiohttp.ClientSession
    url: str
    id: str = ""
    token: str = ""
    room: str = ""

    async def call(self, method: str, path: str, body: object = None, **query: str | int) -> Any:
        headers = {"authorization": f"Bearer {self.token}"} if self.token else {}
        url = f"{self.url}/_matrix/client{'' if path == SLIDING_SYNC else '/v3'}{path}"
        async with self.http.request(method, url, json=body, params=query, headers=headers) as response:
            if response.status != 200:
                raise Failure(f"{method} {path}: {response.status} {await response.text()}")
            return await response.json()

    async def create_room(self, **options: str) -> None:
        self.room = quote((await self.call("POST", "/createRoom", options))["room_id"], safe="")

    async def send(self) -> None:
        transaction = secrets.token_hex(8)
        content = {"msgtype": "m.text", "body": f"{transaction} ".ljust(TEXT_BYTES, "x")}
        await self.call("PUT", f"/rooms/{self.room}/send/m.room.message/{transaction}", content)


async def register(http: aiohttp.ClientSession, url: str) -> User:
    account = {"username": f"load{secrets.token_hex(6)}", "password": secrets.token_hex(8)}
    answer = await User(http, url).call("POST", "/register", {**account, "auth": {"type": "m.login.dummy"}})
    return User(http, url, answer["user_id"], answer["access_token"])


def cpu_s(servers: list[psutil.Process]) -> float:
    """Returns the CPU time of the processes and their descendants, including those that have ended."""
    total = 0.0
    for server in servers:
        for process in [server, *server.children(recursive=True)]:
            with suppress(psutil.NoSuchProcess):
                total += sum(process.cpu_times()[:4])
    return total


async def listen(user: User, filter_id: str, since: str, deliveries: Counter[tuple[str, str]]) -> None:
    while True:
        answer = await user.call("GET", "/sync", since=since, timeout=30_000, filter=filter_id)
        since = answer["next_batch"]
        for room in answer.get("rooms", {}).get("join", {}).values():
            for event in room.get("timeline", {}).get("events", []):
                if event["type"] == "m.room.message" and event["sender"] != user.id:
                    deliveries[user.id, event["content"]["body"]] += 1


async def send_until(user: User, deadline: float) -> int:
    """Sends at least one message, and returns how many it has sent."""
    sent = 0
    while sent == 0 or time.monotonic() < deadline:
        await user.send()
        sent += 1
    return sent


async def send_and_deliver(
    senders: list[User], seconds: float, deliveries: Counter[tuple[str, str]]
) -> tuple[int, float]:
    """Returns the number of messages and the seconds of sending, once all other members have each message."""
    deliveries.clear()
    began = time.monotonic()
    sent = sum(await asyncio.gather(*(send_until(user, began + seconds) for user in senders)))
    ended = time.monotonic()
    expected = sent * (ROOM_MEMBERS - 1)
    for _ in range(DELIVERY_S_MAX * 50):
        if len(deliveries) >= expected:
            break
        await asyncio.sleep(1 / 50)
    lost, doubled = expected - len(deliveries), deliveries.total() - len(deliveries)
    if lost or doubled:
        raise Failure(f"of {expected} deliveries, {lost} are lost and {doubled} are doubled")
    return sent, ended - began


async def measure_sends(http: aiohttp.ClientSession, options: argparse.Namespace) -> None:
    rooms = [
        [await register(http, options.url) for _ in range(ROOM_MEMBERS)] for _ in range(options.users // ROOM_MEMBERS)
    ]
    for creator, *others in rooms:
        await creator.create_room(preset="public_chat")
        for user in others:
            user.room = creator.room
            await user.call("POST", f"/join/{user.room}", {})
    # This order spreads the senders evenly over the rooms.
    users = [room[index] for index in range(ROOM_MEMBERS) for room in rooms]
    senders = users[: options.senders]

    deliveries: Counter[tuple[str, str]] = Counter()
    async with asyncio.TaskGroup() as group:
        listeners = []
        for user in users:
            created = await user.call("POST", f"/user/{quote(user.id)}/filter", {"room": {"timeline": {"limit": 100}}})
            first = await user.call("GET", "/sync", timeout=0, filter=created["filter_id"])
            listeners.append(group.create_task(listen(user, created["filter_id"], first["next_batch"], deliveries)))
        # One message from each sender warms the caches.
        await send_and_deliver(senders, 0, deliveries)
        await asyncio.sleep(SETTLE_S)

        servers_before_s, own_before_s = cpu_s(options.pid), time.process_time()
        sent, took_s = await send_and_deliver(senders, options.seconds, deliveries)
        servers_s, own_s = cpu_s(options.pid) - servers_before_s, time.process_time() - own_before_s
        for listener in listeners:
            listener.cancel()
    print(f"{sent} messages, {sent / took_s:.1f} a second, each delivered once to all other members")
    servers_ms, own_ms = servers_s / sent * 1e3, own_s / sent * 1e3
    print(f"CPU time for a message: {servers_ms:.2f} ms of the servers, {own_ms:.2f} ms of this program")


async def measure_syncs(http: aiohttp.ClientSession, options: argparse.Namespace) -> None:
    users: dict[int, User] = {}
    for rooms in options.rooms:
        user = await register(http, options.url)
        for _ in range(rooms):
            await user.create_room()
        users[rooms] = user
    await asyncio.sleep(SETTLE_S)

    costs_s: dict[int, list[float]] = {rooms: [] for rooms in users}
    for _ in range(SYNC_ROUNDS):
        for rooms, user in users.items():
            # Each round takes a new token. With one that is older than 30 s, every sync would also look at presence.
            since = (await user.call("GET", "/sync"))["next_batch"]
            await user.send()
            before_s = cpu_s(options.pid)
            for _ in range(options.syncs):
                answer = await user.call("GET", "/sync", since=since, timeout=1000)
                if len(answer.get("rooms", {}).get("join", {})) != 1:
                    raise Failure(f"a sync does not have exactly the room with the new message: {answer}")
            costs_s[rooms].append((cpu_s(options.pid) - before_s) / options.syncs)
    for rooms, costs in costs_s.items():
        median_us = statistics.median(costs) * 1e6
        print(f"{rooms} rooms: {median_us:.0f} µs of CPU time for a sync (median of {SYNC_ROUNDS} rounds)")


def threads_ns(servers: list[psutil.Process]) -> Counter[str]:
    """Returns the CPU time of each thread. Unlike `cpu_s`, it is exact enough for one request."""
    times: Counter[str] = Counter()
    for server in servers:
        for process in [server, *server.children(recursive=True)]:
            for file in Path(f"/proc/{process.pid}/task").glob("*/schedstat"):
                with suppress(OSError):
                    times[file.parent.name] = int(file.read_text().split()[0])
    return times


async def first_screen_ms(user: User, rooms: int, servers: list[psutil.Process]) -> float:
    before = threads_ns(servers)
    answer = await user.call("POST", SLIDING_SYNC, FIRST_SCREEN)
    if (answer["lists"]["all"]["count"], len(answer["rooms"])) != (rooms, min(rooms, SCREEN_ROOMS)):
        raise Failure(f"the first screen of {rooms} rooms has {len(answer['rooms'])}, and counts {answer['lists']}")
    return (threads_ns(servers) - before).total() / 1e6


async def measure_screens(http: aiohttp.ClientSession, options: argparse.Namespace) -> None:
    users = [(await register(http, options.url), rooms) for _ in range(options.users) for rooms in options.rooms]
    for user, rooms in users:
        for made in range(0, rooms, SCREEN_ROOMS):
            await asyncio.gather(*(user.create_room() for _ in range(min(SCREEN_ROOMS, rooms - made))))
    await asyncio.sleep(SETTLE_S)

    for name, rounds in [("first", 1), ("repeated", options.syncs)]:
        costs_ms: dict[int, list[float]] = {rooms: [] for rooms in options.rooms}
        for user, rooms in users * rounds:
            costs_ms[rooms].append(await first_screen_ms(user, rooms, options.pid))
        for rooms, costs in costs_ms.items():
            print(f"{rooms} rooms, {name}: {statistics.median(costs):.2f} ms of CPU time (median of {len(costs)})")


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError
    return int(text)


def running_process(text: str) -> psutil.Process:
    if not psutil.pid_exists(positive(text)):
        raise ValueError
    return psutil.Process(int(text))


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="matrix-load")
    commands = parser.add_subparsers(dest="command", required=True)
    send, sync, screen = (commands.add_parser(name) for name in ("send", "sync", "screen"))
    for command in (send, sync, screen):
        command.add_argument("url", type=lambda url: url.rstrip("/"))
        command.add_argument("pid", type=running_process, nargs="+")
    send.add_argument("--users", type=positive, default=50)
    send.add_argument("--senders", type=positive, default=10)
    send.add_argument("--seconds", type=positive, default=15)
    sync.add_argument("--rooms", type=positive, nargs="+", default=[20, 2000])
    sync.add_argument("--syncs", type=positive, default=2000)
    screen.add_argument("--rooms", type=positive, nargs="+", default=[50, 5000])
    screen.add_argument("--users", type=positive, default=3)
    screen.add_argument("--syncs", type=positive, default=100)
    options = parser.parse_args()
    if options.command == "send" and (options.users % ROOM_MEMBERS or options.senders > options.users):
        send.error(f"--users must be a multiple of {ROOM_MEMBERS}, and at least --senders")
    return options


async def main(options: argparse.Namespace) -> None:
    measure = {"send": measure_sends, "sync": measure_syncs, "screen": measure_screens}[options.command]
    async with aiohttp.ClientSession(connector=aiohttp.TCPConnector(limit=0)) as http:
        await measure(http, options)


if __name__ == "__main__":
    try:
        asyncio.run(main(parse_options()))
    except* (Failure, aiohttp.ClientError, TimeoutError) as failures:
        print(f"matrix-load: {str(failures.exceptions[0]) or 'the server does not answer'}", file=sys.stderr)
        sys.exit(1)
