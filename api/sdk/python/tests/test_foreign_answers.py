"""Answers that are not from a node, and answers of a node whose headers a proxy has removed."""

import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import httpx
import pytest
from quorate import Quorate, QuorateError

from support import URLS, Network, unique

PAGE = (200, {"content-type": "text/html"}, b"<title>Maintenance</title>")
JSON = {"content-type": "application/json"}


@pytest.fixture(scope="module")
def server():
    """Gives `server.answer` to every request."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            self.rfile.read(int(self.headers.get("content-length", 0)))
            status, headers, body = server.answer
            self.send_response(status)
            for name, value in {**headers, "content-length": len(body)}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        do_POST = do_DELETE = do_GET

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        yield server
        server.shutdown()


@pytest.mark.parametrize(
    "answer",
    [
        PAGE,
        (200, {"content-type": "text/html", "x-quorate-node": "1"}, b"<title>Blocked</title>"),
        (200, JSON, b'{"status": "ok"}'),
        (200, JSON, b"{"),
        (202, {}, b""),
    ],
)
def test_every_kind_of_call_goes_on_to_a_node(server, answer, new_key, monkeypatch):
    server.answer = answer
    # A node that has failed stays out of use until the test chooses it again.
    monkeypatch.setattr("quorate._nodes.backoff_s", lambda _: 3600)
    with Quorate([server.url, URLS[0]], token=new_key()) as client:
        nodes, room = client._inner._api.transport.nodes, client.room(unique("room"))
        (foreign,) = [node for node in nodes.all if node.url == server.url]

        def begun_at_the_server(call, *arguments):
            nodes.succeeded(foreign)
            # A write would go straight to a known leader.
            nodes._named_leader_id = None
            result = call(*arguments)
            assert (foreign.failures, client.node) == (1, URLS[0])
            return result

        room.create()
        assert begun_at_the_server(room.send, "tea")["seq"] == 1
        assert begun_at_the_server(room.message, 1)["text"] == "tea"
        assert begun_at_the_server(next, client.feed(client.position()))["position"]
        file = begun_at_the_server(client.files.upload, b"menu")
        assert begun_at_the_server(b"".join, client.files.download(file["id"])) == b"menu"
        begun_at_the_server(room.delete)


@pytest.mark.parametrize("answer", [PAGE, (204, {}, b""), (304, {}, b"")])
def test_a_write_without_a_node_raises_with_an_unknown_outcome(server, answer):
    server.answer = answer
    # The client does not repeat this request, so the test need not wait for a deadline.
    with Quorate(server.url) as client, pytest.raises(QuorateError, match="not from a node") as raised:
        client.request("POST", "/v1/users/ada/keys", {"name": "bot"})
    assert (raised.value.code, raised.value.outcome) == ("unreachable", "unknown")


def test_the_error_of_another_server_is_not_a_missing_record(server):
    server.answer = (404, JSON, b'{"code": "not_found", "message": "no such service"}')
    with Quorate(server.url) as client, pytest.raises(QuorateError, match="HTTP status 404"):
        client.records("stock").get("tea")


def test_the_refusal_of_a_proxy_leaves_the_outcome_of_an_earlier_attempt_unknown():
    answers = [httpx.Response(403, html="Blocked"), httpx.Response(504, html="Timed out")]
    http = httpx.AsyncClient(transport=httpx.MockTransport(lambda _: answers.pop()))
    with Quorate(URLS[0], http=http) as client, pytest.raises(QuorateError, match="403") as raised:
        client.room("tea").send("perhaps stored")
    assert raised.value.outcome == "unknown"


def test_a_proxy_may_remove_the_headers_of_nodes(connect, new_key):
    class Stripping(Network):
        async def handle_async_request(self, request):
            response = await super().handle_async_request(request)
            response.headers = httpx.Headers({k: v for k, v in response.headers.items() if not k.startswith("x-")})
            return response

    client = connect(new_key(), Stripping())
    room = client.room(unique("room"))
    room.create()
    assert room.stream(["tea"])["text"] == "tea"
    assert next(client.feed())["position"]
    assert b"".join(client.files.download(client.files.upload(b"<html>")["id"])) == b"<html>"
    assert client.request("GET", "/docs")
    room.delete()
