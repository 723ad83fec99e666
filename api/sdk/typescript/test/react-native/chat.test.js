// The client works with what React Native has: no streams, text codecs, crypto, reasons of signals or parts of URLs.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ROOT_TOKEN, startCluster } from "../cluster.js";
import { LONG, eventually } from "../until.js";
import { loadClient } from "./runtime.js";

for (const hasSockets of [true, false]) {
  test(`a chat works in React Native, ${hasSockets ? "with" : "without"} WebSockets`, LONG, async (t) => {
    const cluster = await startCluster();
    const { Bus, Chat, Quorate, globals } = loadClient({ hasSockets });
    const [ann, bob] = [1, 2].map(() => new Chat({ nodes: [cluster.urls[0]] }));
    t.after(() => [ann, bob].forEach((chat) => chat.close()));
    t.after(() => cluster.stop());
    await ann.signUp({ user: "ann", password: "correct horse" });
    await bob.signUp({ user: "bob", password: "correct horse" });
    const written = await ann.join("lobby", { create: true });
    const read = await bob.join("lobby");
    await read.load();
    const sees = (text) => eventually(() => read.messages.some((message) => message.text === text), `bob sees ${text}`);

    await t.test("messages, edits and streamed text arrive", async () => {
      const { seq } = await written.send("茶 🍵");
      await sees("茶 🍵");
      await written.edit(seq, "tea");
      await sees("tea");
      async function* tokens() {
        yield "\ufeff绿\ud83c";
        await sees("\ufeff绿");
        yield "\udf75 and more";
        await sees("\ufeff绿🍵 and more");
      }
      await ann.quorate.stream("lobby", tokens());
    });

    await t.test("a feed of several megabytes has no gap", async () => {
      for (let number = 0; number < 40; number++) {
        await written.send(`${number} ${"x".repeat(60_000)}`);
      }
      await written.send("the end");
      await sees("the end");
      assert.equal(read.messages.filter(({ text }) => text?.length > 60_000).length, 40);
    });

    await t.test("a file goes up and comes down, with progress", async () => {
      const file = await ann.quorate.files.upload(new globals.Blob(["a list"]), { name: "list.txt" });
      let bytes = 0;
      const content = await ann.quorate.files.download(file.id, { onProgress: (loaded) => (bytes = loaded) });
      assert.deepEqual([String(content.content), bytes], ["a list", 6]);
    });

    await t.test("an aborted call throws an error, and an export says why it cannot work", async () => {
      const abort = new globals.AbortController();
      const call = ann.quorate.get("/v1/me", { signal: abort.signal });
      abort.abort();
      await assert.rejects(call, { name: "AbortError" });
      await assert.rejects(ann.quorate.exportUser("ann"), /has no streams/);
    });

    await t.test("a watch sees a lock being taken", async () => {
      const root = new Quorate({ nodes: cluster.urls, token: ROOT_TOKEN, followCluster: false });
      const bus = new Bus(root);
      const states = bus.watchLock("job");
      assert.equal((await states.next()).value.holders.length, 0);
      const guard = await bus.lock("job");
      assert.equal((await states.next()).value.holders.length, 1);
      await Promise.all([guard.release(), states.return()]);
    });

    await t.test("the chat goes on at a node that it has learnt", async () => {
      await eventually(() => [ann, bob].every(({ quorate }) => quorate.following.list), "the clients have the list");
      await cluster.kill(1);
      await written.send("still here");
      await sees("still here");
    });
  });
}
