// A room that is made again under its old name is a new room.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { startCluster } from "../cluster.js";
import { startProxy } from "../tcp-proxy.js";
import { eventually, until } from "../until.js";
import { newUser } from "../users.js";

let cluster;

before(async () => {
  cluster = await startCluster({ nodes: 1 });
});

after(() => cluster?.stop());

/** Holds back all that feeds receive between `hold()` and `release()`. */
function delayFeeds(t) {
  const { fetch, TransformStream } = globalThis;
  const feeds = { hold: () => void (feeds.held = new Promise((done) => (feeds.release = done))) };
  t.mock.method(globalThis, "fetch", async (url, options) => {
    const response = await fetch(url, options);
    const transform = async (chunk, passed) => (await feeds.held, passed.enqueue(chunk));
    const isFeed = url.includes("/v1/stream");
    return isFeed ? new Response(response.body.pipeThrough(new TransformStream({ transform })), response) : response;
  });
  return feeds;
}

test("listeners get the new room's messages, and the old room's object cannot change it", async (t) => {
  const [ann, bot] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls)];
  const heard = [];
  bot.on("message", ({ text }) => heard.push(text));
  const create = () => ann.create({ room: "help", kind: "group", members: [bot.me.user] });
  const old = await create();
  await Promise.all(["a", "b"].map((text) => old.send(text)));
  await eventually(() => heard.length === 2, "the bot hears the old room");
  await old.delete();
  const room = await create();
  await Promise.all(["c", "d", "e"].map((text) => room.send(text)));
  await eventually(() => heard.includes("e"), "the bot hears the new room");
  assert.deepEqual(heard, ["a", "b", "c", "d", "e"]);
  await assert.rejects(old.redact(1), { code: "not_found" });
  await assert.rejects(old.delete(), { code: "not_found" });
});

test("create() gives the new room while the feed is behind, and the old room's events do not touch it", async (t) => {
  const feeds = delayFeeds(t);
  const ann = await newUser(t, cluster.urls);
  const create = () => ann.create({ room: "desk", kind: "group" });
  const old = await create();
  await until(ann, () => ann.status === "online");
  feeds.hold();
  await Promise.all(["a", "b", "c"].map((text) => old.send(text)));
  await old.delete();
  const room = await create();
  assert.notEqual(room.summary.id, old.summary.id);
  await room.load();
  const heard = new Promise((done) => ann.on("message", ({ text }) => text === "new" && done()));
  await room.send("new");
  feeds.release();
  await heard;
  assert.equal(ann.room("desk"), room);
  assert.deepEqual([room.messages.map(({ text }) => text), room.summary.last_seq], [["new"], 1]);
});

test("a message that failed offline is not sent to the new room", async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const ann = await newUser(t, [proxy.url], { deadlineMs: 2000 });
  const create = () =>
    cluster.root.post("/v1/rooms", { body: { room: "shop", kind: "group", members: [ann.me.user] } });
  await create();
  const old = await until(ann, () => ann.room("shop"));
  proxy.isCut = true;
  proxy.cut();
  assert.equal((await old.send("For the old room")).state, "failed");
  await cluster.root.delete("/v1/rooms/{room}", { path: { room: "shop" } });
  await create();
  proxy.isCut = false;
  const room = await until(ann, () => ann.room("shop") !== old && ann.room("shop"));
  assert.equal((await room.send("First")).seq, 1);
});
