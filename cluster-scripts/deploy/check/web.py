"""A minimal HTTP client for one address, with TLS, event streams and WebSockets. Uses only the standard library."""

import base64
import http.client
import json
import os
import ssl
import struct
import time

TIMEOUT_S = 20


class Client:
    """A client with one persistent connection. `source` is its local address."""

    def __init__(self, port, certificate=None, source="127.0.0.1", user=None, timeout=TIMEOUT_S):
        common = {"timeout": timeout, "source_address": (source, 0)}
        if certificate:
            context = ssl.create_default_context(cafile=certificate)
            self.connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, **common)
        else:
            self.connection = http.client.HTTPConnection("127.0.0.1", port, **common)
        self.headers = {"X-Quorate-User": user} if user else {}

    def open(self, method, path, body=None, **headers):
        """Sends a request, and returns the response with its body unread."""
        headers = {name.replace("_", "-"): value for name, value in headers.items()} | self.headers
        if body is not None:
            headers["Content-Type"] = "application/json"
            body = json.dumps(body)
        try:
            self.connection.request(method, path, body, headers)
            return self.connection.getresponse()
        except BaseException:
            self.connection.close()
            raise

    def ask(self, method, path, body=None, **headers):
        """Sends a request, and returns the status and the body, which is parsed if it is JSON."""
        answer = self.open(method, path, body, **headers)
        text = answer.read()
        try:
            return answer.status, json.loads(text)
        except ValueError:
            return answer.status, text.decode(errors="replace")

    def must(self, method, path, body=None, **headers):
        status, answer = self.ask(method, path, body, **headers)
        # Retry, because on a busy machine the leader may change at any time.
        while status == 503 and answer["outcome"] == "not_applied":
            time.sleep(0.05)
            status, answer = self.ask(method, path, body, **headers)
        assert status < 300, f"{method} {path}: {status} {answer}"
        return answer


def events(answer):
    """Yields the events of an open stream, as (name, id, data)."""
    fields = {}
    while line := answer.readline():
        line = line.decode().rstrip("\r\n")
        if line:
            name, _, value = line.partition(":")
            fields[name] = value.removeprefix(" ")
        elif fields.get("data"):
            yield fields.get("event"), fields.get("id"), json.loads(fields["data"])
            fields = {}


class WebSocket:
    """A WebSocket client for text messages below 64 KiB, which is all that the checks need."""

    def __init__(self, client, path):
        client.connection.connect()
        self.socket = client.connection.sock
        host = f"{client.connection.host}:{client.connection.port}"
        lines = [f"GET {path} HTTP/1.1", f"Host: {host}", "Connection: Upgrade", "Upgrade: websocket"]
        lines += ["Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: " + base64.b64encode(os.urandom(16)).decode()]
        lines += [f"{name}: {value}" for name, value in client.headers.items()]
        self.socket.sendall(("\r\n".join(lines) + "\r\n\r\n").encode())
        self.stream = self.socket.makefile("rb")
        status = self.stream.readline().decode()
        assert " 101 " in status, f"no WebSocket: {status}"
        while self.stream.readline().strip():
            pass

    def send(self, value):
        text, mask = json.dumps(value).encode(), os.urandom(4)
        length = bytes([0x80 | len(text)]) if len(text) < 126 else b"\xfe" + struct.pack(">H", len(text))
        self.socket.sendall(b"\x81" + length + mask + bytes(b ^ mask[i % 4] for i, b in enumerate(text)))

    def receive(self):
        while True:
            kind, length = self.stream.read(2)
            if length == 126:
                (length,) = struct.unpack(">H", self.stream.read(2))
            text = self.stream.read(length)
            if kind & 0x0F == 1:
                return json.loads(text)
            assert kind & 0x0F != 8, f"the socket was closed: {text!r}"
