"""A bakery, written against the client of commit 1623fa55.

This file never changes: it must pass `mypy --strict` and run with every later client and server (docs/COMPATIBILITY.md).
"""

# ruff: noqa
# fmt: off

import asyncio
from collections.abc import AsyncIterator, Generator
from contextlib import AbstractContextManager, aclosing, closing
from typing import TypeVar

from quorate import (
    AsyncFiles, AsyncGroup, AsyncQuorate, AsyncRecords, AsyncRoom, Files, Group, Lock, Quorate, QuorateError, Records, Room,
    StreamingTexts, models, path,
)

T = TypeVar("T")
PASSWORD = "correct horse"


def run(nodes: list[str], root_token: str) -> None:
    """Runs against a cluster with `--auth on` in which no name begins with "bakery"."""
    with Quorate(nodes, token=root_token) as root, Quorate(",".join(nodes), deadline_ms=60_000, attempt_ms=10_000) as baker:
        root.request("POST", "/v1/users", {"user": "bakery-baker", "password": PASSWORD})
        root.request("POST", "/v1/users", {"user": "bakery-till"})
        root.request("PATCH", path("/v1/users/{user}", user="bakery-till"), {"role": "service"})
        key: str = root.request("POST", "/v1/users/bakery-till/keys", {"name": "till"})["token"]
        session: models.Session = baker.sign_in("bakery-baker", PASSWORD, device="oven")
        same(baker.me()["user"], session["user"])
        same(baker.node in nodes, True)

        with Quorate(nodes, token=key) as till:
            room = baker.room("bakery")
            talk(baker, room, till)
            share(baker.files, room)
            keep_stock(till)
            take_orders(till, room)
        asyncio.run(with_asyncio(nodes, key))

        room.delete()
        error = failure(room)
        same((error.code, error.status, error.retryable, error.outcome, error.cause), ("not_found", 404, False, "not_applied", None))
        baker.sign_out()
        same(failure(room).code, "unauthenticated")


def talk(baker: Quorate, room: Room, till: Quorate) -> None:
    same(room.create(title="Bakery")["kind"], "group")
    same(room.add_member("bakery-till", "moderator")["role"], "moderator")
    same(room.update(title="The bakery").get("title"), "The bakery")
    same(sorted(member["user"] for member in room.members()), ["bakery-baker", "bakery-till"])

    position = till.position()
    sent: models.Sent = room.send("Rye is ready", client_id="rye", mentions=["bakery-till"])
    same(room.send("Rye is ready", client_id="rye", mentions=["bakery-till"])["seq"], sent["seq"])
    same(room.edit(sent["seq"], text="Rye is warm").get("text"), "Rye is warm")
    room.react(sent["seq"], "🍞")
    room.unreact(sent["seq"], "🍞")
    answer: models.Message = room.stream(iter(["Two ", "loaves"]), reply_to=sent["seq"])
    same((answer.get("text"), answer.get("reply_to")), ("Two loaves", 1))

    events: Generator[models.Event, None, None] = till.feed(position, deltas=True, signals=True)
    texts = StreamingTexts()
    with closing(events):
        for event in events:
            texts.apply(event)
            if event["event"] == "message" and event["data"]["seq"] == answer["seq"]:
                same(event["data"]["sender"], "bakery-baker")
                break

    same([summary["unread"] for summary in till.rooms()], [2])
    till.room(room.name).mark_read(answer["seq"])
    same([summary["unread"] for summary in till.rooms()], [0])
    room.set_typing()
    room.signal("oven", {"degrees": 230}, to="bakery-till")
    room.redact(answer["seq"])
    same([message.get("text") for message in room.history()], ["Rye is warm", None])
    same(room.messages(limit=1)["more_before"], True)
    same(baker.direct("bakery-till").get()["kind"], "direct")
    same(len(list(baker.pages(path("/v1/rooms/{room}/members", room=room.name), "members"))), 2)


def share(files: Files, room: Room) -> None:
    file: models.File = files.upload(b"flour, water, salt", name="recipe.txt")
    message = room.message(room.send("The recipe", files=[file["id"]])["seq"])
    same([one.get("name") for one in message.get("files", [])], ["recipe.txt"])
    same(b"".join(files.download(file["id"])), b"flour, water, salt")
    same(files.link(file["id"]).startswith("http"), True)


def keep_stock(till: Quorate) -> None:
    stock: Records = till.records("bakery-stock")
    holding: AbstractContextManager[Lock] = till.lock("bakery-count", ttl_ms=60_000, wait_ms=1000, owner="till")
    with holding as lock:
        lock.check()
        till.guarded_by(lock).records("bakery-stock").put("rye", 3, rev=0)
    same((lock.name, lock.held, lock.token > 0), ("bakery-count", False, True))

    record = stock.update("rye", lambda count: count - 1)
    conditions: list[models.TxnCondition] = [stock.unchanged("rye", record)]
    sales = [till.txn(if_=conditions, then=[stock.to_put("rye", 1), stock.to_put("spelt", 5)]) for _ in range(2)]
    same([sale["succeeded"] for sale in sales], [True, False])
    stock.delete("spelt")
    same([(one["key"], one["value"]) for one in stock.list()], [("rye", 1)])
    same(stock.get("spelt"), None)


def take_orders(till: Quorate, room: Room) -> None:
    group: Group = till.group("bakery-orders")
    position = group.set(room=room.name, events=["message"], visibility_ms=60_000)["position"]
    room.send("One baguette")
    orders: list[str | None] = []

    def handle(delivery: models.Delivery) -> None:
        if delivery["event"] == "message":
            orders.append(delivery["data"].get("text"))
        group.stop()

    group.consume(handle, held_max=10)
    same((orders, list(group.dead())), (["One baguette"], []))
    with closing(till.changes(position, room=room.name, events=["message"])) as changes:
        same(next(changes)["event"], "message")
    group.delete()


async def with_asyncio(nodes: list[str], key: str) -> None:
    async def words() -> AsyncIterator[str]:
        yield "Sold "
        yield "out"

    async with AsyncQuorate(nodes, token=key) as till:
        room: AsyncRoom = till.room("bakery")
        group: AsyncGroup = till.group("bakery-receipts")
        await group.set(room=room.name, events=["message"])
        position = await till.position()
        message = await room.stream(words())
        same([one.get("text") async for one in room.history(after=message["seq"] - 1)], ["Sold out"])
        async with aclosing(till.feed(position)) as events:
            same(await anext(event["data"]["seq"] async for event in events if event["event"] == "message"), message["seq"])

        async def handle(delivery: models.Delivery) -> None:
            await group.stop()

        await group.consume(handle)
        await group.delete()

        async with till.lock("bakery-count", mode="shared") as lock:
            stock: AsyncRecords = till.guarded_by(lock).records("bakery-stock")
            same((await stock.put("rye", 0))["value"], 0)

        files: AsyncFiles = till.files
        file = await files.upload(b"closed")
        same(b"".join([chunk async for chunk in files.download(file["id"])]), b"closed")
        await files.delete(file["id"])
        await room.leave()


def failure(room: Room) -> QuorateError:
    try:
        room.get()
    except QuorateError as error:
        return error
    raise AssertionError("the call did not fail")


def same(found: T, expected: T) -> None:
    assert found == expected, f"expected {expected!r}, found {found!r}"
