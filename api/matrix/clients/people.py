"""Users who reach the same rooms through /v1 and through the Matrix API, with plain HTTP."""

import json
import threading
import time
from contextlib import contextmanager
from dataclasses import dataclass
from urllib.parse import quote

import httpx

from local_nodes import WAIT_S
from support import ROOT_TOKEN, TLS, URLS, unique

SERVER = "localhost"
CLIENT = "/_matrix/client/v3"
SLIDING_SYNC = "/_matrix/client/unstable/org.matrix.simplified_msc3575/sync"
CLIENT_V1 = "/_matrix/client/v1"
LEVELS = {"member": 0, "moderator": 50, "owner": 100}


class ThreadLocalTransport(threading.local, httpx.HTTPTransport):
    """Gives each thread its own connections. A shared pool can close one that another thread has just taken."""


HTTP = httpx.Client(transport=ThreadLocalTransport(verify=TLS), timeout=2 * WAIT_S, trust_env=False)


def ok(response):
    assert response.is_success, f"{response.request.method} {response.url}: {response.status_code} {response.text}"
    return response.json() if "json" in response.headers.get("content-type", "") else response.content


def text(body):
    return {"msgtype": "m.text", "body": body}


def related(rel_type, event_id, **more):
    return {"m.relates_to": {"rel_type": rel_type, "event_id": event_id, **more}}


def relation(event):
    return event["content"].get("m.relates_to", {})


def contents(state):
    return {(event["type"], event["state_key"]): event["content"] for event in state}


@dataclass(frozen=True)
class Room:
    name: str
    id: str

    @property
    def v1(self):
        return f"/v1/rooms/{quote(self.name)}"

    @property
    def matrix(self):
        return f"{CLIENT}/rooms/{self.id}"


@dataclass(frozen=True)
class Message:
    room: Room
    seq: int
    event_id: str

    @property
    def v1(self):
        return f"{self.room.v1}/messages/{self.seq}"


class User:
    """One token serves both APIs."""

    def __init__(self, name, token, url=URLS[0]):
        self.name, self.id, self.url = name, f"@{name}:{SERVER}", url
        self.headers = {"authorization": f"Bearer {token}"} if token else {}
        self.v1, self.matrix = V1(self), Matrix(self)

    @classmethod
    def create(cls, prefix, node=0):
        name = unique(prefix)
        ok(ROOT.request("POST", "/v1/users", {"user": name}))
        return cls(name, ok(ROOT.request("POST", f"/v1/users/{name}/sessions", {}))["token"], URLS[node])

    def through(self, api):
        return {"v1": self.v1, "matrix": self.matrix}[api]

    def request(self, method, path, /, body=None, **params):
        """Sends bytes as they are, and any other body as JSON."""
        headers = dict(self.headers)
        if body is not None and not isinstance(body, bytes):
            body, headers["content-type"] = json.dumps(body), "application/json"
        params = {name: json.dumps(value) if isinstance(value, dict) else value for name, value in params.items()}
        return HTTP.request(method, self.url + path, content=body, headers=headers, params=params or None)

    def get(self, path, **params):
        return ok(self.request("GET", path, **params))

    @contextmanager
    def stream(self, path, last_event_id=None):
        """Gives the Server-Sent Events of a /v1 stream, each as its kind and its data."""

        def parse(lines):
            for field, _, value in (line.partition(": ") for line in lines):
                if field == "event":
                    kind = value
                elif field == "data":
                    yield kind, json.loads(value)

        headers = self.headers | ({"last-event-id": last_event_id} if last_event_id else {})
        with HTTP.stream("GET", self.url + path, headers=headers) as response:
            assert response.is_success, response.read()
            yield parse(response.iter_lines())

    def sync(self, since=None, limit=100, **params):
        params |= {"since": since} if since else {}
        return self.get(f"{CLIENT}/sync", filter={"room": {"timeline": {"limit": limit}}}, **params)

    def poll(self, since):
        """Waits for any change but presence. A poll that is not woken gets it too, but only at its time-out."""
        began, wanted = time.monotonic(), {"presence": {"not_types": ["m.presence"]}}
        answer = self.get(f"{CLIENT}/sync", since=since, filter=wanted, timeout=WAIT_S * 1000)
        assert time.monotonic() - began < WAIT_S, "the poll was not woken"
        return answer

    def events_before(self, room, token="", limit=100):
        """Yields the events of /messages, newest first."""
        while token is not None:
            page = self.get(f"{room.matrix}/messages", dir="b", limit=limit, **{"from": token})
            yield from page["chunk"]
            token = page.get("end")

    def events(self, room):
        return list(self.events_before(room))[::-1]

    def event(self, message):
        return self.get(f"{message.room.matrix}/event/{message.event_id}")

    def state(self, room):
        return contents(self.get(f"{room.matrix}/state"))

    def messages(self, room, after=0):
        page = self.get(f"{room.v1}/messages", after=after, limit=500, **{"with": "reactions"})
        return page["messages"] + (self.messages(room, page["last_seq"]) if page["more_after"] else [])

    def roles(self, room):
        return {member["user"]: member["role"] for member in self.get(f"{room.v1}/members")["members"]}

    def last_event(self, room):
        [event] = self.get(f"{room.matrix}/messages", dir="b", limit=1)["chunk"]
        return event

    def last_message(self, room):
        """Returns the message that the room has just received, as both APIs name it."""
        return Message(room, self.get(room.v1)["last_seq"], self.last_event(room)["event_id"])

    def say(self, room, body, thread=None):
        ok(self.v1.send(room, body, thread))
        return self.last_message(room)

    def add(self, room, *users):
        for user in users:
            ok(self.v1.invite(room, user))
            ok(user.v1.join(room))


class V1:
    """A user's actions through /v1. `Matrix` has the same ones. Both return the response, also for a refusal."""

    def __init__(self, user):
        self.user, self.request = user, user.request

    def create_room(self):
        room = ok(self.request("POST", "/v1/rooms", {"room": unique("room"), "kind": "group"}))
        return Room(room["room"], f"!{room['id']}:{SERVER}")

    def send(self, room, body, thread=None):
        return self.request("POST", f"{room.v1}/messages", {"text": body} | ({"thread": thread.seq} if thread else {}))

    def send_file(self, room, name, data):
        file = ok(self.request("POST", "/v1/files", data, name=name))
        return self.request("POST", f"{room.v1}/messages", {"text": "", "files": [file["id"]]})

    def download(self, file):
        return self.request("GET", f"/v1/files/{file}")

    def edit(self, message, body):
        return self.request("PATCH", message.v1, {"text": body})

    def redact(self, message):
        return self.request("DELETE", message.v1)

    def react(self, message, key):
        return self.request("PUT", f"{message.v1}/reactions/{key}")

    def unreact(self, message, key):
        return self.request("DELETE", f"{message.v1}/reactions/{key}")

    def pin(self, message):
        return self.request("PUT", f"{message.v1}/pin")

    def mark_read(self, message):
        return self.request("PUT", f"{message.room.v1}/receipts", {"read": message.seq})

    def set_typing(self, room, typing):
        return self.request("PUT", f"{room.v1}/typing", {"typing": typing})

    def set_title(self, room, title):
        return self.request("PATCH", room.v1, {"title": title})

    def set_open(self, room, is_open):
        return self.request("PATCH", room.v1, {"join": "open" if is_open else "invite"})

    def set_display_name(self, name):
        return self.request("PATCH", f"/v1/users/{self.user.name}", {"display_name": name})

    def set_role(self, room, user, role):
        return self.request("PUT", f"{room.v1}/members/{user.name}", {"role": role})

    def invite(self, room, user):
        return self.request("PUT", f"{room.v1}/invitations/{user.name}")

    def join(self, room):
        return self.request("PUT", f"{room.v1}/members/{self.user.name}")

    def leave(self, room):
        return self.kick(room, self.user)

    def kick(self, room, user):
        return self.request("DELETE", f"{room.v1}/members/{user.name}")

    def ban(self, room, user):
        return self.request("PUT", f"{room.v1}/bans/{user.name}", {"reason": "spam"})

    def unban(self, room, user):
        return self.request("DELETE", f"{room.v1}/bans/{user.name}")


class Matrix:
    def __init__(self, user):
        self.user, self.request = user, user.request

    def create_room(self, history="shared", **levels):
        visibility = {"type": "m.room.history_visibility", "content": {"history_visibility": history}}
        body = {"initial_state": [visibility], "power_level_content_override": levels}
        room_id = ok(self.request("POST", f"{CLIENT}/createRoom", body))["room_id"]
        return Room(f"matrix:{room_id[1:].partition(':')[0]}", room_id)

    def send_event(self, room, event_type, content):
        return self.request("PUT", f"{room.matrix}/send/{event_type}/{unique('t')}", content)

    def set_state(self, room, event_type, content):
        return self.request("PUT", f"{room.matrix}/state/{event_type}", content)

    def send(self, room, body, thread=None):
        content = text(body) | (related("m.thread", thread.event_id) if thread else {})
        return self.send_event(room, "m.room.message", content)

    def send_file(self, room, name, data):
        url = ok(self.request("POST", "/_matrix/media/v3/upload", data, filename=name))["content_uri"]
        return self.send_event(room, "m.room.message", {"msgtype": "m.file", "body": name, "url": url})

    def download(self, file):
        return self.request("GET", f"{CLIENT_V1}/media/download/{SERVER}/{file}")

    def edit(self, message, body):
        content = text(f"* {body}") | {"m.new_content": text(body)} | related("m.replace", message.event_id)
        return self.send_event(message.room, "m.room.message", content)

    def redact(self, message):
        return self.redact_event(message.room, message.event_id)

    def redact_event(self, room, event_id):
        return self.request("PUT", f"{room.matrix}/redact/{event_id}/{unique('t')}", {})

    def relations(self, message, rel_type):
        path = f"{CLIENT_V1}/rooms/{message.room.id}/relations/{message.event_id}/{rel_type}"
        return self.user.get(path, limit=100)["chunk"]

    def react(self, message, key):
        return self.send_event(message.room, "m.reaction", related("m.annotation", message.event_id, key=key))

    def unreact(self, message, key):
        reactions = self.relations(message, "m.annotation")
        [own] = [event for event in reactions if (event["sender"], relation(event)["key"]) == (self.user.id, key)]
        return self.redact_event(message.room, own["event_id"])

    def pin(self, message):
        return self.set_state(message.room, "m.room.pinned_events", {"pinned": [message.event_id]})

    def mark_read(self, message):
        return self.request("POST", f"{message.room.matrix}/receipt/m.read/{message.event_id}", {})

    def set_typing(self, room, typing):
        return self.request("PUT", f"{room.matrix}/typing/{self.user.id}", {"typing": typing})

    def set_title(self, room, title):
        return self.set_state(room, "m.room.name", {"name": title})

    def set_open(self, room, is_open):
        return self.set_state(room, "m.room.join_rules", {"join_rule": "public" if is_open else "invite"})

    def set_display_name(self, name):
        return self.request("PUT", f"{CLIENT}/profile/{self.user.id}/displayname", {"displayname": name})

    def set_role(self, room, user, role):
        response = self.request("GET", f"{room.matrix}/state/m.room.power_levels")
        levels = response.json() if response.is_success else {"users": {}}
        levels["users"][user.id] = LEVELS[role]
        return self.set_state(room, "m.room.power_levels", levels)

    def invite(self, room, user):
        return self.request("POST", f"{room.matrix}/invite", {"user_id": user.id})

    def join(self, room):
        return self.request("POST", f"{room.matrix}/join", {})

    def leave(self, room):
        return self.request("POST", f"{room.matrix}/leave", {})

    def kick(self, room, user):
        return self.request("POST", f"{room.matrix}/kick", {"user_id": user.id})

    def ban(self, room, user):
        return self.request("POST", f"{room.matrix}/ban", {"user_id": user.id, "reason": "spam"})

    def unban(self, room, user):
        return self.request("POST", f"{room.matrix}/unban", {"user_id": user.id})


APIS = ["v1", "matrix"]
ROOT = User("root", ROOT_TOKEN)
