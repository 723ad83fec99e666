"""Users act at random through both APIs. What each of them folds from /sync must equal /messages, /state and /v1."""

import random
from collections import Counter

import pytest

from people import APIS, CLIENT, LEVELS, User, ok, relation

from support import URLS, long, unique

STEPS = 120
# The chance that a client syncs after a step, and that it then compares what it has with the other reads.
SYNC_CHANCE, CHECK_CHANCE = 0.12, 0.3
KEYS = ["👍", "tea"]


class Client:
    """Keeps the state and the timeline of each joined room, as a Matrix client does."""

    def __init__(self, user, rooms, state_after):
        """`state_after` is the name of that section, or `None` for a client that takes state from the timeline."""
        self.user, self.rooms, self.since = user, {room.id: room for room in rooms}, None
        self.state_after = state_after
        self.state, self.timeline, self.invited = {}, {}, set()
        self.gaps = 0

    def sync(self, limit):
        wanted = {self.state_after.replace("state_after", "use_state_after"): "true"} if self.state_after else {}
        answer = self.user.sync(self.since, limit, **wanted)
        rooms, self.since = answer["rooms"], answer["next_batch"]
        self.invited = (self.invited - rooms["join"].keys() - rooms["leave"].keys()) | rooms["invite"].keys()
        for room_id in [*rooms["leave"], *rooms["invite"]]:
            self.state.pop(room_id, None)
            self.timeline.pop(room_id, None)
        for room_id, section in rooms["join"].items():
            timeline, known = section["timeline"], self.timeline.get(room_id, [])
            assert len(timeline["events"]) <= limit
            assert [name for name in section if "state" in name] == [self.state_after or "state"]
            changes = section[self.state_after or "state"]["events"] + ([] if self.state_after else timeline["events"])
            for event in changes:
                if "state_key" in event:
                    self.state.setdefault(room_id, {})[event["type"], event["state_key"]] = event
            if timeline["limited"]:
                known = self.fill_gap(self.rooms[room_id], known, timeline)
            self.timeline[room_id] = known + timeline["events"]

    def fill_gap(self, room, known, timeline):
        """Returns all events before the timeline. A member who has joined again may have lost the known ones."""
        self.gaps += 1
        indexes, gap = {event["event_id"]: index for index, event in enumerate(known)}, []
        for event in self.user.events_before(room, timeline["prev_batch"], limit=7):
            if event["event_id"] in indexes:
                return known[: indexes[event["event_id"]] + 1] + gap
            gap.insert(0, event)
        return gap

    def check(self, messages):
        user, joined = self.user, [self.rooms[room_id] for room_id in self.timeline]
        assert set(self.timeline) == set(user.get(f"{CLIENT}/joined_rooms")["joined_rooms"])
        assert {room.name for room in joined} == {room["room"] for room in user.get("/v1/rooms")["rooms"]}
        invitations = user.get("/v1/me/invitations")["invitations"]
        assert {self.rooms[room_id].name for room_id in self.invited} == {entry["room"] for entry in invitations}
        for room in joined:
            state, timeline = self.state[room.id], self.timeline[room.id]
            # Only a sync has the state events from between two stays.
            paged = ids(user.events(room))
            assert [event_id for event_id in ids(timeline) if event_id in paged] == paged
            assert len(set(ids(timeline))) == len(timeline)
            for event in timeline:
                if event["event_id"] not in paged:
                    assert "state_key" in event and event["unsigned"]["membership"] != "join"
                    assert state["m.room.history_visibility", ""]["content"]["history_visibility"] != "shared"
            assert sorted(ids(state.values())) == sorted(ids(user.get(f"{room.matrix}/state")))
            assert roles(state) == user.roles(room)
            assert state["m.room.name", ""]["content"]["name"] == user.get(room.v1)["title"]
            natives = unredacted(user.messages(room))
            assert render(timeline) == [render_native(native, messages[room]) for native in natives]


def ids(events):
    return [event["event_id"] for event in events]


def name_of(user_id):
    return user_id[1:].partition(":")[0]


def roles(state):
    levels, names = state["m.room.power_levels", ""]["content"]["users"], {at: role for role, at in LEVELS.items()}
    members = [key for (_, key), event in state.items() if event["content"].get("membership") == "join"]
    return {name_of(member): names[levels.get(member, 0)] for member in members}


def render(timeline):
    """Applies edits, reactions and redactions. Returns each message's id, sender, text and reactions."""
    redacted = {event["redacts"] for event in timeline if "redacts" in event}
    redacted |= {event["event_id"] for event in timeline if "redacted_because" in event["unsigned"]}
    messages = {}
    for event in timeline:
        if event["event_id"] in redacted:
            continue
        kind, target = relation(event).get("rel_type"), messages.get(relation(event).get("event_id"), {})
        if kind == "m.replace":
            target["text"] = event["content"]["m.new_content"]["body"]
        elif kind == "m.annotation":
            target.get("reactions", Counter())[relation(event)["key"]] += 1
        elif event["type"] == "m.room.message":
            messages[event["event_id"]] = {
                "id": event["event_id"],
                "sender": name_of(event["sender"]),
                "text": event["content"]["body"],
                "thread": relation(event).get("event_id"),
                "reactions": Counter(),
            }
    return list(messages.values())


def render_native(native, messages):
    return {
        "id": messages[native["seq"]].event_id,
        "sender": native["sender"],
        "text": native["text"],
        "thread": messages[native["thread"]].event_id if "thread" in native else None,
        "reactions": Counter({entry["key"]: entry["count"] for entry in native.get("reactions", [])}),
    }


def choose_action(rng, api, room, other, messages):
    """Returns the name and the arguments of an action. The server may still refuse it."""
    user = api.user
    if not user.request("GET", room.v1).is_success:
        return rng.choice([("join", room)] * 5 + [("leave", room), ("send", room, "from outside")])
    actions = [("send", room, unique("text"))] * 6
    actions += [("set_title", room, unique("title")), ("set_display_name", unique("name"))] + [("leave", room)] * 2
    if other.name in user.roles(room):
        actions += [("kick", room, other)] * 3 + [("ban", room, other)] * 2
        actions += [("set_role", room, other, rng.choice(["member", "moderator"]))] * 2
    else:
        actions += [("invite", room, other)] * 8 + [("unban", room, other)] * 4
    if natives := unredacted(user.messages(room))[-4:]:
        native, key = rng.choice(natives), rng.choice(KEYS)
        message = messages[native["seq"]]
        has_reacted = any(entry["key"] == key and entry["mine"] for entry in native.get("reactions", []))
        actions += [("unreact" if has_reacted else "react", message, key)] * (12 if has_reacted else 5)
        actions += [("redact", message), ("redact", message), ("pin", message)]
        if "thread" not in native:
            actions += [("send", room, unique("reply"), message)] * 2
        if native["sender"] == user.name:
            actions += [("edit", message, unique("edit"))] * 6
            actions += [("undo_edit", message)] * 4 * bool(user.matrix.relations(message, "m.replace"))
    return rng.choice(actions)


def unredacted(natives):
    return [native for native in natives if "redacted_at" not in native]


@pytest.mark.parametrize(
    ("seed", "history", "state_after"),
    [
        pytest.param(1, "shared", None, marks=long),
        (2, "invited", None),
        pytest.param(3, "joined", None, marks=long),
        pytest.param(1, "shared", "state_after", marks=long),
        pytest.param(2, "invited", "org.matrix.msc4222.state_after", marks=long),
        pytest.param(3, "joined", "state_after", marks=long),
    ],
)
def test_the_folded_sync_equals_the_other_reads(seed, history, state_after):
    rng = random.Random(seed)
    # Ada owns both rooms and never leaves, so Ada can name every message.
    ada, *others = users = [User.create(name) for name in ("ada", "bob", "cy", "dee")]
    rooms = [ada.v1.create_room(), ada.matrix.create_room(history)]
    for room in rooms:
        ok(ada.v1.set_title(room, "Tea house"))
        ok(ada.v1.set_open(room, True))
    clients = [Client(user, rooms, state_after) for user in users]
    messages, done = {room: {} for room in rooms}, Counter()

    for step in range(STEPS):
        user, room, through = rng.choice([ada, *users]), rng.choice(rooms), rng.choice(APIS)
        name, *arguments = choose_action(rng, user.through(through), room, rng.choice(others), messages[room])
        if (user, name) == (ada, "leave"):
            continue
        if name == "undo_edit":
            response = user.matrix.redact_event(room, rng.choice(ids(user.matrix.relations(*arguments, "m.replace"))))
        else:
            response = getattr(user.through(through), name)(*arguments)
        print(step, user.name, through, room.name, name, response.status_code)
        assert response.is_success or response.status_code in (403, 404, 409), response.text
        done[through] += response.is_success
        if name == "send" and response.is_success:
            message = ada.last_message(room)
            assert message.seq == len(messages[room]) + 1
            messages[room][message.seq] = message
        for client in clients:
            if rng.random() < SYNC_CHANCE or step == STEPS - 1:
                client.user.url = rng.choice(URLS)
                client.sync(limit=rng.randint(1, 4))
                if rng.random() < CHECK_CHANCE or step == STEPS - 1:
                    client.check(messages)

    # The run must not pass because nothing happened.
    assert min(done[api] for api in APIS) > STEPS / 5
    assert sum(client.gaps for client in clients) > 10
