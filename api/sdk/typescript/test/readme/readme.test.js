// Type-checks the JavaScript blocks of README.md, and runs them against a node.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Bus, Chat } from "../../dist/index.js";
import { startCluster } from "../cluster.js";
import { startEndpoint } from "../endpoint.js";
import { serviceToken } from "../service.js";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const readme = readFileSync(at("../../README.md"), "utf8");
const blocks = [...readme.matchAll(/^```[jt]sx?\n(.*?)^```$/gms)].map(({ index, 1: code }) => ({
  line: readme.slice(0, index).split("\n").length,
  code,
}));

test("the README's code compiles as strict TypeScript", () => {
  rmSync(at("blocks"), { recursive: true, force: true });
  mkdirSync(at("blocks"));
  for (const { line, code } of blocks) {
    writeFileSync(at(`blocks/line-${line}.ts`), code.replace("./client.mjs", "@quorate/client"));
  }
  const { status, stdout } = spawnSync(process.execPath, [at("../../node_modules/typescript/bin/tsc"), "-p", at(".")]);
  assert.equal(status, 0, String(stdout));
});

test("the README's code runs", { timeout: 60_000 }, async (t) => {
  const cluster = await startCluster({ nodes: 1, settings: ["--outgoing-allow", "127.0.0.1/32"] });
  const chat = new Chat({ nodes: cluster.urls });
  t.after(() => (chat.close(), cluster.stop()));
  await chat.signUp({ user: "zoe", password: "correct horse" });
  const room = await chat.join("tea-house", { create: true });
  await room.send("What is the price of green tea?");
  const [nodes, token] = [cluster.urls, await serviceToken(cluster)];
  const bus = new Bus({ nodes, token });
  // The group exists before the blocks send their messages, so that its loop gets one and ends.
  await bus.group("mailer").set({ events: ["message"] });
  const mailed = new AbortController();
  const { subscription } = await startEndpoint(t);
  const scope = {
    ...{ chat, room, quorate: chat.quorate, bus, Bus, nodes, token, signal: mailed.signal },
    list: { replaceChildren: () => undefined },
    input: { files: [new File(["tea"], "trip.txt")] },
    bar: {},
    image: {},
    registration: { pushManager: { subscribe: () => ({ toJSON: () => subscription }) } },
    item: String,
    mail: () => mailed.abort(),
    report: () => "sold out",
    console: { log: () => undefined },
  };
  const AsyncFunction = (async () => undefined).constructor;
  // cluster-scripts/check-examples runs the first block, which is a whole program.
  for (const { line, code } of blocks.slice(1)) {
    await t.test(`line ${line}`, () => AsyncFunction(...Object.keys(scope), `{${code}}`)(...Object.values(scope)));
  }
  assert.ok(mailed.signal.aborted);
});
