// The parts of the page that are loaded when they are opened.

import assert from "node:assert/strict";
import { readdir } from "node:fs/promises";
import { test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { checkAppearance, loadNothingAhead, useFixture } from "../fixture.js";
import { DIST } from "../page-proxy.js";

const fixture = useFixture();
const SCRIPTS = "**/page/*.js";
const FAILED = "This part of the page could not be loaded.";

async function open(t, user) {
  const chat = await fixture.newUser(t, user);
  await chat.join(user, { create: true });
  return fixture.open(t, chat, `#/room/${user}`);
}

const resourcesOf = (page) =>
  page.evaluate(() => window.performance.getEntriesByType("resource").map(({ name }) => name));
const hasLoaded = async (page, part) => (await resourcesOf(page)).some((url) => url.includes(`/page/${part}-`));

test("a dialog, a view and a panel that fail to load say so, and load at the next attempt", LONG, async (t) => {
  const page = await open(t, "ada");
  await loadNothingAhead(page);
  await page.locator("main textarea").waitFor();
  const visit = (hash) => () => page.evaluate((hash) => (window.location.hash = hash), hash);
  await page.route(SCRIPTS, (route) => route.abort());
  for (const [name, show, part] of [
    ["dialog", () => page.getByTitle("Settings").click(), page.getByLabel("Name that others see")],
    ["view", visit("#/search"), page.locator("#search")],
    ["panel", visit("#/room/ada/pins"), page.getByRole("heading", { name: "Pinned messages" })],
  ]) {
    await show();
    await page.getByText(FAILED).waitFor();
    await checkAppearance(page, `not-loaded-${name}`);
    await page.getByRole("button", { name: "Try again" }).click();
    await page.getByText("If the server is running, reload the page.").waitFor();
    const pass = (route) => route.continue();
    await page.route(SCRIPTS, pass);
    await page.getByRole("button", { name: "Try again" }).click();
    await part.waitFor();
    await page.unroute(SCRIPTS, pass);
    await page.keyboard.press("Escape");
  }
});

test("a page without a copy loads its parts ahead, so that they open after its node died", LONG, async (t) => {
  const { root } = fixture.cluster;
  await root.post("/v1/users", { body: { user: "c.v", display_name: "Cora Valdés" } });
  const chat = await fixture.newUser(t, "bo");
  await chat.join("bo", { create: true });
  const page = await fixture.open(t, chat, "#/room/bo");
  await root.put("/v1/rooms/{room}/members/{user}", { path: { room: "bo", user: "c.v" }, body: {} });
  const parts = (await readdir(DIST)).filter((name) => /-\w{8}\.js$/.test(name));
  const hasAll = async () => {
    const urls = [...(await resourcesOf(page)), ...page.workers().map((worker) => worker.url())];
    return parts.every((name) => urls.some((url) => url.endsWith(name)));
  };
  await eventually(hasAll, "all parts are loaded");
  await page.route(SCRIPTS, (route) => route.abort());
  await page.locator("main textarea").fill("@Cora, look");
  await page.keyboard.press("Enter");
  await page.locator(".is-sent mark", { hasText: "@Cora Valdés" }).waitFor();
  await page.keyboard.type("#b");
  await page.getByRole("option", { name: "bo" }).waitFor();
  await page.locator("main textarea").fill("/remind me to call Ben in 20 minutes");
  await page.keyboard.press("Enter");
  await eventually(async () => (await chat.reminders()).length === 1, "the reminder is set");
  await page.locator("main textarea").fill("```js\nconst tea = 1;\n```");
  await page.getByRole("button", { name: "Send", exact: true }).click();
  await page.locator(".is-sent .qr-code-keyword", { hasText: "const" }).waitFor();
  await page.getByRole("button", { name: "Insert an emoji" }).click();
  await page.getByRole("button", { name: "grinning face", exact: true }).click();
  await page.getByTitle("Settings").click();
  await page.getByLabel("Name that others see").waitFor();
  await page.getByLabel("Language").selectOption("zh");
  await page.locator("html[lang=zh]").waitFor();
});

test("the first view has no Chinese texts, and stays English if they fail to load", LONG, async (t) => {
  const page = await fixture.visit(t, "");
  await loadNothingAhead(page);
  const picker = page.getByLabel("Language");
  await picker.waitFor();
  assert.equal(await hasLoaded(page, "texts-zh"), false);
  await page.route("**/page/texts-zh-*", (route) => route.abort(), { times: 2 });
  await picker.selectOption("zh");
  await page.getByText("The language could not be loaded.").waitFor();
  assert.equal(await picker.inputValue(), "en");
  await page.reload();
  await page.getByText("The language could not be loaded.").waitFor();
  await picker.selectOption("zh");
  await page.getByRole("button", { name: "登录" }).waitFor();
});
