"""Conversations that once went wrong, bad requests, and the writes that the servers treat differently on purpose."""

from collections.abc import Callable

from .servers import Json
from .user import User, related, state, text

Script = Callable[[User, User, User], None]
FIXED: dict[str, Script] = {}


def fixed(script: Script) -> Script:
    FIXED[script.__name__] = script
    return script


@fixed
def address_without_token(ada: User, bob: User, cyd: User) -> None:
    room, nobody = ada.create(visibility="public", room_alias_name="<~lobby>"), User(ada.player, "")
    nobody.get("alias", "v3/directory/room/<#lobby>")
    nobody.get("published", f"v3/directory/list/room/{room}")
    bob.member("join", "<#lobby>")
    bob.sync()
    cyd.create(room_alias_name="<~lobby>")


@fixed
def claimed_endpoints(ada: User, bob: User, cyd: User) -> None:
    room = ada.create(state("join_rules", join_rule="knock"), name="Lobby", room_alias_name="<~lobby>")
    ada.do("openid", "POST", f"v3/user/{ada.id}/openid/request_token", {})
    ada.do("reserve upload", "POST", "/_matrix/media/v1/create", {})
    ada.get("date", f"v1/rooms/{room}/timestamp_to_event", ts=1, dir="f")
    bob.member("knock", room, reason="let me in")
    bob.sync()
    bob.slide()
    ada.member("ban", room, cyd)
    ada.do("upgrade", "POST", f"v3/rooms/{room}/upgrade", {"new_version": "11"})
    ada.get("alias", "v3/directory/room/<#lobby>")
    ada.sync()


@fixed
def newcomer_in_thread(ada: User, bob: User, cyd: User) -> None:
    room = ada.create(state("history_visibility", history_visibility="invited"))
    root = ada.send(room, text("root"))
    bob.member("join", room)
    for user in (ada, bob):
        user.send(room, text("answer") | related("m.thread", root))
    ada.get("relations", f"v1/rooms/{room}/relations/{root}/m.thread")


@fixed
def second_stay(ada: User, bob: User, cyd: User) -> None:
    for visibility in ("invited", "shared"):
        room = ada.create(state("history_visibility", history_visibility=visibility))
        for action in ("join", "leave", "join"):
            ada.send(room, text(f"before the {action}"))
            bob.member(action, room)
        bob.messages(room)


@fixed
def new_password(ada: User, bob: User, cyd: User) -> None:
    nobody, laptop, phone = (User(ada.player, device) for device in ("", "LAPTOP", "PHONE"))
    account = {"username": "<~eve>", "password": "correct horse", "auth": {"type": "m.login.dummy"}}
    proof = {"type": "m.login.password", "identifier": {"type": "m.id.user", "user": "<@eve>"}}
    proof["password"] = account["password"]
    nobody.do("register", "POST", "v3/register", account | {"device_id": laptop.name})
    nobody.do("login", "POST", "v3/login", proof | {"device_id": phone.name})
    for logout in (False, True):
        body = {"auth": proof, "new_password": account["password"], "logout_devices": logout}
        laptop.do("password", "POST", "v3/account/password", body)
        phone.get("whoami", "v3/account/whoami")


@fixed
def counts_by_rules(ada: User, bob: User, cyd: User) -> None:
    quiet, builds = bob.room_with(ada, cyd), bob.room_with(ada, cyd)
    ada.rule("content/outage", pattern="outage", actions=["notify", {"set_tweak": "highlight"}])
    ada.rule(f"room/{quiet}", actions=[])
    bob.send(quiet, text("there is an outage"))
    bob.send(quiet, text("it is over"))
    bob.send(builds, text("the build is green", msgtype="m.notice"))
    ada.sync()


@fixed
def ignored_user(ada: User, bob: User, cyd: User) -> None:
    room = bob.room_with(ada, cyd)
    ada.ignore(cyd)
    root = cyd.send(room, text("buy this") | {"m.mentions": {"user_ids": [ada.id]}})
    bob.send(room, text("no") | related("m.thread", root))
    ada.sync()
    ada.get("threads", f"v1/rooms/{room}/threads")
    ada.get("relations", f"v1/rooms/{room}/relations/{root}")
    for kind in ("event", "context"):
        ada.get(kind, f"v3/rooms/{room}/{kind}/{root}")
    room = bob.create(invite=[ada.id])
    ada.ignore(bob, cyd)
    bob.get("invitation", f"v3/rooms/{room}/state/m.room.member/{ada.id}")
    cyd.member("invite", cyd.create(), ada)


@fixed
def mark_as_read(ada: User, bob: User, cyd: User) -> None:
    room = ada.room_with(bob)
    for root in [bob.send(room, text("question")) for _ in range(2)]:
        ada.send(room, text("answer") | related("m.thread", root))
    last = ada.send(room, text("something else"))
    bob.sync()
    bob.read(room, last)
    bob.sync()


@fixed
def nickname(ada: User, bob: User, cyd: User) -> None:
    room = ada.room_with(bob)
    bob.set(room, "m.room.member", {"membership": "join", "displayname": "Otter"}, bob.id)
    bob.rename("Robert", [room])
    ada.get("nickname", f"v3/rooms/{room}/state/m.room.member/{bob.id}")


@fixed
def muted_member(ada: User, bob: User, cyd: User) -> None:
    room = ada.room_with(bob)
    bob.set(room, "m.room.member", {"membership": "join", "displayname": "Otter"}, bob.id)
    ada.set(room, "m.room.power_levels", {"users": {ada.id: 100}, "events_default": 50, "events": {"m.sticker": 0}})
    bob.set(room, "m.room.member", {"membership": "join", "displayname": "Otter"}, bob.id)
    cyd.member("join", room, reason="buy this")
    ada.get("members", f"v3/rooms/{room}/members")
    ada.do("upgrade", "POST", f"v3/rooms/{room}/upgrade", {"new_version": "11"})
    bob.send(room, {"body": "a sticker"}, "m.sticker")


@fixed
def repeated_invitation(ada: User, bob: User, cyd: User) -> None:
    room = ada.create(invite=[bob.id])
    ada.member("invite", room, bob, reason="again")
    ada.get("invitation", f"v3/rooms/{room}/state/m.room.member/{bob.id}")


@fixed
def repeated_state(ada: User, bob: User, cyd: User) -> None:
    room = ada.create(power_level_content_override={"state_default": 0})
    bob.member("join", room)
    for user in (ada, ada, bob):
        user.set(room, "m.room.topic", {"topic": "Tea"})


@fixed
def receipt_of_outsider(ada: User, bob: User, cyd: User) -> None:
    room = ada.create(state("history_visibility", history_visibility="world_readable"))
    bob.read(room, ada.send(room, text("hello")))


@fixed
def receipt_before_join(ada: User, bob: User, cyd: User) -> None:
    room = ada.create(state("history_visibility", history_visibility="joined"))
    topic = ada.set(room, "m.room.topic", {"topic": "Tea"})
    bob.member("join", room)
    bob.read(room, topic)


@fixed
def encrypted_direct_chat(ada: User, bob: User, cyd: User) -> None:
    encryption = state("encryption", algorithm="m.megolm.v1.aes-sha2")
    room = ada.create(encryption, preset="trusted_private_chat", is_direct=True, invite=[bob.id])
    bob.sync()
    bob.slide()
    bob.member("join", room)
    bob.do("account data", "PUT", f"v3/user/{bob.id}/account_data/m.direct", {ada.id: [room]})
    secret: Json = {"algorithm": "m.megolm.v1.aes-sha2", "ciphertext": "AAAA", "session_id": "one"}
    root = ada.send(room, secret, "m.room.encrypted")
    for relation in ("m.thread", "m.replace"):
        ada.send(room, secret | related(relation, root), "m.room.encrypted")
    ada.do("typing", "PUT", f"v3/rooms/{room}/typing/{ada.id}", {"typing": True, "timeout": 30_000})
    bob.sync()
    bob.slide()
    bob.messages(room)
    for action in ("forget", "leave", "forget"):
        bob.member(action, room)
    bob.sync()
    bob.messages(room)


@fixed
def bad_requests(ada: User, bob: User, cyd: User) -> None:
    room = ada.room_with(bob)
    event = ada.send(room, text("hello"))
    for user, place, target in [(ada, room, "<$none>"), (ada, "<!none>", event), (cyd, room, event)]:
        user.get("event", f"v3/rooms/{place}/event/{target}")
        user.get("context", f"v3/rooms/{place}/context/{target}")
        user.get("relations", f"v1/rooms/{place}/relations/{target}")
        user.get("topic", f"v3/rooms/{place}/state/m.room.topic")
    User(ada.player, "").sync()
    ada.messages(room, dir="sideways")
    ada.member("join", "<#none>")
    ada.create(room_version="none")
    ada.do("upgrade", "POST", f"v3/rooms/{room}/upgrade", {"new_version": "none"})
    ada.send("<!none>", text("hello"))
    ada.send(room, text("long" * 17_000))
    ada.send(room, text("fraction", value=0.5))
    ada.set(room, "m.room.power_levels", {"users": {ada.id: "100"}})
    ada.set(room, "m.room.create", {})
    ada.set(room, "m.room.member", {"membership": "join"}, cyd.id)
    ada.read(room, event, "m.fully_read", thread_id="main")
    ada.do("profile", "PUT", f"v3/profile/{bob.id}/displayname", {"displayname": "Rob"})
    ada.do("account data", "PUT", f"v3/user/{bob.id}/account_data/org.example.note", {})
    ada.get("account data", f"v3/user/{ada.id}/account_data/org.example.note")
    ada.rule("override/none/enabled", enabled=True)
    ada.send(room, {"body": "no msgtype"})
