"""Starts an empty Synapse or one empty node, on loopback only."""

import base64
import json
import secrets
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from .local_nodes import Node, Process, free_port, program

Json = dict[str, Any]

SERVER = "localhost"
CLIENT = "/_matrix/client"
# Only a broken server takes this long.
WAIT_S = 300
# Both servers close connections that are idle for longer.
IDLE_S = 2
ROOT_TOKEN = secrets.token_hex()
# Every 30 s, Synapse sums up its counts. A redaction then no longer lowers them, so its answers would depend on luck.
SYNAPSE = """
from synapse.app.homeserver import main
from synapse.storage.databases.main.event_push_actions import EventPushActionsWorkerStore
EventPushActionsWorkerStore._rotate_notifs = lambda self: None
main()
"""


class Server:
    def __init__(self, port: int) -> None:
        self.connection = HTTPConnection("127.0.0.1", port, timeout=WAIT_S)
        self.used_at = 0.0

    def call(self, token: str | None, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        if time.monotonic() - self.used_at > IDLE_S:
            self.connection.close()
        headers = {"content-type": "application/json"} | ({"authorization": f"Bearer {token}"} if token else {})
        self.connection.request(method, path, None if body is None else json.dumps(body).encode(), headers)
        response = self.connection.getresponse()
        data = response.read()
        answer = json.loads(data) if "json" in response.headers.get("content-type", "") else {}
        self.used_at = time.monotonic()
        if response.status >= 400:
            # A server may close the connection instead of reading a refused body.
            self.connection.close()
        return response.status, answer

    def must(self, token: str | None, method: str, path: str, body: Any = None) -> Any:
        status, answer = self.call(token, method, path, body)
        assert status < 300, f"{method} {path}: {status} {answer}"
        return answer

    def serves(self, path: str) -> bool:
        with suppress(ConnectionError):
            return self.call(None, "GET", path)[0] == 200
        return False

    def create_user(self, name: str) -> str:
        """Returns the user's token."""
        raise NotImplementedError


class Synapse(Server):
    def create_user(self, name: str) -> str:
        body = {"username": name, "password": "cheap to hash", "auth": {"type": "m.login.dummy"}}
        return str(self.must(None, "POST", f"{CLIENT}/v3/register", body)["access_token"])


class Quorate(Server):
    def create_user(self, name: str) -> str:
        # Hashing a password would cost more than the conversation.
        self.must(ROOT_TOKEN, "POST", "/v1/users", {"user": name})
        return str(self.must(ROOT_TOKEN, "POST", f"/v1/users/{name}/sessions", {})["token"])


@contextmanager
def quorate(folder: Path) -> Iterator[int]:
    """Yields the node's port."""
    flags = ["--auth=on", "--sign-up=open", "--log-filter=warn"]
    with Node(folder, *flags, env={"QUORATE_ROOT_TOKEN": ROOT_TOKEN}) as node:
        env = {"QUORATE_TOKEN": ROOT_TOKEN, "QUORATE_ENDPOINTS": node.url}
        subprocess.run([program(), "matrix", "enable", SERVER], env=env, check=True, stdout=subprocess.DEVNULL)
        node.wait_ready(f"{CLIENT}/v3/login")
        yield node.port


@contextmanager
def synapse(folder: Path) -> Iterator[Server]:
    port = free_port()
    free = {"per_second": 10_000, "burst_count": 10_000}
    listener = {"port": port, "bind_addresses": ["127.0.0.1"], "type": "http", "resources": [{"names": ["client"]}]}
    config = {
        "server_name": SERVER,
        "listeners": [listener],
        "federation_domain_whitelist": [],
        "send_federation": False,
        "trusted_key_servers": [],
        "report_stats": False,
        "database": {"name": "sqlite3", "args": {"database": ":memory:"}},
        "media_store_path": str(folder / "media"),
        "log_config": str(folder / "log.json"),
        "signing_key": f"ed25519 a {base64.b64encode(secrets.token_bytes()).decode().rstrip('=')}",
        "macaroon_secret_key": secrets.token_hex(),
        "enable_registration": True,
        "enable_registration_without_verification": True,
        "room_list_publication_rules": [{"action": "allow"}],
        "bcrypt_rounds": 4,
        "presence": {"enabled": False},
        "caches": {"sync_response_cache_duration": 0},
        "rc_login": dict.fromkeys(["address", "account", "failed_attempts"], free),
        "rc_invites": dict.fromkeys(["per_room", "per_user", "per_issuer"], free),
        "rc_joins": {"local": free},
    } | dict.fromkeys(["rc_message", "rc_registration", "rc_room_creation", "rc_joins_per_room", "rc_profile"], free)
    (folder / "log.json").write_text(json.dumps({"version": 1, "root": {"level": "CRITICAL"}}))
    (folder / "synapse.json").write_text(json.dumps(config))
    command = [sys.executable, "-c", SYNAPSE, "-c", str(folder / "synapse.json")]
    server = Synapse(port)
    with Process(command, folder / "synapse.log", {"PYTHONHASHSEED": "0"}) as process:
        process.until(lambda: server.serves(f"{CLIENT}/versions"), "Synapse answers", WAIT_S)
        yield server
