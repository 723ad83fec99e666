"""A random conversation of four users. It is made while Synapse answers, so most of its steps are allowed ones.

It avoids the writes that the servers treat differently on purpose, because all later answers would differ too.
`fixed.py` has those.
"""

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from random import Random

from .player import number_of
from .servers import Json
from .user import Name, User, related, state, text

ACTIONS = 36
# The share of steps that any user takes, whatever their rights.
CARELESS = 0.1
VISIBILITIES = ["shared", "shared", "invited", "joined", "world_readable"]
HIGHLIGHT = ["notify", {"set_tweak": "highlight"}]
MEMBERSHIP_AFTER = {"kick": "leave", "unban": "leave"}
LIKELY_AFTER = {
    "leave": ["join", "join", "invite", "invite", "knock", "ban"],
    "invite": ["join", "join", "join", "leave", "kick"],
    "knock": ["invite", "invite", "kick", "leave"],
    "join": ["leave", "leave", "kick", "ban"],
    "ban": ["unban", "unban", "join"],
}


@dataclass
class Event:
    name: str
    sender: User
    is_message: bool = False
    thread: Name = None


@dataclass
class Room:
    name: Name
    owner: User
    members: dict[User, str]
    join_rule: str
    events: list[Event] = field(default_factory=list)
    # The number of the step in which each user last joined.
    joined_at: dict[User, int] = field(default_factory=dict)
    has_own_levels: bool = False
    # Whether the levels have ever kept members from sending messages.
    has_muted: bool = False
    is_replaced: bool = False


class Conversation:
    def __init__(self, seed: int, users: list[User]) -> None:
        self.random, self.users = Random(seed), users
        self.pick = self.random.choice
        self.rooms: list[Room] = []
        self.ignored: dict[User, list[User]] = {user: [] for user in users}
        self.nicknamed: set[User] = set()

    def play(self) -> None:
        for user in self.users:
            user.timeline_limit, user.counts_threads = self.pick([2, 5, 50]), self.chance(0.5)
            user.is_lazy = self.chance(0.3)
        self.create()
        weights: dict[Callable[[], None], int] = {self.say: 14, self.sync: 10, self.look: 6, self.move: 6}
        # Each conversation has only some of these, so that they meet each other often.
        optional = {self.answer: 12, self.edit: 5, self.react: 5, self.redact: 6, self.read: 10, self.set_state: 5}
        optional |= {self.set_rules: 5, self.set_levels: 3, self.rename: 3, self.ignore: 3, self.push_rule: 4}
        optional |= {self.alias: 3, self.note: 4, self.upgrade: 1, self.create: 1, self.move: 18}
        weights |= {action: weight for action, weight in optional.items() if self.chance(0.5)}
        for action in self.random.choices(list(weights), list(weights.values()), k=ACTIONS):
            self.room = self.pick([room for room in self.rooms if not (room.is_replaced and room.has_own_levels)])
            action()
        for user in self.users:
            user.sync()
        self.users[1].slide()
        for room in self.rooms:
            self.pick(self.users).messages(room.name)

    def chance(self, share: float) -> bool:
        return self.random.random() < share

    def word(self) -> str:
        return f"{self.pick(['hello', 'outage', 'Grüße', 'lunch'])} {len(self.users[0].player.steps)}"

    def member(self) -> User:
        joined = [user for user, membership in self.room.members.items() if membership == "join"]
        return self.pick(self.users if not joined or self.chance(CARELESS) else joined)

    def moderator(self) -> User:
        return self.room.owner if self.chance(0.8) else self.member()

    def message(self) -> Event | None:
        messages = [event for event in self.room.events if event.is_message]
        return self.pick(messages) if messages else None

    def reason(self) -> Json:
        may_speak = not (self.room.has_muted or any(self.ignored.values()))
        return {"reason": self.word()} if self.chance(0.3) and may_speak else {}

    def keep(self, name: Name, sender: User, is_message: bool = False, thread: Name = None) -> None:
        if name:
            self.room.events.append(Event(name, sender, is_message, thread))

    def create(self) -> None:
        owner, *others = self.random.sample(self.users, 3)
        others = [user for user in others if owner not in self.ignored[user]]
        preset = self.pick(["public_chat", "public_chat", "private_chat", "trusted_private_chat"])
        join_rule = "public" if preset == "public_chat" else self.pick(["invite", "knock"])
        initial = [state("history_visibility", history_visibility=self.pick(VISIBILITIES))]
        initial += [state("join_rules", join_rule="knock")] * (join_rule == "knock")
        body: Json = {key: self.word() for key in ("name", "topic") if self.chance(0.3)}
        invited = [] if join_rule == "public" else others
        body |= {"preset": preset, "room_version": self.pick(["10", "11"]), "invite": [user.id for user in invited]}
        self.room = Room(owner.create(*initial, **body), owner, {owner: "join"}, join_rule)
        self.room.members |= dict.fromkeys(invited, "invite")
        self.rooms.append(self.room)
        for user in others:
            if self.chance(0.8):
                self.change("join", user)

    def upgrade(self) -> None:
        user, body = self.moderator(), {"new_version": self.pick(["10", "11"])}
        if not self.room.is_replaced and (
            name := user.do("upgrade", "POST", f"v3/rooms/{self.room.name}/upgrade", body)
        ):
            self.rooms.append(
                replace(self.room, name=name, owner=user, members={user: "join"}, events=[], joined_at={})
            )
            self.room.is_replaced = self.room.has_muted = True

    def move(self) -> None:
        user = self.pick([user for user in self.users if user != self.room.owner])
        membership = self.room.members.get(user, "leave")
        likely = LIKELY_AFTER[self.pick(list(LIKELY_AFTER)) if self.chance(CARELESS) else membership]
        self.change(
            self.pick(likely + ["knock"] * 6 * (membership == "leave" and self.room.join_rule == "knock")), user
        )

    def change(self, action: str, user: User) -> None:
        is_own = action in ("join", "leave", "knock")
        sender = user if is_own else self.moderator()
        is_repeated = not is_own and self.room.members.get(user) == action
        if is_repeated or (action == "invite" and sender in self.ignored[user]):
            return
        if sender.member(action, self.room.name, None if is_own else user, **self.reason()) is not None:
            self.room.members[user] = MEMBERSHIP_AFTER.get(action, action)
            self.room.joined_at[user] = len(user.player.steps)

    def content(self) -> Json:
        mentions = self.pick([{}, {}, {}, {"user_ids": [self.pick(self.users).id]}, {"room": True}])
        return text(self.word(), msgtype=self.pick(["m.text"] * 5 + ["m.notice", "m.emote"])) | {"m.mentions": mentions}

    def say(self) -> None:
        user, content = self.member(), self.content()
        if self.chance(0.15) and (message := self.message()):
            content["m.relates_to"] = {"m.in_reply_to": {"event_id": message.name}}
        event_type = self.pick(["m.room.message"] * 10 + ["m.sticker", "org.example.event"])
        self.keep(user.send(self.room.name, content, event_type), user, event_type == "m.room.message")

    def answer(self) -> None:
        if message := self.message():
            user, root = self.member(), message.name if self.chance(CARELESS) else message.thread or message.name
            self.keep(user.send(self.room.name, self.content() | related("m.thread", root)), user, True, root)

    def edit(self) -> None:
        if message := self.message():
            user, word = self.member() if self.chance(CARELESS) else message.sender, self.word()
            content = text(f"* {word}") | {"m.new_content": text(word)} | related("m.replace", message.name)
            self.keep(user.send(self.room.name, content), user, thread=message.thread)

    def react(self) -> None:
        if event := self.pick(self.room.events) if self.room.events and self.chance(0.2) else self.message():
            user, content = self.member(), related("m.annotation", event.name, key=self.pick("👍🎉"))
            reference = related("m.reference", event.name), "org.example.vote"
            sent = user.send(self.room.name, *(reference if self.chance(0.2) else (content, "m.reaction")))
            self.keep(sent, user, thread=event.thread)

    def redact(self) -> None:
        if self.room.events:
            event = self.pick(self.room.events)
            if self.pick([event.sender, self.moderator()]).redact(self.room.name, event.name, **self.reason()):
                self.room.events.remove(event)

    def seen_by(self, user: User) -> list[Event]:
        events = self.room.events if self.room.members.get(user) == "join" else []
        events = [event for event in events if event.sender not in self.ignored[user]]
        return [event for event in events if number_of(event.name) >= self.room.joined_at.get(user, 0)]

    def read(self) -> None:
        if events := self.seen_by(user := self.member()):
            event = self.pick(events[-4:])
            thread = {"thread_id": event.thread or "main"} if self.chance(0.5) else {}
            user.read(self.room.name, event.name, self.pick(["m.read", "m.read", "m.read.private"]), **thread)
            if self.chance(0.5):
                user.sync()

    def put_state(self, user: User, event_type: str, content: Json, key: str = "") -> Name:
        """No two users send an equal content."""
        mark = {} if user == self.room.owner else {"org.example.by": user.name}
        return user.set(self.room.name, event_type, content | mark, key)

    def set_state(self) -> None:
        choices: list[tuple[str, Json, str]] = [
            ("m.room.name", {"name": self.pick(["", "Lobby", self.word()])}, ""),
            ("m.room.topic", {"topic": self.word()}, ""),
            ("org.example.state", {"value": self.pick([1, 2])}, self.pick(["", "key", self.member().id])),
        ]
        if message := self.message():
            choices.append(("m.room.pinned_events", {"pinned": [message.name]}, ""))
        user = self.moderator()
        self.keep(self.put_state(user, *self.pick(choices)), user)

    def set_rules(self) -> None:
        user, rule = self.moderator(), self.pick(["public", "invite", "knock", "restricted", "knock_restricted"])
        allow = {"allow": [{"type": "m.room_membership", "room_id": self.rooms[0].name}]} if "restr" in rule else {}
        if self.chance(0.5):
            name = self.put_state(user, "m.room.history_visibility", {"history_visibility": self.pick(VISIBILITIES)})
        elif name := self.put_state(user, "m.room.join_rules", {"join_rule": rule} | allow):
            self.room.join_rule = rule
        self.keep(name, user)

    def set_levels(self) -> None:
        users = {user.id: self.pick([10, 50, 100]) for user in self.users if self.chance(0.4)}
        keys = ["invite", "kick", "ban", "redact", "state_default", "events_default", "users_default"]
        levels: Json = {key: self.pick([0, 10, 50]) for key in keys if self.chance(0.3)}
        levels["events"] = {
            self.pick(["m.reaction", "m.room.topic", "m.sticker", "m.room.message"]): self.pick([0, 50])
        }
        user, levels["users"] = self.moderator(), users | {self.room.owner.id: 100}
        if not self.room.is_replaced:
            self.room.has_own_levels = True
            self.room.has_muted |= bool(levels.get("events_default") or levels["events"].get("m.room.message"))
            self.keep(user.set(self.room.name, "m.room.power_levels", levels), user)

    def rename(self) -> None:
        user, content = self.member(), {"membership": "join", "displayname": "Otter"}
        if user not in self.nicknamed and self.chance(0.5):
            user.rename(self.word(), [room.name for room in self.rooms if room.members.get(user) == "join"])
        elif not self.room.has_muted and (name := user.set(self.room.name, "m.room.member", content, user.id)):
            self.room.members[user], self.room.joined_at[user] = "join", len(user.player.steps)
            self.nicknamed.add(user)
            self.keep(name, user)

    def ignore(self) -> None:
        user, other = self.random.sample(self.users, 2)
        is_invited = any(room.members.get(user) == "invite" for room in self.rooms)
        self.ignored[user] = [] if self.ignored[user] or is_invited else [other]
        user.ignore(*self.ignored[user])

    def push_rule(self) -> None:
        in_room = [{"kind": "event_match", "key": "room_id", "pattern": self.room.name}]
        rules: list[tuple[str, Json]] = [
            ("content/outage", {"pattern": "outage", "actions": HIGHLIGHT}),
            (f"room/{self.room.name}", {"actions": self.pick([[], ["notify"]])}),
            (f"sender/{self.member().id}", {"actions": self.pick([[], HIGHLIGHT])}),
            ("override/mute", {"conditions": in_room, "actions": []}),
            ("override/.m.rule.suppress_notices/enabled", {"enabled": False}),
            ("underride/.m.rule.message/actions", {"actions": []}),
        ]
        path, body = self.pick(rules)
        self.member().rule(path, **body)

    def alias(self) -> None:
        user, alias = self.moderator(), self.pick(["<#lobby>", "<#lobby>", "<#hall>"])
        path = f"v3/directory/room/{alias}"
        if self.chance(0.3):
            user.do("delete alias", "DELETE", path)
        elif self.chance(0.9):
            user.do("add alias", "PUT", path, {"room_id": self.room.name})
        if self.chance(0.5):
            self.put_state(user, "m.room.canonical_alias", {"alias": alias})
        self.pick(self.users).get("alias", path)

    def note(self) -> None:
        user, room = self.member(), self.room.name
        own = f"v3/user/{user.id}/rooms/{room}"
        choices: list[tuple[str, str, str, Json | None]] = [
            ("tag", "PUT", f"{own}/tags/m.favourite", {"order": 0.5}),
            ("tag", "DELETE", f"{own}/tags/m.favourite", None),
            ("account data", "PUT", f"{own}/account_data/m.marked_unread", {"unread": self.chance(0.5)}),
            ("account data", "PUT", f"v3/user/{user.id}/account_data/org.example.note", {"text": self.word()}),
        ]
        if events := self.seen_by(user):
            markers = dict.fromkeys(["m.fully_read", "m.read"], events[-1].name)
            choices.append(("markers", "POST", f"v3/rooms/{room}/read_markers", markers))
        user.do(*self.pick(choices))

    def sync(self) -> None:
        if self.chance(0.3):
            self.users[1].slide()
        else:
            self.pick(self.users).sync()

    def look(self) -> None:
        user, room = self.pick([self.member(), self.pick(self.users)]), f"rooms/{self.room.name}"
        page = {"dir": self.pick("bf"), "limit": self.pick([7, 100])}
        moment = f"<t{self.random.randrange(1, len(user.player.steps) + 1)}>"
        filters = [{"types": ["m.room.mess*"]}, {"not_senders": [self.room.owner.id]}]
        choices: list[tuple[str, str, Json]] = [
            ("messages", f"v3/{room}/messages", page),
            ("messages", f"v3/{room}/messages", page | {"filter": self.pick(filters)}),
            ("threads", f"v1/{room}/threads", {"include": self.pick(["all", "participated"]), "limit": 2}),
            ("state", f"v3/{room}/state", {}),
            ("members", f"v3/{room}/members", self.pick([{}, {"not_membership": "leave"}])),
            ("joined members", f"v3/{room}/joined_members", {}),
            ("aliases", f"v3/{room}/aliases", {}),
            ("date", f"v1/{room}/timestamp_to_event", {"ts": moment, "dir": page["dir"]}),
        ]
        if message := self.message():
            root, relation = message.thread or message.name, self.pick(["", "/m.thread", "/m.annotation/m.reaction"])
            choices += [
                ("event", f"v3/{room}/event/{root}", {}),
                ("context", f"v3/{room}/context/{message.name}", {"limit": 200}),
                ("relations", f"v1/{room}/relations/{root}{relation}", page | {"limit": 2}),
                ("relations", f"v1/{room}/relations/{root}", page | {"recurse": True}),
            ]
        for kind, path, query in self.random.sample(choices, 2):
            user.get(kind, path, **query)
