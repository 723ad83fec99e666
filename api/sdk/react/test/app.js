// A new Vite app that installs the tarballs, and has one page for each component that the README defines.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createHmac } from "node:crypto";
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before } from "node:test";
import { promisify } from "node:util";
import { openPage, startBrowser } from "../../../web/test/browser.js";
import { Chat, startCluster } from "../../../web/test/client.js";
import { REPO, codeBlocks } from "./readme.js";

const SECRET = "the secret of the tests, long enough for HS256";
const ISSUER = '[[issuer]]\nissuer = "app"\naudience = "quorate"\nsecret_file = "secret"\n';
const folder = join(process.env.EXAMPLES_CLONE, "../app");

function jwtOf(user) {
  const claims = { iss: "app", aud: "quorate", sub: user, exp: Math.floor(Date.now() / 1000) + 600 };
  const parts = [{ alg: "HS256" }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"));
  return [...parts, createHmac("sha256", SECRET).update(parts.join(".")).digest("base64url")].join(".");
}

/** Installs and builds the app, and starts a node and a browser. */
export function useApp() {
  let browser;
  let server;
  const app = {
    /** Runs a shell command in the app's folder, and returns its output. */
    async run(command) {
      const { stdout } = await promisify(execFile)("bash", ["-euc", command], { cwd: folder }).catch((error) =>
        assert.fail(`${error.message}\n${error.stdout}`),
      );
      return stdout;
    },

    /** Creates a user who uses the client directly, without a page. */
    async newUser(t, user) {
      const chat = new Chat({ nodes: app.cluster.urls, getJwt: async () => jwtOf(user) });
      t.after(() => chat.close());
      await chat.resume();
      return chat;
    },

    /** Opens the page of one of the README's files, as this user. A warning of React fails the test. */
    async open(t, name, user, options) {
      const page = await openPage(browser, "about:blank", options);
      page.on("console", (message) => {
        if (["error", "warning"].includes(message.type()) && !message.text().startsWith("Failed to load resource")) {
          page.problems.push(message.text());
        }
      });
      t.after(async () => {
        await page.context().close();
        assert.deepEqual(page.problems, []);
      });
      await page.route("**/jwt", (route) => route.fulfill({ body: jwtOf(user) }));
      await page.goto(`${server.resolvedUrls.local[0]}?${name}`);
      return page;
    },
  };

  before(async () => {
    const [, install, ...sources] = codeBlocks();
    await cp(new URL("app/", import.meta.url), folder, { recursive: true });
    const { dependencies } = JSON.parse(await readFile(join(REPO, "docs/examples/support/package.json")));
    const react = process.env.QUORATE_TEST_REACT ?? dependencies.react;
    const versions = { react, "react-dom": react, "@types/react": react.replace(/\..*/, ".x") };
    const manifest = { type: "module", dependencies: { ...dependencies, ...versions } };
    await writeFile(join(folder, "package.json"), JSON.stringify(manifest));
    await app.run(install.code);

    const { preview } = await import(join(folder, "node_modules/vite/dist/node/index.js"));
    await app.run("mkdir dist");
    server = await preview({ root: folder, preview: { host: "127.0.0.1", port: 0 } });
    app.cluster = await startCluster({
      nodes: 1,
      files: { secret: SECRET, "nodes.toml": ISSUER },
      settings: ["--config", "nodes.toml", "--cors-origin", new URL(server.resolvedUrls.local[0]).origin],
    });
    for (const { file, code } of sources) {
      assert.ok(file, `this code block has no file name, so it is not tested:\n${code}`);
      await writeFile(join(folder, file), code.replace("http://127.0.0.1:7101", app.cluster.urls[0]));
    }
    // Only React's development build prints warnings and runs effects twice.
    await app.run("NODE_ENV=development npx vite build");
    browser = await startBrowser();
  });
  after(async () => {
    await browser?.close();
    await server?.close();
    await app.cluster?.stop();
  });
  return app;
}
