// What a developer is told when `nodes` leads to no node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import https from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Quorate } from "../dist/index.js";

async function serve(t, listener, tls) {
  const server = tls ? https.createServer(tls, listener) : createServer(listener);
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  t.after(() => server.close().closeAllConnections());
  return `${tls ? "https" : "http"}://127.0.0.1:${server.address().port}`;
}

test("another server's 404 or page is reported with its URL", async (t) => {
  for (const status of [404, 200]) {
    const url = await serve(t, (_, response) => response.writeHead(status, { "content-type": "text/html" }).end());
    await assert.rejects(new Quorate({ nodes: [url] }).get("/v1/me"), {
      detail: `the answer of ${url} is not from a Quorate node: HTTP status ${status}`,
    });
  }
});

test("the deadline does not hide a failed connection, and a browser is told of --cors-origin", async (t) => {
  globalThis.location = { origin: "https://shop.example" };
  t.after(() => delete globalThis.location);
  let requests = 0;
  // The second attempt lasts until the deadline.
  const url = await serve(t, (_, response) => (requests += 1) === 1 && response.destroy());
  await assert.rejects(new Quorate({ nodes: [url], deadlineMs: 2000 }).get("/v1/me"), {
    detail: /without --cors-origin https:\/\/shop\.example/,
  });
});

test("a call fails at once if no node's certificate is trusted, and goes on while another node is left", async (t) => {
  const folder = await mkdtemp(join(tmpdir(), "quorate-client-"));
  t.after(() => rm(folder, { recursive: true }));
  execFileSync(process.env.QUORATE_BIN, ["cert", "--dir", folder, "1=127.0.0.1"], { stdio: "ignore" });
  const tls = { cert: await readFile(join(folder, "node-1.crt")), key: await readFile(join(folder, "node-1.key")) };
  const nodes = [await serve(t, assert.fail, tls), await serve(t, assert.fail, tls)];
  await assert.rejects(new Quorate({ nodes }).post("/v1/rooms", { body: { name: "tea" } }), {
    name: "QuorateError",
    code: "unreachable",
    outcome: "not_applied",
    detail: /^https:.* certificate.*NODE_EXTRA_CA_CERTS/,
  });

  // This node fails until the client has tried all three.
  let requests = 0;
  const recovering = await serve(t, (_, response) => ((requests += 1) < 4 ? response.destroy() : response.end("{}")));
  assert.deepEqual(await new Quorate({ nodes: [...nodes, recovering] }).get("/v1/me"), {});
});
