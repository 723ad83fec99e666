"""Tests each proxy in front of nodes that use TLS, as `quorate init --behind-proxy` and `quorate join` make them.

    encrypted.py FOLDER CERTIFICATE
"""

import contextlib
import json
import pathlib
import signal
import subprocess
import sys
import time

import fronts
import local_nodes
import proxies
import web
from local_nodes import program, until

# More than a few health checks, so that a proxy whose checks fail has taken the nodes out of service.
HEALTHY_S = 4


def quorate(*words: str | pathlib.Path) -> str:
    return subprocess.check_output([program(), *words], env={}, text=True)


class Node(local_nodes.Node):
    """Gets all its settings from the file that `command` writes."""

    def __init__(self, folder: pathlib.Path, *command: str) -> None:
        super().__init__(folder, authority=folder / "keys/ca.crt", ready_s=web.TIMEOUT_S, env={})
        addresses = ["--address=127.0.0.1", f"--client-port={self.port}", f"--peer-port={self.peer_port}"]
        self.folder, self.printed = folder, json.loads(quorate(*command, *addresses, "--dir", folder, "--output=json"))

    def arguments(self) -> list[str | pathlib.Path]:
        return [*self.command, "--config", self.folder / "quorate.toml"]


def answers(port: int, certificate: pathlib.Path, path: str) -> bool:
    try:
        return web.Client(port, certificate, timeout=2).ask("GET", path)[0] == 200
    except OSError:
        return False


def client(port: int, certificate: pathlib.Path, token: str) -> web.Client:
    made = web.Client(port, certificate)
    made.headers["Authorization"] = f"Bearer {token}"
    return made


def serves(port: int, certificate: pathlib.Path) -> bool:
    """Asks often enough to meet every node in HAProxy's lists for Matrix and for the rest."""
    return all(answers(port, certificate, path) for path in ["/readyz", "/_matrix/client/versions"] * 9)


def requests(port: int, certificate: pathlib.Path, root_token: str, name: str) -> None:
    began, root = time.monotonic(), client(port, certificate, root_token)
    account = {"user": name, "password": "a pot of green tea"}
    root.must("POST", "/v1/users", account)
    root.must("POST", "/v1/rooms", {"room": name, "kind": "group", "members": [name]})
    token = web.Client(port, certificate).must("POST", "/v1/sessions", account)["token"]
    for behaviour in (fronts.stream, fronts.long_poll, fronts.websocket):
        behaviour(client(port, certificate, token), root, name)
    fronts.large_file(client(port, certificate, token))
    fronts.closed(root)
    root.must("GET", "/v1/cluster")
    until(lambda: time.monotonic() > began + HEALTHY_S and serves(port, certificate), f"{name} keeps serving", web.TIMEOUT_S)


def main(folder: pathlib.Path, certificate: pathlib.Path) -> None:
    with contextlib.ExitStack() as running:
        first = running.enter_context(Node(folder / "1", "init", "--domain=chat.example.test", "--behind-proxy=127.0.0.1"))
        joins = enumerate(first.printed["join_tokens"], 2)
        nodes = [first] + [running.enter_context(Node(folder / str(n), "join", token)) for n, token in joins]
        ports, token = [node.port for node in nodes], (first.folder / "root-token").read_text().strip()
        root = client(first.port, first.authority, token)
        until(lambda: [it["role"] for it in root.must("GET", "/v1/cluster")["nodes"]] == ["voter"] * 3, "all vote", web.TIMEOUT_S)
        environment = {"QUORATE_CONFIG": str(first.folder / "quorate.toml")}
        subprocess.check_output([program(), "matrix", "enable", "chat.example.test"], env=environment)

        started = {}
        for proxy in proxies.ALL:
            # With another authority, the proxy must refuse the nodes.
            with proxy.run(folder / f"{proxy.name}-other", certificate, ports, authority=certificate, statuses=(502, 503)):
                pass
            port = running.enter_context(proxy.run(folder / proxy.name, certificate, ports, authority=first.authority))
            requests(port, certificate, token, proxy.name.lower())
            started[proxy.name] = port
            print(f"{proxy.name} verifies the nodes, and passes on streams, WebSockets and files")

        leader = next(node for node in nodes if node.answers("/leader"))
        # Only health checks find a node that hangs, and nginx has none.
        for fault, names in ((signal.SIGSTOP, ["HAProxy", "Caddy"]), (signal.SIGKILL, list(started))):
            leader.send_signal(fault)
            for name in names:
                until(lambda name=name: serves(started[name], certificate), f"{name} serves after {fault.name}", web.TIMEOUT_S)
            print(f"after {fault.name} of the leader, these go on: {', '.join(names)}")


if __name__ == "__main__":
    main(*map(pathlib.Path, sys.argv[1:]))
