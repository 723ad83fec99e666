// What is typed stays with its user and its room. These tests share the app of components.test.js.

import assert from "node:assert/strict";
import { test } from "node:test";

export function testDrafts(app) {
  async function openOwnRoom(t, user) {
    const chat = await app.newUser(t, user);
    const room = await chat.create({ room: user, kind: "group" });
    const page = await app.open(t, `writing#${user}`, user);
    const composer = page.getByRole("textbox");
    await composer.waitFor();
    return { chat, room, page, composer };
  }

  test("a room that is made again gets neither the draft nor the files of the old one", async (t) => {
    const { chat, room, page, composer } = await openOwnRoom(t, "remaker");
    await page.evaluate((id) => window.sessionStorage.setItem(`quorate.draft.${id}/remaker`, "Private"), chat.me.id);
    await page.reload();
    assert.equal(await composer.inputValue(), "Private", "the draft of an earlier release is kept");
    await page
      .locator("[type=file]")
      .setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.from("7") });
    await page.getByText("a.txt").waitFor();

    await room.delete();
    await (await chat.create({ room: room.name, kind: "public" })).send("Welcome");
    await page.locator(".is-sent", { hasText: "Welcome" }).waitFor();
    assert.deepEqual([await composer.inputValue(), await page.getByText("a.txt").count()], ["", 0]);
  });

  test("a message is a draft again if the chat stops before the outbox has it, unless drafts were cleared", async (t) => {
    const { page, composer } = await openOwnRoom(t, "leaver");
    const sendAndStop = async (field, clears) => {
      field.form.requestSubmit();
      if (clears) {
        window.clearDrafts(window.sessionStorage);
      }
      window.chat.close();
      await window.chat.resume();
    };
    await composer.fill("Hello @leaver!");
    await composer.evaluate(sendAndStop, false);
    assert.equal(await composer.inputValue(), "Hello @leaver!");
    await composer.evaluate(sendAndStop, true);
    assert.equal(await composer.inputValue(), "");
    assert.equal(await page.locator(".qr-message").count(), 0);
  });

  test("without `keepUnsent`, leaving ends an edit, a click closes a dialog, and no draft is shown", async (t) => {
    const { room, page, composer } = await openOwnRoom(t, "plain");
    const other = await app.newUser(t, "plain-other");
    await (await other.create({ room: "plain-yard", kind: "group", members: ["plain"] })).send("Rude");
    await room.send("Frist");
    const visit = async (name, text) => {
      await page.evaluate((name) => (window.location.hash = name), name);
      await page.locator(".is-sent", { hasText: text }).waitFor();
    };
    await visit("plain", "Frist");
    await composer.press("ArrowUp");
    await page.getByLabel("Edit the message").fill("First");
    await visit("plain-yard", "Rude");

    await page.locator(".is-sent").hover();
    await page.getByRole("button", { name: "More", exact: true }).click();
    await page.getByRole("menuitem", { name: /^Report/ }).click();
    await page.getByRole("dialog").getByRole("textbox").fill("It is rude");
    await page.mouse.click(2, 2);
    await page.getByRole("dialog").waitFor({ state: "detached" });

    await visit("plain", "Frist");
    await page.getByLabel("Message to plain").fill("Unsent");
    await room.archive();
    await page.getByText("archived").waitFor();
    assert.equal(await page.getByRole("textbox").count(), 0);
  });
}
