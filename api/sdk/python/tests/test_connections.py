"""The client's own connections: TLS, proxies, event loops and the limit of feeds."""

import asyncio
import os
import socket
from contextlib import suppress

import httpx
import pytest
from quorate import AsyncQuorate, Quorate, QuorateError, _feed
from quorate._http.connections import default_http

from local_nodes import WAIT_S, until
from own_node import jwt_of, running_node
from support import ROOT_TOKEN, URLS


@pytest.fixture
def tls_node(tmp_path):
    """The URL of a node with TLS and an issuer of JWTs. Its certificate authority is in `tmp_path`."""
    with running_node(tmp_path, "127.0.0.1") as url:
        yield url


def test_a_user_signs_in_with_a_jwt_over_tls(tls_node, tmp_path):
    with Quorate(tls_node, ca_file=tmp_path / "ca.crt", deadline_ms=WAIT_S * 1000) as client:
        client.sign_in_with_jwt(jwt_of("ann", preferred_username="ann"))
        assert client.me()["user"] == "ann"
        room, feed = client.room("tea"), client.feed(client.position())
        room.create()
        room.stream(["Green ", "tea"])
        assert next(one for one in feed if one["data"].get("streaming") is False)["data"]["text"] == "Green tea"
        content = os.urandom(600_000)
        assert b"".join(client.files.download(client.files.upload(content)["id"])) == content

    async def is_refused():
        async with default_http([tls_node], None) as http:
            with pytest.raises(httpx.ConnectError, match="CERTIFICATE_VERIFY_FAILED"):
                await http.get(f"{tls_node}/livez", timeout=WAIT_S)

    asyncio.run(is_refused())

    # An untrusted certificate ends a call after one attempt, unless another node is left.
    with Quorate(tls_node) as client:
        with pytest.raises(QuorateError, match="set ca_file") as raised:
            client.room("tea").send("lost")
        assert (raised.value.code, raised.value.outcome) == ("unreachable", "not_applied")
        assert client._inner._api.transport.nodes.all[0].failures == 1
    with Quorate([tls_node, URLS[0]], token=ROOT_TOKEN) as client:
        nodes = client._inner._api.transport.nodes
        nodes.succeeded(next(node for node in nodes.all if node.url == tls_node))
        assert client.request("GET", "/v1/cluster")


def test_a_cancelled_handshake_closes_its_socket():
    async def main(server):
        async with AsyncQuorate(f"https://127.0.0.1:{server.getsockname()[1]}") as client:
            call = asyncio.create_task(client.me())
            connection, _ = await asyncio.to_thread(server.accept)
            with connection:
                connection.settimeout(WAIT_S)
                assert await asyncio.to_thread(connection.recv, 4096)
                call.cancel()
                while await asyncio.to_thread(connection.recv, 4096):
                    pass

    with socket.create_server(("127.0.0.1", 0)) as server:
        server.settimeout(WAIT_S)
        asyncio.run(main(server))


def test_a_proxy_is_used_only_for_nodes_that_need_it(monkeypatch):
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        proxy.settimeout(WAIT_S)
        monkeypatch.setenv("http_proxy", f"http://127.0.0.1:{proxy.getsockname()[1]}")
        monkeypatch.setenv("no_proxy", "")
        with Quorate(URLS, token=ROOT_TOKEN) as client:
            assert client.request("GET", "/v1/cluster")

        async def main():
            async with AsyncQuorate("http://chat.invalid") as client:
                call = asyncio.create_task(client.me())
                connection, _ = await asyncio.to_thread(proxy.accept)
                with connection:
                    assert b"GET http://chat.invalid/v1/me " in await asyncio.to_thread(connection.recv, 4096)
                    call.cancel()
                    await asyncio.wait([call])

        asyncio.run(main())

    # httpx cannot even create a client for this proxy, because that needs another package.
    monkeypatch.setenv("all_proxy", "socks5://127.0.0.1:1")
    monkeypatch.setenv("no_proxy", "chat.invalid")
    Quorate("http://chat.invalid").close()


def test_a_second_event_loop_is_refused():
    client = AsyncQuorate(URLS, http=httpx.AsyncClient(transport=httpx.MockTransport(lambda _: httpx.Response(204))))
    asyncio.run(client.me())
    with pytest.raises(RuntimeError, match="another event loop"):
        asyncio.run(client.me())


def test_open_feeds_are_limited_and_a_closed_one_frees_its_place(ada, room, monkeypatch):
    monkeypatch.setattr(_feed, "FEEDS_MAX", 2)
    position = ada.position()
    room.send("tea")
    feed, changes = ada.feed(position), ada.changes(position)
    assert next(feed) and next(changes)
    with pytest.raises(RuntimeError, match="2 open feeds"):
        next(ada.feed(position))
    feed.close()

    def opens():
        with suppress(RuntimeError):
            return next(ada.feed(position))

    until(opens)
