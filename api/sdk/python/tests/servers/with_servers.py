"""Runs `app.py` in real servers, against a node with TLS. `checks/python-servers` installs the wheel."""

import os
import socket
import subprocess
import sys
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import httpx
import pytest
from quorate import Quorate

from local_nodes import WAIT_S, until
from own_node import jwt_of, running_node

GUNICORN = "gunicorn app:wsgi --bind fd://{fd} --timeout 120 --graceful-timeout 120 --no-control-socket"
UVICORN = "uvicorn app:asgi --fd {fd} --lifespan off --no-access-log"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    with running_node(folder, "localhost") as url:
        yield {"NODE": url, "CA_FILE": str(folder / "ca.crt")}


@pytest.fixture(scope="module")
def client(node):
    with Quorate(node["NODE"], ca_file=node["CA_FILE"], get_jwt=lambda: jwt_of("app")) as client:
        yield client


@pytest.fixture
def new_room(client):
    def create():
        room = client.room(uuid.uuid4().hex)
        room.create()
        return room

    return create


class Server:
    def __init__(self, address):
        self.address = address

    def get(self, view, room=None):
        url = f"http://127.0.0.1:{self.address[1]}/{view}?{room.name if room else ''}"
        return httpx.get(url, timeout=WAIT_S, verify=False, trust_env=False).raise_for_status().json()


@pytest.fixture
def serve(node, tmp_path):
    @contextmanager
    def running(command, **variables):
        """The server must end by itself after SIGTERM, and log no error."""
        with socket.create_server(("127.0.0.1", 0)) as listener, open(tmp_path / "log", "w") as log:
            fd = listener.fileno()
            arguments = [sys.executable, "-m", *command.format(fd=fd).split()]
            options = {"env": os.environ | node | variables, "cwd": Path(__file__).parent, "process_group": 0}
            with subprocess.Popen(arguments, pass_fds=[fd], stderr=log, **options) as process:
                try:
                    yield Server(listener.getsockname())
                    process.terminate()
                    process.wait(WAIT_S)
                finally:
                    if process.poll() is None:
                        os.killpg(process.pid, 9)
                    print(text := (tmp_path / "log").read_text())
        assert not [word for word in ("Traceback", "ERROR", "CRITICAL", "SIGKILL", "never") if word in text]

    return running


def send_concurrently(server, room):
    """Returns the process ids of the workers that have answered."""
    with ThreadPoolExecutor(8) as pool:
        answers = list(pool.map(lambda _: server.get("send", room), range(24)))
    assert {answer["user"] for answer in answers} == {"app"}
    assert len({answer["seq"] for answer in answers}) == 24
    return {answer["pid"] for answer in answers}


def check_blocking_client(server, client, new_room):
    about = server.get("about")
    assert "site-packages" in about["package"]
    send_concurrently(server, new_room())
    assert server.get("stream", new_room()) == "Green tea"
    assert server.get("copy_file")
    for session in client.request("GET", "/v1/sessions")["sessions"]:
        if not session["current"]:
            client.request("DELETE", f"/v1/sessions/{session['session']}")
    send_concurrently(server, new_room())


def check_single_worker(server, new_room):
    room = new_room()
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(server.get, "wait", room)
        until(lambda: room.messages()["messages"])
        assert not server.get("about")["has_loop"]
        server.get("send", room)
        assert waiting.result() == "tea"
    files = server.get("count_files")
    for _ in range(10):
        server.get("send_with_new_client", room)
    # The number of the server's own connections varies a little.
    until(lambda: server.get("count_files") < files + 10)


@pytest.mark.parametrize("use_at_import", ["", "yes"])
def test_gunicorn_with_preload(serve, client, new_room, use_at_import):
    with serve(f"{GUNICORN} --preload --workers 2", USE_AT_IMPORT=use_at_import) as server:
        room = new_room()
        until(lambda: len(send_concurrently(server, room)) == 2)
        check_blocking_client(server, client, new_room)


@pytest.mark.parametrize(("preload", "use_at_import"), [("", "yes"), ("--preload", ""), ("--preload", "yes")])
def test_gunicorn_with_gevent(serve, client, new_room, preload, use_at_import):
    with serve(f"{GUNICORN} --worker-class gevent {preload}", USE_AT_IMPORT=use_at_import) as server:
        check_blocking_client(server, client, new_room)
        check_single_worker(server, new_room)
        message = server.get("stream_with_timeout", new_room())
        assert (message["text"], message["streaming"]) == ("Green", False)


@pytest.mark.parametrize("loop", ["asyncio", "uvloop"])
def test_uvicorn(serve, client, new_room, loop):
    with serve(f"{UVICORN} --loop {loop}") as server:
        check_blocking_client(server, client, new_room)
        check_single_worker(server, new_room)
        room = new_room()
        with ThreadPoolExecutor(8) as pool:
            assert sorted(pool.map(lambda _: server.get("send_async", room), range(24))) == list(range(1, 25))
        room = new_room()
        with socket.create_connection(server.address) as browser:
            browser.sendall(f"GET /stream_until_disconnect?{room.name} HTTP/1.1\r\nhost: app\r\n\r\n".encode())
            until(lambda: len(room.messages()["messages"]) == 2)
        until(lambda: not room.message(1)["streaming"])
        assert (room.message(1)["text"], room.message(1).get("interrupted")) == ("Green", None)
