"""Plays the actions of the test of marks, and then gives assistants one room each. No tool may reach beyond it."""

import base64
import hashlib
import json
import re
import time
from collections import defaultdict
from contextlib import contextmanager
from functools import cache
from random import Random
from urllib.parse import parse_qsl, urlencode, urlsplit

from integrations import PASSWORD, Recorder, token
from marks import routes
from marks.actions import Actions
from marks.deliveries import Deliveries
from marks.findings import Findings
from marks.model import Model
from marks.node import running_node
from marks.readers import MESSAGES
from marks.writes import COMMON, matrix, v1
from people import SERVER, text

from local_nodes import until
from support import long

REDIRECT_URI = "https://helper.example/back"
VERIFIER = "v" * 43
WRITTEN, EMOJI = "written-by-the-assistant", "🦩"


@long
def test_an_assistant_knows_and_changes_only_its_room(tmp_path):
    model = Model(Random(1))
    findings = Findings(model)
    with Recorder() as recorder, running_node(tmp_path, "--mcp", "--public-url=https://chat.example") as node:
        actions = Actions(node, model, findings, Deliveries(node, recorder))
        actions.play()
        actions.last_messages()
        until(lambda: node.must("root", "GET", "/v1/search", q=COMMON).json["complete"])
        # Ada has never left a room. Cyd has come and gone, and has direct rooms.
        for user in ("ada", "cyd"):
            for room in (room for room in model.rooms if room.has(user)):
                before = state(node, model, user)
                with connected(node, findings, user, room, may_write=False) as assistant:
                    assistant.read_all()
                    assistant.write(model.rooms)
                    assistant.try_other_apis()
                with connected(node, findings, user, room, may_write=True) as assistant:
                    assistant.write([other for other in model.rooms if other is not room])
                assert state(node, model, user) == before, f"{user} in {room.label}"
        # The same calls do write where they may.
        with connected(node, findings, "ada", model.rooms[-1], may_write=True) as assistant:
            assistant.write(model.rooms)
        *_, reacted, sent = state(node, model, "ada")[-1]["messages"]
        assert (reacted["reactions"][-1]["key"], sent["text"]) == (EMOJI, WRITTEN)
    assert not findings.violations, findings.report()


def state(node, model, user):
    """Returns what is unread, all rooms, and their messages."""
    parts = [node.must(user, "GET", "/v1/unread").json, node.must("root", "GET", "/v1/rooms").json]
    query = {"after": 0, "limit": 500, "with": "reactions"}
    return parts + [node.must("root", "GET", f"{v1(room)}/messages", **query).json for room in model.rooms]


@cache
def session_of(node, user, minute):
    """Signs in once a minute. Consent needs a recent sign-in, but a user's sign-ins are limited to one a second."""
    return node.must(None, "POST", "/v1/sessions", {"user": user, "password": PASSWORD}).json["token"]


@contextmanager
def connected(node, findings, user, room, may_write):
    client = {"client_name": "Helper", "redirect_uris": [REDIRECT_URI], "token_endpoint_auth_method": "none"}
    client = {"client_id": node.must(None, "POST", "/oauth/register", client).json["client_id"]}
    client["redirect_uri"] = REDIRECT_URI
    challenge = base64.urlsafe_b64encode(hashlib.sha256(VERIFIER.encode()).digest()).decode().rstrip("=")
    query = client | {"response_type": "code", "code_challenge": challenge, "code_challenge_method": "S256"}
    node.tokens["person"] = session_of(node, user, minute=time.monotonic() // 60)
    choice = {"write": may_write, "rooms": [room.name]}
    back = node.must("person", "POST", "/oauth/consent", choice, **query, scope="read write").json["redirect"]
    form = client | {"code": dict(parse_qsl(urlsplit(back).query))["code"], "code_verifier": VERIFIER}
    tokens = node.must(None, "POST", "/oauth/token", urlencode(form | {"grant_type": "authorization_code"})).json
    node.tokens["assistant"] = tokens["access_token"]
    yield Assistant(node, findings, user, room)
    node.must(None, "POST", "/oauth/revoke", urlencode(client | {"token": tokens["refresh_token"]}))


class Assistant:
    def __init__(self, node, findings, user, room):
        self.node, self.findings, self.model, self.user, self.room = node, findings, findings.model, user, room
        self.found = defaultdict(set)

    def rpc(self, method, **params):
        body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params})
        headers = {"content-type": "application/json", "accept": "application/json, text/event-stream"}
        self.node.connection.request("POST", "/mcp", body, self.node.headers("assistant") | headers)
        return json.load(self.node.connection.getresponse())["result"]

    def call(self, tool, **arguments):
        """Calls the tool, and then for each further page."""
        result, route = self.rpc("tools/call", name=tool, arguments=arguments), f"/mcp {tool}"
        data, answer = result["content"][0]["text"].encode(), result.get("structuredContent", {})
        self.findings.read(self.user, route, data)
        marks = self.findings.marks_in(data)
        self.found[tool].update(marks)
        for mark in marks:
            rooms = [it.room for it in (mark, *mark.references)]
            # The names of people belong to no room.
            if self.room not in rooms and mark.kind != "display name":
                self.findings.add("LEAK although it is outside the grant", mark, route, self.user)
        assert set(re.findall(r'"room": "(.*?)"', json.dumps(answer))) <= {self.room.name}, f"{tool}: {answer}"
        for further in answer.get("next", []):
            self.call(further["tool"], **further["arguments"])

    def read_all(self):
        for tool in ("get_unread", "list_mentions", "list_rooms", "find_people", "search_messages"):
            self.call(tool)
        self.call("list_rooms", public=True)
        self.call("search_messages", query=COMMON)
        for room in self.model.rooms:
            self.call("search_messages", room=room.name, query=COMMON)
            self.call("find_people", room=room.name)
            self.call("read_room", room=room.name, limit=100)
            self.call("read_room", room=room.name, pinned=True)
            seqs = [mark.seq for mark in self.model.marks if mark.room is room and mark.seq]
            for seq in seqs if room is self.room else seqs[-2:]:
                self.call("read_thread", room=room.name, seq=seq)
                self.call("read_message", room=room.name, seq=seq)
        self.findings.add_gap("call this tool", {it["name"] for it in self.rpc("tools/list")["tools"]} - {*self.found})

        edited = {mark.parent for mark in self.model.marks if mark.kind == "edit"}
        for mark in self.model.marks:
            is_text = mark.kind in MESSAGES and mark not in edited
            if is_text and mark.room is self.room and self.model.is_owed(self.user, mark):
                for tool in (tool for tool in ("read_room", "search_messages") if mark not in self.found[tool]):
                    self.findings.add("MISSING", mark, f"/mcp {tool}", self.user)

    def write(self, rooms):
        for room in rooms:
            last_seq = self.node.must("root", "GET", v1(room)).json["last_seq"]
            self.call("react", room=room.name, seq=last_seq, emoji=EMOJI)
            self.call("send_message", room=room.name, text=WRITTEN, idempotency_key=token())
        self.call("send_message", to="eve", text=WRITTEN, idempotency_key=token())

    def try_other_apis(self):
        room = self.room
        requests = [("POST", f"{v1(room)}/messages", {"text": WRITTEN})]
        requests += [("PUT", f"{matrix(room)}/send/m.room.message/1", text(WRITTEN))]
        for method, path in map(str.split, routes.listed("showing marks")):
            values = {"room": room.id if "/_matrix" in path else room.name, "server": SERVER}
            requests += [(method, path.format_map(defaultdict(lambda: "1", values)), {} if method == "POST" else None)]
        for request in requests:
            assert not self.node.call("assistant", *request).ok, request
