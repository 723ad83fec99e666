// The `outbox` option. A new `Chat` on the same storage is a reloaded page, or a second tab.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Chat } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { MemoryStorage } from "./session/memory-storage.js";
import { startProxy } from "./tcp-proxy.js";
import { eventually, until } from "./until.js";
import { newUser } from "./users.js";

let cluster;
/** They stay open until the end, so that the requests of closed chats get an answer instead of retrying for long. */
const proxies = [];

before(async () => {
  cluster = await startCluster({ nodes: 1 });
});

after(() => Promise.all([cluster?.stop(), ...proxies.map((proxy) => proxy.close())]));

/** Signs up a user in a new room. `open()` makes another chat with the same session and storage. */
async function newBrowser(t, name) {
  const proxy = await startProxy(cluster.urls[0]);
  proxies.push(proxy);
  const outbox = new MemoryStorage();
  const options = { nodes: [proxy.url], storage: new MemoryStorage(), outbox };
  const chat = await newUser(t, options.nodes, options);
  const room = await chat.join(name, { create: true });
  return {
    chat,
    room,
    outbox,
    proxy,
    async open() {
      const next = new Chat(options);
      t.after(() => next.close());
      await next.resume();
      return next;
    },
    cut() {
      proxy.isCut = true;
      proxy.cut();
    },
    async stored() {
      const { messages } = await cluster.root.get("/v1/rooms/{room}/messages", { path: { room: name } });
      return messages.map(({ text }) => text);
    },
  };
}

test("messages that two closed tabs wrote offline are sent by two new tabs, once and in order", async (t) => {
  const browser = await newBrowser(t, "tabs");
  const { chat, room, outbox, proxy } = browser;
  const second = await browser.open();
  // The first message is stored, but neither tab learns that.
  proxy.isSilent = true;
  void room.send("0");
  await eventually(async () => (await browser.stored()).length === 1, "the first message is stored");
  browser.cut();
  const texts = Array.from({ length: 12 }, (_, index) => String(index));
  texts.slice(1).forEach((text, index) => void (index % 2 ? room : second.room("tabs")).send(text));
  chat.close();
  second.close();
  assert.equal(outbox.size, 12);

  const options = { nodes: cluster.urls, token: chat.quorate.session.token, outbox };
  const tabs = [new Chat(options), new Chat(options)];
  t.after(() => tabs.forEach((tab) => tab.close()));
  await Promise.all(tabs.map((tab) => tab.resume()));
  await eventually(() => outbox.size === 0, "all are sent");
  assert.deepEqual(await browser.stored(), texts);
  for (const tab of tabs) {
    await tab.room("tabs").load();
    const shown = () => tab.room("tabs").messages.map(({ text, state }) => (state === "sent" ? text : state));
    await until(tab.room("tabs"), () => shown().join() === texts.join());
  }
  // End the attempts of the first tabs.
  Object.assign(proxy, { isCut: false, isSilent: false });
});

test("a connected tab sends what a closed one left, except to a room that the user has left", async (t) => {
  const { setInterval } = globalThis;
  t.mock.method(globalThis, "setInterval", (task, ms) => setInterval(task, ms === 15_000 ? 100 : ms));
  const browser = await newBrowser(t, "kept");
  const { chat, room, outbox, proxy } = browser;
  await cluster.root.post("/v1/rooms", { body: { room: "left", kind: "public" } });
  const left = await chat.join("left");
  const tab = new Chat({ nodes: cluster.urls, token: chat.quorate.session.token, outbox });
  t.after(() => tab.close());
  await tab.resume();
  await until(tab, () => tab.status === "online");
  browser.cut();
  await tab.room("left").leave();
  const sending = [room.send("First"), room.send("Second"), left.send("Too late")];
  chat.close();
  await Promise.all(sending);
  await eventually(() => outbox.size === 0, "nothing waits");
  assert.deepEqual(await browser.stored(), ["First", "Second"]);
  proxy.isCut = false;
});

test("a refused message survives a reload, and waits for the user's decision", async (t) => {
  const browser = await newBrowser(t, "refused");
  const refused = await browser.room.send({ text: "To nothing", reply_to: 99 });
  browser.chat.close();
  const room = (await browser.open()).room("refused");
  const { state, error, discard } = await until(room, () => room.messages[0]);
  assert.deepEqual([state, error.code], ["failed", refused.error.code]);
  discard();
  assert.equal(browser.outbox.size, 0);
});

test("saved messages are bounded, outlast a session, and are never sent as another user", async (t) => {
  const browser = await newBrowser(t, "shared");
  const { chat, room, outbox, proxy } = browser;
  const credentials = { user: chat.me.user, password: "correct horse" };
  const other = await newUser(t, cluster.urls);
  await other.join("shared");

  browser.cut();
  const sending = [room.send("First"), room.send("Second")];
  const { session } = chat.quorate.session;
  await cluster.root.delete("/v1/sessions/{session}", { path: { session }, query: { user: credentials.user } });
  proxy.isCut = false;
  await Promise.all(sending);
  await until(chat, () => chat.status === "signed-out");
  await chat.signIn(credentials);
  await eventually(() => outbox.size === 0, "the same user sends them");

  browser.cut();
  for (let count = 0; count < 201; count += 1) {
    void chat.room("shared").send("Private");
  }
  assert.equal(outbox.size, 200);
  assert.deepEqual(
    chat
      .room("shared")
      .messages.slice(-2)
      .map(({ isSaved }) => isSaved),
    [true, undefined],
  );
  const left = [...outbox];
  const signingOut = chat.signOut();
  assert.equal(outbox.size, 0);

  left.forEach(([key, value]) => outbox.set(key, value));
  const next = new Chat({ nodes: cluster.urls, outbox });
  t.after(() => next.close());
  await next.signIn({ ...credentials, user: other.me.user });
  await next.room("shared").send("Mine");
  assert.deepEqual(await browser.stored(), ["First", "Second", "Mine"]);
  assert.deepEqual([...outbox.keys()], ["quorate.outbox-moved"]);
  assert.doesNotMatch([...outbox.values()].join(), /Private/);
  proxy.isCut = false;
  await signingOut;
});
