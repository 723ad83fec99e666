import assert from "node:assert/strict";
import { test } from "node:test";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { PHONE, checkAppearance, useFixture } from "./fixture.js";

const fixture = useFixture();

const shows = (page, count) =>
  page.getByText(count === 0 ? "Nothing found" : new RegExp(`^${count} message`)).waitFor();
const indexed = (chat, words) => eventually(async () => (await chat.search(words)).results.length > 0, "it is indexed");

const isInView = (item) => {
  const { x, y, width, height } = item.getBoundingClientRect();
  return item.contains(document.elementFromPoint(x + width / 2, y + height / 2));
};

/** Waits until the message with this text has the focus and is in view. */
async function isAt(page, text) {
  const target = page.locator(".is-target:focus").filter({ hasText: text });
  await eventually(() => target.evaluate(isInView), "it is in view");
}

test("by keyboard: search, jump to an old message and into a thread, and come back", LONG, async (t) => {
  const ann = await fixture.newUser(t, "ann");
  const room = await ann.create({ room: "tea?", kind: "public", title: "Tea House" });
  const fill = (where, count) => Promise.all(Array.from({ length: count }, (_, index) => where.send(`cup ${index}`)));
  await fill(room, 40);
  await room.send("<b>Longjing</b> is in");
  await fill(room, 80);
  await fill(room.thread(120), 105);
  await room.thread(120).send("Sencha too");
  await indexed(ann, "sencha");

  const page = await fixture.open(t, ann, "#/room/tea%3F");
  await page.getByRole("main").getByText("cup 79").waitFor();
  await page.keyboard.press("Control+Shift+F");
  const field = page.locator("#search:focus");
  await field.pressSequentially("longjing");
  await shows(page, 1);
  assert.equal(await page.locator(".excerpt").textContent(), "<b>Longjing</b> is in");
  assert.equal(await page.locator(".excerpt mark").textContent(), "Longjing");
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Enter");
  await isAt(page, "Longjing");
  await checkAppearance(page, "sought");
  await isAt(page, "Longjing");

  await page.goBack();
  await shows(page, 1);
  // Opening the room normally shows its newest messages again.
  await page
    .getByRole("navigation")
    .getByRole("link", { name: /Tea House/ })
    .press("Enter");
  await eventually(() => page.getByRole("main").getByText("cup 79").evaluate(isInView), "the newest is in view");
  await page.goBack();
  await field.fill("sencha");
  await page
    .getByRole("main")
    .getByRole("link", { name: /Sencha/ })
    .press("Enter");
  await isAt(page, "Sencha");

  await page.goBack();
  await field.fill("cup");
  await shows(page, 25);
  await page.getByRole("button", { name: "Show more" }).press("Enter");
  await shows(page, 50);
});

test("filters narrow a search, and an incomplete one says so", LONG, async (t) => {
  const [bob, cleo] = [await fixture.newUser(t, "bob"), await fixture.newUser(t, "cleo")];
  await (await bob.join("garden", { create: true })).send("Who waters the roses?");
  const { sent_at } = await (await cleo.join("garden")).send("The roses had rain.");
  await (await bob.join("shop", { create: true })).send("Order twelve roses");
  await indexed(bob, "twelve");
  const page = await fixture.open(t, bob, "#/room/garden", { timezoneId: "UTC" });
  await page.getByRole("link", { name: "Search in this room" }).click();
  const main = page.getByRole("main");
  await main.getByRole("searchbox").fill("roses");
  await shows(page, 2);
  await main.getByRole("combobox", { name: "Room" }).selectOption("All rooms");
  await shows(page, 3);
  await main.getByLabel("Sender").fill("@cleo");
  await page.keyboard.press("Enter");
  await shows(page, 1);
  for (const [label, day] of [
    ["First day", "2200-01-01"],
    ["Last day", "2001-01-01"],
  ]) {
    await main.getByLabel(label).fill(day);
    await shows(page, 0);
    await main.getByLabel(label).fill(sent_at.slice(0, 10));
    await shows(page, 1);
  }

  // Filters also work without words.
  await main.getByLabel("Content").selectOption("With a file");
  await shows(page, 0);
  await main.getByRole("searchbox").fill("");
  await main.getByLabel("Content").selectOption("Anything");
  await shows(page, 1);

  // Fake an incomplete result, because these few messages are indexed too quickly to observe one.
  const unfinished = async (route) =>
    route.fulfill({ json: { ...(await (await route.fetch()).json()), complete: false } });
  await page.route(/\/v1\/search/, unfinished, { times: 1 });
  await main.getByLabel("Order").selectOption("Newest first");
  await page.getByText("some messages may be missing").waitFor();
  await checkAppearance(page, "search");
  await main.getByRole("button", { name: "Try again" }).click();
  await shows(page, 1);
  assert.equal(await main.getByRole("alert").count(), 0);

  // The picker offers only people who exist, but an address can name anybody.
  await page.goto(`${fixture.proxy.url}/#/search?q=roses&sender=cle`);
  await shows(page, 0);
  assert.equal(await main.getByRole("alert").count(), 0);
});

test("a node without word forms still searches public rooms, and an older one the user's own", LONG, async (t) => {
  const [fred, gus] = [await fixture.newUser(t, "fred"), await fixture.newUser(t, "gus")];
  await (await fred.join("beds", { create: true })).send("Plant the tulips");
  await (await gus.join("market", { create: true })).send("Sell the tulips");
  await indexed(gus, "sell");
  const page = await fixture.open(t, fred, "#/search");
  const field = page.getByRole("main").getByRole("searchbox");
  const refusal = {
    status: 400,
    json: { code: "bad_request", status: 400, retryable: false, detail: "unknown field" },
  };
  await page.route(/\/v1\/search.*[?&]forms=/, (route) => route.fulfill(refusal));
  await field.fill("tulips");
  await shows(page, 2);
  await page.route(/\/v1\/search.*[?&]\w*public=/, (route) => route.fulfill(refusal));
  await field.fill("the tulips");
  await shows(page, 1);
});

test("on a phone, in Chinese", LONG, async (t) => {
  const gao = await fixture.newUser(t, "高山");
  await (await gao.join("茶馆", { create: true })).send("今年的龙井到了。");
  await indexed(gao, "龙井");
  const page = await fixture.open(t, gao, "", PHONE);
  await page.getByRole("link", { name: "搜索消息" }).tap();
  await page.getByRole("searchbox", { name: "搜索消息" }).fill("龙井");
  await page.getByText("筛选").tap();
  assert.equal(await page.locator(".excerpt mark").textContent(), "龙井");
  await checkAppearance(page, "phone-search");
  await page.locator(".excerpt").tap();
  await isAt(page, "龙井");
});

test("word forms are marked, exact words come first, and operators filter or say what is wrong", LONG, async (t) => {
  const [dora, emil] = [await fixture.newUser(t, "dora"), await fixture.newUser(t, "emil")];
  await emil.quorate.patch("/v1/users/{user}", { path: { user: "emil" }, body: { display_name: "Emil Sandoval" } });
  const room = await dora.create({ room: "ops", kind: "public", title: "Night shift" });
  await room.send("When do we deploy all of these things?");
  await (await emil.join("ops")).send("Deployed the Häuser");
  await indexed(dora, "deployed");
  const page = await fixture.open(t, dora, "#/search?q=deploy");
  const field = page.getByRole("main").getByRole("searchbox");
  await shows(page, 2);
  assert.deepEqual(await page.locator(".excerpt mark").allTextContents(), ["deploy", "Deployed"]);
  await field.fill("from:nobody");
  await page.getByText('found nobody called "nobody"').waitFor();
  await checkAppearance(page, "search-operators");
  // The browser is English, so only the search in all languages finds this form.
  await field.fill('haus from:sandoval in:"night shift" after:2020');
  await shows(page, 1);
  assert.equal(await page.locator(".excerpt mark").textContent(), "Häuser");
});

test("each kind of wrong operator is explained in Chinese", LONG, async (t) => {
  const lan = await fixture.newUser(t, "lan");
  for (const user of ["wei.a", "wei.b"]) {
    await fixture.cluster.root.post("/v1/users", { body: { user, display_name: "李伟" } });
  }
  const page = await fixture.open(t, lan, "#/search", { locale: "zh-CN" });
  // The page must not depend on the node's wording.
  await page.route("**/v1/search?*", async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: { ...(await response.json()), detail: "Other words" } });
  });
  for (const [typed, problem] of [
    ["from:zed", '没有找到叫 "zed" 的人。'],
    ["in:#attic", '没有找到叫 "attic" 的聊天室。'],
    ["in:@wei.a", "你和 wei.a 没有私聊。"],
    ["from:李伟", /^"李伟" 有多个匹配项，请改用其中之一：from:@wei\.[ab] \(李伟\), from:@wei/],
    ["has:wings", /^has: 后面的内容无效[^a-z]+$/],
    ["before:soon", /^before: 后面的内容无效[^a-z]+$/],
    ["tea -from:lan", /^搜索无法排除消息[^a-z]+$/],
    ["is:saved", /^不支持 is:[^a-z]+$/],
    ["from:lan from:me", "每次搜索只能使用一个 from:"],
  ]) {
    await page.locator("#search").fill(typed);
    await page.getByRole("status").getByText(problem, { exact: true }).waitFor();
  }
});
