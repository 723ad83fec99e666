// Buttons: the bot of the manual, and presses that are repeated.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { Bus, Chat, Quorate, pressOf } from "../../dist/index.js";
import { ROOT_TOKEN, startCluster } from "../cluster.js";
import { startProxy } from "../tcp-proxy.js";
import { LONG, eventually } from "../until.js";

const SLOW = { ...LONG, timeout: 120_000 };
const GUIDE = new URL("../../../../../docs/guides/buttons.md", import.meta.url);
const PRESSES = "/v1/rooms/{room}/messages/{seq}/presses";
const room = "expenses";

/** Starts a cluster with the guide's users, room and group. Returns it, and a token for each user. */
async function start(t, nodes) {
  const cluster = await startCluster({ nodes });
  t.after(() => cluster.stop());
  const { root } = cluster;
  const tokens = {};
  for (const user of ["approver", "ada", "ben"]) {
    await root.post("/v1/users", { body: { user } });
    tokens[user] = (await root.post("/v1/users/{user}/sessions", { path: { user }, body: {} })).token;
  }
  await root.patch("/v1/users/{user}", { path: { user: "approver" }, body: { bot: true } });
  await root.post("/v1/rooms", { body: { room, kind: "group", members: Object.keys(tokens) } });
  await new Bus({ nodes: cluster.urls, token: tokens.approver })
    .group("approver")
    .set({ events: ["message", "press"], visibility_ms: 1000 });
  return { cluster, tokens };
}

async function storedPresses({ root }) {
  const { changes } = await root.get("/v1/changes", { query: { position: "start", events: "press" } });
  return changes.map(pressOf).map(({ user, button }) => `${user} ${button}`);
}

/** Runs the guide's program. Only its list of nodes is replaced. */
async function startBot(t, { directory, urls }, key) {
  const [, program] = /```js\n(.*?)\n```/su.exec(await readFile(GUIDE, "utf8"));
  assert.ok(program.split("\n").length <= 25);
  await writeFile(join(directory, "approver.mjs"), program.replace("[process.env.CHAT_URL]", JSON.stringify(urls)));
  await writeFile(join(directory, "client.mjs"), `export * from "${new URL("../../dist/index.js", import.meta.url)}";`);
  const env = { ...process.env, BOT_KEY: key };
  const bot = spawn(process.execPath, ["approver.mjs"], { cwd: directory, env, stdio: "inherit" });
  t.after(() => bot.kill("SIGKILL"));
  return bot;
}

test("the guide's bot gets a press that was repeated through a killed leader while it was away", SLOW, async (t) => {
  const { cluster, tokens } = await start(t, 3);
  const ada = new Quorate({ nodes: cluster.urls, token: tokens.ada });
  const path = { room, seq: 2 };
  const question = async () => (await ada.get("/v1/rooms/{room}/messages", { path: { room } })).messages[1];
  const bot = await startBot(t, cluster, tokens.approver);
  await ada.post("/v1/rooms/{room}/messages", { path: { room }, body: { text: "May I buy a kettle?" } });
  assert.equal((await eventually(question)).buttons.length, 2);
  bot.kill("SIGKILL");
  await ada.post(PRESSES, { path, body: { button: "yes" } });

  // The leader stores Ben's press, and dies before its answer arrives.
  const leader = await cluster.leader();
  const proxy = await startProxy(cluster.urls[leader - 1]);
  t.after(() => proxy.close());
  proxy.isSilent = true;
  const nodes = [proxy.url, ...cluster.urls.toSpliced(leader - 1, 1)];
  const ben = new Quorate({ nodes, token: tokens.ben, random: () => 0, attemptMs: 60_000, deadlineMs: 90_000 });
  let isReplayed;
  const onHeaders = (headers) => (isReplayed = headers.get("idempotency-replayed"));
  const pressed = ben.post(PRESSES, { path, body: { button: "no" }, onHeaders });
  await eventually(async () => (await storedPresses(cluster)).length === 2);
  await cluster.kill(leader);
  await pressed;
  assert.equal(isReplayed, "true");
  await cluster.root.post(PRESSES, { path, body: { button: "yes" } });
  assert.deepEqual(await storedPresses(cluster), ["ada yes", "ben no", "root yes"]);

  // The press of the asker does not count, and root comes too late.
  await startBot(t, cluster, tokens.approver);
  const group = new Bus({ nodes: cluster.urls, token: ROOT_TOKEN }).group("approver");
  await eventually(async () => (await group.get()).acked === 4, "the bot has handled the request and three presses");
  const { text, buttons } = await question();
  assert.deepEqual([text, buttons], ["ada asks: May I buy a kettle?\nRejected by ben.", undefined]);
  await assert.rejects(ada.post(PRESSES, { path, body: { button: "yes" } }), { code: "conflict" });
});

test("the guide's bot skips the presses of messages that are no requests", SLOW, async (t) => {
  const { cluster, tokens } = await start(t, 1);
  const [approver, ben] = [tokens.approver, tokens.ben].map((token) => new Quorate({ nodes: cluster.urls, token }));
  const send = (from, body) => from.post("/v1/rooms/{room}/messages", { path: { room }, body });
  const messages = async () => (await ben.get("/v1/rooms/{room}/messages", { path: { room } })).messages;
  const example = JSON.parse(/```json\n(.*?)\n```/su.exec(await readFile(GUIDE, "utf8"))[1]);
  for (const body of [example, { ...example, attributes: { build: 7 } }]) {
    const { seq } = await send(approver, body);
    await ben.post(PRESSES, { path: { room, seq }, body: { button: "discard" } });
  }
  await send(ben, { text: "May I go on?" });
  await startBot(t, cluster, tokens.approver);
  await eventually(async () => (await messages()).length === 4, "the bot answers the request after the presses");
  assert.deepEqual(
    (await messages()).map(({ text }) => text),
    [example.text, example.text, "May I go on?", "ben asks: May I go on?"],
  );
});

test("a room follows the buttons, and a user who repeats a press without an answer stores it once", SLOW, async (t) => {
  const { cluster, tokens } = await start(t, 1);
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const open = async (options) => {
    const chat = new Chat(options);
    t.after(() => chat.close());
    await chat.resume();
    await chat.room(room).load();
    return chat;
  };
  const author = await open({ nodes: cluster.urls, token: tokens.approver });
  const theirs = (await open({ nodes: [proxy.url], token: tokens.ben, deadlineMs: 2000 })).room(room);
  const heard = [];
  author.on("press", ({ user, option }) => heard.push(`${user} ${option}`));
  const buttons = [{ id: "tea", label: "Tea", options: [{ id: "green", label: "Green" }] }];
  await author.room(room).send({ text: "Which?", buttons });
  await eventually(() => theirs.messages.length === 1);
  assert.deepEqual(theirs.messages[0].buttons, buttons);

  proxy.dropsResponses = true;
  await assert.rejects(theirs.press(1, "tea", "green"), { outcome: "unknown" });
  proxy.dropsResponses = false;
  await theirs.press(1, "tea", "green");
  assert.equal((await storedPresses(cluster)).length, 1);
  await theirs.press(1, "tea", "green");
  await eventually(() => heard.length === 2);
  assert.deepEqual(heard, ["ben green", "ben green"]);

  await author.room(room).edit(1, { buttons: [] });
  await eventually(() => theirs.messages[0].buttons.length === 0);
});
