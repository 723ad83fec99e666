"""A connection pool whose work for a request does not grow with the number of connections.

The pool of httpx visits every connection several times for each request, and offers the same idle connection to all
waiting requests. So each connection here has an httpx pool of its own.
"""

import ssl
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from os import PathLike
from typing import Any, cast
from urllib.parse import urlsplit
from urllib.request import getproxies, proxy_bypass

import httpx

# The idle connections to one node. A further one is closed after its request.
IDLE_MAX = 32
# httpx passes on a TLS error that occurs after the handshake.
NETWORK_ERRORS = (httpx.RequestError, ssl.SSLError)


def default_http(urls: Iterable[str], ca_file: str | PathLike[str] | None) -> httpx.AsyncClient:
    urls = list(urls)
    if ca_file is not None:
        tls = ssl.create_default_context(cafile=ca_file)
    elif any(url.startswith("https:") for url in urls):
        tls = httpx.create_ssl_context()
    else:
        # Loading the authorities takes far longer than a request.
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    # With a transport of ours, httpx ignores the proxies of the environment.
    if any(map(_needs_proxy, urls)):
        limits = httpx.Limits(max_connections=None, max_keepalive_connections=2 * IDLE_MAX)
        return httpx.AsyncClient(verify=tls, limits=limits)
    return httpx.AsyncClient(transport=Connections(tls))


def _needs_proxy(url: str) -> bool:
    parts = urlsplit(url)
    # httpx would send requests for this machine to the proxy too, with their tokens.
    with suppress(ValueError):
        if parts.hostname == "localhost" or ip_address(parts.hostname or "").is_loopback:
            return False
    return bool(getproxies().keys() & {parts.scheme, "all"}) and not proxy_bypass(parts.netloc)


class Connections(httpx.AsyncBaseTransport):
    """Never makes a request wait. `InFlight` limits the requests in flight."""

    def __init__(self, tls: ssl.SSLContext) -> None:
        self._tls = tls
        self._open: set[httpx.AsyncHTTPTransport] = set()
        self._idle: defaultdict[tuple[str, bytes], list[httpx.AsyncHTTPTransport]] = defaultdict(list)

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        idle = self._idle[request.url.scheme, request.url.netloc]
        connection = idle.pop() if idle else httpx.AsyncHTTPTransport(verify=self._tls)
        self._open.add(connection)
        sockets = []

        async def trace(event: str, info: dict[str, Any]) -> None:
            if event == "connection.connect_tcp.complete":
                sockets.append(info["return_value"])

        # httpx does not close its socket if it is cancelled during the TLS handshake.
        if request.url.scheme == "https":
            request.extensions["trace"] = trace
        try:
            response = await connection.handle_async_request(request)
        except BaseException:
            await self._close(connection)
            for socket in sockets:
                await socket.aclose()
            raise
        body = cast(httpx.AsyncByteStream, response.stream)
        response.stream = _Body(body, partial(self._release, connection, idle))
        return response

    async def aclose(self) -> None:
        self._idle.clear()
        for connection in list(self._open):
            await self._close(connection)

    async def _release(self, connection: httpx.AsyncHTTPTransport, idle: list[httpx.AsyncHTTPTransport]) -> None:
        if len(idle) < IDLE_MAX:
            idle.append(connection)
        else:
            await self._close(connection)

    async def _close(self, connection: httpx.AsyncHTTPTransport) -> None:
        self._open.discard(connection)
        await connection.aclose()


class _Body(httpx.AsyncByteStream):
    def __init__(self, stream: httpx.AsyncByteStream, release: Callable[[], Awaitable[None]]) -> None:
        self._stream, self._release = stream, release

    def __aiter__(self) -> AsyncIterator[bytes]:
        return aiter(self._stream)

    async def aclose(self) -> None:
        try:
            await self._stream.aclose()
        finally:
            await self._release()
