// Forwards and reminders.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { build } from "esbuild";
import { LONG, eventually, until } from "../../../sdk/typescript/test/until.js";
import { PHONE, checkAppearance, useFixture } from "../fixture.js";

const button = (page, name) => page.getByRole("button", { name, exact: true });

const holds = (field, text) => eventually(async () => (await field.inputValue()) === text, `the field has "${text}"`);

async function choose(page, text, name) {
  const message = page.locator(".qr-message", { hasText: text });
  await message.hover();
  await message.getByRole("button", { name: /^More/ }).click();
  await page.getByRole("menuitem", { name }).click();
}

async function checkBothSizes(page, name) {
  const size = page.viewportSize();
  await checkAppearance(page, name);
  await page.setViewportSize(PHONE.viewport);
  await checkAppearance(page, `phone-${name}`);
  await page.setViewportSize(size);
}

async function importOfReact(path) {
  const entryPoints = [new URL(`../../../sdk/react/src/${path}`, import.meta.url).pathname];
  const { outputFiles } = await build({ entryPoints, format: "esm", write: false });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`);
}

test("the last line of a forward is hidden in its text and in its HTML", async () => {
  const { withoutLastLine } = await importOfReact("forwards/mark.ts");
  const forward = { text: "**Look**\n\n[Forwarded message]", html: "<b>Look</b><p>[Forwarded message]</p>" };
  assert.deepEqual(withoutLastLine(forward), { text: "**Look**", html: "<b>Look</b>" });
});

test("/remind understands what people type in Slack, and says what it does not", async () => {
  const { parseReminder } = await importOfReact("reminders/parse.ts");
  // A Wednesday.
  const now = new Date("2027-01-13T10:00");
  for (const [typed, expected, text = "call Ben"] of [
    ["me to call Ben in 20 minutes", "2027-01-13T10:20"],
    ["me in an hour to call Ben", "2027-01-13T11:00"],
    ["me in half an hour call Ben", "2027-01-13T10:30"],
    ["me to call Ben in 1h30m", "2027-01-13T11:30"],
    ["me to call Ben in two hours and 5 mins.", "2027-01-13T12:05"],
    ["me to call Ben in 2 days at 4pm", "2027-01-15T16:00"],
    ['@me "call Ben" at 3', "2027-01-13T15:00"],
    ["me to call Ben at 8", "2027-01-13T20:00"],
    ["me to call Ben at 9:30 AM", "2027-01-14T09:30"],
    ["me to call Ben at noon", "2027-01-13T12:00"],
    ["me to call Ben tonight at 8", "2027-01-13T20:00"],
    ["call Ben tomorrow", "2027-01-14T09:00"],
    ["me tomorrow afternoon to call Ben", "2027-01-14T15:00"],
    ["me to call Ben at 3pm tomorrow", "2027-01-14T15:00"],
    ["me tomorrow to call Ben at 3pm", "2027-01-14T15:00"],
    ["me on Fri at 14:30 to call Ben", "2027-01-15T14:30"],
    ["me to call Ben Wednesday", "2027-01-20T09:00"],
    ["me to call Ben next week", "2027-01-18T09:00"],
    ["me to call Ben on March 3rd", "2027-03-03T09:00"],
    ["me to call Ben on 2 January at 12am", "2028-01-02T00:00"],
    ["me to call Ben 2027-02-01 06:15", "2027-02-01T06:15"],
    ["me about room 12 tomorrow", "2027-01-14T09:00", "room 12"],
    ["me 给小本打电话 in 1 week", "2027-01-20T10:00", "给小本打电话"],
    ["me to call Ben", "time"],
    ["me to call Ben on February 30", "time", "call Ben on February 30"],
    ["me to call Ben at 25:00", "time", "call Ben at 25:00"],
    ["me to call Ben on 13/1 at 3pm", "time", "call Ben on 13/1 at 3pm"],
    ["me to get some sun", "time", "get some sun"],
    ["me to call Ben today at 8am", "past"],
    ["me to call Ben in 99999999999999999999 days", "past"],
    ["me in 5 minutes", "text", ""],
    ["me to stretch every day at 9", "repeated", "stretch every day at 9"],
    ["@ben to call me tomorrow", "others", "@ben to call me tomorrow"],
  ]) {
    const understood = parseReminder(typed, now);
    const wanted = expected.includes("T") ? { at: new Date(expected), text } : { problem: expected, text };
    assert.deepEqual(understood, wanted, typed);
  }
});

describe("forwards and reminders", LONG, () => {
  const fixture = useFixture();

  test("a person gets a forward with its picture and without its room, until it is redacted", async (t) => {
    const [ada, ben] = [await fixture.newUser(t, "ada"), await fixture.newUser(t, "ben")];
    const room = await ada.create({ room: "board", kind: "group" });
    const page = await fixture.open(t, ada, "#/room/board");
    const file = await ada.files.upload(new Blob([await page.screenshot()]), { name: "plan.png" });
    await room.send({ text: "The **plan** for May", attributes: { format: "markdown" }, files: [file] });
    await choose(page, "for May", "Forward…");
    await button(page, "Forward").click();
    await page.getByText("Choose a room or a person.").waitFor();
    await page.getByLabel("To a room or a person").fill("be");
    await page.getByRole("radio", { name: "ben" }).waitFor();
    await page.keyboard.press("Enter");
    await page.getByLabel("Comment").fill("What do you think?");
    await checkBothSizes(page, "forward-dialog");
    await button(page, "Forward").click();
    await page.getByText(/Forwarded to .?ben/u).waitFor();

    const theirs = await fixture.open(t, ben, `#/room/${(await ben.direct("ada")).name}`);
    const forward = theirs.locator(".qr-message", { hasText: "What do you think?" });
    await forward.locator(".qr-forwarded strong").getByText("plan").waitFor();
    await forward.locator(".qr-picture img").evaluate((image) => image.decode());
    assert.doesNotMatch(await forward.textContent(), /board|Show in|\[Forwarded/u);
    await checkBothSizes(theirs, "forward");
    await room.redact(1);
    await forward.getByText("This message is no longer available.").waitFor();
    assert.equal(await forward.locator("blockquote").count(), 0);
  });

  test("a comment that notifies a large room is confirmed, and an edit keeps the last line", async (t) => {
    const dee = await fixture.newUser(t, "dee");
    const members = ["m1", "m2", "m3", "m4", "m5"];
    await Promise.all(members.map((name) => fixture.newUser(t, name)));
    const room = await dee.create({ room: "crowd", kind: "group", members });
    await room.send("The office is closed");
    const page = await fixture.open(t, dee, "#/room/crowd");
    await choose(page, "is closed", "Forward…");
    await page.getByRole("radio", { name: "crowd" }).check();
    await page.getByLabel("Comment").fill("@channel look");
    await button(page, "Forward").click();
    await page.getByRole("dialog").getByText("Notify 5 people?").waitFor();
    await page.getByLabel("Comment").fill("@channel read this");
    await button(page, "Forward").click();
    await button(page, "Notify everyone").click();
    await until(dee, () => room.summary.last_message.text.includes("read this"));
    assert.deepEqual([room.summary.last_seq, room.summary.last_message.mentions], [2, "room"]);

    await page.locator(".qr-forwarded").waitFor();
    await page.getByRole("dialog").waitFor({ state: "detached" });
    await page.locator(".qr-composer textarea").press("ArrowUp");
    await page.getByLabel("Edit the message").fill("Never mind");
    await page.keyboard.press("Enter");
    await until(dee, () => room.summary.last_message.text.startsWith("Never mind"));
    assert.equal(room.summary.last_message.text, "Never mind\n\n[Forwarded message]");
  });

  test("a reminder shows its message with names when it is set, changed and due", async (t) => {
    const [fay, gil] = [await fixture.newUser(t, "fay"), await fixture.newUser(t, "gil")];
    await gil.quorate.patch("/v1/users/{user}", { path: { user: "gil" }, body: { display_name: "Gil Roy" } });
    const room = await gil.create({ room: "yard", kind: "group", members: ["fay"] });
    await room.send({ text: "Ask @gil or @nobody", mentions: ["gil"] });
    await room.send("Today");
    const page = await fixture.open(t, fay, "#/room/yard", { locale: "en-US" });
    const time = await page.locator(".qr-message > article > time").boundingBox();
    assert.ok(time.height < 20, "the time of a further message has one line");
    const dialog = page.getByRole("dialog");
    const quoted = () => dialog.locator(".qr-quote", { hasText: /Gil Roy.*Ask @Gil Roy/u }).waitFor();
    await choose(page, "Ask", "Remind me…");
    await quoted();
    await page.getByRole("button", { name: "In 20 minutes" }).click();
    await dialog.waitFor({ state: "detached" });
    const [before] = await fay.reminders();

    await page.locator(".qr-composer textarea").fill("/remind list");
    await page.locator(".qr-composer textarea").press("Enter");
    await dialog.locator(".qr-card").waitFor();
    await checkAppearance(page, "reminders-dialog");
    await button(dialog, "Change").click();
    await quoted();
    await page.getByRole("button", { name: "In 3 hours" }).click();
    await dialog.waitFor({ state: "detached" });
    const [after, ...others] = await fay.reminders();
    assert.deepEqual([after.name, after.about, others], [before.name, before.about, []]);
    assert.ok(Date.parse(after.remind_at) - Date.parse(before.remind_at) > 2 * 3_600_000);

    const notes = await fay.notes();
    await fay.schedule(notes.name, { text: after.text, client_id: after.name });
    await page.getByText("Reminder: Gil Roy: Ask @Gil Roy or @nobody").waitFor();
    await page.goto(`${fixture.proxy.url}/#/room/${notes.name}`);
    await page.locator(".qr-forwarded mark", { hasText: "@Gil Roy" }).waitFor();
    assert.equal(await page.locator(".qr-forwarded mark").count(), 1);
    assert.equal(notes.summary.last_message.mentions, undefined);
  });

  test("a /remind that fails comes back after what was typed since", async (t) => {
    const eli = await fixture.newUser(t, "eli");
    await eli.create({ room: "porch", kind: "group" });
    const page = await fixture.open(t, eli, "#/room/porch");
    const field = page.locator(".qr-composer textarea");
    await page.route("**/v1/me/reminders/*", async (route) => {
      await field.fill("Hello");
      await route.fulfill({ status: 403, json: { code: "forbidden", status: 403, retryable: false, detail: "no" } });
    });
    await field.fill("/remind me to call Ben tomorrow");
    await field.press("Enter");
    await holds(field, "Hello\n/remind me to call Ben tomorrow");
    await page.reload();
    await holds(field, "Hello\n/remind me to call Ben tomorrow");
  });

  test("reminders are set from a menu and by /remind, are listed, and lead to their message", async (t) => {
    const cy = await fixture.newUser(t, "cy");
    const room = await cy.create({ room: "hall", kind: "group" });
    await room.send("Order the tea");
    const page = await fixture.open(t, cy, "#/room/hall");
    await choose(page, "Order the tea", "Remind me…");
    await page.getByRole("dialog", { name: "Remind me" }).waitFor();
    await checkBothSizes(page, "remind-dialog");
    await page.getByRole("button", { name: "In 20 minutes" }).click();
    await page.getByText("You will be reminded on").waitFor();

    const field = page.locator(".qr-composer textarea");
    await field.fill("/remind me to call Ben some day");
    await field.press("Enter");
    await page.getByText("The time was not understood").waitFor();
    assert.equal(await page.getByLabel("Remind me of").inputValue(), "call Ben some day");
    await button(page, "Cancel").click();
    await holds(field, "/remind me to call Ben some day");
    await field.fill("/remind me to call Ben tomorrow at 3pm");
    await field.press("Enter");
    await page.getByRole("link", { name: "Reminders (2)" }).click();
    await page.locator(".qr-cards").getByText("Order the tea").waitFor();
    await checkBothSizes(page, "reminders");
    await page.locator(".qr-cards li", { hasText: "call Ben" }).getByRole("button", { name: "Cancel" }).click();
    await page.getByRole("link", { name: "Reminders (1)" }).waitFor();
    assert.equal(room.summary.last_seq, 1);

    const [{ name }] = await cy.reminders();
    const notes = await cy.notes();
    await cy.schedule(notes.name, { text: "Now", client_id: name });
    await page.getByText("No reminders.").waitFor();
    await page.goto(`${fixture.proxy.url}/#/room/${notes.name}`);
    const link = page.getByRole("link", { name: /Show in .?hall/u });
    await link.waitFor();
    await checkAppearance(page, "reminder");
    await link.click();
    await page.locator(".is-target", { hasText: "Order the tea" }).waitFor();
  });
});
