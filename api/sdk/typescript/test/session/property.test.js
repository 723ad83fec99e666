// Plays sign-ins, sign-outs, renewals, failures and sends in any order and with any delay, in simulated time.
// QUORATE_TEST_SEED replays one run.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Chat } from "../../dist/index.js";
import { MemoryStorage } from "./memory-storage.js";
import { IS_LONG } from "../until.js";
import { seeded, withClock } from "./clock.js";
import { ModelNode, USERS, jwtOf } from "./model-node.js";

const { QUORATE_TEST_SEED: SEED } = process.env;
const SEEDS = SEED ? [Number(SEED)] : Array.from({ length: IS_LONG ? 500 : 40 }, (_, index) => index + 1);
const STEPS = 50;
const DELAYS_MS = [0, 0, 1, 5, 20, 100, 700, 6000];

async function play(random, clock) {
  const pick = (items) => items[Math.floor(random() * items.length)];
  const node = new ModelNode();
  const app = { user: "ada", isHealthy: false, isOffline: false, isClosed: false };
  const delay = () => clock.sleep(app.isHealthy ? 1 : pick(DELAYS_MS));
  const fails = () => app.isOffline || (!app.isHealthy && random() < 0.1);
  /** The client catches what its callbacks throw, so they collect the faults. */
  const faults = [];
  /** The user of the last session, until a sign-out. */
  let lastUser;
  const check = (holds, fault) => holds || faults.push(fault);

  clock.fetch = async (address, { method, headers, body, signal }) => {
    const [url, token, json] = [new URL(address), headers.authorization?.slice(7), JSON.parse(body)];
    const user = node.users.get(token);
    // A new session is checked, and an unwanted one is ended, with its own token.
    if (token && !["/v1/me", "/v1/sessions/current"].includes(url.pathname)) {
      check(user === (chat.me?.user ?? user), `${url.pathname} is sent as ${user}, but ${chat.me?.user} is shown`);
      check(
        user === (chat.quorate.session?.user ?? lastUser),
        `${url.pathname} is sent as ${user}, who is not signed in`,
      );
      const room = /rooms\/(\w+)/.exec(url.pathname)?.[1] ?? "all";
      check([user, "all"].includes(room), `${url.pathname} is sent as ${user}`);
    }
    const exchange = async () => {
      await delay();
      const response = !fails() && node.answer(method, url, token, json, signal);
      await delay();
      return response && !fails() ? response : Promise.reject(new TypeError("fetch failed"));
    };
    return Promise.race([exchange(), new Promise((_, reject) => signal.addEventListener("abort", reject))]);
  };
  const getJwt = async () => {
    check(!app.isClosed, "getJwt is called after close()");
    const jwt = jwtOf(app.user);
    await delay();
    const failures = [() => Promise.reject(new Error("down")), () => new Promise(() => undefined), () => "<html>"];
    return fails() ? pick(failures)() : jwt;
  };
  const chat = new Chat({
    nodes: ["http://node.invalid"],
    ...(random() < 0.7 ? { getJwt } : { storage: new MemoryStorage() }),
    ...(random() < 0.5 && { outbox: new MemoryStorage() }),
    onSessionLost: () => undefined,
  });
  const isVisible = (room) => ["all", chat.me?.user].includes(room);
  chat.subscribe(() => chat.rooms.forEach(({ name }) => check(isVisible(name), `${chat.me?.user} sees ${name}`)));
  chat.on("message", ({ room }) => check(isVisible(room), `${chat.me?.user} hears ${room}`));

  let unsettled = 0;
  const start = (promise) => {
    unsettled += 1;
    void promise.catch(() => undefined).then(() => (unsettled -= 1));
  };
  /** The texts that were typed. A sign-out may drop those of its user. */
  const typed = [];
  const roomsShown = [];
  const send = () => {
    const room = pick(chat.rooms);
    if (room) {
      typed.push({ sender: chat.me.user, room: room.name, text: String(typed.length) });
      roomsShown.push(room);
      start(room.send(typed.at(-1).text));
    }
  };
  chat.quorate.subscribe(() => (lastUser = chat.quorate.session?.user ?? lastUser));
  const signOut = (client) => {
    // Before a user is known, a sign-out empties the whole storage.
    typed.forEach((one) => (one.mayBeDropped ||= one.sender === (lastUser ?? one.sender)));
    lastUser = undefined;
    start(client.signOut());
  };
  const read = async () => {
    const { user } = await chat.quorate.get("/v1/me");
    check(user === (chat.me?.user ?? user), `${chat.me?.user} gets an answer for ${user}`);
  };
  const steps = [
    ...Array(8).fill(send),
    ...Array(2).fill(() => start(chat.resume())),
    () => start(chat.signIn({ user: pick(USERS), password: "" })),
    () => start(chat.quorate.signIn({ user: pick(USERS), password: "" })),
    () => start(read()),
    () => roomsShown.length > 0 && start(pick(roomsShown).mute()),
    () => pick([() => signOut(chat), () => signOut(chat.quorate), () => chat.close()])(),
    () => node.endSessions(),
    () => (app.user = pick([...USERS, ...USERS, "nobody"])),
    () => (app.isOffline = random() < 0.3),
  ];
  start(chat.signIn({ user: "ada", password: "" }));
  for (let step = 0; step < STEPS; step += 1) {
    pick(steps)();
    await clock.pass(pick([...DELAYS_MS, 3000, 15_000]));
  }

  // Without further failures, each user returns.
  Object.assign(app, { isHealthy: true, isOffline: false });
  await clock.pass(15_000);
  for (const user of USERS) {
    app.user = user;
    start(chat.signIn({ user, password: "" }));
    await clock.pass(3000);
    assert.deepEqual([chat.status, chat.me?.user], ["online", user]);
  }
  chat.close();
  app.isClosed = true;
  await clock.pass(10);

  assert.deepEqual(faults, []);
  assert.deepEqual({ timers: clock.timers.size, unsettled }, { timers: 0, unsettled: 0 });
  const stored = node.messages.map(({ sender, room, text }) => ({ sender, room, text }));
  const wanted = typed.filter(({ text, mayBeDropped }) => !mayBeDropped || stored.some((one) => one.text === text));
  const texts = (messages) => messages.map(({ sender, room, text }) => `${sender} in ${room}: ${text}`);
  assert.deepEqual(texts(stored).sort(), texts(wanted).sort());
  for (const [sender, room] of USERS.flatMap((user) => ["all", user].map((room) => [user, room]))) {
    // A dropped message that was already on its way may arrive late.
    const isKept = (one) => one.sender === sender && one.room === room && !typed[one.text].mayBeDropped;
    assert.deepEqual(texts(stored.filter(isKept)), texts(typed.filter(isKept)));
  }
  return stored.length;
}

test("no request carries another user's token than the one shown, and nothing typed is lost or doubled", async () => {
  let stored = 0;
  for (const seed of SEEDS) {
    const random = seeded(seed);
    stored += await withClock(random, (clock) => play(random, clock)).catch((error) => {
      throw new Error(`QUORATE_TEST_SEED=${seed}: ${error.message}`, { cause: error });
    });
  }
  assert.ok(SEED || stored > 3 * SEEDS.length, `the runs stored only ${stored} messages`);
});
