"""What the users do. Every seed plays every situation, and chooses their order, the users, the APIs and the writes."""

from functools import partial

from integrations import PASSWORD
from marks.model import OWNERS, USERS, Room
from marks.node import IS_LONG, matrix_id
from marks.writes import Writes, matrix, v1
from people import CLIENT, SERVER

from local_nodes import until

PLAIN_MEMBERS = ["cyd", "dan"]


class Actions:
    def __init__(self, node, model, findings, deliveries):
        self.node, self.model, self.random, self.log = node, model, model.random, findings.log
        self.writes, self.deliveries = Writes(node, model, findings), deliveries
        for user in USERS:
            node.tokens[user] = self.sign_up(user)
            deliveries.subscribe(user)
        self.groups = [Room("hidden", "v1", hides_history=True), Room("joined", "matrix", hides_history=True)]
        self.groups += [Room("encrypted", "matrix"), Room("public", "v1", "public")] if IS_LONG else []
        # Only the check of the membership protects this room.
        self.groups += [Room("group", "v1")]
        self.directs = [Room("direct", "v1", "direct"), Room("direct-chat", "matrix", "direct")]
        for room in self.groups:
            self.create(room, "ada")
        for room in self.directs:
            self.create(room, "bob", "cyd")
            self.writes.message("cyd", room)
        self.create(unlisted := Room("unlisted", "v1", "public", is_unlisted=True), "ada")
        self.writes.title("ada", unlisted)
        # This is the only room of eve. Its last message tells every reader that a feed is complete.
        self.create(lobby := Room("lobby", "v1"), *USERS)
        for user in ("bob", "dan"):
            self.writes.own_data(user, lobby)

    def must(self, user, method, path, body=None):
        self.log.append(f"{user}: {method} {path} {body or ''}")
        return self.node.must(user, method, path, body)

    def sign_up(self, user):
        # Only a Matrix sign-in makes a device, which the recipients of to-device messages need. Passwords are slow.
        if user in ("cyd", "eve") or IS_LONG:
            self.must("root", "POST", "/v1/users", {"user": user, "password": PASSWORD})
            login = {"type": "m.login.password", "user": user, "password": PASSWORD}
            return self.node.must(None, "POST", f"{CLIENT}/login", login).json["access_token"]
        self.must("root", "POST", "/v1/users", {"user": user})
        return self.must("root", "POST", f"/v1/users/{user}/sessions", {}).json["token"]

    def create(self, room, owner, *others):
        if room.api == "matrix":
            state = {"history_visibility": {"history_visibility": "joined" if room.hides_history else "shared"}}
            state |= {"encryption": {"algorithm": "m.megolm.v1.aes-sha2"}} if room.label == "encrypted" else {}
            body = {
                "initial_state": [{"type": f"m.room.{name}", "content": value} for name, value in state.items()],
                "power_level_content_override": {"state_default": 0, "events": {"m.room.power_levels": 100}},
                "is_direct": room.kind == "direct",
                "invite": [matrix_id(user) for user in others],
            }
            room.id = self.must(owner, "POST", f"{CLIENT}/createRoom", body).json["room_id"]
            room.name = f"matrix:{room.id[1:].partition(':')[0]}"
            for user in others:
                self.must(user, "POST", f"{matrix(room)}/join", {})
        else:
            body = {"room": room.label, "kind": room.kind, "members": others}
            body |= {"listed": False} if room.is_unlisted else {}
            request = ("PUT", f"/v1/direct/{others[0]}") if room.kind == "direct" else ("POST", "/v1/rooms", body)
            created = self.must(owner, *request).json
            room.name, room.id = created["room"], f"!{created['id']}:{SERVER}"
            if room.hides_history:
                self.must(owner, "PATCH", v1(room), {"hide_history": True})
        self.log.append(f"# {room.label} is {room.name} and {room.id}")
        room.position = self.node.must(owner, "GET", v1(room)).headers["x-quorate-position"]
        self.model.rooms.append(room)
        for user in (owner, *others):
            self.model.join(room, user)
        self.writes.message(owner, room)

    def play(self):
        plan = [partial(self.block, api) for api in ("v1", "matrix")] + [self.suspend, self.forward]
        for room in self.groups:
            plan += [partial(self.leave_and_return, room, "bob")] if room.hides_history else []
        plan += [
            partial(self.write_all, "bob", self.group("matrix")),
            partial(self.write_some, "dan", self.group("v1")),
        ]
        for situation in (self.read_only, self.slow_mode):
            plan += [partial(situation, self.group(api)) for api in ("v1", "matrix")]
        plan += [partial(self.moderate, self.group("matrix"), "cyd")]
        plan += [partial(self.redact, self.random.choice(self.groups))]
        if IS_LONG:
            plan += [partial(self.chat, room, 6) for room in self.groups + self.directs]
            plan += [partial(self.leave_and_return, room, self.random.choice(PLAIN_MEMBERS)) for room in self.groups]
            plan += [partial(self.write_all, "dan", self.group("matrix")), partial(self.redact, self.group("matrix"))]
            plan += [partial(self.write_all, "bob", self.group("v1"))]
        self.random.shuffle(plan)
        for action in plan:
            action()
        self.share_links()
        for room in self.groups:
            self.leave_for_good(room)
        self.deliveries.put_hook("bob", self.groups[0])

    def share_links(self):
        """One preview is outside a member's stays and is erased later. The other is redacted."""
        room, site = self.groups[0], self.deliveries.recorder.url
        self.must("root", "PUT", "/v1/previews", {"enabled": True})
        for user in ("bob", *PLAIN_MEMBERS):
            self.join(room, user)
        self.leave(room, "cyd", "leave")
        self.writes.link("bob", room, site)
        self.join(room, "cyd")
        self.writes.redact("ada", self.writes.link("ada", room, site))

    def group(self, api):
        return self.random.choice([room for room in self.groups if room.api == api])

    def change_member(self, verb, actor, room, user):
        """Sends a member event with a reason. A native room may drop the reason."""
        mark = self.model.write(f"{verb}'s reason", actor, room, key=user, recipients=[user], optional=room.api == "v1")
        body = {"reason": mark.word}
        if verb == "ban" and self.writes.through_v1():
            mark.optional = True
            return self.writes.request([mark], "PUT", f"{v1(room)}/bans/{user}", body).ok
        return self.writes.request([mark], "POST", f"{matrix(room)}/{verb}", body | {"user_id": matrix_id(user)}).ok

    def unban(self, room, user):
        if user in room.banned:
            self.must("ada", "DELETE", f"{v1(room)}/bans/{user}")
            room.banned.remove(user)

    def join(self, room, user):
        if room.has(user):
            return
        self.unban(room, user)
        if self.writes.through_v1():
            self.must("ada", "PUT", f"{v1(room)}/invitations/{user}")
            self.must(user, "PUT", f"{v1(room)}/members/{user}")
        else:
            self.change_member("invite", "ada", room, user)
            self.must(user, "POST", f"{matrix(room)}/join", {})
        self.model.join(room, user)
        if user in OWNERS:
            self.must("ada", "PUT", f"{v1(room)}/members/{user}", {"role": "owner"})
        self.deliveries.follow_room(user, room)

    def leave(self, room, user, verb=None, owner=None):
        verb = verb or ("leave" if user in OWNERS else self.random.choice(["leave", "kick", "ban"]))
        actor = user if verb == "leave" else owner or self.random.choice(list(filter(room.has, OWNERS)))
        if not self.change_member(verb, actor, room, user):
            self.must(user, "DELETE", f"{v1(room)}/members/{user}")
        elif verb == "ban":
            room.banned.add(user)
        self.model.leave(room, user)

    def chat(self, room, count):
        for write in self.random.sample(self.writes.all, count):
            write(self.random.choice(room.members()), room)

    def try_some(self, user, room, count=2):
        """Tries a message through each API, and some other writes. The long run tries all of them."""
        for api in ("v1", "matrix"):
            self.writes.message(user, room, api)
        for write in self.writes.all if IS_LONG else self.random.sample(self.writes.without_files, count):
            write(user, room)

    def write_all(self, user, room):
        self.write_some(user, room)
        for write in self.writes.all:
            write(user, room)

    def write_some(self, user, room):
        self.join(room, user)
        self.writes.custom_event(user, room)
        self.writes.report("ada", self.writes.message(user, room, "v1"))
        self.writes.report(user, self.writes.message("ada", room))
        self.writes.to_device(user, "eve")
        self.writes.upload("unnamed file", user)

    def add_to(self, message):
        """Adds everything that can belong to a message."""
        for write in (self.writes.edit, self.writes.react, self.writes.reply):
            write(message.author, message.room, message)
        self.must("ada", "PUT", f"{v1(message.room, message)}/pin")

    def go_on_without(self, room, user, verb=None):
        self.join(room, user)
        self.writes.message(user, room)
        known, streaming = self.writes.message("ada", room), self.writes.start_streaming("ada", room)
        self.leave(room, user, verb)
        self.writes.finish_streaming(streaming)
        self.add_to(known)
        self.writes.file("ada", room)

    def leave_and_return(self, room, user):
        self.join(room, user)
        if user in OWNERS and IS_LONG:
            self.deliveries.put_hook(user, room)
        self.go_on_without(room, user)
        self.chat(room, 2)
        missed, doomed = self.writes.message("ada", room), self.writes.message("ada", room)
        self.writes.image("ada", room)
        streaming = self.writes.start_streaming("ada", room)
        self.join(room, user)
        if user in OWNERS:
            self.deliveries.put_hook(user, room)
        self.writes.finish_streaming(streaming)
        self.add_to(missed)
        self.writes.reply(user, room, missed)
        for reporter in (user, "ada"):
            self.writes.report(reporter, missed)
        self.writes.redact("ada", doomed, with_reason=True)
        if user in OWNERS:
            # A hook makes every later write dearer.
            self.deliveries.wait_for(user, self.writes.message("ada", room), ["hook"])
            self.must(user, "DELETE", f"/v1/hooks/{room.label}")

    def leave_for_good(self, room):
        for user in ("bob", *PLAIN_MEMBERS):
            self.join(room, user)
        user = self.random.choice(PLAIN_MEMBERS)
        self.go_on_without(room, user, "ban" if room.kind == "public" else None)
        self.try_some(user, room)

    def redact(self, room):
        user, writes = self.random.choice(room.members()), self.writes
        message = writes.message(user, room)
        self.add_to(message)
        writes.edit_with_file(user, room, message)
        writes.redact(user, message)
        for write in (writes.file, writes.image, writes.sticker, writes.encrypted, writes.custom_event, writes.avatar):
            if not (mark := write(user, room)).refused:
                writes.redact(self.random.choice([user, "ada"]), mark)

    def forward(self):
        """A file stays for the readers of its second message."""
        file = self.writes.upload("file", "ada")
        first, _ = [self.writes.file("ada", room, file) for room in self.random.sample(self.groups, 2)]
        self.writes.redact("ada", first)

    def plain_member(self, room):
        user = self.random.choice(PLAIN_MEMBERS)
        self.join(room, user)
        return user

    def try_with_reasons(self, own):
        self.try_some(own.author, own.room, len(self.writes.without_files) if own.room.api == "matrix" else 2)
        self.writes.redact(own.author, own, with_reason=True)
        self.leave(own.room, own.author, "leave")

    def read_only(self, room):
        own = self.writes.message(self.plain_member(room), room)
        self.must("ada", "PATCH", v1(room), {"send": "moderators"})
        room.read_only = True
        self.try_with_reasons(own)
        self.must("ada", "PATCH", v1(room), {"send": "all"})
        room.read_only = False

    def slow_mode(self, room):
        user = self.plain_member(room)
        own = self.writes.message(user, room)
        self.must("ada", "PATCH", v1(room), {"slow_ms": 3_600_000})
        self.writes.message(user, room)
        room.waiting.add(user)
        self.try_with_reasons(own)
        self.must("ada", "PATCH", v1(room), {"slow_ms": 0})
        room.waiting.clear()

    def suspend(self):
        room = self.random.choice(self.groups)
        self.join(room, "dan")
        self.must("root", "PUT", "/v1/users/dan/suspension", {"reason": "spam"})
        self.model.suspended.add("dan")
        self.try_some("dan", room)
        self.writes.to_device("dan", "eve")
        self.must("root", "DELETE", "/v1/users/dan/suspension")
        self.model.suspended.clear()

    def moderate(self, room, user):
        """Lets bob give a reason for a kick, a ban and an invitation."""
        self.join(room, "bob")
        self.join(room, user)
        self.leave(room, user, "kick", "bob")
        if self.change_member("ban", "bob", room, user):
            room.banned.add(user)
        self.unban(room, user)
        self.change_member("invite", "bob", room, user)
        self.join(room, user)

    def set_block(self, api, is_blocked):
        if api == "v1":
            self.must("cyd", "PUT" if is_blocked else "DELETE", "/v1/me/blocked/bob")
        else:
            body = {"ignored_users": {matrix_id("bob"): {}} if is_blocked else {}}
            self.must("cyd", "PUT", f"{CLIENT}/user/{matrix_id('cyd')}/account_data/m.ignored_user_list", body)
        self.model.blocks = {("cyd", "bob")} if is_blocked else set()
        self.model.is_ignoring = api == "matrix"

    def block(self, api):
        for room in self.directs:
            self.writes.message("bob", room)
        self.set_block(api, True)
        for room in self.directs:
            self.try_some("bob", room, 5)
        self.writes.to_device("bob", "cyd")
        for room in [self.group("matrix"), *([self.group("v1")] if IS_LONG else [])]:
            self.moderate(room, "cyd")
        # The room may be created, but its name must not reach cyd.
        mark = self.model.write("name in an invitation", "bob", optional=True)
        body = {"name": mark.word, "invite": [matrix_id("cyd")]}
        created = self.writes.request([mark], "POST", f"{CLIENT}/createRoom", body)
        self.writes.findings.read("cyd", "GET /v1/me/invitations", self.must("cyd", "GET", "/v1/me/invitations").body)
        if created.ok:
            # The invitation would show when the ignoring ends.
            self.must("bob", "POST", f"{CLIENT}/rooms/{created.json['room_id']}/kick", {"user_id": matrix_id("cyd")})
        self.set_block(api, False)
        # The next block would withdraw the invitation.
        self.writes.findings.read("cyd", "GET /v1/me/invitations", self.must("cyd", "GET", "/v1/me/invitations").body)

    def last_messages(self):
        """Sends a message to each room, so that readers know where to stop."""
        marks = [self.model.write("text", room.members()[0], room) for room in self.model.rooms]
        return {mark.room: mark for mark in map(self.writes.send_v1, marks) if not mark.refused}

    def write_unlisted(self, user, room):
        """Also writes what /v1 does not show."""
        self.try_some(user, room, 0)
        for write in (self.writes.custom_event, self.writes.encrypted_relation, self.writes.sticker):
            write(user, room)

    def remove_in_bulk(self):
        """Applies redact-all and retention to other marks than those of the erasure."""
        for api in ("v1", "matrix"):
            room = self.group(api)
            self.join(room, "cyd")
            self.write_unlisted("cyd", room)
            self.must("ada", "POST", f"{v1(room)}/redactions", {"sender": "cyd"})
            self.model.remove_all(room, ["cyd"], "all of its author was redacted")
        room = Room("brief", "matrix")
        self.create(room, "ada", "cyd")
        self.model.rooms.sort(key=lambda room: room.label == "lobby")
        self.write_unlisted("cyd", room)
        self.writes.message("ada", room)
        self.model.remove_all(room, USERS, "it is beyond the retention")
        self.writes.send_v1(self.model.write("text", "ada", room, optional=True))
        self.must("ada", "PATCH", v1(room), {"retention": {"messages": 1}})

    def erase_users(self):
        number = self.must("dan", "GET", "/v1/me").json["id"]
        self.must("root", "PUT", "/v1/undo", {"within_ms": self.random.choice([0, 3_600_000])})
        self.must("root", "DELETE", "/v1/users/dan")
        self.must("root", "DELETE", f"/v1/users/dan?erase=true&id={number}")
        self.must("root", "DELETE", "/v1/users/bob?erase=true")
        for user in ("dan", "bob"):
            self.model.erase(user)

    def begin_disk_erasure(self):
        """Returns when all deletions are done, retention included. The node then works on its disk."""
        self.must("root", "POST", "/v1/cluster/erase")
        until(lambda: self.disk_erasure().get("detail") != "waiting for the leader to finish deletions")
        self.model.erase_disks()

    def finish_disk_erasure(self):
        until(lambda: self.disk_erasure()["state"] == "done")

    def disk_erasure(self):
        return self.node.must("root", "GET", "/v1/cluster/erase").json["nodes"][0]
