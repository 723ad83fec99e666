// Draws the pictures of the page in docs/pictures: QUORATE_BIN=… node test/pictures.js
// Use the optimised build, and the fonts Inter, Noto Sans CJK and Noto Color Emoji.

import { setTimeout } from "node:timers/promises";
import { eventually } from "../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "./browser.js";
import { Chat, startCluster } from "./client.js";
import { startPageProxy } from "./page-proxy.js";

const PASSWORD = "correct horse";
// Leaves CPU time for the browser.
const SEND_PAUSE_MS = 25;
const proxy = await startPageProxy();
const cluster = await startCluster({ settings: ["--cors-origin", proxy.url] });
const browser = await startBrowser();
proxy.at(cluster.urls[0], cluster.urls);

async function newUser(user, display_name) {
  const chat = new Chat({ nodes: cluster.urls });
  await chat.signUp({ user, password: PASSWORD, display_name });
  return chat;
}

async function say(chat, room, ...messages) {
  const sent = [];
  for (const message of messages) {
    sent.push(await (await chat.open(room)).send(message));
  }
  return sent;
}

async function signIn(user, options) {
  const page = await openPage(browser, proxy.url, options);
  await page.locator("[name=user]").fill(user);
  await page.locator("[name=password]").fill(PASSWORD);
  await page.locator("[type=submit]").click();
  await page.locator(".offer button").first().dispatchEvent("click");
  return page;
}

async function shoot(page, name) {
  await page.screenshot({ path: new URL(`../../../docs/pictures/${name}.png`, import.meta.url).pathname });
  await page.context().close();
}

try {
  const ada = await newUser("ada", "Ada");
  const bo = await newUser("bo", "Bo Zhang");
  const mei = await newUser("mei", "林小梅");
  await cluster.root.patch("/v1/users/{user}", { path: { user: "ada" }, body: { role: "admin" } });

  await ada.create({ room: "launch", kind: "public", title: "Launch" });
  await ada.create({ room: "kitchen", kind: "public", title: "Kitchen table" });
  await mei.create({ room: "tea", kind: "public", title: "茶馆" });
  for (const chat of [bo, mei]) {
    await chat.join("launch");
    await chat.join("kitchen");
  }
  for (const chat of [ada, bo]) {
    await chat.join("tea");
  }
  const weekend = await bo.create({ room: "weekend", kind: "group", title: "Weekend hike" });
  for (const user of ["ada", "mei"]) {
    await bo.quorate.put("/v1/rooms/{room}/invitations/{user}", { path: { room: weekend.name, user } });
  }
  const direct = await bo.direct("ada");
  await direct.send("Lunch at the harbour?");

  await say(mei, "tea", "早上好！今年的龙井到了。", "谁想下午一起来尝尝？");
  await say(bo, "tea", "我来！", "四点可以吗？");
  await say(ada, "tea", { text: "我带点心。@mei 要甜的还是咸的？", mentions: ["mei"] });
  await say(bo, "kitchen", "The coffee machine is back 🎉");
  await say(mei, "kitchen", { text: "@ada it even makes tea now", mentions: ["ada"] });
  const [plan] = await say(
    ada,
    "launch",
    { text: "Good morning! Everything is set for **today**.", attributes: { format: "markdown" } },
    {
      text: "1. Take a backup\n2. Upgrade the nodes\n3. Check them with `quorate doctor`",
      attributes: { format: "markdown" },
    },
    "The whole checklist: https://example.org/launch",
  );
  const [question] = await say(bo, "launch", "I pulled the plug on node 2 during the rehearsal. Did anybody notice?");
  await say(mei, "launch", "Not a single message was late.", "When do we switch it on for everybody?");
  await say(ada, "launch", { text: "At ten. @bo, will you watch the dashboards?", mentions: ["bo"] }, "👍");
  await say(mei, "launch", { text: "I slept through it.", thread: question.seq });
  await say(ada, "launch", { text: "So did my phone.", thread: question.seq });
  for (const [chat, seq, key] of [
    [bo, plan.seq, "🎉"],
    [mei, plan.seq, "🎉"],
    [ada, question.seq, "😂"],
    [mei, question.seq, "😂"],
    [mei, question.seq, "🚀"],
  ]) {
    await (await chat.open("launch")).react(seq, key);
  }
  (await bo.open("launch")).markRead();

  const light = await signIn("ada", { viewport: { width: 1280, height: 656 }, deviceScaleFactor: 1.5 });
  await light.getByRole("link", { name: /Launch/ }).click();
  await light.getByRole("link", { name: "2 replies" }).click();
  await light.getByText("So did my phone.").waitFor();
  await (await mei.open("launch")).setTyping();
  await light.getByText("林小梅 is typing").waitFor();
  await light.getByRole("img", { name: "online" }).waitFor();
  await shoot(light, "light");

  const phone = { viewport: { width: 360, height: 640 }, deviceScaleFactor: 2, hasTouch: true, isMobile: true };
  const dark = await signIn("mei", { ...phone, locale: "zh-CN", colorScheme: "dark" });
  await dark.getByRole("link", { name: /茶馆/ }).tap();
  await dark.locator("main").getByText("我带点心").waitFor();
  await shoot(dark, "phone-dark-chinese");

  const list = await signIn("ada", phone);
  await list.getByRole("link", { name: /Kitchen/ }).waitFor();
  await shoot(list, "phone");

  const spammer = await newUser("deals", "Best Deals");
  await spammer.join("kitchen");
  const [offer] = await say(spammer, "kitchen", "Watches at half the price, only today: https://example.org/watches");
  await (await mei.open("kitchen")).report(offer.seq, "Advertising");
  const [insult] = await say(spammer, "kitchen", "Nobody asked you, Bo.");
  await (await bo.open("kitchen")).report(insult.seq, "Rude, and edited afterwards");
  await (await spammer.open("kitchen")).edit(insult.seq, "Have a nice day, Bo.");
  spammer.close();
  const reports = await signIn("ada", { viewport: { width: 1100, height: 700 } });
  await reports.getByRole("link", { name: "Administration" }).click();
  await reports.getByRole("link", { name: "Reports" }).click();
  await reports.getByRole("button", { name: "Suspend" }).nth(1).waitFor();
  await shoot(reports, "administration");

  const admin = await signIn("ada", { viewport: { width: 1100, height: 960 }, colorScheme: "dark" });
  await admin.getByRole("link", { name: "Administration" }).click();
  await admin.getByRole("link", { name: "Cluster" }).click();
  const tea = await bo.open("tea");
  let isOver = false;
  const sending = (async () => {
    for (let count = 0; !isOver; count += 1) {
      await tea.send(`${count}`);
      await setTimeout(SEND_PAUSE_MS);
    }
  })();
  await eventually(
    async () => (await admin.locator("polyline").getAttribute("points"))?.split(" ").length > 12,
    "a line",
  );
  await cluster.kill(await cluster.leader());
  await admin.getByText("The process of the old leader was gone.").waitFor();
  await eventually(
    async () => (await admin.locator("polyline").getAttribute("points"))?.split(" ").length > 25,
    "a line",
  );
  isOver = true;
  await sending;
  await shoot(admin, "cluster");
  for (const chat of [ada, bo, mei]) {
    chat.close();
  }
} finally {
  await browser.close();
  await proxy.close();
  await cluster.stop();
}
