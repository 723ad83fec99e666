// Element Call against three nodes and a stand-in for LiveKit. cluster-scripts/checks/element-call runs these tests.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { extname } from "node:path";
import { before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { eventually } from "../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "../../web/test/browser.js";
import { KEY, LiveKit, SECRET } from "./livekit.js";

const NODES = process.env.QUORATE_ENDPOINTS.split(",");
const CLUSTER = fileURLToPath(new URL("../../../cluster-scripts/cluster", import.meta.url));
const MEMBER = "org.matrix.msc3401.call.member";
const SERVICE = `${NODES[0]}/_matrix/livekit`;
const TYPES = { ".js": "text/javascript", ".css": "text/css", ".html": "text/html", ".wasm": "application/wasm" };

const run = async (program, words) => (await promisify(execFile)(program, words)).stdout.trim();
const quorate = (...words) => run(process.env.QUORATE_BIN, words);
const cluster = (...words) => run(CLUSTER, words);
const findings = () => quorate("doctor").catch((error) => error.stdout);
const hash = (...parts) => createHash("sha256").update(JSON.stringify(parts)).digest("base64").replace(/=+$/, "");

async function request(method, url, token, body) {
  const headers = { "content-type": "application/json", ...(token && { authorization: `Bearer ${token}` }) };
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
  return { status: response.status, body: await response.json().catch(() => undefined) };
}

class User {
  static async signUp() {
    const user = Object.assign(new User(), { name: `u${randomUUID().slice(0, 8)}` });
    const body = { username: user.name, password: "correct horse", auth: { type: "m.login.dummy" } };
    const { access_token, user_id, device_id } = await user.must("POST", "/_matrix/client/v3/register", body);
    return Object.assign(user, { token: access_token, id: user_id, device: device_id });
  }

  ask(method, path, body) {
    return request(method, NODES[0] + path, this.token, body);
  }

  async must(method, path, body) {
    const answer = await this.ask(method, path, body);
    assert.ok(answer.status < 300, `${path}: ${JSON.stringify(answer)}`);
    return answer.body;
  }

  openId() {
    return this.must("POST", `/_matrix/client/v3/user/${this.id}/openid/request_token`, {});
  }

  /** Asks each route for a token, and returns the answers. */
  async askForTokens(room_id, openid_token) {
    openid_token ??= await this.openId();
    const [slot_id, member] = ["m.call#ROOM", { id: "m", claimed_user_id: this.id, claimed_device_id: this.device }];
    const direct = { url: livekit.url, room_id, slot_id, member_id: "m" };
    return Promise.all([
      request("POST", `${SERVICE}/sfu/get`, undefined, { room: room_id, openid_token, device_id: this.device }),
      request("POST", `${SERVICE}/get_token`, undefined, { room_id, slot_id, openid_token, member }),
      this.ask("POST", "/_matrix/client/v1/rtc/livekit/get_token", direct),
      this.ask("POST", "/_matrix/client/unstable/io.element.msc4195/rtc/livekit/get_token", direct),
    ]);
  }

  /** Joins as a client does: with a state event, and with a connection. */
  async joinCall(room, content = {}) {
    const path = `${room.path}/state/${MEMBER}/_${this.id}_${this.device}_m.call`;
    await this.must("PUT", path, { application: "m.call", call_id: "", device_id: this.device, ...content });
    const [{ body }] = await this.askForTokens(room.id);
    return { jwt: body.jwt, ...(await livekit.connect(body.jwt)) };
  }
}

/** Makes a room through one of the APIs. The first user owns it. */
async function newRoom(api, owner, ...members) {
  const room = { name: `r${randomUUID().slice(0, 8)}` };
  if (api === "native") {
    await owner.must("POST", "/v1/rooms", { room: room.name, kind: "public" });
    room.id = (await owner.must("GET", `/_matrix/client/v3/directory/room/%23${room.name}:localhost`)).room_id;
  } else {
    room.id = (await owner.must("POST", "/_matrix/client/v3/createRoom", { preset: "public_chat" })).room_id;
    room.name = `matrix:${parseInt(room.id.slice(1))}`;
  }
  room.path = `/_matrix/client/v3/rooms/${room.id}`;
  for (const member of members) {
    await member.must("POST", `${room.path}/join`, {});
  }
  room.callers = async () => {
    const state = await owner.must("GET", `${room.path}/state`);
    return state.filter(({ type, content }) => type === MEMBER && content.application).map(({ sender }) => sender);
  };
  room.isInCall = async () => (await owner.must("GET", `/v1/rooms/${room.name}`)).matrix_call === true;
  room.callLevel = async () => (await owner.must("GET", `${room.path}/state/m.room.power_levels`)).events[MEMBER];
  return room;
}

const livekit = await LiveKit.start();
const [ada, ben] = [await User.signUp(), await User.signUp()];
const olderRooms = [await newRoom("native", ada, ben), await newRoom("matrix", ada, ben)];

before(async () => {
  await quorate("setting", "set", `public-url=${NODES[0]}`);
  assert.deepEqual((await ada.must("GET", "/_matrix/client/v1/rtc/transports")).transports, []);
  await quorate("setting", "set", `livekit=${livekit.setting}`);
  for (const room of olderRooms) {
    await eventually(async () => (await room.callLevel()) === 0, "the level for calls in an older room");
  }
});

test("the nodes announce the server, and never show its secret", async () => {
  const transports = [{ type: "livekit", livekit_service_url: SERVICE }];
  const unstable = "/_matrix/client/unstable/org.matrix.msc4143/rtc/transports";
  assert.deepEqual(await ada.must("GET", unstable), { rtc_transports: transports });
  assert.equal((await request("GET", NODES[0] + unstable)).status, 401);
  assert.deepEqual((await ada.must("GET", "/.well-known/matrix/client"))["org.matrix.msc4143.rtc_foci"], transports);
  const stable = await ada.must("GET", "/_matrix/client/v1/rtc/transports");
  assert.deepEqual(stable.transports, [{ type: "m.livekit", url: livekit.url }]);
  const settings = await quorate("setting", "list");
  assert.ok(settings.includes(`${KEY}:(secret)@`), settings);
  for (const text of [settings, await (await fetch(`${NODES[0]}/metrics`)).text()]) {
    assert.ok(!text.includes(SECRET));
  }
});

test("LiveKit's library accepts the tokens of a member, in old and new rooms of both APIs", async () => {
  for (const room of [...olderRooms, await newRoom("native", ada, ben), await newRoom("matrix", ada, ben)]) {
    assert.equal(await room.callLevel(), 0);
    const claims = await Promise.all((await ben.askForTokens(room.id)).map(({ body }) => livekit.verify(body.jwt)));
    assert.deepEqual(
      claims.map(({ sub }) => sub),
      [`${ben.id}:${ben.device}`, hash(ben.id, ben.device, "m"), hash(ben.id, "m"), hash(ben.id, "m")],
    );
    const rights = { canPublish: true, canPublishData: true, canSubscribe: true, canUpdateOwnMetadata: false };
    for (const { video } of claims) {
      assert.deepEqual(video, { room: hash(room.id, "m.call#room", "localhost"), roomJoin: true, ...rights });
    }
  }
});

test("an outsider, a banned user and a wrong request get no token", async () => {
  const [room, cyd] = [await newRoom("native", ada, ben), await User.signUp()];
  const statuses = async (answers) => (await answers).map(({ status }) => status);
  const earlier = await ben.openId();
  await ada.must("POST", `${room.path}/ban`, { user_id: ben.id });
  assert.deepEqual(await statuses(ben.askForTokens(room.id, earlier)), [403, 403, 403, 403]);
  assert.deepEqual(await statuses(cyd.askForTokens(room.id)), [403, 403, 403, 403]);
  assert.deepEqual(await statuses(ada.askForTokens("!unknown:localhost")), [403, 403, 403, 403]);
  assert.deepEqual(await statuses(ada.askForTokens(room.id, { access_token: "wrong" })), [401, 401, 200, 200]);
  const otherDevice = { room: room.id, openid_token: await ada.openId(), device_id: "OTHER" };
  assert.equal((await request("POST", `${SERVICE}/sfu/get`, undefined, otherDevice)).status, 403);
  const good = { url: livekit.url, room_id: room.id, slot_id: "m.call#room", member_id: "m" };
  for (const bad of [{ url: `${livekit.url}/other` }, { slot_id: "other" }, { member_id: "" }, { room_id: 1 }]) {
    assert.equal((await ada.ask("POST", "/_matrix/client/v1/rtc/livekit/get_token", { ...good, ...bad })).status, 400);
  }
});

test("a member whose requests wait for a slow server does not delay another member", async (t) => {
  const [slow, other] = [await newRoom("matrix", ben), olderRooms[0]];
  let [held, release] = [0];
  const released = new Promise((resolve) => (release = resolve));
  livekit.beforeCreation = async (name) => {
    if (name === hash(slow.id, "m.call#room", "localhost")) {
      held += 1;
      await released;
    }
  };
  t.after(release);
  const openId = await ben.openId();
  const waiting = Promise.all([ben.askForTokens(slow.id, openId), ben.askForTokens(slow.id, openId)]);
  await eventually(() => held >= 2, "the first requests at the server");
  const answers = await ada.askForTokens(other.id);
  assert.equal(held, 2);
  release();
  for (const { status } of [...answers, ...(await waiting).flat()]) {
    assert.equal(status, 200);
  }
});

const ENDINGS = {
  ban: (room, user) => ada.must("POST", `${room.path}/ban`, { user_id: user.id }),
  removal: (room, user) => ada.must("DELETE", `/v1/rooms/${room.name}/members/${user.name}`),
  leave: (room, user) => user.must("POST", `${room.path}/leave`, {}),
  "sign-out": (_, user) => user.must("POST", "/_matrix/client/v3/logout", {}),
  suspension: (_, user) => quorate("user", "suspend", user.name, "--reason", "spam"),
  deletion: (_, user) => quorate("user", "delete", user.name),
};

for (const api of ["native", "matrix"]) {
  test(`${api} room: each loss of access ends the membership and the connection, and no other`, async () => {
    const users = [];
    for (const name of Object.keys(ENDINGS)) {
      users.push(Object.assign(await User.signUp(), { ending: name }));
    }
    const room = await newRoom(api, ada, ...users);
    const own = await ada.joinCall(room);
    const foreign = { identity: "of another server", metadata: own.metadata.replace("localhost", "elsewhere") };
    livekit.rooms.get(own.video.room).set(foreign.identity, foreign);
    for (const user of users) {
      user.claims = await user.joinCall(room);
      await ENDINGS[user.ending](room, user);
    }
    for (const { claims, ending } of users) {
      await eventually(() => !livekit.has(claims), `the end of the connection after a ${ending}`);
    }
    await eventually(async () => (await room.callers()).join() === ada.id, "the end of the memberships");
    assert.ok(livekit.has(own) && (await room.isInCall()));

    await quorate("room", "delete", room.name);
    await eventually(() => !livekit.has(own), "the end of the connection after the room's deletion");
    assert.ok(!livekit.removed.includes(foreign.identity));
    await quorate("room", "undelete", room.name);
    await eventually(async () => (await ada.ask("GET", `${room.path}/state`)).status === 200, "the room's return");
    assert.deepEqual([await room.callers(), await room.isInCall()], [[], false]);
  });
}

test("a membership expires, and /v1 then shows no call", async () => {
  const room = await newRoom("native", ada, ben);
  await ben.joinCall(room);
  assert.ok(await room.isInCall());
  assert.match(await quorate("room", "show", room.name), /call +running/);
  await ben.joinCall(room, { expires: 1 });
  await eventually(async () => !(await room.isInCall()), "the end of the call");
  assert.deepEqual(await room.callers(), []);
});

test("doctor reports a wrong secret, and nobody gets a token meanwhile", async () => {
  livekit.secret = SECRET.toUpperCase();
  await eventually(async () => (await findings()).includes("the LiveKit server refuses"), "the finding");
  assert.equal((await ada.askForTokens(olderRooms[0].id))[0].status, 502);
  livekit.secret = SECRET;
  await eventually(async () => !(await findings()).includes("LiveKit"), "the end of the finding");
});

test("doctor reports on a new value of the setting at once", async () => {
  await quorate("setting", "set", `livekit=${livekit.setting.replace(SECRET, SECRET.toUpperCase())}`);
  assert.match(await findings(), /the LiveKit server refuses/);
  await quorate("setting", "set", `livekit="${livekit.setting}"`);
  assert.doesNotMatch(await findings(), /LiveKit/);
});

test("a new leader removes a banned user, also when they return with their token", async () => {
  const room = await newRoom("matrix", ada, ben);
  const claims = await ben.joinCall(room);
  // The first leader cannot remove anybody.
  livekit.secret = SECRET.toUpperCase();
  await ENDINGS.ban(room, ben);
  const [node] = (await cluster("kill", "leader", "-9")).match(/\d+/);
  assert.ok(livekit.has(claims));
  livekit.secret = SECRET;
  await eventually(() => !livekit.has(claims), "the removal");
  await livekit.connect(claims.jwt);
  await eventually(() => !livekit.has(claims), "the second removal");
  await cluster("restart", node);
  await eventually(async () => (await fetch(`${NODES[node - 1]}/readyz`).catch(() => ({}))).ok, "the restarted node");
});

/** Serves Element Call, and a page that embeds it. Its configuration names no other host, and no analytics. */
async function serveWidget() {
  const config = { default_server_config: { "m.homeserver": { base_url: NODES[0], server_name: "localhost" } } };
  const contentOf = (path) =>
    ({
      "/index.html": () => '<body><script src="api.js"></script><script src="host.js"></script>',
      "/host.js": () => readFile("host.js"),
      "/api.js": () => readFile("node_modules/matrix-widget-api/dist/api.js"),
      "/call/config.json": () => JSON.stringify(config),
    })[path]?.() ?? readFile(`node_modules/@element-hq/element-call-embedded/dist/${path.slice("/call/".length)}`);
  const server = createServer(async (request, response) => {
    const path = new URL(request.url, "http://127.0.0.1").pathname;
    const body = await Promise.resolve(contentOf(path)).catch(() => undefined);
    response.writeHead(body ? 200 : 404, { "content-type": TYPES[extname(path)] ?? "application/octet-stream" });
    response.end(body);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return `http://127.0.0.1:${server.address().port}/index.html`;
}

test("Element Call joins for a plain member of a native room, and connects to the media server", async (t) => {
  const room = await newRoom("native", ada, ben);
  const browser = await startBrowser(["--use-fake-ui-for-media-stream"]);
  t.after(() => browser.close());
  const page = await openPage(browser, await serveWidget());
  const log = [];
  page.on("console", (message) => log.push(message.text()));
  const user = { baseUrl: NODES[0], token: ben.token, userId: ben.id, deviceId: ben.device, roomId: room.id };
  await page.evaluate((user) => void globalThis.openCall(user), user);
  try {
    const claims = await eventually(() => livekit.connections[0], "a connection", 120_000);
    assert.equal(claims.sub, `${ben.id}:${ben.device}`);
    assert.equal(claims.video.room, hash(room.id, "m.call#room", "localhost"));
    await eventually(async () => (await room.callers()).join() === ben.id, "the membership");
    assert.ok(await room.isInCall());
  } catch (error) {
    console.log([...page.problems, ...log].join("\n"));
    throw error;
  }
  // Its delayed leave ends the call of a client that has crashed.
  await browser.close();
  await eventually(async () => !(await room.isInCall()), "the end of the call", 120_000);
});
