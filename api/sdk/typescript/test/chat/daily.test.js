// What two devices of a user share, and scheduled messages.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Bookmarks, Chat } from "../../dist/index.js";
import { startCluster } from "../cluster.js";
import { LONG, until } from "../until.js";
import { newUser } from "../users.js";

test("two devices share marks and archives, and keep each other's favourites and saved messages", async (t) => {
  const cluster = await startCluster({ nodes: 1 });
  const [one, two] = [await newUser(t, cluster.urls), new Chat({ nodes: cluster.urls })];
  t.after(() => two.close());
  t.after(() => cluster.stop());
  await cluster.root.post("/v1/matrix", { body: { server_name: "x" } });
  const rooms = [await one.notes(), await one.create({ room: "den", kind: "group" })];
  await two.signIn({ user: one.me.user, password: "correct horse" });
  const sent = await Promise.all(rooms.map((room) => room.send("tea")));
  await Promise.all(
    [one, two].flatMap((chat, index) => [chat.setFavourite(rooms[index]), Bookmarks.of(chat).add(sent[index])]),
  );
  for (const name of ["favourite-rooms", "saved-messages"]) {
    assert.equal((await one.quorate.get("/v1/me/data/{name}", { path: { name } })).value.length, 2);
  }

  const den = two.room("den");
  await Promise.all([rooms[1].markUnread(1), rooms[1].archive()]);
  await until(den, () => den.summary.marked_unread === 1 && !den.maySend);

  const matrix = async (path, body) => {
    const headers = { authorization: `Bearer ${one.quorate.session.token}` };
    const request = { method: body ? "PUT" : "GET", headers, body: JSON.stringify(body) };
    return (await fetch(`${cluster.urls[0]}/_matrix/client/v3${path}`, request)).json();
  };
  const room = `/rooms/${(await matrix("/joined_rooms")).joined_rooms.sort().at(-1)}`;
  const { event_id } = (await matrix(`${room}/messages?dir=b`)).chunk.find(({ type }) => type === "m.room.message");
  const reaction = { "m.relates_to": { rel_type: "m.annotation", event_id, key: "k" } };
  assert.match((await matrix(`${room}/send/m.reaction/1`, reaction)).error, /archived/);
  assert.match((await matrix(`${room}/send/m.room.message/2`, { msgtype: "m.text", body: "t" })).error, /archived/);
  const mark = `/user/@${one.me.user}:x${room}/account_data/m.marked_unread`;
  assert.deepEqual(await matrix(mark), { unread: true });
  await Promise.all([matrix(mark, { unread: false }), rooms[1].archive(false)]);
  await until(den, () => den.summary.marked_unread === undefined && den.maySend);
});

test("scheduled messages arrive once and in order although the leader is killed among them", LONG, async (t) => {
  const cluster = await startCluster({ nodes: 3 });
  const chat = await newUser(t, cluster.urls);
  t.after(() => cluster.stop());
  const room = await chat.create({ room: "den", kind: "group" });
  const leader = await cluster.leader();
  const texts = Array.from({ length: 40 }, (_, index) => String(index));
  const killed = until(room, () => room.summary.last_seq > 0).then(() => cluster.kill(leader));
  const start = Date.now() + 6000;
  for (const text of texts) {
    await chat.schedule("den", { text }, new Date(start + 50 * Number(text)));
  }
  await killed;
  await until(room, () => room.summary.last_seq >= texts.length);
  assert.deepEqual(await chat.scheduled(), []);
  await room.load();
  assert.deepEqual(
    room.messages.map(({ text }) => text),
    texts,
  );
});
