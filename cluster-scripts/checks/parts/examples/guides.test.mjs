// Tests the first pages for developers, admins and operators, and the guides to bots. They share one file, because they
// use the same ports and so must run one after the other.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LONG, eventually } from "../../../../api/sdk/typescript/test/until.js";
import { open, openTerminal, run, start } from "./reader.mjs";

/** Opens a terminal in an empty directory, with the program on its PATH. */
async function openPracticeTerminal(t) {
  const terminal = openTerminal(t);
  await terminal.enter(`programs=$(mktemp -d)
    ln -s "$(cluster-scripts/cluster binary)" "$programs/quorate"
    PATH=$programs:$PATH
    cd "$(mktemp -d)"`);
  return terminal;
}

/** Follows the guide to one node. Also returns the terminal's directory. */
async function openTerminalWithNode(t) {
  const page = await open("docs/guides/one-node.md");
  const terminal = await openPracticeTerminal(t);
  await terminal.enter(page.commands());
  await terminal.enter(page.commands());
  return { ...terminal, folder: (await terminal.enter("pwd")).trim() };
}

test("a developer signs in, sends, follows the feed, and retries at another node", { timeout: 120_000 }, async (t) => {
  const page = await open("docs/guides/develop.md");
  process.env.QUORATE_CLUSTER_DIR = `${process.env.EXAMPLES_CLONE}/develop-cluster`;
  t.after(() => run("cluster-scripts/cluster down"));
  const { enter } = openTerminal(t);
  await enter(page.commands());
  assert.match(await enter(page.commands()), /"user":"ada"/);
  assert.match(await enter(page.commands()), /"created_by":"ada"/);
  assert.match(await enter(page.commands()), /"seq":1,.*"messages":.*One green tea/s);
  // curl exits with 28 at its time limit. A busy machine may need longer than that limit, so repeat the last command.
  const following = page.commands().trim().split("\n");
  const feed = following.pop();
  await enter(following.join("\n"));
  await eventually(async () => /event: message\n.*And a scone/s.test(await enter(`${feed} || (($? == 28))`)));
  assert.match(await enter(page.commands()), /"seq":2,/);
  await enter(page.commands());
  page.end();
});

test("an admin invites, suspends, deletes and erases", { ...LONG, timeout: 120_000 }, async (t) => {
  const page = await open("docs/guides/team.md");
  const { enter } = await openPracticeTerminal(t);
  assert.match(await enter((await open("docs/OPERATIONS.md")).commands()), /#setup=admin:/);
  assert.match(await enter(page.commands()), /strict_grants: false -> true/);
  assert.match(await enter(page.commands()), /#invite=/);
  await enter(page.commands());
  assert.match(await enter(page.commands()), /owner/);
  assert.match(await enter(page.commands()), /qpt_/);
  assert.match(await enter(page.commands()), /qsk_/);
  // Root has no inbox, so this shows that the key replaces the machine's root token.
  assert.match(await enter("QUORATE_TOKEN=$BOT_KEY quorate inbox"), /general/);
  await enter(page.commands());
  await enter(page.command("quorate user unsuspend bob"));
  await enter(page.commands());
  assert.match(await enter(page.commands()), /bob/);
  await enter(page.commands());
  assert.doesNotMatch(await enter("test -s bob.zip; quorate user list"), /bob/);
  page.end();
});

test(
  "an operator backs up, replaces a node, and gets a lost cluster back",
  { ...LONG, timeout: 600_000 },
  async (t) => {
    const page = await open("docs/OPERATIONS.md");
    const { enter, shows } = await openPracticeTerminal(t);
    await enter(page.commands());
    await enter(page.commands());
    await enter(page.commands());
    const status = page.commands();
    const hasVoters = (ids) =>
      eventually(async () => {
        const rows = (await enter(status)).matchAll(/^(\d+) +(\w+)/gm);
        return [...rows].map(([, id, role]) => `${id} ${role}`).join() === ids.map((id) => `${id} voter`).join();
      }, `the voters are ${ids}`);
    await hasVoters([1, 2, 3]);
    assert.match(await enter(page.commands()), /session-ttl +12h/);
    assert.match(await enter(page.commands()), /restorable until.*every 6h, kept for 14d/s);

    await enter(`${page.commands().trim()} &`);
    await shows("The trial is at");
    await enter("kill $!; wait $! || true");

    await enter(page.commands());
    await hasVoters([1, 2, 4]);
    assert.match(await enter(page.commands()), /, held/);
    assert.match(await enter(page.commands()), /, not held/);

    assert.match(await enter(page.commands()), /quorate join /);
    assert.match(await enter(page.commands()), /Is this in the backup/);
    await hasVoters([1, 5, 6]);
    assert.match(await enter("quorate setting list"), /session-ttl +12h/);
    await enter(`${page.command("kill $(jobs -p)")}; wait`);
    page.end();
  },
);

test("the guide's bots post, stream an answer, and read all rooms", { timeout: 120_000 }, async (t) => {
  const page = await open("docs/guides/bot.md");
  const { enter, shows, folder } = await openTerminalWithNode(t);
  assert.match(await enter(page.commands()), /The build is green/);

  await enter(page.commands());
  await page.save(folder);
  // The last command runs until ctrl-c.
  await enter(`${page.commands().trim()} &`);
  await shows('You asked "Is it green?" All tests pass.');
  await enter("kill $!");

  assert.match(await enter(page.commands()), /The release is out/);
  page.end();
});

test("the guide's bot asks with buttons, and gets the press", { ...LONG, timeout: 120_000 }, async (t) => {
  const page = await open("docs/guides/buttons.md");
  const { enter, folder } = await openTerminalWithNode(t);
  const shows = (text) => eventually(async () => (await enter("quorate history expenses")).includes(text), text);
  await enter(page.commands());
  await page.save(folder);
  await enter(page.commands());
  await shows("ada asks");
  await enter(page.commands());
  await shows("Approved by ben");
  await enter(page.command("kill $!"));
});

test("a trial of assistants asks them to connect", { ...LONG, timeout: 120_000 }, async (t) => {
  const page = await open("docs/guides/assistants.md");
  const { enter } = await openTerminalWithNode(t);
  page.skip("text");
  await enter(page.commands());
  assert.match(await enter("curl -si -X POST $CHAT_URL/mcp"), /www-authenticate: Bearer resource_metadata/);
});
