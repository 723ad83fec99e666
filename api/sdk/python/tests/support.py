"""Controls the nodes that checks/python-client has started, and the network between them and a client."""

import os
import ssl
import subprocess
import time
import uuid
from pathlib import Path

import httpx
import pytest
from quorate._http.connections import Connections

from local_nodes import WAIT_S, until

REPOSITORY = Path(__file__).resolve().parents[4]
ROOT_TOKEN = os.environ["QUORATE_ROOT_TOKEN"]
URLS = [f"http://127.0.0.1:{int(os.environ['TEST_CLIENT_PORT']) + node}" for node in (1, 2, 3)]
# The shared nodes have no TLS, so this trusts nobody.
TLS = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
# Marks repetitions, further killed leaders, and waits for long time-outs. `make test-long` runs them.
long = pytest.mark.skipif(not os.environ.get("QUORATE_TEST_LONG"), reason="it runs with QUORATE_TEST_LONG=1")


def unique(prefix):
    return f"{prefix}-{uuid.uuid4().hex[:8]}"


class Cluster:
    """Nodes are named by their URLs."""

    def __init__(self):
        self._killed, self._paused = set(), set()

    def leader(self):
        return URLS[int(self._run("leader")) - 1]

    def follower(self):
        leader = self.leader()
        return next(url for url in URLS if url != leader)

    def kill(self, url):
        self._killed.add(url)
        self._run("kill", url)

    def pause(self, url):
        self._paused.add(url)
        self._run("pause", url)

    def repair(self):
        if self._paused:
            self._run("resume", *self._paused)
        if self._killed:
            self._run("restart", *self._killed)
        for url in self._paused | self._killed:
            until(lambda url=url: httpx.get(f"{url}/readyz", timeout=WAIT_S).is_success)
        self._killed, self._paused = set(), set()

    def _run(self, command, *urls):
        arguments = [REPOSITORY / "cluster-scripts/cluster", command, *(str(URLS.index(url) + 1) for url in urls)]
        return subprocess.run(arguments, check=True, stdout=subprocess.PIPE, text=True).stdout


class Network(Connections):
    """Passes requests to the real nodes, records the answers, and loses those that a test chooses."""

    def __init__(self):
        super().__init__(TLS)
        self.reachable = URLS
        self.exchanges = []
        # The next successful answer from a path with this ending is lost.
        self.lose = None
        # The error with which answers are lost and broken off.
        self.error = httpx.ReadError
        # The next response breaks off after its first chunk.
        self.truncate = False
        # The ending of a path, and the fields to replace in its next successful answer.
        self.rewrite = None

    def answers(self, ending):
        return [response for request, response in list(self.exchanges) if request.url.path.endswith(ending)]

    def route(self, client, url):
        """Makes the client use this node, until the node fails."""
        self.reachable = [url]
        client.me()
        self.reachable = URLS

    def route_to_leader(self, client, cluster):
        """Makes the client use a node whose last answer said that it leads."""

        def is_leader():
            self.route(client, cluster.leader())
            headers = self.answers("/me")[-1].headers
            return headers["x-quorate-node"] == headers.get("x-quorate-leader")

        until(is_leader)

    async def handle_async_request(self, request):
        if not str(request.url).startswith(tuple(self.reachable)):
            raise httpx.ConnectError("the test has cut off this node")
        response = await super().handle_async_request(request)
        if request.url.path in ("/livez", "/v1/nodes"):
            return response
        self.exchanges.append((request, response))
        if self.lose and request.url.path.endswith(self.lose) and response.is_success:
            self.lose = None
            await response.aclose()
            raise self.error("the test has lost this answer")
        if self.rewrite and request.url.path.endswith(self.rewrite[0]) and response.is_success:
            await response.aread()
            response, self.rewrite = httpx.Response(200, json=response.json() | self.rewrite[1]), None
        if self.truncate:
            self.truncate, response.stream = False, Truncated(response.stream, self.error)
        return response


class Truncated(httpx.AsyncByteStream):
    def __init__(self, stream, error):
        self._stream, self._error = stream, error

    async def __aiter__(self):
        async for chunk in self._stream:
            yield chunk
            raise self._error("the test has broken this answer")

    async def aclose(self):
        await self._stream.aclose()


class Clock:
    """A monotonic clock that a test can advance, so that no test depends on a short time limit."""

    def __init__(self):
        self.ahead_s = 0

    def __call__(self):
        return time.monotonic() + self.ahead_s
