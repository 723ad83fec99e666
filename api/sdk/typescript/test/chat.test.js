import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Chat, QuorateError } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { startProxy } from "./tcp-proxy.js";
import { until } from "./until.js";

let cluster;
let people = 0;

before(async () => {
  cluster = await startCluster();
});

after(() => cluster?.stop());

/** Signs up a new user, whose chat is closed after the test. `first` is the index of the node to try first. */
async function signUp(t, { first = 0, name = `person-${(people += 1)}`, ...options } = {}) {
  const nodes = [...cluster.urls.slice(first), ...cluster.urls.slice(0, first)];
  const chat = new Chat({ nodes, random: () => 0, ...options });
  t.after(() => chat.close());
  await chat.signUp({ user: name, password: "correct horse" });
  return chat;
}

/** Joins these users to a public room, which the first one creates and owns. */
async function joinAll(name, ...chats) {
  const rooms = [];
  for (const chat of chats) {
    rooms.push(await chat.join(name, { create: true }));
  }
  return rooms;
}

const texts = (room) => room.messages.map(({ text }) => text);
const numbers = (from, count) => Array.from({ length: count }, (_, index) => String(from + index));

test("a wrong password is refused, and the right one signs in", async (t) => {
  const { me } = await signUp(t, { name: "ann" });
  assert.equal(me.user, "ann");
  const chat = new Chat({ nodes: cluster.urls });
  t.after(() => chat.close());
  await assert.rejects(chat.signIn({ user: "ann", password: "wrong" }), (error) => {
    assert.ok(error instanceof QuorateError);
    assert.deepEqual([error.code, error.status, error.outcome], ["unauthenticated", 401, "not_applied"]);
    assert.notEqual(error.requestId, "");
    return true;
  });
  assert.equal(chat.me, undefined);
  await chat.signIn({ user: "ann", password: "correct horse", device: "phone" });
  assert.equal(chat.me.user, "ann");
});

test("a reload stays signed in until the session ends", async (t) => {
  const items = new Map();
  const storage = {
    getItem: (key) => items.get(key) ?? null,
    setItem: (key, value) => void items.set(key, value),
    removeItem: (key) => void items.delete(key),
  };
  const options = { nodes: cluster.urls, storage };
  const first = await signUp(t, options);
  first.close();

  const reloaded = new Chat(options);
  t.after(() => reloaded.close());
  assert.equal(await reloaded.resume(), true);
  assert.equal(reloaded.me.user, first.quorate.session.user);
  await until(reloaded, () => reloaded.status === "online");

  // Ending the session from elsewhere also ends the open feed.
  const { session, user } = reloaded.quorate.session;
  await cluster.root.delete("/v1/sessions/{session}", { path: { session }, query: { user } });
  await until(reloaded, () => reloaded.status === "signed-out");
  assert.equal(items.size, 0);
  assert.equal(await new Chat(options).resume(), false);

  // With two users in two tabs, signing one out keeps the other's stored session.
  const [ann, bob] = [await signUp(t, options), await signUp(t, options)];
  await ann.signOut();
  assert.equal(JSON.parse(items.get("quorate.session")).user, bob.me.user);
  await bob.signOut();
  assert.equal(items.size, 0);
});

test("two people chat while the leader is killed: nothing is lost or doubled, and the order stays", async (t) => {
  const leader = await cluster.leader();
  const [ann, bob] = [await signUp(t, { first: leader - 1 }), await signUp(t, { first: leader % 3 })];
  assert.notEqual(ann.quorate.node, bob.quorate.node);
  const rooms = await joinAll("failover", ann, bob);
  await Promise.all(rooms.map((room) => room.load()));
  const received = [];
  bob.on("message", ({ seq }) => received.push(seq));

  const [fromAnn, fromBob] = [numbers(100, 40), numbers(200, 40)];
  const sent = Promise.all([
    ...fromAnn.map((text) => rooms[0].send(text)),
    ...fromBob.map((text) => rooms[1].send(text)),
  ]);
  await until(rooms[1], () => rooms[1].messages.filter(({ state }) => state === "sent").length > 10);
  await cluster.kill(leader);
  t.after(async () => {
    cluster.start(leader);
    await cluster.ready();
  });
  assert.ok((await sent).every(({ state }) => state === "sent"));

  for (const room of rooms) {
    await until(room, () => room.messages.length === 80 && room.messages.every(({ seq }, index) => seq === index + 1));
    assert.deepEqual(
      texts(room).filter((text) => text < 200),
      fromAnn,
    );
    assert.deepEqual(
      texts(room).filter((text) => text >= 200),
      fromBob,
    );
  }
  assert.deepEqual(texts(rooms[0]), texts(rooms[1]));
  // The response to the last request may arrive before its event.
  await until({ subscribe: (check) => bob.on("message", check) }, () => received.length >= 80);
  assert.deepEqual(
    received,
    rooms[1].messages.map(({ seq }) => seq),
  );
  const { last_seq } = await cluster.root.get("/v1/rooms/{room}", { path: { room: "failover" } });
  assert.equal(last_seq, 80);
});

test("a message is shown at once, fails without a node, and is stored once when it is sent again", async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const ann = await signUp(t, { nodes: [proxy.url], deadlineMs: 4000 });
  const [room] = await joinAll("optimism", ann);
  await room.load();

  // The node stores the message, but its response is lost.
  proxy.dropsResponses = true;
  const sending = [room.send("one"), room.send("two")];
  assert.deepEqual(
    room.messages.map(({ text, state }) => [text, state]),
    [
      ["one", "pending"],
      ["two", "pending"],
    ],
  );
  const keys = room.messages.map(({ key }) => key);
  const [one, two] = await Promise.all(sending);
  assert.deepEqual([one.state, one.error.outcome], ["failed", "unknown"]);
  const { messages } = await cluster.root.get("/v1/rooms/{room}/messages", { path: { room: "optimism" } });
  assert.deepEqual([messages.length, two.state], [1, "failed"], "the second must not overtake the first");

  // The failed messages are resent automatically.
  proxy.dropsResponses = false;
  await until(room, () => room.messages.length === 2 && room.messages.every(({ state }) => state === "sent"));
  assert.deepEqual(
    room.messages.map(({ text, seq }) => [text, seq]),
    [
      ["one", 1],
      ["two", 2],
    ],
  );
  assert.deepEqual(
    room.messages.map(({ key }) => key),
    keys,
  );
});

test("a refused message waits for the user, and later messages are still sent", async (t) => {
  const [room] = await joinAll("refusals", await signUp(t));
  await room.load();
  const [refused, next] = await Promise.all([room.send({ text: "?", reply_to: 99 }), room.send("fine")]);
  assert.deepEqual([refused.state, refused.error.code, next.state], ["failed", "invalid", "sent"]);
  refused.discard();
  assert.deepEqual(texts(room), ["fine"]);
});

test("unread messages and mentions are counted on all devices", async (t) => {
  const [ann, bob] = [await signUp(t), await signUp(t, { first: 1 })];
  const phone = new Chat({ nodes: cluster.urls });
  t.after(() => phone.close());
  await phone.signIn({ user: bob.me.user, password: "correct horse" });
  const [annRoom, bobRoom] = await joinAll("counts", ann, bob);
  const onPhone = await until(phone, () => phone.room("counts"));
  const counts = ({ unread, mentions, summary }) => [summary.last_seq, unread, mentions].join();

  await annRoom.send("one");
  await annRoom.send({ text: "two", mentions: [bob.me.user] });
  await annRoom.send({ text: "apart", thread: 1 });
  await until(bobRoom, () => counts(bobRoom) === "3,2,1");
  await until(onPhone, () => counts(onPhone) === "3,2,1");
  assert.deepEqual(bob.unread, { rooms: 1, unread: 2, mentions: 1 });
  await until(annRoom, () => counts(annRoom) === "3,0,0");

  bobRoom.markRead();
  assert.equal(counts(bobRoom), "3,0,0");
  await until(onPhone, () => counts(onPhone) === "3,0,0");
  await annRoom.send("three");
  await until(bobRoom, () => counts(bobRoom) === "4,1,0");
  await bobRoom.send("An answer says that he has read it.");
  await until(onPhone, () => counts(onPhone) === "5,0,0");
  await until(annRoom, () => counts(annRoom) === "5,1,0");
  await until(bobRoom, () => counts(bobRoom) === "5,0,0");
  const { rooms } = await bob.quorate.get("/v1/overview");
  const counted = ({ read, unread, mentions, last_seq, last_message }) => [
    read,
    unread,
    mentions,
    last_seq,
    last_message,
  ];
  assert.deepEqual(counted(bobRoom.summary), counted(rooms[0]), "the store counts the same");
});

test("others see who is typing, until the message arrives", async (t) => {
  const [ann, bob] = [await signUp(t), await signUp(t, { first: 1 })];
  const [annRoom, bobRoom] = await joinAll("typing", ann, bob);
  await until(ann, () => ann.status === "online");
  bobRoom.setTyping();
  await until(annRoom, () => annRoom.typing.join() === bob.me.user);
  await bobRoom.send("done");
  await until(annRoom, () => annRoom.typing.length === 0 && annRoom.unread === 1);
  assert.deepEqual(bobRoom.typing, []);
});

test("presence is reported for the watched users", async (t) => {
  const [bob, ann] = [await signUp(t, { first: 1 }), await signUp(t)];
  // Ann's feed is still being opened at this point.
  ann.watchPresence([bob.me.user]);
  await until(ann, () => ann.presence(bob.me.user)?.state === "online");
  await bob.quorate.put("/v1/presence", { body: { state: "away", status: "lunch" } });
  await until(ann, () => ann.presence(bob.me.user)?.status === "lunch");
});

test("the feed resumes from its position after a lost connection", async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const [ann, bob] = [await signUp(t, { nodes: [proxy.url] }), await signUp(t, { first: 1 })];
  const [annRoom, bobRoom] = await joinAll("cuts", ann, bob);
  await annRoom.load();
  await until(ann, () => ann.status === "online");
  const received = [];
  ann.on("message", ({ text }) => received.push(text));

  await bobRoom.send("one");
  await until(annRoom, () => annRoom.messages.length === 1);
  proxy.isCut = true;
  proxy.cut();
  await until(ann, () => ann.status === "connecting");
  await bobRoom.send("two");
  await bob.quorate.patch("/v1/rooms/{room}/messages/{seq}", { path: { room: "cuts", seq: 1 }, body: { text: "uno" } });
  await bobRoom.send("three");
  proxy.isCut = false;
  await until(annRoom, () => annRoom.messages.length === 3 && annRoom.messages[0].text === "uno");
  assert.deepEqual(texts(annRoom), ["uno", "two", "three"]);
  assert.deepEqual(received, ["one", "two", "three"]);
  assert.equal(annRoom.unread, 3);
});

test("a client switches to another node when its own is gone", async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  const ann = await signUp(t, { nodes: [proxy.url, cluster.urls[1]] });
  await until(ann, () => ann.status === "online");
  assert.equal(ann.quorate.node, proxy.url);
  await proxy.close();
  await joinAll("elsewhere", ann);
  assert.equal(ann.quorate.node, cluster.urls[1]);
  await until(ann, () => ann.status === "online");
});

test("edits, redactions, reactions and pins reach everybody", async (t) => {
  const [ann, bob] = [await signUp(t), await signUp(t, { first: 1 })];
  const [annRoom, bobRoom] = await joinAll("changes", ann, bob);
  await Promise.all([annRoom.load(), bobRoom.load(), bobRoom.loadPins()]);
  await annRoom.send("teh");
  await annRoom.send("secret");
  await until(bobRoom, () => bobRoom.messages.length === 2);
  await annRoom.edit(1, "the");
  await annRoom.redact(2);
  await annRoom.react(1, "👍");
  await bobRoom.react(1, "👍");
  await annRoom.pin(1);
  const [first, second] = await until(
    bobRoom,
    () => bobRoom.pins.length === 1 && bobRoom.messages[0].reactions[0]?.count === 2 && bobRoom.messages,
  );
  assert.deepEqual([first.text, first.reactions], ["the", [{ key: "👍", count: 2, mine: true }]]);
  assert.ok(first.edited_at);
  assert.deepEqual([second.text, typeof second.redacted_at], [undefined, "string"]);
  assert.equal(bobRoom.summary.last_message.text, undefined, "the list of rooms must not show it either");
  await bobRoom.unreact(1, "👍");
  await until(bobRoom, () => bobRoom.messages[0].reactions[0]?.count === 1);
  assert.equal(bobRoom.messages[0].reactions[0].mine, false);

  // A freshly loaded page of history matches the state built from the feed.
  const [loaded] = await joinAll("changes", await signUp(t));
  await loaded.load();
  const shown = ({ seq, text, reactions }) => ({ seq, text, reactions });
  assert.deepEqual(loaded.messages.map(shown), bobRoom.messages.map(shown));
});

test("thread replies are kept separate from the conversation", async (t) => {
  const [ann, bob] = [await signUp(t), await signUp(t, { first: 1 })];
  const [annRoom, bobRoom] = await joinAll("threads", ann, bob);
  await Promise.all([annRoom.load(), bobRoom.load()]);
  await annRoom.send("question");
  await until(bobRoom, () => bobRoom.messages.length === 1);
  const thread = bobRoom.thread(1);
  await thread.load();
  const answer = thread.send("answer");
  assert.deepEqual(texts(thread), ["answer"]);
  await answer;
  await annRoom.thread(1).load();
  await annRoom.thread(1).send("thanks");
  // A watched thread also asks the node for its counts, and the answer may arrive before the reply's event.
  await until(thread, () => thread.unread === 1 && thread.messages.length === 2);
  assert.deepEqual(texts(thread), ["answer", "thanks"]);
  assert.deepEqual(texts(bobRoom), ["question"]);
  await until(bobRoom, () => bobRoom.messages[0].replies === 2);
  await thread.markRead();
  const { threads } = await bob.quorate.get("/v1/rooms/{room}/threads", { path: { room: "threads" } });
  assert.deepEqual([threads[0].replies, threads[0].unread], [2, 0]);
});

test("replies in a followed thread are counted until the thread is read", async (t) => {
  const [ann, bob] = [await signUp(t), await signUp(t, { first: 1 })];
  const [annRoom, bobRoom] = await joinAll("followed", ann, bob);
  const counts = ({ threadUnread, threadMentions }) => [threadUnread, threadMentions].join();
  await annRoom.send("question");
  await until(bobRoom, () => bobRoom.unread === 1);
  const [annThread, bobThread] = [annRoom.thread(1), bobRoom.thread(1)];
  await annThread.load();
  await bobThread.send("one");
  await bobThread.send({ text: "two", mentions: [ann.me.user] });
  await until(ann, () => counts(ann) === "2,1");
  assert.deepEqual([annThread.isFollowing, annThread.unread], [true, 2]);

  await bobRoom.redact(2);
  await annRoom.send("This reads the room, but not the thread.");
  await until(annRoom, () => counts(annRoom) === "1,1" && annRoom.mentions === 0);
  assert.equal(annThread.unread, 1);
  await annThread.follow(false);
  await until(annRoom, () => counts(annRoom) === "0,1");
  assert.equal(annThread.isFollowing, false);
  await annThread.follow();
  await until(annRoom, () => counts(annRoom) === "1,1");
  await annThread.markRead();
  await until(annRoom, () => counts(annRoom) === "0,0");
});

test("a redacted reply is subtracted once, even if the thread's counts arrive before the event", async (t) => {
  const [ann, bob] = [await signUp(t), await signUp(t, { first: 1 })];
  const [annRoom, bobRoom] = await joinAll("overtaken", ann, bob);
  await annRoom.send("question");
  await bobRoom.thread(1).send("one");
  await bobRoom.thread(1).send("two");
  const thread = annRoom.thread(1);
  await thread.load();
  assert.equal(thread.unread, 2);

  const apply = thread.apply.bind(thread);
  const redaction = new Promise((resolve) => {
    thread.apply = (event) => (event.event === "redact" ? resolve(event) : apply(event));
  });
  await bobRoom.redact(2);
  const counted = until(thread, () => thread.unread === 1);
  thread.refresh();
  await counted;
  apply(await redaction);
  assert.equal(thread.unread, 1);
});

test("a reply to a long thread is shown at once, and ends up after all other replies", async (t) => {
  const ann = await signUp(t);
  const [room] = await joinAll("answers", ann);
  await room.send("question");
  const answers = numbers(1, 250);
  const messages = answers.map((text) => ({ text, thread: 1 }));
  await ann.quorate.post("/v1/rooms/{room}/messages/batch", { path: { room: room.name }, body: { messages } });
  const thread = room.thread(1);
  await thread.load();
  assert.deepEqual([thread.messages.length, thread.hasNewer], [100, true]);
  const answer = thread.send("late");
  assert.equal(texts(thread).at(-1), "late");
  await answer;
  await until(thread, () => !thread.hasNewer && thread.messages.length > answers.length);
  assert.deepEqual(texts(thread), [...answers, "late"]);
});

test("a thread is paged in both directions, and read up to a reply", async (t) => {
  const [ann, bob] = [await signUp(t, { messagesMax: 150 }), await signUp(t)];
  const [room] = await joinAll("paged", ann, bob);
  await room.send("question");
  // Every other message is outside the thread, so the seqs of the replies have gaps.
  for (const first of [1, 401, 801]) {
    const messages = numbers(first, 400).flatMap((text) => [
      { text, thread: 1, ...(text === "900" && { mentions: [ann.me.user] }) },
      { text: "aside" },
    ]);
    await bob.quorate.post("/v1/rooms/{room}/messages/batch", { path: { room: room.name }, body: { messages } });
  }
  await until(room, () => room.threadUnread === 1200);
  const thread = room.thread(1);
  await thread.load();
  await thread.markRead(2 * 700);
  assert.deepEqual([thread.read, thread.unread, thread.mentions], [1400, 500, 1]);
  await room.unreadThreadList.load();
  assert.deepEqual(
    room.unreadThreadList.threads.map(({ unread, mentions }) => [unread, mentions]),
    [[500, 1]],
  );
  await thread.load({ around: "unread" });
  assert.ok(texts(thread).includes("701"));
  for (const [has, load, end] of [
    ["hasOlder", "loadOlder", numbers(1, 150)],
    ["hasNewer", "loadNewer", numbers(1051, 150)],
  ]) {
    while (thread[has]) {
      await thread[load]();
      assert.deepEqual(texts(thread), numbers(Number(texts(thread)[0]), thread.messages.length));
    }
    assert.deepEqual(texts(thread), end);
  }
});

test("replies do not evict the messages of a room, and loading skips them", async (t) => {
  const ann = await signUp(t, { messagesMax: 60 });
  const [room] = await joinAll("skipped", ann);
  const post = (messages) =>
    ann.quorate.post("/v1/rooms/{room}/messages/batch", { path: { room: room.name }, body: { messages } });
  await post(numbers(1, 120).map((text) => ({ text })));
  await post(numbers(1, 700).map((text) => ({ text, thread: 1 })));
  await room.load();
  assert.deepEqual([texts(room), room.hasOlder, room.hasNewer], [numbers(71, 50), true, false]);
  await room.loadOlder();
  assert.deepEqual([texts(room), room.hasNewer], [numbers(21, 60), true]);
  while (room.hasNewer) {
    await room.loadNewer();
  }
  assert.deepEqual(texts(room), numbers(61, 60));
});

test("a room keeps a window of its messages, and loads older and newer ones", async (t) => {
  const [ann, bob] = [await signUp(t, { messagesMax: 60 }), await signUp(t)];
  const [annRoom, bobRoom] = await joinAll("history", ann, bob);
  const messages = numbers(1, 120).map((text) => ({ text }));
  await bob.quorate.post("/v1/rooms/{room}/messages/batch", { path: { room: "history" }, body: { messages } });
  const ends = () => [annRoom.messages[0].seq, annRoom.messages.at(-1).seq, annRoom.hasOlder, annRoom.hasNewer];
  await annRoom.load();
  assert.deepEqual(ends(), [71, 120, true, false]);
  await annRoom.loadOlder();
  assert.deepEqual(ends(), [21, 80, true, true]);
  await bobRoom.send("121");
  await annRoom.loadOlder();
  assert.deepEqual(ends(), [1, 60, false, true]);
  await annRoom.loadNewer();
  assert.deepEqual(ends(), [51, 110, true, true]);
  await annRoom.loadNewer();
  assert.deepEqual(ends(), [62, 121, true, false]);
  await bobRoom.send("122");
  await until(annRoom, () => annRoom.messages.at(-1).seq === 122);
  assert.deepEqual(ends(), [63, 122, true, false]);
  await annRoom.load({ around: 30 });
  assert.ok(annRoom.messages.some(({ seq }) => seq === 30) && annRoom.hasOlder && annRoom.hasNewer);
});

test("names may contain characters that need encoding in a path", async (t) => {
  const name = "茶室#1?a=b%2F&+😀";
  const ann = await signUp(t, { name: "李%41#?" });
  const [room] = await joinAll(name, ann);
  await room.send("<b>&amp;</b>\n\u2028");
  await room.load();
  assert.deepEqual(
    [room.name, room.messages[0].sender, room.messages[0].text],
    [name, "李%41#?", "<b>&amp;</b>\n\u2028"],
  );
  const bob = await signUp(t);
  const [bobRoom] = await joinAll(name, bob);
  await bobRoom.leave();
  await until(bob, () => !bob.room(name));
});

test("invitations appear and disappear, and a direct room is named after the other user", async (t) => {
  const [ann, bob] = [await signUp(t), await signUp(t, { first: 1 })];
  await until(bob, () => bob.status === "online");
  await ann.create({ room: "circle", kind: "group" });
  const invite = { path: { room: "circle", user: bob.me.user } };
  await ann.quorate.put("/v1/rooms/{room}/invitations/{user}", invite);
  const [invitation] = await until(bob, () => bob.invitations.length === 1 && bob.invitations);
  assert.deepEqual([invitation.room, invitation.by], ["circle", ann.me.user]);
  await bob.join("circle");
  await until(bob, () => bob.invitations.length === 0);

  const direct = await ann.direct(bob.me.user);
  await direct.send("psst");
  const bobRoom = await until(bob, () => bob.rooms.find(({ summary }) => summary.kind === "direct"));
  await until(bobRoom, () => bobRoom.title === ann.me.user && bobRoom.unread === 1);
  assert.equal(bob.rooms[0], bobRoom, "the newest message comes first");
  await bob.quorate.patch("/v1/users/{user}", { path: { user: bob.me.user }, body: { display_name: "Bob" } });
  await until(ann, () => ann.person(bob.me.id)?.display_name === "Bob");
});

test("closing and resuming at once, as React does in development, keeps the state consistent", async (t) => {
  const ann = await signUp(t);
  const bob = await signUp(t);
  await joinAll("strict", ann);
  const first = ann.resume();
  ann.close();
  assert.equal(ann.status, "closed");
  const second = ann.resume();
  await Promise.all([first, second]);
  await until(ann, () => ann.status === "online");
  assert.deepEqual(
    ann.rooms.map(({ name }) => name),
    ["strict"],
  );

  // Pending messages are not sent as the next user.
  const [room] = ann.rooms;
  const sending = numbers(1, 100).map((text) => room.send(text));
  await ann.signIn({ user: bob.me.user, password: "correct horse" });
  await Promise.all(sending);
  const { messages } = await cluster.root.get("/v1/rooms/{room}/messages", { path: { room: "strict" } });
  assert.ok(messages.every(({ sender }) => sender !== bob.me.user));
});
