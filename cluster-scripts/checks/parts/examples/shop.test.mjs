// Tests docs/examples/shop.

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { eventually } from "../../../../api/sdk/typescript/test/until.js";
import { Quorate } from "../../../../api/web/dist/client.mjs";
import { LONG } from "../../../../api/sdk/typescript/test/until.js";
import { open, run, start } from "./reader.mjs";

const NODES = [7501, 7502, 7503].map((port) => `http://127.0.0.1:${port}`);
const TEAS = ["longjing", "assam", "sencha"];
const SHELF = 20;
/** Orders per round. Two rounds order more than is in stock. */
const ORDERS = 45;

test("killed order services, bot and leader: each order is applied and answered once", LONG, async (t) => {
  const page = await open("docs/examples/shop/README.md");
  const shop = start(page.commands());
  t.after(() => shop.interrupt());
  const killLeader = page.commands();
  page.end();
  await shop.shows("refills the shelves");
  const pids = (pattern) => [...shop.output.matchAll(pattern)].map(([, pid]) => Number(pid));

  const ada = new Quorate({ nodes: NODES });
  await ada.signIn({ user: "ada", password: "tea for ada" });
  const path = { room: "shop" };
  const say = (text) => ada.post("/v1/rooms/{room}/messages", { path, body: { text } });
  const history = async () =>
    (await ada.get("/v1/rooms/{room}/messages", { path, query: { after: 0, limit: 500 } })).messages;
  const written = (what, condition) => eventually(async () => condition(await history()), `${what}\n${shop.output}`);
  const answersTo = (messages, seq) => messages.filter(({ reply_to }) => reply_to === seq);

  // Send the orders as one batch, so that a service is holding many of them when it is killed.
  const orders = [];
  const order = async () => {
    const messages = Array.from({ length: ORDERS }, (_, index) => ({ text: `order 1 ${TEAS[index % TEAS.length]}` }));
    const { seqs } = await ada.post("/v1/rooms/{room}/messages/batch", { path, body: { messages } });
    orders.push(...seqs);
    await written("the first order is answered", (messages) => answersTo(messages, seqs[0]).length > 0);
  };
  const allAnswered = () =>
    written("all orders are answered", (messages) => orders.every((seq) => answersTo(messages, seq).length > 0));

  await order();
  for (const pid of [...pids(/orders runs as process (\d+)/g), ...pids(/bot (\d+) refills/g)]) {
    process.kill(pid, "SIGKILL");
  }
  await allAnswered();
  await order();
  await run(killLeader);
  await allAnswered();
  const refills = (messages) => messages.filter(({ text }) => text.startsWith("Delivered"));
  await written("another bot refills the shelves", (messages) => refills(messages).length === TEAS.length);
  const { seq: question } = await say("menu");
  await written("the bot shows the menu", (messages) => answersTo(messages, question).length > 0);

  // Replay the room's messages to track the stock. Each answer must match the stock at that point.
  const messages = await history();
  const stock = Object.fromEntries(TEAS.toSorted().map((tea) => [tea, SHELF]));
  const answers = messages.filter(({ sender }) => sender === "orders");
  assert.deepEqual(
    answers.map(({ reply_to }) => reply_to),
    orders,
  );
  for (const { sender, text, reply_to } of messages) {
    if (sender === "orders") {
      const tea = messages[reply_to - 1].text.split(" ")[2];
      assert.equal(text, stock[tea] > 0 ? `Sold: 1 ${tea}, ${(stock[tea] -= 1)} left.` : `Sorry, we have 0 ${tea}.`);
    } else if (text.startsWith("Delivered")) {
      stock[/(\w+)\.$/.exec(text)[1]] += SHELF;
    }
  }
  const menu = Object.entries(stock).map(([tea, count]) => `${count} ${tea}`);
  assert.deepEqual(
    answersTo(messages, question).map(({ text }) => text),
    [`We have ${menu.join(", ")}.`],
  );

  await shop.interrupt();
  assert.ok(!existsSync(`${process.env.EXAMPLES_CLONE}/docs/examples/shop/nodes`), "ctrl-c leaves no nodes");
});
