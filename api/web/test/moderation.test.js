import assert from "node:assert/strict";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";
import { LONG } from "../../sdk/typescript/test/until.js";
import { STALE, checkAppearance, useFixture } from "./fixture.js";

const fixture = useFixture({ settings: ["--outgoing-allow", "127.0.0.1/32"] });

const button = (page, name) => page.getByRole("button", { name, exact: true });

test("a user is told about a check, slow mode, a read-only room and a suspension", LONG, async (t) => {
  const { root } = fixture.cluster;
  const [ann, bob] = [await fixture.newUser(t, "ann"), await fixture.newUser(t, "bob")];
  const room = await ann.create({ room: "hall", kind: "public", members: ["bob"] });
  const page = await fixture.open(t, bob, "#/room/hall");
  const field = page.getByLabel("Message to hall");
  const send = async (text) => {
    await field.fill(text);
    await field.press("Enter");
  };
  const failed = (text) => page.locator(".is-failed", { hasText: text });

  const check = createServer((_, response) => response.end('{"action":"refuse","reason":"Rule 2: no advertising"}'));
  await new Promise((done) => check.listen(0, "127.0.0.1", done));
  t.after(() => check.close().closeAllConnections());
  const path = { check: "words" };
  const body = { url: `http://127.0.0.1:${check.address().port}`, timeout_ms: 3000, on_failure: "refuse" };
  await root.put("/v1/checks/{check}", { path, body });
  await send("Buy tea");
  await failed("Buy tea").getByText("The message was refused. Rule 2: no advertising").waitFor();
  await root.delete("/v1/checks/{check}", { path });

  await room.setPosting({ slow_ms: 3_600_000 });
  await send("First");
  await send("Second");
  await failed("Second").getByText("You can send again in 60 minutes.").waitFor();

  await room.setPosting({ send: "moderators" });
  await page.getByText("Only owners and moderators can write in this room.").waitFor();
  assert.equal(await field.count(), 0);
  await checkAppearance(page, "read-only");
  await room.setPosting({ send: "all", slow_ms: 0 });
  await failed("Second").getByRole("button", { name: "Try again" }).click();
  await page.locator(".is-sent", { hasText: "Second" }).waitFor();

  await root.admin.suspend("bob", { reason: "Rule 3: no spam", until: new Date(Date.now() + 4.5 * 3_600_000) });
  const notice = page.getByText("The suspension ends in 5 hours. Reason: Rule 3: no spam");
  await notice.waitFor();
  await page.reload();
  await notice.waitFor();
  await checkAppearance(page, "suspended");

  // A suspended user may not list their factors, and must still be able to confirm an old session.
  await root.admin.updatePolicy({ self_erasure: "allowed" });
  await button(page, "Erase my account").click();
  await page.getByLabel("Type your user name").fill("bob");
  await page.route("**/me/erasure", (route) => route.fulfill(STALE), { times: 1 });
  await button(page, "Ask an admin to erase it").click();
  await page.getByLabel("Password").fill("correct horse");
  await button(page, "Confirm").click();
  await page.getByText("Your request waits").waitFor();
  assert.equal((await root.get("/v1/erasure-requests")).requests[0].reason, "suspended");
  await page.getByRole("link", { name: "Back" }).click();
  await notice.waitFor();
  await page.goto(`${fixture.proxy.url}/#/room/hall`);
  await root.admin.unsuspend("bob");
  await button(page, "Try again").click();
  await field.waitFor();
});

test("a user deletes a file and downloads their data", LONG, async (t) => {
  const cy = await fixture.newUser(t, "cy");
  const room = await cy.create({ room: "papers", kind: "group" });
  const upload = (name) => cy.files.upload(new Blob([name]), { name });
  await room.send({ files: [await upload("passport.txt"), await upload("menu.txt")] });
  const page = await fixture.open(t, cy, "#/room/papers");

  await page.locator(".is-sent").hover();
  await button(page, "More").click();
  await page.getByRole("menuitem", { name: "Delete a file" }).click();
  await checkAppearance(page, "delete-file");
  await button(page, "Delete passport.txt").click();
  await page.locator(".is-sent").getByText("This file was deleted.").waitFor();
  assert.deepEqual(await page.locator(".qr-files .qr-file-name").allTextContents(), ["menu.txt"]);
  assert.equal(await page.getByText("passport").count(), 0);

  await page.getByRole("button", { name: "Settings" }).click();
  const [download] = await Promise.all([page.waitForEvent("download"), button(page, "Download my data").click()]);
  assert.equal(download.suggestedFilename(), "export.zip");
  assert.ok((await buffer(await download.createReadStream())).includes("messages.jsonl"));
  await checkAppearance(page, "export");
});
