"""Answers each ping in the room `general`. Its arguments are `blocking` or `asyncio`, a node's URL, a key and ca.crt."""

import asyncio
import sys

from quorate import AsyncQuorate, Quorate

kind, node, token, ca_file = sys.argv[1:]


def answer_to(event):
    text = event["data"].get("text", "") if event["event"] == "message" else ""
    return f"{kind}: {text}" if text.startswith("ping") else None


def run_blocking():
    with Quorate(node, token=token, ca_file=ca_file) as client:
        position = client.request("GET", "/v1/overview")["position"]
        print("following", flush=True)
        for event in client.feed(position=position):
            if answer := answer_to(event):
                client.room("general").send(answer)


async def run_asyncio():
    async with AsyncQuorate(node, token=token, ca_file=ca_file) as client:
        position = (await client.request("GET", "/v1/overview"))["position"]
        print("following", flush=True)
        async for event in client.feed(position=position):
            if answer := answer_to(event):
                await client.room("general").send(answer)


if kind == "blocking":
    run_blocking()
else:
    asyncio.run(run_asyncio())
