// Sets up three nodes on loopback as an operator does, with `quorate init` and `quorate join`.

import { execFile } from "node:child_process";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { eventually } from "../../../sdk/typescript/test/until.js";
import { freePort, startNode } from "../client.js";

/** The nodes end with the test `t`. They may connect to servers on loopback. */
export async function install(t) {
  const program = resolve(process.env.QUORATE_BIN);
  const directory = await mkdtemp(join(tmpdir(), "quorate-team-"));
  const ports = new Map();
  const nodes = new Map();
  const envOf = (id) => (id ? { QUORATE_CONFIG: `${id}/quorate.toml` } : {});
  const run = async (id, ...args) =>
    (await promisify(execFile)(program, args, { cwd: directory, env: envOf(id) })).stdout;
  const status = async (id) => JSON.parse(await run(id, "status", "--output=json"));

  async function setUp(id, ...args) {
    ports.set(id, await freePort());
    const addresses = ["--address=127.0.0.1", `--client-port=${ports.get(id)}`, `--peer-port=${await freePort()}`];
    const printed = await run(undefined, ...args, `--dir=${id}`, ...addresses);
    await start(id);
    return printed;
  }

  async function start(id) {
    const ca = await readFile(join(directory, `${id}/keys/ca.crt`));
    nodes.set(id, startNode(directory, id, `https://127.0.0.1:${ports.get(id)}`, { env: envOf(id), ca }));
    await nodes.get(id).ready();
  }

  const first = () => Math.min(...nodes.keys());
  async function kill(id) {
    await nodes.get(id)?.kill();
    nodes.delete(id);
  }

  t.after(async () => {
    await Promise.all([...nodes.values()].map((node) => node.kill()));
    await rm(directory, { recursive: true, force: true });
  });

  const printed = await setUp(1, "init", "--set=outgoing_allow=127.0.0.1");
  for (const [index, token] of printed.match(/qj1_\S+/g).entries()) {
    await setUp(index + 2, "join", token);
  }
  const voters = async () => (await status(1)).nodes.filter(({ role }) => role === "voter");
  await eventually(async () => (await voters()).length === 3, "all nodes vote");

  return {
    directory,
    adminLink: printed.match(/https:\S+#setup=\S+/)[0],
    urlOf: (id) => `https://127.0.0.1:${ports.get(id)}`,
    /** Runs a command in the terminal of the first machine that has a node. */
    run: (...args) => run(first(), ...args),
    kill,

    /** Replaces a running or dead node by the one with the next free id, and returns when it has left. */
    async replace(old, id) {
      const printed = await run(first(), "node", "token", "create", `--replace=${old}`);
      await setUp(id, "join", printed.match(/qj1_\S+/)[0]);
      // The command fails while a leader that leaves has no successor.
      const hasLeft = async () => (await status(id).catch(() => undefined))?.nodes.every((node) => node.id !== old);
      await eventually(hasLeft, `node ${old} has left`);
      await kill(old);
    },

    /** Kills the leader with SIGKILL, and starts it again after `work`. */
    async withoutLeader(work) {
      const { leader } = await status(1);
      await nodes.get(leader).kill();
      await work();
      await start(leader);
    },
  };
}
