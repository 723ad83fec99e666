// Every first node is replaced, one by one, while a page and bots run. Each of them was given only the first node.
// `python3` must have httpx.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { openPage, openTab, startBrowser } from "../browser.js";
import { startProcess } from "../client.js";
import { checkAppearance } from "../fixture.js";
import { DIST } from "../page-proxy.js";
import { install } from "../team/installation.js";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const BOTS = ["javascript", "blocking", "asyncio"];
const DRAFT = "ping from a draft 茶";

test("an open page and running bots outlast all first nodes", LONG, async (t) => {
  const installation = await install(t);
  const { directory, run, urlOf } = installation;
  const browser = await startBrowser(["--ignore-certificate-errors"]);
  t.after(() => browser.close());
  const page = await openPage(browser, installation.adminLink, { ignoreHTTPSErrors: true });
  await page.getByLabel("User name").fill("ada");
  await page.getByLabel("Password", { exact: true }).fill("a long enough password");
  await page.keyboard.press("Enter");
  // The offer stays unanswered. It must outlast each reload and move, and hold up none.
  const offer = page.getByRole("region", { name: "Add a second factor" });
  await offer.waitFor();

  await run("user", "create", "bot");
  await run("room", "create", "general", "--member=ada", "--member=bot");
  const { token } = JSON.parse(await run("key", "create", "bot", "test", "--output=json"));
  const ca = join(directory, "1/keys/ca.crt");
  const env = { PATH: process.env.PATH, NODE_EXTRA_CA_CERTS: ca, PYTHONPATH: at("../../../sdk/python/src") };
  const commands = {
    javascript: [process.execPath, at("bot.mjs"), new URL("client.mjs", DIST).href, urlOf(1), token],
    blocking: ["python3", "-B", at("bot.py"), "blocking", urlOf(1), token, ca],
    asyncio: ["python3", "-B", at("bot.py"), "asyncio", urlOf(1), token, ca],
    tail: [
      resolve(process.env.QUORATE_BIN),
      "tail",
      "general",
      `--endpoints=${urlOf(1)}`,
      `--token=${token}`,
      `--ca-file=${ca}`,
    ],
  };
  const prints = {};
  for (const [name, command] of Object.entries(commands)) {
    const log = join(directory, `${name}.log`);
    const program = startProcess(command, log, env);
    t.after(() => program.kill());
    prints[name] = (text) => program.eventually(async () => (await readFile(log, "utf8")).includes(text), text);
  }
  await Promise.all(BOTS.map((name) => prints[name]("following")));

  const composer = page.locator("main .qr-composer textarea");
  await page.locator(".sidebar a", { hasText: "general" }).click();
  await composer.fill(DRAFT);

  async function allAnswer(ping) {
    for (const answer of BOTS.map((name) => `${name}: ${ping}`)) {
      await prints.tail(answer);
      await page.locator(".qr-message", { hasText: answer }).waitFor();
    }
  }
  const namedNodes = () => page.locator('meta[name="quorate-nodes"]').getAttribute("content");
  async function goesOnWith(id) {
    await eventually(async () => (await namedNodes()).includes(urlOf(id)), `the page may reach node ${id}`);
    await run("send", "general", `ping ${id}`);
    await allAnswer(`ping ${id}`);
    assert.equal(await composer.inputValue(), DRAFT);
    await offer.waitFor();
  }
  await goesOnWith(1);

  // Another node is replaced. The page reloads, but not under an open dialog.
  await page.locator(".sidebar a", { hasText: "general" }).press("?");
  await page.locator("dialog[open]").waitFor();
  await installation.replace(2, 4);
  await page.getByText("servers have changed").waitFor();
  await checkAppearance(page, "nodes-changed");
  assert.ok(!(await namedNodes()).includes(urlOf(4)));
  await page.keyboard.press("Escape");
  await goesOnWith(4);
  assert.equal(new URL(page.url()).origin, urlOf(1));

  // The page's own node dies and is replaced. Then the other two go, each while it runs.
  await installation.kill(1);
  await installation.replace(1, 5);
  await goesOnWith(5);
  await installation.replace(3, 6);
  await goesOnWith(6);
  await installation.replace(4, 7);
  await goesOnWith(7);

  await composer.press("Enter");
  await allAnswer(DRAFT);
  const { origin, search } = new URL(page.url());
  assert.ok([5, 6, 7].map(urlOf).includes(origin) && search === "", page.url());
  assert.deepEqual(page.problems, []);

  // A link with somebody's ticket signs nobody in, because it does not come from a node's page.
  const { request } = page.context();
  const content = JSON.stringify({ "quorate.session": JSON.stringify({ user: "bot", token }) });
  const headers = { authorization: `Bearer ${token}`, origin: urlOf(5) };
  const { ticket } = await (await request.post(`${urlOf(7)}/v1/me/hand-over`, { headers, data: { content } })).json();
  const stranger = await openPage(browser, "about:blank", { ignoreHTTPSErrors: true });
  const linked = await openTab(stranger.context(), `${urlOf(7)}/?hand-over=${ticket}`, []);
  await linked.getByLabel("User name").waitFor();

  // A move whose data does not arrive says so.
  await linked.goto(`${urlOf(7)}/?hand-over=${ticket}`, { referer: `${urlOf(5)}/` });
  await linked.getByText("your drafts and unsent messages have not").waitFor();
});
