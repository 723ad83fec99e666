// Starts nodes and other servers on loopback, for all tests in JavaScript. QUORATE_BIN is the path of the binary.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import http from "node:http";
import https from "node:https";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { Quorate } from "../dist/index.js";
import { eventually } from "./until.js";

export const ROOT_TOKEN = "root-token-of-the-tests-0123456789abcdef";
const LOG_CHARACTERS_SHOWN = 4000;

/**
 * Starts a cluster with authentication on. `settings` are flags for `quorate serve`, and `files` are written to the
 * nodes' working directory.
 */
export async function startCluster({ nodes = 3, settings = [], files = {} } = {}) {
  const directory = await mkdtemp(join(tmpdir(), "quorate-client-"));
  for (const [name, content] of Object.entries({ "root-token": ROOT_TOKEN, ...files })) {
    await writeFile(join(directory, name), content, { mode: 0o600 });
  }
  const ids = Array.from({ length: nodes }, (_, index) => index + 1);
  const addresses = () => Promise.all(ids.map(async () => `127.0.0.1:${await freePort()}`));
  const [clients, peers] = [await addresses(), await addresses()];
  const urls = clients.map((address) => `http://${address}`);
  const members = ids.map((id) => `${id}=${peers[id - 1]}=${urls[id - 1]}`).join(",");
  const running = new Map();

  const cluster = {
    urls,
    /** The nodes' working directory, which `stop()` deletes. */
    directory,
    /** A client with root's token. */
    root: new Quorate({ nodes: urls, token: ROOT_TOKEN }),

    start(id) {
      const flags = [
        ...[`--id=${id}`, `--data-dir=node-${id}`, `--initial-cluster=${members}`],
        ...[`--client-addr=${clients[id - 1]}`, `--peer-addr=${peers[id - 1]}`],
        ...["--auth=on", "--sign-up=open", "--root-token-file=root-token", ...settings],
      ];
      running.set(id, startNode(directory, id, urls[id - 1], { flags }));
    },

    ready: () => Promise.all([...running.values()].map((node) => node.ready())),

    /** Returns all that the nodes have printed. */
    async logs() {
      const texts = ids.map((id) => readFile(join(directory, `node-${id}.log`), "utf8"));
      return (await Promise.all(texts)).join("");
    },

    /** Kills a node with SIGKILL, to simulate a crash. */
    async kill(id) {
      const node = running.get(id);
      running.delete(id);
      await node.kill();
    },

    /** Returns the leader's id, and waits for one if an election is in progress. */
    leader: () => eventually(async () => (await cluster.root.get("/v1/cluster")).leader, "a node leads"),

    async stop() {
      await Promise.all([...running.keys()].map(cluster.kill));
      await rm(directory, { recursive: true, force: true });
    },
  };

  try {
    ids.forEach(cluster.start);
    await cluster.ready();
  } catch (error) {
    await cluster.stop();
    throw error;
  }
  return cluster;
}

/** Runs `quorate serve` in the directory. With TLS, `ca` is the certificate of the node's authority. */
export function startNode(directory, id, url, { flags = [], env, ca }) {
  if (!process.env.QUORATE_BIN) {
    throw new Error("QUORATE_BIN: set it to the path of the `quorate` binary");
  }
  const command = [resolve(process.env.QUORATE_BIN), "serve", ...flags];
  const { kill, eventually } = startProcess(command, join(directory, `node-${id}.log`), env);
  const isReady = () =>
    once(
      (ca ? https : http).get(`${url}/readyz`, { ca, agent: false }).on("error", () => undefined),
      "response",
    ).then(
      ([response]) => response.resume().statusCode === 200,
      () => false,
    );
  return { kill, ready: () => eventually(isReady, `node ${id} is ready`) };
}

/** Runs a program in the folder of its log. The kernel kills it when this process ends, also after SIGKILL. */
export function startProcess(command, log, env) {
  const output = openSync(log, "a");
  const options = { cwd: dirname(log), env, stdio: ["ignore", output, output] };
  const child = spawn("setpriv", ["--pdeathsig=KILL", "--", ...command], options);
  closeSync(output);
  const ended = once(child, "exit");
  return {
    async kill() {
      child.kill("SIGKILL");
      await ended;
    },

    /** Like `eventually`, but fails at once if the program ends. A failure shows the log. */
    async eventually(condition, what) {
      const holds = () => {
        if (child.exitCode !== null || child.signalCode !== null) {
          throw new Error(`the program has ended, and not: ${what}`);
        }
        return condition();
      };
      return eventually(holds, what).catch(async ({ message }) => {
        throw new Error(`${message}\n${(await readFile(log, "utf8")).slice(-LOG_CHARACTERS_SHOWN)}`);
      });
    },
  };
}

/** Reserves a port until this process ends. A server that sets SO_REUSEADDR can listen on it, also repeatedly. */
export async function freePort() {
  // A connection keeps the port after its listener has closed. Linux gives it to nobody who asks for port 0.
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address();
  const client = connect(port, "127.0.0.1");
  const [accepted] = await once(server, "connection");
  server.close();
  client.unref();
  accepted.unref();
  return port;
}
