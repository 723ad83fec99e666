"""Plays steps on one server. Steps and answers have names for all ids, so that they are equal for both servers.

A user is `<@ada>`, and an alias `<#lobby>`. A room or event is named after the step that made it: `<!3>`, `<$7>`.
The time at which a step began is `<t7>`.
"""

import json
import re
import time
from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote, urlencode

from .local_nodes import until
from .servers import CLIENT, SERVER, WAIT_S, Json, Server, Synapse

USERS = ["ada", "bob", "cyd", "dee"]
NAME = re.compile(r"<(?:[@#!$~][^<>]+|t\d+)>")
# More pages mean that the tokens lead in a circle.
PAGES_MAX = 100


@dataclass
class Step:
    # What the user does. It chooses how the answer is read, and groups the differences.
    kind: str
    user: str
    method: str
    path: str
    body: Any = None
    query: Json = field(default_factory=dict)

    @property
    def writes(self) -> bool:
        return self.method != "GET" and self.kind not in ("sliding", "search")

    def __str__(self) -> str:
        details = [json.dumps(part, ensure_ascii=False)[:400] for part in (self.query, self.body) if part]
        return " ".join([f"{self.user or 'nobody'}:", self.method, self.path, *details])


def number_of(name: str) -> int:
    """Returns the step that has made a room or an event."""
    return int(name[2:-1].partition(" ")[0])


def events_in(value: Any) -> Iterator[Json]:
    if isinstance(value, dict):
        if {"event_id", "origin_server_ts", "type"} <= value.keys():
            yield value
        value = list(value.values())
    if isinstance(value, list):
        for item in value:
            yield from events_in(item)


class Player:
    def __init__(self, server: Server, conversation: str) -> None:
        self.server, self.suffix = server, f"-{conversation}"
        self.steps: list[Step] = []
        self.raw_answers: list[Json] = []
        self.began_ms: list[int] = []
        self.positions: dict[tuple[str, str], Json] = {}
        self.ids: dict[str, str] = {}
        self.tokens = {user: server.create_user(user + self.suffix) for user in USERS}
        for user in USERS:
            self.call(Step("profile", user, "PUT", f"v3/profile/<@{user}>/displayname", {"displayname": user.title()}))

    def play(self, step: Step) -> str | None:
        """Returns None for a refusal, and otherwise the name of what the step has made or found, if anything."""
        number = len(self.steps)
        # An event's time tells which step made it, so no two steps share a millisecond.
        time.sleep(0.002)
        self.began_ms.append(time.time_ns() // 1_000_000)
        time.sleep(0.001)
        self.ids[f"<t{number}>"] = str(self.began_ms[-1])
        answer = self.perform(step)
        self.steps.append(step)
        self.raw_answers.append(answer)
        if "errcode" in answer:
            return None
        if "access_token" in answer and "device_id" in answer:
            self.tokens[answer["device_id"]] = answer["access_token"]
        made = answer.get("event_id") or answer.get("room_id") or answer.get("replacement_room")
        return self.name(made, f"<{made[0]}{number}>") if made and step.writes else ""

    def answers(self) -> list[Json]:
        """Returns all answers, with names in place of the ids."""
        names = {real: name for name, real in self.ids.items()}
        writes = [number for number, step in enumerate(self.steps) if step.writes]
        for event in events_in(self.raw_answers):
            number = writes[bisect_right(writes, event["origin_server_ts"], key=self.began_ms.__getitem__) - 1]
            key = event.get("state_key", "").partition(self.suffix)[0]
            names.setdefault(event["event_id"], f"<${number} {event['type']} {names.get(key, key)}".strip() + ">")
        text = re.sub(r'(?<=")[!$][^"]+', lambda found: names.get(found[0], found[0]), json.dumps(self.raw_answers))
        text = re.sub(rf"([@#]\w+){self.suffix}:{SERVER}", r"<\1>", text)
        return list(json.loads(text))

    def name(self, real: str, new_name: str) -> str:
        name = next((name for name, known in self.ids.items() if known == real), new_name)
        self.ids[name] = real
        return name

    def real(self, found: re.Match[str]) -> str:
        name = found[0][1:-1]
        if name[0] in "@#":
            return f"{name}{self.suffix}:{SERVER}"
        # `<~lobby>` is an alias or a user without its sign and server.
        return name[1:] + self.suffix if name[0] == "~" else self.ids.get(found[0], f"{name[0]}unknown:{SERVER}")

    def call(self, step: Step, **more: Any) -> Json:
        path = NAME.sub(lambda found: quote(self.real(found), safe=""), step.path)
        body, query = json.loads(NAME.sub(self.real, json.dumps([step.body, step.query])))
        query = {key: value if isinstance(value, str) else json.dumps(value) for key, value in (query | more).items()}
        path = (path if path.startswith("/") else f"{CLIENT}/{path}") + (f"?{urlencode(query)}" if query else "")
        status, answer = self.server.call(self.tokens.get(step.user), step.method, path, body)
        if status >= 400:
            return {"errcode": f"{status} {answer.get('errcode')}", "error": answer.get("error")}
        return answer if isinstance(answer, dict) else {"chunk": answer}

    def perform(self, step: Step) -> Json:
        if step.kind in ("sync", "sliding"):
            return self.sync(step)
        if step.kind in ("messages", "relations", "threads"):
            return self.pages(step)
        if step.kind == "await":
            # Synapse brings a new profile to the rooms after its answer.
            wanted = step.body.items()
            if isinstance(self.server, Synapse):
                until(lambda: wanted <= self.call(Step("state", step.user, "GET", step.path)).items(), seconds=WAIT_S)
            return {}
        if step.kind in ("ignore", "forget"):
            # A client then drops what it has stored.
            self.positions = {key: position for key, position in self.positions.items() if key[0] != step.user}
        return self.call(step)

    def pages(self, step: Step) -> Json:
        events: list[Json] = []
        position: Json = {}
        for _ in range(PAGES_MAX):
            page = self.call(step, **position)
            if "errcode" in page:
                return page
            events += page["chunk"]
            if not (token := page.get("end") or page.get("next_batch")):
                return {"chunk": events}
            position = {"from": token}
        return {"errcode": "endless pages"}

    def sync(self, step: Step) -> Json:
        """Continues the user's sync. It scrolls back from each gap, and puts these events into the room's `earlier`."""
        position = self.positions.get((step.user, step.kind), {})
        answer = self.call(step, **position)
        if "errcode" in answer:
            return answer
        rooms = answer.get("rooms", {})
        if step.kind == "sync":
            self.positions[step.user, step.kind] = {"since": answer["next_batch"]}
            timelines = {room_id: room.get("timeline", {}) for room_id, room in rooms.get("join", {}).items()}
        else:
            self.positions[step.user, step.kind], timelines = {"pos": answer["pos"]}, rooms
        for room_id, timeline in timelines.items():
            if timeline.get("limited") and "prev_batch" in timeline:
                query = {"dir": "b", "limit": 100, "from": timeline["prev_batch"]}
                earlier = self.pages(Step("messages", step.user, "GET", f"v3/rooms/{room_id}/messages", None, query))
                timeline["earlier"] = earlier.get("chunk", [])[::-1]
        return answer | {"is_initial": not position}
