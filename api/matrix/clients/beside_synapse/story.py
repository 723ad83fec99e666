"""What has happened in a conversation, by the steps that Synapse accepted. It lets `allowed.py` match narrowly."""

import re
from dataclasses import dataclass
from functools import cached_property

from .player import Step, number_of
from .servers import Json

MEMBERSHIPS = {"kick": "leave", "unban": "leave", "set m.room.member": "join"}
MEMBERSHIPS |= {kind: kind for kind in ("join", "leave", "invite", "knock", "ban")}
VISIBILITY = "m.room.history_visibility"


def room_in(text: str) -> str:
    found = re.search(r"<!\w+>", text)
    return found[0] if found else ""


@dataclass
class Story:
    name: str
    steps: list[Step]
    # Those of Synapse.
    answers: list[Json]

    @cached_property
    def writes(self) -> list[tuple[int, Step]]:
        return [(at, step) for at, step in enumerate(self.steps) if step.writes and "errcode" not in self.answers[at]]

    def in_room(self, room: str, through: int) -> list[tuple[int, Step]]:
        return [(at, step) for at, step in self.writes if at <= through and room_in(step.path) == room]

    def origin(self, name: str) -> Step:
        return self.steps[number_of(name)]

    def target(self, event: str) -> str:
        """Returns what the event redacts or has a relation to, or an empty name."""
        step = self.origin(event)
        return str(step.path.split("/")[4] if step.kind == "redact" else self.relation(event).get("event_id", ""))

    def relation(self, event: str) -> Json:
        return dict((self.origin(event).body or {}).get("m.relates_to", {}))

    def is_redacted(self, event: str, through: int) -> bool:
        return any(at <= through and f"/redact/{event}/" in step.path for at, step in self.writes)

    def ignores(self, user: str, other: str, through: int) -> bool:
        lists = [step.body for at, step in self.writes if at <= through and (step.kind, step.user) == ("ignore", user)]
        return bool(lists) and f"<@{other}>" in lists[-1]["ignored_users"]

    def memberships(self, room: str, user: str, through: int) -> list[tuple[int, str]]:
        first, made_at, own = self.origin(room), number_of(room), f"<@{user}>"
        changes = [(-1, "leave")]
        if first.user == user or own in first.body.get("invite", []):
            changes.append((made_at, "join" if first.user == user else "invite"))
        elif first.kind == "upgrade" and self.membership(room_in(first.path), user, made_at) == "ban":
            changes.append((made_at, "ban"))
        for at, step in self.in_room(room, through):
            if step.kind in MEMBERSHIPS and step.body.get("user_id", f"<@{step.user}>") == own:
                changes.append((at, MEMBERSHIPS[step.kind]))
        return changes

    def membership(self, room: str, user: str, through: int) -> str:
        return self.memberships(room, user, through)[-1][1]

    def visibility(self, room: str, through: int) -> str:
        first = self.origin(room)
        contents = [event["content"] for event in first.body.get("initial_state", []) if event["type"] == VISIBILITY]
        contents += [step.body for _, step in self.in_room(room, through) if step.kind == f"set {VISIBILITY}"]
        if contents:
            return str(contents[-1]["history_visibility"])
        return self.visibility(room_in(first.path), number_of(room)) if first.kind == "upgrade" else "shared"

    def may_read(self, room: str, user: str, event: str, now: int) -> bool:
        """Applies the specification's rules of history visibility."""
        at = number_of(event)
        visibilities = {self.visibility(room, moment) for moment in (at - 1, at)}
        memberships = {self.membership(room, user, moment) for moment in (at - 1, at)}
        if at == number_of(room):
            first, kind = self.origin(room), event[:-1].partition(" ")[2]
            later = [it["type"] for it in first.body.get("initial_state", [])] + ["m.room.name", "m.room.topic"]
            invitations = [f"m.room.member {it[1:-1]}" for it in first.body.get("invite", [])]
            if kind == VISIBILITY:
                visibilities.add("shared")
            elif kind not in later + invitations:
                visibilities = {"shared"}
            if kind not in invitations or f"m.room.member @{user}" not in invitations[: invitations.index(kind) + 1]:
                memberships.discard("invite")
        joins_later = any(moment >= at and it == "join" for moment, it in self.memberships(room, user, now))
        return (
            "world_readable" in visibilities
            or "join" in memberships
            or ("shared" in visibilities and joins_later)
            or ("invited" in visibilities and "invite" in memberships)
        )
