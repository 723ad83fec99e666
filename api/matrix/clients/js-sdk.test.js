// matrix-js-sdk against the nodes that check-matrix-clients has started. Ada and Bob use different nodes.
// A stopped client leaves timers behind, so the tests need `--test-force-exit`.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { createClient } from "matrix-js-sdk";
import { eventually } from "../../sdk/typescript/test/until.js";

// The SDK asks for Node 22. This function is all that it needs and Node 20 lacks.
Promise.withResolvers ??= () => {
  const resolvers = {};
  resolvers.promise = new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject }));
  return resolvers;
};

// The SDK logs every request, and each of its loggers has its own level.
for (const level of ["debug", "info", "log", "warn", "error"]) {
  console[level] = () => {};
}

const PASSWORD = "correct horse";
const urlOf = (node) => `http://127.0.0.1:${Number(process.env.TEST_CLIENT_PORT) + node}`;
const text = (body) => ({ msgtype: "m.text", body });
const related = (rel_type, event_id, more) => ({ "m.relates_to": { rel_type, event_id, ...more } });

async function signUp(node) {
  const user = `user-${randomUUID().slice(0, 8)}`;
  const auth = { type: "m.login.dummy" };
  const anonymous = createClient({ baseUrl: urlOf(node) });
  await anonymous.registerRequest({ username: user, password: PASSWORD, auth, inhibit_login: true });
  return user;
}

/** Signs in and starts to sync with lazy loading and threads, as Element does. A failed sync fails the test. */
async function signIn(t, node, user, initialSyncLimit = 20) {
  const baseUrl = urlOf(node);
  const login = { type: "m.login.password", identifier: { type: "m.id.user", user }, password: PASSWORD };
  const session = await createClient({ baseUrl }).loginRequest(login);
  const { access_token: accessToken, user_id: userId, device_id: deviceId } = session;
  const client = createClient({ baseUrl, accessToken, userId, deviceId, timelineSupport: true });
  const errors = [];
  client.on("sync", (_state, _previous, data) => data?.error && errors.push(data.error));
  client.on("sync.unexpectedError", (error) => errors.push(error));
  t.after(() => {
    client.stopClient();
    assert.deepEqual(errors, []);
  });
  await client.startClient({ initialSyncLimit, lazyLoadMembers: true, threadSupport: true });
  await eventually(() => client.isInitialSyncComplete(), "the first sync");
  return client;
}

/**
 * Returns a client of the same session that does not sync, for events that involve a thread. If the sync brings such
 * an event before the send is answered, the SDK may not find its local echo, and then fails the send.
 */
const withoutSync = (client) =>
  createClient({ baseUrl: client.baseUrl, accessToken: client.getAccessToken(), userId: client.getUserId() });

/** Returns Ada, Bob and their private room, in which Bob has received Ada's first message. */
async function conversation(t) {
  const [ada, bob] = await Promise.all([1, 2].map(async (node) => signIn(t, node, await signUp(node))));
  const { room_id: room } = await ada.createRoom({
    name: "Tea house",
    preset: "private_chat",
    invite: [bob.getUserId()],
  });
  await eventually(() => bob.getRoom(room)?.getMyMembership() === "invite", "the invitation");
  assert.equal(bob.getRoom(room).name, "Tea house");
  await bob.joinRoom(room);
  await eventually(() => ada.getRoom(room)?.getJoinedMemberCount() === 2, "Bob's join");
  const { event_id: first } = await ada.sendTextMessage(room, "Is the Longjing in?");
  await eventually(() => bob.getRoom(room).findEventById(first), "the message");
  return { ada, bob, room, first };
}

test("a new user gets push rules, and the token ends at sign-out", async (t) => {
  const user = await signUp(1);
  const ada = await signIn(t, 2, user);
  assert.equal((await ada.whoami()).user_id, `@${user}:localhost`);
  // The SDK adds some missing rules itself, but not this one.
  assert.ok((await ada.getPushRules()).global.underride.some((rule) => rule.rule_id === ".m.rule.message"));
  await ada.logout(true);
  await assert.rejects(ada.whoami(), { httpStatus: 401, errcode: "M_UNKNOWN_TOKEN" });
});

test("a message is edited, gets a reaction and a thread, and is redacted", async (t) => {
  const { ada, bob, room, first } = await conversation(t);
  const message = () => bob.getRoom(room).findEventById(first);
  assert.deepEqual([message().getSender(), message().getContent()], [ada.getUserId(), text("Is the Longjing in?")]);

  await ada.sendMessage(room, {
    ...text("* Is it in?"),
    "m.new_content": text("Is it in?"),
    ...related("m.replace", first),
  });
  await eventually(() => message().getContent().body === "Is it in?", "the edit");

  await bob.sendEvent(room, "m.reaction", related("m.annotation", first, { key: "👍" }));
  const reactions = () => ada.getRoom(room).relations.getChildEventsForEvent(first, "m.annotation", "m.reaction");
  await eventually(reactions, "the reaction");
  assert.deepEqual(
    reactions()
      .getRelations()
      .map((event) => event.getRelation().key),
    ["👍"],
  );

  const content = { ...text("Yes."), ...related("m.thread", first) };
  const { event_id: reply } = await withoutSync(bob).sendMessage(room, first, content);
  await eventually(() => ada.getRoom(room).getThread(first)?.findEventById(reply), "the reply in its thread");
  await eventually(() => ada.getRoom(room).getThread(first).length === 1, "the thread's count");

  await withoutSync(ada).redactEvent(room, first);
  await eventually(() => message().isRedacted(), "the redaction");
  assert.deepEqual((await bob.fetchRoomEvent(room, first)).content, {});
});

test("typing and receipts reach the other member", async (t) => {
  const { ada, bob, room, first } = await conversation(t);
  await ada.sendTyping(room, true, 60_000);
  await eventually(() => bob.getRoom(room).getMember(ada.getUserId()).typing, "Ada's typing");

  assert.equal(ada.getRoom(room).hasUserReadEvent(bob.getUserId(), first), false);
  await bob.sendReadReceipt(bob.getRoom(room).findEventById(first));
  await eventually(() => ada.getRoom(room).hasUserReadEvent(bob.getUserId(), first), "Bob's receipt");
});

test("a second device scrolls back to the room's creation", async (t) => {
  const { ada, room, first } = await conversation(t);
  const ids = (client) =>
    client
      .getRoom(room)
      .getLiveTimeline()
      .getEvents()
      .map((event) => event.getId());
  const phone = await signIn(t, 3, ada.getUserIdLocalpart(), 1);
  assert.deepEqual(ids(phone), [first]);
  await phone.scrollback(phone.getRoom(room), 20);
  assert.equal(phone.getRoom(room).getLiveTimeline().getEvents()[0].getType(), "m.room.create");
  // The sender shows its message once, because the sync names its transaction id.
  await eventually(() => ada.getRoom(room).findEventById(first).status === null, "the echo of the message");
  assert.deepEqual(ids(phone), ids(ada));
});

test("an upload is downloaded with a token", async (t) => {
  const ada = await signIn(t, 1, await signUp(1));
  const upload = await ada.uploadContent(Buffer.from("hello file"), { name: "tea.txt", type: "text/plain" });
  const url = ada.mxcUrlToHttp(upload.content_uri, undefined, undefined, undefined, false, true, true);
  const response = await fetch(url, { headers: { authorization: `Bearer ${ada.getAccessToken()}` } });
  assert.deepEqual([response.status, await response.text()], [200, "hello file"]);
  assert.equal((await fetch(url)).status, 401);
});
