"""A load balancer that sends each request to the next node. Tests can change a request, and disturb its answer."""

import itertools
import threading
from contextlib import closing, suppress
from http.client import HTTPConnection, HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from local_nodes import HOST, WAIT_S


class Balancer(ThreadingHTTPServer):
    def __init__(self):
        super().__init__((HOST, 0), Forwarder)
        self.url, self.turns = f"http://{HOST}:{self.server_port}", itertools.count()
        self.nodes, self.added_headers, self.replacements = [], {}, {}
        # Runs between a request and its answer. If it returns true, the answer is lost.
        self.meanwhile = lambda _connection: False
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Forwarder(BaseHTTPRequestHandler):
    def forward(self):
        balancer, body = self.server, self.rfile.read(int(self.headers.get("content-length", 0)))
        for old, new in balancer.replacements.items():
            body = body.replace(old, new)
        headers = {name.lower(): value for name, value in self.headers.items()} | balancer.added_headers
        headers.pop("content-length", None)
        node = balancer.nodes[next(balancer.turns) % len(balancer.nodes)]
        with closing(HTTPConnection(node.host, node.port, timeout=WAIT_S)) as connection:
            connection.request(self.command, self.path, body, headers)
            if b'"tools/call"' in body and balancer.meanwhile(connection):
                self.send_error(502)
                return
            response = connection.getresponse()
            self.send_response_only(response.status)
            for name, value in response.getheaders():
                if name != "transfer-encoding":
                    self.send_header(name, value)
            self.end_headers()
            # The page's streams end with the browser or with their node.
            with suppress(OSError, HTTPException):
                while part := response.read1():
                    self.wfile.write(part)

    do_GET = do_POST = do_PUT = do_DELETE = forward
