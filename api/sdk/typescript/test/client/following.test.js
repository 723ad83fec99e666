// Which listed nodes a client uses. The nodes are small servers that share one list.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { describe, test } from "node:test";
import { Quorate } from "../../dist/index.js";
import { eventually } from "../until.js";

async function startNode(t, list, cluster_id = "ours") {
  const node = { requests: [], status: 200, cluster_id, current: true };
  const server = createServer(({ url, headers }, response) => {
    node.requests.push(`${url} ${headers.authorization ?? "without token"}`);
    const tag = list.join();
    const nodes = list.map((url, id) => ({ id, url, joining: false }));
    response.writeHead(url === "/v1/nodes" ? 200 : node.status, { "x-quorate-node-list": tag, connection: "close" });
    response.end(JSON.stringify({ cluster_id: node.cluster_id, tag, current: node.current, proxied: false, nodes }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return Object.assign(node, { url: `http://127.0.0.1:${server.address().port}` });
}

/** Makes a call, and waits until the client has acted on the list that its response announces. */
async function learn(client) {
  let hasChanged = false;
  client.following.onChange = () => (hasChanged = true);
  await client.get("/v1/me");
  await eventually(() => hasChanged, "the client has the list");
}

const tokensAt = ({ requests }) => requests.filter((request) => request.includes("secret")).length;

test("a client with https asks no URL with http", async (t) => {
  const nodes = ["https://a.test:443", "http://b.test:1", "https://c.test:1"].map((url) => ({ url }));
  const list = { cluster_id: "ours", tag: "1", current: true, nodes };
  const asked = new Set();
  t.mock.method(globalThis, "fetch", async (url) => {
    asked.add(new URL(url).origin);
    return Response.json(list, { headers: { "x-quorate-node-list": "1" } });
  });
  const client = new Quorate({ nodes: ["https://a.test"] });
  await learn(client);
  client.following.rest();
  assert.deepEqual([...asked], ["https://a.test", "https://c.test:1"]);
});

describe("following the cluster", { concurrency: true }, () => {
  test("the token goes neither to a node that has left, nor to another cluster at a listed URL", async (t) => {
    const list = [];
    const [first, second, foreign] = await Promise.all(["ours", "ours", "other"].map((id) => startNode(t, list, id)));
    const client = new Quorate({ nodes: [first.url], token: "secret", deadlineMs: 300 });
    list.push(first.url, second.url, foreign.url);
    await learn(client);
    list.shift();
    await learn(client);
    const before = tokensAt(first);
    await client.get("/v1/me");
    assert.equal(client.node, second.url);
    // During an election, another cluster answers at the former address.
    [second.status, second.current, first.cluster_id] = [503, false, "other"];
    list.push("no URL");
    await assert.rejects(client.get("/v1/me"));
    const asked = first.requests.length;
    await eventually(() => first.requests.length > asked + 1, "the former address was asked twice");
    await assert.rejects(client.get("/v1/me"));
    assert.deepEqual([tokensAt(first), tokensAt(foreign)], [before, 0]);
  });

  test("a client stays with a proxy, and with the URLs that its app allows", async (t) => {
    const list = [];
    const [proxy, first, second] = await Promise.all([1, 2, 3].map(() => startNode(t, list)));
    list.push(first.url, second.url);
    const behindProxy = new Quorate({ nodes: [proxy.url] });
    await behindProxy.get("/v1/me");
    await learn(new Quorate({ nodes: [first.url], followCluster: (url) => url !== second.url }));
    await eventually(() => behindProxy.following.list, "the client has the list");
    proxy.status = 503;
    await assert.rejects(behindProxy.get("/v1/me", { deadlineMs: 300 }));
    assert.deepEqual(second.requests, []);
  });
});
