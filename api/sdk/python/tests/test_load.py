"""A client with more work than it can send at once. The nodes are mocks that answer when a test lets them."""

import asyncio
import json
import time
from collections import Counter

import httpx
import pytest
from quorate import AsyncQuorate, QuorateError, _consumer, _leader, _lock
from quorate._http.connections import Connections
from quorate._http.in_flight import IN_FLIGHT_MAX

from local_nodes import WAIT_S
from support import TLS, URLS

HOUR_MS = 3_600_000
CALLS_MAX = IN_FLIGHT_MAX["call"]


def mocked(answer, nodes=URLS[:1], **limits):
    http = httpx.AsyncClient(transport=httpx.MockTransport(answer))
    return AsyncQuorate(nodes, http=http, **{"deadline_ms": HOUR_MS, "attempt_ms": HOUR_MS, **limits})


async def until(condition):
    async with asyncio.timeout(WAIT_S):
        while not condition():  # noqa: ASYNC110
            await asyncio.sleep(0.001)


async def silence():
    await asyncio.Event().wait()


def test_leases_are_kept_while_appends_and_calls_are_stuck(monkeypatch):
    monkeypatch.setattr(_consumer, "EXTEND_AFTER", 10 / HOUR_MS)
    monkeypatch.setattr(_lock, "RENEW_AFTER", 10 / HOUR_MS)
    seen, extended, rooms = Counter(), [], [str(room) for room in range(40)]

    async def answer(request):
        seen[action := request.url.path.rpartition("/")[2]] += 1
        if action in ("append", "me") or (action == "next" and seen[action] > 1):
            await silence()
        if action == "extend":
            extended.append(json.loads(request.content)["ids"])
        deliveries = [{"id": room, "room": room, "event": "message"} for room in rooms]
        times = {"visibility_ms": HOUR_MS, "expires_in_ms": HOUR_MS}
        return httpx.Response(200, json={"deliveries": deliveries, "late": [], "seq": 1, "token": 1, **times})

    async def tokens():
        yield "tea"
        await silence()

    async def main():
        client, finish = mocked(answer), asyncio.Event()

        async def handle(delivery):
            await (finish.wait() if delivery["id"] == "0" else client.room(delivery["room"]).stream(tokens()))

        async with client.lock("nightly", ttl_ms=HOUR_MS):
            tasks = [asyncio.create_task(client.group("bot").consume(handle))]
            await until(lambda: seen["messages"] == len(rooms) - 1 and seen["append"] >= IN_FLIGHT_MAX["append"])
            tasks += [asyncio.create_task(client.me()) for _ in rooms]
            await until(lambda: seen["me"] >= CALLS_MAX)
            before = seen.copy()
            await until(lambda: all(seen[action] > before[action] + 1 for action in ("extend", "renew")))
            assert sorted(extended[-1]) == sorted(rooms)
            finish.set()
            await until(lambda: seen["ack"])
            assert (seen["append"], seen["me"]) == (IN_FLIGHT_MAX["append"], CALLS_MAX)

    asyncio.run(main())


def test_a_wait_for_a_slot_is_not_blamed_on_the_node():
    async def main():
        client = mocked(lambda _: silence())
        stuck = [asyncio.create_task(client.me()) for _ in range(CALLS_MAX)]
        await asyncio.sleep(0)
        with pytest.raises(QuorateError, match="inside the client") as raised:
            await client._api.within(0.05).call("POST", "/v1/rooms")
        assert raised.value.outcome == "not_applied"
        assert client._api.transport.nodes.preferred.failures == 0
        assert not any(call.done() for call in stuck)

    asyncio.run(main())


def test_a_blocked_loop_is_not_blamed_on_the_node_but_silence_is():
    hosts = []

    async def answer(request):
        hosts.append(request.url.netloc)
        if len(hosts) == 1:
            time.sleep(0.03)  # noqa: ASYNC251
            for _ in range(5):
                await asyncio.sleep(0)
        if len(hosts) == 2:
            await silence()
        return httpx.Response(204)

    async def main():
        client = mocked(answer, URLS, attempt_ms=20)
        await client.me()
        assert len(hosts) == 1
        await client.me()
        assert hosts[0] == hosts[1] != hosts[2]

    asyncio.run(main())


def test_overdue_requests_share_their_questions_and_all_leave_a_replaced_leader(monkeypatch):
    monkeypatch.setattr(_leader, "SILENCE_S", 0)
    seen = Counter()

    async def main():
        async def answer(request):
            if str(request.url).startswith(leader.url):
                seen["leader"] += 1
                await silence()
            if request.url.path == "/livez":
                seen["livez"] += 1
                await until(lambda: seen["leader"] == CALLS_MAX)
            return httpx.Response(204, headers={"x-quorate-node": "2", "x-quorate-leader": "3"})

        client = mocked(answer, URLS[:2])
        leader = client._api.transport.nodes.preferred
        leader.leader_id = "1"
        monkeypatch.setattr(_leader, "PAUSE_MIN_S", WAIT_S)
        monkeypatch.setattr("quorate._nodes.backoff_s", lambda _: WAIT_S)
        await asyncio.gather(*(client.me() for _ in range(3 * CALLS_MAX)))
        assert seen == {"leader": CALLS_MAX, "livez": 1}

    asyncio.run(main())


def test_a_connection_serves_one_request_at_a_time_and_is_used_again():
    async def main():
        async with httpx.AsyncClient(transport=Connections(TLS), timeout=WAIT_S) as http:

            async def sockets():
                responses = await asyncio.gather(*(http.get(f"{URLS[0]}/livez") for _ in range(3)))
                return {response.extensions["network_stream"] for response in responses}

            first = await sockets()
            assert len(first) == 3
            assert await sockets() == first

    asyncio.run(main())
