// Packs the packages as the README says, and runs the tests outside the checkout. Arguments name single test files.

import { execFileSync, spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { REPO, codeBlocks } from "./readme.js";

const OLDEST_REACT = "18.2.0";

const folder = mkdtempSync(join(tmpdir(), "quorate-react-"));
const clone = join(folder, "quorate");
// Leave out the variables of `npm test`, which would make other npm commands act on this package.
const inherited = Object.entries(process.env).filter(([name]) => !/^npm_(?!config_(registry|cache)$)/.test(name));
const env = {
  ...Object.fromEntries(inherited),
  npm_config_audit: "false",
  npm_config_prefer_offline: "true",
  npm_config_loglevel: "error",
  EXAMPLES_CLONE: clone,
  QUORATE_CLUSTER_DIR: join(folder, "cluster"),
};

try {
  const tracked = execFileSync("git", ["ls-files", "cluster-scripts", "docs/examples/support"], { cwd: REPO });
  for (const file of String(tracked).trim().split("\n")) {
    cpSync(join(REPO, file), join(clone, file));
  }
  symlinkSync(join(REPO, "api"), join(clone, "api"));
  execFileSync("bash", ["-euc", codeBlocks()[0].code], { cwd: clone, env, stdio: "inherit" });

  const all = readdirSync("test").flatMap((name) => (name.endsWith(".test.js") ? `test/${name}` : []));
  const files = process.argv.length > 2 ? process.argv.slice(2) : all;
  const run = (files, more) =>
    spawnSync(process.execPath, ["--test", "--test-concurrency=2", "--test-force-exit", ...files], {
      env: { ...env, ...more },
      stdio: "inherit",
    }).status ?? 1;
  process.exitCode = run(files);
  if (process.env.QUORATE_TEST_LONG) {
    rmSync(join(folder, "app"), { recursive: true, force: true });
    process.exitCode ||= run(["test/components.test.js"], { QUORATE_TEST_REACT: OLDEST_REACT });
  }
} finally {
  rmSync(folder, { recursive: true, force: true });
}
