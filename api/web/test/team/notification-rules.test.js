// Holds what the open page decides by itself, and the rule of the nodes, to one table of cases. No browser takes part.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { Chat, startCluster } from "../client.js";

const entryPoints = [fileURLToPath(new URL("../../src/push/rules.ts", import.meta.url))];
const { outputFiles } = await build({ entryPoints, bundle: true, format: "esm", write: false });
const { mayHaveKeyword, permits } = await import(
  `data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`
);

const inHours = (hours) => new Date(Date.now() + hours * 3_600_000);
/** Returns quiet hours that begin and end this many hours from now. Shanghai is always eight hours ahead of UTC. */
function quiet(...hours) {
  const [from, to] = hours.map((one) =>
    inHours(one + 8)
      .toISOString()
      .slice(11, 16),
  );
  return { from, to, time_zone: "Asia/Shanghai" };
}

let cluster, ann, bob, room;

before(async () => {
  cluster = await startCluster({ nodes: 1 });
  [ann, bob] = [new Chat({ nodes: cluster.urls }), new Chat({ nodes: cluster.urls })];
  await ann.signUp({ user: "ann", password: "correct horse" });
  await bob.signUp({ user: "bob", password: "correct horse" });
  room = await bob.create({ room: "tea", kind: "group", members: ["ann"] });
});

after(async () => {
  ann?.close();
  bob?.close();
  await cluster?.stop();
});

async function concernOf(body) {
  const { seq } = await bob.quorate.post("/v1/rooms/{room}/messages", { path: { room: room.name }, body });
  return ann.notifications.concern(room.name, seq);
}

test("the page and the nodes agree on levels, quiet hours and the pause", async () => {
  for (const [level, quiet_hours, pauseHours, notifies] of [
    ["nothing", undefined, undefined, false],
    ["mentions", quiet(-1, 1), undefined, false],
    ["all", quiet(2, 1), undefined, false],
    ["all", undefined, 1, false],
    ["mentions", undefined, -1, true],
    ["mentions", quiet(1, 2), undefined, true],
    ["all", quiet(1, -1), undefined, true],
    ["mentions", undefined, undefined, true],
  ]) {
    const paused_until = pauseHours && inHours(pauseHours).toISOString();
    await ann.notifications.setRules({ level, quiet_hours });
    await ann.notifications.updatePreferences({ paused_until: paused_until ?? null });
    const settings = { level, quiet_hours, paused_until };
    const node = (await concernOf({ text: "tea?", mentions: ["ann"] })).notifies;
    const page = permits(settings, new Date());
    assert.deepEqual({ node, page }, { node: notifies, page: notifies }, JSON.stringify(settings));
  }
});

test("the page asks about each message in which the nodes find a keyword", async () => {
  for (const [keyword, text, node, page] of [
    ["deploy", "we **DEPLOY** now", true, true],
    ["Straße", "STRASSE", true, true],
    ["ΟΔΟΣ", "η οδος", true, true],
    ["café", "cafe\u0301", true, true],
    ["on  call", "who is on\ncall?", true, true],
    ["rust", "我们用Ｒｕｓｔ写", true, true],
    ["deploy", "redeploy", false, true],
    ["deploy", "> deploy", false, true],
    ["deploy", "lunch?", false, false],
  ]) {
    await ann.notifications.updatePreferences({ keywords: [keyword] });
    const found = [(await concernOf({ text })).concern === "keyword", mayHaveKeyword({ text }, [keyword])];
    assert.deepEqual(found, [node, page], text);
  }
});
