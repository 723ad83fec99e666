import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { Nodes } from "../dist/client/nodes.js";
import { Quorate } from "../dist/index.js";
import { Transport } from "../dist/client/transport.js";
import { eventually } from "./until.js";

const TIMEOUTS = { deadlineMs: 60_000, attemptMs: 60_000 };
const READ = { method: "GET", path: "/v1/me", headers: {} };
const WRITE = { ...READ, method: "POST", isLogWrite: true };
const STREAM = { ...READ, path: "/v1/stream" };

/** Starts a node that answers with its id, unless `leaderFor` returns nothing for the request. */
async function startNode(t, id, leaderFor) {
  const server = createServer(async (request, response) => {
    const leader = await leaderFor(request);
    if (leader) {
      response.writeHead(200, { "x-quorate-node": id, "x-quorate-leader": leader });
      response[request.url === STREAM.path ? "write" : "end"](id);
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `http://127.0.0.1:${server.address().port}`;
}

test("a request leaves a silent leader once another node has replaced it", { timeout: 20_000 }, async (t) => {
  const leaders = ["1"];
  const urls = [await startNode(t, "1", () => leaders.pop()), await startNode(t, "2", () => "3")];
  const transport = new Transport(new Nodes(urls, 0), () => 0);
  assert.equal((await transport.call(READ, TIMEOUTS)).text, "1");
  assert.equal((await transport.call(READ, TIMEOUTS)).text, "2");
});

test("a long poll leaves a replaced leader, and the streams at that node end", { timeout: 20_000 }, async (t) => {
  const leaders = ["1"];
  const urls = [await startNode(t, "1", () => leaders.pop()), await startNode(t, "2", () => "3")];
  const transport = new Transport(new Nodes(urls, 0), () => 0);
  const stream = await transport.open(STREAM, TIMEOUTS, new AbortController().signal, true);
  await stream.chunks.read();
  const ended = assert.rejects(stream.chunks.read(), { name: "AbortError" });
  assert.equal((await transport.call(READ, { ...TIMEOUTS, waitMs: 30_000 })).text, "2");
  await ended;
});

test("an export goes on at a leader that was replaced", { timeout: 20_000 }, async (t) => {
  let zip;
  const leader = createServer((request, response) => {
    if (request.url.endsWith("/export")) {
      zip = response.writeHead(200, { "x-quorate-node": "1", "x-quorate-leader": "1" });
      zip.write("first");
    }
  });
  await once(leader.listen(0, "127.0.0.1"), "listening");
  t.after(() => leader.close().closeAllConnections());
  const nodes = [`http://127.0.0.1:${leader.address().port}`, await startNode(t, "2", () => "3")];
  const quorate = new Quorate({ nodes, token: "t", random: () => 0 });
  const exported = new Response(await quorate.exportUser("ada")).text();
  assert.equal(await quorate.get("/v1/me"), 2);
  zip.end(" and last");
  assert.equal(await exported, "first and last");
});

test("a request waits for a slow leader that the others still name", { timeout: 20_000 }, async (t) => {
  let [probes, answer] = [0, undefined];
  const leaders = [new Promise((resolve) => (answer = resolve)), "1"];
  const follower = () => {
    if (++probes === 3) {
      answer("1");
    }
    return "1";
  };
  const urls = [await startNode(t, "1", () => leaders.pop()), await startNode(t, "2", follower)];
  const transport = new Transport(new Nodes(urls, 0), () => 0);
  await transport.call(READ, TIMEOUTS);
  assert.equal((await transport.call(READ, TIMEOUTS)).text, "1");
});

test("writes follow the leader, and other requests stay", { timeout: 20_000 }, async (t) => {
  let leader = "3";
  const urls = await Promise.all(["1", "2", "3"].map((id) => startNode(t, id, () => leader)));
  const quorate = new Quorate({ nodes: urls, token: "t", random: () => 0 });
  const write = () => quorate.post("/v1/rooms", { body: {} });
  assert.equal(await write(), 1);
  await eventually(async () => (await write()) === 3);
  assert.equal(quorate.node, urls[2]);
  assert.equal(await quorate.get("/v1/me"), 1);
  assert.equal(await quorate.post("/v1/invite-links", { body: {} }), 1);
  await quorate.files.link("f");
  assert.equal(quorate.node, urls[0]);
  leader = "2";
  await eventually(async () => (await write()) === 2);
  // A link from the cache needs no request, so the leader has still responded last.
  t.mock.method(quorate, "post", async () => ({ url: "/file" }));
  assert.equal(await quorate.files.link("f"), `${urls[0]}/file`);
});

test("a leader that was never reached gets one probe and no write", { timeout: 20_000 }, async (t) => {
  const seen = [];
  const urls = [await startNode(t, "1", () => "2"), await startNode(t, "2", ({ url }) => void seen.push(url))];
  const transport = new Transport(new Nodes(urls, 0), () => 0);
  await transport.call(WRITE, TIMEOUTS);
  await eventually(() => seen.length > 0);
  for (let count = 0; count < 3; count++) {
    assert.equal((await transport.call(WRITE, TIMEOUTS)).text, "1");
  }
  assert.deepEqual(seen, ["/livez"]);
});

/** Returns the nodes of a client that has reached node 1 at `a`, which it prefers, and the leader at `b`. */
function knownNodes(pageOrigin) {
  const nodes = new Nodes(["http://a", "http://b"], 0, pageOrigin);
  const [a, b] = [nodes.preferredNode, ...nodes.except(nodes.preferredNode)];
  const respond = (node, id) => nodes.recordRoles(node, new Headers({ "x-quorate-node": id, "x-quorate-leader": "2" }));
  respond(a, "1");
  respond(b, "2");
  return { nodes, a, b, respond };
}

test("a leader that has failed gets no write until it responds again", () => {
  const { nodes, a, b, respond } = knownNodes();
  assert.deepEqual(nodes.beginSearch(0), []);
  nodes.failed(b, 0, 0, 0);
  respond(a, "1");
  assert.equal(nodes.choose(5000, true).node, a);
  assert.deepEqual([nodes.beginSearch(0), nodes.beginSearch(29_999), nodes.beginSearch(30_000)], [[b], [], [b]]);
  respond(b, "2");
  assert.deepEqual([nodes.choose(0, true).node, nodes.choose(5000, true).node], [a, b]);
});

test("writes stay with a load balancer, and with the page's own origin", () => {
  const [balanced, page, otherPage] = [knownNodes(), knownNodes("http://a"), knownNodes("http://app")];
  balanced.respond(balanced.a, "3");
  for (const { nodes, a } of [balanced, page]) {
    assert.equal(nodes.choose(0, true).node, a);
    assert.deepEqual(nodes.beginSearch(0), []);
  }
  assert.equal(otherPage.nodes.choose(0, true).node, otherPage.b);
});

for (const hasChanged of [false, true]) {
  const which = hasChanged ? "a new leader" : "a leader that the search found";
  test(`the first write to ${which} leaves it once it is silent and replaced`, { timeout: 20_000 }, async (t) => {
    let [leader, silent, unanswered] = ["3", undefined, 0];
    const start = (id) => startNode(t, id, () => (id === silent ? void unanswered++ : leader));
    const nodes = new Nodes(await Promise.all(["1", "2", "3"].map(start)), 0);
    const transport = new Transport(nodes, () => 0);
    await transport.call(WRITE, TIMEOUTS);
    await eventually(() => nodes.except(nodes.preferredNode).every(({ id }) => id));
    if (hasChanged) {
      leader = "2";
      await transport.call(READ, TIMEOUTS);
    }
    [silent, leader] = hasChanged ? ["2", "3"] : ["3", "2"];
    // An attempt without a watch takes 60 s.
    assert.equal((await transport.call(WRITE, TIMEOUTS, AbortSignal.timeout(5000))).text, "1");
    assert.equal(unanswered, 1);
  });
}

test("only requests that write to the log go to the leader", { timeout: 20_000 }, async (t) => {
  const urls = await Promise.all(["1", "2"].map((id) => startNode(t, id, () => "2")));
  const quorate = new Quorate({ nodes: urls, token: "t", random: () => 0 });
  await eventually(async () => (await quorate.post("/v1/rooms", { body: {} })) === 2);
  const expected = {
    "post /v1/cluster/skip": 1,
    "post /v1/cluster/snapshot": 1,
    "post /v1/cluster/nodes/{id}/refill": 1,
    "post /v1/files/{file}/link": 1,
    "post /v1/invite-links/preview": 1,
    "post /v1/mail/test": 1,
    "post /v1/me/confirmation/begin": 1,
    "post /v1/me/passkeys/begin": 1,
    "post /v1/me/totp/begin": 1,
    "put /v1/presence": 1,
    "post /v1/push/apps/{app}/test": 1,
    "post /v1/rooms/{room}/messages/{seq}/append": 1,
    "post /v1/rooms/{room}/signals": 1,
    "put /v1/rooms/{room}/typing": 1,
    "post /v1/sessions/passkey/begin": 1,
    "post /v1/rooms/{room}/messages/{seq}/stop": 2,
  };
  const answered = {};
  for (const route of Object.keys(expected)) {
    const [method, template] = route.split(" ");
    answered[route] = await quorate[method](template, { path: { id: 2, file: "f", app: "app", room: "r", seq: 1 } });
  }
  assert.deepEqual(answered, expected);
});
