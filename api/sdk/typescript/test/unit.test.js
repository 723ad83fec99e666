import assert from "node:assert/strict";
import { test } from "node:test";
import { QuorateError } from "../dist/index.js";
import { Nodes } from "../dist/client/nodes.js";
import { Outbox } from "../dist/chat/outbox.js";
import { SavedMessages } from "../dist/chat/saved.js";
import { pathOf } from "../dist/client/path.js";
import { laterPosition } from "../dist/client/position.js";
import { SseDecoder } from "../dist/client/sse.js";
import { withEdit, withMessage, withRead } from "../dist/chat/summary.js";
import { MemoryStorage } from "./session/memory-storage.js";

test("events are the same however their bytes are split", () => {
  const text = 'event: message\r\nid: 1.1.6\r\ndata: {"a":\ndata: 1}\n\n: a comment\n\nid:7\ndata:x\n\n';
  const frames = [
    { event: "message", id: "1.1.6", data: '{"a":\n1}' },
    { event: "message", id: "7", data: "x" },
  ];
  for (let length = 1; length <= text.length; length += 1) {
    const decoder = new SseDecoder();
    const parts = text.match(new RegExp(`[^]{1,${length}}`, "g"));
    assert.deepEqual(
      parts.flatMap((part) => decoder.push(part)),
      frames,
      `parts of ${length}`,
    );
  }
});

test("a failed node is backed off, and the last one that responded is tried first", () => {
  const nodes = new Nodes(["http://a", "http://b/", "https://c/quorate/"], 0);
  const { node: a } = nodes.choose(0);
  nodes.failed(a, 0, 0, 1);
  const { node: b } = nodes.choose(0);
  nodes.failed(b, 0, 0, 1);
  const { node: c } = nodes.choose(0);
  assert.deepEqual([a.url, b.url, c.url], ["http://a", "http://b", "https://c/quorate"]);
  nodes.failed(c, 0, 7000, 1);
  assert.deepEqual(nodes.choose(0), { node: a, waitMs: 10 });
  nodes.succeeded(b);
  assert.equal(nodes.choose(10).node, b);
  assert.equal(new Nodes(["http://a", "http://b"], 0.5).preferred, "http://b");
  for (const urls of [[], ["a:1"], ["ftp://a"]]) {
    assert.throws(() => new Nodes(urls, 0), TypeError);
  }
});

test("names in paths and queries are encoded", () => {
  assert.equal(
    pathOf("/v1/rooms/{room}/messages/{seq}", { room: "茶%#?/", seq: 7 }),
    "/v1/rooms/%E8%8C%B6%25%23%3F%2F/messages/7",
  );
  assert.equal(pathOf("/v1/users", {}, { name: ["a", "b&c"], limit: undefined }), "/v1/users?name=a&name=b%26c");
  for (const room of ["", ".", ".."]) {
    assert.throws(() => pathOf("/v1/rooms/{room}", { room }), TypeError);
  }
});

test("the later position wins, number by number", () => {
  assert.equal(laterPosition("", "1.1.9"), "1.1.9");
  assert.equal(laterPosition("1.1.10", "1.1.9"), "1.1.10");
  assert.equal(laterPosition("1.1.10", "2.1.1"), "2.1.1");
});

test("messages that a summary already includes are not counted again", () => {
  const me = { user: "ann", id: 1 };
  const message = (seq, count, more) => ({ seq, count, sender_id: 2, mentions: ["ann"], ...more });
  const summary = { last_seq: 5, unread: 2, mentions: 1, read: 3, last_message: message(4, 4) };
  const counted = (changed) => [changed.unread, changed.mentions, changed.read, changed.last_seq].join();
  const same = withMessage(summary, message(5, 5), me);
  assert.equal(counted(same), "2,1,3,5");
  assert.equal(same.last_message.seq, 5);
  assert.equal(counted(withMessage(same, message(6, 6), me)), "3,2,3,6");
  assert.equal(counted(withMessage(same, message(6, 5), me)), "2,1,3,6", "an imported or system message");
  assert.equal(counted(withMessage(same, message(6, 5, { thread: 1 }), me)), "2,2,3,6");
  assert.equal(counted(withMessage(same, message(6, 6, { sender_id: 1 }), me)), "0,0,6,6");
  assert.equal(withRead(summary, { last_seq: 4, unread: 1 }), summary, "a node that is behind");
});

test("an edit with the known revision applies, and an older one does not", () => {
  const summary = { last_message: { seq: 1, rev: 7, text: "hello", mentions: ["ann"] } };
  const mentionsAfter = (rev) => withEdit(summary, { event: "edit", data: { seq: 1, rev } }).last_message.mentions;
  assert.deepEqual([6, 7].map(mentionsAfter), [["ann"], undefined]);
});

test("messages that reached no node are resent before the next one, and a refused one only on retry()", async () => {
  const posted = [];
  let problem;
  const saved = new SavedMessages();
  const outbox = new Outbox({
    saved: (userId) => saved.of(userId, {}),
    me: () => ({ user: "ann", id: 1 }),
    post: async ({ text }) => {
      if (problem) {
        throw new QuorateError(problem);
      }
      posted.push(text);
      return { seq: posted.length };
    },
    lastSeq: () => 0,
    changed: () => undefined,
  });
  const state = async (text) => (await outbox.add({ text })).state;
  problem = { detail: "refused", retryable: false };
  const refused = await outbox.add({ text: "refused" });
  problem = { detail: "no node answers" };
  assert.deepEqual(await Promise.all(["one", "two"].map(state)), ["failed", "failed"]);
  problem = undefined;
  assert.equal(await state("three"), "sent");
  assert.deepEqual(posted, ["one", "two", "three"]);
  refused.retry();
  assert.equal(await state("four"), "sent");
  assert.deepEqual(posted, ["one", "two", "three", "refused", "four"]);
  assert.throws(() => outbox.add({ text: "no JSON", attributes: { count: 1n } }), TypeError);

  outbox.end();
  assert.equal(await state("the room is over"), "failed");
});

test("a backlog is not read again for each of its messages, and fails in one change", async (t) => {
  const count = 100;
  const saved = new SavedMessages();
  let [isDown, changes, seq] = [true, 0, 0];
  const outbox = new Outbox({
    saved: (userId) => saved.of(userId, {}),
    me: () => ({ user: "ann", id: 1 }),
    post: async () => (isDown ? assert.fail("no node answers") : { seq: ++seq }),
    lastSeq: () => count,
    changed: () => (changes += 1),
  });
  // A listing reads the clock for the age of each message.
  const clock = t.mock.method(Date, "now").mock;
  await Promise.all(Array.from({ length: count }, () => outbox.add({ text: "waiting" })));
  const changesUntilFailed = changes;
  isDown = false;
  await outbox.send();
  assert.equal(seq, count);
  assert.ok(clock.callCount() < 5 * count, `${clock.callCount()} messages were read`);
  assert.equal(changesUntilFailed, count + 1);
});

for (const [kind, change] of Object.entries({
  refused: { refusal: { detail: "", retryable: false } },
  "too old": { order: 1 },
})) {
  test(`a stored message that is ${kind} causes no listing for each message of a backlog`, async () => {
    const storage = new MemoryStorage();
    const saved = new SavedMessages(storage).of(1, {});
    saved.add({ text: kind, client_id: "stored" });
    storage.forEach((text, key) => storage.set(key, JSON.stringify({ ...JSON.parse(text), ...change })));
    storage.setItem = () => assert.fail("the storage is full");
    let [listings, seq] = [0, 0];
    const outbox = new Outbox({
      saved: () => ({ ...saved, list: () => ++listings && saved.list() }),
      me: () => ({ user: "ann", id: 1 }),
      post: async () => ({ seq: ++seq }),
      lastSeq: () => 10,
      changed() {},
    });
    await Promise.all(Array.from({ length: 10 }, () => outbox.add({ text: "waiting" })));
    assert.deepEqual([seq, listings], [10, 2]);
  });
}

test("a message in memory does not overtake one that another tab has saved", async () => {
  const storage = new MemoryStorage();
  const saved = new SavedMessages(storage);
  const posted = [];
  const outbox = new Outbox({
    saved: (userId) => saved.of(userId, {}),
    me: () => ({ user: "ann", id: 1 }),
    post: async ({ text }) => ({ seq: posted.push(text) }),
    lastSeq: () => 3,
    changed() {},
  });
  void outbox.add({ text: "1" });
  new SavedMessages(storage).of(1, {}).add({ text: "2", client_id: "other", sent_at: new Date().toISOString() });
  storage.setItem = () => assert.fail("the storage is full");
  await outbox.add({ text: "3" });
  assert.deepEqual(posted, ["1", "2", "3"]);
});

test("the clients of a dead node spread over all other nodes", () => {
  const moved = { "http://b": 0, "http://c": 0, "http://d": 0 };
  for (let client = 0.5; client < 120; client++) {
    const nodes = new Nodes(["http://a", ...Object.keys(moved)], client / 120);
    if (nodes.preferred === "http://a") {
      nodes.failed(nodes.choose(0).node, 0, 0, 0);
      moved[nodes.choose(0).node.url]++;
    }
  }
  assert.deepEqual(Object.values(moved), [10, 10, 10]);
});
