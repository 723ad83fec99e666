// What needs attention, marking all as read, and the user's own sections.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Chat } from "../../dist/index.js";
import { startCluster } from "../cluster.js";
import { LONG, until } from "../until.js";
import { newUser } from "../users.js";

async function start(t, settings) {
  const cluster = await startCluster({ nodes: 1, settings });
  const users = [await newUser(t, cluster.urls), await newUser(t, cluster.urls)];
  t.after(() => cluster.stop());
  return [cluster, ...users];
}

test("mentions, direct messages and flags are urgent, and marking all as read leaves nothing", async (t) => {
  const [, me, ada] = await start(t);
  const { attention } = me;
  const names = ["plain", "muted", "mention", "keyword", "thread", "marked"];
  const rooms = {};
  for (const room of names) {
    await ada.create({ room, kind: "group", members: [me.me.user] });
    rooms[room] = await until(me, () => me.room(room));
  }
  await Promise.all([rooms.muted.mute(), rooms.mention.mute(), rooms.thread.send("Who?"), rooms.marked.send("Later")]);
  await rooms.marked.markUnread(1);
  await ada.room("thread").send({ text: "Me", thread: 1 });
  await ada.room("plain").send("News");
  await ada.room("muted").send("Noise");
  await ada.room("mention").send({ text: "Look", mentions: [me.me.user] });
  await ada.room("keyword").send("Outage");
  await ada.room("keyword").send("Outage again");
  const direct = await ada.direct(me.me.user);
  await direct.send("Hello");
  await (await ada.create({ room: "board", kind: "group" })).invite(me.me.user);
  await until(me, () => me.invitations.length === 1 && me.room(direct.name)?.unread === 1);
  await until(me, () => rooms.thread.threadUnread === 1);
  attention.flag(rooms.keyword, 1);

  const listed = () => attention.rooms.map((room) => [room.name, ...Object.values(attention.of(room))]);
  assert.deepEqual(listed(), [
    [direct.name, "urgent", 1, 1],
    ["keyword", "urgent", 1, 2],
    ["mention", "urgent", 1, 0],
    ["plain", "unread", 0, 1],
    ["thread", "unread", 0, 1],
    ["marked", "unread", 0, 0],
  ]);
  assert.deepEqual([attention.urgent, attention.unread, rooms.keyword.summary.first_unread], [4, 5, 1]);

  assert.deepEqual(attention.flaggedMessages(rooms.keyword), [1]);

  await ada.room("keyword").redact(1);
  await until(me, () => rooms.keyword.summary.first_unread === 2);
  assert.equal(attention.of(rooms.keyword).level, "unread");

  await attention.markRead();
  await until(me, () => attention.rooms.length === 0 && rooms.muted.unread === 0);
  assert.deepEqual([attention.urgent, rooms.keyword.summary.first_unread], [1, undefined]);
  assert.equal(Object.values(await me.quorate.get("/v1/unread")).join(""), "00000");
});

test("the flag of a reply stays until its thread is read, here, elsewhere or with all", async (t) => {
  const [, me, ada] = await start(t);
  const { attention } = me;
  const theirs = await ada.create({ room: "ops", kind: "group", members: [me.me.user] });
  const replies = [];
  for (const text of ["Here", "Elsewhere", "With all"]) {
    const { seq: thread } = await theirs.send(text);
    replies.push({ seq: (await theirs.send({ text: "Outage", thread })).seq, thread });
  }
  const room = await until(me, () => me.room("ops")?.summary.last_seq === 6 && me.room("ops"));
  replies.forEach(({ seq, thread }) => attention.flag(room, seq, thread));
  room.markRead();
  assert.deepEqual(attention.of(room), { level: "urgent", urgent: 3, unread: 0 });
  assert.deepEqual(attention.flaggedReplies(room), replies);

  await room.thread(1).load();
  await room.thread(1).markRead();
  attention.flag(room, 2, 1);
  assert.deepEqual(attention.flaggedReplies(room), replies.slice(1));

  await me.quorate.put("/v1/rooms/{room}/threads/{seq}/read", { path: { room: "ops", seq: 3 }, body: { seq: 4 } });
  await until(me, () => attention.of(room).urgent === 1);

  await attention.markRead();
  assert.equal(attention.of(room).level, "none");
  assert.equal((await me.quorate.get("/v1/rooms/{room}/threads/{seq}", { path: { room: "ops", seq: 5 } })).read, 6);
});

test("a limit on requests does not stop marking many rooms and threads as read", LONG, async (t) => {
  const [{ root }, me] = await start(t, ["--user-rate-limit", "20"]);
  const send = (room, body) => root.post("/v1/rooms/{room}/messages", { path: { room }, body });
  const fill = async (index) => {
    const room = `room-${index}`;
    await root.post("/v1/rooms", { body: { room, kind: "group", members: [me.me.user] } });
    await send(room, { text: "News" });
    await (index < 15 && send(room, { text: "You", thread: 1, mentions: [me.me.user] }));
  };
  for (let index = 0; index < 220; index += 20) {
    await Promise.all(Array.from({ length: 20 }, (_, one) => fill(index + one)));
  }
  await until(me, () => me.unread.rooms === 220 && me.threadMentions === 15);
  await me.attention.markRead();
  await until(me, () => me.attention.rooms.length === 0);
});

test("two devices keep each other's sections, and ignore entries of another form", async (t) => {
  const [cluster, one] = await start(t);
  const two = new Chat({ nodes: cluster.urls });
  t.after(() => two.close());
  const room = await one.create({ room: "den", kind: "group" });
  await one.quorate.put("/v1/me/data/{name}", { path: { name: "room-sections" }, body: { value: [null, { id: 1 }] } });
  await two.signIn({ user: one.me.user, password: "correct horse" });
  const [work, home] = await Promise.all([one.sections.add("Work"), two.sections.add("Home")]);
  await one.sections.put(work, [room]);
  await Promise.all([one.sections.put(home, [room]), two.sections.rename(work, "Office"), two.sections.move(home, 0)]);
  const shows = (chat, text) =>
    until(chat, () => chat.sections.all.map(({ name, rooms }) => name + rooms.length).join() === text);
  await Promise.all([shows(one, "Home1,Office0"), shows(two, "Home1,Office0")]);
  await two.sections.remove(home);
  await shows(one, "Office0");
});

test("a blocked person's mention of the whole room is not counted", async (t) => {
  const [, me, ada] = await start(t);
  const own = await ada.create({ room: "den", kind: "group", members: [me.me.user] });
  const room = await until(me, () => me.room("den"));
  await own.send({ text: "Before", mentions: "room" });
  await until(me, () => room.summary.mentions === 1);
  await room.send("Read");
  await me.quorate.put("/v1/me/blocked/{user}", { path: { user: ada.me.user } });
  const { seq } = await own.send({ text: "After", mentions: "room" });
  await until(me, () => room.summary.last_seq === seq && room.summary.mentions === 0);
  assert.equal(room.unread, 1);
});
