import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createHmac } from "node:crypto";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { Chat } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { until } from "./until.js";

const SECRET = "a-secret-that-the-app-shares-with-the-nodes";
const LIFETIME_S = 3600;

let cluster;

before(async () => {
  const config = `[[issuer]]\nissuer = "app"\naudience = "chat"\nsecret_file = "secret"\n`;
  const files = { "node.toml": config, secret: SECRET };
  cluster = await startCluster({ nodes: 1, settings: ["--config", "node.toml"], files });
});

after(() => cluster?.stop());

/** Creates a JWT, as an app's back end would. */
function jwtOf(user) {
  const encode = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");
  const exp = Math.floor(Date.now() / 1000) + LIFETIME_S;
  const claims = { iss: "app", aud: "chat", sub: user, preferred_username: user, exp };
  const content = `${encode({ alg: "HS256", typ: "JWT" })}.${encode(claims)}`;
  return `${content}.${createHmac("sha256", SECRET).update(content).digest("base64url")}`;
}

test("an app with its own sign-in extends the session, and starts another when it has ended", async (t) => {
  // The client would wait most of an hour before extending the session. Shorten that timer to a second.
  const { setTimeout } = globalThis;
  const isMost = (ms) => ms > LIFETIME_S * 500 && ms < LIFETIME_S * 900;
  t.mock.method(globalThis, "setTimeout", (task, ms, ...more) => setTimeout(task, isMost(ms) ? 1000 : ms, ...more));
  const chat = new Chat({ nodes: cluster.urls, getJwt: async () => jwtOf("ann") });
  t.after(() => chat.signOut());
  assert.equal(await chat.resume(), true);
  assert.equal(chat.me.user, "ann");

  const { token, expires_at } = chat.quorate.session;
  await until(chat.quorate, () => chat.quorate.session.expires_at > expires_at);
  assert.equal(chat.quorate.session.token, token);

  const { session } = chat.quorate.session;
  await cluster.root.delete("/v1/sessions/{session}", { path: { session }, query: { user: "ann" } });
  await until(chat.quorate, () => chat.quorate.session && chat.quorate.session.token !== token);
  await until(chat, () => chat.status === "online");
  const room = await chat.join("tea", { create: true });
  assert.equal((await room.send("still here")).state, "sent");
});

test("an app with its own sign-in decides who the user is, and a sign-out lasts until resume()", async (t) => {
  const items = new Map();
  const storage = {
    getItem: (key) => items.get(key) ?? null,
    setItem: (key, value) => void items.set(key, value),
    removeItem: (key) => void items.delete(key),
  };
  let user = "ann";
  const options = { nodes: cluster.urls, storage, getJwt: async () => jwtOf(user) };
  const before = new Chat(options);
  await before.resume();
  before.close();

  // Another user signs in to the app, on a page without the chat.
  user = "bob";
  const chat = new Chat(options);
  t.after(() => chat.close());
  await chat.resume();
  assert.equal(chat.me.user, "bob");

  await chat.signOut();
  await assert.rejects(chat.quorate.get("/v1/me"), { code: "unauthenticated" });
  const resuming = chat.resume();
  await chat.signOut();
  assert.equal(await resuming, false);
  assert.equal(await chat.resume(), true);
});

test("a refused token of the app gives the node's reason, at the start and at a renewal", async (t) => {
  let jwt = "<html>Bad gateway</html>";
  const chat = new Chat({ nodes: cluster.urls, getJwt: async () => jwt, onSessionLost: () => undefined });
  t.after(() => chat.close());
  assert.equal(await chat.resume(), false);
  assert.match(chat.signInError.detail, /./);
  jwt = jwtOf("cy");
  assert.equal(await chat.resume(), true);

  jwt += "x";
  const { session } = chat.quorate.session;
  await cluster.root.delete("/v1/sessions/{session}", { path: { session }, query: { user: "cy" } });
  await until(chat, () => chat.status === "signed-out");
  assert.equal(chat.signInError.code, "unauthenticated");
  const wrong = new Chat({ nodes: cluster.urls, token: "wrong" });
  await wrong.resume();
  assert.equal(wrong.signInError.code, "unauthenticated");
});

test("a renewal never turns the chat into another user's, not even one with the same name", async (t) => {
  const lost = [];
  const chat = new Chat({
    nodes: cluster.urls,
    getJwt: async () => jwtOf("di"),
    onSessionLost: (one) => lost.push(one),
  });
  t.after(() => chat.close());
  await chat.resume();
  const { id } = chat.me;
  await cluster.root.delete("/v1/users/{user}", { path: { user: "di" } });
  await until(chat, () => chat.status === "signed-out");
  assert.deepEqual([lost.length, lost[0].sessionFault], [1, "user_changed"]);
  await chat.resume();
  assert.deepEqual([chat.me.user, chat.me.id === id], ["di", false]);
});

test("a bot whose session is lost says why, and exits with 1", async (t) => {
  const program = `
    import { Chat } from "${new URL("../dist/index.js", import.meta.url)}";
    const chat = new Chat({ nodes: ${JSON.stringify(cluster.urls)} });
    await chat.signIn({ jwt: "${jwtOf("bot")}" });
    await chat.quorate.delete("/v1/sessions/current");`;
  const bot = spawn(process.execPath, ["--input-type=module", "--eval", program]);
  t.after(() => bot.kill());
  const [said, [code]] = await Promise.all([text(bot.stderr), once(bot, "exit")]);
  assert.match(said, /chat has stopped.*unauthenticated/s);
  assert.equal(code, 1);
});
