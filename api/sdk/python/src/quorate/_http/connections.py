"""A connection pool whose work for a request does not grow with the number of connections.

The pool of httpx visits every connection several times for each request, and offers the same idle connection to all
waiting requests. So each connection here has an httpx pool of its own.
"""

from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import cast
from urllib.request import getproxies

import httpx

# The idle connections to one node. A further one is closed after its request.
IDLE_MAX = 32


def default_http() -> httpx.AsyncClient:
    # With a transport of ours, httpx would ignore the proxies of the environment.
    if getproxies().keys() & {"http", "https", "all"}:
        return httpx.AsyncClient(limits=httpx.Limits(max_connections=None, max_keepalive_connections=2 * IDLE_MAX))
    return httpx.AsyncClient(transport=Connections())


class Connections(httpx.AsyncBaseTransport):
    """Never makes a request wait. `InFlight` limits the requests in flight."""

    def __init__(self) -> None:
        self._tls = httpx.create_ssl_context()
        self._open: set[httpx.AsyncHTTPTransport] = set()
        self._idle: defaultdict[tuple[str, bytes], list[httpx.AsyncHTTPTransport]] = defaultdict(list)

    async def handle_async_request(self, request: httpx.Request) -> httpx.Response:
        idle = self._idle[request.url.scheme, request.url.netloc]
        connection = idle.pop() if idle else httpx.AsyncHTTPTransport(verify=self._tls)
        self._open.add(connection)
        try:
            response = await connection.handle_async_request(request)
        except BaseException:
            await self._close(connection)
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
