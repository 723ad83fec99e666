"""Turns answers into what a client would show. So the servers may cut pages and syncs differently."""

import json
from collections import defaultdict
from collections.abc import Iterator
from copy import deepcopy
from dataclasses import dataclass, field

from .player import Step
from .servers import Json

# Each server chooses these values itself.
OPAQUE = {"access_token", "content_uri", "expires_in", "unused_expires_at", "origin_server_ts"}


def screens(steps: list[Step], answers: list[Json]) -> Iterator[Json]:
    clients: dict[tuple[str, str], Client] = {}
    for step, answer in zip(steps, answers, strict=True):
        if "errcode" in answer:
            yield {"errcode": answer["errcode"]}
        elif step.kind in ("sync", "sliding"):
            if answer["is_initial"]:
                is_lazy = step.kind == "sync" and step.query["filter"]["room"]["state"]["lazy_load_members"]
                clients[step.user, step.kind] = Client(f"<@{step.user}>", is_lazy)
            client = clients[step.user, step.kind]
            (client.sync if step.kind == "sync" else client.slide)(answer)
            yield deepcopy(client.screen())
        else:
            yield page(step.kind, answer)


def page(kind: str, answer: Json) -> Json:
    match kind:
        case "messages" | "relations" | "threads":
            return timeline(answer["chunk"], bundled=True)
        case "event":
            return timeline([answer], bundled=True)
        case "context":
            return timeline([*answer["events_before"][::-1], answer["event"], *answer["events_after"]], bundled=True)
        case "state" | "members":
            return {"state": room_state(answer["chunk"])}
        case "aliases":
            return {"aliases": sorted(answer["aliases"])}
    return {key: key in OPAQUE or value for key, value in answer.items()}


def room_state(events: list[Json]) -> Json:
    return {f"<{event['type']} {event['state_key']}>": event["content"] for event in events if "state_key" in event}


def timeline(events: list[Json], bundled: bool) -> Json:
    names = [event["event_id"] for event in events]
    return {"order": names, "events": {event["event_id"]: tile(event, bundled) for event in events}}


def tile(event: Json, bundled: bool) -> Json:
    """`bundled` includes the relations. A sync need not bundle them, because its client gets the related events."""
    unsigned = event.get("unsigned", {})
    shown = {key: event.get(key) for key in ("type", "sender", "state_key", "content", "redacts")}
    shown |= {key: unsigned.get(key) for key in ("membership", "prev_content", "transaction_id")}
    shown["redacted_by"] = unsigned.get("redacted_because", {}).get("event_id")
    if bundled:
        relations = unsigned.get("m.relations", {})
        shown["edit"] = relations.get("m.replace", {}).get("event_id")
        shown["references"] = sorted(it["event_id"] for it in relations.get("m.reference", {}).get("chunk", []))
        if thread := relations.get("m.thread"):
            latest = thread["latest_event"]
            shown["thread"] = thread | {"latest_event": latest["event_id"], "edit": tile(latest, True)["edit"]}
    return shown


@dataclass
class Room:
    membership: str = ""
    events: list[Json] = field(default_factory=list)
    state: dict[tuple[str, str], Json] = field(default_factory=dict)
    preview: list[Json] = field(default_factory=list)
    # Those of the last sync.
    senders: set[str] = field(default_factory=set)
    receipts: Json = field(default_factory=dict)
    account_data: Json = field(default_factory=dict)
    details: Json = field(default_factory=dict)

    def set_state(self, events: list[Json]) -> None:
        self.state |= {(event["type"], event["state_key"]): event for event in events if "state_key" in event}

    def extend(self, batch: Json, events: list[Json]) -> None:
        has_gap = batch.get("limited") or batch.get("initial")
        if has_gap or self.membership != "join":
            # After a join or when it scrolls back, a client can get events that it has. Elsewhere that is a difference.
            again = {event["event_id"] for event in events}
            earlier = batch.get("earlier", []) if has_gap else self.events
            self.events = [event for event in earlier if event["event_id"] not in again]
        self.senders = {event["sender"] for event in events}
        self.events = self.events + events

    def notice(self, event: Json) -> None:
        if event["type"] == "m.typing":
            self.details["typing"] = sorted(event["content"]["user_ids"]) or None
            return
        for name, types in event["content"].items():
            for receipt_type, users in types.items():
                for user, receipt in users.items():
                    self.receipts[f"<{user} {receipt_type} {receipt.get('thread_id', 'all')}>"] = name

    def screen(self, is_lazy: bool) -> Json:
        if self.membership != "join":
            return {"membership": self.membership, "preview": room_state(self.preview)}
        # A client redacts by itself, so it does not matter whether an event came before its redaction or after it.
        redacted = {event.get("redacts") for event in self.events}

        def current(event: Json) -> Json:
            unsigned = event.get("unsigned", {})
            if event["event_id"] in redacted or "redacted_because" in unsigned:
                return event | {"content": "redacted", "unsigned": {}}
            if unsigned.get("replaces_state", "") in redacted:
                return event | {"unsigned": unsigned | {"prev_content": "redacted"}}
            return event

        shown = timeline([current(event) for event in self.events], bundled=False) | self.details
        state = room_state([current(event) for event in self.state.values()])
        if is_lazy:
            shown["senders"] = {user: state.get(f"<m.room.member {user}>") for user in self.senders}
            state = {key: content for key, content in state.items() if not key.startswith("<m.room.member ")}
        shown["state"] = state
        return shown | {"membership": "join", "receipts": self.receipts, "account_data": self.account_data}


def push_rule(rule: Json) -> Json:
    """The order of conditions and of actions means nothing, and neither does a highlight that is off."""
    off = {"set_tweak": "highlight", "value": False}
    lists = {key: rule.get(key, []) for key in ("conditions", "actions")}
    return rule | {key: sorted(json.dumps(it, sort_keys=True) for it in lists[key] if it != off) for key in lists}


def by_type(events: list[Json]) -> Json:
    return {event["type"]: None if event["content"] == {"tags": {}} else event["content"] for event in events}


class Client:
    def __init__(self, user: str, is_lazy: bool) -> None:
        self.user, self.is_lazy = user, is_lazy
        self.rooms: dict[str, Room] = defaultdict(Room)
        self.account_data: Json = {}

    def screen(self) -> Json:
        rooms = {name: it.screen(self.is_lazy) for name, it in self.rooms.items() if it.membership not in ("", "leave")}
        account_data = dict(self.account_data)
        kinds = account_data.pop("m.push_rules", {}).get("global", {})
        rules = {rule["rule_id"]: push_rule(rule) for kind in kinds.values() for rule in kind}
        return {"rooms": rooms, "account_data": account_data, "push_rules": rules}

    def own_membership(self, events: list[Json], default: str) -> str:
        own = [event for event in events if (event["type"], event.get("state_key")) == ("m.room.member", self.user)]
        return str(own[-1]["content"]["membership"]) if own else default

    def sync(self, answer: Json) -> None:
        self.account_data |= by_type(answer.get("account_data", {}).get("events", []))
        for section in ("leave", "knock", "invite", "join"):
            for name, update in answer.get("rooms", {}).get(section, {}).items():
                room = self.rooms[name]
                parts = ("state", "timeline", "ephemeral", "account_data", f"{section}_state")
                state, events, ephemeral, data, room.preview = (update.get(it, {}).get("events", []) for it in parts)
                room.set_state(state + events)
                room.extend(update.get("timeline", {}), events)
                room.membership = self.own_membership(state + events, section) if section == "leave" else section
                room.account_data |= by_type(data)
                if self.is_lazy:
                    room.details |= {key: it for key, it in update.get("summary", {}).items() if key.endswith("count")}
                for event in ephemeral:
                    room.notice(event)
                if "unread_notifications" in update:
                    counts = update.get("unread_thread_notifications", {}) | {"<main>": update["unread_notifications"]}
                    pairs = {key: [it["notification_count"], it["highlight_count"]] for key, it in counts.items()}
                    room.details["counts"] = {key: pair for key, pair in pairs.items() if any(pair)}

    def slide(self, answer: Json) -> None:
        for name, update in answer.get("rooms", {}).items():
            room, events, state = self.rooms[name], update.get("timeline", []), update.get("required_state", [])
            if update.get("initial"):
                room.state = {}
            room.set_state(state)
            room.extend(update, events)
            room.preview = update.get("invite_state", [])
            room.membership = self.own_membership(events + state + room.preview, room.membership)
            room.details |= {key: update[key] for key in ("joined_count", "invited_count") if key in update}
            room.details["unread"] = update.get("notification_count")
        extensions = answer.get("extensions", {})
        self.account_data |= by_type(extensions.get("account_data", {}).get("global", []))
        for name, events in extensions.get("account_data", {}).get("rooms", {}).items():
            self.rooms[name].account_data |= by_type(events)
        for name, event in extensions.get("typing", {}).get("rooms", {}).items():
            self.rooms[name].notice(event)
