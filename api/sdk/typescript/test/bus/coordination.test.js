// Locks, elections, services, records and transactions.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { Deadline, operation } from "../../dist/index.js";
import { startCluster } from "../cluster.js";
import { startProxy } from "../tcp-proxy.js";
import { all, newBus, newName, newRoom, nextWhere, startConsumer } from "../service.js";
import { LONG, eventually } from "../until.js";

const SLOW = { timeout: 30_000 };
const TTL_MS = 1500;
/** Longer than a test's time-out, so that no heartbeat or expiry can make a test pass. */
const NEVER_MS = 600_000;

let cluster;
let bus;

before(async () => {
  cluster = await startCluster();
  bus = await newBus(cluster);
});

after(() => cluster?.stop());

const lockOf = (lock) => bus.quorate.get("/v1/locks/{lock}", { path: { lock } });

/** Releases the guard after the test. */
async function releaseAfterTest(t, taking) {
  const guard = await taking;
  t.after(() => guard.release());
  return guard;
}

/** Waits until `ttl_ms` has passed on the nodes' clock. */
async function waitOnClusterClock(t, ttl_ms) {
  const collection = "clocks";
  const key = newName();
  await bus.records(collection).put(key, 0, { ttlMs: ttl_ms });
  await eventually(async () => !(await bus.records(collection).get(key)));
}

test("a lock, a leader and an instance are renewed beyond their ttl", SLOW, async (t) => {
  const [name, election] = [newName(), newName()];
  const guards = [
    await releaseAfterTest(t, bus.lock(name, { ttlMs: TTL_MS })),
    await releaseAfterTest(t, bus.campaign(election, { ttlMs: TTL_MS })),
  ];
  const registration = await bus.register(name, "one", { address: "127.0.0.1:1" }, { ttlMs: TTL_MS });
  t.after(() => registration.close());
  await waitOnClusterClock(t, TTL_MS + 200);
  assert.equal((await bus.discover(name)).length, 1);
  await assert.rejects(bus.lock(name), { code: "lock_held" });
  for (const guard of guards) {
    assert.ok(guard.isHeld);
    await bus.records(name).put("guarded", 1, { headers: guard.headers });
    await guard.release();
    assert.ok(guard.signal.aborted);
    await assert.rejects(bus.records(name).put("guarded", 2, { headers: guard.headers }), { code: "lock_lost" });
  }
});

test("readers share a lock, a writer waits for all of them, and an abort leaves the queue", SLOW, async (t) => {
  const name = newName();
  const readers = [
    await releaseAfterTest(t, bus.lock(name, { mode: "shared" })),
    await releaseAfterTest(t, bus.lock(name, { mode: "shared" })),
  ];
  const states = bus.watchLock(name);
  t.after(() => states.return());
  const cancel = new AbortController();
  const leaving = bus.lock(name, { waitMs: Infinity, signal: cancel.signal });
  await nextWhere(states, ({ waiters }) => waiters === 1);
  cancel.abort();
  await assert.rejects(leaving, { name: "AbortError" });
  await nextWhere(states, ({ waiters }) => waiters === 0);

  const writing = releaseAfterTest(t, bus.lock(name, { owner: "writer", waitMs: Infinity }));
  await nextWhere(states, ({ waiters }) => waiters === 1);
  await readers[0].release();
  assert.equal((await lockOf(name)).waiters, 1);
  await readers[1].release();
  assert.ok((await writing).token > readers[1].token);
});

test("a guard that reaches no node gives up before the next holder gets the lock", SLOW, async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const name = newName();
  const first = await (await newBus(cluster, { nodes: [proxy.url] })).lock(name, { ttlMs: TTL_MS });
  proxy.isCut = true;
  proxy.cut();
  // The second client waits for longer than its own ttl.
  const second = await releaseAfterTest(t, bus.lock(name, { ttlMs: TTL_MS - 500, waitMs: Infinity }));
  assert.equal(first.signal.reason?.code, "lock_lost");
  assert.ok(second.isHeld);
  proxy.isCut = false;
  await first.release();
  assert.equal((await lockOf(name)).holders[0].token, second.token);
});

test("a guard renews on another node when its own stops responding", SLOW, async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const proxied = await newBus(cluster, { nodes: [proxy.url, cluster.urls[1]] });
  const guard = await releaseAfterTest(t, proxied.lock(newName(), { ttlMs: 2400 }));
  proxy.isSilent = true;
  await eventually(() => proxied.quorate.node !== proxy.url || !guard.isHeld);
  assert.ok(guard.isHeld);
});

test("a guard reports why its lock was broken", SLOW, async (t) => {
  const lock = newName();
  const { signal } = await releaseAfterTest(t, bus.lock(lock, { ttlMs: TTL_MS }));
  const aborted = once(signal, "abort");
  await cluster.root.delete("/v1/locks/{lock}", { path: { lock }, query: { force: true, reason: "it hangs" } });
  await aborted;
  assert.match(signal.reason.detail, /it hangs/);
});

test("the next candidate leads at once, skipping one that has withdrawn", SLOW, async (t) => {
  const name = newName();
  const first = await releaseAfterTest(t, bus.campaign(name, { id: "first", ttlMs: NEVER_MS }));
  const states = bus.watchElection(name);
  t.after(() => states.return());
  const cancel = new AbortController();
  const leaving = bus.campaign(name, { ttlMs: NEVER_MS, signal: cancel.signal });
  await nextWhere(states, ({ candidates }) => candidates.length === 2);
  const waiting = releaseAfterTest(t, bus.campaign(name, { id: "third", ttlMs: NEVER_MS, data: { port: 3 } }));
  await nextWhere(states, ({ candidates }) => candidates.length === 3);
  cancel.abort();
  await assert.rejects(leaving, { name: "AbortError" });
  await first.release();
  const { token } = await waiting;
  assert.ok(token > first.token);
  const { leader } = await nextWhere(states, ({ leader }) => leader.id !== "first");
  assert.deepEqual(leader, { id: "third", token, data: { port: 3 } });
});

test("a withdrawn leader notices at once, and does not rejoin the election", SLOW, async (t) => {
  const election = newName();
  const { signal } = await releaseAfterTest(t, bus.campaign(election, { id: "one", ttlMs: NEVER_MS }));
  const aborted = once(signal, "abort");
  await cluster.root.delete("/v1/elections/{election}/candidates/{id}", { path: { election, id: "one" } });
  await aborted;
  assert.deepEqual((await bus.quorate.get("/v1/elections/{election}", { path: { election } })).candidates, []);
});

test("discovery follows the healthy instances", SLOW, async (t) => {
  const name = newName();
  const lists = bus.watchService(name);
  const addresses = async () => (await lists.next()).value.map(({ address }) => address);
  assert.deepEqual(await addresses(), []);
  const coming = addresses();
  const registration = await bus.register(name, "one", { address: "127.0.0.1:1" });
  t.after(() => registration.close());
  assert.deepEqual(await coming, ["127.0.0.1:1"]);
  await registration.update({ health: "critical" });
  assert.deepEqual(await addresses(), []);
  await assert.rejects(registration.update({ address: "no port" }), { code: "bad_request" });
  await registration.update({ health: "passing" });
  assert.deepEqual(await addresses(), ["127.0.0.1:1"]);
  await registration.close();
  assert.deepEqual(await addresses(), []);
});

test("records support conditional writes, and no concurrent update is lost", SLOW, async () => {
  const records = bus.records(newName());
  const key = "a/b c?";
  assert.equal(await records.get(key), undefined);
  const { rev } = await records.put(key, 0, { rev: null });
  await assert.rejects(records.put(key, 1, { rev: null }), { code: "precondition_failed" });
  await Promise.all(Array.from({ length: 8 }, () => records.update(key, (count) => count + 1)));
  await assert.rejects(records.delete(key, { rev }), { code: "precondition_failed" });
  await assert.rejects(records.put(key, -1, new Deadline(0).options), { code: "unreachable", outcome: "not_applied" });
  assert.equal((await records.get(key)).value, 8);
  await records.delete(key);
  assert.deepEqual(await all(records.list()), []);
});

test("a transaction applies one branch atomically, and a list returns all pages", SLOW, async () => {
  const stock = bus.records(newName());
  const { room } = await newRoom(bus);
  const say = (room) => operation("post", "/v1/rooms/{room}/messages", { path: { room }, body: { text: "Sold." } });
  const shelf = await stock.put("龙井/1", 2);
  const sale = {
    if: [stock.unchanged("龙井/1", shelf), stock.unchanged("closed", undefined)],
    then: [stock.toPut("龙井/1", 1), say(room)],
  };
  await assert.rejects(bus.txn({ ...sale, then: [...sale.then, say("nowhere")] }), { code: "not_found" });
  const { succeeded, results } = await bus.txn(sale);
  assert.deepEqual([succeeded, results[0].body.value, results[1].body.seq], [true, 1, 1]);
  assert.equal((await bus.txn({ ...sale, else: [stock.toDelete("龙井/1")] })).succeeded, false);
  assert.equal(await stock.get("龙井/1"), undefined);

  const keys = Array.from({ length: 600 }, (_, index) => `tea ${1000 + index}`);
  for (let first = 0; first < keys.length; first += 100) {
    await bus.txn({
      then: [stock.toPut("other", 0), ...keys.slice(first, first + 100).map((key) => stock.toPut(key, 0))],
    });
  }
  assert.deepEqual(
    (await all(stock.list({ prefix: "tea " }))).map(({ key }) => key),
    keys,
  );
});

// This test must be last, because it kills a node.
test("consumers, guards, waiters and watchers continue when the leader is killed", { ...SLOW, ...LONG }, async (t) => {
  const leader = await cluster.leader();
  const urls = [cluster.urls[leader - 1], ...cluster.urls];
  const leaderFirst = await newBus(cluster, { nodes: urls });
  const [name, election] = [newName(), newName()];
  const holder = await releaseAfterTest(t, leaderFirst.lock(name, { ttlMs: 6000 }));
  const leading = await releaseAfterTest(t, leaderFirst.campaign(election, { ttlMs: 6000 }));
  const states = leaderFirst.watchLock(name);
  t.after(() => states.return());
  const waiting = releaseAfterTest(t, leaderFirst.lock(name, { owner: "next", waitMs: Infinity }));
  const campaigning = releaseAfterTest(t, leaderFirst.campaign(election, { ttlMs: NEVER_MS }));
  await nextWhere(states, ({ waiters }) => waiters === 1);

  const group = leaderFirst.group(name);
  await group.set({ events: ["message"], visibility_ms: NEVER_MS });
  const rooms = [await newRoom(bus), await newRoom(bus), await newRoom(bus)];
  const texts = Array.from({ length: 40 }, (_, index) => String(index));
  await Promise.all(rooms.map(({ send }) => send(...texts)));
  const seen = rooms.map(() => []);
  let killed;
  const handler = ({ room, data: { text } }) => {
    seen[rooms.findIndex((one) => one.room === room)].push(text);
    killed ??= text === "10" ? cluster.kill(leader) : undefined;
  };
  const members = [1, 2].map(() => startConsumer(t, group, handler, { max: 4 }));
  await eventually(async () => (await group.get()).acked === rooms.length * texts.length);
  await killed;
  await Promise.all(members.map(({ stop }) => stop()));
  assert.deepEqual(seen, [texts, texts, texts]);

  for (const [guard, next] of [
    [holder, waiting],
    [leading, campaigning],
  ]) {
    assert.ok(guard.isHeld);
    await guard.release();
    assert.ok((await next).token > guard.token);
  }
  await nextWhere(states, ({ holders }) => holders[0]?.owner === "next");
});

test("an open watch ends when another user signs in", SLOW, async (t) => {
  const [watcher, name] = [await newBus(cluster), newName()];
  const states = watcher.watchLock(name, { signal: t.signal });
  await states.next();
  const ended = assert.rejects(states.next(), { sessionFault: "user_changed" });
  await watcher.quorate.signUp({ user: newName(), password: "correct horse" });
  await releaseAfterTest(t, bus.lock(name));
  await ended;
});
