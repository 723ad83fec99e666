// The buttons of a message.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { PHONE, checkAppearance, useFixture } from "../fixture.js";

const options = [
  { id: "test", label: "Test" },
  { id: "live", label: "Production" },
];
const BUTTONS = [
  { id: "yes", label: "Approve", style: "primary" },
  { id: "later", label: "<b>Ask</b> me **later**" },
  { id: "no", label: "Discard the build", style: "danger" },
  { id: "to", label: "Deploy to", options },
];

describe("buttons", LONG, () => {
  const fixture = useFixture();

  test("a person presses, chooses, and learns what became of it", async (t) => {
    const [bot, ben] = [await fixture.newUser(t, "deployer"), await fixture.newUser(t, "ben")];
    const room = await bot.create({ room: "ops", kind: "group", members: ["ben"] });
    const presses = [];
    bot.on("press", ({ user, button, option = "" }) => presses.push(`${user} ${button} ${option}`.trim()));
    await room.send({ text: "Deploy version 7?", buttons: BUTTONS });
    const page = await fixture.open(t, ben, "#/room/ops");
    const message = page.locator(".qr-message", { hasText: "version 7" });
    const button = (name) => message.getByRole("button", { name, exact: true });
    const says = (role, text) => message.getByRole(role).getByText(text).waitFor();

    await button("<b>Ask</b> me **later**").dblclick({ delay: 100 });
    await says("status", "“<b>Ask</b> me **later**” was sent.");
    await button("Send the choice for Deploy to").click();
    await says("alert", "Choose an option first.");
    await message.getByRole("combobox", { name: "Deploy to" }).selectOption("Production");
    await button("Send the choice for Deploy to").click();
    await says("status", "“Production” was sent.");
    await message.locator("bdi", { hasText: "Deploy to" }).waitFor();
    await eventually(() => presses.length >= 2);
    assert.deepEqual(presses, ["ben later", "ben to live"]);
    const size = page.viewportSize();
    await checkAppearance(page, "buttons");
    await page.setViewportSize(PHONE.viewport);
    await checkAppearance(page, "phone-buttons");
    await page.setViewportSize(size);

    // The author changes the question while the press is on its way.
    await page.route("**/presses", async (route) => {
      await says("status", "Sending “Approve”…");
      await room.edit(1, "Deploy version 7, and drop the database?");
      await route.continue();
    });
    await button("Approve").press("Enter");
    await says("alert", "“Approve” was not sent. The message has just changed. Read it again.");
    await room.edit(1, { buttons: BUTTONS.slice(2) });
    await button("Approve").waitFor({ state: "detached" });
    assert.ok(await message.evaluate((row) => row === document.activeElement));
    await checkAppearance(page, "buttons-refused");

    await room.update({ send: "moderators" });
    await says("status", "Only those who may write here can press these buttons.");
    assert.equal(await button("Discard the build").getAttribute("aria-disabled"), "true");
    await room.redact(1);
    await page.locator(".qr-message-buttons").waitFor({ state: "detached" });
  });

  test("a message with buttons names its sender, and a preview says how to press them", async (t) => {
    const [bot, cy] = [await fixture.newUser(t, "asker"), await fixture.newUser(t, "cy")];
    const room = await bot.create({ room: "lobby", kind: "public" });
    await room.send("Good morning.");
    await room.send({ text: "Deploy version 8?", buttons: BUTTONS });
    const visitor = await fixture.open(t, cy, "#/room/lobby");
    await visitor.getByText("Join the room to press these buttons.").waitFor();
    await checkAppearance(visitor, "buttons-preview");
    const page = await fixture.open(t, bot, "#/room/lobby");
    await page.locator(".qr-message", { hasText: "version 8" }).locator("header").waitFor();
  });
});
