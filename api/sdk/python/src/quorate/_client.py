"""The asyncio client."""

import copy
import uuid
from collections.abc import AsyncGenerator, Iterable, Mapping, Sequence
from contextlib import AbstractAsyncContextManager, suppress
from dataclasses import replace
from functools import partial
from os import PathLike
from os.path import abspath
from typing import Any, Literal, Self, cast

from . import models
from ._api import Api, present
from ._errors import QuorateError
from ._feed import follow_changes, follow_feed
from ._files import AsyncFiles
from ._group import AsyncGroup
from ._http.connections import default_http
from ._lock import Lock, hold
from ._nodes import Nodes
from ._paths import Query, segment
from ._records import AsyncRecords
from ._resources import Http, Resources
from ._room import AsyncRoom
from ._session.caller import Caller, bearer
from ._session.renewal import GetJwt, RenewingCaller
from ._transport import Transport


class AsyncQuorate:
    """A client for one cluster and one user. Use it on one event loop, and close it."""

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
        """
        Args:
            nodes: The URLs of nodes or of a proxy, as a list or with commas.
            token: A key, the token of a session, or root's token.
            user: The user to act as, on nodes with `--auth open`.
            deadline_ms: The time limit of a call, with all its attempts.
            attempt_ms: The time after which the client tries another node.
            ca_file: A PEM file with the certificate authority to trust, such as the ca.crt from `quorate cert`.
            http: An HTTP client with your settings for TLS or proxies. It is closed with this client. If the client is
                used both before and after a fork, give a function that creates one.
            get_jwt: Returns a JSON Web Token, or None if the user has signed out of your app. It is called for the
                first request, before the session ends, and when it has ended. It runs on a thread unless it is `async`.
            get_jwt_ms: The time after which a call of `get_jwt` counts as failed.
            follow_cluster: Whether to learn of nodes that join and leave. The client does so only if one of `nodes` is
                a node's own URL.
        """
        if token is not None and user is not None:
            raise ValueError("give a token or a user, not both")
        if get_jwt is not None and (token is not None or user is not None):
            raise ValueError("give get_jwt without a token or a user")
        if get_jwt_ms <= 0:
            raise ValueError("get_jwt_ms must be positive")
        if ca_file is not None and http is not None:
            raise ValueError("give ca_file or http, not both")
        if deadline_ms <= 0 or attempt_ms <= 0:
            raise ValueError("deadline_ms and attempt_ms must be positive")
        credentials = {} if token is None else bearer(token)
        if user is not None:
            credentials["x-quorate-user"] = segment(user)
        cluster = Nodes(nodes)
        http = http or partial(default_http, [node.url for node in cluster.all], ca_file and abspath(ca_file))
        transport = Transport(Resources(cluster, http, follow_cluster))
        api = Api(transport, Caller(credentials), deadline_ms / 1000, attempt_ms / 1000)
        self._api = api if get_jwt is None else replace(api, caller=RenewingCaller(api, get_jwt, get_jwt_ms / 1000))

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.close()

    async def close(self) -> None:
        """Closes the connections. The session stays valid."""
        self._api.caller.stop_renewing()
        await self._api.transport.resources.close()

    @property
    def node(self) -> str:
        """The URL of the node that answered last."""
        return self._api.transport.nodes.answered_last.url

    async def sign_in(
        self, user: str, password: str, *, code: str | None = None, device: str | None = None
    ) -> models.Session:
        """Starts a session, which the client uses from now on. `code` is a second factor."""
        return await self._start_session(present(user=user, password=password, code=code, device=device))

    async def sign_in_with_jwt(self, jwt: str, *, device: str | None = None) -> models.Session:
        """Starts a session with a JSON Web Token of an issuer that the nodes know."""
        return await self._start_session(present(jwt=jwt, device=device))

    async def _start_session(self, body: Mapping[str, str]) -> models.Session:
        # Earlier credentials are left out, because they may have expired.
        session: models.Session = await self._api.using({}).call("POST", "/v1/sessions", body)
        caller = self._api.caller
        if caller.credentials and caller.user is None:
            # Only a node knows whose `token` the client was given. Work of that user must not go on as another one.
            with suppress(QuorateError, ValueError):
                me = await self._api.using(caller.credentials).call("GET", "/v1/me")
                caller.user = caller.user or me["user"]
        await caller.sign_in(bearer(session["token"]), session["user"])
        return session

    async def sign_out(self) -> None:
        """Ends the session. The client keeps the ended token, so that later calls are refused."""
        self._api.caller.stop_renewing()
        try:
            await self._api.call("DELETE", "/v1/sessions/current")
        except QuorateError as error:
            # An earlier attempt may have ended the session.
            if error.code != "unauthenticated":
                raise

    async def me(self) -> models.Me:
        return cast(models.Me, await self._api.call("GET", "/v1/me"))

    async def create_invite_link(self, link: models.NewInviteLink) -> models.CreatedInviteLink:
        """Makes a link with which people sign up. The chat page takes its token as `/#invite=TOKEN`."""
        return cast(models.CreatedInviteLink, await self._api.call("POST", "/v1/invite-links", link))

    async def mail_invite_link(self, mail: models.InviteMail) -> None:
        await self._api.call("POST", "/v1/invite-links/mail", mail)

    async def accept_invite_link(self, token: str) -> None:
        """Joins the link's rooms with the present account."""
        await self._api.call("POST", "/v1/invite-links/accept", {"token": token})

    async def invite_links(self) -> models.InviteLinkList:
        return cast(models.InviteLinkList, await self._api.call("GET", "/v1/invite-links"))

    async def revoke_invite_link(self, link: int) -> None:
        await self._api.call("DELETE", f"/v1/invite-links/{link}")

    def access(self, user: str) -> AsyncGenerator[models.Access, None]:
        """Yields what acts in a user's name, with its source and last use. For that user and for admins."""
        return self._api.pages(f"/v1/users/{segment(user)}/access", "access")

    async def end_access(self, user: str, entry: str) -> None:
        """Ends the entry of `access` that has this `id`."""
        await self._api.call("DELETE", f"/v1/users/{segment(user)}/access/{segment(entry)}")

    async def assistants(self) -> models.AssistantList:
        """Returns the assistants that the caller has connected to `/mcp`."""
        return cast(models.AssistantList, await self._api.call("GET", "/v1/me/assistants"))

    async def disconnect_assistant(self, assistant: int) -> None:
        """Ends the access of one of the caller's assistants."""
        await self._api.call("DELETE", f"/v1/me/assistants/{assistant}")

    async def end_all_access(self, user: str) -> int:
        """Ends all entries except this session and the ways to sign in. Returns their number."""
        ended = 0
        while True:
            step = cast(models.EndedAccess, await self._api.call("DELETE", f"/v1/users/{segment(user)}/access"))
            ended += step["ended"]
            if not step.get("more"):
                return ended

    def dependents(self, user: str) -> AsyncGenerator[models.Dependent, None]:
        """Yields what others would lose if the user were removed. For admins."""
        return self._api.pages(f"/v1/users/{segment(user)}/dependents", "dependents")

    async def take_over(self, user: str) -> None:
        """Takes over the passwords, identities and roles that this admin has set, so that they outlast their role."""
        await self._api.call("POST", f"/v1/users/{segment(user)}/takeover")

    def policy_dependents(self) -> AsyncGenerator[models.Dependent, None]:
        """Yields what would end if the policy's `strict_grants` were turned on now. For admins."""
        return self._api.pages("/v1/policy/dependents", "dependents")

    async def take_over_from_former_admins(self) -> None:
        """Takes over the passwords, identities and roles among `policy_dependents`. For admins."""
        await self._api.call("POST", "/v1/policy/takeover")

    async def remove_user(
        self, user: str, *, take_over: bool | None = None, owner: str | None = None
    ) -> models.Removal:
        """Ends all that acts in the user's name, and deletes the account. For admins.

        If there are `dependents`, it raises `conflict` unless `take_over` is given.
        """
        body = present(take_over=take_over, owner=owner)
        while True:
            removal = cast(models.Removal, await self._api.call("POST", f"/v1/users/{segment(user)}/removal", body))
            if not removal.get("more"):
                return removal
            body = {**body, "user_id": removal["user_id"]}

    async def link_previews_enabled(self) -> bool:
        return cast(models.PreviewSettings, await self._api.call("GET", "/v1/previews"))["enabled"]

    async def set_link_previews(self, *, enabled: bool) -> None:
        await self._api.call("PUT", "/v1/previews", {"enabled": enabled})

    async def change_email(self, email: str) -> None:
        """Mails a token for `confirm_email`. The present address stays until then."""
        await self._api.call("PUT", "/v1/me/email", {"email": email})

    async def confirm_email(self, token: str) -> None:
        await self._api.call("POST", "/v1/me/email/confirm", {"token": token})

    async def set_digests(self, wanted: bool) -> None:
        """Turns the mails about missed messages on or off."""
        await self._api.call("PUT" if wanted else "DELETE", "/v1/me/email/digests")

    async def request_password_reset(self, email: str) -> None:
        """Mails a link that sets a password, if an account has confirmed the address. Needs no sign-in."""
        await self._api.call("POST", "/v1/mail/password-resets", {"email": email})

    def room(self, name: str) -> AsyncRoom:
        """Returns the room with this name, without a request."""
        return AsyncRoom(self._api, name)

    async def direct(self, user: str) -> AsyncRoom:
        """Returns the direct room with a user, and creates it if there is none."""
        return self.room((await self._api.call("PUT", f"/v1/direct/{segment(user)}"))["room"])

    async def direct_with(self, users: Iterable[str]) -> AsyncRoom:
        """Returns the direct chat with up to 8 other users, and creates it if there is none."""
        return self.room((await self._api.call("PUT", "/v1/direct", {"users": list(users)}))["room"])

    def mentions(self, *, unread: bool = False) -> AsyncGenerator[models.Mention, None]:
        """Lists the user's mentions in all rooms, newest first."""
        return self._api.pages("/v1/me/mentions", "mentions", {"unread": "true" if unread else None})

    def threads(self, *, unread: bool = False) -> AsyncGenerator[models.Thread, None]:
        """Lists the threads that the user follows in all rooms, newest first."""
        return self._api.pages("/v1/me/threads", "threads", {"unread": "true" if unread else None})

    async def user_groups(self) -> list[models.UserGroup]:
        answer: models.UserGroupList = await self._api.call("GET", "/v1/user-groups")
        return answer["groups"]

    async def set_user_group(self, name: str, members: list[str]) -> None:
        """Creates a group that one name mentions, or replaces its members. For admins."""
        await self._api.call("PUT", f"/v1/user-groups/{segment(name)}", {"members": members})

    async def delete_user_group(self, name: str) -> None:
        await self._api.call("DELETE", f"/v1/user-groups/{segment(name)}")

    async def team(self) -> models.Team:
        """Returns the team's name and logo. It needs no session."""
        answer: models.Team = await self._api.call("GET", "/v1/team")
        return answer

    async def set_team_name(self, name: str | None) -> None:
        """Sets or removes the team's name. For admins."""
        await self._api.call("PATCH", "/v1/team", {"name": name})

    async def set_team_logo(self, file: str | None) -> None:
        """Makes a picture that the caller has uploaded the team's logo, or removes the logo. For admins."""
        await self._api.call("PATCH", "/v1/team", {"logo": file})

    def emoji(self) -> AsyncGenerator[models.Emoji, None]:
        """Lists the custom emoji by name."""
        return self._api.pages("/v1/emoji", "emoji")

    async def add_emoji(self, name: str, file: str) -> None:
        """Adds a custom emoji. `file` is the id of a picture that the caller has uploaded."""
        await self._api.call("PUT", f"/v1/emoji/{segment(name)}", {"file": file})

    async def add_emoji_alias(self, name: str, original: str) -> None:
        """Gives the emoji `original` a further name. For its maker and for admins."""
        await self._api.call("PUT", f"/v1/emoji/{segment(name)}", {"alias_of": original})

    async def delete_emoji(self, name: str) -> None:
        """Deletes an alias, or an emoji with its aliases. For its maker and for admins."""
        await self._api.call("DELETE", f"/v1/emoji/{segment(name)}")

    async def notes(self) -> AsyncRoom:
        """Returns the room for the caller's notes, and creates it if there is none."""
        return self.room((await self._api.call("PUT", "/v1/me/notes"))["room"])

    async def scheduled(self) -> list[models.Scheduled]:
        """Returns the caller's messages that wait for their time or have a `failure`."""
        answer: models.ScheduledList = await self._api.call("GET", "/v1/me/scheduled")
        return answer["scheduled"]

    async def cancel_scheduled(self, name: str) -> None:
        await self._api.call("DELETE", f"/v1/me/scheduled/{segment(name)}")

    async def remind(
        self, at: str, text: str | None = None, *, about: tuple[str, int] | None = None, name: str | None = None
    ) -> str:
        """Sets a reminder for a time (RFC 3339), and returns its name. `about` is the room and the seq of a message."""
        name = name or uuid.uuid4().hex
        body = present(remind_at=at, text=text, about=about and {"room": about[0], "seq": about[1]})
        await self._api.call("PUT", f"/v1/me/reminders/{segment(name)}", body)
        return name

    async def reminders(self) -> list[models.Reminder]:
        """Returns the caller's reminders that have not arrived."""
        answer: models.ReminderList = await self._api.call("GET", "/v1/me/reminders")
        return answer["reminders"]

    async def cancel_reminder(self, name: str) -> None:
        await self._api.call("DELETE", f"/v1/me/reminders/{segment(name)}")

    def rooms(self, *, attribute: str | None = None) -> AsyncGenerator[models.Summary, None]:
        """Lists the user's rooms with their unread counts and `first_unread`. The most recently active come first.

        With `attribute`, such as `"status:open"`, lists only the rooms that have it.
        """
        return self._api.pages("/v1/overview", "rooms", {"attribute": attribute})

    async def position(self) -> str:
        """Returns the present position of the user's feed."""
        return cast(str, (await self._api.call("GET", "/v1/overview", query={"limit": 1}))["position"])

    def feed(
        self, position: str | None = None, *, deltas: bool = False, signals: bool = False, presence: Sequence[str] = ()
    ) -> AsyncGenerator[models.Event, None]:
        """Follows all rooms of the user, after `position` or from the start of the iteration.

        The feed resumes on another node by itself. An event may come twice. Raises `position_expired` if the position
        is no longer kept.
        """
        extras = ",".join(name for name, wanted in (("deltas", deltas), ("signals", signals)) if wanted)
        return follow_feed(self._api, position, {"with": extras or None, "presence": presence})

    def changes(
        self, position: str = "now", *, room: str | None = None, events: Sequence[str] = ()
    ) -> AsyncGenerator[models.BusChange, None]:
        """Follows all changes of the store, for services and admins. `position` may also be `start`."""
        return follow_changes(self._api, position, {"room": room, "events": ",".join(events) or None})

    @property
    def files(self) -> AsyncFiles:
        return AsyncFiles(self._api)

    def group(self, name: str) -> AsyncGroup:
        """Returns the consumer group with this name, without a request."""
        return AsyncGroup(self._api, name)

    def records(self, collection: str) -> AsyncRecords:
        return AsyncRecords(self._api, collection)

    async def txn(
        self,
        *,
        if_: Sequence[models.TxnCondition] = (),
        then: Sequence[models.TxnOperation],
        else_: Sequence[models.TxnOperation] = (),
    ) -> models.TxnOutcome:
        """Applies `then` if all conditions hold, and otherwise `else_`. A branch is applied wholly or not at all."""
        body = {"if": list(if_), "then": list(then), "else": list(else_)}
        return cast(models.TxnOutcome, await self._api.call("POST", "/v1/txn", body))

    def lock(
        self,
        name: str,
        *,
        ttl_ms: int = 10_000,
        wait_ms: int = 0,
        mode: Literal["exclusive", "shared"] = "exclusive",
        owner: str = "python",
        data: Any = None,
    ) -> AbstractAsyncContextManager[Lock]:
        """Holds a lock during a `with` block, and renews it.

        Entering raises `lock_held` if the lock is not free within `wait_ms`. Leaving raises `lock_lost` if the client
        lost the lock meanwhile.
        """
        return hold(self._api, name, ttl_ms, wait_ms, present(mode=mode, owner=owner, data=data))

    def guarded_by(self, lock: Lock) -> Self:
        """Returns a client whose writes are applied only while the lock is held. It shares the connections."""
        guarded = copy.copy(self)
        guarded._api = replace(self._api, if_lock=f"{segment(lock.name)};token={lock.token}")
        return guarded

    def if_unencrypted(self) -> Self:
        """Returns a client whose messages, edits and scheduled messages an encrypted room refuses.

        The error has the `cause` `encrypted`. The client shares the connections.
        """
        careful = copy.copy(self)
        careful._api = replace(self._api, if_unencrypted=True)
        return careful

    async def search(
        self,
        words: str = "",
        *,
        room: str | None = None,
        sender: str | None = None,
        before: str | None = None,
        after: str | None = None,
        has_file: bool = False,
        public: bool = False,
        attribute: str | None = None,
        order: Literal["best", "newest"] | None = None,
        limit: int | None = None,
        cursor: str | None = None,
        forms: bool = False,
        language: str | None = None,
        operators: bool = False,
        time_zone: str | None = None,
    ) -> models.SearchPage:
        """Returns a page of messages. Without words, it needs a filter other than `room`, and the newest come first.

        Times are in RFC 3339, and `attribute` is `KEY:VALUE`. If `complete` is false, results may be missing.
        `forms` also finds inflected forms, in the languages of `language` ("en,de") or else in all. With `operators`,
        the words can hold filters such as `from:ada`, whose days are in `time_zone` or else in UTC.
        """
        filters = present(sender=sender, before=before, after=after, has_file=has_file or None, attribute=attribute)
        filters |= present(forms=forms or None, language=language, operators=operators or None, time_zone=time_zone)
        query = present(q=words, room=room, public=public or None, order=order, limit=limit, cursor=cursor, **filters)
        page: models.SearchPage = await self._api.call("GET", "/v1/search", query=query)
        return page

    async def request(
        self,
        method: str,
        path: str,
        body: Any = None,
        *,
        query: Query | None = None,
        headers: Mapping[str, str] | None = None,
    ) -> Any:
        """Calls any route but a stream, with the usual retries. Put names into the path with `quorate.path`.

        Returns parsed JSON, bytes for another type of content, or None for an empty answer.
        """
        return await self._api.call(method, path, body, query, headers)

    def pages(self, path: str, key: str, *, query: Query | None = None) -> AsyncGenerator[Any, None]:
        """Yields the items of a list route with `next_cursor`. `key` is the field of the answer that has them."""
        return self._api.pages(path, key, query)
