// Real tabs of one browser. They share its connections, its Web Locks, the session and the unsent messages.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { openTab } from "./browser.js";
import { useFixture } from "./fixture.js";

const composer = (tab) => tab.locator("main .qr-composer textarea");
const textsOf = (tab) => tab.locator("main .qr-messages .qr-text").allTextContents();

describe("ten tabs over HTTP/1.1", LONG, () => {
  // Loading ten tabs must cause no election. A killed leader is replaced without these time-outs.
  const settings = ["--election-timeout-min-ms", "3000", "--election-timeout-max-ms", "6000"];
  const fixture = useFixture({ nodes: 3, settings });

  test("lose and double nothing when the leader that serves them is killed", async (t) => {
    const { cluster, proxy } = fixture;
    const ann = await fixture.newUser(t, "ann");
    await ann.create({ room: "desk", kind: "group" });
    const leader = await cluster.leader();
    // With only one other node, the tabs cannot avoid the limit of six connections by spreading out.
    proxy.at(cluster.urls[leader - 1], [cluster.urls[leader % 3]]);
    const first = await fixture.open(t, ann, "");
    await first.getByRole("link", { name: "desk" }).click();
    await composer(first).waitFor();
    const tabs = [first];
    while (tabs.length < 10) {
      tabs.push(await openTab(first.context(), first.url(), first.problems));
      await composer(tabs.at(-1)).waitFor();
    }
    const protocol = await first.evaluate(() => window.performance.getEntriesByType("navigation")[0].nextHopProtocol);
    assert.equal(protocol, "http/1.1");

    const written = [];
    const writeInEach = async (word) => {
      for (const [index, tab] of tabs.entries()) {
        written.push(`${word} ${index}`);
        await composer(tab).fill(written.at(-1));
        await composer(tab).press("Enter");
        await eventually(async () => (await stored()).includes(written.at(-1)), `"${written.at(-1)}" is stored`);
      }
    };
    const stored = async () => {
      const { messages } = await cluster.root.get("/v1/rooms/{room}/messages", { path: { room: "desk" } });
      return messages.map(({ text }) => text);
    };
    const checkAll = async () => {
      for (const [index, tab] of tabs.entries()) {
        const isSettled = async () =>
          (await textsOf(tab)).length >= written.length && (await tab.locator(".is-pending, .is-failed").count()) === 0;
        await eventually(isSettled, `tab ${index} shows all up to "${written.at(-1)}"`);
        assert.deepEqual(await textsOf(tab), written);
      }
      assert.deepEqual(await stored(), written);
    };

    await writeInEach("Before");
    await checkAll();
    // Each tab starts a send at the same time, and the leader dies once it has stored one of them.
    for (const [index, tab] of tabs.entries()) {
      await composer(tab).fill(`During ${index}`);
    }
    assert.equal(await cluster.leader(), leader);
    const killed = new Promise((done) => ann.on("message", ({ text }) => text.startsWith("During") && done()));
    await Promise.all([killed.then(() => cluster.kill(leader)), ...tabs.map((tab) => tab.keyboard.press("Enter"))]);
    await eventually(async () => (await stored()).length >= 20, "the new leader stores the rest");
    const during = (await stored()).slice(10);
    assert.deepEqual(
      during.toSorted(),
      tabs.map((_, index) => `During ${index}`),
    );
    written.push(...during);
    await checkAll();
    await writeInEach("After");
    await checkAll();
  });
});
