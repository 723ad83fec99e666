"""Who may do what. Nobody reads or does through one API what the other forbids."""

from concurrent.futures import ThreadPoolExecutor
from itertools import takewhile
from types import SimpleNamespace

import pytest

from people import APIS, CLIENT, CLIENT_V1, ROOT, SERVER, Room, User, ok, text

from local_nodes import until
from support import long, unique

# The statuses in a private room. `200/403` is the status in a Matrix room and that in a native room. The admin is not
# a member, but may download any file. A row with `*` also holds for /v1, except for the admin, who may do more there.
TABLE = """
operation        no_token stranger invited member  left    banned  moderator admin
messages         401      403      403     200     200/403 200/403 200       403
event            401      404      404     200     200/404 200/404 200       404
later_event      401      404      404     200     404     404     200       404
context          401      403      403     200     200/403 200/403 200       403
relations        401      403      403     200     200/403 200/403 200       403
threads          401      403      403     200     200/403 200/403 200       403
state            401      403      403     200     200/403 200/403 200       403
state_event      401      403      403     200     200/403 200/403 200       403
members          401      403      403     200     200/403 200/403 200       403
joined_members   401      403      403     200     403     403     200       403
aliases          401      403      403     200     403     403     200       403
initial_sync     401      403      403     200     200/403 200/403 200       403
hierarchy        401      403      200     200     403     403     200       403
summary          401      404      200     200     404     404     200       404
search           401      200      200     200     200     200     200       200
notifications    401      200      200     200     200     200     200       200
report           401      404      404     200     404     404     200       404
call             401      403      403     200     403     403     200       403
download         401      404      404     200     404     404     200       200
add_alias        401      403      403     200/403 403     403     200       403
publish          401      403      403     403     403     403     200/403   403
custom_event     401      403      403     200     403     403     200       403
custom_state     401      403      403     403     403     403     200       403
encrypt          401      403      403     403     403     403     403       403
receipt          401      403      403     200     403     403     200       403
forget           401      200      400     400     200     200     400       200
send*            401      403      403     200     403     403     200       403
react*           401      403      403     200     403     403     200       403
typing*          401      403      403     200     403     403     200       403
redact*          401      403      403     403     403     403     200       403
pin*             401      403      403     403     403     403     200       403
title*           401      403      403     403     403     403     200       403
open*            401      403      403     403     403     403     200/403   403
promote*         401      403      403     403     403     403     403       403
join*            401      403      200     200     403     403     200       403
invite*          401      403      403     200/403 403     403     200       403
kick*            401      403      403     403     403     403     200       403
kick_owner*      401      403      403     403     403     403     403       403
ban*             401      403      403     403     403     403     200       403
ban_owner*       401      403      403     403     403     403     403       403
unban*           401      403      403     403     403     403     200       403
"""
(_, *CALLERS), *ROWS = (line.split() for line in TABLE.strip().splitlines())

# Each operation gets the caller's API and the scene.
OPERATIONS = {
    "messages": lambda api, s: api.request("GET", f"{s.room.matrix}/messages", dir="b"),
    "event": lambda api, s: api.request("GET", f"{s.room.matrix}/event/{s.early.event_id}"),
    "later_event": lambda api, s: api.request("GET", f"{s.room.matrix}/event/{s.late.event_id}"),
    "context": lambda api, s: api.request("GET", f"{s.room.matrix}/context/{s.early.event_id}"),
    "relations": lambda api, s: api.request("GET", f"{CLIENT_V1}/rooms/{s.room.id}/relations/{s.early.event_id}"),
    "threads": lambda api, s: api.request("GET", f"{CLIENT_V1}/rooms/{s.room.id}/threads"),
    "state": lambda api, s: api.request("GET", f"{s.room.matrix}/state"),
    "state_event": lambda api, s: api.request("GET", f"{s.room.matrix}/state/m.room.create"),
    "members": lambda api, s: api.request("GET", f"{s.room.matrix}/members"),
    "joined_members": lambda api, s: api.request("GET", f"{s.room.matrix}/joined_members"),
    "aliases": lambda api, s: api.request("GET", f"{s.room.matrix}/aliases"),
    "initial_sync": lambda api, s: api.request("GET", f"{s.room.matrix}/initialSync"),
    "hierarchy": lambda api, s: api.request("GET", f"{CLIENT_V1}/rooms/{s.room.id}/hierarchy"),
    "summary": lambda api, s: api.request("GET", f"{CLIENT_V1}/room_summary/{s.room.id}"),
    "search": lambda api, s: api.request(
        "POST", f"{CLIENT}/search", {"search_categories": {"room_events": {"search_term": s.secret}}}
    ),
    "notifications": lambda api, s: api.request("GET", f"{CLIENT}/notifications"),
    "report": lambda api, s: api.request("POST", f"{s.room.matrix}/report/{s.late.event_id}", {}),
    "call": lambda api, s: api.send_event(s.room, "m.call.invite", {"call_id": "1"}),
    "download": lambda api, s: api.download(s.file),
    "add_alias": lambda api, s: api.request(
        "PUT", f"{CLIENT}/directory/room/%23{unique('alias')}:{SERVER}", {"room_id": s.room.id}
    ),
    "publish": lambda api, s: api.request("PUT", f"{CLIENT}/directory/list/room/{s.room.id}", {"visibility": "public"}),
    "custom_event": lambda api, s: api.send_event(s.room, "org.example.move", {}),
    "custom_state": lambda api, s: api.set_state(s.room, "org.example.board", {}),
    "encrypt": lambda api, s: api.set_state(s.room, "m.room.encryption", {"algorithm": "m.megolm.v1.aes-sha2"}),
    "receipt": lambda api, s: api.mark_read(s.late),
    "forget": lambda api, s: api.request("POST", f"{s.room.matrix}/forget", {}),
    "send": lambda api, s: api.send(s.room, "hello"),
    "react": lambda api, s: api.react(s.early, unique("key")),
    "typing": lambda api, s: api.set_typing(s.room, False),
    "redact": lambda api, s: api.redact(s.early),
    "pin": lambda api, s: api.pin(s.early),
    "title": lambda api, s: api.set_title(s.room, unique("title")),
    "open": lambda api, s: api.set_open(s.room, True),
    "promote": lambda api, s: api.set_role(s.room, s.target, "moderator"),
    "join": lambda api, s: api.join(s.room),
    "invite": lambda api, s: api.invite(s.room, s.outsider),
    "kick": lambda api, s: api.kick(s.room, s.target),
    "kick_owner": lambda api, s: api.kick(s.room, s.owner),
    "ban": lambda api, s: api.ban(s.room, s.target),
    "ban_owner": lambda api, s: api.ban(s.room, s.owner),
    "unban": lambda api, s: api.unban(s.room, s.banned),
}
# After one of these has succeeded, the next row needs a new room.
CHANGES_THE_SCENE = {"forget", "redact", "open", "join", "invite", "kick", "ban", "unban"}


@pytest.fixture(scope="module")
def users():
    users = {name: User.create(name) for name in [*CALLERS[1:], "owner", "target", "outsider"]}
    ok(ROOT.request("PATCH", f"/v1/users/{users['admin'].name}", {"role": "admin"}))
    return users | {"no_token": User(users["member"].name, None)}


def new_scene(users, creator):
    """The users who have left and are banned were members at the early message, but not at the late ones."""
    s = SimpleNamespace(**users)
    s.room = s.owner.through(creator).create_room()
    for name in ("member", "left", "banned", "moderator", "target"):
        s.owner.add(s.room, users[name])
        ok(s.owner.v1.set_role(s.room, users[name], "moderator" if name == "moderator" else "member"))
    ok(s.owner.v1.invite(s.room, s.invited))
    s.early = s.owner.say(s.room, "early")
    ok(s.left.v1.leave(s.room))
    ok(s.owner.v1.ban(s.room, s.banned))
    s.secret = unique("secret")
    s.late = s.owner.say(s.room, s.secret, thread=s.early)
    return s


def run(operation, api, scene, callers):
    """Returns each caller's status. The callers ask at once, because a receipt waits up to a second for others."""

    def ask(caller):
        response = OPERATIONS[operation](getattr(scene, caller).through(api), scene)
        assert caller in ("member", "moderator") or scene.secret not in response.text, (operation, caller)
        return caller, 200 if response.is_success else response.status_code

    with ThreadPoolExecutor(len(CALLERS)) as pool:
        return dict(pool.map(ask, callers))


@pytest.mark.parametrize(
    ("api", "creator"),
    [("matrix", "matrix"), ("v1", "matrix"), *(pytest.param(api, "v1", marks=long) for api in ("matrix", "v1"))],
)
def test_each_caller_gets_the_status_of_the_table(users, api, creator):
    got, expected, scene = {}, {}, None
    for row, *cells in (row for row in ROWS if api == "matrix" or row[0].endswith("*")):
        name, scene = row.rstrip("*"), scene or new_scene(users, creator)
        statuses = [int(cell.split("/")[0 if creator == "matrix" else -1]) for cell in cells]
        if name == "download":
            ok(scene.owner.v1.send_file(scene.room, "menu.txt", b"Longjing"))
            scene.file = scene.owner.messages(scene.room)[-1]["files"][0]["id"]
        wanted = dict(zip(CALLERS, statuses, strict=True))
        if api == "v1":
            del wanted["admin"]
        before = scene.owner.last_event(scene.room)
        got[name] = run(name, api, scene, [caller for caller, status in wanted.items() if status != 200])
        assert scene.owner.last_event(scene.room) == before, name
        got[name] |= run(name, api, scene, [caller for caller, status in wanted.items() if status == 200])
        expected[name] = wanted
        scene = None if name in CHANGES_THE_SCENE else scene
    assert got == expected


@pytest.mark.parametrize("api", APIS)
def test_power_levels_bind_both_apis(api, ada, bob):
    """The levels differ from what the roles would allow: a plain member may do more, and then a moderator less."""
    cy, dee = User.create("cy"), User.create("dee")

    def attempt(own_level, needed):
        levels = dict.fromkeys(["events_default", "state_default", "invite", "kick", "ban", "redact"], needed)
        room = ada.matrix.create_room(**levels, events={}, users={ada.id: 100, bob.id: own_level})
        ada.add(room, bob, cy)
        message, actor = ada.say(room, "Tea?"), bob.through(api)
        responses = [
            actor.send(room, "Yes."),
            actor.react(message, "👍"),
            actor.pin(message),
            actor.redact(message),
            actor.set_title(room, "Tea house"),
            actor.set_open(room, True),
            actor.invite(room, dee),
            actor.kick(room, cy),
            actor.ban(room, cy),
        ]
        assert actor.set_role(room, bob, "owner").status_code == 403
        assert actor.kick(room, ada).status_code == 403
        return [200 if response.is_success else response.status_code for response in responses]

    assert attempt(own_level=10, needed=10) == [200] * 9
    assert attempt(own_level=60, needed=61) == [403] * 9


def test_the_rules_of_a_native_room_bind_matrix_clients(ada, bob):
    room = ada.v1.create_room()
    ada.add(room, bob)
    message = bob.say(room, "before")
    ok(ada.request("PATCH", room.v1, {"send": "moderators"}))
    levels, before = ada.state(room)["m.room.power_levels", ""], ada.events(room)
    responses = [
        bob.matrix.send(room, "after"),
        bob.matrix.edit(message, "after"),
        bob.matrix.send_event(room, "m.sticker", {"body": "after"}),
        ada.matrix.set_state(room, "m.room.power_levels", levels | {"events_default": 0}),
        ada.matrix.set_state(room, "m.room.power_levels", levels | {"users": {ada.id: 100, bob.id: 10}}),
        ada.matrix.set_state(room, "m.room.history_visibility", {"history_visibility": "world_readable"}),
        ada.matrix.set_state(room, "m.room.encryption", {"algorithm": "m.megolm.v1.aes-sha2"}),
        ada.matrix.leave(room),
    ]
    assert [response.status_code for response in responses] == [403] * len(responses)
    assert ada.events(room) == before


def test_blocks_and_suspensions_bind_matrix_clients(ada, bob):
    direct = ok(ada.request("PUT", f"/v1/direct/{bob.name}"))
    direct, own = Room(direct["room"], f"!{direct['id']}:{SERVER}"), bob.matrix.create_room()
    ok(bob.matrix.send(direct, "Hello"))
    ok(ada.request("PUT", f"/v1/me/blocked/{bob.name}"))
    assert bob.matrix.send(direct, "Hello?").status_code == 403
    assert bob.matrix.send_event(direct, "org.example.move", {}).status_code == 403
    assert bob.matrix.invite(own, ada).status_code == 403

    ok(ROOT.request("PUT", f"/v1/users/{bob.name}/suspension", {"reason": "spam"}))
    for response in (bob.matrix.send(own, "Hello"), bob.request("GET", f"{CLIENT}/sync")):
        assert (response.status_code, response.json()["errcode"]) == (403, "M_USER_SUSPENDED")


def search(user, word, **params):
    answer = until(lambda: (answer := user.get("/v1/search", q=word, **params))["complete"] and answer)
    return sorted(result["message"]["seq"] for result in answer["results"])


@pytest.mark.parametrize("api", APIS)
@pytest.mark.parametrize("history", ["joined", "invited"])
def test_a_new_member_reads_no_earlier_message_through_either_api(history, api, ada, bob):
    room = ada.matrix.create_room(history)
    position = ada.get("/v1/overview")["position"]
    root = ada.say(room, "oolong secret")
    ok(ada.v1.pin(root))
    ok(ada.v1.react(root, "secret-key"))
    ada.say(room, "oolong secret reply", thread=root)
    ok(ada.through(api).invite(room, bob))
    between = ada.say(room, "oolong between" if history == "invited" else "oolong secret between")
    ok(bob.through(api).join(room))
    assert "secret" not in str([bob.get("/v1/overview"), bob.get("/v1/sync", position=position)])
    last = ada.say(room, "oolong reply", thread=root)
    readable = [between, last] if history == "invited" else [last]
    seqs = [message.seq for message in readable]

    for start in ({}, {"after": 0}, {"around": 1}, {"before": last.seq + 1}, {"at": "2000-01-01T00:00:00Z"}):
        assert [native["seq"] for native in bob.get(f"{room.v1}/messages", **start)["messages"]] == seqs, start
    assert search(bob, "oolong") == search(bob, "oolong", room=room.name) == seqs
    for path, last_event_id in [(f"{room.v1}/stream?after=0", None), (f"{room.v1}/stream", position)]:
        with bob.stream(path, last_event_id) as events:
            assert "secret" not in str(list(takewhile(lambda event: event[1].get("seq") != last.seq, events)))
    paths = [f"{room.v1}/{path}" for path in ("pins", "threads", "threads?unread=true", f"threads/{root.seq}")]
    paths += [f"{room.matrix}/context/{last.event_id}", f"{CLIENT_V1}/rooms/{room.id}/threads", f"{CLIENT}/sync"]
    for path in [*paths, "/v1/overview", f"/v1/sync?position={position}"]:
        assert "secret" not in str(bob.get(path)), path
    events = [event["event_id"] for event in bob.events(room) if "state_key" not in event]
    assert events == [message.event_id for message in readable]

    paths = [root.v1, f"{root.v1}/revisions", f"{root.v1}/reactions", f"{root.v1}/status"]
    paths += [f"{room.matrix}/{path}/{root.event_id}" for path in ("event", "context")]
    for path in [*paths, f"{CLIENT_V1}/rooms/{room.id}/relations/{root.event_id}"]:
        assert bob.request("GET", path).status_code == 404, path
    assert bob.request("POST", f"{root.v1}/reports", {"reason": "spam"}).status_code == 404


@pytest.mark.parametrize("api", APIS)
def test_later_events_reveal_nothing_of_what_a_new_member_may_not_read(api, ada, bob):
    room, actor, since = ada.matrix.create_room("joined"), ada.through(api), bob.sync()["next_batch"]
    early = ada.say(room, "secret")
    for title in ("secret title", "Tea house"):
        ok(actor.set_title(room, title))
    ada.add(room, bob)
    ok(actor.edit(early, "secret edit"))
    ok(actor.react(early, "secret-key"))
    hidden = ada.events(room)[-2:]
    last = ada.say(room, "Welcome")
    paths = [f"{room.matrix}/{path}" for path in ("state", "initialSync", f"context/{last.event_id}")]
    answers = [bob.get(path) for path in [*paths, f"{CLIENT}/notifications"]]
    assert "secret" not in str([answers, bob.sync(), bob.sync(since), bob.sync(limit=1), bob.events(room)])
    for event in hidden:
        assert bob.request("GET", f"{room.matrix}/event/{event['event_id']}").status_code == 404
    ok(actor.set_title(room, "Tea room"))
    assert bob.last_event(room)["unsigned"]["prev_content"] == {"name": "Tea house"}


@pytest.mark.parametrize("api", APIS)
@pytest.mark.parametrize("creator", APIS, ids=lambda api: f"{api} room")
def test_both_apis_show_invitations_to_plain_members_only_in_a_matrix_room(creator, api, ada, bob):
    room, actor = ada.through(creator).create_room(), ada.through(api)
    invited, declined, banned = (User.create(name) for name in ("invited", "declined", "banned"))
    ada.add(room, bob)
    since = bob.sync()["next_batch"]
    for user in (invited, declined):
        ok(actor.invite(room, user))
    ok(declined.matrix.leave(room))
    ok(actor.ban(room, banned))
    last = ada.say(room, "Tea?")

    def known_to(user):
        """Returns for each way of reading whether it names the two who were invited."""
        paths = ("state", "members", "initialSync", f"context/{last.event_id}")
        answers = [user.get(f"{room.matrix}/{path}") for path in paths]
        answers += [user.events(room), user.sync(), user.sync(since), user.sync(since, limit=1)]
        return {other.id in str(answer) for answer in answers for other in (invited, declined)}

    is_shown = creator == "matrix"
    assert (known_to(ada), known_to(bob)) == ({True}, {is_shown})
    assert bob.request("GET", f"{room.matrix}/state/m.room.member/{invited.id}").is_success == is_shown
    assert bob.sync()["rooms"]["join"][room.id]["summary"]["m.invited_member_count"] == is_shown
    assert (invited.name in bob.request("GET", f"{room.v1}/invitations").text) == is_shown
    assert (banned.name in bob.request("GET", f"{room.v1}/bans").text) == is_shown
    for path in ("invitations", "bans"):
        assert declined.request("GET", f"{room.v1}/{path}").status_code in (403, 404)
    ok(invited.matrix.join(room))
    assert ("prev_content" in bob.last_event(room)["unsigned"]) == is_shown


@pytest.mark.parametrize("api", APIS)
def test_a_file_is_only_for_those_who_may_read_its_message(api, ada, bob):
    room = ada.matrix.create_room("joined")
    ok(ada.through(api).send_file(room, "plan.txt", b"secret"))
    file = ada.messages(room)[-1]["files"][0]["id"]

    def may_read():
        return [bob.through(reader).download(file).is_success for reader in APIS]

    assert may_read() == [False, False]
    # Naming the file in a message of one's own gives no right to it.
    content = {"msgtype": "m.file", "body": "plan.txt", "url": f"mxc://{SERVER}/{file}"}
    ok(bob.matrix.send_event(bob.matrix.create_room(), "m.room.message", content))
    assert may_read() == [False, False]
    ada.add(room, bob)
    assert may_read() == [False, False]
    ok(ada.matrix.send_event(room, "m.room.message", content))
    assert may_read() == [True, True]


@pytest.mark.parametrize("creator", APIS, ids=lambda api: f"{api} room")
def test_a_stranger_cannot_tell_a_private_room_from_none(creator, ada, bob):
    room, none = ada.through(creator).create_room(), Room("none", f"!999999999:{SERVER}")
    ok(ada.v1.set_title(room, title := unique("title")))
    for ask in (
        lambda room: bob.request("GET", f"{room.matrix}/messages", dir="b"),
        lambda room: bob.request("GET", f"{room.matrix}/state"),
        lambda room: bob.request("GET", f"{room.matrix}/initialSync"),
        lambda room: bob.request("GET", f"{CLIENT_V1}/rooms/{room.id}/hierarchy"),
        lambda room: bob.request("GET", f"{CLIENT_V1}/room_summary/{room.id}"),
        lambda room: bob.request("GET", f"{CLIENT}/directory/list/room/{room.id}"),
        lambda room: bob.request("GET", f"{CLIENT}/directory/room/%23{room.name.replace(':', '')}:{SERVER}"),
        lambda room: bob.matrix.send(room, "Hello"),
        lambda room: bob.matrix.invite(room, ada),
        bob.matrix.join,
        bob.matrix.leave,
    ):
        assert ask(room).json() == ask(none).json()
    assert ok(bob.request("POST", f"{CLIENT}/publicRooms", {"filter": {"generic_search_term": title}}))["chunk"] == []


@pytest.mark.parametrize("api", APIS)
def test_an_erased_user_leaves_no_trace_in_either_api(api, ada, bob):
    room, actor = ada.matrix.create_room(), bob.through(api)
    ada.add(room, bob)
    question = ada.say(room, "Tea?")
    ok(ada.through(api).set_role(room, bob, "moderator"))
    ok(actor.set_display_name("secret name"))
    ok(actor.send(room, "secret text"))
    ok(actor.edit(bob.last_message(room), "secret edit"))
    ok(actor.react(question, "secret-key"))
    ok(actor.send_file(room, "secret.txt", b"secret bytes"))
    file = ada.messages(room)[-1]["files"][0]["id"]
    ok(bob.matrix.send_event(room, "org.example.move", {"to": "secret square"}))
    ok(ada.matrix.send_event(room, "m.room.message", text("Hello") | {"m.mentions": {"user_ids": [bob.id]}}))

    number = bob.get("/v1/me")["id"]
    ok(ROOT.request("DELETE", f"/v1/users/{bob.name}", erase="true"))
    until(lambda: "done_at" in ROOT.get("/v1/erasures", id=number)["erasures"][0])
    everything = str([ada.sync(), ada.events(room), ada.state(room), ada.messages(room), ada.roles(room)])
    assert "Tea?" in everything
    assert "secret" not in everything
    assert bob.name not in everything
    assert [ada.through(reader).download(file).status_code for reader in APIS] == [404, 404]
    assert ada.request("GET", f"{CLIENT}/profile/{bob.id}").status_code == 404
    assert bob.request("GET", f"{CLIENT}/sync").json()["errcode"] == "M_UNKNOWN_TOKEN"


def test_an_edit_that_matrix_clients_ignore_changes_nothing_in_v1(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    foreign, redacted = ada.say(room, "Tea?"), bob.say(room, "No.")
    ok(ada.matrix.redact(redacted))
    before = ada.messages(room)
    for message in (foreign, redacted):
        ok(bob.matrix.edit(message, "Coffee?"))
        assert "m.relations" not in ada.event(message)["unsigned"]
    assert ada.messages(room) == before


def test_the_levels_show_that_a_matrix_room_is_archived(ada):
    room = ada.matrix.create_room()
    path = f"{room.matrix}/state/m.room.power_levels/"
    ok(ada.request("PUT", path, ada.get(path) | {"events_default": 7}))
    message = ada.say(room, "tea")
    ok(ada.request("PUT", f"{room.v1}/archive"))
    assert ada.get(path)["events_default"] == 101
    assert "archived" in ada.v1.send(room, "more").text
    ok(ada.matrix.redact(message))
    ok(ada.request("DELETE", f"{room.v1}/archive"))
    assert ada.get(path)["events_default"] == 7
