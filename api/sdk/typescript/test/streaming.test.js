// Streaming messages, signals, and edits of attributes and files.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request } from "node:http";
import { PassThrough } from "node:stream";
import { after, before, test } from "node:test";
import { applyDelta, applyEdit } from "../dist/chat/message.js";
import { Quorate } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { IS_LONG, LONG, until } from "./until.js";
import { eventually } from "./until.js";
import { newUser } from "./users.js";

const SLOW = { timeout: 60_000 };

let cluster;
let rooms = 0;

before(async () => {
  cluster = await startCluster({ nodes: IS_LONG ? 3 : 1 });
});

after(() => cluster?.stop());

/** Returns a new room as each of these users sees it, with its messages loaded. */
async function newRoom(...chats) {
  const [name, joined] = [`room-${(rooms += 1)}`, []];
  for (const chat of chats) {
    joined.push(await chat.join(name, { create: true }));
    await joined.at(-1).load();
    await until(chat, () => chat.status === "online");
  }
  return joined;
}

/** Returns an async iterable that yields what the test writes to it. It ends with the test, so that no writer stays. */
function newTokens(t) {
  const tokens = new PassThrough({ objectMode: true });
  t.after(() => tokens.end());
  return tokens;
}

const shows = (view, text) => until(view, () => view.messages.at(-1)?.text === text && view.messages.at(-1));
const ended = (view) => until(view, () => view.messages.at(-1)?.streaming === false && view.messages.at(-1));

test("a delta counts bytes and only makes a streaming text grow", () => {
  const message = { rev: 1, text: "\ufeff茶😀", streaming: true };
  const apply = (offset, text, to = message) => applyDelta(to, { offset, text }).text;
  assert.equal(apply(6, "😀 is"), "\ufeff茶😀 is");
  assert.equal(apply(10, "!"), "\ufeff茶😀!");
  for (const skipped of [apply(11, "gap"), apply(3, "茶"), apply(10, "late", { ...message, streaming: false })]) {
    assert.equal(skipped, message.text);
  }
  assert.equal(applyEdit(message, { rev: 2, text: "\ufeff", streaming: true }).text, message.text);
  const { text, streaming, interrupted } = applyEdit(message, { rev: 2, text: "", interrupted: true });
  assert.deepEqual([text, streaming, interrupted], ["", false, true]);
});

test("a reply grows by deltas until a reader stops its silent writer", SLOW, async (t) => {
  const [writer, reader] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls.toReversed())];
  const [own, room] = await newRoom(writer, reader);
  const { seq } = await room.send("Which tea?");
  const thread = room.thread(seq);
  await thread.load();
  const afterDeltas = [];
  reader.on("delta", ({ offset, text }) => afterDeltas.push([offset + Buffer.byteLength(text), thread.messages[0]]));
  const tokens = newTokens(t);
  const written = own.thread(seq).stream(tokens);
  tokens.write("茶 \ud83d");
  const { seq: reply, streaming } = await shows(thread, "茶 ");
  assert.equal(streaming, true);
  tokens.write("\ude00");
  await shows(thread, "茶 😀");
  await room.stop(reply);
  assert.equal((await written).text, "茶 😀");
  const { text, interrupted, edited_at } = await ended(thread);
  assert.deepEqual([text, interrupted, edited_at], ["茶 😀", false, undefined]);
  assert.ok(afterDeltas.length > 0 && afterDeltas.every(([bytes, { text }]) => Buffer.byteLength(text) >= bytes));
});

test("a failed answer stays unfinished, and its repeat is not mixed with it", SLOW, async (t) => {
  const chat = await newUser(t, cluster.urls);
  const [room] = await newRoom(chat);
  const failing = async function* () {
    yield "Black";
    await shows(room, "Black");
    throw new RangeError("no more");
  };
  await assert.rejects(room.stream(failing(), { client_id: "answer" }), RangeError);
  const post = t.mock.method(chat.quorate, "post");
  const appended = () =>
    post.mock.calls.flatMap(({ arguments: [path, { body }] }) => (path.endsWith("/append") ? body.text : []));
  const tokens = newTokens(t);
  const written = room.stream(tokens, { client_id: "answer" });
  tokens.write("Green tea");
  await eventually(() => appended().length >= 2 || !room.messages[0].streaming);
  tokens.end();
  assert.deepEqual([(await written).text, (await ended(room)).text], ["Green tea", "Green tea"]);
  assert.equal(appended().join(""), "");
});

test("a source that never waits is shown as it grows, and tokens without text are skipped", SLOW, async (t) => {
  const [room] = await newRoom(await newUser(t, cluster.urls));
  const endsAt = Date.now() + SLOW.timeout / 2;
  const computing = function* () {
    yield* [null, "Green", undefined];
    while (room.messages[0]?.text !== "Green") {
      assert.ok(Date.now() < endsAt, "the first token was never shown");
      yield "";
    }
    yield " tea";
  };
  assert.equal((await room.stream(computing())).text, "Green tea");
  await assert.rejects(room.stream([0]), /expected a string, got number/);
});

test("a message is finished after an abort, and at the limit", SLOW, async (t) => {
  const [room] = await newRoom(await newUser(t, cluster.urls));
  const [tokens, stopping] = [newTokens(t), new AbortController()];
  const written = room.stream(tokens, { text: "So ", signal: stopping.signal });
  tokens.write("far");
  await shows(room, "So far");
  stopping.abort();
  assert.deepEqual([(await written).text, (await written).streaming], ["So far", false]);

  let isClosed = false;
  const endless = function* () {
    try {
      for (;;) yield "茶".repeat(1000);
    } finally {
      isClosed = true;
    }
  };
  assert.equal((await room.stream(endless())).text, "茶".repeat(21_845));
  assert.ok(isClosed);
});

test("a repeated client_id gives one answer, and a redaction ends the writer", SLOW, async (t) => {
  const [room] = await newRoom(await newUser(t, cluster.urls));
  const first = await room.stream(["Green", " tea"], { client_id: "answer" });
  assert.deepEqual(await room.stream(["Black tea"], { client_id: "answer" }), first);

  const tokens = newTokens(t);
  const written = room.stream(tokens, { text: "Secret" });
  await room.redact((await shows(room, "Secret")).seq);
  tokens.write(" recipe");
  assert.notEqual((await written).redacted_at, undefined);
  await ended(room);
});

test("a writer outlasts a rejected onStart, and ends when it is banned from the room", SLOW, async (t) => {
  const [owner, writer] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls)];
  const [room, own] = await newRoom(owner, writer);
  const [tokens, log] = [newTokens(t), t.mock.method(console, "error", () => undefined)];
  const refused = assert.rejects(own.stream(tokens, { onStart: () => Promise.reject("no edit") }), { code: "banned" });
  tokens.write("Green");
  await shows(room, "Green");
  assert.deepEqual(log.mock.calls[0].arguments, ["no edit"]);
  await owner.quorate.put("/v1/rooms/{room}/bans/{user}", {
    path: { room: room.name, user: writer.me.user },
    body: {},
  });
  tokens.write(" tea");
  await refused;
});

test("signals reach their members, and an edit changes attributes and files", SLOW, async (t) => {
  const [ada, bo] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls)];
  const [own, room] = await newRoom(ada, bo);
  const signal = new Promise((resolve) => bo.on("signal", resolve));
  await own.signal("private", 1, { to: ada.me.user });
  await own.signal("cursor", { line: 7 });
  assert.deepEqual(await signal, { room: room.name, sender: ada.me.user, type: "cursor", data: { line: 7 } });

  const file = await ada.files.upload(new Blob(["tea"]), { name: "order.txt" });
  const { seq } = await own.send({ text: "Order", attributes: { step: 1, tins: 2 } });
  await own.edit(seq, { attributes: { step: null, paid: true }, files: [file] });
  const { text, attributes, files } = await until(room, () => room.messages.find(({ files }) => files));
  assert.deepEqual([text, attributes, files[0].id], ["Order", { paid: true, tins: 2 }, file.id]);
});

test("the feed works with a node that refuses `with`", SLOW, async (t) => {
  // Nodes refuse unknown parameters, so renaming this one imitates an earlier release.
  const proxy = createServer((incoming, outgoing) => {
    const url = cluster.urls[0] + incoming.url.replace("with=deltas", "unknown=deltas");
    const forwarded = request(url, { method: incoming.method, headers: incoming.headers }, (response) =>
      response.pipe(outgoing.writeHead(response.statusCode, response.headers)),
    );
    incoming.pipe(forwarded.on("error", () => outgoing.destroy()));
    outgoing.on("close", () => forwarded.destroy());
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  t.after(() => proxy.close().closeAllConnections());
  const [room] = await newRoom(await newUser(t, [`http://127.0.0.1:${proxy.address().port}`]));
  await room.stream(["Green", " tea"]);
  await shows(room, "Green tea");
});

test("a plain client's message survives the loss of the leader and its own node", { ...SLOW, ...LONG }, async (t) => {
  const [room] = await newRoom(await newUser(t, cluster.urls));
  const leader = await cluster.leader();
  const followers = cluster.urls.filter((_, index) => index + 1 !== leader);
  const bot = new Quorate({ nodes: [...followers, cluster.urls[leader - 1]], random: () => 0 });
  await bot.signUp({ user: "oracle", password: "correct horse" });
  await bot.put("/v1/rooms/{room}/members/{user}", { path: { room: room.name, user: "oracle" } });
  const tokens = newTokens(t);
  const written = bot.stream(room.name, tokens);
  let text = "";
  const write = (token) => (tokens.write(token), shows(room, (text += token)));
  await write("龙井 ");
  await cluster.kill(leader);
  await write("is ");
  cluster.start(leader);
  await cluster.ready();
  await write("green ");
  // The next node lacks the last token, unless it was just stored.
  await cluster.kill(cluster.urls.indexOf(bot.node) + 1);
  await write("tea");
  tokens.end(".");
  assert.equal((await written).text, "龙井 is green tea.");
  assert.equal((await ended(room)).text, "龙井 is green tea.");
});
