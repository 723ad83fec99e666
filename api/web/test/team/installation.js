// Sets up three nodes on loopback as an operator does, with `quorate init` and `quorate join`.

import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { until } from "../browser.js";
import { freePorts } from "../client.js";

/** The nodes end with the test `t`. They may connect to servers on loopback. */
export async function install(t) {
  const program = resolve(process.env.QUORATE_BIN);
  const directory = await mkdtemp(join(tmpdir(), "quorate-team-"));
  const ports = await freePorts(6);
  const nodes = new Map();
  const options = (id) => ({ cwd: directory, env: id ? { QUORATE_CONFIG: `${id}/quorate.toml` } : {} });
  const run = async (id, ...args) => (await promisify(execFile)(program, args, options(id))).stdout;
  const status = async (id) => JSON.parse(await run(id, "status", "--output=json"));

  async function setUp(id, ...args) {
    const machine = [
      `--dir=${id}`,
      "--address=127.0.0.1",
      `--client-port=${ports.pop()}`,
      `--peer-port=${ports.pop()}`,
    ];
    const printed = await run(undefined, ...args, ...machine);
    await start(id);
    return printed;
  }

  async function start(id) {
    const child = spawn(program, ["serve"], { ...options(id), stdio: "ignore" });
    nodes.set(id, { child, ended: once(child, "exit") });
    await run(id, "room", "list");
  }

  async function kill(id) {
    nodes.get(id).child.kill("SIGKILL");
    await nodes.get(id).ended;
  }

  process.on("exit", () => nodes.forEach(({ child }) => child.kill("SIGKILL")));
  t.after(async () => {
    await Promise.all([...nodes.keys()].map(kill));
    await rm(directory, { recursive: true, force: true });
  });

  const printed = await setUp(1, "init", "--set=outgoing_allow=127.0.0.1");
  for (const [index, token] of printed.match(/qj1_\S+/g).entries()) {
    await setUp(index + 2, "join", token);
  }
  const voters = async () => (await status(1)).nodes.filter(({ role }) => role === "voter");
  await until(async () => (await voters()).length === 3, "all nodes vote");

  return {
    directory,
    adminLink: printed.match(/https:\S+#setup=\S+/)[0],
    /** Runs a command in the terminal of the first machine. */
    run: (...args) => run(1, ...args),

    /** Kills the leader with SIGKILL, and starts it again after `work`. */
    async withoutLeader(work) {
      const { leader } = await status(1);
      await kill(leader);
      await work();
      await start(leader);
    },
  };
}
