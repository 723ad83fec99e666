// Renders the program that was written against a released package. It shares the app of components.test.js, whose first
// test also checks its types. Its checksum in jepsen-like-tests/released/SHA256SUMS prevents edits.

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

    const page = await app.open(t, "released", "shopper");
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
}
