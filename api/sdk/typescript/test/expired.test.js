import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Chat } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { startLine } from "./line.js";
import { until } from "./until.js";

let cluster;

// The node keeps almost no journal, so positions expire quickly.
before(async () => {
  cluster = await startCluster({ nodes: 1, settings: ["--journal-age-max-s", "1", "--journal-changes-max", "1"] });
});

after(() => cluster?.stop());

test("whoever was away for too long begins again with the overview", { timeout: 60_000 }, async (t) => {
  const line = await startLine(cluster.urls[0]);
  t.after(() => line.close());
  const ann = new Chat({ nodes: [line.url] });
  const bob = new Chat({ nodes: cluster.urls });
  t.after(() => [ann, bob].forEach((chat) => chat.close()));
  await ann.signUp({ user: "ann", password: "correct horse" });
  await bob.signUp({ user: "bob", password: "correct horse" });
  const ours = await ann.join("tea", { create: true });
  const his = await bob.join("tea");
  await his.send("one");
  await ours.load();
  await until(ours, () => ours.messages.length === 1);
  ours.subscribe(() => undefined);

  line.isCut = true;
  line.cut();
  await until(ann, () => ann.status === "connecting");
  await his.edit(1, "uno");
  await his.send("two");
  // Write until the position expires. The node trims its journal a few times a second, but keeps the newest changes.
  const { position } = await bob.quorate.get("/v1/overview");
  const isKept = async () => {
    await bob.quorate.put("/v1/me/data/{name}", { path: { name: "draft" }, body: { value: Math.random() } });
    const asked = bob.quorate.get("/v1/sync", { query: { position } });
    return asked.then(
      () => true,
      ({ code }) => assert.equal(code, "position_expired"),
    );
  };
  while (await isKept());
  line.isCut = false;
  await until(ours, () => ours.messages.length === 2 && ours.messages[0].text === "uno");
  assert.deepEqual(
    ours.messages.map(({ text }) => text),
    ["uno", "two"],
  );
  assert.equal(ours.unread, 2);
  assert.equal(ann.room("tea"), ours);
});
