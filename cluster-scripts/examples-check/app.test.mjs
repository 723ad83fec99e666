// Tests docs/examples/app, the web page of an app that has its own users.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Chat } from "../../api/web/dist/client.mjs";
import { openPage, startBrowser, until } from "../../api/web/test/browser.js";
import { open, run, start } from "./reader.mjs";

const APP = "http://127.0.0.1:3000";
const NODES = [7101, 7102, 7103].map((port) => `http://127.0.0.1:${port}`);
const ROOMS = 50;

let app;
let kill;
let browser;

before(async () => {
  const page = await open("docs/examples/app/README.md");
  app = start(page.commands());
  kill = page.commands();
  page.end();
  await app.shows(APP);
  browser = await startBrowser();
});

after(async () => {
  await browser?.close();
  await app?.interrupt();
  await run("cluster-scripts/cluster down");
});

async function signIn(t, user, password) {
  const page = await openPage(browser, APP);
  t.after(() => page.context().close());
  await page.getByLabel("User").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("heading", { name: "lobby" }).waitFor();
  return page;
}

/** Signs a user in to the app without a browser, and returns their chat client. */
async function person(t, user, password) {
  const answer = await fetch(`${APP}/sign-in`, { method: "POST", body: new URLSearchParams({ user, password }) });
  assert.equal(answer.status, 204);
  const headers = { cookie: answer.headers.get("set-cookie").split(";")[0] };
  const getJwt = async () => (await fetch(`${APP}/jwt`, { method: "POST", headers })).text();
  const chat = new Chat({ nodes: NODES, getJwt });
  t.after(() => chat.close());
  await chat.resume();
  return chat;
}

test("users of the app chat from its page, also after the leader was killed, and what they type stays text", async (t) => {
  const [ada, ben] = [await signIn(t, "ada", "green"), await signIn(t, "ben", "black")];
  const say = async (page, text) => {
    await page.getByLabel("Message").fill(text);
    await page.getByRole("button", { name: "Send" }).click();
  };
  const markup = '<img src="x" onerror="window.wasRun = true">';
  await say(ben, markup);
  await ada.getByText(`Ben <b>: ${markup}`).waitFor();
  await run(kill);
  await say(ada, "Is the Longjing in?");
  await ben.getByText("Ada L.: Is the Longjing in?").waitFor();
  for (const page of [ada, ben]) {
    assert.equal(await page.locator("img, b").count(), 0);
    assert.equal(await page.evaluate(() => window.wasRun), undefined);
    assert.deepEqual(page.problems, []);
  }
  // A user who returns to the app is still signed in.
  await ada.reload();
  await ada.getByText("Ada L.: Is the Longjing in?").waitFor();
});

test("a wrong password of the app gives no chat", async (t) => {
  const page = await openPage(browser, APP);
  t.after(() => page.context().close());
  await page.getByLabel("User").fill("ada");
  await page.getByLabel("Password").fill("black");
  const said = page.waitForEvent("dialog").then(async (dialog) => {
    await dialog.dismiss();
    return dialog.message();
  });
  await page.getByRole("button", { name: "Sign in" }).click();
  assert.match(await said, /does not know/);
  assert.ok(await page.getByRole("heading").isHidden());
});

test(`a page of another origin follows ${ROOMS} rooms over one connection`, async (t) => {
  const ben = await person(t, "ben", "black");
  const page = await signIn(t, "ada", "green");
  const rooms = [];
  for (let number = 1; number <= ROOMS; number += 1) {
    rooms.push(await ben.create({ room: `order-${number}`, kind: "group", members: ["ada"] }));
  }

  // The DevTools protocol reports the page's requests, and which connection carries each response.
  const network = await page.context().newCDPSession(page);
  const asked = [];
  const streams = [];
  network.on("Network.requestWillBeSent", ({ request }) => asked.push(`${request.method} ${request.url}`));
  network.on("Network.responseReceived", ({ type, response: { url, connectionId } }) => {
    // Ignore the CORS preflight that the browser sends before the first request.
    if (type !== "Preflight" && url.includes("/v1/stream")) {
      streams.push(connectionId);
    }
  });
  await network.send("Network.enable");
  await page.reload();
  const inList = (text) => page.getByRole("navigation").getByRole("button", { name: text });
  await until(async () => (await inList(/^order-\d+$/).count()) === ROOMS, "all rooms are in the list");
  await until(() => streams.length > 0, "the page follows them");

  await Promise.all(rooms.map((room) => room.send("Your tea is ready.")));
  await until(async () => (await inList(/^order-\d+ \(1\)$/).count()) === ROOMS, "each room has an unread message");
  assert.equal(streams.length, 1, "everything came over one connection");
  assert.ok(asked.length > 0);
  assert.deepEqual(
    asked.filter((request) => request.includes("order-")),
    [],
    "the page never had to ask for a single room",
  );
});
