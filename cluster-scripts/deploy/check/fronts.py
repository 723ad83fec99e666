"""Tests each of our proxy configurations for what apps need: streams, WebSockets, long polls, the caller's address, hooks,
backups, and that no write is sent twice or logged with its token. The nodes must be listening on the given ports.

    fronts.py FOLDER CERTIFICATE PORT PORT PORT
"""

import concurrent.futures
import contextlib
import http.server
import itertools
import json
import os
import pathlib
import subprocess
import sys
import threading
import time

import proxies
import web
from local_nodes import until

# Writes that are sent without an idempotency key. Locks are included because nginx has a separate location for them.
WRITES = [("POST", "/write"), ("PUT", "/write"), ("PUT", "/v1/locks/nightly"), ("PATCH", "/write"), ("DELETE", "/write")]
MATRIX_ROOM = "/_matrix/client/v3/rooms/%211%3Alocalhost"
# Matrix writes with a transaction id.
MATRIX_TRANSACTIONS = [
    ("PUT", f"{MATRIX_ROOM}/send/m.room.message/7"),
    ("PUT", "/_matrix/client/r0/rooms/!1:localhost/redact/$event/7"),
    ("PUT", "/_matrix/client/v3/sendToDevice/m.room.encrypted/7"),
]
# Matrix requests that only read or set a value, one for each further pattern. Caddy does not retry them.
MATRIX_REPEATABLE = [
    ("POST", f"{MATRIX_ROOM}/invite"),
    ("POST", "/_matrix/client/v3/keys/query"),
    ("POST", "/_matrix/client/unstable/org.matrix.simplified_msc3575/sync"),
]
# Other Matrix writes. The state key looks like the end of a path with a transaction id.
MATRIX_WRITES = [
    ("POST", f"{MATRIX_ROOM}/send/m.room.message"),
    ("PUT", f"{MATRIX_ROOM}/state/org.example/send/m.room.message/7"),
    ("DELETE", "/_matrix/client/v3/directory/room/%23tea%3Alocalhost"),
    ("POST", "/_matrix/media/v3/upload"),
]
MATRIX_TYPING = f"{MATRIX_ROOM}/typing/%40ada%3Alocalhost"
TOKEN = "secret-of-ada"
# The delay before sending a message, so that the long poll is already waiting.
LATER_S = 0.3


def stream(client, sender, room):
    """Returns how long an event takes to arrive. If the proxy buffers the stream, it never arrives."""
    answer = client.open("GET", f"/v1/rooms/{room}/stream?after=0")
    assert answer.status == 200, answer.status
    following = web.events(answer)
    began = time.monotonic()
    seq = sender.must("POST", f"/v1/rooms/{room}/messages", {"text": "to the stream"})["seq"]
    assert any(name == "message" and data["seq"] == seq for name, _, data in following)
    return time.monotonic() - began


def websocket(client, sender, room):
    socket = web.WebSocket(client, "/v1/ws")
    assert socket.receive()["type"] == "hello"
    socket.send({"id": "1", "type": "follow"})
    assert socket.receive()["type"] == "following"
    socket.send({"id": "2", "type": "send", "room": room, "text": "x" * 300})
    kinds = {socket.receive()["type"] for _ in range(2)}
    assert kinds == {"sent", "event"}, kinds


def long_poll(client, sender, room):
    """Returns how long an event takes to arrive."""
    position = client.must("GET", "/v1/overview")["position"]
    nothing = client.must("GET", f"/v1/sync?position={position}&wait_ms=1500")
    assert nothing["events"] == []
    later = threading.Timer(LATER_S, lambda: sender.must("POST", f"/v1/rooms/{room}/messages", {"text": "to the poll"}))
    later.start()
    began = time.monotonic()
    came = client.must("GET", f"/v1/sync?position={nothing['position']}&wait_ms=15000")
    took = time.monotonic() - began - LATER_S
    later.join()
    assert came["events"], came
    return took


def large_file(client):
    """Uploads and downloads a file that exceeds the size limit for other request bodies."""
    content = {"text": "x" * (5 << 20)}
    file = client.must("POST", "/v1/files", content)
    link = client.must("POST", f"/v1/files/{file['id']}/link")
    assert json.load(client.open("GET", link["url"])) == content


def incoming_hook(client, port, room):
    """Checks that the URL of a new incoming hook points to the proxy."""
    url = client.must("POST", f"/v1/rooms/{room}/incoming", {"name": "builds"})["url"]
    assert url.startswith(f"https://127.0.0.1:{port}/in/"), url


def commands(proxy, folder, nodes):
    """Runs the commands that need one particular node through the proxy. They require a CA-signed certificate."""
    folder.mkdir()

    def quorate(*words, **env):
        command = [os.environ["QUORATE_BIN"], *words]
        done = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{proxy.name}: {words}: {done.stderr}"

    quorate("cert", "1=127.0.0.1")
    certificate = folder / "all.pem"
    certificate.write_text("".join((folder / "certs" / name).read_text() for name in ("node-1.crt", "ca.crt", "node-1.key")))
    with proxy.run(folder / "proxy", certificate, nodes) as port:
        for words in (["backup", "create", "backups"], ["backup", "verify", "backups"], ["node", "snapshot"]):
            quorate(*words, QUORATE_ENDPOINTS=f"https://127.0.0.1:{port}", QUORATE_CA_FILE="certs/ca.crt")


def closed(client):
    assert client.ask("GET", "/metrics")[0] == 404, "the proxy exposes /metrics"


class Dying(http.server.BaseHTTPRequestHandler):
    """A fake node that reads a request and hangs up. It answers only the probes, /who, typing, and /leader (as a follower)."""

    protocol_version = "HTTP/1.1"

    def handle_request(self):
        length = int(self.headers.get("Content-Length", 0))
        is_whole = len(self.rfile.read(length)) == length
        if self.path in ("/readyz", "/livez", "/who", "/leader", MATRIX_TYPING):
            said = {name: self.headers.get_all(name) for name in ("X-Forwarded-For", "Forwarded")}
            text = json.dumps(said).encode()
            self.send_response(503 if self.path == "/leader" else 200)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)
            return
        if is_whole:
            self.server.taken.append((self.path, self.headers["Idempotency-Key"]))
        self.close_connection = True

    do_GET = do_POST = do_PUT = do_DELETE = do_PATCH = handle_request

    def log_message(self, *_):
        pass


class Node(http.server.ThreadingHTTPServer):
    # Ignore errors, because proxies may close the connections of their health checks abruptly.
    def handle_error(self, *_):
        pass


@contextlib.contextmanager
def dying_nodes():
    """Starts three fake nodes. Yields them, and the path and key of each request that they left unanswered."""
    servers, taken = [Node(("127.0.0.1", 0), Dying) for _ in range(3)], []
    for server in servers:
        server.taken = taken
        threading.Thread(target=server.serve_forever, daemon=True).start()
    yield servers, taken
    for server in servers:
        server.shutdown()
        server.server_close()


def address(port, certificate):
    """Checks that nodes receive the client's real address, and not one that the client claims."""
    client = web.Client(port, certificate, source="127.0.0.2")
    _, said = client.ask("GET", "/who", X_Forwarded_For="192.0.2.1", Forwarded="for=192.0.2.1")
    assert said == {"X-Forwarded-For": ["127.0.0.2"], "Forwarded": None}, said


def refusals(port, certificate):
    """Checks that a 503 does not mark a node as down. Any client can provoke one with a short time-out or /leader."""
    client = web.Client(port, certificate)
    for _ in range(6):
        statuses = [client.ask("GET", path)[0] for path in ("/leader", "/who")]
        assert statuses == [503, 200], f"healthy nodes were taken out of service: {statuses}"


def repetitions(proxy, times_sent):
    """Checks that a write that may have reached a node is retried only if it has an idempotency key."""
    for method, path in WRITES:
        count = times_sent(method, path)
        assert count == 1, f"{method} {path} was sent {count} times"
    assert times_sent("GET", "/read") > 1, "a read was not tried at another node"
    for method in proxy.repeats_with_key:
        assert times_sent(method, "/write", Idempotency_Key="7f3a") > 1, f"{method} with a key was not tried at another node"


def matrix_repetitions(proxy, times_sent):
    """Checks that a Matrix write that may have reached a node is retried only if that does no harm."""
    for method, path in MATRIX_WRITES:
        # These requests ignore the key.
        count = times_sent(method, f"{path}?access_token={TOKEN}", Idempotency_Key="7f3a")
        assert count == 1, f"{proxy.name}: {method} {path} was sent {count} times"
    for requests, is_repeated in (
        (MATRIX_TRANSACTIONS, proxy.repeats_body),
        (MATRIX_REPEATABLE, proxy.repeats_matrix_post),
    ):
        for method, path in requests:
            count = times_sent(method, f"{path}?access_token={TOKEN}")
            assert count > 1 if is_repeated else count == 1, f"{proxy.name}: {method} {path} was sent {count} times"


def refused_connection(port, certificate, server):
    """Checks that a Matrix write without a transaction id goes to another node if the first one does not listen."""
    server.shutdown()
    server.server_close()
    client = web.Client(port, certificate)
    statuses = [client.ask("PUT", MATRIX_TYPING, {"typing": True})[0] for _ in range(3)]
    assert statuses == [200] * 3, statuses


def with_dying_nodes(proxy, folder, certificate):
    with dying_nodes() as (servers, taken):
        nodes = [server.server_port for server in servers]
        with proxy.run(folder / f"{proxy.name}-dying", certificate, nodes) as port:
            address(port, certificate)
            refusals(port, certificate)
        runs = itertools.count()

        def times_sent(method, path, **headers):
            """Returns how often one request reaches a node. Uses a new proxy, as the last one marked some nodes as down."""
            taken.clear()
            is_logged = "access_token" in path
            log = folder / f"{proxy.name}-dying-{next(runs)}" / "log"
            with proxy.run(log.parent, certificate, nodes) as port:
                body = None if method == "GET" else {"text": "once"}
                status, _ = web.Client(port, certificate).ask(method, path, body, **headers)
                until(lambda: not is_logged or path.split("?")[0] in log.read_text(), f"{proxy.name} logs {path}", web.TIMEOUT_S)
            assert status in (502, 503, 504), f"{method}: {status}"
            assert TOKEN not in log.read_text(), f"{proxy.name} logged a secret:\n{log.read_text()}"
            keys = [key for own, key in taken if own == path]
            assert len(set(keys)) <= 1, f"{proxy.name} changed the key of a request: {keys}"
            return len(keys)

        repetitions(proxy, times_sent)
        matrix_repetitions(proxy, times_sent)
        assert times_sent("POST", f"/in/{TOKEN}") >= 1
        assert times_sent("GET", f"/v1/files/{'0' * 32}?link={TOKEN}") >= 1
        is_repeated = times_sent("POST", "/_matrix/client/v3/createRoom") > 1
        assert is_repeated == proxy.repeats_new_room, f"{proxy.name}: createRoom"
        assert not is_repeated or all(key for _, key in taken), f"{proxy.name} repeated createRoom without a key"
        if proxy.repeats_body:
            with proxy.run(folder / f"{proxy.name}-refused", certificate, nodes) as port:
                refused_connection(port, certificate, servers[1])


def with_nodes(proxy, folder, certificate, nodes):
    """Runs the checks that need real nodes. Returns how long an event takes in a stream and in a long poll."""
    room, reader = f"room-{proxy.name}", f"reader-{proxy.name}"
    root = web.Client(nodes[0])
    root.must("POST", "/v1/users", {"user": reader})
    root.must("POST", "/v1/rooms", {"room": room, "kind": "group", "members": [reader]})
    with proxy.run(folder / proxy.name, certificate, nodes) as port:
        took = [
            behaviour(web.Client(port, certificate, user=reader), web.Client(nodes[1]), room)
            for behaviour in (stream, long_poll, websocket)
        ]
        large_file(web.Client(port, certificate, user=reader))
        incoming_hook(web.Client(port, certificate), port, room)
        closed(web.Client(port, certificate))
    return took[:2]


def try_out(proxy, folder, certificate, nodes):
    streamed, polled = with_nodes(proxy, folder, certificate, nodes)
    commands(proxy, folder / f"{proxy.name}-commands", nodes)
    with_dying_nodes(proxy, folder, certificate)
    return (
        f"{proxy.name}: an event took {streamed * 1000:.0f} ms in a stream, {polled * 1000:.0f} ms in a long poll; "
        "WebSockets, files, addresses, hooks and backups work, and no write is sent twice"
    )


def main(folder, certificate, *nodes):
    nodes = [int(port) for port in nodes]
    # Test the proxies in parallel, because the checks spend most of their time waiting.
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for said in pool.map(lambda proxy: try_out(proxy, pathlib.Path(folder), certificate, nodes), proxies.ALL):
            print(said)


if __name__ == "__main__":
    main(*sys.argv[1:])
