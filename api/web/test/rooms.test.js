// What members, moderators and owners do in a room.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { checkAppearance, loadNothingAhead, useFixture } from "./fixture.js";

const fixture = useFixture();

const NARROW_CHINESE = { viewport: { width: 360, height: 640 }, locale: "zh-CN" };
const DAY_MS = 86_400_000;

const button = (area, name) => area.getByRole("button", { name, exact: true });
const message = (page, text) => page.locator(".qr-message", { has: page.locator(".qr-text", { hasText: text }) });
const itemsOf = async (page) => {
  await page.getByRole("menu").waitFor();
  return (await page.getByRole("menuitem").allTextContents()).map((text) => text.trim());
};
const choose = (page, name) => page.getByRole("menuitem", { name, exact: true }).click();

async function openMenuOf(page, text) {
  await message(page, text).hover();
  await message(page, text)
    .getByRole("button", { name: /^(More|更多)$/ })
    .click();
}

/** Presses a key until the element has the focus, and then Enter. */
async function reach(locator, key = "Tab") {
  const { keyboard } = locator.page();
  await locator.waitFor();
  for (let presses = 0; !(await locator.evaluate((one) => one === document.activeElement)); presses += 1) {
    assert.ok(presses < 30, `${key} does not lead to ${locator}`);
    await keyboard.press(key);
  }
  await keyboard.press("Enter");
}
const reachItem = (page, name) => reach(page.getByRole("menuitem", { name }), "ArrowDown");
const hasFocus = (locator) =>
  eventually(() => locator.evaluate((one) => one === document.activeElement), `${locator} has the focus`);

test("a report goes from a member to a moderator to a ban, by keyboard, at 360 pixels, in Chinese", LONG, async (t) => {
  const [owner, moderator, member, spammer] = await Promise.all(
    ["群主", "小林", "小王", "广告"].map((user) => fixture.newUser(t, user)),
  );
  // The colon and the quotes also occur around the reason in the node's error.
  const name = '茶:"馆"';
  const room = await owner.create({ room: name, kind: "public", members: ["小林", "小王", "广告"] });
  await room.setRole("小林", "moderator");
  await room.send("欢迎大家");
  const spam = await spammer.open(name);
  await spam.send("加我好友");
  await spam.send({ text: "便宜手表，快来买", kind: "system" });
  const open = (chat) => fixture.open(t, chat, `#/room/${encodeURIComponent(name)}`, NARROW_CHINESE);
  const [reporter, banned] = [await open(member), await open(spammer)];

  await message(reporter, "便宜手表").locator("header").getByText("广告").waitFor();
  await hasFocus(reporter.getByRole("textbox"));
  await reporter.keyboard.press("Shift+Tab");
  await reach(button(reporter, "更多"));
  assert.deepEqual(await itemsOf(reporter), ["引用", "复制链接", "标为未读", "保存消息", "举报", "屏蔽 广告"]);
  await checkAppearance(reporter, "message-menu");
  await reachItem(reporter, "举报");
  await hasFocus(reporter.getByLabel("举报原因"));
  await reporter.keyboard.type("垃圾广告");
  await checkAppearance(reporter, "report");
  await reporter.keyboard.press("Enter");
  await reporter.getByText("已举报这条消息。").waitFor();
  await hasFocus(message(reporter, "便宜手表"));

  const page = await open(moderator);
  await reach(button(page, "聊天室菜单：1 条举报"), "Shift+Tab");
  await checkAppearance(page, "room-menu");
  await reachItem(page, "举报");
  const panel = page.getByRole("complementary", { name: "举报" });
  await panel.getByText("原因：垃圾广告").waitFor();
  await panel.getByText("便宜手表，快来买").waitFor();
  await checkAppearance(page, "reports");
  await reach(button(panel, "封禁 广告"));
  await hasFocus(page.getByLabel("原因（对方可以看到）"));
  await page.keyboard.type('规则 2: "不许发广告"');
  for (const key of ["Tab", "ArrowDown", "ArrowDown", "Tab", "Space"]) {
    await page.keyboard.press(key);
  }
  await checkAppearance(page, "ban");
  await reach(button(page, "封禁"));
  await panel.getByText("没有待处理的举报。").waitFor();

  const reason = banned.getByText('你已被禁止进入这个聊天室。原因：规则 2: "不许发广告"', { exact: true });
  await reason.waitFor();
  await checkAppearance(banned, "banned");
  await eventually(async () => (await reporter.getByText("此消息已删除。").count()) === 2, "both messages");
  const { value: ban } = await room.bans().next();
  assert.ok(Math.abs(Date.parse(ban.until) - Date.parse(ban.at) - DAY_MS) < 60_000);

  await page.keyboard.press("Escape");
  await reach(button(page, "聊天室菜单"), "Shift+Tab");
  await reachItem(page, "成员");
  await page.getByRole("region", { name: "已封禁" }).getByText("不许发广告").waitFor();
  await checkAppearance(page, "members");
  await reach(button(page, "对 群主 的操作"));
  assert.deepEqual(await itemsOf(page), ["给 群主 发消息", "屏蔽 群主", "删除 群主 的所有消息"]);
  await page.keyboard.press("Escape");
  await reach(button(page, "解除封禁 广告"));
  await page.getByRole("region", { name: "已封禁" }).waitFor({ state: "detached" });
  await spammer.join(name);

  await page.keyboard.press("Escape");
  await reach(button(page, "聊天室菜单"), "Shift+Tab");
  await reachItem(page, "聊天室设置");
  await page.getByLabel("名称").waitFor();
  assert.equal(await page.getByLabel("消息保留时间").count(), 0);
  await checkAppearance(page, "settings-moderator");
});

test("an owner gives roles, removes people, changes the room and deletes it", LONG, async (t) => {
  const [ann, bob, cy] = await Promise.all(["ann", "bob", "cy", "dee"].map((user) => fixture.newUser(t, user)));
  await fixture.cluster.root.patch("/v1/users/{user}", { path: { user: "cy" }, body: { bot: true } });
  const room = await ann.create({ room: "club", kind: "group", members: ["bob", "cy"] });
  await room.update({ slow_ms: 7000 });
  await (await cy.open("club")).send("Beep");
  const [page, his] = [await fixture.open(t, ann, "#/room/club/people"), await fixture.open(t, bob, "#/room/club")];
  const panel = page.getByRole("complementary");
  const row = (user) => panel.getByRole("listitem").filter({ hasText: user });
  const act = async (user, item, confirmation) => {
    await button(panel, `Actions for ${user}`).click();
    await choose(page, item);
    if (confirmation) {
      await button(page.getByRole("dialog"), confirmation).click();
    }
  };

  await his.getByText("Slow mode: wait 7 seconds between messages.").waitFor();
  await button(his, "Menu of the room").click();
  assert.deepEqual(await itemsOf(his), [
    "People",
    "Pinned messages",
    "Search in this room",
    "Copy the link",
    "Add to favourites",
    "Move to section",
    "Notifications",
    "Mute",
    "Leave the room",
  ]);
  await choose(his, "Mute");
  await his.getByRole("img", { name: "Muted" }).waitFor();

  await row("cy").getByText("Bot", { exact: true }).waitFor();
  await act("ann", "Make plain member", "Make plain member");
  await page.getByText("A room needs an owner.").waitFor();
  await act("bob", "Make moderator");
  await row("bob").getByText("Moderator").waitFor();
  await act("cy", "Delete all messages of cy", "Delete");
  await message(page, "This message was deleted.").waitFor();
  await act("cy", "Remove from the room", "Remove from the room");
  await page.getByText("2 members").waitFor();
  await panel.getByLabel("Invite by name").fill("dee");
  await button(panel, "Invite").click();
  await button(panel, "Withdraw the invitation of dee").waitFor();
  await act("bob", "Block bob");
  await page.getByText("bob is blocked").waitFor();
  await checkAppearance(page, "members-wide");
  await button(panel, "Withdraw the invitation of dee").click();
  await row("dee").waitFor({ state: "detached" });
  await page.getByRole("button", { name: /^Settings/ }).click();
  await button(page, "Blocked people").click();
  await button(page, "Unblock bob").waitFor();
  await checkAppearance(page, "blocked");
  await button(page, "Unblock bob").click();
  await page.getByText("You have blocked nobody.").waitFor();
  await page.keyboard.press("Escape");

  await button(page, "Menu of the room").click();
  await choose(page, "Room settings");
  await panel.getByLabel("Name").fill("Tea club");
  await panel.getByLabel("Who may write?").selectOption("Only owners and moderators");
  await panel.getByLabel("Who may join?").selectOption("Everybody");
  await panel.getByLabel("What can new members read?").selectOption("Only messages since they joined");
  await panel.getByLabel("Keep messages for").selectOption("30 days");
  await panel.getByLabel("Number of newest").fill("1000");
  // Saving keeps what somebody else has changed in the meantime.
  await (await bob.open("club")).update({ slow_ms: 9000 });
  await checkAppearance(page, "settings");
  await button(panel, "Save").click();
  await button(page.getByRole("dialog", { name: "Delete all messages beyond this limit" }), "Delete").click();
  await his.getByRole("heading", { name: "Tea club" }).waitFor();
  const { send, join, slow_ms, retention } = await ann.quorate.get("/v1/rooms/{room}", { path: { room: "club" } });
  assert.deepEqual(
    [send, join, slow_ms, retention],
    ["moderators", "open", 9000, { age_ms: 30 * DAY_MS, messages: 1000 }],
  );
  await eventually(() => room.summary.hide_history, "the history is hidden");
  await panel.getByLabel("What can new members read?").selectOption("All messages");
  await panel.getByText("the present members can read all earlier messages too").waitFor();
  await panel.getByLabel("Keep messages for").selectOption("No limit");
  await button(panel, "Save").click();
  await eventually(() => room.summary.retention && !room.summary.retention.age_ms, "only the count limits the room");
  assert.equal(room.summary.hide_history, undefined);

  await button(panel, "Delete the room").click();
  await button(page.getByRole("dialog"), "Delete the room").click();
  await his.getByText("There is no room club").waitFor();
});

test("messages are pinned, quoted, linked and answered with any emoji, and a long text is kept", LONG, async (t) => {
  const eve = await fixture.newUser(t, "eve");
  const room = await eve.create({ room: "archive", kind: "public" });
  const old = (_, index) => ({ text: `Note ${index + 1}.`, sender: "eve", sent_at: "2020-03-04T12:00:00Z" });
  const body = { messages: Array.from({ length: 400 }, old) };
  await fixture.cluster.root.post("/v1/rooms/{room}/messages/batch", { path: { room: "archive" }, body });
  await room.send({ text: "As I said, see example.org/tea.", reply_to: 60 });
  const permissions = ["clipboard-read", "clipboard-write"];
  const page = await fixture.open(t, eve, "#/room/archive", { ...NARROW_CHINESE, permissions });
  await loadNothingAhead(page);
  await page.locator(".qr-tools button").first().waitFor();
  const scripts = [];
  page.on(
    "request",
    (request) => request.resourceType() === "script" && scripts.push(request.url().replace(/^.*\/|-\w+\.js$/g, "")),
  );
  const field = page.getByRole("textbox");

  assert.equal(await message(page, "As I said").locator(".qr-text a").getAttribute("href"), "https://example.org/tea");
  await page.getByRole("link", { name: "回复 eve: Note 60." }).click();
  await hasFocus(message(page, "Note 60."));
  await page.locator(".qr-top-day", { hasText: "2020年3月4日" }).waitFor();
  await page.locator(".is-target header", { hasText: "2020年3月4日" }).waitFor();

  await openMenuOf(page, "Note 61.");
  await choose(page, "置顶");
  await message(page, "Note 61.").getByRole("link", { name: "已置顶" }).waitFor();
  await openMenuOf(page, "Note 62.");
  await choose(page, "引用");
  await hasFocus(field);
  await checkAppearance(page, "jump-pin-quote");

  const tooLong = "茶".repeat(21_846);
  await field.fill(tooLong);
  await page.getByRole("alert").getByText("请删去约 1 个字符").waitFor();
  await field.press("Enter");
  assert.equal(await field.inputValue(), tooLong);
  await checkAppearance(page, "too-long");
  await field.fill(`${tooLong.slice(1)}!`);
  await field.press("Enter");
  await page.locator(".is-sent", { hasText: "茶茶" }).getByRole("link", { name: "回复 eve: Note 62." }).waitFor();
  await room.redact(62);
  await page.getByRole("link", { name: "回复 eve: 此消息已删除。" }).waitFor();

  assert.deepEqual(
    scripts.splice(0),
    ["rich-text"],
    "the first key loads the converter for pastes, and nothing else loads",
  );
  await room.react(401, "👍");
  await message(page, "As I said").hover();
  await button(page, "添加表情回应").click();
  await hasFocus(page.getByRole("searchbox", { name: "搜索表情" }));
  await checkAppearance(page, "emoji");
  await page.keyboard.type("拇指向上\n");
  // The picker's emoji is the same reaction as the toolbar's, so choosing it takes that one back.
  await page.locator(".qr-reactions").waitFor({ state: "detached" });
  assert.ok(scripts.length > 0);

  await openMenuOf(page, "As I said");
  await choose(page, "复制链接");
  await page.getByText("已复制。").waitFor();
  const link = await page.evaluate(() => window.navigator.clipboard.readText());
  const other = await fixture.open(t, eve, new URL(link).hash);
  await hasFocus(message(other, "As I said"));
  await other.getByRole("textbox").fill("Good night");
  await other.keyboard.press("Home");
  await button(other, "Insert an emoji").click();
  await other.getByLabel("Skin tone").selectOption("✋🏿");
  await other.getByLabel("Find an emoji").fill("hand wav");
  await button(other, "waving hand").click();
  await other.keyboard.type(" ");
  assert.equal(await other.getByRole("textbox").inputValue(), "👋🏿 Good night");

  await room.pin(401);
  await button(page, "聊天室菜单").click();
  await choose(page, "置顶消息");
  await room.edit(61, "Note 61, corrected.");
  const pins = page.getByRole("complementary").getByRole("listitem");
  await pins.getByText("Note 61, corrected.").waitFor();
  await checkAppearance(page, "pins");
  await button(pins.filter({ hasText: "As I said" }), "取消置顶").click();
  await eventually(async () => (await pins.count()) === 1, "one pin is left");
  await pins.getByRole("link", { name: "在对话中查看" }).click();
  await hasFocus(message(page, "Note 61, corrected."));
});

test("a moderator reaches every member, ban and report of a large room", LONG, async (t) => {
  const { root } = fixture.cluster;
  const [fay, gus] = [await fixture.newUser(t, "fay"), await fixture.newUser(t, "gus")];
  const inParallel = async (entries, work) => {
    for (let start = 0; start < entries.length; start += 50) {
      await Promise.all(entries.slice(start, start + 50).map(work));
    }
  };
  const crowd = Array.from({ length: 520 }, (_, index) => `m${1000 + index}`);
  await inParallel(crowd, (user) => root.post("/v1/users", { body: { user } }));
  await root.patch("/v1/users/{user}", { path: { user: "m1519" }, body: { display_name: "Zoe Last" } });
  const hall = await fay.create({ room: "hall", kind: "group", members: ["gus", ...crowd] });
  const gate = await fay.create({ room: "hall-gate", kind: "group" });
  await inParallel(crowd, (user) => gate.ban(user));
  const messages = Array.from({ length: 102 }, () => ({ text: "Spam", sender: "m1518" }));
  const { seqs } = await root.post("/v1/rooms/{room}/messages/batch", { path: { room: "hall" }, body: { messages } });
  const reporter = await gus.open("hall");
  await inParallel(seqs, (seq) => reporter.report(seq, "spam"));
  await hall.setRole("m1517", "moderator");

  const page = await fixture.open(t, fay, "#/room/hall/people");
  const panel = page.getByRole("complementary");
  const rows = panel.getByRole("listitem");
  await rows.nth(1).getByText("m1517").waitFor();
  assert.equal(await rows.count(), 50);
  await checkAppearance(page, "many-people");
  await button(panel, "Show 50 more").click();
  await rows.nth(99).waitFor();
  await panel.getByLabel("Find a person").fill("zoe");
  await button(panel, "Actions for Zoe Last").click();
  await choose(page, "Remove from the room");
  await button(page.getByRole("dialog"), "Remove from the room").click();
  await page.getByText("521 members").waitFor();

  await button(page, "Menu of the room: 100+ reports").click();
  await page.getByRole("menuitem", { name: "Reports" }).click();
  await panel.getByText("These are the oldest reports.").waitFor();
  await button(panel, "Ban m1518").first().click();
  await button(page.getByRole("dialog"), "Ban").click();
  await panel.getByText("There are no open reports.").waitFor();

  await gate.send("This room is now the most active.");
  await page.locator(".sidebar .qr-room", { hasText: "hall-gate" }).click();
  await page.getByRole("heading", { name: "hall-gate" }).waitFor();
  await page.getByRole("link", { name: "People" }).click();
  await panel.getByLabel("Find a person").fill("m1519");
  await button(panel, "Unban Zoe Last").click();
  await panel.getByRole("region", { name: "Banned" }).waitFor({ state: "detached" });

  await page.getByLabel("Find rooms and people").fill("hall");
  const found = page.getByRole("region", { name: "Your rooms" }).locator(".qr-title");
  await found.first().waitFor();
  assert.deepEqual(await found.allTextContents(), ["hall", "hall-gate"]);
});

test("a message that a Matrix client has encrypted says so, in the room and among what is unread", async (t) => {
  const [ida, jo] = [await fixture.newUser(t, "ida"), await fixture.newUser(t, "jo")];
  const room = await jo.create({ room: "sealed", kind: "public", members: ["ida"] });
  await room.send({ text: "", kind: "m.room.encrypted" });
  const page = await fixture.open(t, ida, "#/unread");
  await page.locator(".qr-unread").getByText("This message is encrypted.").waitFor();
  await page.locator(".qr-unread").getByRole("link", { name: "sealed", exact: true }).click();
  await message(page, "This message is encrypted.").waitFor();
});
