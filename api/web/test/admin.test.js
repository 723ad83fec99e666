import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { checkAccessibility } from "./browser.js";
import { PHONE, checkAppearance, useFixture } from "./fixture.js";

const fixture = useFixture({ settings: ["--backup-key-file", "key"], files: { key: "1".repeat(64) } });

async function openAsAdmin(t, user, section, options) {
  const chat = await fixture.newUser(t, user);
  await fixture.cluster.root.patch("/v1/users/{user}", { path: { user }, body: { role: "admin" } });
  return fixture.open(t, chat, `#/admin/${section}`, options);
}

/** Moves to a button or link with Tab alone, and presses Enter. */
async function press(page, name, role = "button") {
  const dialog = page.getByRole("dialog");
  const target = ((await dialog.count()) > 0 ? dialog : page).getByRole(role, {
    name,
    exact: typeof name === "string",
  });
  for (let tabs = 0; !(await target.evaluate((one) => one === document.activeElement)); tabs += 1) {
    assert.ok(tabs < 100, `Tab does not reach ${name}`);
    await page.keyboard.press("Tab");
  }
  await page.keyboard.press("Enter");
}

/** Submits the open dialog, and waits until its action has succeeded. */
async function confirm(page, name) {
  await press(page, name);
  await page.getByRole("dialog").waitFor({ state: "detached" });
}

test("the setup link makes an admin once, despite a lost answer and a taken name", async (t) => {
  const { cluster, proxy } = fixture;
  // With a public domain, the page knows only its own origin.
  proxy.at(cluster.urls[0], []);
  t.after(() => proxy.at(cluster.urls[0], cluster.urls));
  const path = { user: "first" };
  await cluster.root.post("/v1/users", { body: path });
  await cluster.root.patch("/v1/users/{user}", { path, body: { role: "admin" } });
  const { token } = await cluster.root.post("/v1/users/{user}/password-reset", { path });
  const page = await fixture.open(t, await fixture.newUser(t, "taken"), "");
  const openLink = async () => {
    await page.goto(`${proxy.url}/#setup=first:${token}`);
    await page.getByRole("button", { name: "Sign out and continue" }).click();
    await page.getByLabel("Password", { exact: true }).fill("correct horse");
    await page.getByRole("radio", { name: /^People who trust/ }).check();
  };
  const submit = async (user, expected) => {
    await page.getByLabel("User name").fill(user);
    await page.keyboard.press("Enter");
    await page.getByText(expected).waitFor();
  };

  await openLink();
  await page.route("**/password", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await submit("taken", "Somebody has this name");
  assert.equal(page.url(), `${proxy.url}/#/`);
  await checkAccessibility(page);
  await submit("zoe", "You are in no room yet");
  const { user, role } = await cluster.root.get("/v1/users/{user}", { path });
  assert.deepEqual([user, role], ["zoe", "admin"]);
  assert.equal((await cluster.root.admin.policy()).rev, 0);

  await openLink();
  await submit("again", "This link no longer works");
});

test("an admin finds, suspends, promotes and erases people by keyboard, but not their own account", LONG, async (t) => {
  const { root } = fixture.cluster;
  const mallory = await fixture.newUser(t, "mallory");
  await root.post("/v1/rooms", { body: { room: "lobby", kind: "public" } });
  await (await mallory.join("lobby")).send("Cheap watches");
  const page = await openAsAdmin(t, "ada", "people");
  const choose = async (user) => {
    await page.getByLabel("Find people by name").fill(user);
    await eventually(
      async () => (await page.locator(".accounts li").allInnerTexts()).join().match(/@.*/g)?.join() === `@${user}`,
      user,
    );
    await press(page, new RegExp(`@${user}`));
    await page.getByRole("dialog").waitFor();
  };

  await choose("ada");
  assert.equal(await page.getByRole("dialog").getByRole("button").count(), 1, "it can only be closed");
  await page.keyboard.press("Escape");

  await choose("mallory");
  await press(page, "Suspend");
  await page.getByLabel("Reason").fill("<b>Spam</b>");
  await page.getByLabel("Duration").selectOption(String(168 * 3_600_000));
  await confirm(page, "Suspend");
  const [{ reason, at, until: end }] = (await root.get("/v1/suspensions")).suspensions;
  assert.deepEqual([reason, Math.round((Date.parse(end) - Date.parse(at)) / 3_600_000)], ["<b>Spam</b>", 168]);
  await page.getByLabel("Find people by name").fill("");
  await page.getByRole("button", { name: "@ada" }).waitFor();
  await page.getByText("<b>Spam</b>").waitFor();
  await checkAppearance(page, "admin-people");
  await press(page, "Lift the suspension of mallory");
  await page.getByText("<b>Spam</b>").waitFor({ state: "detached" });
  assert.ok(await page.locator("#admin-section").evaluate((one) => one.contains(document.activeElement)));
  assert.deepEqual((await root.get("/v1/suspensions")).suspensions, []);

  await choose("mallory");
  await press(page, "Change the role");
  await page.getByRole("radio", { name: /^Service/ }).press("Space");
  await page.getByRole("checkbox", { name: /^Bot/ }).press("Space");
  await page.getByRole("checkbox", { name: /^Guest/ }).press("Space");
  await press(page, "Save");
  await page.getByText("A guest can only have the role User.").waitFor();
  await page.getByRole("checkbox", { name: /^Guest/ }).press("Space");
  await confirm(page, "Save");
  const { role, bot } = await root.get("/v1/users/{user}", { path: { user: "mallory" } });
  assert.deepEqual([role, bot], ["service", true]);

  await choose("mallory");
  await press(page, "Erase");
  await page.getByLabel("To confirm").fill("mallor");
  assert.equal(await page.locator("dialog form").evaluate((form) => form.checkValidity()), false);
  await page.getByLabel("To confirm").fill("mallory");
  await confirm(page, "Erase");
  await page.getByText(/^Account \d+ is erased/).waitFor();
  await page.getByText("Messages: 1").waitFor();
  await page.getByText("Nothing found.").waitFor();
});

test("on a phone: a report leads to a removal, a ban and a suspension, and is closed", LONG, async (t) => {
  const { root } = fixture.cluster;
  const [eve, bo] = [await fixture.newUser(t, "eve"), await fixture.newUser(t, "bo")];
  const room = await bo.join("market", { create: true });
  const theirs = await eve.join("market");
  const { seq } = await theirs.send({
    text: `<img src=x> https://example.org/${"long".repeat(30)}`,
    buttons: [{ id: "buy", label: "购买" }],
  });
  await room.report(seq, "广告");
  await theirs.edit(seq, "早上好");
  await eve.quorate.patch("/v1/users/{user}", { path: { user: "eve" }, body: { user: "eva" } });

  const page = await openAsAdmin(t, "mei", "reports", PHONE);
  await page.getByText("eva 发送的内容").waitFor();
  assert.deepEqual(
    (await page.locator("blockquote").allInnerTexts()).map((text) => text.slice(0, 11)),
    ["<img src=x>", "早上好\n[购买]"],
  );
  await checkAppearance(page, "phone-admin-reports");
  await press(page, "删除消息");
  await confirm(page, "删除");
  await page.getByText("早上好").waitFor({ state: "detached" });
  await page.getByText(/<img src=x>.*\[购买\]/s).waitFor();
  for (const action of ["封禁", "停用"]) {
    await press(page, action);
    await page.getByLabel("原因").fill("广告");
    await confirm(page, action);
  }
  const { bans } = await root.get("/v1/rooms/{room}/bans", { path: { room: "market" } });
  const { suspensions } = await root.get("/v1/suspensions");
  assert.deepEqual(
    [...bans, ...suspensions].map(({ user, reason, until }) => [user, reason, until]),
    Array(2).fill(["eva", "广告", undefined]),
  );
  await press(page, "关闭举报");
  await page.getByText("没有待处理的举报").waitFor();

  await press(page, "用户", "link");
  await page.getByRole("button", { name: "@bo" }).waitFor();
  await checkAppearance(page, "phone-admin-people");
  await page.getByRole("button", { name: "@bo" }).tap();
  await press(page, "更改角色");
  await checkAppearance(page, "phone-admin-role");
  await page.keyboard.press("Escape");
  for (const [section, name, text] of [
    ["策略", "policy", "每分钟消息数"],
    ["集群", "cluster", "已用磁盘"],
    ["诊断", "health", /没有发现问题|发现 \d+ 个问题/],
  ]) {
    await page.getByRole("link", { name: section, exact: true }).tap();
    await page.getByText(text).waitFor();
    await checkAppearance(page, `phone-admin-${name}`);
  }
});

test("the policy form changes only what was edited, and does not lock the admin out", LONG, async (t) => {
  const { admin } = fixture.cluster.root;
  t.after(() => admin.updatePolicy({ preset: "team" }));
  const page = await openAsAdmin(t, "ida", "policy");
  const field = (setting, label) => page.getByRole("group", { name: setting }).getByLabel(label);
  await press(page, "Use the preset Community");
  await confirm(page, "Use");
  await eventually(
    async () => (await field("Messages a minute", "Users").inputValue()) === "120",
    "the preset is shown",
  );

  const { rev, ...before } = await admin.updatePolicy({ guests: { locks: true } });
  await field("Messages a minute", "Users").fill("");
  await field("Megabytes a day", "Guests").fill("1.5");
  await field("Find people", "Users").selectOption("Everybody");
  await field("Use public rooms", "Users").press("Space");
  await field("Admins need a second factor", "On").press("Space");
  await press(page, "Save");
  await page.getByText("you would lose your own rights").waitFor();
  assert.equal((await admin.policy()).rev, rev);
  await page.setViewportSize(PHONE.viewport);
  await checkAppearance(page, "admin-policy");

  await field("Admins need a second factor", "On").press("Space");
  await press(page, "Save");
  await eventually(async () => (await admin.policy()).rev !== rev, "the policy is saved");
  const users = { ...before.users, find_users: "all", public_rooms: false };
  delete users.messages_per_minute;
  const guests = { ...before.guests, bytes_per_day: 1_500_000 };
  assert.deepEqual({ ...(await admin.policy()), rev }, { ...before, rev, users, guests });
});

test(
  "an admin brings a room back, also under another name, and a member's open page shows it again",
  LONG,
  async (t) => {
    const { root } = fixture.cluster;
    const kim = await fixture.newUser(t, "kim");
    await (await kim.create({ room: "plans", kind: "group", title: "<b>Plans</b>" })).send("Meet at noon");
    const member = await fixture.open(t, kim, "#/room/plans");
    const message = member.getByRole("main").getByText("Meet at noon");
    const remove = async () => {
      await message.waitFor();
      await root.delete("/v1/rooms/{room}", { path: { room: "plans" } });
      await message.waitFor({ state: "detached" });
    };
    await remove();
    const page = await openAsAdmin(t, "una", "deleted");
    await page.getByRole("main").getByText("<b>Plans</b>").waitFor();
    await checkAccessibility(page);
    await press(page, "Bring back plans");

    await remove();
    await root.post("/v1/rooms", { body: { room: "plans", kind: "group" } });
    await press(page, "Change the time");
    await page.getByLabel("Time to undo").selectOption("1 hour");
    await confirm(page, "Save");
    await page.getByText("brought back for 1 hour").waitFor();
    await press(page, "Bring back plans");
    await page.getByLabel("Another name").fill("old-plans");
    await confirm(page, "Bring back");
    await page.getByText("There is nothing to bring back.").waitFor();
    await member.locator('a[href="#/room/old-plans"]').click();
    await message.waitFor();
  },
);

test("the cluster view says what the backups can restore, and warns if they do not work", LONG, async (t) => {
  const { root, directory } = fixture.cluster;
  const page = await openAsAdmin(t, "bea", "cluster");
  const backups = page.getByRole("region", { name: "Backups" });
  const says = async (text, heading = "Backups Warning") => {
    await backups.getByRole("status").getByText(text).waitFor();
    assert.equal((await backups.getByRole("heading").innerText()).trim(), heading);
  };
  const facts = async () => (await backups.locator("dd").allInnerTexts()).join("|");
  await says("quorate backup schedule PLACE");

  const place = join(directory, "<b>it's");
  await root.put("/v1/cluster/backups", { body: { place, every_ms: 6 * 3_600_000, keep_ms: 90 * 86_400_000 } });
  t.after(() => root.delete("/v1/cluster/backups"));
  await eventually(async () => /\d$/.test(await facts()), "the proof is shown");
  await says("The backups are up to date.", "Backups");
  assert.match(await facts(), /^\d+ seconds? ago \(.+\)\|.+<b>it's\|6 hours\|90 days\|.+:\d\d\|.+:\d\d$/);

  // A node needs minutes, a fault or a restore to give the next answers, so they are made from its own.
  const { schedule } = await root.admin.backups();
  const answer = (response) => page.route("**/v1/cluster/backups", (route) => route.fulfill(response));
  const change = (fields) => answer({ json: { schedule: { ...schedule, ...fields } } });
  await change({ problems: [{ node: 1, step: "proof", detail: "<b>no space</b>" }] });
  await says("A part of the backups is failing.");
  await backups.getByText("Node 1 fails at the trial restore: <b>no space</b>").waitFor();
  await checkAccessibility(page);
  await change({ restorable_age_ms: 301_000 });
  await says("more than 5 minutes behind");
  assert.match(await facts(), /^5 minutes ago/);
  await change({ restorable_until: undefined, restorable_age_ms: undefined });
  await says("Nothing is known to be restorable.");
  await change({ paused: true });
  await says(`quorate backup schedule '${directory}/<b>it'\\''s' --every 6h --keep 90d`);

  // Older nodes answer as this one does to an unknown route.
  await answer({ response: await page.request.get(`${fixture.proxy.url}/v1/cluster/unknown`) });
  await backups.waitFor({ state: "detached" });
  assert.equal(await page.locator(".cluster > .qr-problem").textContent(), "");
  await page.getByText("Disk used").waitFor();
});

test("others neither see nor load administration", async (t) => {
  const page = await fixture.open(t, await fixture.newUser(t, "joe"), "#/admin/people");
  await page.getByText("This is only for admins.").waitFor();
  assert.equal(await page.getByRole("link", { name: "Administration" }).count(), 0);
  const urls = await page.evaluate(() => window.performance.getEntriesByType("resource").map(({ name }) => name));
  const scripts = urls.filter((url) => url.endsWith(".js"));
  for (const url of scripts) {
    assert.ok(!(await (await fetch(url)).text()).includes("Lift the suspension"), url);
  }
});

test("reports from a Matrix client lead to a suspension and to the deletion of a room", LONG, async (t) => {
  const { root, urls } = fixture.cluster;
  const seller = await fixture.newUser(t, "seller");
  await seller.join("watches", { create: true });
  const title = `<b>Cheap</b> ${"watches".repeat(12)}`;
  const { id } = await root.patch("/v1/rooms/{room}", { path: { room: "watches" }, body: { title } });
  await fixture.newUser(t, "rita");
  const { token } = await root.post("/v1/users/{user}/sessions", { path: { user: "rita" }, body: {} });
  await root.post("/v1/matrix", { body: { server_name: "localhost" } });
  const report = (path, reason) =>
    fetch(`${urls[0]}/_matrix/client/v3/${path}/report`, {
      method: "POST",
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify({ reason }),
    });
  await eventually(async () => (await fetch(`${urls[0]}/_matrix/client/v3/login`)).ok, "Matrix is on");
  assert.ok((await report("users/@seller:localhost", "")).ok);
  assert.ok((await report(`rooms/!${id}:localhost`, "Only advertising")).ok);

  const page = await openAsAdmin(t, "iris", "reports", { ...PHONE, locale: "en" });
  await page.getByText(`${title} (watches)`).waitFor();
  assert.deepEqual(await page.locator(".admin-report h2").allInnerTexts(), ["No reason given", "Only advertising"]);
  await checkAppearance(page, "phone-admin-subject-reports");
  await press(page, "Suspend");
  await page.getByLabel("Reason").fill("Advertising");
  await confirm(page, "Suspend");
  assert.ok((await root.get("/v1/suspensions")).suspensions.some(({ user }) => user === "seller"));
  await press(page, "Delete the room");
  await confirm(page, "Delete the room");
  await page.getByText("Deleted since").waitFor();
  for (const reason of ["No reason given", "Only advertising"]) {
    const card = page.locator(".admin-report", { hasText: reason });
    await card.getByRole("button", { name: "Close the report" }).click();
    await card.waitFor({ state: "detached" });
  }
});
