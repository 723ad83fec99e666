"""Sign-in, rooms, messages, files and records, on a healthy cluster."""

import asyncio
import inspect
import io
import os
from datetime import UTC, datetime, timedelta

import httpx
import pytest
import quorate
from quorate import AsyncQuorate, QuorateError, path, press_of

from support import ROOT_TOKEN, URLS, unique


def test_a_session_works_until_sign_out(root, connect):
    user = root.request("POST", "/v1/users", {"user": unique("小雨"), "password": "correct horse"})["user"]
    client = connect("an-expired-token")
    with pytest.raises(QuorateError, match="unauthenticated"):
        client.sign_in(user, "wrong")
    with pytest.raises(QuorateError, match="unauthenticated"):
        client.sign_in_with_jwt("a.b.c")
    session = client.sign_in(user, "correct horse")
    assert client.me()["user"] == connect(session["token"]).me()["user"] == user
    client.sign_out()
    with pytest.raises(QuorateError, match="unauthenticated"):
        client.me()


def test_the_daily_things(ada):
    name = ada.notes().schedule("milk", (datetime.now(UTC) + timedelta(days=1)).isoformat())
    assert [one["message"]["text"] for one in ada.scheduled()] == ["milk"]
    ada.cancel_scheduled(name)
    room = ada.room(unique("room"))
    room.create()
    room.react(room.send("tea")["seq"], "yes")
    assert [one["keys"] for one in room.reactors(1)] == [["yes"]]
    room.mark_unread(1)
    room.archive()
    assert [(one["marked_unread"], one["archived"]) for one in ada.rooms() if one["room"] == room.name] == [(1, True)]
    room.unmark_unread()


def test_the_first_unread_message_is_not_a_redacted_one(ada, root):
    room = ada.room(unique("room"))
    room.create()
    for text in ("gone", "news"):
        root.room(room.name).send(text)
    root.room(room.name).redact(1)
    assert [one["first_unread"] for one in ada.rooms() if one["room"] == room.name] == [2]


def test_an_emoji_takes_its_alias_along(ada, root):
    gif = bytes.fromhex("47494638396101000100800000000000ffffff2c00000000010001000002024401003b")
    ada.add_emoji("macaw", ada.files.upload(gif)["id"])
    ada.add_emoji_alias("polly", "macaw")
    assert [(one["name"], one.get("alias_of")) for one in ada.emoji()] == [("macaw", None), ("polly", "macaw")]
    ada.delete_emoji("macaw")
    assert list(ada.emoji()) == []
    root.set_team_name("Acme")
    root.set_team_logo(None)
    assert ada.team() == {"name": "Acme"}


def test_a_press_names_its_button_and_option(root, ada):
    room = ada.room(unique("room"))
    room.create()
    buttons = [{"id": "tea", "label": "Tea", "options": [{"id": "green", "label": "Green"}]}]
    room.send("Which?", buttons=buttons)
    assert room.message(1)["buttons"] == buttons
    room.press(1, "tea", "green")
    query = {"position": "start", "room": room.name, "events": "press"}
    [change] = root.request("GET", "/v1/changes", query=query)["changes"]
    assert (press_of(change)["button"], press_of(change)["option"]) == ("tea", "green")
    assert "buttons" not in room.edit(1, buttons=[])


def test_a_forward_shows_its_file_and_a_reminder_names_its_message(ada):
    room, notes = ada.room(unique("room")), ada.notes()
    room.create()
    file = ada.files.upload(b"tea")["id"]
    room.send("the menu", files=[file])
    seq = room.forward(1, notes.name, "look")["seq"]
    assert [one["text"] for one in notes.forwarded(seq)["messages"]] == ["the menu"]
    assert b"".join(ada.files.download(file, forward=(notes.name, seq))) == b"tea"
    name = ada.remind((datetime.now(UTC) + timedelta(days=1)).isoformat(), about=(room.name, 1))
    assert [one["about"] for one in ada.reminders()] == [{"room": room.name, "seq": 1}]
    ada.cancel_reminder(name)
    assert ada.reminders() == []


def test_a_group_of_users_is_listed_until_it_is_deleted(root, ada):
    name, members = unique("team"), [ada.me()["user"]]
    root.set_user_group(name, members)
    assert [one["members"] for one in ada.user_groups() if one["group"] == name] == [members]
    root.delete_user_group(name)
    assert name not in [one["group"] for one in ada.user_groups()]


def test_a_search_needs_no_words(ada):
    room = ada.room(unique("room"))
    room.create("group")
    room.send("tea", attributes={"order": 7})
    room.send("more tea")
    while not (page := ada.search(room=room.name, attribute="order:7"))["complete"]:
        pass
    assert [result["message"]["text"] for result in page["results"]] == ["tea"]
    assert ada.search("tea", room=room.name, has_file=True)["results"] == []


def test_rooms_and_members(ada, bob):
    room, name = ada.room(unique("room")), bob.me()["user"]
    room.create("public", title="Tea")
    assert "title" not in room.update(title=None)
    bob.room(room.name).join()
    assert room.add_member(name, "moderator")["role"] == "moderator"
    assert name in [member["user"] for member in room.members()]
    bob.room(room.name).leave()
    assert room.get()["member_count"] == 1
    room.delete()
    direct = ada.direct(name)
    assert [summary["room"] for summary in ada.rooms()] == [direct.name]


def test_the_same_people_get_the_same_group_chat(ada, bob, connect, new_key):
    names = [client.me()["user"] for client in (ada, bob, connect(new_key()))]
    chat = ada.direct_with(names[1:])
    assert bob.direct_with(reversed(names)).name == chat.name
    assert chat.get()["group_chat"]


def test_rooms_with_an_attribute(ada):
    names = {status: unique("ticket") for status in ("on hold", "closed")}
    for status, name in names.items():
        ada.room(name).create(attributes={"status": status})
    assert [summary["room"] for summary in ada.rooms(attribute="status:on hold")] == [names["on hold"]]


def test_messages(room, bob):
    seq = room.send("one", thread=None, attributes={"a": 1})["seq"]
    assert room.edit(seq, text="two", attributes={"b": 2})["attributes"] == {"a": 1, "b": 2}
    room.react(seq, "👍")
    room.unreact(seq, "👍")
    room.set_typing()
    bob.room(room.name).mark_read(seq)
    assert next(bob.rooms())["unread"] == 0
    room.redact(seq)
    assert "text" not in room.message(seq)


def test_history_and_lists_have_more_than_one_page(ada, room):
    texts = [str(number) for number in range(501)]
    batch = path("/v1/rooms/{room}/messages/batch", room=room.name)
    ada.request("POST", batch, {"messages": [{"text": text} for text in texts]})
    assert [message["text"] for message in room.history()] == texts
    assert len(list(ada.pages(path("/v1/rooms/{room}/members", room=room.name), "members", query={"limit": 1}))) == 2


def test_names_stay_text_in_paths_queries_and_headers(ada):
    name = unique("茶?a=b#c%2F;token=1+{x}&")
    ada.room(name).create()
    assert ada.room(name).get()["room"] == name
    records, key = ada.records(name), "../a b/+&é"
    with ada.lock(name, ttl_ms=600_000) as lock:
        ada.guarded_by(lock).records(name).put(key, None)
    assert [record["key"] for record in records.list("../a b/+&")] == [key]


def test_bad_input_is_refused_before_any_request(connect, network):
    client = connect("secret\n", network)
    for call in (lambda: client.room(".."), lambda: client.request("GET", "v1/me"), client.me):
        with pytest.raises(ValueError) as raised:
            call()
        assert "secret" not in str(raised.value)
    assert network.exchanges == []


def test_a_local_read_waits_for_the_last_write(ada, room, network):
    room.send("one")
    ada.request("GET", path("/v1/rooms/{room}", room=room.name), query={"level": "local"})
    write, (read, _) = network.answers("/messages")[-1], network.exchanges[-1]
    assert read.headers["x-quorate-min-position"] == write.headers["x-quorate-position"]


def test_files(ada, tmp_path):
    content = os.urandom(600_000)
    (tmp_path / "茶 #1.bin").write_bytes(content)
    file = ada.files.upload(tmp_path / "茶 #1.bin")
    assert file["name"] == "茶 #1.bin"
    assert b"".join(ada.files.download(file["id"])) == httpx.get(ada.files.link(file["id"])).content == content
    rest = io.BytesIO(b"head tail")
    rest.read(5)
    assert b"".join(ada.files.download(ada.files.upload(rest)["id"])) == b"tail"
    ada.files.delete(file["id"])
    with pytest.raises(QuorateError, match="not_found"):
        next(ada.files.download(file["id"]))


def test_an_update_starts_over_after_a_conflict(ada, root):
    name, seen = unique("stock"), []

    def add_one(value):
        if not seen:
            root.records(name).put("tea", 10)
        seen.append(value)
        return (value or 0) + 1

    assert ada.records(name).update("tea", add_one)["value"] == 11
    assert seen == [None, 10]


def test_a_transaction_takes_the_branch_of_its_condition(ada):
    stock = ada.records(unique("stock"))
    branches = {"then": [stock.to_put("tea", 1)], "else_": [stock.to_delete("tea")]}
    assert ada.txn(if_=[stock.unchanged("tea", None)], **branches)["succeeded"]
    record = stock.get("tea")
    stock.put("tea", 2, rev=record["rev"])
    with pytest.raises(QuorateError, match="precondition_failed"):
        stock.delete("tea", rev=record["rev"])
    assert not ada.txn(if_=[stock.unchanged("tea", record)], **branches)["succeeded"]
    assert stock.get("tea") is None


def test_concurrent_sends_with_asyncio():
    async def main():
        async with AsyncQuorate(",".join(URLS), token=ROOT_TOKEN) as client:
            room = client.room(unique("room"))
            await room.create()
            await asyncio.gather(*(room.send(str(number)) for number in range(20)))
            return sorted([int(message["text"]) async for message in room.history()])

    assert asyncio.run(main()) == list(range(20))


def test_an_invite_link_is_listed_until_it_is_revoked(root):
    link = root.create_invite_link({"uses_max": 2})
    assert root.invite_links()["links"][0]["id"] == link["id"]
    root.revoke_invite_link(link["id"])
    assert root.invite_links()["links"] == []


def test_access_is_listed_and_ended_and_a_removal_leaves_none(root, ada, bob, room):
    user = ada.me()["user"]
    for name in ("builds", "alerts"):
        ada.request("POST", f"/v1/rooms/{room.name}/incoming", {"name": name})
    hooks = {one["name"]: one["id"] for one in room.access() if one["kind"] == "incoming_hook"}
    room.end_access(hooks["builds"])
    [hook] = [one for one in ada.access(user) if one["kind"] == "incoming_hook"]
    assert hook["name"] == "alerts"
    ada.end_access(user, hook["id"])
    assert root.end_all_access(user) == 1

    assert [one["room"] for one in root.dependents(user)] == [room.name]
    assert root.remove_user(user, take_over=True, owner=bob.me()["user"])["left"] == []
    assert [one["role"] for one in bob.room(room.name).members()] == ["owner"]


def test_what_a_former_admin_has_set_is_taken_over(root, ada, bob):
    admin, user = ada.me()["user"], bob.me()["user"]

    def is_at_risk():
        return any(one.get("user") == user for one in root.policy_dependents())

    root.request("PATCH", f"/v1/users/{admin}", {"role": "admin"})
    root.take_over(admin)
    with pytest.raises(QuorateError) as refused:
        root.take_over(unique("nobody"))
    assert refused.value.code == "not_found"

    ada.request("PATCH", f"/v1/users/{user}", {"role": "service"})
    root.request("PATCH", f"/v1/users/{admin}", {"role": "user"})
    assert is_at_risk()
    root.take_over_from_former_admins()
    assert not is_at_risk()


def test_only_the_careful_client_asks_for_an_unencrypted_room(ada):
    def headers(client):
        return client._inner._api.build("POST", "/v1/rooms/lobby/messages", {"text": "Hello"}).headers

    assert headers(ada.if_unencrypted())["if-unencrypted"] == "true"
    assert "if-unencrypted" not in headers(ada)


def test_a_room_can_be_unlisted(ada, room):
    unlisted = ada.room(f"{room.name}-unlisted")
    assert unlisted.create("public", listed=False)["listed"] is False
    assert "listed" not in unlisted.update(listed=True)


@pytest.mark.parametrize("name", ["Quorate", "Room", "Files", "Records", "Group"])
def test_both_interfaces_have_the_same_methods(name):
    def methods(kind):
        members = inspect.getmembers(kind, inspect.isfunction)
        return {key: inspect.signature(method).parameters for key, method in members if not key.startswith("_")}

    assert methods(getattr(quorate, name)) == methods(getattr(quorate, f"Async{name}"))


def test_the_blocking_client_raises_where_it_would_hang(ada, background):
    with pytest.raises(RuntimeError, match="event loop"):
        ada.records(unique("stock")).update("tea", lambda _: ada.me())
    feed = ada.feed()
    next(feed)
    reading = background(list, feed)
    ada.close()
    with pytest.raises(RuntimeError, match="closed"):
        reading.result()
