"""A room, its members and its messages."""

import uuid
from collections.abc import AsyncGenerator, AsyncIterable, Iterable, Sequence
from typing import Any, TypedDict, Unpack, cast

from . import models
from ._api import PAGE_SIZE, Api, present
from ._paths import segment
from ._writer import Tokens, write_streaming


class MessageOptions(TypedDict, total=False):
    """The fields of a new message besides its text. None is the same as leaving a field out."""

    client_id: str | None
    kind: str | None
    reply_to: int | None
    thread: int | None
    mentions: models.Mentions | None
    files: list[str] | None
    attributes: dict[str, Any] | None
    buttons: list[models.Button] | None


class AsyncRoom:
    def __init__(self, api: Api, name: str) -> None:
        self.name = name
        self._api = api
        self._path = f"/v1/rooms/{segment(name)}"

    async def create(
        self,
        kind: models.RoomKind = "group",
        *,
        title: str | None = None,
        members: Sequence[str] = (),
        attributes: dict[str, Any] | None = None,
        listed: bool | None = None,
        members_may: models.MembersMay | None = None,
    ) -> models.Room:
        """Creates the room with the caller as its owner, or raises `already_exists`."""
        body = present(room=self.name, kind=kind, title=title, members=members or None, attributes=attributes)
        body |= present(listed=listed, members_may=members_may)
        return cast(models.Room, await self._api.call("POST", "/v1/rooms", body))

    async def get(self) -> models.Room:
        return cast(models.Room, await self._api.call("GET", self._path))

    async def update(self, **changes: Unpack[models.RoomPatch]) -> models.Room:
        """Changes the given settings. None removes one."""
        return cast(models.Room, await self._api.call("PATCH", self._path, changes))

    async def delete(self) -> None:
        await self._api.call("DELETE", self._path)

    async def archive(self, archived: bool = True) -> None:
        """Makes the room read-only for everybody, or undoes that."""
        await self._api.call("PUT" if archived else "DELETE", f"{self._path}/archive")

    def access(self) -> AsyncGenerator[models.Access, None]:
        """Yields what leads into the room, such as hooks and invite links. For its owners and for admins."""
        return self._api.pages(f"{self._path}/access", "access")

    async def end_access(self, entry: str) -> None:
        """Ends the entry of `access` that has this `id`. The members stay."""
        await self._api.call("DELETE", f"{self._path}/access/{segment(entry)}")

    def members(self) -> AsyncGenerator[models.Member, None]:
        return self._api.pages(f"{self._path}/members", "members")

    async def add_member(self, user: str, role: models.Role | None = None) -> models.Member:
        """Adds a member, or changes a member's role."""
        path = f"{self._path}/members/{segment(user)}"
        return cast(models.Member, await self._api.call("PUT", path, present(role=role)))

    async def remove_member(self, user: str) -> None:
        await self._api.call("DELETE", f"{self._path}/members/{segment(user)}")

    async def join(self) -> models.Member:
        room = self._for_present_user()
        return await room.add_member((await room._api.call("GET", "/v1/me"))["user"])

    async def leave(self) -> None:
        room = self._for_present_user()
        await room.remove_member((await room._api.call("GET", "/v1/me"))["user"])

    async def send(self, text: str, **options: Unpack[MessageOptions]) -> models.Sent:
        """Stores a message exactly once. With a `client_id`, that also holds if you repeat the call."""
        return cast(models.Sent, await self._api.call("POST", f"{self._path}/messages", present(text=text, **options)))

    async def schedule(self, text: str, send_at: str | None, **options: Unpack[MessageOptions]) -> str:
        """Has the cluster send a message at a time (RFC 3339), or now. Returns its name.

        A call with that name as `client_id` replaces the message, or raises `conflict` if it was sent.
        """
        name = options.pop("client_id", None) or uuid.uuid4().hex
        body = present(room=self.name, send_at=send_at, message=present(text=text, **options))
        await self._api.call("PUT", f"/v1/me/scheduled/{segment(name)}", body)
        return name

    async def forward(self, seq: int, to: str, comment: str = "", **options: Unpack[MessageOptions]) -> models.Sent:
        """Forwards a message of this room to the room `to`."""
        body = {"original": {"room": self.name, "seq": seq}, "comment": present(text=comment, **options)}
        return cast(models.Sent, await self._api.call("POST", f"/v1/rooms/{segment(to)}/forwards", body))

    async def forwarded(self, seq: int) -> models.Forwarded:
        """Returns what a message with `forward` set shows. Do not store it: it ends with the original."""
        path = f"/v1/rooms/{segment(self.name)}/messages/{seq}/forwarded"
        return cast(models.Forwarded, await self._api.call("GET", path))

    async def stream(self, tokens: Tokens, **options: Unpack[MessageOptions]) -> models.Message:
        """Sends a message that grows by each token, and returns it when it is finished.

        The message ends early if a reader asks it to stop, or at 64 KiB. A blocking iterator runs on its own thread.
        The iterator is closed at the end. If it raises, the message stays unfinished, and the nodes mark it as
        interrupted a minute later. A token that is None is skipped, and a surrogate pair may be split across tokens.
        If the message with this `client_id` is finished already, it is returned unchanged.

        A cancelled call finishes the message with the text so far. A message with a `client_id` stays unfinished, so
        that a repetition can complete it.
        """
        if not isinstance(tokens, Iterable | AsyncIterable):
            raise TypeError(f"tokens must be an iterable of str, not {type(tokens).__name__}")
        return await write_streaming(self._api.for_present_user(), f"{self._path}/messages", present(**options), tokens)

    async def stop(self, seq: int) -> None:
        """Asks the writer of a streaming message to finish it now."""
        await self._api.call("POST", f"{self._message(seq)}/stop")

    async def message(self, seq: int) -> models.Message:
        return cast(models.Message, await self._api.call("GET", self._message(seq)))

    async def messages(
        self, *, after: int | None = None, before: int | None = None, around: int | None = None, limit: int = 50
    ) -> models.MessagePage:
        """Returns one page of messages, oldest first. Without a start, it has the newest messages."""
        query = {"after": after, "before": before, "around": around, "limit": limit}
        return cast(models.MessagePage, await self._api.call("GET", f"{self._path}/messages", query=query))

    async def history(self, after: int = 0) -> AsyncGenerator[models.Message, None]:
        """Yields all messages after a `seq`, oldest first."""
        room = self._for_present_user()
        while True:
            page = await room.messages(after=after, limit=PAGE_SIZE)
            for message in page["messages"]:
                yield message
            if not page["more_after"]:
                return
            after = page["last_seq"]

    async def edit(self, seq: int, **changes: Unpack[models.MessageEdit]) -> models.Message:
        return cast(models.Message, await self._api.call("PATCH", self._message(seq), changes))

    async def redact(self, seq: int) -> None:
        await self._api.call("DELETE", self._message(seq))

    async def link_previews(self, seq: int) -> models.LinkPreviewList:
        """Ask only if the message has a `preview_rev`."""
        return cast(models.LinkPreviewList, await self._api.call("GET", f"{self._message(seq)}/previews"))

    async def remove_link_previews(self, seq: int) -> None:
        await self._api.call("DELETE", f"{self._message(seq)}/previews")

    async def press(self, seq: int, button: str, option: str | None = None) -> None:
        """Presses a button of a message, or chooses an `option` of a list. The author gets the event `press`."""
        await self._api.call("POST", f"{self._message(seq)}/presses", present(button=button, option=option))

    async def react(self, seq: int, key: str) -> None:
        await self._api.call("PUT", f"{self._message(seq)}/reactions/{segment(key)}")

    async def unreact(self, seq: int, key: str) -> None:
        await self._api.call("DELETE", f"{self._message(seq)}/reactions/{segment(key)}")

    def reactors(self, seq: int) -> AsyncGenerator[models.Reactor, None]:
        """Yields the users who have reacted to a message."""
        return self._api.pages(f"{self._message(seq)}/reactions", "users")

    async def mark_unread(self, seq: int) -> None:
        """Sets the caller's `marked_unread`, until `unmark_unread`."""
        await self._api.call("PUT", f"{self._path}/unread", {"seq": seq})

    async def unmark_unread(self) -> None:
        await self._api.call("DELETE", f"{self._path}/unread")

    async def mark_read(self, seq: int) -> None:
        await self._api.call("PUT", f"{self._path}/receipts", {"read": seq})

    async def look_up_mentions(self, *names: str) -> models.MentionLookup:
        """Finds whom names mean here. Each is a member, a group or `here`, in any letter case."""
        found = await self._api.call("GET", f"{self._path}/mentions", query={"name": list(names)})
        return cast(models.MentionLookup, found)

    async def set_level(self, level: models.NotificationLevel | None) -> None:
        """Sets which messages notify the user. With `None`, the user's general level applies."""
        await self._api.call("PUT", f"{self._path}/notifications", present(level=level))

    async def set_typing(self, typing: bool = True) -> None:
        await self._api.call("PUT", f"{self._path}/typing", {"typing": typing})

    async def signal(self, type: str, data: Any = None, *, to: str | None = None) -> None:
        """Sends data to the open feeds of one member or of all. It is not stored, and may be lost or arrive twice."""
        await self._api.call("POST", f"{self._path}/signals", present(type=type, data=data, to=to))

    def _for_present_user(self) -> "AsyncRoom":
        return AsyncRoom(self._api.for_present_user(), self.name)

    def _message(self, seq: int) -> str:
        return f"{self._path}/messages/{segment(seq)}"
