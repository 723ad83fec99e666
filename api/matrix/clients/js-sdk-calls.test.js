// The signalling of a MatrixRTC call with matrix-js-sdk, as Element Call uses it. No media is sent.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { conversation, findLeader } from "./js-sdk-users.js";

const CALL_MEMBER = "org.matrix.msc3401.call.member";
const TRANSPORT = { type: "livekit", livekit_service_url: "https://call.example" };
const DELAY_MS = 12_000;

/** Joins the room's call, and collects the media keys by user. */
function join(client, room) {
  const session = client.matrixRTC.getRoomSession(client.getRoom(room));
  const call = { session, keys: new Map(), errors: [], delayIds: [] };
  session.on("encryption_key_changed", (key, _index, { userId }) => {
    call.keys.set(userId, Buffer.from(key).toString("hex"));
  });
  session.on("membership_manager_error", (error) => call.errors.push(error));
  session.on("DelayIdChanged", (id) => call.delayIds.push(id));
  session.joinRoomSession([TRANSPORT], undefined, {
    manageMediaKeys: true,
    delayedLeaveEventDelayMs: DELAY_MS,
    delayedLeaveEventRestartMs: 2000,
  });
  return call;
}

const members = ({ session }) => session.memberships.map((it) => it.userId).sort();

/** From now on, no request of the client reaches a node. */
function crash(client) {
  client.stopClient();
  client.http.authedRequest = client.http.request = () => new Promise(() => {});
}

test("a crashed device leaves its call through a killed leader, and the other one stays", LONG, async (t) => {
  const { followers, kill } = await findLeader(t);
  const { ada, bob, room } = await conversation(t, true, followers);
  const levels = await ada.getStateEvent(room, "m.room.power_levels", "");
  await ada.sendStateEvent(room, "m.room.power_levels", { ...levels, events: { ...levels.events, [CALL_MEMBER]: 0 } });
  const [adas, bobs] = [join(ada, room), join(bob, room)];
  const both = [ada.getUserId(), bob.getUserId()].sort();
  await eventually(() => members(adas).length === 2 && members(bobs).length === 2, "both memberships");
  const shareKey = (user) => adas.keys.has(user) && adas.keys.get(user) === bobs.keys.get(user);
  await eventually(() => both.every(shareKey), "the keys of both");

  // After the first delay, only restarts can keep Bob in the call.
  const restartedAt = async (client, call) =>
    (await client._unstable_getDelayedEvent(call.delayIds[0])).delayed_since_ts;
  const first = await restartedAt(bob, bobs);
  await eventually(async () => (await restartedAt(bob, bobs)) > first + DELAY_MS, "Bob's restarts");
  await bob._unstable_restartScheduledDelayedEvent(bobs.delayIds[0]);
  const lastRestart = await restartedAt(bob, bobs);
  crash(bob);
  // The leader dies when two thirds of Bob's delay are over.
  await eventually(() => Date.now() > lastRestart + (2 * DELAY_MS) / 3, "most of the delay");
  await kill();
  await ada.sendTextMessage(room, "Are you still there?");
  const recoveredAt = Date.now();

  await eventually(() => members(adas).length === 1, "Bob's leave");
  const callEvents = async (client) => {
    const { chunk } = await ada.createMessagesRequest(room, null, 100, "f");
    return chunk.filter((event) => event.type === CALL_MEMBER && event.sender === client.getUserId());
  };
  const [joined, left, ...more] = await callEvents(bob);
  assert.deepEqual([joined.content.device_id, left.content, more], [bob.getDeviceId(), {}, []]);
  assert.ok(left.origin_server_ts >= lastRestart + DELAY_MS - 100, "Bob left early");
  assert.ok(left.origin_server_ts < recoveredAt + DELAY_MS - 2000, "the new leader began the delay again");

  await eventually(async () => (await restartedAt(ada, adas)) > recoveredAt + DELAY_MS, "Ada's restarts");
  assert.deepEqual([members(adas), adas.errors, adas.delayIds.length], [[ada.getUserId()], [], 1]);
  assert.equal((await callEvents(ada)).length, 1);

  // A client that hangs up sends its delayed leave at once.
  await adas.session.leaveRoomSession();
  assert.deepEqual((await callEvents(ada))[1].content, {});
  assert.deepEqual((await ada._unstable_getDelayedEvents()).scheduled, []);
});
