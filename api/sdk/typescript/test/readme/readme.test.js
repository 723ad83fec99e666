// Type-checks the JavaScript blocks of README.md and runs them against a node, and installs the package as it says.

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { Bus, Chat } from "../../dist/index.js";
import { startCluster } from "../cluster.js";
import { startEndpoint } from "../endpoint.js";
import { serviceToken } from "../service.js";
import { LONG } from "../until.js";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const readme = readFileSync(at("../../README.md"), "utf8");
const allBlocks = [...readme.matchAll(/^```(\w*)\n(.*?)^```$/gms)].map(({ index, 1: language, 2: code }) => ({
  line: readme.slice(0, index).split("\n").length,
  language,
  code,
}));
const blocks = allBlocks.filter(({ language }) => language === "js");

// The tests of the React components also install the tarball.
test("the package installs from git and from a tarball", { ...LONG, timeout: 300_000 }, async (t) => {
  // cluster-scripts/checks/examples runs the first shell block. Each other block must install the package.
  const [, ...installations] = allBlocks.filter(({ language }) => language !== "js");
  assert.equal(installations.length, 2);
  const folder = mkdtempSync(join(tmpdir(), "quorate-install-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  // Leave out the variables that would make npm and git act on this checkout.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^GIT_|^npm_(?!config_(registry|cache)$)/.test(name),
  );
  const env = {
    ...Object.fromEntries(inherited),
    ...{ GIT_CONFIG_GLOBAL: devNull, GIT_AUTHOR_NAME: "test", GIT_COMMITTER_NAME: "test", EMAIL: "test" },
    ...{ npm_config_audit: "false", npm_config_prefer_offline: "true", PACKAGE: at("../..") },
  };
  const run = (cwd, commands) => promisify(execFile)("bash", ["-euo", "pipefail", "-c", commands], { cwd, env });
  await run(
    folder,
    `git init -q --bare origin.git; git clone -q origin.git quorate; mkdir -p quorate/api/sdk/typescript
    cd quorate/api/sdk/typescript; cp -r "$PACKAGE"/{src,*.json} .
    # Other steps lint and check types. Here they would only make the installations slow.
    jq '.devDependencies |= {typescript}' "$PACKAGE/package.json" >package.json
    jq '.compilerOptions.noCheck = true' "$PACKAGE/tsconfig.build.json" >tsconfig.build.json
    git add .; git commit -qm test; git push -q origin HEAD`,
  );
  const install = async ({ line, code }) => {
    const { stdout } = await run(
      folder,
      `mkdir app-${line}; cd app-${line}; echo {} >package.json
      ${code.replace("https://example.org/quorate.git", pathToFileURL(join(folder, "origin.git")))}
      test -f node_modules/@quorate/client/dist/index.d.ts
      node -e 'import("@quorate/client").then(({ Chat }) => console.log(typeof Chat))'`,
    );
    assert.match(stdout, /^function$/m);
  };
  await Promise.all(installations.map(install));
});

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
  // cluster-scripts/checks/examples runs the first block, which is a whole program.
  for (const { line, code } of blocks.slice(1)) {
    await t.test(`line ${line}`, () => AsyncFunction(...Object.keys(scope), `{${code}}`)(...Object.values(scope)));
  }
  assert.ok(mailed.signal.aborted);
});
