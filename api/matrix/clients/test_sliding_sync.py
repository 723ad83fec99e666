"""Sliding sync with plain HTTP. What a client folds from it must equal /messages and /state, whichever node answers."""

import random
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from people import APIS, CLIENT, SERVER, SLIDING_SYNC, User, ok

from local_nodes import WAIT_S, until
from support import URLS, long, unique

STEPS = 100
SYNC_CHANCE = 0.35
NAME, MEMBER = "m.room.name", "m.room.member"
ALL_STATE, LAZY_STATE = [["*", "*"]], [[NAME, ""], [MEMBER, "$LAZY"], [MEMBER, "$ME"]]
EXTENSIONS = ["to_device", "e2ee", "account_data", "receipts", "typing"]


def settings(limit=1, state=LAZY_STATE):
    return {"timeline_limit": limit, "required_state": state}


def window(size, **more):
    return {"ranges": [[0, size - 1]], **settings(), **more}


def ids(events):
    return [event["event_id"] for event in events]


def by_key(state):
    return {(event["type"], event["state_key"]): event["event_id"] for event in state}


class Connection:
    """Sends each request to the next node."""

    def __init__(self, user, **request):
        self.user, self.request, self.pos = user, request, None

    def send(self, **params):
        self.user.url = URLS[(URLS.index(self.user.url) + 1) % len(URLS)]
        return self.user.request("POST", SLIDING_SYNC, self.request, **params | ({"pos": self.pos} if self.pos else {}))

    def sync(self, **params):
        answer = ok(self.send(**params))
        self.pos = answer["pos"]
        return answer

    def wait(self):
        began = time.monotonic()
        answer = self.sync(timeout=WAIT_S * 1000)
        assert time.monotonic() - began < WAIT_S, "the poll was not woken"
        return answer


class Client(Connection):
    """Keeps the state and the timeline of each room, as a Matrix client does."""

    def __init__(self, user, rooms):
        super().__init__(user, lists={"all": window(2)}, room_subscriptions={})
        self.rooms, self.state, self.timeline, self.invited = {room.id: room for room in rooms}, {}, {}, set()
        self.seen = Counter()

    def change_request(self, rng):
        lists, subscriptions = self.request["lists"], self.request["room_subscriptions"]
        wanted = settings(rng.randint(1, 3), rng.choice([ALL_STATE, LAZY_STATE]))
        match rng.randrange(8):
            case 0 | 1:
                lists["all"]["ranges"] = [[0, rng.randrange(len(self.rooms))]]
            case 2:
                lists["all"] |= wanted
            case 3:
                room_id = rng.choice(list(self.rooms))
                if not subscriptions.pop(room_id, None):
                    subscriptions[room_id] = wanted
            case 4:
                if not lists.pop("invitations", None):
                    lists["invitations"] = window(1, filters={"is_invite": True})

    def fold(self, answer):
        for room_id, entry in answer["rooms"].items():
            state, events = entry.get("required_state", []), entry.get("timeline", [])
            own = [event["content"]["membership"] for event in state if event["state_key"] == self.user.id]
            is_gone = own in (["leave"], ["ban"])
            self.invited.discard(room_id)
            if is_gone or "invite_state" in entry:
                self.state.pop(room_id, None)
                self.timeline.pop(room_id, None)
                self.invited |= set() if is_gone else {room_id}
                self.seen["gone" if is_gone else "invited"] += 1
                continue
            if entry.get("initial"):
                self.seen["again"] += room_id in self.state
                self.state[room_id], self.timeline[room_id] = {}, []
            else:
                self.seen["gap" if entry["limited"] else "change"] += 1
                assert entry["num_live"] == len(events)
            self.state[room_id] |= by_key(state)
            if entry["limited"]:
                self.fill_gap(self.rooms[room_id], entry["prev_batch"])
            self.timeline[room_id] += ids(events)
            if events:
                assert {(MEMBER, event["sender"]) for event in events} <= self.state[room_id].keys()

    def fill_gap(self, room, token):
        known, gap = self.timeline[room.id], []
        for event in self.user.events_before(room, token):
            if known[-1:] == [event["event_id"]]:
                break
            gap.insert(0, event["event_id"])
        known += gap

    def check(self, answer, recency, invited):
        """`recency` has the user's rooms, the most recent first."""
        selected = {}
        for name, wanted in self.request["lists"].items():
            rooms = [room_id for room_id in recency if name == "all" or room_id in invited]
            assert answer["lists"][name]["count"] == len(rooms)
            for room_id in rooms[: wanted["ranges"][0][1] + 1]:
                selected.setdefault(room_id, []).append(wanted)
        for room_id, wanted in self.request["room_subscriptions"].items():
            if room_id in recency:
                selected.setdefault(room_id, []).append(wanted)
        assert self.state.keys() | self.invited <= set(recency)
        assert self.invited & selected.keys() == invited & selected.keys()
        for room_id in selected.keys() - invited:
            room, folded = self.rooms[room_id], self.state[room_id]
            assert self.timeline[room_id] == ids(self.user.events(room))
            state = by_key(self.user.get(f"{room.matrix}/state"))
            assert folded.items() <= state.items()
            has_all = any(wanted["required_state"] == ALL_STATE for wanted in selected[room_id])
            assert folded.keys() >= (state.keys() if has_all else {(NAME, ""), (MEMBER, self.user.id)})
        # The answer has no other rooms, except those that the user has lost.
        assert answer["rooms"].keys() & set(recency) <= selected.keys()


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=long)])
def test_the_folded_sync_equals_the_other_reads(ada, bob, seed):
    rng = random.Random(seed)
    rooms = [ada.v1.create_room(), ada.v1.create_room(), *map(ada.matrix.create_room, ["shared", "invited", "joined"])]
    for room in rooms:
        ok(ada.v1.set_title(room, "Tea house"))
        ada.add(room, bob)
    client, memberships = Client(bob, rooms), dict.fromkeys(rooms, "join")
    # Bob's rooms, the least recent first. Events in a room do not move an invitation to it.
    recency = list(rooms)

    for step in range(STEPS):
        room, through = rng.choice(rooms), rng.choice(APIS)
        owner, guest, before = ada.through(through), bob.through(through), memberships[room]
        events = [(owner.send, [unique("text")], before), (owner.set_title, [unique("title")], before)]
        changes = {
            "join": [*events * 3, (guest.leave, [], "leave"), (owner.kick, [bob], "leave"), (owner.ban, [bob], "ban")],
            "invite": [*[(guest.join, [], "join")] * 5, (bob.matrix.leave, [], "leave")],
            "leave": [(owner.invite, [bob], "invite")] * 6,
            "ban": [(owner.unban, [bob], "leave")] * 6,
        }
        action, arguments, after = rng.choice(events + changes[before])
        print(step, through, room.id, action.__name__)
        for _ in range(rng.choice([1, 1, 4]) if action == owner.send else 1):
            ok(action(room, *arguments))
        memberships[room] = after
        if (before, after) != ("invite", "invite"):
            recency = [other for other in recency if other != room] + [room] * (after in ("join", "invite"))
        if rng.random() < SYNC_CHANCE:
            client.change_request(rng)
            print("sync", client.pos, client.request)
            if rng.random() < 0.2:
                # The client loses an answer, and asks again with the same position.
                ok(client.send())
            answer = client.sync()
            client.fold(answer)
            invited = {room.id for room in rooms if memberships[room] == "invite"}
            client.check(answer, [room.id for room in reversed(recency)], invited)

    client.sync()
    assert client.sync()["rooms"] == {}
    # The run must not pass because nothing happened.
    assert all(client.seen[case] for case in ("gone", "invited", "again", "gap", "change")), client.seen


def test_a_growing_window_brings_only_the_further_rooms_and_does_not_wait(ada):
    old, middle, new = (ada.matrix.create_room().id for _ in range(3))
    connection = Connection(ada, lists={"all": window(1)})
    assert connection.wait()["rooms"].keys() == {new}
    connection.request["lists"]["all"] = window(3)
    assert connection.wait()["rooms"].keys() == {old, middle}


def test_a_window_ends_among_rooms_that_have_changed_at_once(ada):
    rooms = {ada.matrix.create_room().id for _ in range(3)}
    ok(ada.request("PUT", f"{CLIENT}/profile/{ada.id}/displayname", {"displayname": unique("Ada")}))
    connection, sent = Connection(ada), []
    for size in (1, 2, 3):
        connection.request["lists"] = {"all": window(size)}
        sent += connection.sync()["rooms"]
        assert len(sent) == size
    assert set(sent) == rooms


def test_a_room_has_what_a_list_of_rooms_shows(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    connection = Connection(bob, lists={"all": window(1)})
    first = connection.sync()["rooms"][room.id]
    assert ([hero["user_id"] for hero in first["heroes"]], first["joined_count"]) == ([ada.id], 2)

    ok(ada.matrix.set_title(room, "Tea house"))
    renamed = connection.sync()["rooms"][room.id]
    assert (renamed["name"], renamed["bump_stamp"]) == ("Tea house", first["bump_stamp"])
    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(connection.wait)
        message = ada.say(room, "Is the Longjing in?")
        unread = waiting.result()["rooms"][room.id]
    assert (ids(unread["timeline"]), unread["notification_count"]) == ([message.event_id], 1)
    assert unread["bump_stamp"] > first["bump_stamp"]
    ok(bob.matrix.mark_read(message))
    assert connection.sync()["rooms"][room.id]["notification_count"] == 0


def test_filters_select_the_rooms_of_a_list(ada, bob):
    direct, encrypted, invitation = ada.matrix.create_room(), ada.matrix.create_room(), bob.matrix.create_room()
    space = ok(ada.request("POST", f"{CLIENT}/createRoom", {"creation_content": {"type": "m.space"}}))["room_id"]
    ok(bob.matrix.invite(invitation, ada))
    filters = {
        direct.id: {"is_dm": True},
        encrypted.id: {"is_encrypted": True},
        invitation.id: {"is_invite": True},
        space: {"room_types": ["m.space"]},
    }
    connections = {room_id: Connection(ada, lists={"some": window(9, filters=it)}) for room_id, it in filters.items()}
    # These two rooms pass their filters only after the first sync.
    for room in (direct, encrypted):
        assert connections[room.id].sync()["rooms"] == {}
    ok(ada.request("PUT", f"{CLIENT}/user/{ada.id}/account_data/m.direct", {bob.id: [direct.id]}))
    ok(ada.matrix.set_state(encrypted, "m.room.encryption", {"algorithm": "m.megolm.v1.aes-sha2"}))
    for room_id, connection in connections.items():
        assert {key: entry["initial"] for key, entry in connection.sync()["rooms"].items()} == {room_id: True}


def test_a_native_room_is_a_direct_chat_unless_it_holds_notes(ada, bob):
    made = ok(ada.request("PUT", f"/v1/direct/{bob.name}")), ok(ada.request("PUT", "/v1/me/notes"))
    chat, notes = (f"!{room['id']}:{SERVER}" for room in made)
    for room_id, is_dm in [(chat, True), (notes, False)]:
        rooms = Connection(ada, lists={"some": window(9, filters={"is_dm": is_dm})}).sync()["rooms"]
        assert {key: entry["is_dm"] for key, entry in rooms.items()} == {room_id: is_dm}


def test_a_group_chat_is_a_direct_chat_that_is_named_after_the_others(ada, bob):
    others = [bob, User.create("cy", node=0), User.create("di", node=0)]
    made = ok(ada.request("PUT", "/v1/direct", {"users": [user.name for user in others]}))
    room_id = f"!{made['id']}:{SERVER}"
    entry = Connection(ada, lists={"some": window(9)}).sync()["rooms"][room_id]
    assert (entry["is_dm"], entry.get("name")) == (True, None)
    assert {hero["user_id"] for hero in entry["heroes"]} == {user.id for user in others}
    assert ada.get(f"{CLIENT}/user/{ada.id}/account_data/m.direct") == {user.id: [room_id] for user in others}


def test_a_subscription_shows_nothing_of_a_foreign_room(ada, bob):
    room = ada.matrix.create_room()
    subscriptions = dict.fromkeys([room.id, "!unknown:localhost", "no id"], settings(9, ALL_STATE))
    extensions = {name: {"enabled": True} for name in EXTENSIONS}
    connection = Connection(bob, room_subscriptions=subscriptions, extensions=extensions)
    first = connection.sync()
    ok(ada.matrix.mark_read(ada.say(room, "secret")))
    assert room.id not in str([first, connection.sync()])
    ada.add(room, bob)
    assert connection.sync()["rooms"].keys() == {room.id}


@pytest.mark.parametrize(
    ("request_of", "limit"),
    [
        (lambda count: {"lists": {str(name): window(1) for name in range(count)}}, 16),
        (lambda count: {"lists": {"all": window(1, required_state=[[NAME, ""]] * count)}}, 100),
        (lambda count: {"room_subscriptions": {"!a:localhost": settings(1, [[NAME, ""]] * count)}}, 100),
    ],
)
def test_a_request_beyond_a_limit_is_refused(ada, request_of, limit):
    ok(ada.request("POST", SLIDING_SYNC, request_of(limit)))
    refusal = ada.request("POST", SLIDING_SYNC, request_of(limit + 1))
    assert (refusal.status_code, refusal.json()["errcode"]) == (400, "M_INVALID_PARAM")


@long
def test_of_more_than_200_subscriptions_the_most_recent_rooms_count(ada):
    rooms = [ada.v1.create_room().id]
    with ThreadPoolExecutor(8) as pool:
        rooms += pool.map(lambda _: ada.v1.create_room().id, range(200))
    connection = Connection(ada, room_subscriptions=dict.fromkeys(rooms, settings(0, [])))
    assert connection.sync()["rooms"].keys() == set(rooms[1:])
    assert connection.sync()["rooms"] == {}


def test_ignoring_a_user_hides_their_invitation_until_it_ends(ada, bob):
    room, path = ada.matrix.create_room(), f"{CLIENT}/user/{bob.id}/account_data/m.ignored_user_list"
    ok(ada.matrix.invite(room, bob))
    connection = Connection(bob, lists={"all": window(1)})
    for ignored, rooms in [({ada.id: {}}, set()), ({}, {room.id})]:
        ok(bob.request("PUT", path, {"ignored_users": ignored}))
        assert connection.sync()["rooms"].keys() == rooms
        ok(ada.matrix.invite(room, bob))
        assert connection.sync()["rooms"] == {}


def test_a_ban_by_an_ignored_user_shows_only_for_a_room_that_the_client_knew(ada, bob):
    joined, never = ada.matrix.create_room(), ada.matrix.create_room()
    ada.add(joined, bob)
    path = f"{CLIENT}/user/{bob.id}/account_data/m.ignored_user_list"
    ok(bob.request("PUT", path, {"ignored_users": {ada.id: {}}}))
    connection = Connection(bob, lists={"all": window(2)})
    connection.sync()
    for room in (never, joined):
        ok(ada.matrix.ban(room, bob))
    assert connection.sync()["rooms"].keys() == {joined.id}


def test_a_users_own_join_is_held_back_so_that_its_answer_arrives_first(ada, bob):
    room, connection = ada.matrix.create_room(), Connection(bob, lists={"all": window(1)})
    connection.sync()
    ada.add(room, bob)
    # This read makes Bob's node apply the join. The connection must then use the same node.
    bob.last_event(room)
    bob.url = URLS[URLS.index(bob.url) - 1]
    began = time.monotonic()
    assert connection.wait()["rooms"][room.id]["joined_count"] == 2
    assert time.monotonic() - began >= 0.25


def test_a_removed_avatar_is_null(ada):
    room, connection = ada.matrix.create_room(), Connection(ada, lists={"all": window(1)})
    for content in ({"url": "mxc://localhost/a"}, {}):
        ok(ada.matrix.set_state(room, "m.room.avatar", content))
        assert connection.sync()["rooms"][room.id]["avatar"] == content.get("url")


def test_an_unknown_position_makes_the_client_start_again(ada):
    epoch = Connection(ada).sync()["pos"].partition("_")[0]
    for pos in ("nonsense", f"{epoch}_999999999999.0.0", "s999_1.0.0", ada.sync()["next_batch"]):
        refusal = ada.request("POST", SLIDING_SYNC, {}, pos=pos)
        assert (refusal.status_code, refusal.json()["errcode"]) == (400, "M_UNKNOWN_POS"), pos


def test_huge_numbers_are_bounded_and_malformed_ones_are_refused(ada):
    room, huge = ada.matrix.create_room(), 2**64 - 1
    assert Connection(ada, lists={"all": window(huge + 1, timeline_limit=huge)}).sync()["rooms"].keys() == {room.id}
    for wrong in ({"ranges": [[0, -1]]}, {"ranges": [[0]]}, {"timeline_limit": "1"}, {"required_state": [[NAME]]}):
        assert Connection(ada, lists={"all": window(1, **wrong)}).send().status_code == 400


def test_to_device_messages_are_repeated_until_they_are_acknowledged(ada, bob):
    wanted = {"enabled": True, "limit": 2}
    connection = Connection(bob, extensions={"to_device": wanted})
    device = bob.get(f"{CLIENT}/account/whoami")["device_id"]

    def receive(sync):
        answer = sync()["extensions"]["to_device"]
        return [event["content"]["number"] for event in answer["events"]], answer["next_batch"]

    ok(bob.request("POST", f"{CLIENT}/keys/upload", {}))
    _, wanted["since"] = receive(connection.sync)
    for number in range(3):
        body = {"messages": {bob.id: {device: {"number": number}}}}
        ok(ada.request("PUT", f"{CLIENT}/sendToDevice/org.example.note/{number}", body))
    assert receive(connection.sync)[0] == [0, 1]
    numbers, wanted["since"] = receive(connection.wait)
    assert numbers == [0, 1]
    numbers, wanted["since"] = receive(connection.wait)
    assert numbers == [2]
    assert receive(connection.sync)[0] == []


def test_a_connection_without_rooms_learns_of_keys_and_of_who_shares_a_room(ada, bob):
    room = ada.matrix.create_room()
    ok(ada.matrix.set_state(room, "m.room.encryption", {"algorithm": "m.megolm.v1.aes-sha2"}))
    connection = Connection(ada, extensions={"e2ee": {"enabled": True}})
    assert connection.sync()["extensions"]["e2ee"]["device_one_time_keys_count"] == {"signed_curve25519": 0}
    ok(ada.request("POST", f"{CLIENT}/keys/upload", {"one_time_keys": {"signed_curve25519:a": {"key": "a"}}}))
    ada.add(room, bob)
    keys = connection.sync()["extensions"]["e2ee"]
    assert keys["device_one_time_keys_count"] == {"signed_curve25519": 1}
    assert bob.id in keys["device_lists"]["changed"]
    ok(bob.matrix.leave(room))
    assert connection.wait()["extensions"]["e2ee"]["device_lists"] == {"changed": [], "left": [bob.id]}


def test_account_data_and_receipts_arrive_once_and_with_a_room_that_enters_the_window(ada, bob):
    old, new = ada.matrix.create_room(), ada.matrix.create_room()
    for room in (old, new):
        ada.add(room, bob)
    messages = {room: ada.say(room, "Is the Longjing in?") for room in (old, new)}
    extensions = {"account_data": {"enabled": True}, "receipts": {"enabled": True}}
    connection = Connection(ada, lists={"all": window(1)}, extensions=extensions)
    assert "m.push_rules" in [event["type"] for event in connection.sync()["extensions"]["account_data"]["global"]]

    note = {"type": "org.example.note", "content": {"text": "green"}}
    for place in ("", f"/rooms/{old.id}", f"/rooms/{new.id}"):
        ok(ada.request("PUT", f"{CLIENT}/user/{ada.id}{place}/account_data/{note['type']}", note["content"]))
    for message in messages.values():
        ok(bob.matrix.mark_read(message))
    for room, notes in [(new, [note]), (old, [])]:
        answer = connection.sync()["extensions"]
        assert answer["account_data"] == {"global": notes, "rooms": {room.id: [note]}}
        assert answer["receipts"]["rooms"].keys() == {room.id}
        assert bob.id in answer["receipts"]["rooms"][room.id]["content"][messages[room].event_id]["m.read"]
        connection.request["lists"]["all"] = window(2)


def test_typing_begins_and_ends(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    connection = Connection(ada, lists={"all": window(1)}, extensions={"typing": {"enabled": True}})
    connection.sync()
    for typists in ([bob.id], []):
        ok(bob.matrix.set_typing(room, bool(typists)))
        event = {"type": "m.typing", "content": {"user_ids": typists}}
        until(lambda event=event: connection.wait()["extensions"]["typing"]["rooms"] == {room.id: event})
        first = {room.id: event} if typists else {}
        until(
            lambda first=first: Connection(ada, **connection.request).sync()["extensions"]["typing"]["rooms"] == first
        )
