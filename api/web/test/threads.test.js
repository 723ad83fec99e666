import assert from "node:assert/strict";
import { test } from "node:test";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { checkAppearance, useFixture } from "./fixture.js";

const fixture = useFixture();

/** Creates a room with a reader, who opens the page, and a writer. */
async function newRoom(t, room) {
  const [reader, writer] = [await fixture.newUser(t, `${room}-reader`), await fixture.newUser(t, `${room}-writer`)];
  await writer.join(room, { create: true });
  await reader.join(room);
  const path = { room };
  const post = async (count, messageOf) => {
    for (let start = 0; start < count; start += 1000) {
      const messages = Array.from({ length: Math.min(1000, count - start) }, (_, at) => messageOf(start + at + 1));
      await writer.quorate.post("/v1/rooms/{room}/messages/batch", { path, body: { messages } });
    }
  };
  return {
    reader,
    writer,
    post,
    mention: { mentions: [reader.me.user] },
    /** Sends a message as the reader, who then follows its thread. Returns its seq. */
    ask: async (text) => (await reader.room(room).send(text)).seq,
    answer: (thread, count) => post(count, (number) => ({ text: `answer ${number}`, thread })),
    state: (seq) => reader.quorate.get("/v1/rooms/{room}/threads/{seq}", { path: { room, seq }, query: { limit: 1 } }),
    open: (side = "") => fixture.open(t, reader, `#/room/${room}${side}`),
  };
}

const panelOf = (page) => page.getByRole("complementary");
const textIn = (area, text) => area.getByText(text, { exact: true });

const isInView = (item) => {
  const { x, y, width, height } = item.getBoundingClientRect();
  return item.contains(document.elementFromPoint(x + width / 2, y + height / 2));
};
const sees = (locator) => eventually(() => locator.evaluate(isInView), `${locator} is in view`);

/** Scrolls in one direction until the text is in the list. */
const scrollTo = (area, text, direction) =>
  eventually(async () => {
    await area.locator(".qr-scroll-area").evaluate((box, by) => box.scrollBy(0, by * 2000), direction);
    return (await textIn(area, text).count()) > 0;
  }, `${text} is loaded`);

test("a room loads each message once, however many replies lie between its messages", LONG, async (t) => {
  const { ask, answer, open, writer } = await newRoom(t, "sparse");
  for (const count of [150, 20_000, 150]) {
    await answer(await ask(`before ${count}`), count);
  }
  const page = await open("-elsewhere");
  const requests = [];
  page.on("request", (request) => request.url().includes("/sparse/messages?") && requests.push(request.url()));
  await page.evaluate(() => (window.location.hash = "#/room/sparse"));
  const main = page.getByRole("main");
  await main.getByText("There are no earlier messages to show.").waitFor();
  assert.deepEqual(await main.locator(".qr-text").allTextContents(), ["before 150", "before 20000", "before 150"]);
  const loaded = requests.length;
  assert.ok(loaded < 50, `${loaded} requests`);

  await answer(1, 400);
  await writer.room("sparse").send("the end");
  await textIn(main, "the end").waitFor();
  assert.equal(await main.locator(".qr-text").count(), 4);
  assert.equal(requests.length, loaded);
});

test("a room opens at its first unread message, also if replies follow that message", async (t) => {
  const { ask, answer, post, open, reader } = await newRoom(t, "apart");
  const root = await ask("question");
  await answer(root, 200);
  await post(30, (number) => ({ text: `news ${number}\n\n\n.` }));
  await answer(root, 200);
  await post(1, () => ({ text: "latest" }));
  const page = await open();
  await sees(page.locator(".is-first-new").filter({ hasText: "news 1\n" }).locator(".qr-new"));
  const room = reader.room("apart");
  await eventually(() => room.summary.read > 201, "the messages in view are read");
  assert.ok(room.unread > 10);
});

test("a thread opens at its first unread reply, and only the replies in view become read", LONG, async (t) => {
  const { ask, post, open, state, mention, reader } = await newRoom(t, "long");
  const page = await open();
  const panel = panelOf(page);
  for (const [count, read] of [
    [40, 0],
    [150, 0],
    [1500, 1200],
  ]) {
    const thread = await ask(`${count} replies follow`);
    await post(count, (number) => ({ text: `answer ${number}\n.`, thread, ...(number === count && mention) }));
    await reader.quorate.put("/v1/rooms/{room}/threads/{seq}/read", {
      path: { room: "long", seq: thread },
      body: { seq: thread + read },
    });
    await page.evaluate((seq) => (window.location.hash = `#/room/long/${seq}`), thread);
    await panel.getByText(`${count} replies follow`).waitFor();
    await sees(panel.locator(`.is-first-new[data-seq="${thread + read + 1}"] .qr-new`));
    await eventually(async () => (await state(thread)).read > thread + read, "the replies in view are read");
    const { unread, mentions } = await state(thread);
    assert.ok(unread > count - read - 20, `${unread} are unread`);
    assert.equal(mentions, 1);

    await panel.getByRole("button", { name: "To the newest message" }).click();
    await sees(textIn(panel, `answer ${count}\n.`));
    await eventually(async () => (await state(thread)).unread === 0, "all is read");
  }
  await scrollTo(panel, "answer 1\n.", -1);
  const seqs = await panel.locator("li").evaluateAll((all) => all.map((one) => Number(one.dataset.seq)));
  assert.ok(seqs.length <= 300 && seqs.every((seq, index) => seq === seqs[0] + index));

  // A thread without unread replies opens at its end.
  await page.evaluate(() => (window.location.hash = "#/room/long/42"));
  await sees(textIn(panel, "answer 150\n."));
  assert.equal(await panel.locator(".qr-new").count(), 0);
});

test("the threads that make the badge come first and are marked, and the list has pages", LONG, async (t) => {
  const { ask, answer, post, open, mention, reader } = await newRoom(t, "buried");
  await answer(await ask("followed"), 2);
  await post(1, () => ({ text: "unfollowed" }));
  await post(1, () => ({ text: "for you", thread: 4, ...mention }));
  await reader.room("buried").thread(4).follow(false);
  await post(120, (number) => ({ text: `topic ${number}` }));
  await post(120, (number) => ({ text: "aside", thread: 5 + number }));
  const page = await open("/threads");
  const [panel, main] = [panelOf(page), page.getByRole("main")];
  const marks = (area) => area.locator(".qr-badge").evaluateAll((all) => all.map((one) => one.ariaLabel));
  await textIn(panel, "followed").waitFor();
  await textIn(panel, "topic 120").waitFor();
  assert.deepEqual((await panel.locator(".qr-last").allTextContents()).slice(0, 3), [
    "unfollowed",
    "followed",
    "topic 120",
  ]);
  assert.deepEqual(await marks(panel), ["1 mention of you", "2 unread replies"]);
  await scrollTo(main, "followed", -1);
  assert.deepEqual(await marks(main.locator(".qr-replies")), ["2 unread replies", "1 mention of you"]);
  await main.getByText(/^1[01]\d unread messages$/).waitFor();
  await checkAppearance(page, "threads");

  await panel.getByRole("button", { name: "Show more" }).click();
  await textIn(panel, "topic 1").waitFor();
  assert.equal(await panel.locator("li").count(), 122);
  assert.equal(await panel.getByRole("button", { name: "Show more" }).count(), 0);

  await panel.getByRole("button", { name: "Mark all as read" }).click();
  await eventually(async () => (await marks(panel)).length + (await marks(main)).length === 0, "no mark is left");
  await eventually(() => reader.threadUnread + reader.threadMentions === 0, "the other device agrees");
});

test("the list and an open thread show what changes on another device", LONG, async (t) => {
  const { ask, answer, open, reader, writer } = await newRoom(t, "devices");
  await answer(await ask("question"), 3);
  const page = await open("/threads");
  const panel = panelOf(page);
  const thread = reader.room("devices").thread(1);
  await panel.locator(".qr-badge").getByText("3").waitFor();
  await writer.room("devices").redact(2);
  await panel.locator(".qr-badge").getByText("2").waitFor();
  await thread.load();
  await thread.markRead();
  await panel.locator(".qr-badge").waitFor({ state: "detached" });

  await textIn(panel, "question").click();
  await textIn(panel, "Unfollow").waitFor();
  await thread.follow(false);
  await textIn(panel, "Follow").waitFor();
  await textIn(panel, "Unfollow").waitFor({ state: "detached" });
});

test("before the first reply, the page offers both to follow and to unfollow", LONG, async (t) => {
  const { post, answer, open } = await newRoom(t, "fresh");
  await post(1, () => ({ text: "question" }));
  const page = await open("/1");
  const buttons = () => panelOf(page).locator("> header button").allTextContents();
  await panelOf(page).getByText("No replies yet.").waitFor();
  assert.deepEqual(await buttons(), ["Follow", "Unfollow"]);
  await textIn(panelOf(page), "Follow").click();
  await page.getByText("You follow this thread.").waitFor();
  await answer(1, 1);
  await eventually(async () => (await buttons()).join() === "Unfollow", "the state is known");
});

test("a first message that retention has removed does not look like that of an erased user", LONG, async (t) => {
  const { ask, answer, open, state, writer } = await newRoom(t, "kept");
  const root = await ask("question");
  // Retention removes a batch only as a whole.
  await answer(root, 1);
  await answer(root, 3);
  await writer.quorate.patch("/v1/rooms/{room}", { path: { room: "kept" }, body: { retention: { messages: 3 } } });
  await eventually(async () => (await state(1)).replies === 3, "retention has run", 120_000);
  const page = await open();
  await page.getByRole("main").getByRole("link", { name: "Only replies in threads are left." }).click();
  const expired = "The first message is not available.";
  await panelOf(page).getByRole("link", { name: expired }).waitFor();
  assert.doesNotMatch(await panelOf(page).textContent(), /erased|deleted/);
  await panelOf(page).getByRole("link", { name: expired }).click();
  await textIn(panelOf(page), "answer 3").waitFor();
  assert.equal(await panelOf(page).locator("blockquote").textContent(), expired);
});

test("a member beyond the first 500 is mentioned, and many blocked people are shown in parts", LONG, async (t) => {
  const { reader, writer, open } = await newRoom(t, "hall");
  const { root } = fixture.cluster;
  const users = Array.from({ length: 500 }, (_, index) => `a${index}`);
  const add = async (user) => {
    await root.post("/v1/users", { body: { user } });
    await root.put("/v1/rooms/{room}/members/{user}", { path: { room: "hall", user }, body: {} });
  };
  for (let start = 0; start < users.length; start += 50) {
    await Promise.all(users.slice(start, start + 50).map(add));
  }
  await Promise.all(users.slice(0, 61).map((user) => reader.quorate.put("/v1/me/blocked/{user}", { path: { user } })));
  const page = await open();
  await page.locator(".qr-composer textarea").fill("@hall-w");
  await page.getByRole("option", { name: "hall-writer" }).click();
  await page.keyboard.press("Enter");
  await eventually(() => writer.room("hall").mentions === 1, "the writer is mentioned");

  await page.getByRole("button", { name: "Settings" }).click();
  await page.getByText("Blocked people").click();
  await page.getByRole("button", { name: "Show 1 more" }).click();
  await eventually(async () => (await page.getByRole("button", { name: "Unblock" }).count()) === 61, "all are shown");
});
