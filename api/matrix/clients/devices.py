"""Accounts with a password and with devices, the keys of those devices, and a node that one test has to itself."""

import base64
import json
from contextlib import contextmanager

from Crypto.PublicKey import ECC
from Crypto.Signature import eddsa

from people import CLIENT, SERVER, User, ok

from local_nodes import Node, free_port, until
from support import ROOT_TOKEN, URLS, unique

PASSWORD = "correct horse battery"
ONE_TIME = "signed_curve25519"
MEGOLM = "m.megolm.v1.aes-sha2"
BACKUP = {"algorithm": "m.megolm_backup.v1.curve25519-aes-sha2", "auth_data": {"public_key": "abc"}}
NOT_JSON, BAD_JSON, INVALID = (400, "M_NOT_JSON"), (400, "M_BAD_JSON"), (400, "M_INVALID_PARAM")
FORBIDDEN, NOT_FOUND, TOO_LARGE = (403, "M_FORBIDDEN"), (404, "M_NOT_FOUND"), (413, "M_TOO_LARGE")
MISSING = (400, "M_MISSING_PARAM")

OWN_PORTS = free_port(), free_port()
OWN_URL = f"http://127.0.0.1:{OWN_PORTS[0]}"


def error_of(response):
    body = response.json()
    assert response.is_success or isinstance(body["error"], str)
    assert response.headers["access-control-allow-origin"] == "*"
    return response.status_code, body.get("errcode")


@contextmanager
def own_node(folder, *flags):
    """Serves the data in `folder`/node-1 as a cluster of one node, and gives root."""
    with Node(folder, *flags, ports=OWN_PORTS):
        yield User("root", ROOT_TOKEN, OWN_URL)


def enable_matrix(root):
    ok(root.request("POST", "/v1/matrix", {"server_name": SERVER}))
    until(lambda: root.get("/v1/matrix")["ready"])


def unpadded(data):
    return base64.b64encode(data).decode().rstrip("=")


class SigningKey:
    def __init__(self, user_id, name=None):
        self.user_id, self.secret = user_id, ECC.generate(curve="ed25519")
        self.public = unpadded(self.secret.public_key().export_key(format="raw"))
        self.id = f"ed25519:{name or self.public}"

    def describe(self, usage):
        return {"user_id": self.user_id, "usage": [usage], "keys": {self.id: self.public}}

    def sign(self, value):
        """Returns the object with this key's signature in place of those that it had."""
        covered = {name: field for name, field in value.items() if name not in ("signatures", "unsigned")}
        canonical = json.dumps(covered, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
        signature = unpadded(eddsa.new(self.secret, "rfc8032").sign(canonical.encode()))
        return covered | {"signatures": {self.user_id: {self.id: signature}}}


class CrossSigning:
    """A user's three signing keys. `body` uploads them."""

    def __init__(self, user):
        self.master, self.self_signing, self.user_signing = (SigningKey(user.id) for _ in range(3))
        self.body = {
            "master_key": self.master.describe("master"),
            "self_signing_key": self.master.sign(self.self_signing.describe("self_signing")),
            "user_signing_key": self.master.sign(self.user_signing.describe("user_signing")),
        }


class Device(User):
    def __init__(self, name, token, url, device_id):
        super().__init__(name, token, url)
        self.device_id = device_id

    @classmethod
    def of_new_user(cls, prefix, url=URLS[0], **fields):
        name = unique(prefix)
        ok(User("root", ROOT_TOKEN, url).request("POST", "/v1/users", {"user": name, **fields}))
        return cls(name, None, url, None).another("PHONE")

    def another(self, device_id, **fields):
        """Root opens the session, because sign-ins are slow and limited. Its label makes it that of a device."""
        root, body = User("root", ROOT_TOKEN, self.url), {"device": f"Matrix {device_id}", **fields}
        session = ok(root.request("POST", f"/v1/users/{self.name}/sessions", body))
        return Device(self.name, session["token"], self.url, device_id)

    def auth(self, password=PASSWORD):
        identifier = {"type": "m.id.user", "user": self.id}
        return {"type": "m.login.password", "identifier": identifier, "password": password}

    def login(self, password=PASSWORD, **fields):
        return User(self.name, None, self.url).request("POST", f"{CLIENT}/login", self.auth(password) | fields)

    def sign_in(self, password=PASSWORD, **fields):
        session = ok(self.login(password, **fields))
        return Device(self.name, session["access_token"], self.url, session["device_id"])

    def status(self):
        response = self.request("GET", f"{CLIENT}/account/whoami")
        if response.is_success:
            return "signed in"
        assert error_of(response) == (401, "M_UNKNOWN_TOKEN")
        return "soft logout" if response.json()["soft_logout"] else "signed out"

    def device_ids(self):
        return {device["device_id"] for device in self.get(f"{CLIENT}/devices")["devices"]}

    def post(self, path, body):
        return self.request("POST", CLIENT + path, body)

    def upload(self, **keys):
        return self.post("/keys/upload", keys)

    def upload_identity(self):
        """Makes new identity keys, and returns them as they are uploaded."""
        self.key = SigningKey(self.id, self.device_id)
        keys = {self.key.id: self.key.public, f"curve25519:{self.device_id}": unique("curve")}
        identity = {"user_id": self.id, "device_id": self.device_id, "algorithms": [MEGOLM], "keys": keys}
        identity = self.key.sign(identity)
        ok(self.upload(device_keys=identity))
        return identity

    def keys_of(self, user):
        """Returns the user's devices, and those signing keys that the caller gets."""
        answer = ok(self.post("/keys/query", {"device_keys": {user.id: []}}))
        return {kind: keys[user.id] for kind, keys in answer.items() if user.id in keys}

    def claim(self, device):
        """Returns the name of the key that the caller gets, if any."""
        answer = ok(self.post("/keys/claim", {"one_time_keys": {device.id: {device.device_id: ONE_TIME}}}))
        keys = answer["one_time_keys"].get(device.id, {}).get(device.device_id, {})
        assert len(keys) <= 1
        return next((key["key"] for key in keys.values()), None)

    def key_count(self):
        return self.sync()["device_one_time_keys_count"][ONE_TIME]

    def send_to(self, messages, transaction=None):
        path = f"{CLIENT}/sendToDevice/org.example.note/{transaction or unique('t')}"
        return self.request("PUT", path, {"messages": messages})

    def send_note(self, device, content, transaction=None):
        ok(self.send_to({device.id: {device.device_id: content}}, transaction))

    def inbox(self, since=None):
        return [event["content"] for event in self.sync(since)["to_device"]["events"]]

    def create_backup(self):
        return ok(self.post("/room_keys/version", BACKUP))["version"]

    def backup(self, method, version, path="", body=None):
        return self.request(method, f"{CLIENT}/room_keys/keys{path}", body, version=version)


def one_time_keys(*names, algorithm=ONE_TIME):
    return {f"{algorithm}:{name}": {"key": str(name), "signatures": {}} for name in names}


def room_key(ciphertext="abc", **fields):
    key = {"first_message_index": 5, "forwarded_count": 5, "is_verified": False}
    return key | {"session_data": {"ciphertext": ciphertext}} | fields
