import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { Nodes } from "../dist/client/nodes.js";
import { Quorate } from "../dist/index.js";
import { Transport } from "../dist/client/transport.js";

const TIMEOUTS = { deadlineMs: 60_000, attemptMs: 60_000 };
const READ = { method: "GET", path: "/v1/me", headers: {} };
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
