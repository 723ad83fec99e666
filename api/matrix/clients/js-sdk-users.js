// Users of matrix-js-sdk with Rust crypto, and the nodes that checks/matrix-clients has started.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { join } from "node:path";
import { promisify } from "node:util";
import { createClient } from "matrix-js-sdk";
import { RustBackupManager } from "matrix-js-sdk/lib/rust-crypto/backup.js";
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

// The SDK waits for up to ten seconds before it uploads a room key to the backup.
RustBackupManager.maxBackupLoopStartDelayMillis = 0;

const PASSWORD = "correct horse";
const ENCRYPTION = { type: "m.room.encryption", state_key: "", content: { algorithm: "m.megolm.v1.aes-sha2" } };
const CLUSTER = join(import.meta.dirname, "../../../cluster-scripts/cluster");

const urlOf = (node) => `http://127.0.0.1:${Number(process.env.TEST_CLIENT_PORT) + node}`;
const cluster = async (...words) => (await promisify(execFile)(CLUSTER, words)).stdout;

/** Runs a command of `quorate` as root. */
export function quorate(...words) {
  const env = { ...process.env, QUORATE_ENDPOINTS: urlOf(1), QUORATE_TOKEN: process.env.QUORATE_ROOT_TOKEN };
  return promisify(execFile)(process.env.QUORATE_BIN, words, { env });
}

/** Returns the leader's number, those of the followers, and functions that kill and restart the leader. */
export async function findLeader(t) {
  const leader = Number(await cluster("leader"));
  let killed = null;
  async function restart() {
    if (killed) {
      await killed;
      killed = null;
      await cluster("restart", leader);
      await eventually(async () => (await fetch(`${urlOf(leader)}/readyz`)).ok, "the restarted node");
    }
  }
  t.after(restart);
  const kill = () => (killed = cluster("kill", leader));
  return { leader, followers: [1, 2, 3].filter((node) => node !== leader), kill, restart };
}

export async function signUp(node) {
  const user = `user-${randomUUID().slice(0, 8)}`;
  const auth = { type: "m.login.dummy" };
  const anonymous = createClient({ baseUrl: urlOf(node) });
  await anonymous.registerRequest({ username: user, password: PASSWORD, auth, inhibit_login: true });
  return user;
}

export const passwordOf = (user) => ({
  type: "m.login.password",
  identifier: { type: "m.id.user", user },
  password: PASSWORD,
});

/**
 * Signs in, uploads keys, and starts to sync with lazy loading and threads, as Element does. The SDK repeats most
 * failed requests silently, so a failed sync or an error of the server fails the test.
 */
export async function signIn(t, node, user, initialSyncLimit = 20) {
  const baseUrl = urlOf(node);
  const session = await createClient({ baseUrl }).loginRequest(passwordOf(user));
  const { access_token: accessToken, user_id: userId, device_id: deviceId } = session;
  const errors = [];
  async function fetchFn(url, options) {
    const response = await fetch(url, options);
    if (response.status >= 500) {
      errors.push(`${options.method} ${url}: ${response.status}`);
    }
    if (url.pathname.endsWith("/sync")) {
      await client.syncsHeld;
    }
    return response;
  }
  const cryptoCallbacks = {
    getSecretStorageKey: ({ keys }) => (client.recoveryKey ? [Object.keys(keys)[0], client.recoveryKey] : null),
  };
  const options = { baseUrl, accessToken, userId, deviceId, timelineSupport: true, fetchFn, cryptoCallbacks };
  const client = createClient(options);
  client.on("sync", (_state, _previous, data) => client.clientRunning && data?.error && errors.push(data.error));
  client.on("sync.unexpectedError", (error) => errors.push(error));
  t.after(() => {
    client.stopClient();
    assert.deepEqual(errors, []);
  });
  await client.initRustCrypto({ useIndexedDB: false });
  // Stopping would free the crypto machine, and work that is still under way would fail with an unhandled rejection.
  client.getCrypto().stop = () => {};
  await client.startClient({ initialSyncLimit, lazyLoadMembers: true, threadSupport: true });
  await eventually(() => client.isInitialSyncComplete(), "the first sync");
  const keyCount = async () => (await client.uploadKeysRequest({})).one_time_key_counts.signed_curve25519;
  await eventually(keyCount, "the one-time keys");
  return client;
}

/**
 * Sends an event that involves a thread, and holds the client's syncs back until the send is answered. If a sync brings
 * such an event first, the SDK does not find its local echo and fails the send, although the event was sent.
 * The nodes delay that sync a little, which is not always enough on a busy machine.
 */
export function beforeSync(client, send) {
  const sent = send();
  client.syncsHeld = Promise.allSettled([sent]);
  return sent;
}

/** Returns the event if the client has it and can read it. */
export function readable(client, room, id) {
  const event = client.getRoom(room)?.findEventById(id);
  return event && event.getType() !== "m.room.encrypted" && !event.isDecryptionFailure() ? event : undefined;
}

/** Waits until the client can read the event, and returns it. */
export async function receive(client, room, id) {
  await eventually(() => readable(client, room, id), `the event ${id}`);
  return readable(client, room, id);
}

/** Returns Ada and Bob at different nodes, and their private room, in which Bob has received Ada's first message. */
export async function conversation(t, encrypted, nodes = [1, 2]) {
  const [ada, bob] = await Promise.all(nodes.map(async (node) => signIn(t, node, await signUp(node))));
  const { room_id: room } = await ada.createRoom({
    name: "Tea house",
    preset: "private_chat",
    invite: [bob.getUserId()],
    initial_state: encrypted ? [ENCRYPTION] : [],
  });
  await eventually(() => bob.getRoom(room)?.getMyMembership() === "invite", "the invitation");
  assert.equal(bob.getRoom(room).name, "Tea house");
  await bob.joinRoom(room);
  await eventually(() => ada.getRoom(room)?.getJoinedMemberCount() === 2, "Bob's join");
  const { event_id: first } = await ada.sendTextMessage(room, "Is the Longjing in?");
  assert.equal((await receive(bob, room, first)).isEncrypted(), encrypted);
  return { ada, bob, room, first };
}
