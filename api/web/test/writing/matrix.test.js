import assert from "node:assert/strict";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";

describe("Matrix in the page", LONG, async () => {
  const { PHONE, checkAppearance, hold, useFixture } = await import("../fixture.js");
  const fixture = useFixture({ settings: ["--outgoing-allow", "127.0.0.1/32"] });

  async function matrixOf(user) {
    await fixture.cluster.root.post("/v1/matrix", { body: { server_name: "localhost" } });
    return async (method, path, body) => {
      const headers = { authorization: `Bearer ${user.quorate.session.token}` };
      const url = `${fixture.cluster.urls[0]}/_matrix/client/v3/${path}`;
      return (await fetch(url, { method, headers, body: JSON.stringify(body) })).json();
    };
  }

  test("an upgraded room leads to the new one", async (t) => {
    const [matrix, ben] = [await matrixOf(await fixture.newUser(t, "ida")), await fixture.newUser(t, "ben")];
    const nameOf = (id) => `matrix:${parseInt(id.slice(1))}`;
    let old;
    await eventually(async () => (old = (await matrix("POST", "createRoom", { invite: ["@ben:localhost"] })).room_id));
    await ben.join(nameOf(old));
    const page = await fixture.open(t, ben, `#/room/${nameOf(old)}`);
    const next = (await matrix("POST", `rooms/${old}/upgrade`, { new_version: "11" })).replacement_room;
    const button = page.getByRole("button", { name: "Join the new room" });
    await button.click();
    await page.getByText("You need an invitation").waitFor();
    await matrix("POST", `rooms/${next}/invite`, { user_id: "@ben:localhost" });
    await matrix("PUT", `rooms/${next}/send/m.room.message/1`, { msgtype: "m.text", body: "Here now" });
    await button.click();
    await page.locator(".qr-text", { hasText: "Here now" }).waitFor();
  });

  test("a room shows that Matrix clients are in a call", async (t) => {
    const [ona, pia] = [await fixture.newUser(t, "ona"), await fixture.newUser(t, "pia")];
    const matrix = await matrixOf(ona);
    let id;
    await eventually(async () => (id = (await matrix("POST", "createRoom", { invite: ["@pia:localhost"] })).room_id));
    const room = await pia.join(`matrix:${parseInt(id.slice(1))}`);
    const page = await fixture.open(t, pia, `#/room/${room.name}`, PHONE);
    await page.getByRole("heading", { name: "ona" }).waitFor();
    const path = `rooms/${id}/state/org.matrix.msc3401.call.member/_@ona:localhost_A_m.call`;
    const notice = page.getByText("通话正在进行");
    await matrix("PUT", path, { application: "m.call" });
    await notice.waitFor();
    await checkAppearance(page, "matrix-call");
    await matrix("PUT", path, { application: "m.call", expires: 1 });
    await notice.waitFor({ state: "detached" });
  });

  test("a room without a title is named after its other members", async (t) => {
    const [una, vic] = [await fixture.newUser(t, "una"), await fixture.newUser(t, "vic")];
    const matrix = await matrixOf(una);
    await fixture.cluster.root.patch("/v1/users/{user}", { path: { user: "una" }, body: { display_name: "Una Roe" } });
    let id;
    await eventually(async () => (id = (await matrix("POST", "createRoom", { invite: ["@vic:localhost"] })).room_id));
    const room = await vic.join(`matrix:${parseInt(id.slice(1))}`);
    const { seq } = await room.send({ text: "**Hello** @una", mentions: ["una"], attributes: { format: "markdown" } });
    await room.send({ text: "Are you there?", reply_to: seq });
    const page = await fixture.open(t, vic, `#/room/${room.name}`);
    await page.getByRole("heading", { name: "Una Roe" }).waitFor();
    await page.locator(".sidebar .qr-room", { hasText: "Una Roe" }).waitFor();
    await page.locator(".qr-quote", { hasText: "Hello @Una Roe" }).waitFor();
  });

  test("a Matrix mention opens the person's card, unless it notifies nobody", async (t) => {
    const [kai, zoe] = [await fixture.newUser(t, "kai"), await fixture.newUser(t, "Zoë")];
    await fixture.cluster.root.patch("/v1/users/{user}", { path: { user: "Zoë" }, body: { display_name: "Zoë Park" } });
    await kai.create({ room: "cards", kind: "group", members: ["Zoë"] });
    const [matrix, hers] = [await matrixOf(kai), await matrixOf(zoe)];
    const room = await eventually(async () => (await matrix("GET", "joined_rooms")).joined_rooms?.[0]);
    const { user_id } = await hers("GET", "account/whoami");
    await matrix("PUT", `rooms/${room}/send/m.room.message/1`, {
      msgtype: "m.text",
      body: "Zoë Park and Kai",
      format: "org.matrix.custom.html",
      formatted_body: `<a href="https://matrix.to/#/${user_id}">Zoë Park</a> and <a href="https://matrix.to/#/@kai:localhost">Kai</a>`,
      "m.mentions": { user_ids: [user_id] },
    });

    const page = await fixture.open(t, kai, "#/room/cards");
    const text = page.locator(".qr-text");
    await text.getByRole("button", { name: "@Zoë Park" }).click();
    await page.getByRole("dialog", { name: "Profile" }).getByText("@Zoë").waitFor();
    assert.deepEqual(await text.locator("mark").allTextContents(), ["@Zoë Park", "Kai"]);
    assert.equal(await text.locator("button").count(), 1);
  });

  test("no clear text gets into a room that is encrypted while a message waits", async (t) => {
    const eve = await fixture.newUser(t, "eve");
    const matrix = await matrixOf(eve);
    let id;
    await eventually(async () => (id = (await matrix("POST", "createRoom", { name: "Plans" })).room_id));
    const room = await eve.open(`matrix:${parseInt(id.slice(1))}`);
    const { seq } = await room.send("Before");
    await eve.schedule(room.name, { text: "Scheduled" }, new Date(Date.now() + 3_600_000));
    const page = await fixture.open(t, eve, `#/room/${room.name}/${seq}`);
    const refusal = page.getByText("Use a Matrix client, such as Element");
    const release = await hold(page, "**/messages");
    await page.getByRole("textbox", { name: /Plans/ }).fill("Waiting");
    await page.keyboard.press("Enter");
    await page.locator(".qr-pending").waitFor();

    await matrix("PUT", `rooms/${id}/state/m.room.encryption/`, { algorithm: "m.megolm.v1.aes-sha2" });
    await page.getByText("· Encrypted").waitFor();
    assert.equal(await refusal.count(), 2, "the room and the thread name a client");
    await page.locator(".qr-text", { hasText: "Before" }).first().click();
    await page.getByRole("group", { name: "Actions" }).first().waitFor();
    const ways = "textarea, input[type=file], [aria-label=Edit], .qr-call-buttons";
    assert.equal(await page.locator(ways).count(), 0);
    release();
    await page.getByRole("alert").filter({ hasText: "end-to-end encrypted" }).waitFor();
    await checkAppearance(page, "encrypted-room");

    await page.getByRole("link", { name: /Scheduled messages/ }).click();
    await page.getByRole("button", { name: "Send now" }).click();
    await refusal.waitFor();
    const { messages } = await eve.quorate.get("/v1/rooms/{room}/messages", { path: { room: room.name } });
    assert.deepEqual(messages.map(({ text }) => text).filter(Boolean), ["Before"]);
  });

  test("a Matrix message shows its formatting, and its spoiler after a click", async (t) => {
    const ann = await fixture.newUser(t, "ann");
    await ann.create({ room: "films", kind: "group" });
    const matrix = await matrixOf(ann);
    let room;
    await eventually(async () => (room = (await matrix("GET", "joined_rooms")).joined_rooms?.[0]));
    await matrix("PUT", `rooms/${room}/send/m.room.message/1`, {
      msgtype: "m.text",
      body: "It was **the cook**",
      format: "org.matrix.custom.html",
      formatted_body: `<p>It was <span data-mx-spoiler="ending">the cook</span>,
        <a href="https://matrix.to/#/@ann:localhost">Ann</a>. <b>Really</b> <img src="/x" alt=":cat:"></p>
        <blockquote>See <a href="https://example.org">example.com</a></blockquote>
        <ul><li><u>one</u></li><li><code>two</code></li></ul>
        <pre><code class="language-sh">make &lt;all&gt;\n</code></pre>
        <table><tbody><tr><th>Film</th><td>2<sup>nd</sup></td></tr></tbody></table>`,
    });

    const page = await fixture.open(t, ann, "#/room/films");
    const text = page.locator(".qr-text");
    assert.equal(await text.locator("pre").textContent(), "make <all>");
    assert.deepEqual(await text.locator("mark, b, img, bdi").allTextContents(), ["@ann", "Really", "(example.org)"]);
    assert.doesNotMatch(await page.content(), /the cook/);
    await checkAppearance(page, "matrix-html");
    await text.getByRole("button", { name: "Spoiler (ending)" }).click();
    await text.getByText("the cook").waitFor();
    await page.setViewportSize(PHONE.viewport);
    await checkAppearance(page, "matrix-html-phone");

    await page.locator(".qr-composer textarea").press("ArrowUp");
    await page.getByLabel("Edit the message").fill("It was **the maid**");
    await page.keyboard.press("Enter");
    await text.locator("strong", { hasText: "the maid" }).waitFor();

    // A check that reads only texts also stops a word that only the HTML has.
    const check = createServer(async (request, response) => {
      const texts = (await json(request)).messages.map((message) => message.text.replace("darn", ""));
      response.end(JSON.stringify({ action: "replace", texts }));
    });
    await new Promise((done) => check.listen(0, "127.0.0.1", done));
    t.after(() => check.close().closeAllConnections());
    const body = { url: `http://127.0.0.1:${check.address().port}`, timeout_ms: 3000, on_failure: "refuse" };
    await fixture.cluster.root.put("/v1/checks/{check}", { path: { check: "words" }, body });
    for (const [html, shown] of [
      ["fine", "fine"],
      ["<b>d</b>arn", "harmless"],
    ]) {
      const content = { msgtype: "m.text", body: "harmless", format: "org.matrix.custom.html", formatted_body: html };
      await matrix("PUT", `rooms/${room}/send/m.room.message/${shown}`, content);
      await text.filter({ hasText: shown }).waitFor();
    }
  });
});
