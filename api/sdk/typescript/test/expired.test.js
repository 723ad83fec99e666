import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Chat } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { startProxy } from "./tcp-proxy.js";
import { until } from "./until.js";

let cluster;

// The node keeps almost no journal, so positions expire quickly.
before(async () => {
  cluster = await startCluster({ nodes: 1, settings: ["--journal-age-max-s", "1", "--journal-changes-max", "1"] });
});

after(() => cluster?.stop());

test("a client whose position has expired reloads the overview", { timeout: 60_000 }, async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const ann = new Chat({ nodes: [proxy.url] });
  const bob = new Chat({ nodes: cluster.urls });
  t.after(() => [ann, bob].forEach((chat) => chat.close()));
  await ann.signUp({ user: "ann", password: "correct horse" });
  await bob.signUp({ user: "bob", password: "correct horse" });
  const annRoom = await ann.join("tea", { create: true });
  const bobRoom = await bob.join("tea");
  await bobRoom.send("one");
  await annRoom.load();
  await until(annRoom, () => annRoom.messages.length === 1);
  annRoom.subscribe(() => undefined);

  proxy.isCut = true;
  proxy.cut();
  await until(ann, () => ann.status === "connecting");
  await bobRoom.edit(1, "uno");
  await bobRoom.send("two");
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
  proxy.isCut = false;
  await until(annRoom, () => annRoom.messages.length === 2 && annRoom.messages[0].text === "uno");
  assert.deepEqual(
    annRoom.messages.map(({ text }) => text),
    ["uno", "two"],
  );
  assert.equal(annRoom.unread, 2);
  assert.equal(ann.room("tea"), annRoom);
});
