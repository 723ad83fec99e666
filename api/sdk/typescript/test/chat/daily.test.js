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
  await until(() => den.summary.marked_unread === 1 && !den.maySend, "the other device sees both");
  await Promise.all([rooms[1].unmarkUnread(), rooms[1].archive(false)]);
  await until(() => den.summary.marked_unread === undefined && den.maySend, "both are undone");
});

test("scheduled messages arrive once and in order although the leader is killed among them", LONG, async (t) => {
  const cluster = await startCluster({ nodes: 3 });
  const chat = await newUser(t, cluster.urls);
  t.after(() => cluster.stop());
  const room = await chat.create({ room: "den", kind: "group" });
  const leader = await cluster.leader();
  const texts = Array.from({ length: 40 }, (_, index) => String(index));
  const killed = until(() => room.summary.last_seq > 0, "the first arrives").then(() => cluster.kill(leader));
  const start = Date.now() + 6000;
  for (const text of texts) {
    await chat.schedule("den", { text }, new Date(start + 50 * Number(text)));
  }
  await killed;
  await until(() => room.summary.last_seq >= texts.length, "all arrive");
  assert.deepEqual(await chat.scheduled(), []);
  await room.load();
  assert.deepEqual(
    room.messages.map(({ text }) => text),
    texts,
  );
});
