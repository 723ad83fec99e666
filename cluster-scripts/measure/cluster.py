"""What the measurements in this folder share: nodes of $QUORATE_BIN on loopback, their CPU time, and requests.

with Cluster(nodes=3, flags=["--search", "off"]) as cluster:
    report = cluster.bench("send", "--clients", "64", "--duration", "5s")
    print(report["units_per_second"], cluster.cpu_seconds())
"""

import http.client
import json
import os
import secrets
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Any, Self

HOST = "127.0.0.1"


def free_ports(count: int) -> list[int]:
    with ExitStack() as stack:
        return [stack.enter_context(socket.create_server((HOST, 0))).getsockname()[1] for _ in range(count)]


def wait_until(what: str, condition: Callable[[], object], seconds: float = 60) -> None:
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {seconds} s for {what}")
        time.sleep(0.05)


def percentile(values: Sequence[float], percent: float) -> float:
    return sorted(values)[min(len(values) - 1, int(len(values) * percent / 100))]


class Client:
    """One connection to a node, for one thread."""

    def __init__(self, port: int, token: str | None) -> None:
        self.connection = http.client.HTTPConnection(HOST, port, timeout=120)
        self.headers = {"Content-Type": "application/json"} | ({"Authorization": f"Bearer {token}"} if token else {})
        self.used_at = 0.0

    def request(self, method: str, path: str, body: object = None) -> tuple[int, bytes]:
        """Sends bytes as they are, and any other body as JSON."""
        data = body if body is None or isinstance(body, bytes) else json.dumps(body).encode()
        # The node closes idle connections.
        if time.monotonic() - self.used_at > 2:
            self.close()
        self.used_at = 0.0
        self.connection.request(method, path, data, self.headers)
        response = self.connection.getresponse()
        answer = response.read()
        self.used_at = time.monotonic()
        return response.status, answer

    def call(self, method: str, path: str, body: object = None) -> Any:
        """Returns the JSON of a request that must succeed."""
        status, answer = self.request(method, path, body)
        if status >= 300:
            raise RuntimeError(f"{method} {path}: {status} {answer[:500]!r}")
        return json.loads(answer or "null")

    def close(self) -> None:
        self.connection.close()


class Node:
    """Before it starts, you can change `flags`, and point `advertised_peer_port` at a proxy for `peer_port`."""

    def __init__(self, cluster: "Cluster", number: int, port: int, peer_port: int, flags: Sequence[str]) -> None:
        self.cluster, self.id, self.port, self.flags = cluster, number, port, list(flags)
        self.peer_port = self.advertised_peer_port = peer_port
        self.url = f"http://{HOST}:{port}"
        self.data_dir, self.log = cluster.dir / f"node-{number}", cluster.dir / f"node-{number}.log"
        self.process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        voters = ",".join(f"{it.id}={HOST}:{it.advertised_peer_port}={it.url}" for it in self.cluster.nodes)
        command = [self.cluster.binary, "serve", "--id", str(self.id), "--data-dir", str(self.data_dir)]
        command += ["--client-addr", f"{HOST}:{self.port}", "--peer-addr", f"{HOST}:{self.peer_port}"]
        token = self.cluster.root_token
        env = os.environ | ({"QUORATE_AUTH": "on", "QUORATE_ROOT_TOKEN": token} if token else {})
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([*command, "--initial-cluster", voters, *self.flags], env=env, stderr=log)

    def stop(self, how: signal.Signals = signal.SIGKILL) -> None:
        if self.process:
            self.process.send_signal(how)
            self.process.wait()
            self.process = None

    def client(self, token: str | None = None) -> Client:
        """Without a token, the caller is root."""
        return Client(self.port, token or self.cluster.root_token)

    def answers(self, path: str) -> bool:
        if self.process and self.process.poll() is not None:
            raise RuntimeError(f"node {self.id} has ended: {self.log.read_text()[-2000:]}")
        try:
            with closing(self.client()) as client:
                return client.request("GET", path)[0] == 200
        except OSError:
            return False

    def wait_ready(self) -> None:
        wait_until(f"node {self.id}", lambda: self.answers("/readyz"))

    def cpu_seconds(self) -> float:
        assert self.process
        fields = Path(f"/proc/{self.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def metrics(self) -> dict[str, float]:
        """The keys are names with their labels, as /metrics prints them."""
        with closing(self.client()) as client:
            lines = client.request("GET", "/metrics")[1].decode().splitlines()
        return {name: float(value) for name, _, value in (it.rpartition(" ") for it in lines if it and it[0] != "#")}


class Cluster:
    """`with` starts the nodes and ends them. Their data is below $TMPDIR or /var/tmp, unless `keep_in` names a folder.

    With `port`, node i listens on port + i and port + 100 + i. Kept data needs the same ports again.
    """

    def __init__(
        self,
        nodes: int = 3,
        flags: Sequence[str] = (),
        *,
        accounts: bool = False,
        port: int | None = None,
        keep_in: Path | None = None,
        binary: str | None = None,
    ) -> None:
        self.binary = binary or os.environ.get("QUORATE_BIN") or sys.exit("set QUORATE_BIN to the program to measure")
        self.root_token = secrets.token_hex(24) if accounts else None
        self.is_kept = keep_in is not None
        self.dir = keep_in or Path(tempfile.mkdtemp(prefix="measure-", dir=os.environ.get("TMPDIR", "/var/tmp")))
        self.dir.mkdir(parents=True, exist_ok=True)
        ports = [port + step + i + 1 for step in (0, 100) for i in range(nodes)] if port else free_ports(2 * nodes)
        self.nodes = [Node(self, i + 1, ports[i], ports[nodes + i], flags) for i in range(nodes)]

    def __enter__(self) -> Self:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
        with ExitStack() as on_failure:
            on_failure.push(self)
            for node in self.nodes:
                node.start()
            for node in self.nodes:
                node.wait_ready()
            on_failure.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        for node in self.nodes:
            node.stop()
        if not self.is_kept:
            shutil.rmtree(self.dir)

    def leader(self) -> Node:
        wait_until("a leader", lambda: any(node.answers("/leader") for node in self.nodes))
        return next(node for node in self.nodes if node.answers("/leader"))

    def cpu_seconds(self) -> float:
        return sum(node.cpu_seconds() for node in self.nodes)

    def run(self, *arguments: str, at: Node | None = None) -> str:
        """Runs a command of `quorate` as root, and returns what it prints."""
        env = os.environ | {"QUORATE_ENDPOINTS": at.url if at else ",".join(node.url for node in self.nodes)}
        env |= {"QUORATE_TOKEN": self.root_token} if self.root_token else {}
        done = subprocess.run([self.binary, *arguments], env=env, capture_output=True, text=True, check=False)
        if done.returncode:
            raise RuntimeError(f"quorate {' '.join(arguments)}: {done.stdout[-1000:]}{done.stderr[-1000:]}")
        return done.stdout

    def bench(self, *arguments: str, at: Node | None = None) -> Any:
        """Returns the report of `quorate bench`."""
        return json.loads(self.run("bench", *arguments, "--output", "json", at=at).splitlines()[-1])
