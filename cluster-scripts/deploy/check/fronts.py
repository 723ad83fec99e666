"""What apps need of a proxy in front of the nodes, tried with each of ours: streams, WebSockets, long polls, the
caller's address, hooks, backups, and that no write is sent twice. Nodes listen on the ports that are given.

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

# What is sent without a key. nginx has a place of its own for locks.
WRITES = [("POST", "/write"), ("PUT", "/write"), ("PUT", "/v1/locks/nightly"), ("PATCH", "/write"), ("DELETE", "/write")]
# A long poll has begun by then.
LATER_S = 0.3


def stream(client, sender, room):
    """How long an event takes. One that waits for a buffer never comes."""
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
    """How long an event takes."""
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
    """Larger than any other body may be."""
    content = {"text": "x" * (5 << 20)}
    file = client.must("POST", "/v1/files", content)
    link = client.must("POST", f"/v1/files/{file['id']}/link")
    assert json.load(client.open("GET", link["url"])) == content


def incoming_hook(client, port, room):
    """Its URL leads through the proxy."""
    url = client.must("POST", f"/v1/rooms/{room}/incoming", {"name": "builds"})["url"]
    assert url.startswith(f"https://127.0.0.1:{port}/in/"), url


def commands(proxy, folder, nodes):
    """Those that need one particular node. They know only the proxy's address, and need a certificate of an authority."""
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
    assert client.ask("GET", "/metrics")[0] == 404, "everybody may read the metrics"


class Dying(http.server.BaseHTTPRequestHandler):
    """Takes each request, and dies of it. Only probes and the question who asks are answered, and /leader as by a follower."""

    protocol_version = "HTTP/1.1"

    def handle_request(self):
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path in ("/readyz", "/livez", "/who", "/leader"):
            said = {name: self.headers.get_all(name) for name in ("X-Forwarded-For", "Forwarded")}
            text = json.dumps(said).encode()
            self.send_response(503 if self.path == "/leader" else 200)
            self.send_header("Content-Length", str(len(text)))
            self.end_headers()
            self.wfile.write(text)
            return
        self.server.taken.append(self.path)
        self.close_connection = True

    do_GET = do_POST = do_PUT = do_DELETE = do_PATCH = handle_request

    def log_message(self, *_):
        pass


class Node(http.server.ThreadingHTTPServer):
    # Proxies end their probes as they like.
    def handle_error(self, *_):
        pass


@contextlib.contextmanager
def dying_nodes():
    """Their ports, and a list of the requests of which they died."""
    servers, taken = [Node(("127.0.0.1", 0), Dying) for _ in range(3)], []
    for server in servers:
        server.taken = taken
        threading.Thread(target=server.serve_forever, daemon=True).start()
    yield [server.server_port for server in servers], taken
    for server in servers:
        server.shutdown()
        server.server_close()


def address(port, certificate):
    """Nodes hear where a client is, and nothing that it says of that itself."""
    client = web.Client(port, certificate, source="127.0.0.2")
    _, said = client.ask("GET", "/who", X_Forwarded_For="192.0.2.1", Forwarded="for=192.0.2.1")
    assert said == {"X-Forwarded-For": ["127.0.0.2"], "Forwarded": None}, said


def refusals(port, certificate):
    """Nodes that answer 503 are not taken for dead: anybody can ask for that, with a short time-out or the path /leader."""
    client = web.Client(port, certificate)
    for _ in range(6):
        statuses = [client.ask("GET", path)[0] for path in ("/leader", "/who")]
        assert statuses == [503, 200], f"healthy nodes were taken out of service: {statuses}"


def repetitions(proxy, times_sent):
    """No write that may have arrived is sent again, unless the node would recognise it."""
    for method, path in WRITES:
        count = times_sent(method, path)
        assert count == 1, f"{method} {path} was sent {count} times"
    assert times_sent("GET", "/read") > 1, "a read was not tried at another node"
    for method in proxy.repeats_with_key:
        assert times_sent(method, "/write", Idempotency_Key="7f3a") > 1, f"{method} with a key was not tried at another node"


def with_dying_nodes(proxy, folder, certificate):
    with dying_nodes() as (nodes, taken):
        with proxy.run(folder / f"{proxy.name}-dying", certificate, nodes) as port:
            address(port, certificate)
            refusals(port, certificate)
        runs = itertools.count()

        def times_sent(method, path, **headers):
            """How often one request reaches a node. The proxy is new each time: the last one takes some nodes for dead."""
            taken.clear()
            with proxy.run(folder / f"{proxy.name}-dying-{next(runs)}", certificate, nodes) as port:
                body = None if method == "GET" else {"text": "once"}
                status, _ = web.Client(port, certificate).ask(method, path, body, **headers)
            assert status in (502, 503, 504), f"{method}: {status}"
            return taken.count(path)

        repetitions(proxy, times_sent)


def with_nodes(proxy, folder, certificate, nodes):
    """How long events take in a stream and in a long poll."""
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
    # Most of the time they wait.
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for said in pool.map(lambda proxy: try_out(proxy, pathlib.Path(folder), certificate, nodes), proxies.ALL):
            print(said)


if __name__ == "__main__":
    main(*sys.argv[1:])
