// Renders the programs that were written against released packages. They share the app of components.test.js, whose
// first test also checks their types. Their checksums in jepsen-like-tests/released/SHA256SUMS prevent edits.

import assert from "node:assert/strict";
import { test } from "node:test";

const PARTS = ["Avatar", "Composer", "Message", "MessageActions", "MessageFiles", "MessageText", "RoomLink", "Typing"];

export function testReleased(app) {
  test("the program of commit 1623fa55 renders", async (t) => {
    const [clerk] = [await app.newUser(t, "clerk"), await app.newUser(t, "shopper")];
    const room = await clerk.create({ room: "desk", kind: "group", members: ["shopper"] });
    await room.send({ text: "Your invoice", files: [await clerk.files.upload(new Blob(["7"]), { name: "a.txt" })] });
    await room.send({ text: "green tea", kind: "order" });
    await room.thread(1).send("Paid in cash");
    await room.pin(1);

    const page = await app.open(t, "released-1623fa55", "shopper");
    const group = (name) => page.getByRole("group", { name, exact: true });
    await page.getByRole("navigation").getByRole("button", { name: /desk/ }).click();
    await group("Ticket").getByText("clerk ordered green tea").waitFor();
    await group("Notes").getByText("Paid in cash").waitFor();
    await group("Pins").getByText("Pinned by clerk").waitFor();
    await group("Blocked").getByText("You have blocked nobody.").waitFor();
    await page.getByRole("button", { name: "Start a video call" }).waitFor();

    const composer = group("Ticket").getByRole("textbox", { name: "Write to desk" });
    await composer.fill("Thank you");
    await group("Ticket").getByRole("button", { name: "Submit" }).click();
    await page.getByText("shopper is online in 1 room, 3 messages, member shopper and owner clerk, 0 calls").waitFor();
    assert.match(await composer.evaluate((field) => window.getComputedStyle(field).fontFamily), /^Georgia/);

    await group("Ticket").getByText("Your invoice").hover();
    for (const part of PARTS) {
      await page.locator(`[data-part="${part}"]`).first().waitFor({ state: "attached" });
    }
    await group("Ticket").getByRole("button", { name: "1 reply" }).click();
    await group("Replies").getByText("Paid in cash").waitFor();
    await page.getByRole("button", { name: "Ask the desk" }).click();
    await page.getByRole("dialog").getByText("Thank you").waitFor();
  });

  test("the program of commit 709bae26 renders", async (t) => {
    const [gardener, weeder] = [await app.newUser(t, "gardener"), await app.newUser(t, "weeder")];
    await gardener.setUserStatus({ text: "In the greenhouse" });
    const attributes = { season: "spring" };
    const beds = await gardener.create({ room: "beds", kind: "group", members: ["weeder"], attributes });
    await beds.send({ text: "Water the beans", mentions: ["weeder"] });
    await (await gardener.create({ room: "notices", kind: "public" })).send("The gate is open");

    const page = await app.open(t, "released-709bae26", "weeder");
    const group = (name) => page.getByRole("group", { name, exact: true });
    await page.getByText("In spring: beds").waitFor();
    await group("Spring").getByRole("button", { name: /beds/ }).waitFor();
    await group("Winter").getByText("The garden rests.").waitFor();
    await group("Kept").getByText("Nothing is kept.").waitFor();
    await group("Person").getByText("In the greenhouse").waitFor();
    await group("Notices").getByText("The gate is open").waitFor();
    await group("Planned").getByText("Nothing is planned.").waitFor();
    await weeder.schedule("beds", { text: "Sow the peas" }, new Date(Date.now() + 86_400_000));
    await group("Planned").getByText("Sow the peas").waitFor();

    await group("Inbox").getByRole("button", { name: "Go there" }).click();
    await group("Room").getByRole("textbox").fill("**Done**");
    await page.keyboard.press("Enter");
    await group("Room").locator("strong", { hasText: "Done" }).waitFor();
  });
}
