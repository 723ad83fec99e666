"""Nodes with settings of their own, and the loopback servers that they call: services, gateways and issuers."""

import base64
import hmac
import json
import os
import secrets
import socket
import subprocess
import threading
import time
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import unquote

from people import CLIENT, SERVER, User, ok

from local_nodes import WAIT_S, Cluster, Node, free_port, program, until
from support import ROOT_TOKEN, unique

PORTS = [(free_port(), free_port()) for _ in range(3)]
URLS = [f"http://127.0.0.1:{port}" for port, _ in PORTS]
# The only address in --outgoing-allow.
ALLOWED = "127.0.0.2"
PASSWORD = "green tea with milk"
LOGIN = "m.login.application_service"


def refusal(response):
    return response.status_code, response.json().get("errcode")


@dataclass
class Request:
    method: str
    target: str
    headers: Message
    body: bytes

    @property
    def path(self):
        return unquote(self.target)

    @property
    def json(self):
        return json.loads(self.body)


class Recorder(ThreadingHTTPServer):
    """Records requests. `respond` returns the status, the JSON, and perhaps headers."""

    def __init__(self, host=ALLOWED, port=0):
        self.address_family = socket.AF_INET6 if ":" in host else socket.AF_INET
        super().__init__((host, port), Handler)
        self.url, self.requests = f"http://{host}:{self.server_port}", []
        self.respond = lambda _: (200, {})

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    @contextmanager
    def holding_a_response(self, *texts):
        """Holds back one response to a request with these texts. Gives a function that waits for that request."""
        respond, held, released = self.respond, [], threading.Event()

        def hold(request):
            if not all(text in request.body for text in texts):
                return respond(request)
            self.respond = respond
            response = respond(request)
            held.append(request)
            released.wait(WAIT_S)
            return response

        self.respond = hold
        try:
            yield lambda: until(lambda: held)[0]
        finally:
            released.set()


class Handler(BaseHTTPRequestHandler):
    def answer(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        request = Request(self.command, self.path, self.headers, body)
        respond = self.server.respond
        self.server.requests.append(request)
        status, content, *headers = respond(request)
        self.send_response(status)
        for name, value in ({"content-type": "application/json"} | dict(headers)).items():
            self.send_header(name, value)
        # The node may have been killed.
        with suppress(ConnectionError):
            self.end_headers()
            self.wfile.write(content if isinstance(content, bytes) else json.dumps(content).encode())

    do_GET = do_POST = do_PUT = answer

    def log_message(self, *_):
        pass


class Nodes:
    """Three nodes that serve Matrix clients, numbered as in URLS. Each setting is a flag of `quorate serve`."""

    def __init__(self, folder, **settings):
        settings = {"outgoing_allow": ALLOWED, "sign_in_rate": 1000} | settings
        # A new leader may repeat requests, so a busy machine must not cause an election.
        settings |= {"election_timeout_min_ms": 3000, "election_timeout_max_ms": 4000}
        env = os.environ | {f"QUORATE_{name.upper()}": str(value) for name, value in settings.items()}
        self.cluster = Cluster([Node(folder, id=id, ports=ports, env=env) for id, ports in enumerate(PORTS, 1)])
        self.root = User("root", ROOT_TOKEN, URLS[0])

    def __enter__(self):
        with ExitStack() as on_failure:
            on_failure.enter_context(self.cluster)
            assert self.command("matrix", "enable", SERVER).returncode == 0
            for node in self.cluster.nodes:
                node.wait_ready(f"{CLIENT}/login")
            on_failure.pop_all()
        return self

    def __exit__(self, *_):
        self.cluster.stop()

    def command(self, *arguments):
        """Runs `quorate` as root."""
        env = os.environ | {"QUORATE_TOKEN": ROOT_TOKEN, "QUORATE_ENDPOINTS": ",".join(URLS)}
        return subprocess.run([program(), *arguments], env=env, capture_output=True, text=True, check=False)

    def leader(self):
        return self.cluster.leader().id - 1

    @contextmanager
    def without(self, number):
        node = self.cluster.nodes[number]
        node.stop()
        try:
            yield
        finally:
            node.start()
            node.wait_ready()

    def user(self, prefix, node=0, **fields):
        name = unique(prefix)
        ok(self.root.request("POST", "/v1/users", {"user": name} | fields))
        return User(name, ok(self.root.request("POST", f"/v1/users/{name}/sessions", {}))["token"], URLS[node])

    def catch_up(self):
        """Returns when every node has applied the writes so far."""
        for url in URLS:
            User("root", ROOT_TOKEN, url).get("/v1/matrix/services")


class ServiceUser(User):
    """A user for whom a service acts with its own token."""

    def request(self, method, path, body=None, **params):
        return super().request(method, path, body, user_id=self.id, **params)


class Service:
    """Has the users and aliases that begin with its prefix."""

    def __init__(self, nodes, server):
        self.nodes, self.server, self.id = nodes, server, unique("bridge")
        self.prefix, self.as_token, self.hs_token = f"{self.id}_", token(), token()
        self.bot = User(self.id, self.as_token, URLS[1])
        self.path = f"/v1/matrix/services/{self.id}"

    def registration(self, **namespaces):
        own = {"users": f"@{self.prefix}.*", "aliases": f"#{self.prefix}.*"}
        listed = {kind: [{"regex": regex, "exclusive": True}] for kind, regex in own.items()}
        for kind, regex in namespaces.items():
            listed.setdefault(kind, []).append({"regex": regex, "exclusive": False})
        tokens = {"as_token": self.as_token, "hs_token": self.hs_token}
        return {"url": self.server.url, "sender_localpart": self.id, "namespaces": listed} | tokens

    def put(self, options=None, **namespaces):
        ok(self.nodes.root.request("PUT", self.path, self.registration(**namespaces) | (options or {})))
        self.nodes.catch_up()

    def acting_as(self, name):
        return ServiceUser(name, self.as_token, self.bot.url)

    def register(self, name):
        return self.bot.request("POST", f"{CLIENT}/register", {"type": LOGIN, "username": name, "inhibit_login": True})

    def user(self, name):
        ok(self.register(self.prefix + name))
        return self.acting_as(self.prefix + name)

    def sign_in(self, user):
        body = {"type": LOGIN, "identifier": {"type": "m.id.user", "user": user.id}}
        return self.bot.request("POST", f"{CLIENT}/login", body)

    def join(self, owner, room):
        ok(owner.matrix.invite(room, self.bot))
        ok(self.bot.matrix.join(room))

    def transactions(self):
        return [request for request in self.server.requests if "/transactions/" in request.path]

    def events_through(self, event_id):
        """Waits for an event, and returns all events so far. Like a bridge, it ignores a repeated transaction."""

        def events():
            bodies = {request.path: request.json for request in self.transactions()}
            events = [event for body in bodies.values() for event in body["events"]]
            return event_id in ids(events) and events

        return until(events)

    def listed(self):
        return next(it for it in self.nodes.root.get("/v1/matrix/services")["services"] if it["service"] == self.id)


def ids(events):
    return [event["event_id"] for event in events]


def add_second_factor(user):
    """Adds an authenticator app, and returns the recovery codes."""
    secret = ok(user.request("POST", "/v1/me/totp/begin", {}))["secret"]
    digest = hmac.digest(base64.b32decode(secret), int(time.time() // 30).to_bytes(8), "sha1")
    code = (int.from_bytes(digest[digest[-1] & 15 :][:4]) & 0x7FFFFFFF) % 10**6
    return ok(user.request("PUT", "/v1/me/totp", {"secret": secret, "code": f"{code:06}"}))["recovery_codes"]


def token():
    return secrets.token_hex(16)
