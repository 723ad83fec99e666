"""Which node gets a client's writes. The nodes are mocks, and the client starts with the first."""

import asyncio
from itertools import cycle

import httpx
import pytest
from quorate import AsyncQuorate, Quorate, QuorateError, _nodes

from support import Clock


class Mocks:
    def __init__(self, hosts):
        # The ids with which each host answers, in turn.
        self.ids = {"a": cycle("1"), "b": cycle("2"), "c": cycle("3"), "balancer": cycle("13")}
        self.leader, self.dead, self.silent = "3", set(), set()
        self.calls, self.probes = [], []
        http = httpx.AsyncClient(transport=httpx.MockTransport(self.answer))
        self.client = AsyncQuorate([f"http://{host}" for host in hosts], token="secret", http=http)
        self.nodes = self.client._api.transport.nodes

    async def answer(self, request):
        host, is_probe = request.url.host, request.url.path == "/livez"
        (self.probes if is_probe else self.calls).append(host)
        if host in self.dead:
            raise httpx.ConnectError("the node is dead")
        if host in self.silent:
            await asyncio.Event().wait()
        headers = {"x-quorate-node": next(self.ids[host]), "x-quorate-leader": self.leader}
        return httpx.Response(404 if "missing" in request.url.path else 200, headers=headers, json={"url": "/file"})

    async def hosts_of(self, method, path="/v1/rooms"):
        """Returns the hosts that a call has tried."""
        self.calls = []
        await self.client.request(method, path)
        # The mocks answer probes within a few turns of the loop.
        for _ in range(20):
            await asyncio.sleep(0)
        return self.calls


@pytest.fixture
def clock(monkeypatch):
    clock = Clock()
    monkeypatch.setattr(_nodes, "monotonic", clock)
    monkeypatch.setattr("quorate._transport.monotonic", clock)
    return clock


@pytest.fixture
def run(monkeypatch):
    def run(scenario, hosts="abc"):
        async def main():
            mocks = Mocks(hosts)
            async with mocks.client:
                await scenario(mocks)
            assert asyncio.all_tasks() == {asyncio.current_task()}

        monkeypatch.setattr("random.shuffle", lambda nodes: nodes.sort(key=lambda node: hosts.index(node.url[7:])))
        asyncio.run(main())

    return run


def test_writes_follow_the_leader_and_other_requests_stay(run):
    async def scenario(mocks):
        assert (await mocks.hosts_of("GET"), mocks.probes) == (["a"], [])
        assert [await mocks.hosts_of("POST") for _ in range(2)] == [["a"], ["c"]]
        assert mocks.client.node == "http://c"
        with pytest.raises(QuorateError):
            await mocks.hosts_of("POST", "/v1/missing")
        assert await mocks.hosts_of("GET") == ["a"]
        assert await mocks.hosts_of("POST", "/v1/users/ada/keys") == ["a"]
        assert await mocks.client.files.link("f") == "http://a/file"
        mocks.leader = "2"
        assert [await mocks.hosts_of("POST") for _ in range(2)] == [["c"], ["b"]]
        assert mocks.probes == ["b", "c"]

    run(scenario)


def test_a_leader_that_has_failed_gets_no_write_until_it_answers_a_later_search(run, clock):
    async def scenario(mocks):
        await mocks.hosts_of("POST")
        mocks.dead = {"c"}
        assert await mocks.hosts_of("POST") == ["c", "a"]
        clock.ahead_s += 2 * _nodes.PAUSE_MAX_S
        mocks.dead = set()
        assert [await mocks.hosts_of("POST") for _ in range(2)] == [["a"], ["a"]]
        clock.ahead_s += _nodes.SEARCH_INTERVAL_S
        assert [await mocks.hosts_of("POST") for _ in range(2)] == [["a"], ["c"]]

    run(scenario)


def test_a_leader_that_was_never_reached_delays_no_write_and_no_close(run):
    async def scenario(mocks):
        mocks.silent = {"c"}
        assert [await mocks.hosts_of("POST") for _ in range(3)] == [["a"]] * 3
        assert mocks.probes == ["b", "c"]

    run(scenario)


@pytest.mark.parametrize("hosts", [["a"], ["balancer", "c"]])
def test_a_client_stays_with_its_only_url_or_a_balancer(run, hosts):
    async def scenario(mocks):
        for method in ("GET", "GET", "POST", "POST", "POST"):
            assert await mocks.hosts_of(method) == hosts[:1]
        assert mocks.probes == []

    run(scenario, hosts)


@pytest.mark.parametrize("has_changed", [False, True])
def test_the_first_write_to_a_leader_leaves_it_once_it_is_silent_and_replaced(run, has_changed):
    async def scenario(mocks):
        await mocks.hosts_of("POST")
        if has_changed:
            mocks.leader = "2"
            await mocks.hosts_of("GET")
        silent, mocks.leader = ("b", "3") if has_changed else ("c", "2")
        mocks.silent = {silent}
        # An attempt without a watch takes 5 s.
        async with asyncio.timeout(3):
            assert await mocks.hosts_of("POST") == [silent, "a"]

    run(scenario)


@pytest.mark.parametrize(
    ("route", "host"),
    [
        ("POST /v1/cluster/skip", "a"),
        ("POST /v1/cluster/snapshot", "a"),
        ("POST /v1/cluster/nodes/2/refill", "a"),
        ("POST /v1/files/f/link", "a"),
        ("POST /v1/invite-links/preview", "a"),
        ("POST /v1/mail/test", "a"),
        ("POST /v1/me/confirmation/begin", "a"),
        ("POST /v1/me/passkeys/begin", "a"),
        ("POST /v1/me/totp/begin", "a"),
        ("PUT /v1/presence", "a"),
        ("POST /v1/push/apps/app/test", "a"),
        ("POST /v1/rooms/r/messages/1/append", "a"),
        ("POST /v1/rooms/r/signals", "a"),
        ("PUT /v1/rooms/r/typing", "a"),
        ("POST /v1/sessions/passkey/begin", "a"),
        ("HEAD /v1/files/f", "a"),
        ("POST /v1/rooms/r/messages/1/stop", "c"),
        ("PUT /v1/records/r/typing", "c"),
    ],
)
def test_only_requests_that_write_to_the_log_go_to_the_leader(run, route, host):
    async def scenario(mocks):
        await mocks.hosts_of("POST")
        assert await mocks.hosts_of(*route.split()) == [host]

    run(scenario)


def test_close_does_not_cancel_a_search_that_has_just_begun(run):
    async def scenario(mocks):
        await mocks.client.request("POST", "/v1/rooms")
        await mocks.client.close()
        assert sorted(mocks.probes) == ["b", "c"]

    run(scenario)


def test_a_blocking_client_lets_its_search_end_too():
    answered = []

    async def answer(request):
        if request.url.path == "/livez":
            await asyncio.sleep(0.005)
            answered.append(request.url.host)
        return httpx.Response(200, headers={"x-quorate-node": "1", "x-quorate-leader": "3"}, json={})

    with Quorate(["http://a", "http://b"], http=httpx.AsyncClient(transport=httpx.MockTransport(answer))) as client:
        client.request("POST", "/v1/rooms")
    assert len(answered) == 1
