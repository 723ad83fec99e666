"""Which listed nodes a client uses. The nodes are mocks that share one list."""

import asyncio

import httpx
import pytest
from quorate import AsyncQuorate, QuorateError, _following


class Mocks:
    def __init__(self, given, listed, **options):
        self.listed, self.dead, self.asked, self.got_token = listed, set(), [], set()
        http = httpx.AsyncClient(transport=httpx.MockTransport(self.answer))
        self.client = AsyncQuorate(given, token="secret", http=http, deadline_ms=200, **options)

    def answer(self, request):
        url = f"{request.url.scheme}://{request.url.host}"
        if "authorization" in request.headers:
            self.got_token.add(url)
        else:
            self.asked.append(url)
        if url in self.dead:
            raise httpx.ConnectError("the node is dead")
        tag, nodes = " ".join(self.listed), [{"url": url} for url in self.listed]
        body = {"cluster_id": "other" if "foreign" in url else "ours", "tag": tag, "current": True, "nodes": nodes}
        return httpx.Response(200, headers={"x-quorate-node-list": tag}, json=body)

    async def call(self):
        await self.client.request("GET", "/v1/something")

    async def until(self, condition):
        async with asyncio.timeout(30):
            while not condition():  # noqa: ASYNC110
                await asyncio.sleep(0.001)

    async def until_uses(self, *urls):
        nodes = self.client._api.transport.nodes
        await self.until(lambda: {node.url for node in nodes.all} == set(urls))

    async def fail_over(self, url):
        self.dead, self.got_token = {url}, set()
        with pytest.raises(QuorateError):
            await self.call()


@pytest.fixture
def run(monkeypatch):
    monkeypatch.setattr(_following, "PAUSE_S", 0.001)
    monkeypatch.setattr(_following, "QUIET_S", 0.01)

    def run(scenario, *arguments, **options):
        async def main():
            mocks = Mocks(*arguments, **options)
            async with mocks.client:
                await mocks.call()
                await scenario(mocks)
            assert asyncio.all_tasks() == {asyncio.current_task()}

        asyncio.run(main())

    return run


def test_a_quiet_client_follows_and_keeps_its_token_from_others(run):
    async def scenario(mocks):
        await mocks.until_uses("https://a", "https://b")
        mocks.listed.pop(0)
        await mocks.until_uses("https://b")
        assert "http://plain" not in mocks.asked
        # Only a node that answers again gets the token again.
        mocks.dead, mocks.got_token = {"https://a", "https://b"}, set()
        with pytest.raises(QuorateError):
            await mocks.call()
        assert mocks.got_token == {"https://b"}

    run(scenario, "https://a", ["https://a:443", "https://b", "https://foreign", "http://plain"])


def test_a_client_stays_with_a_proxy(run):
    async def scenario(mocks):
        await mocks.until(lambda: mocks.asked)
        await mocks.fail_over("http://proxy")
        assert (mocks.got_token, mocks.asked) == ({"http://proxy"}, ["http://proxy"])

    run(scenario, "http://proxy", ["http://a", "http://b"])


def test_following_can_be_turned_off(run):
    async def scenario(mocks):
        await mocks.fail_over("http://a")
        assert (mocks.got_token, mocks.asked) == ({"http://a"}, [])

    run(scenario, "http://a", ["http://a", "http://b"], follow_cluster=False)
