"""A proxy that gives each request to the next node, so that no two syncs of a client rely on one node."""

import itertools
import threading
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx

from people import ThreadLocalTransport

from local_nodes import WAIT_S
from support import TLS, URLS

# Each request has a new connection, so that a dead node refuses it.
LIMITS = httpx.Limits(max_connections=None, max_keepalive_connections=0)
HTTP = httpx.Client(transport=ThreadLocalTransport(verify=TLS, limits=LIMITS), timeout=2 * WAIT_S, trust_env=False)


class Handler(BaseHTTPRequestHandler):
    def forward(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        headers = {name: self.headers[name] for name in ("authorization", "content-type") if name in self.headers}
        response, first = httpx.Response(502), next(self.server.turns)
        for node in range(first, first + len(URLS)):
            try:
                response = HTTP.request(self.command, URLS[node % len(URLS)] + self.path, content=body, headers=headers)
            except httpx.ConnectError:
                continue
            except httpx.TransportError as error:
                # The node has died with the request. The client decides whether to repeat it.
                response = httpx.Response(502, text=repr(error))
                break
            self.server.answers.append(response)
            self.server.before_answer(response)
            break
        # The SDK abandons a sync when it wants other rooms.
        with suppress(ConnectionError):
            self.send_response(response.status_code)
            self.send_header("content-type", response.headers.get("content-type", "text/plain"))
            self.send_header("content-length", str(len(response.content)))
            self.end_headers()
            self.wfile.write(response.content)

    do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = forward

    def log_message(self, *_):
        pass


class Balancer(ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.url, self.turns, self.answers = f"http://127.0.0.1:{self.server_port}", itertools.count(), []
        self.before_answer = lambda _response: None


@contextmanager
def balancer():
    with Balancer() as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()
