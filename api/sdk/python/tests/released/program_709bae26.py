"""A flower shop, written against the client of commit 709bae26. It uses what the client has gained since 1623fa55.

This file never changes: it must pass `mypy --strict` and run with every later client and server (docs/COMPATIBILITY.md).
"""

# ruff: noqa
# fmt: off

import asyncio
import base64
import hmac
import time
from collections.abc import Callable
from datetime import datetime, timedelta, timezone
from typing import TypeVar

from quorate import (
    AsyncQuorate, CheckRequest, Notification, Quorate, QuorateError, Room, WebhookError, models, verify_check,
    verify_notification, verify_webhook,
)

T = TypeVar("T")
PASSWORD = "correct horse"


def run(nodes: list[str], root_token: str) -> None:
    """Runs against a cluster with `--auth on` in which no name begins with "florist"."""
    with Quorate(nodes, token=root_token) as root, Quorate(nodes) as owner, Quorate(nodes) as driver:
        for client, user in [(owner, "florist-owner"), (driver, "florist-driver")]:
            root.request("POST", "/v1/users", {"user": user, "password": PASSWORD})
            token = client.sign_in(user, PASSWORD)["token"]
        root.room("florist").create(kind="group", members=["florist-owner"])
        invite(root, driver)
        mention(root, owner.room("florist"), driver)
        plan(owner)
        asyncio.run(with_asyncio(nodes, token))

        root.room("florist").archive()
        same(root.room("florist").get().get("archived"), True)
        root.room("florist").archive(False)
        same(type(root.link_previews_enabled()), bool)
    with Quorate(nodes, get_jwt=lambda: None, get_jwt_ms=5000) as nobody:
        same(raised(QuorateError, nobody.me).code, "unauthenticated")
    verify()


def invite(root: Quorate, driver: Quorate) -> None:
    link: models.CreatedInviteLink = root.create_invite_link({"rooms": ["florist"], "uses_max": 2})
    driver.accept_invite_link(link["token"])
    same(driver.room("florist").get()["member_count"], 2)
    same([one["uses"] for one in root.invite_links()["links"] if one["id"] == link["id"]], [1])
    root.revoke_invite_link(link["id"])
    same([one for one in root.invite_links()["links"] if one["id"] == link["id"]], [])


def mention(root: Quorate, room: Room, driver: Quorate) -> None:
    root.set_user_group("florist-vans", ["florist-driver"])
    groups: list[models.UserGroup] = root.user_groups()
    same([one["members"] for one in groups if one["group"] == "florist-vans"], [["florist-driver"]])
    found: models.MentionLookup = room.look_up_mentions("Florist-Vans", "florist-nobody")
    same((found["mentions"], found["unknown"]), (["florist-driver"], ["florist-nobody"]))
    root.delete_user_group("florist-vans")

    seq = room.send("Tulips to the harbour", mentions=found["mentions"])["seq"]
    same([(one["message"]["seq"], one["unread"]) for one in driver.mentions(unread=True)], [(seq, True)])
    own = driver.room(room.name)
    own.react(seq, "🌷")
    same([one["user"] for one in room.reactors(seq)], ["florist-driver"])
    own.send("On my way", thread=seq)
    same([one["message"]["seq"] for one in driver.threads()], [seq])
    same(room.link_previews(seq)["previews"], [])

    own.set_level("all")
    own.mark_unread(seq)
    same([(one.get("level"), one.get("marked_unread")) for one in driver.rooms()], [("all", seq)])
    own.set_level(None)
    own.unmark_unread()
    same([(one.get("level"), one.get("marked_unread")) for one in driver.rooms()], [(None, None)])


def plan(owner: Quorate) -> None:
    notes: Room = owner.notes()
    name: str = notes.schedule("Order roses", (datetime.now(timezone.utc) + timedelta(days=1)).isoformat())
    waiting: list[models.Scheduled] = owner.scheduled()
    same([(one["name"], one["message"]["text"]) for one in waiting], [(name, "Order roses")])
    owner.cancel_scheduled(name)
    same(owner.scheduled(), [])


async def with_asyncio(nodes: list[str], token: str) -> None:
    async with AsyncQuorate(nodes, token=token) as driver:
        same([one["message"].get("text") async for one in driver.mentions()], ["Tulips to the harbour"])
        same((await (await driver.notes()).get())["member_count"], 1)
        same(await driver.scheduled(), [])
        page: models.SearchPage = await driver.search(room="florist", has_file=True, order="newest", limit=5)
        same(page["results"], [])


def verify() -> None:
    key, now, body = b"k" * 24, str(int(time.time())), '{"id": "1", "room": "florist"}'
    secret = "whsec_" + base64.b64encode(key).decode()
    signature = base64.b64encode(hmac.digest(key, f"1.{now}.{body}".encode(), "sha256")).decode()
    headers = {"webhook-id": "1", "webhook-timestamp": now, "webhook-signature": f"v1,{signature}"}
    notification: Notification = verify_notification(secret, headers, body)
    check: CheckRequest = verify_check(secret, headers, body.encode(), tolerance_ms=600_000)
    same((notification["room"], check["room"]), ("florist", "florist"))
    raised(WebhookError, lambda: verify_webhook(secret, headers, body + " "))


def raised(kind: type[T], call: Callable[[], object]) -> T:
    try:
        call()
    except Exception as error:
        if isinstance(error, kind):
            return error
        raise
    raise AssertionError("the call did not fail")


def same(found: T, expected: T) -> None:
    assert found == expected, f"expected {expected!r}, found {found!r}"
