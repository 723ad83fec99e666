// Follows a documentation page as a reader would: saves the files that it shows, and runs its commands.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** The path of a fresh clone. */
const clone = process.env.EXAMPLES_CLONE;

/** Opens a page. The caller must use all of its code blocks, in order. */
export async function open(path) {
  const text = await readFile(join(clone, path), "utf8");
  // Skip blocks without a language, which are drawings and lists.
  const blocks = [...text.matchAll(/^```(\w+)\n(.*?)^```$/gms)].map(({ index, 1: language, 2: code }) => ({
    language,
    code,
    textBefore: text.slice(0, index),
  }));
  const next = (...languages) => {
    const block = blocks.shift();
    assert.ok(languages.includes(block?.language), `${path}: ${languages.join(" or ")} comes next, not ${block?.code}`);
    return block;
  };
  return {
    commands: () => next("sh").code,

    skip: (language) => void next(language),

    /** Checks that the page mentions this command inline, and returns the command. */
    command(command) {
      assert.ok(text.includes(`\`${command}\``), `${path} does not say ${command}`);
      return command;
    },

    /** Saves the next code block under the last file name that the page mentions before it. */
    async save(folder = clone) {
      const { code, textBefore } = next("js");
      const [, name] = [...textBefore.matchAll(/`([\w-]+\.mjs)`/g)].at(-1);
      await writeFile(join(folder, name), code);
    },

    end: () => assert.deepEqual(blocks, [], `${path}: these code blocks are not tested`),
  };
}

/** Runs commands in a new shell in the clone, and returns a handle to it. */
export function start(commands) {
  const shell = spawn("bash", ["-euo", "pipefail", "-c", commands], { cwd: clone, detached: true });
  const ended = new Promise((resolve) => shell.once("close", (code, signal) => resolve(code ?? signal)));
  const terminal = {
    pid: shell.pid,
    output: "",
    ended,
    type: (line) => shell.stdin.write(`${line}\n`),
    /** Resolves when the terminal shows the text. */
    async shows(text) {
      while (!terminal.output.includes(text)) {
        const change = new Promise((resolve) => shell.stdout.once("data", resolve));
        const end = await Promise.race([change.then(() => undefined), ended]);
        assert.equal(end, undefined, `${commands}\nexited with ${end} before it printed ${text}:\n${terminal.output}`);
      }
    },
    /** Sends SIGINT to the process group, as ctrl-c does, and waits for the shell to exit. */
    async interrupt() {
      if (shell.exitCode === null && shell.signalCode === null) {
        process.kill(-shell.pid, "SIGINT");
      }
      await ended;
    },
  };
  for (const stream of [shell.stdout, shell.stderr]) {
    stream.setEncoding("utf8").on("data", (text) => (terminal.output += text));
  }
  return terminal;
}

/** Runs commands to completion, asserts that they succeed, and returns their output. */
export async function run(commands) {
  const terminal = start(commands);
  assert.equal(await terminal.ended, 0, `${commands}\n${terminal.output}`);
  return terminal.output;
}

/** Opens a shell that keeps its variables between commands. It ends with the test `t`, and so do its background jobs. */
export function openTerminal(t) {
  const terminal = start("exec bash -euo pipefail");
  terminal.type("trap 'kill -9 $(jobs -p) 2>/dev/null; wait' EXIT");
  t.after(() => terminal.interrupt());
  let entered = 0;
  return {
    shows: terminal.shows,
    /** Runs commands to completion, asserts that they succeed, and returns their output. */
    async enter(commands) {
      entered += 1;
      const [from, prompt] = [terminal.output.length, `[prompt ${entered}]`];
      terminal.type(`{\n${commands}\n} </dev/null 2>&1; echo '${prompt}'`);
      await terminal.shows(prompt);
      return terminal.output.slice(from, terminal.output.indexOf(prompt));
    },
  };
}
