// Tests docs/guides/bot.md.

import assert from "node:assert/strict";
import { relative } from "node:path";
import { test } from "node:test";
import { open, run, start } from "./reader.mjs";

test("the guide's bots post, stream an answer, and read all rooms", { timeout: 120_000 }, async (t) => {
  // The clone has no guides.
  const page = await open(relative(process.env.EXAMPLES_CLONE, "docs/guides/bot.md"));
  process.env.QUORATE_CLUSTER_DIR = `${process.env.EXAMPLES_CLONE}/bot-guide-cluster`;
  const [up, alias] = page.commands().split("\n");
  const withAlias = (commands) => `shopt -s expand_aliases\n${alias}\n${commands}`;
  t.after(() => run("cluster-scripts/cluster down"));
  await run(up);
  assert.match(await run(withAlias(page.commands())), /The build is green/);

  const account = page.commands();
  await page.save();
  const stopBot = `trap '${page.command("kill $!")}' EXIT\n`;
  const terminal = start(withAlias(stopBot + account + page.commands()));
  t.after(() => terminal.interrupt());
  await terminal.shows('You asked "Is it green?" All tests pass.');
  await terminal.interrupt();

  assert.match(await run(withAlias(page.commands())), /The release is out/);
  page.end();
});
