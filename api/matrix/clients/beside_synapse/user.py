"""What a user can do in a conversation. Each action returns what `Player.play` returns."""

from typing import Any

from .player import Player, Step
from .servers import Json

Name = str | None


def text(body: str, **more: Any) -> Json:
    return {"msgtype": "m.text", "body": body, "m.mentions": {}} | more


def related(rel_type: str, event: Name, **more: Any) -> Json:
    return {"m.relates_to": {"rel_type": rel_type, "event_id": event, **more}}


def state(event_type: str, **content: Any) -> Json:
    return {"type": f"m.room.{event_type}", "state_key": "", "content": content}


class User:
    def __init__(self, player: Player, name: str) -> None:
        self.player, self.name, self.id = player, name, f"<@{name}>"
        self.timeline_limit = 10
        self.counts_threads = True
        self.is_lazy = False

    def do(self, kind: str, method: str, path: str, body: Any = None) -> Name:
        return self.player.play(Step(kind, self.name, method, path, body))

    def get(self, kind: str, path: str, **query: Any) -> None:
        self.player.play(Step(kind, self.name, "GET", path, None, query))

    def create(self, *initial_state: Json, **body: Any) -> Name:
        defaults = {"room_version": "10", "preset": "public_chat", "initial_state": list(initial_state)}
        return self.do("create", "POST", "v3/createRoom", defaults | body)

    def room_with(self, *others: "User") -> Name:
        room = self.create()
        for other in others:
            other.member("join", room)
        return room

    def member(self, action: str, room: Name, target: "User | None" = None, **body: Any) -> Name:
        path = f"v3/{action}/{room}" if action in ("join", "knock") else f"v3/rooms/{room}/{action}"
        return self.do(action, "POST", path, body | ({"user_id": target.id} if target else {}))

    def send(self, room: Name, content: Json, event_type: str = "m.room.message") -> Name:
        return self.do("send", "PUT", f"v3/rooms/{room}/send/{event_type}/t{len(self.player.steps)}", content)

    def redact(self, room: Name, event: Name, **body: Any) -> Name:
        return self.do("redact", "PUT", f"v3/rooms/{room}/redact/{event}/t{len(self.player.steps)}", body)

    def set(self, room: Name, event_type: str, content: Json, key: str = "") -> Name:
        return self.do(f"set {event_type}", "PUT", f"v3/rooms/{room}/state/{event_type}/{key}", content)

    def rename(self, name: str, rooms: list[Name]) -> None:
        self.do("profile", "PUT", f"v3/profile/{self.id}/displayname", {"displayname": name})
        for room in rooms:
            self.do("await", "GET", f"v3/rooms/{room}/state/m.room.member/{self.id}", {"displayname": name})

    def read(self, room: Name, event: Name, receipt: str = "m.read", **body: Any) -> Name:
        return self.do("receipt", "POST", f"v3/rooms/{room}/receipt/{receipt}/{event}", body)

    def ignore(self, *others: "User") -> None:
        content: Json = {"ignored_users": {other.id: {} for other in others}}
        self.do("ignore", "PUT", f"v3/user/{self.id}/account_data/m.ignored_user_list", content)

    def rule(self, path: str, **body: Any) -> None:
        self.do("push rule", "PUT", f"v3/pushrules/global/{path}", body)

    def messages(self, room: Name, **query: Any) -> None:
        self.get("messages", f"v3/rooms/{room}/messages", **{"dir": "b", "limit": 100} | query)

    def sync(self) -> None:
        timeline = {"limit": self.timeline_limit, "unread_thread_notifications": self.counts_threads}
        self.get(
            "sync", "v3/sync", filter={"room": {"timeline": timeline, "state": {"lazy_load_members": self.is_lazy}}}
        )

    def slide(self) -> None:
        rooms = {"ranges": [[0, 19]], "timeline_limit": self.timeline_limit, "required_state": [["*", "*"]]}
        extensions = {name: {"enabled": True} for name in ("account_data", "typing")}
        body = {"lists": {"all": rooms}, "extensions": extensions}
        self.do("sliding", "POST", "unstable/org.matrix.simplified_msc3575/sync", body)
