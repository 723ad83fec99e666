// Tests the examples that use the `make demo` cluster: the first example of README.md, the Matrix sign-in, the client's
// example, and the bot.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, before, test } from "node:test";
import { IS_LONG, eventually } from "../../../../api/sdk/typescript/test/until.js";
import { Chat } from "../../../../api/web/dist/client.mjs";
import { openPage, startBrowser } from "../../../../api/web/test/browser.js";
import { open, run, start } from "./reader.mjs";

const NODES = [7301, 7302, 7303].map((port) => `http://127.0.0.1:${port}`);

let readme;
let demoOutput;
let browser;

before(async () => {
  readme = await open("README.md");
  // Skip the block's other command, `make test`, because that is what runs this test.
  const [demo, ...others] = readme.commands().trim().split("\n");
  assert.match(others.join(), /^make test /);
  demoOutput = await run(demo);
  browser = await startBrowser();
});

after(async () => {
  await browser?.close();
  await run("make stop-demo");
});

async function allAreReady() {
  const answers = await Promise.all(NODES.map((url) => fetch(`${url}/readyz`).catch(() => ({ ok: false }))));
  return answers.every(({ ok }) => ok);
}

test("README: a bot in ten lines answers people in their browser, and goes on without the leader", async (t) => {
  await readme.save();
  const bot = start(readme.commands());
  t.after(() => bot.interrupt());
  const page = await openPage(browser, `${NODES[0]}/`, { viewport: { width: 1000, height: 620 } });
  t.after(() => page.context().close());
  await page.getByLabel("User name").fill("ada");
  await page.getByLabel("Password").fill("tea for ada");
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.getByRole("link", { name: /night-shift/ }).click();
  await page.locator("main").getByText("The barista is here.").waitFor();

  const ask = async (count) => {
    await page.locator("main .qr-composer textarea").fill("Is there coffee?");
    await page.locator("main .qr-composer textarea").press("Enter");
    const answers = page.locator("main .qr-messages .qr-text", { hasText: "Freshly made, ada." });
    await eventually(async () => (await answers.count()) === count, `answer ${count}; the bot says: ${bot.output}`);
  };
  await ask(1);
  if (process.env.EXAMPLES_PICTURES) {
    await page.getByRole("button", { name: "Not now" }).click();
    // Nodes that have just started may be slow.
    await page.getByText("Connected again.").waitFor({ state: "detached" });
    await page.screenshot({ path: `${process.env.EXAMPLES_PICTURES}/bot.png` });
  }
  const killing = start(readme.command("cluster-scripts/demo --kill"));
  await killing.shows("was the leader. Keep chatting");
  await ask(2);
  assert.equal(await killing.ended, 0, killing.output);
  assert.deepEqual(page.problems, []);
  readme.end();
});

test("a Matrix client signs in as the demo says, and reads the conversation", async () => {
  const [, homeserver, user, password] = demoOutput.match(/homeserver: +(\S+)\s+user: +(\S+) +password: (.+)/);
  await eventually(allAreReady, "all nodes are ready");
  const ask = async (path, options) => {
    const response = await fetch(`${homeserver}/_matrix/client/v3/${path}`, options);
    assert.equal(response.status, 200, path);
    return response.json();
  };
  const body = JSON.stringify({ type: "m.login.password", identifier: { type: "m.id.user", user }, password });
  const headers = { authorization: `Bearer ${(await ask("login", { method: "POST", body })).access_token}` };
  const { room_id } = await ask("directory/room/%23night-shift:localhost", { headers });
  const { chunk } = await ask(`rooms/${room_id}/messages?dir=b&limit=100`, { headers });
  assert.ok(chunk.some(({ sender, content }) => sender === user && content.body === "Good. Coffee at three?"));
});

test("the client's page: a chat in ten lines", async (t) => {
  const page = await open("api/sdk/typescript/README.md");
  await page.save();
  const chat = start(page.commands());
  t.after(() => chat.interrupt());
  chat.type("Is the Longjing in?");
  await chat.shows("zoe: Is the Longjing in?");
});

test("while leaders and bots are killed, the bot answers each question once", async (t) => {
  const [QUESTIONS, ROUNDS, KILLED_BOTS] = IS_LONG ? [200, 5, 2] : [40, 1, 1];
  const page = await open("docs/examples/bot/README.md");
  const commands = page.commands();
  const kill = page.commands().trim();
  page.end();

  const chat = new Chat({ nodes: NODES });
  t.after(() => chat.close());
  await chat.signUp({ user: "pupil", password: "correct horse" });
  const answers = [];
  chat.on("message", (message) => message.thread !== undefined && answers.push(message));
  const answered = (count) =>
    eventually(
      () => answers.length >= count,
      `answer ${count}; the bots say: ${bots.map(({ output }) => output).join("\n")}`,
    );

  // Run the same commands in two terminals. Each restarts its bot when the bot exits.
  const bots = [];
  t.after(() => Promise.all(bots.map((bot) => bot.interrupt())));
  for (const _ of [1, 2]) {
    const bot = start(commands);
    bots.push(bot);
    await bot.shows("ask in the room sums");
  }
  const room = await chat.join("sums");
  const path = { room: room.name };
  const ask = (number) => room.send(`What is ${number} + ${number}?`);
  const killBot = async ({ pid }) => {
    const children = await readFile(`/proc/${pid}/task/${pid}/children`, "utf8");
    process.kill(Number(children.trim()), "SIGKILL");
  };

  const killed = { leaders: 0, bots: 0 };
  let asked = 0;
  for (let round = 1; round <= ROUNDS; round += 1) {
    await eventually(allAreReady, "all nodes are ready");
    const last = Math.floor((QUESTIONS * round) / ROUNDS);
    const questions = [];
    while (asked < last) {
      asked += 1;
      questions.push(ask(asked));
    }
    // Kill the leader while the bots are still answering.
    await answered(answers.length + 5);
    const killing = run(`${kill} 0`);
    if (round % 2 === 1 && killed.bots < KILLED_BOTS) {
      await killBot(bots[killed.bots]);
      killed.bots += 1;
    }
    await killing;
    killed.leaders += 1;
    const states = (await Promise.all(questions)).map(({ state }) => state);
    assert.ok(states.every((state) => state === "sent"));
    await answered(last);
  }
  assert.deepEqual(killed, { leaders: ROUNDS, bots: KILLED_BOTS });

  // Check the answers in the room's stored history.
  const sums = new Map();
  let after = 0;
  for (;;) {
    const query = { after, limit: 500 };
    const { messages, last_seq } = await chat.quorate.get("/v1/rooms/{room}/messages", { path, query });
    for (const { seq, thread, text } of messages) {
      if (thread === undefined) {
        sums.set(seq, { question: text, answers: [] });
      } else {
        sums.get(thread).answers.push(text.replace(/\. \(\d+\)$/, ""));
      }
    }
    if (messages.length === 0) {
      break;
    }
    after = last_seq;
  }
  const numbers = Array.from({ length: QUESTIONS }, (_, index) => index + 1);
  assert.deepEqual(
    [...sums.values()],
    numbers.map((number) => ({ question: `What is ${number} + ${number}?`, answers: [String(2 * number)] })),
  );
});
