import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { after, before, test } from "node:test";
import { startCluster } from "./cluster.js";
import { startProxy } from "./tcp-proxy.js";
import { newUser } from "./users.js";
import { LONG, until } from "./until.js";

const BYTES_MAX = 4 * 1024 * 1024;

let cluster;

before(async () => {
  cluster = await startCluster({ settings: ["--file-bytes-max", String(BYTES_MAX)] });
});

after(() => cluster?.stop());

const isSame = async (blob, bytes) => Buffer.from(await blob.arrayBuffer()).equals(bytes);

test("a file is uploaded, shown at once, read by the room, and gone with its message", async (t) => {
  const [ann, bob] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls.toReversed())];
  const [annRoom, bobRoom] = [await ann.join("tea", { create: true }), await bob.join("tea")];
  await bobRoom.load();
  const bytes = randomBytes(300_000);
  const steps = [];
  const file = await ann.files.upload(new File([bytes], "茶 & 100%?.bin"), {
    onProgress: (...step) => steps.push(step),
  });
  assert.deepEqual([file.name, file.bytes], ["茶 & 100%?.bin", bytes.length]);
  assert.ok(steps.length > 3);
  assert.deepEqual(steps.at(-1), [bytes.length, bytes.length]);
  await assert.rejects(bob.files.link(file.id), { code: "forbidden" });

  const sending = annRoom.send({ files: [file] });
  assert.deepEqual([annRoom.messages[0].state, annRoom.messages[0].files], ["pending", [file]]);
  const sent = await sending;
  assert.deepEqual([sent.state, sent.files], ["sent", [file]]);
  assert.deepEqual(await until(bobRoom, () => bobRoom.messages[0]?.files), [file]);
  let last;
  assert.ok(await isSame(await bob.files.download(file.id, { onProgress: (...step) => (last = step) }), bytes));
  assert.deepEqual(last, [bytes.length, bytes.length]);
  assert.ok(await isSame(await fetch(await bob.files.link(file.id)), bytes), "the refusal was not cached");

  await bobRoom.send({ text: "By its id", files: [file.id] });
  await annRoom.redact(1);
  await until(bobRoom, () => bobRoom.messages[0].redacted_at);
  assert.deepEqual(
    bobRoom.messages.map(({ files }) => files),
    [undefined, [file]],
  );
});

test("an upload restarts on another node when its node is killed", LONG, async (t) => {
  const leader = await cluster.leader();
  const ann = await newUser(t, [cluster.urls[leader - 1], ...cluster.urls]);
  const bytes = randomBytes(3_000_000);
  let killed;
  let beginnings = 0;
  t.after(async () => {
    await killed;
    cluster.start(leader);
    await cluster.ready();
  });
  const file = await ann.files.upload(new Blob([bytes]), {
    onProgress(sent) {
      beginnings += sent === 0 ? 1 : 0;
      killed ??= sent > 1_000_000 ? cluster.kill(leader) : undefined;
    },
  });
  assert.ok(beginnings > 1);
  assert.ok(await isSame(await ann.files.download(file.id), bytes));
});

test("an upload ends when it is aborted or too large", async (t) => {
  const { files } = await newUser(t, cluster.urls);
  const abort = new AbortController();
  const options = { signal: abort.signal, onProgress: (sent) => sent > 100_000 && abort.abort() };
  await assert.rejects(files.upload(new Blob([randomBytes(1_000_000)]), options), { name: "AbortError" });
  await assert.rejects(files.upload(new Blob(["aborted before"]), options), { name: "AbortError" });
  await assert.rejects(files.upload(new Blob([Buffer.alloc(5 * BYTES_MAX)])), { status: 413 });
});

test("a link is cached until it expires, moves to a working node, and is dropped for the next user", async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const ann = await newUser(t, [proxy.url, cluster.urls[1]]);
  const { id } = await ann.files.upload(new Blob(["Longjing"]));
  const { mock: asked } = t.mock.method(ann.quorate, "post");
  const [link, smaller] = await Promise.all([ann.files.link(id), ann.files.link(id, { width: 64, height: 32 })]);
  assert.equal(smaller, `${link}&width=64&height=32`);
  await ann.files.link(id);
  assert.equal(asked.callCount(), 1);

  const { expires_at } = await asked.calls[0].result;
  const clock = t.mock.method(Date, "now", () => Date.parse(expires_at));
  const renewed = ann.files.link(id);
  clock.mock.restore();
  await renewed;
  assert.equal(asked.callCount(), 2);

  proxy.isCut = true;
  proxy.cut();
  assert.equal(await (await fetch(await ann.files.link(id, { fresh: true }))).text(), "Longjing");

  await ann.signUp({ user: "next", password: "correct horse" });
  await assert.rejects(ann.files.link(id), { code: "forbidden" });
});
