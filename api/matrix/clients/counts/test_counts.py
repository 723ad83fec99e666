"""The counts of a sync. Most tests sync between their steps, so that the node's cache must follow."""

import pytest

from people import CLIENT, ok, related, text

from support import long

RULES = f"{CLIENT}/pushrules/global"


@pytest.fixture
def room(ada, bob):
    room = ada.matrix.create_room()
    ada.add(room, bob)
    return room


def counts(user, room, by_thread=False):
    """Returns the notifications and the highlights, by thread."""
    synced = user.get(f"{CLIENT}/sync", filter={"room": {"timeline": {"unread_thread_notifications": by_thread}}})
    joined = synced["rooms"]["join"][room.id]
    found = {"main": joined["unread_notifications"]} | joined.get("unread_thread_notifications", {})
    return {thread: (it["notification_count"], it["highlight_count"]) for thread, it in found.items()}


def send(user, room, content):
    return ok(user.matrix.send_event(room, "m.room.message", content))["event_id"]


def test_an_event_counts_by_the_rules_of_its_time_until_it_is_redacted_or_hidden(ada, bob, room):
    early = ada.say(room, "an outage")
    send(ada, room, {"msgtype": "m.notice", "body": "a notice"})
    keyword = {"pattern": "outage", "actions": ["notify", {"set_tweak": "highlight"}]}
    ok(bob.request("PUT", f"{RULES}/content/outage", keyword))
    ada.say(room, "another outage")
    ok(bob.request("DELETE", f"{RULES}/content/outage"))
    ok(bob.request("PUT", f"{RULES}/room/{room.id}", {"actions": []}))
    ada.say(room, "a silent outage")
    send(bob, room, text("this is no receipt"))
    assert counts(bob, room) == {"main": (2, 1)}
    ok(ada.matrix.redact(early))
    assert counts(bob, room) == {"main": (1, 1)}
    ok(bob.request("PUT", f"{CLIENT}/user/{bob.id}/account_data/m.ignored_user_list", {"ignored_users": {ada.id: {}}}))
    assert counts(bob, room) == {"main": (0, 0)}


def test_a_receipt_clears_its_own_thread_or_all(ada, bob, room):
    def read(event_id, **body):
        return bob.request("POST", f"{room.matrix}/receipt/m.read.private/{event_id}", body)

    root = send(ada, room, text("Tea?"))
    reply = send(ada, room, text("Green") | related("m.thread", root))
    edit = {"m.new_content": text("Black"), "m.mentions": {"user_ids": [bob.id]}} | related("m.replace", reply)
    send(ada, room, text("* Black") | edit)
    last = send(ada, room, text("Cake?"))
    assert counts(bob, room) == {"main": (4, 1)}
    assert [read(reply, thread_id="main").status_code, read(last, thread_id=root).status_code] == [400, 400]
    ok(read(reply, thread_id=root))
    assert counts(bob, room, True) == {"main": (2, 0), root: (1, 1)}
    ok(read(last, thread_id="main"))
    assert counts(bob, room, True) == {"main": (0, 0), root: (1, 1)}
    assert [it["read"] for it in bob.get(f"{CLIENT}/notifications")["notifications"]] == [True, False, True, True]
    ok(read(last))
    assert counts(bob, room, True) == {"main": (0, 0)}


@long
def test_a_long_backlog_keeps_its_mention_and_a_native_send_clears_it(ada, bob, room):
    send(ada, room, text("you") | {"m.mentions": {"user_ids": [bob.id]}})
    for _ in range(6):
        ok(ada.request("POST", f"{room.v1}/messages/batch", {"messages": [{"text": "tea"}] * 100}))
    assert counts(bob, room) == {"main": (500, 1)}
    ok(bob.request("POST", f"{room.v1}/messages", {"text": "Enough"}))
    assert counts(bob, room) == {"main": (0, 0)}


def test_what_a_native_send_has_read_stays_read_after_a_matrix_send(ada, bob, room):
    send(ada, room, text("Tea?"))
    assert counts(bob, room) == {"main": (1, 0)}
    ok(bob.v1.send(room, "Yes"))
    send(ada, room, text("Cake?"))
    send(bob, room, text("No"))
    assert counts(bob, room) == {"main": (1, 0)}


def test_a_native_receipt_clears_what_a_matrix_reply_has_left_unread(ada, bob, room):
    ada.say(room, "Tea?")
    send(bob, room, text("Yes"))
    assert counts(bob, room) == {"main": (1, 0)}
    ok(bob.request("PUT", f"{room.v1}/receipts", {"read": bob.get(room.v1)["last_seq"]}))
    assert counts(bob, room) == {"main": (0, 0)}


@pytest.mark.parametrize("way", ["muting", "ignoring"])
def test_the_next_sync_has_a_count_that_fell_without_an_event(ada, bob, room, way):
    ada.say(room, "Tea?")
    since = bob.get(f"{CLIENT}/sync")["next_batch"]
    if way == "muting":
        ok(bob.request("PUT", f"{room.v1}/settings", {"muted": True}))
    else:
        path = f"{CLIENT}/user/{bob.id}/account_data/m.ignored_user_list"
        ok(bob.request("PUT", path, {"ignored_users": {ada.id: {}}}))
    joined = bob.get(f"{CLIENT}/sync", since=since)["rooms"]["join"]
    assert joined[room.id]["unread_notifications"]["notification_count"] == 0


def test_similar_events_each_count_by_their_own_content(ada, bob, room):
    mention = {"m.mentions": {"user_ids": [bob.id]}}
    for more in [{}, {"body": f"Tea, {bob.name}?"}, {"msgtype": "m.notice"}, mention, {}]:
        send(ada, room, {"msgtype": "m.text", "body": "Tea?"} | more)
    assert counts(bob, room) == {"main": (4, 2)}


def test_a_receipt_without_a_thread_clears_the_native_threads_too(ada, bob, room):
    replies = [ada.say(room, "Yes", bob.say(room, "Tea?")) for _ in range(3)]
    ok(bob.matrix.mark_read(replies[1]))
    assert bob.get("/v1/unread")["thread_unread"] == 1


def test_a_native_receipt_clears_the_mention_of_an_edit(ada, bob, room):
    message = ada.say(room, "Tea?")
    ok(bob.v1.mark_read(message))
    ok(ada.request("PATCH", message.v1, {"text": "Tea, Bob?", "mentions": [bob.name]}))
    assert counts(bob, room) == {"main": (1, 1)}
    ok(bob.v1.mark_read(message))
    assert counts(bob, room) == {"main": (0, 0)}


@long
def test_many_private_receipts_clear_only_their_own_threads(ada, bob, room):
    for messages in [{"text": "Tea?"}] * 23, [{"text": "Green", "thread": seq} for seq in range(1, 24)]:
        ok(ada.request("POST", f"{room.v1}/messages/batch", {"messages": messages}))
    ids = [event["event_id"] for event in bob.events(room)[-46:]]
    for root, reply in zip(ids[1:23], ids[24:], strict=True):
        ok(bob.request("POST", f"{room.matrix}/receipt/m.read.private/{reply}", {"thread_id": root}))
    assert counts(bob, room, True) == {"main": (23, 0), ids[0]: (1, 0)}
