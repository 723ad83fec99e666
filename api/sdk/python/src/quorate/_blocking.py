"""The blocking interface. Each method runs its asyncio counterpart on the client's thread, and has its signature."""

from collections.abc import AsyncIterator, Awaitable, Callable, Generator, Iterable
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from copy import copy
from functools import wraps
from os import PathLike
from typing import Concatenate, Generic, ParamSpec, Self, TypeVar

from ._client import AsyncQuorate
from ._concurrency.loop import Loop
from ._files import AsyncFiles
from ._group import AsyncGroup
from ._lock import Lock
from ._records import AsyncRecords
from ._resources import Http
from ._room import AsyncRoom
from ._session.renewal import GetJwt

A = TypeVar("A")
T = TypeVar("T")
P = ParamSpec("P")


class _Facade(Generic[A]):
    def __init__(self, loop: Loop, inner: A) -> None:
        self._loop = loop
        self._inner = inner


def _plain(method: Callable[Concatenate[A, P], T]) -> Callable[Concatenate[_Facade[A], P], T]:
    @wraps(method)
    def wrapper(self: _Facade[A], /, *args: P.args, **kwargs: P.kwargs) -> T:
        return method(self._inner, *args, **kwargs)

    return wrapper


def _call(method: Callable[Concatenate[A, P], Awaitable[T]]) -> Callable[Concatenate[_Facade[A], P], T]:
    @wraps(method)
    def wrapper(self: _Facade[A], /, *args: P.args, **kwargs: P.kwargs) -> T:
        return self._loop.run(lambda: method(self._inner, *args, **kwargs))

    return wrapper


def _iterator(
    method: Callable[Concatenate[A, P], AsyncIterator[T]],
) -> Callable[Concatenate[_Facade[A], P], Generator[T, None, None]]:
    @wraps(method)
    def wrapper(self: _Facade[A], /, *args: P.args, **kwargs: P.kwargs) -> Generator[T, None, None]:
        return self._loop.iterate(method(self._inner, *args, **kwargs))

    return wrapper


def _context(
    method: Callable[Concatenate[A, P], AbstractAsyncContextManager[T]],
) -> Callable[Concatenate[_Facade[A], P], AbstractContextManager[T]]:
    @wraps(method)
    def wrapper(self: _Facade[A], /, *args: P.args, **kwargs: P.kwargs) -> AbstractContextManager[T]:
        return self._loop.enter(method(self._inner, *args, **kwargs))

    return wrapper


class Room(_Facade[AsyncRoom]):
    @property
    def name(self) -> str:
        return self._inner.name

    create = _call(AsyncRoom.create)
    get = _call(AsyncRoom.get)
    update = _call(AsyncRoom.update)
    delete = _call(AsyncRoom.delete)
    members = _iterator(AsyncRoom.members)
    add_member = _call(AsyncRoom.add_member)
    remove_member = _call(AsyncRoom.remove_member)
    join = _call(AsyncRoom.join)
    leave = _call(AsyncRoom.leave)
    send = _call(AsyncRoom.send)
    stream = _call(AsyncRoom.stream)
    stop = _call(AsyncRoom.stop)
    message = _call(AsyncRoom.message)
    messages = _call(AsyncRoom.messages)
    history = _iterator(AsyncRoom.history)
    edit = _call(AsyncRoom.edit)
    redact = _call(AsyncRoom.redact)
    link_previews = _call(AsyncRoom.link_previews)
    remove_link_previews = _call(AsyncRoom.remove_link_previews)
    press = _call(AsyncRoom.press)
    react = _call(AsyncRoom.react)
    unreact = _call(AsyncRoom.unreact)
    mark_read = _call(AsyncRoom.mark_read)
    look_up_mentions = _call(AsyncRoom.look_up_mentions)
    set_level = _call(AsyncRoom.set_level)
    mark_unread = _call(AsyncRoom.mark_unread)
    unmark_unread = _call(AsyncRoom.unmark_unread)
    schedule = _call(AsyncRoom.schedule)
    forward = _call(AsyncRoom.forward)
    forwarded = _call(AsyncRoom.forwarded)
    archive = _call(AsyncRoom.archive)
    access = _iterator(AsyncRoom.access)
    end_access = _call(AsyncRoom.end_access)
    reactors = _iterator(AsyncRoom.reactors)
    set_typing = _call(AsyncRoom.set_typing)
    signal = _call(AsyncRoom.signal)


class Files(_Facade[AsyncFiles]):
    upload = _call(AsyncFiles.upload)
    download = _iterator(AsyncFiles.download)
    link = _call(AsyncFiles.link)
    delete = _call(AsyncFiles.delete)


class Records(_Facade[AsyncRecords]):
    get = _call(AsyncRecords.get)
    put = _call(AsyncRecords.put)
    delete = _call(AsyncRecords.delete)
    update = _call(AsyncRecords.update)
    list = _iterator(AsyncRecords.list)
    unchanged = _plain(AsyncRecords.unchanged)
    to_put = _plain(AsyncRecords.to_put)
    to_delete = _plain(AsyncRecords.to_delete)


class Group(_Facade[AsyncGroup]):
    set = _call(AsyncGroup.set)
    get = _call(AsyncGroup.get)
    delete = _call(AsyncGroup.delete)
    consume = _call(AsyncGroup.consume)
    stop = _call(AsyncGroup.stop)
    dead = _iterator(AsyncGroup.dead)
    requeue = _call(AsyncGroup.requeue)


class Quorate(_Facade[AsyncQuorate]):
    """A blocking client for one cluster and one user. Threads may share it. `AsyncQuorate` describes the arguments."""

    def __init__(
        self,
        nodes: str | Iterable[str],
        *,
        token: str | None = None,
        user: str | None = None,
        deadline_ms: int = 30_000,
        attempt_ms: int = 5000,
        ca_file: str | PathLike[str] | None = None,
        http: Http | None = None,
        get_jwt: GetJwt | None = None,
        get_jwt_ms: int = 10_000,
        follow_cluster: bool = True,
    ) -> None:
        inner = AsyncQuorate(
            nodes,
            token=token,
            user=user,
            deadline_ms=deadline_ms,
            attempt_ms=attempt_ms,
            ca_file=ca_file,
            http=http,
            get_jwt=get_jwt,
            get_jwt_ms=get_jwt_ms,
            follow_cluster=follow_cluster,
        )
        super().__init__(Loop(inner._api.transport.resources), inner)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Cancels running calls, and ends the connections and the client's thread. The session stays valid."""
        self._loop.close()

    @property
    def node(self) -> str:
        """The URL of the node that answered last."""
        return self._inner.node

    @property
    def files(self) -> Files:
        return Files(self._loop, self._inner.files)

    def room(self, name: str) -> Room:
        """Returns the room with this name, without a request."""
        return Room(self._loop, self._inner.room(name))

    def direct(self, user: str) -> Room:
        """Returns the direct room with a user, and creates it if there is none."""
        return Room(self._loop, self._loop.run(lambda: self._inner.direct(user)))

    def direct_with(self, users: Iterable[str]) -> Room:
        """Returns the direct chat with up to 8 other users, and creates it if there is none."""
        return Room(self._loop, self._loop.run(lambda: self._inner.direct_with(users)))

    def notes(self) -> Room:
        """Returns the room for the caller's notes, and creates it if there is none."""
        return Room(self._loop, self._loop.run(self._inner.notes))

    def group(self, name: str) -> Group:
        """Returns the consumer group with this name, without a request."""
        return Group(self._loop, self._inner.group(name))

    def records(self, collection: str) -> Records:
        return Records(self._loop, self._inner.records(collection))

    def guarded_by(self, lock: Lock) -> Self:
        """Returns a client whose writes are applied only while the lock is held. It shares the connections."""
        guarded = copy(self)
        guarded._inner = self._inner.guarded_by(lock)
        return guarded

    def if_unencrypted(self) -> Self:
        """Returns a client whose messages, edits and scheduled messages an encrypted room refuses."""
        careful = copy(self)
        careful._inner = self._inner.if_unencrypted()
        return careful

    sign_in = _call(AsyncQuorate.sign_in)
    sign_in_with_jwt = _call(AsyncQuorate.sign_in_with_jwt)
    sign_out = _call(AsyncQuorate.sign_out)
    me = _call(AsyncQuorate.me)
    link_previews_enabled = _call(AsyncQuorate.link_previews_enabled)
    set_link_previews = _call(AsyncQuorate.set_link_previews)
    change_email = _call(AsyncQuorate.change_email)
    confirm_email = _call(AsyncQuorate.confirm_email)
    request_password_reset = _call(AsyncQuorate.request_password_reset)
    create_invite_link = _call(AsyncQuorate.create_invite_link)
    mail_invite_link = _call(AsyncQuorate.mail_invite_link)
    invite_links = _call(AsyncQuorate.invite_links)
    revoke_invite_link = _call(AsyncQuorate.revoke_invite_link)
    accept_invite_link = _call(AsyncQuorate.accept_invite_link)
    access = _iterator(AsyncQuorate.access)
    end_access = _call(AsyncQuorate.end_access)
    assistants = _call(AsyncQuorate.assistants)
    disconnect_assistant = _call(AsyncQuorate.disconnect_assistant)
    end_all_access = _call(AsyncQuorate.end_all_access)
    dependents = _iterator(AsyncQuorate.dependents)
    take_over = _call(AsyncQuorate.take_over)
    policy_dependents = _iterator(AsyncQuorate.policy_dependents)
    take_over_from_former_admins = _call(AsyncQuorate.take_over_from_former_admins)
    remove_user = _call(AsyncQuorate.remove_user)
    set_digests = _call(AsyncQuorate.set_digests)
    user_groups = _call(AsyncQuorate.user_groups)
    set_user_group = _call(AsyncQuorate.set_user_group)
    delete_user_group = _call(AsyncQuorate.delete_user_group)
    team = _call(AsyncQuorate.team)
    set_team_name = _call(AsyncQuorate.set_team_name)
    set_team_logo = _call(AsyncQuorate.set_team_logo)
    add_emoji = _call(AsyncQuorate.add_emoji)
    add_emoji_alias = _call(AsyncQuorate.add_emoji_alias)
    delete_emoji = _call(AsyncQuorate.delete_emoji)
    emoji = _iterator(AsyncQuorate.emoji)
    mentions = _iterator(AsyncQuorate.mentions)
    threads = _iterator(AsyncQuorate.threads)
    rooms = _iterator(AsyncQuorate.rooms)
    position = _call(AsyncQuorate.position)
    feed = _iterator(AsyncQuorate.feed)
    changes = _iterator(AsyncQuorate.changes)
    txn = _call(AsyncQuorate.txn)
    lock = _context(AsyncQuorate.lock)
    scheduled = _call(AsyncQuorate.scheduled)
    cancel_scheduled = _call(AsyncQuorate.cancel_scheduled)
    remind = _call(AsyncQuorate.remind)
    reminders = _call(AsyncQuorate.reminders)
    cancel_reminder = _call(AsyncQuorate.cancel_reminder)
    search = _call(AsyncQuorate.search)
    request = _call(AsyncQuorate.request)
    pages = _iterator(AsyncQuorate.pages)
