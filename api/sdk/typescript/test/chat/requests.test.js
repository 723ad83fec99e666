// Many rows or events must not cause many requests at once.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { startCluster } from "../cluster.js";
import { startProxy } from "../tcp-proxy.js";
import { until } from "../until.js";
import { newUser } from "../users.js";

let cluster;

before(async () => {
  cluster = await startCluster({ nodes: 1 });
});

after(() => cluster?.stop());

/** Delays the responses of a route until `release()`. `count` is the number of requests. */
function hold(t, { quorate }, route) {
  const get = quorate.get.bind(quorate);
  const held = { count: 0 };
  const released = new Promise((done) => (held.release = done));
  t.mock.method(quorate, "get", async (path, input) => {
    held.count += path === route ? 1 : 0;
    const response = await get(path, input);
    await (path === route && released);
    return response;
  });
  return held;
}

const TEN = Array.from({ length: 10 }, (_, index) => index + 1);

test("profiles, pins and invitations that change during a request share the next one", async (t) => {
  const [ann, bob] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls)];
  const countEvents = (name) => {
    let count = 0;
    return new Promise((done) => ann.on(name, () => (count += 1) === TEN.length && done()));
  };

  const profiles = hold(t, ann, "/v1/users");
  for (const id of TEN) {
    ann.person(1000 + id);
    await setImmediate();
  }
  ann.person(bob.me.id);
  profiles.release();
  await until(ann, () => ann.person(bob.me.id));
  assert.equal(profiles.count, 2);

  const room = await ann.create({ room: "board", kind: "group" });
  await room.loadPins();
  const [pins, pinned] = [hold(t, ann, "/v1/rooms/{room}/pins"), countEvents("pin")];
  await Promise.all(TEN.map(async (number) => room.pin((await room.send(`Note ${number}`)).seq)));
  await pinned;
  pins.release();
  await until(room, () => room.pins.length === TEN.length);
  assert.equal(pins.count, 2);

  const [invitations, invited] = [hold(t, ann, "/v1/me/invitations"), countEvents("invitation")];
  await Promise.all(
    TEN.map(async (number) => (await bob.create({ room: `club-${number}`, kind: "group" })).invite(ann.me.user)),
  );
  await invited;
  invitations.release();
  await until(ann, () => ann.invitations.length === TEN.length);
  assert.equal(invitations.count, 2);
});

test("direct rooms ask for their other member a few at a time", async (t) => {
  const chat = await newUser(t, cluster.urls);
  const users = TEN.map((number) => `peer-${number}`);
  const rooms = await Promise.all(
    users.map((user) => cluster.root.post("/v1/users", { body: { user } }).then(() => chat.direct(user))),
  );
  const members = hold(t, chat, "/v1/rooms/{room}/members");
  assert.ok(rooms.every(({ peer }) => peer === undefined));
  await setImmediate();
  assert.equal(members.count, 3);
  members.release();
  await until(chat, () => rooms.every(({ peer }, index) => peer === users[index]));
});

test("a typing report that reaches no node is given up after its interval", async (t) => {
  const proxy = await startProxy(cluster.urls[0]);
  t.after(() => proxy.close());
  const chat = await newUser(t, [proxy.url]);
  const room = await chat.create({ room: "tunnel", kind: "group" });
  proxy.isCut = true;
  proxy.cut();
  const put = t.mock.method(chat.quorate, "put");
  room.setTyping();
  await assert.rejects(put.mock.calls[0].result, { detail: /^no answer within 3 s/ });
});

test("former names find their users only on request, and unknown names share one request", async (t) => {
  const ann = await newUser(t, cluster.urls);
  for (const user of ["eve", "joe"]) {
    await cluster.root.post("/v1/users", { body: { user } });
    await cluster.root.patch("/v1/users/{user}", { path: { user }, body: { user: `${user}.new` } });
  }
  const find = (names) => names.map((name) => ann.personByAnyName(name)?.user);
  await until(ann, () => find(["joe", "nobody", "eve.new", "eve"]).join() === "joe.new,,eve.new,eve.new");
  assert.equal(ann.person("eve"), undefined);

  const profiles = hold(t, ann, "/v1/users");
  profiles.release();
  await until(ann, () => find(["joe.new", ...TEN.map((number) => `nobody-${number}`)])[0]);
  assert.equal(profiles.count, 2);
});
