// All tabs of a browser share six connections to a node. Chats in one page do too, so they stand for tabs here.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LONG } from "../../sdk/typescript/test/until.js";
import { openTab, until } from "./browser.js";
import { useFixture } from "./fixture.js";

const fixture = useFixture();

const serveClient = (pages) =>
  pages.route("**/page/client.js", (route) =>
    route.fulfill({ path: new URL("../dist/client.mjs", import.meta.url).pathname, contentType: "text/javascript" }),
  );

/** Opens the page, which has one chat, and adds further chats with its session. */
async function openTabs(t, user, count) {
  const owner = await fixture.newUser(t, user);
  await owner.create({ room: user, kind: "group" });
  const page = await fixture.open(t, owner, "");
  await serveClient(page);
  await page.evaluate(async (count) => {
    const { Chat } = await import("/page/client.js");
    window.tabs = Array.from({ length: count - 1 }, () => {
      const chat = Object.assign(new Chat({ storage: window.localStorage, onSessionLost() {} }), { heard: [] });
      chat.on("message", ({ text }) => chat.heard.push(text));
      return chat;
    });
    await Promise.all(window.tabs.map((chat) => chat.resume()));
  }, count);
  const all = (holds, argument) =>
    until(() => page.evaluate(`window.tabs.every((chat) => (${holds})(chat, ${JSON.stringify(argument)}))`), holds);
  /** Sends from each chat in turn, and waits until each has heard all of it once. */
  const talk = async () => {
    await all((chat) => chat.status === "online");
    const texts = await page.evaluate(async () => {
      const sent = [];
      window.tabs.forEach((chat) => (chat.heard.length = 0));
      for (const chat of window.tabs) {
        const { state, text } = await chat.rooms[0].send(`From tab ${sent.length}`);
        sent.push(state === "sent" ? text : state);
      }
      return sent;
    });
    await all((chat, texts) => chat.heard.join() === texts, texts.join());
  };
  return { page, owner, all, talk };
}

test("ten tabs send and receive over HTTP/1.1", async (t) => {
  const { talk } = await openTabs(t, "cy", 10);
  await talk();
});

test("ten tabs catch up after an outage, watch presence, and notice the end of their session", LONG, async (t) => {
  const { page, owner, all, talk } = await openTabs(t, "ann", 10);
  await all((chat) => chat.status === "online");

  fixture.proxy.fail((response) => response.destroy());
  await all((chat) => chat.status === "connecting");
  await owner.room("ann").send("Meanwhile");
  fixture.proxy.fail();
  await all((chat) => chat.heard.at(-1) === "Meanwhile");
  await page.evaluate(() => window.tabs.forEach((chat) => chat.watchPresence(["ann"])));
  await all((chat) => chat.presence("ann")?.state === "online");
  await talk();

  const { session } = await page.evaluate(() => window.tabs[0].quorate.session);
  await owner.quorate.delete("/v1/sessions/{session}", { path: { session } });
  await all((chat) => chat.status === "signed-out");
});

test("ten tabs work after their node has died while their WebSockets were opening", LONG, async (t) => {
  const { page, all, talk } = await openTabs(t, "flo", 10);
  await all((chat) => chat.status === "online");
  fixture.proxy.holdsSockets = true;
  await page.evaluate(() => {
    window.sockets = [];
    window.WebSocket = class extends window.WebSocket {
      number = window.sockets.push(this);
    };
    // This makes each chat connect again.
    window.tabs.forEach((chat) => chat.watchPresence(["flo"]));
  });
  await until(() => page.evaluate(() => window.sockets.length >= 7), "the sockets are opening");
  fixture.proxy.fail((response) => response.destroy());
  fixture.proxy.holdsSockets = false;
  await until(() => page.evaluate(() => window.sockets.every((one) => one.readyState === one.CLOSED)), "all fail");
  fixture.proxy.fail();
  await talk();
});

test("a third tab uses an event stream if the proxy blocks WebSockets", LONG, async (t) => {
  fixture.proxy.blocksSockets = true;
  t.after(() => (fixture.proxy.blocksSockets = false));
  const { page, talk } = await openTabs(t, "bob", 3);
  await talk();
  assert.equal(await page.evaluate(() => window.tabs[1].heard.length), 2);
});

test("another user's sign-out leaves nothing in the storage, and takes no message from an open tab", async (t) => {
  const [di, ed] = [await fixture.newUser(t, "di"), await fixture.newUser(t, "ed")];
  await di.create({ room: "di", kind: "group" });
  const page = await fixture.open(t, di, "");
  await serveClient(page.context());
  const start = async (token) => {
    const { Chat } = await import("/page/client.js");
    window.chat = new Chat({ token, outbox: window.localStorage });
    await window.chat.resume();
  };
  await page.evaluate(start, di.quorate.session.token);
  // A refused message stays in the storage.
  await page.evaluate(() => window.chat.room("di").send({ text: "Kept", reply_to: 99 }));
  const other = await openTab(page.context(), `${fixture.proxy.url}/page/licences.txt`, page.problems);
  await other.evaluate(start, ed.quorate.session.token);
  await other.evaluate(() => window.chat.signOut());
  await until(() => page.evaluate(() => !Object.keys(window.localStorage).join().includes("outbox")), "no key is left");
  const unsent = await page.evaluate(async () => {
    await window.chat.room("di").send("Next");
    return window.chat.room("di").unsent.map(({ text }) => text);
  });
  assert.deepEqual(unsent, ["Kept"]);
});
