// All tabs of a browser share six connections to a node. Chats in one page do too, so they stand for tabs here.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { useFixture } from "./fixture.js";

const fixture = useFixture();

/** Opens the page, which has one chat, and adds further chats with its session. */
async function openTabs(t, user, count) {
  const owner = await fixture.newUser(t, user);
  await owner.create({ room: user, kind: "group" });
  const page = await fixture.open(t, owner, "");
  await page.route("**/page/client.js", (route) =>
    route.fulfill({ path: new URL("../dist/client.mjs", import.meta.url).pathname, contentType: "text/javascript" }),
  );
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
    eventually(
      () => page.evaluate(`window.tabs.every((chat) => (${holds})(chat, ${JSON.stringify(argument)}))`),
      holds,
    );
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
  await eventually(() => page.evaluate(() => window.sockets.length >= 7), "the sockets are opening");
  fixture.proxy.fail((response) => response.destroy());
  fixture.proxy.holdsSockets = false;
  await eventually(() => page.evaluate(() => window.sockets.every((one) => one.readyState === one.CLOSED)), "all fail");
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
