// Runs docs/examples/support as its README prints it, except that it uses free ports.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:net";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { open, run, start } from "../../../../cluster-scripts/checks/parts/examples/reader.mjs";
import { openPage, startBrowser } from "../../../web/test/browser.js";
import { Chat } from "../../../web/test/client.js";
import { checkAppearance } from "../../../web/test/fixture.js";
import { IS_LONG } from "../../typescript/test/until.js";
import { codeBlocks } from "./readme.js";

const EXAMPLE = "docs/examples/support";
const folder = join(process.env.EXAMPLES_CLONE, EXAMPLE);

let base;
let shop;
let kill;
let browser;

/** Returns the first of ten free ports. They are below the range from which the system assigns ports. */
async function freePorts() {
  for (let first = 27_000; ; first += 10) {
    const servers = Array.from({ length: 10 }, (_, index) => createServer().listen(first + index, "127.0.0.1"));
    const results = await Promise.allSettled(servers.map((server) => once(server, "listening")));
    await Promise.all(servers.map((server) => new Promise((done) => server.close(done))));
    if (results.every(({ status }) => status === "fulfilled")) {
      return first;
    }
  }
}

describe("the example", () => {
  before(async () => {
    base = await freePorts();
    for (const file of ["README.md", "chat.jsx", "rooms.mjs", "server.mjs"].map((name) => join(folder, name))) {
      const text = (await readFile(file, "utf8"))
        .replace(/\b710(\d)\b/g, (_, node) => base + Number(node))
        .replace(/\b3000\b/g, base)
        .replace("cluster up", `cluster up --client-port ${base} --peer-port ${base + 4}`);
      await writeFile(file, text);
    }
    const readme = await open(`${EXAMPLE}/README.md`);
    assert.equal(readme.commands(), codeBlocks()[0].code, "run.js has run these commands");
    shop = start(readme.commands());
    kill = readme.commands();
    readme.end();
    await shop.shows(`http://127.0.0.1:${base}`);
    browser = await startBrowser();
  });

  after(async () => {
    await browser?.close();
    await shop?.interrupt();
    await run("cluster-scripts/cluster down");
  });

  async function ask(page, question) {
    await page.getByRole("button", { name: "Ask the tea shop" }).click();
    await page.getByRole("textbox").fill(question);
    await page.keyboard.press("Enter");
    await page.locator(".is-sent", { hasText: question }).waitFor();
  }

  test("each visitor is a guest with a room of their own, also after a reload and the leader's death", async (t) => {
    const ada = new Chat({ nodes: [1, 2, 3].map((node) => `http://127.0.0.1:${base + node}`) });
    t.after(() => ada.close());
    const [first, second] = await Promise.all([1, 2].map(() => openPage(browser, `http://127.0.0.1:${base}`)));
    await ask(first, "Is the Longjing in?");
    await ask(second, "Do you sell cups?");
    await ada.signIn({ user: "ada", password: "green tea 1904" });
    assert.equal(ada.rooms.length, 2);
    const room = ada.rooms.find(({ summary }) => summary.last_message.text.includes("Longjing"));
    const user = room.summary.last_message.sender;
    assert.equal((await ada.quorate.get("/v1/users/{user}", { path: { user } })).guest, true);

    if (IS_LONG) {
      await run(kill);
    }
    await room.send("Yes, since Monday.");
    await first.getByText("Yes, since Monday.", { exact: true }).waitFor();
    await checkAppearance(first, "support");
    await first.reload();
    await ask(first, "Thank you.");
    // The composer works while the earlier messages are loading.
    await first.locator(".qr-text", { hasText: "Is the Longjing in?" }).waitFor();
    assert.deepEqual(await first.locator(".qr-text").allTextContents(), [
      "Is the Longjing in?",
      "Yes, since Monday.",
      "Thank you.",
    ]);
    assert.deepEqual(await second.locator(".qr-text").allTextContents(), ["Do you sell cups?"]);
    assert.deepEqual([...first.problems, ...second.problems], []);
  });
});

test("at most twenty lines of code speak to Quorate", async () => {
  const texts = await Promise.all(["chat.jsx", "rooms.mjs"].map((name) => readFile(join(folder, name), "utf8")));
  assert.ok(texts.join("").match(/^(?!\/\*\*).+$/gm).length <= 20);
});
