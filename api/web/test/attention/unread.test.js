// The view "Unread" and the key for the next unread room lead to what waits.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { checkAppearance, useFixture } from "../fixture.js";
import { DESKTOP, each } from "./company.js";

describe("what is unread", LONG, () => {
  const fixture = useFixture();

  test("the view shows mentions first, and forwards and reminders with their originals", async (t) => {
    const [ann, bob] = [await fixture.newUser(t, "ann"), await fixture.newUser(t, "bob")];
    const room = await bob.create({ room: "busy", kind: "public", members: ["ann"] });
    const first = await room.send("The plan");
    await bob.forward({ room: "busy", seq: first.seq }, "busy");
    await room.send({ text: "@ann early", mentions: ["ann"] });
    await each(35, () => room.send("Chatter"));
    await room.send({ text: "@ann late", mentions: ["ann"] });
    await room.send({ text: "@ann in a thread", mentions: ["ann"], thread: first.seq });
    const page = await fixture.open(t, ann, "#/unread", DESKTOP);
    const texts = page.locator(".qr-unread .qr-text");
    const expected = "@ann early,@ann late,@ann in a thread,The plan,The plan,Chatter,Chatter";
    await eventually(async () => (await texts.allTextContents()).join() === expected, expected);
    await page.getByRole("link", { name: "33 more unread" }).waitFor();

    await ann.remind(new Date(Date.now() + 2000), { about: { room: "busy", seq: first.seq } });
    const reminder = page.locator(".qr-card", { hasText: "Reminder about a message" });
    await reminder.locator(".qr-forwarded").getByText("The plan").waitFor();
    await checkAppearance(page, "unread-mentions");
    await page.locator(".qr-card:has-text('in a thread') + a").click();
    await page.locator("aside .is-target", { hasText: "in a thread" }).waitFor();
  });

  test("the key opens a thread at its first unread reply", async (t) => {
    const [cy, dan] = [await fixture.newUser(t, "cy"), await fixture.newUser(t, "dan")];
    const { seq: thread } = await (await cy.create({ room: "calm", kind: "public", members: ["dan"] })).send("Who?");
    const room = await dan.open("calm");
    await room.send({ text: "I do", thread });
    await room.send({ text: "Tomorrow", thread });
    const page = await fixture.open(t, cy, "#/unread", DESKTOP);
    await page.getByRole("link", { name: "2 unread replies", exact: true }).waitFor();
    await page.keyboard.press("Alt+Shift+ArrowDown");
    await page.locator("aside .is-first-new", { hasText: "I do" }).waitFor();
    assert.equal(await page.locator("aside textarea:focus").count(), 1);
    await page.goBack();
    await page.getByText("You have read everything.").waitFor();
  });

  test("the view shows a keyword first, until it is deleted", async (t) => {
    const [eli, fay] = [await fixture.newUser(t, "eli"), await fixture.newUser(t, "fay")];
    await eli.notifications.updatePreferences({ keywords: ["outage"] });
    const room = await fay.create({ room: "ops", kind: "public", members: ["eli"] });
    await each(35, () => room.send("Chatter"));
    const page = await fixture.open(t, eli, "#/unread", DESKTOP);
    await page.getByRole("link", { name: "30 more unread" }).waitFor();
    const { seq } = await room.send("An outage");
    await room.send({ text: "@eli look", mentions: ["eli"] });
    const texts = page.locator(".qr-unread .qr-text");
    const shows = (first) =>
      eventually(async () => (await texts.allTextContents()).join() === first + ",Chatter".repeat(5), first);
    await shows("An outage,@eli look");
    await page.getByRole("link", { name: "30 more unread" }).waitFor();
    await room.redact(seq);
    await shows("@eli look");
  });

  test("reading a room does not load the mentions of the others again", async (t) => {
    const [gus, hal] = [await fixture.newUser(t, "gus"), await fixture.newUser(t, "hal")];
    const rooms = {};
    for (const room of ["one", "two", "three"]) {
      rooms[room] = await hal.create({ room, kind: "public", members: ["gus"] });
      await rooms[room].send({ text: `In ${room}`, mentions: room === "three" ? [] : ["gus"] });
    }
    const page = await fixture.open(t, gus, "#/unread", DESKTOP);
    const links = page.locator(".qr-unread .qr-card + a", { hasText: /^Show/ });
    await eventually(async () => (await links.count()) === 2, "both mentions are shown");
    let loads = 0;
    page.on("request", (request) => (loads += Number(request.url().includes("/v1/me/mentions"))));
    for (const room of ["three", "two"]) {
      await page.getByRole("button", { name: `Mark as read: ${room}` }).click();
      await page.getByText(`In ${room}`).waitFor({ state: "detached" });
    }
    await rooms.two.send({ text: "Again", mentions: ["gus"] });
    await page.locator(".qr-card:has-text('Again') + a").waitFor();
    assert.deepEqual([loads, await links.count()], [1, 2]);
  });
});
