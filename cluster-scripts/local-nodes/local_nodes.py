"""Starts nodes of $QUORATE_BIN on loopback, finds ports, and waits. All tests and measurements in Python use it.

    with Node(folder, "--sign-up=open") as node: ...
    with Cluster([Node(folder, id=id) for id in (1, 2, 3)]) as cluster: ...

It needs only the standard library and Linux. pytest finds it by `pythonpath`, and other folders have a link to it.
"""

import os
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack, closing, suppress
from http.client import HTTPConnection, HTTPException, HTTPSConnection
from pathlib import Path
from typing import Generic, Self, TypeVar

HOST = "127.0.0.1"
# Only something broken takes this long.
WAIT_S = 60
# The kernel kills a program with this prefix when the thread that started it ends, also after SIGKILL.
DIE_WITH_PARENT = (shutil.which("setpriv") or "setpriv", "--pdeathsig=KILL", "--")
LOG_CHARACTERS_SHOWN = 4000

T = TypeVar("T")


def until(condition: Callable[[], T | None], what: str = "the condition holds", seconds: float = WAIT_S) -> T:
    """Polls until the condition gives a true value, and returns that."""
    began = time.monotonic()
    while not (value := condition()):
        waited = time.monotonic() - began
        assert waited < seconds, f"not within {seconds} s: {what}"
        # A short wait ends soon, and a long one costs little CPU time.
        time.sleep(min(0.05, 0.005 + waited / 10))
    return value


def free_port() -> int:
    """Reserves a port until this program ends. A server that sets SO_REUSEADDR can listen on it, also repeatedly."""
    # The socket stays bound and never listens. Linux gives its port to no connection and to nobody who asks for port 0.
    reservation = socket.socket()
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    reservation.bind((HOST, 0))
    port: int = reservation.getsockname()[1]
    reservation.detach()
    return port


def program() -> str:
    found = shutil.which(os.environ.get("QUORATE_BIN", ""))
    return os.path.abspath(found or sys.exit("set QUORATE_BIN to the path of the program `quorate`"))


class Process:
    """A program that runs in the folder of its log. `with` starts and ends it. `env` replaces the environment."""

    stop_signal = signal.SIGTERM

    def __init__(self, command: Sequence[str | Path], log: Path, env: Mapping[str, str] | None = None) -> None:
        self.command, self.log, self.env = list(command), log.absolute(), env
        self.process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def arguments(self) -> Sequence[str | Path]:
        return self.command

    def start(self) -> None:
        self.log.parent.mkdir(parents=True, exist_ok=True)
        command = [*DIE_WITH_PARENT, *self.arguments()]
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(
                command, cwd=self.log.parent, env=self.env, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def send_signal(self, how: signal.Signals) -> None:
        assert self.process
        self.process.send_signal(how)

    def stop(self, how: signal.Signals | None = None) -> int | None:
        """Returns the exit code, or None if the program was not started."""
        if not self.process:
            return None
        self.send_signal(how or self.stop_signal)
        code, self.process = self.process.wait(), None
        return code

    def until(self, condition: Callable[[], T | None], what: str, seconds: float = WAIT_S) -> T:
        """Like `until`, but fails at once if the program ends. A failure shows the log."""

        def holds() -> T | None:
            assert self.process and self.process.poll() is None, f"the program has ended, and not: {what}"
            return condition()

        try:
            return until(holds, what, seconds)
        except AssertionError as error:
            text = self.log.read_text(errors="replace")[-LOG_CHARACTERS_SHOWN:]
            raise AssertionError(f"{error}\n{self.log}:\n{text}") from None


class Node(Process):
    """A cluster of one node, unless it is part of a `Cluster` or has `--join`. `with` also waits until it is ready.

    Its data and its log are in `folder`. With TLS, `authority` is the file of its certificate authority, and its
    certificate must be valid for `tls_host`, or else for `host`.
    """

    stop_signal = signal.SIGKILL

    def __init__(
        self,
        folder: Path,
        *flags: str,
        id: int = 1,
        host: str = HOST,
        ports: Sequence[int] = (),
        authority: Path | None = None,
        tls_host: str | None = None,
        ready_s: float = WAIT_S,
        env: Mapping[str, str] | None = None,
        binary: str | Path | None = None,
    ) -> None:
        super().__init__([os.path.abspath(binary or program()), "serve"], folder / f"node-{id}.log", env)
        self.id, self.flags, self.host, self.authority = id, list(flags), host, authority
        self.tls_host, self.ready_s = tls_host or host, ready_s
        self.data_dir = folder / f"node-{id}"
        self.port, self.peer_port = ports or (free_port(), free_port())
        # Change it before the start to put a proxy between the nodes.
        self.advertised_peer_port = self.peer_port
        self.voters: Sequence[Node] = [self]

    def __enter__(self) -> Self:
        Cluster([self]).start()
        return self

    @property
    def url(self) -> str:
        return f"{'https' if self.authority else 'http'}://{self.host}:{self.port}"

    def arguments(self) -> Sequence[str | Path]:
        voters = ",".join(f"{it.id}={it.host}:{it.advertised_peer_port}={it.url}" for it in self.voters)
        own = [f"--id={self.id}", f"--data-dir={self.data_dir.name}"]
        own += [f"--client-addr={self.host}:{self.port}", f"--peer-addr={self.host}:{self.peer_port}"]
        return [*self.command, *own, *([] if "--join" in self.flags else [f"--initial-cluster={voters}"]), *self.flags]

    def answers(self, path: str) -> bool:
        """Whether a GET without a token gets 200."""
        connection = HTTPConnection(self.host, self.port, timeout=WAIT_S)
        if self.authority:
            tls = ssl.create_default_context(cafile=self.authority)
            connection = HTTPSConnection(self.tls_host, self.port, timeout=WAIT_S, context=tls)
        with closing(connection), suppress(OSError, HTTPException):
            connection.request("GET", path)
            return connection.getresponse().status == 200
        return False

    def wait_ready(self, path: str = "/readyz") -> None:
        self.until(lambda: self.answers(path), f"node {self.id} answers {path}", self.ready_s)


N = TypeVar("N", bound=Node)


class Cluster(Generic[N]):
    """The first voters of a cluster. `with` starts them, waits until all are ready, and ends them."""

    def __init__(self, nodes: Sequence[N]) -> None:
        self.nodes = list(nodes)
        for node in nodes:
            node.voters = nodes

    def __enter__(self) -> Self:
        self.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def start(self) -> None:
        with ExitStack() as on_failure:
            on_failure.callback(self.stop)
            for node in self.nodes:
                node.start()
            for node in self.nodes:
                node.wait_ready()
            on_failure.pop_all()

    def stop(self) -> None:
        for node in self.nodes:
            node.stop()

    def leader(self) -> N:
        return until(lambda: next((node for node in self.nodes if node.answers("/leader")), None), "a node leads")
