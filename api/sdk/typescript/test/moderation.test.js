import assert from "node:assert/strict";
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { Bus, Quorate, WebhookError, verifyCheck } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { all, newName } from "./service.js";
import { eventually, until } from "./until.js";
import { newUser } from "./users.js";

const LIMIT = { timeout: 60_000 };

let cluster;

before(async () => {
  cluster = await startCluster({ nodes: 1, settings: ["--outgoing-allow", "127.0.0.1/32"] });
});

after(() => cluster?.stop());

/** Returns two users, and a new room as each of them sees it. Ann owns it. */
async function newPair(t) {
  const [ann, bob] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls)];
  const owned = await ann.join(newName(), { create: true });
  const joined = await bob.join(owned.name);
  await Promise.all([owned.load(), joined.load()]);
  return { ann, bob, owned, joined };
}

const failure = ({ state, error }) => [state, error?.code, error?.cause];

test("a suspension closes the chat and ends streams, and the session works afterwards", LIMIT, async (t) => {
  const { admin } = cluster.root;
  const bob = await newUser(t, cluster.urls);
  const [{ user }, { session }] = [bob.me, bob.quorate];
  const states = new Bus(bob.quorate).watchLock(newName());
  await states.next();
  await until(bob, () => bob.status === "online");

  const end = new Date(Date.now() + 3_600_000);
  await admin.suspend(user, { reason: "spam", until: end });
  const { status, cause, detail } = await until(bob, () => bob.suspension);
  assert.deepEqual([status, cause, bob.status, bob.quorate.session], [403, "suspended", "closed", session]);
  assert.match(detail, /min: spam$/);
  await assert.rejects(all(states), { cause: "suspended" });
  await assert.rejects(bob.resume(), { cause: "suspended" });
  const listed = await all(admin.suspensions());
  assert.deepEqual(
    listed.map((one) => [one.user, one.reason, new Date(one.until)]),
    [[user, "spam", end]],
  );

  await admin.unsuspend(user);
  assert.equal(await bob.resume(), true);
  assert.deepEqual([bob.suspension, bob.me.user, bob.quorate.session], [undefined, user, session]);
});

test("the members follow each change, also one that overtakes the response with their list", LIMIT, async (t) => {
  const { ann, bob, owned } = await newPair(t);
  const { get } = ann.quorate;
  t.mock.method(ann.quorate, "get").mock.mockImplementationOnce(async (...input) => {
    const response = await get.apply(ann.quorate, input);
    await Promise.all([
      new Promise((done) => ann.on("member", ({ role }) => role === "moderator" && done())),
      owned.setRole(bob.me.user, "moderator"),
    ]);
    return response;
  });
  await owned.loadMembers();
  const roles = () => owned.members.map(({ role }) => role).sort();
  assert.deepEqual(roles(), ["moderator", "owner"]);

  await owned.setRole(bob.me.user, "member");
  await owned.ban(bob.me.user, { reason: "spam" });
  await until(owned, () => owned.memberCount === 1);
  assert.deepEqual(roles(), ["owner"]);
  await assert.rejects(bob.join(owned.name), { code: "banned", detail: /: spam$/ });
});

test("a message that slow mode refuses fails at once, and only retry() sends it", LIMIT, async (t) => {
  const { owned, joined } = await newPair(t);
  await owned.setPosting({ send: "moderators" });
  await until(joined, () => !joined.maySend);
  await until(owned, () => owned.summary.send === "moderators" && owned.maySend);
  assert.deepEqual(failure(await joined.send("closed")), ["failed", "forbidden", "read_only"]);

  // The wait is shorter than the client's deadline, so a client that waited would succeed.
  await owned.setPosting({ send: "all", slow_ms: 25_000 });
  await until(joined, () => joined.maySend && joined.summary.slow_ms === 25_000);
  await joined.send("one");
  const early = await joined.send("two");
  assert.deepEqual(failure(early), ["failed", "rate_limited", "slow_mode"]);
  assert.ok(early.error.retryAfterMs > 0 && early.error.retryAfterMs <= 25_000);

  await owned.setPosting({ slow_ms: 0 });
  await until(joined, () => joined.summary.slow_ms === undefined);
  await joined.send("three");
  early.retry();
  await until(owned, () => owned.messages.length === 3);
  assert.equal(owned.messages.map(({ text }) => text).join(), "one,three,two");
});

test("a guest's quota of a day fails with its wait, and `me` follows the account", LIMIT, async (t) => {
  const { admin } = cluster.root;
  const { bob, joined } = await newPair(t);
  await admin.updatePolicy({ guests: { bytes_per_day: 1000 } });
  assert.equal((await admin.policy()).guests.bytes_per_day, 1000);
  await admin.setGuest(bob.me.user, true);
  await until(bob, () => bob.me.guest);
  assert.equal((await joined.send("x".repeat(600))).state, "sent");
  const refused = await joined.send("x".repeat(600));
  assert.deepEqual(failure(refused), ["failed", "rate_limited", "quota"]);
  assert.ok(refused.error.retryAfterMs > 23 * 3_600_000);
  assert.equal((await joined.send("fits")).state, "sent");

  await admin.setGuest(bob.me.user, false);
  await cluster.root.patch("/v1/users/{user}", { path: { user: bob.me.user }, body: { role: "service" } });
  await until(bob, () => bob.me.role === "service" && !bob.me.guest);
});

test("a removed reaction disappears although its event has no key", LIMIT, async (t) => {
  const { ann, owned, joined } = await newPair(t);
  await cluster.root.admin.updatePolicy({ strict_deletion: true });
  t.after(() => cluster.root.admin.updatePolicy({ strict_deletion: false }));
  const { seq } = await joined.send("hello");
  const reply = await joined.thread(seq).send("a reply");
  const thread = owned.thread(seq);
  await thread.load();
  const shows = (view, keys) =>
    until(
      view,
      () =>
        view.messages[0]?.reactions
          .map(({ key }) => key)
          .sort()
          .join() === keys,
    );
  await joined.react(reply.seq, "word");
  for (const key of ["one", "two", "three"]) {
    await joined.react(seq, key);
  }
  await Promise.all([shows(owned, "one,three,two"), shows(thread, "word")]);

  // Each of these happens after the node has read the reactions, and before the client gets its answer.
  const meanwhile = [
    async () => {
      await joined.unreact(seq, "two");
      await joined.react(seq, "x");
      await shows(owned, "one,three,two,x");
    },
    async () => {
      await joined.react(seq, "y");
      await shows(owned, "three,two,x,y");
    },
  ];
  const get = ann.quorate.get.bind(ann.quorate);
  const routes = [];
  t.mock.method(ann.quorate, "get", async (route, input) => {
    routes.push(route.split("/").at(-1));
    const answer = await get(route, input);
    if (route.endsWith("/reactions")) {
      await meanwhile.shift()?.();
    }
    return answer;
  });
  await joined.unreact(seq, "one");
  await shows(owned, "three,x,y");
  await joined.unreact(reply.seq, "word");
  await shows(thread, "");
  assert.deepEqual(
    routes.filter((route) => ["messages", "reactions"].includes(route)),
    Array(3).fill("reactions"),
  );
});

test("a moderator dismisses a report and removes another user's reaction", LIMIT, async (t) => {
  const { bob, owned, joined } = await newPair(t);
  const { seq } = await joined.send("rude");
  await joined.react(seq, "👍");
  await until(owned, () => owned.messages[0]?.reactions.length === 1);
  await owned.unreact(seq, "👍", bob.me.user);
  await until(owned, () => owned.messages[0].reactions.length === 0);

  await owned.report(seq, "an insult");
  const [report] = await all(owned.reports());
  assert.deepEqual([report.seq, report.reason], [seq, "an insult"]);
  await owned.dismissReport(report.report);
  assert.deepEqual(await all(owned.reports()), []);
});

test("a check verifies its requests, and is asked only once if it fails", LIMIT, async (t) => {
  const { bob, joined } = await newPair(t);
  const answers = {
    darn: { action: "replace", texts: ["d**n"] },
    buy: { action: "refuse", reason: "no advertising" },
    crash: {},
  };
  const requests = [];
  const server = createServer(async (request, response) => {
    const body = await buffer(request);
    requests.push([request.headers, body]);
    const { messages } = await verifyCheck(secret, request.headers, body);
    response.end(JSON.stringify(answers[messages[0].text]));
  });
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  t.after(() => server.close().closeAllConnections());
  const bus = new Bus(cluster.root);
  const url = `http://127.0.0.1:${server.address().port}`;
  const { secret } = await bus.check("words").set({ url, room: joined.name, timeout_ms: 3000, on_failure: "refuse" });

  await joined.send("darn");
  await until(joined, () => joined.messages[0].text === "d**n");
  const refused = await joined.send("buy");
  assert.deepEqual(failure(refused), ["failed", "forbidden", "check"]);
  assert.match(refused.error.detail, /no advertising$/);
  assert.deepEqual(failure(await joined.send("crash")), ["failed", "not_ready", "check"]);
  assert.equal(requests.length, 3);

  const [headers, body] = requests[0];
  assert.deepEqual(await verifyCheck(secret, headers, body), {
    id: headers["webhook-id"],
    check: "words",
    event: "message",
    room: joined.name,
    sender: bob.me.user,
    sender_id: bob.me.id,
    guest: false,
    messages: [{ text: "darn" }],
  });
  await assert.rejects(verifyCheck(secret, headers, requests[1][1]), WebhookError);
  assert.equal((await bus.checks())[0].url, url);
  await bus.check("words").delete();
  assert.deepEqual(await bus.checks(), []);
});

test("a deleted file becomes removed in the room, its thread and its summary", LIMIT, async (t) => {
  const { bob, owned, joined } = await newPair(t);
  const files = [await bob.files.upload(new Blob(["secret"])), await bob.files.upload(new Blob(["harmless"]))];
  const { seq } = await joined.send({ files });
  const thread = owned.thread(seq);
  await thread.load();
  await thread.send({ files: files.slice(0, 1) });
  await until(thread, () => thread.messages[0].sender_id !== undefined && owned.summary.last_message?.thread === seq);

  await bob.files.delete(files[0].id);
  const copies = () => [owned.messages[0], thread.root, thread.messages[0], owned.summary.last_message];
  await eventually(() => copies().every((message) => message.files[0].removed));
  assert.deepEqual(owned.messages[0].files[1], files[1]);
  await assert.rejects(bob.files.download(files[0].id), { code: "not_found" });
});

test("an erasure removes the user's name from loaded messages and profiles", LIMIT, async (t) => {
  const { admin } = cluster.root;
  const { ann, bob, owned, joined } = await newPair(t);
  const { user, id } = bob.me;
  await joined.redact((await joined.send("redacted before")).seq);
  await joined.send("redacted by the erasure");
  await owned.send({ text: "hello", mentions: [user] });
  await until(owned, () => owned.summary.last_message?.text === "hello");
  await until(ann, () => ann.person(id));

  await admin.erase(user);
  await eventually(async () => (await all(admin.erasures())).some((one) => one.id === id && one.done_at));
  await until(owned, () => !JSON.stringify(owned.messages).includes(`"${user}"`));
  assert.deepEqual(
    owned.messages.map(({ sender, text }) => `${sender}: ${text}`),
    ["(erased): undefined", "(erased): undefined", `${ann.me.user}: hello`],
  );
  assert.notEqual(ann.person(id)?.display_name, user);
});

test("a user exports only their own data", LIMIT, async (t) => {
  const { ann, bob } = await newPair(t);
  const zip = await buffer(await bob.quorate.exportUser(bob.me.user));
  assert.ok(zip.includes("messages.jsonl"));
  assert.equal(zip.toString("latin1", zip.length - 22, zip.length - 18), "PK\x05\x06", "the zip's last record");
  await assert.rejects(ann.quorate.exportUser(bob.me.user), { code: "forbidden" });
});

test("an export whose connection breaks fails", LIMIT, async (t) => {
  const server = createServer((_, response) => response.write("PK"));
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  t.after(() => server.close());
  const zip = await new Quorate({ nodes: [`http://127.0.0.1:${server.address().port}`] }).exportUser("ann");
  server.closeAllConnections();
  await assert.rejects(buffer(zip), { code: "unreachable" });
});
