// Starts real nodes on loopback. QUORATE_BIN is the path of the binary.

import { spawn } from "node:child_process";
import { openSync, writeFileSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { Quorate } from "../dist/index.js";

export const ROOT_TOKEN = "root-token-of-the-tests-0123456789abcdef";
/** A generous limit, exceeded only if something is broken. */
const READY_MS_MAX = 30_000;

/** The maximum number of start attempts. Another process may take a port before a node binds it. */
const STARTS_MAX = 5;

// By default these signals end the process without the `exit` event, whose handler kills the nodes.
for (const signal of ["SIGINT", "SIGTERM"]) {
  process.once(signal, (_, number) => process.exit(128 + number));
}

/**
 * Starts a cluster with authentication on. `settings` are flags for `quorate serve`, and `files` are written to the
 * nodes' working directory.
 */
export async function startCluster(options) {
  for (let starts = 1; ; starts += 1) {
    try {
      return await start(options);
    } catch (error) {
      if (starts === STARTS_MAX || !/address already in use/i.test(error.message)) {
        throw error;
      }
    }
  }
}

async function start({ nodes = 3, settings = [], files = {} } = {}) {
  if (!process.env.QUORATE_BIN) {
    throw new Error("QUORATE_BIN: set it to the path of the `quorate` binary");
  }
  const program = resolve(process.env.QUORATE_BIN);
  const directory = await mkdtemp(join(tmpdir(), "quorate-client-"));
  for (const [name, content] of Object.entries({ "root-token": ROOT_TOKEN, ...files })) {
    writeFileSync(join(directory, name), content, { mode: 0o600 });
  }
  const ports = await freePorts(2 * nodes);
  const ids = ports.slice(nodes).map((_, index) => index + 1);
  const urls = ids.map((id) => `http://127.0.0.1:${ports[id - 1]}`);
  const members = ids.map((id) => `${id}=127.0.0.1:${ports[nodes + id - 1]}=${urls[id - 1]}`).join(",");
  const processes = new Map();

  const cluster = {
    urls,
    /** The nodes' working directory, which `stop()` deletes. */
    directory,
    /** A client with root's token. */
    root: new Quorate({ nodes: urls, token: ROOT_TOKEN }),

    start(id) {
      const log = openSync(join(directory, `node-${id}.log`), "a");
      const options = [
        ["--id", id],
        ["--data-dir", join(directory, `node-${id}`)],
        ["--client-addr", `127.0.0.1:${ports[id - 1]}`],
        ["--peer-addr", `127.0.0.1:${ports[nodes + id - 1]}`],
        ["--initial-cluster", members],
        ["--auth", "on"],
        ["--sign-up", "open"],
        ["--root-token-file", "root-token"],
      ];
      const child = spawn(program, ["serve", ...options.flat().map(String), ...settings], {
        cwd: directory,
        stdio: ["ignore", log, log],
      });
      const ended = new Promise((end) => child.once("exit", end));
      processes.set(id, { child, ended });
    },

    async ready() {
      for (const [id, { child, ended }] of processes) {
        const end = Date.now() + READY_MS_MAX;
        const isReady = () =>
          Promise.race([fetch(`${urls[id - 1]}/readyz`), ended]).then(
            (response) => response?.ok === true,
            () => false,
          );
        while (child.exitCode !== null || !(await isReady())) {
          if (Date.now() > end || child.exitCode !== null) {
            const log = await readFile(join(directory, `node-${id}.log`), "utf8");
            throw new Error(`node ${id} does not become ready:\n${log.slice(-2000)}`);
          }
          await sleep(20);
        }
      }
    },

    /** Returns all that the nodes have printed. */
    async logs() {
      const texts = ids.map((id) => readFile(join(directory, `node-${id}.log`), "utf8"));
      return (await Promise.all(texts)).join("");
    },

    /** Kills a node with SIGKILL, to simulate a crash. */
    async kill(id) {
      const { child, ended } = processes.get(id);
      processes.delete(id);
      child.kill("SIGKILL");
      await ended;
    },

    /** Returns the leader's id, and waits for one if an election is in progress. */
    async leader() {
      const end = Date.now() + READY_MS_MAX;
      for (;;) {
        const { leader } = await cluster.root.get("/v1/cluster");
        if (leader !== undefined) {
          return leader;
        }
        if (Date.now() > end) {
          throw new Error("the nodes elect no leader");
        }
        await sleep(20);
      }
    },

    async stop() {
      await Promise.all([...processes.keys()].map((id) => cluster.kill(id)));
      await rm(directory, { recursive: true, force: true });
    },
  };

  // Kill the nodes even if the tests are interrupted.
  process.on("exit", () => {
    for (const { child } of processes.values()) {
      child.kill("SIGKILL");
    }
  });
  try {
    ids.forEach(cluster.start);
    await cluster.ready();
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

export async function freePorts(count) {
  const servers = await Promise.all(
    Array.from({ length: count }, async () => {
      const server = createServer();
      await new Promise((done) => server.listen(0, "127.0.0.1", done));
      return server;
    }),
  );
  return Promise.all(
    servers.map(async (server) => {
      const { port } = server.address();
      await new Promise((done) => server.close(done));
      return port;
    }),
  );
}
