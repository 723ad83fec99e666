// matrix-js-sdk against the nodes that checks/matrix-clients has started. Ada and Bob use different nodes.
// A stopped client leaves timers behind, so the tests need `--test-force-exit`.

import assert from "node:assert/strict";
import { test } from "node:test";
import { VerificationPhase } from "matrix-js-sdk/lib/crypto-api/index.js";
import { eventually } from "../../sdk/typescript/test/until.js";
import {
  beforeSync,
  conversation,
  findLeader,
  passwordOf,
  quorate,
  readable,
  receive,
  signIn,
  signUp,
} from "./js-sdk-users.js";

const text = (body) => ({ msgtype: "m.text", body });
const related = (rel_type, event_id, more) => ({ "m.relates_to": { rel_type, event_id, ...more } });
const timeline = (client, room) => client.getRoom(room).getLiveTimeline().getEvents();

test("a new user gets push rules, and the token ends at sign-out", async (t) => {
  const user = await signUp(1);
  const ada = await signIn(t, 2, user);
  assert.equal((await ada.whoami()).user_id, `@${user}:localhost`);
  // The SDK adds some missing rules itself, but not this one.
  assert.ok((await ada.getPushRules()).global.underride.some((rule) => rule.rule_id === ".m.rule.message"));
  await ada.logout(true);
  await assert.rejects(ada.whoami(), { httpStatus: 401, errcode: "M_UNKNOWN_TOKEN" });
});

async function editReactReplyAndRedact({ ada, bob, room, first }) {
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
  const { event_id: reply } = await beforeSync(bob, () => bob.sendMessage(room, first, content));
  await eventually(() => ada.getRoom(room).getThread(first)?.findEventById(reply), "the reply in its thread");
  assert.equal((await receive(ada, room, reply)).getContent().body, "Yes.");
  await eventually(() => ada.getRoom(room).getThread(first).length === 1, "the thread's count");

  await beforeSync(ada, () => ada.redactEvent(room, first));
  await eventually(() => message().isRedacted(), "the redaction");
  assert.deepEqual((await bob.fetchRoomEvent(room, first)).content, {});
}

async function typeAndRead({ ada, bob, room, first }) {
  await ada.sendTyping(room, true, 60_000);
  await eventually(() => bob.getRoom(room).getMember(ada.getUserId()).typing, "Ada's typing");

  assert.equal(ada.getRoom(room).hasUserReadEvent(bob.getUserId(), first), false);
  await bob.sendReadReceipt(bob.getRoom(room).findEventById(first));
  await eventually(() => ada.getRoom(room).hasUserReadEvent(bob.getUserId(), first), "Bob's receipt");
}

/** Creates cross-signing keys, secret storage and a key backup, as Element does for a new user. */
async function setUpRecovery(client) {
  const crypto = client.getCrypto();
  // The first upload of cross-signing keys needs no password.
  await crypto.bootstrapCrossSigning({ authUploadDeviceSigningKeys: (upload) => upload(null) });
  const key = await crypto.createRecoveryKeyFromPassphrase();
  client.recoveryKey = key.privateKey;
  await crypto.bootstrapSecretStorage({ createSecretStorageKey: async () => key, setupNewKeyBackup: true });
  await eventually(() => crypto.getActiveSessionBackupVersion(), "the key backup");
  assert.deepEqual([await crypto.isCrossSigningReady(), await crypto.isSecretStorageReady()], [true, true]);
}

/** Waits until the backup has all room keys of the client, and returns their number. */
async function completeBackup(client) {
  const crypto = client.getCrypto();
  const { length } = await crypto.exportRoomKeys();
  await eventually(async () => (await crypto.checkKeyBackupAndEnable()).backupInfo.count === length, "the backup");
  return length;
}

const deviceStatus = (client, device) =>
  client.getCrypto().getDeviceVerificationStatus(device.getUserId(), device.getDeviceId());

const learnOfSignature = (client, device) =>
  eventually(async () => (await deviceStatus(client, device))?.signedByOwner, "the device's signature");

/** Accepts the request that `other` receives, and compares emoji on both devices. */
async function verify(other, sendRequest) {
  let received;
  other.once("crypto.verificationRequestReceived", (request) => (received = request));
  const sent = await sendRequest();
  await eventually(() => received, "the request for verification");
  await received.accept();
  await eventually(() => sent.phase === VerificationPhase.Ready, "the acceptance");
  const first = await sent.startVerification("m.sas.v1");
  await eventually(() => received.verifier, "the start of the verification");
  const verifiers = [first, received.verifier];
  const done = Promise.all(verifiers.map((verifier) => verifier.verify()));
  await eventually(() => verifiers.every((verifier) => verifier.getShowSasCallbacks()), "the emoji");
  const shown = verifiers.map((verifier) => verifier.getShowSasCallbacks());
  assert.deepEqual(shown[0].sas.emoji, shown[1].sas.emoji);
  await Promise.all(shown.map((dialog) => dialog.confirm()));
  // The SDK refers to the requests only weakly. If only `done` were awaited, they could be collected before it resolves.
  await eventually(() => [sent, received].every(({ phase }) => phase === VerificationPhase.Done), "the verification");
  await done;
}

test("two users type, read, edit, react, reply in a thread and redact", async (t) => {
  const chat = await conversation(t, false);
  await typeAndRead(chat);
  await editReactReplyAndRedact(chat);
});

test("a second device scrolls back to the room's creation", async (t) => {
  const { ada, room, first } = await conversation(t, false);
  const ids = (client) => timeline(client, room).map((event) => event.getId());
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

test("an encrypted conversation outlasts the leader, and a new device reads it from the key backup", async (t) => {
  const nodes = await findLeader(t);
  const chat = await conversation(t, true, nodes.followers);
  const { ada, bob, room, first } = chat;
  await setUpRecovery(ada);
  await typeAndRead(chat);

  const sent = new Map();
  /** Each message has a new room key, so a lost to-device message leaves one unreadable. */
  async function send(from, to) {
    await from.getCrypto().forceDiscardSession(room);
    const body = `Message at ${process.hrtime.bigint()}`;
    const { event_id: id } = await from.sendTextMessage(room, body);
    assert.equal((await receive(to, room, id)).getContent().body, body);
    sent.set(id, body);
  }
  const exchange = () => Promise.all([send(ada, bob), send(bob, ada)]);
  let isDead = false;
  const killed = nodes.kill().finally(() => (isDead = true));
  async function keepTalking() {
    while (!isDead) {
      await exchange();
    }
    await exchange();
  }
  // Bob's uploads of keys start during the election.
  await Promise.all([keepTalking(), killed.then(() => setUpRecovery(bob))]);
  await editReactReplyAndRedact(chat);

  const [roomKeys] = await Promise.all([completeBackup(ada), completeBackup(bob)]);
  assert.ok(roomKeys > sent.size);
  // Ada's only device signs out. The next one uses the node that was dead while the backup grew.
  await ada.logout(true);
  await nodes.restart();
  const phone = await signIn(t, nodes.leader, ada.getUserIdLocalpart(), 1000);
  const failed = (id) => phone.getRoom(room).findEventById(id).isDecryptionFailure();
  await eventually(() => [...sent.keys()].every(failed), "unreadable messages");

  phone.recoveryKey = ada.recoveryKey;
  const crypto = phone.getCrypto();
  await eventually(() => crypto.userHasCrossSigningKeys(), "the public cross-signing keys");
  await crypto.bootstrapCrossSigning({});
  await crypto.loadSessionBackupPrivateKeyFromSecretStorage();
  assert.equal((await crypto.restoreKeyBackup()).total, roomKeys);
  for (const [id, body] of sent) {
    assert.equal((await receive(phone, room, id)).getContent().body, body);
  }
  const messages = timeline(phone, room).filter((event) => event.getContent().body?.startsWith("Message at"));
  assert.equal(messages.length, sent.size);
  assert.ok(phone.getRoom(room).findEventById(first).isRedacted());

  await learnOfSignature(bob, phone);
  await Promise.all([send(phone, bob), send(bob, phone)]);
});

test("an encrypted room is deleted, undeleted, shown again and decrypted", async (t) => {
  const { ada, bob, room, first } = await conversation(t, true);
  const name = `matrix:${room.match(/\d+/)[0]}`;
  const bothShow = (membership) => [ada, bob].every((user) => user.getRoom(room)?.getMyMembership() === membership);
  await quorate("room", "delete", name);
  await eventually(() => bothShow("leave"), "the room's deletion");
  // Bob's client drops its copy of the history, and has to get it from the server again.
  await bob.forget(room);

  await quorate("room", "undelete", name);
  await eventually(() => bothShow("join"), "the room's return");
  const isLeave = (event) => event.getContent().membership === "leave";
  assert.ok(!ada.getRoom(room).getLiveTimeline().getEvents().some(isLeave));
  await bob.scrollback(bob.getRoom(room));
  assert.equal((await receive(bob, room, first)).getContent().body, "Is the Longjing in?");
  const { event_id: id } = await bob.sendTextMessage(room, "It is back.");
  const answer = await receive(ada, room, id);
  assert.deepEqual([answer.isEncrypted(), answer.getContent().body], [true, "It is back."]);
});

test("users and devices verify each other, and a verified device gets the key of the backup", async (t) => {
  const { ada, bob, room, first } = await conversation(t, true);
  await Promise.all([setUpRecovery(ada), setUpRecovery(bob)]);
  await Promise.all([learnOfSignature(ada, bob), learnOfSignature(bob, ada)]);
  await verify(bob, () => ada.getCrypto().requestVerificationDM(bob.getUserId(), room));
  await eventually(async () => (await deviceStatus(bob, ada)).crossSigningVerified, "Bob's trust in Ada");

  await completeBackup(ada);
  const phone = await signIn(t, 3, ada.getUserIdLocalpart());
  await eventually(() => deviceStatus(ada, phone), "the new device");
  await learnOfSignature(phone, ada);
  assert.equal(readable(phone, room, first), undefined);
  await verify(ada, () => phone.getCrypto().requestOwnUserVerification());
  // Bob and the phone trust each other through the signatures that the server has stored.
  await eventually(async () => (await deviceStatus(bob, phone))?.crossSigningVerified, "Bob's trust in the phone");
  await eventually(async () => (await deviceStatus(phone, bob))?.crossSigningVerified, "the phone's trust in Bob");
  // The SDK fetches the one missing room key by itself.
  assert.equal((await receive(phone, room, first)).getContent().body, "Is the Longjing in?");
});

test("a user who has lost the recovery key resets encryption with the password", async (t) => {
  const { ada, bob } = await conversation(t, true);
  await setUpRecovery(ada);
  const crypto = ada.getCrypto();
  const [oldKey, oldBackup] = [await crypto.getCrossSigningKeyId(), await crypto.getActiveSessionBackupVersion()];
  await crypto.resetEncryption(async (upload) => {
    const challenge = await upload(null).catch((error) => error);
    assert.equal(challenge?.httpStatus, 401);
    await upload({ ...passwordOf(ada.getUserId()), session: challenge.data.session });
  });
  const newKey = await crypto.getCrossSigningKeyId();
  assert.notEqual(newKey, oldKey);
  assert.notEqual((await crypto.checkKeyBackupAndEnable()).backupInfo.version, oldBackup);
  const knownKeys = async () => (await bob.getCrypto().getUserCrossSigningKeys(ada.getUserId()))?.master_key.keys;
  await eventually(async () => (await knownKeys())?.[`ed25519:${newKey}`], "Ada's new master key");
});
