// What each result of `getJwt` does to a chat whose session has ended, in simulated time.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Chat } from "../../dist/index.js";
import { seeded, withClock } from "./clock.js";
import { ModelNode, jwtOf } from "./model-node.js";

/** Connects ada. Then the session ends, a message is typed, and `getJwt` begins to call `app.getJwt`. */
function scenario(name, getJwt, work) {
  test(name, () =>
    withClock(seeded(1), async (clock) => {
      const node = new ModelNode();
      clock.fetch = async (url, { method, headers, body, signal }) =>
        node.answer(method, new URL(url), headers.authorization?.slice(7), JSON.parse(body), signal);
      const app = { getJwt: () => jwtOf("ada"), calls: 0, lost: [] };
      const chat = new Chat({
        nodes: ["http://node.invalid"],
        getJwt: async () => ((app.calls += 1), app.getJwt()),
        onSessionLost: (error) => app.lost.push(error),
      });
      await chat.resume();
      await clock.pass(10);
      Object.assign(app, { getJwt, calls: 0 });
      node.endSessions();
      const room = chat.room("all");
      void room.send("typed");
      const stored = () => node.messages.map(({ sender, text }) => `${sender}: ${text}`);
      await work({ clock, app, chat, room, stored });
    }),
  );
}

const down = () => Promise.reject(new Error("down"));

for (const [what, getJwt] of [
  ["throws", down],
  ["hangs", () => new Promise(() => undefined)],
  ["returns an error page", () => "<html>"],
]) {
  scenario(`while getJwt ${what}, the chat keeps its rooms and tries again`, getJwt, async (world) => {
    const { clock, app, chat, room, stored } = world;
    const refused = assert.rejects(room.mute(), { code: "unreachable", sessionFault: "jwt_unavailable" });
    await clock.pass(60_000);
    await refused;
    assert.deepEqual([chat.status, chat.signInError.sessionFault], ["connecting", "jwt_unavailable"]);
    assert.ok(app.calls > 3 && app.calls < 30, `${app.calls} calls`);
    app.getJwt = () => jwtOf("ada");
    await clock.pass(25_000);
    assert.deepEqual([chat.status, chat.signInError, stored(), app.lost], ["online", undefined, ["ada: typed"], []]);
    assert.equal(chat.room("all"), room);
  });
}

for (const [what, getJwt, sessionFault] of [
  ["returns no token", () => "", undefined],
  ["returns a refused token", () => jwtOf("nobody"), undefined],
  ["returns another user's token", () => jwtOf("bob"), "user_changed"],
  ["never works again", down, "jwt_unavailable"],
]) {
  scenario(`if getJwt ${what}, the session is lost, and the message waits for its user`, getJwt, async (world) => {
    const { clock, app, chat, room, stored } = world;
    await clock.pass(600_000);
    assert.deepEqual([chat.status, chat.rooms, app.lost, clock.timers.size], ["signed-out", [], [chat.signInError], 0]);
    assert.deepEqual([chat.signInError.code, chat.signInError.sessionFault], ["unauthenticated", sessionFault]);

    app.getJwt = () => jwtOf("bob");
    await chat.resume();
    await assert.rejects(room.mute(), { sessionFault: "user_changed" });
    await clock.pass(1000);
    assert.deepEqual([chat.me.user, chat.room("all").unsent, stored()], ["bob", [], []]);
    await chat.signIn({ jwt: jwtOf("ada") });
    await clock.pass(1000);
    assert.deepEqual(stored(), ["ada: typed"]);
  });
}

scenario("close() ends a renewal, and resume() accepts the app's next user", down, async ({ clock, app, chat }) => {
  await clock.pass(3000);
  chat.close();
  await clock.pass(0);
  assert.equal(clock.timers.size, 0);
  app.getJwt = () => jwtOf("bob");
  const resumed = chat.resume();
  await clock.pass(6000);
  assert.deepEqual([await resumed, chat.me.user, app.lost], [true, "bob", []]);
});

scenario("the answer to a read is dropped if the user has changed", down, async ({ clock, chat }) => {
  await chat.signIn({ jwt: jwtOf("ada") });
  const { fetch } = clock;
  clock.fetch = (...request) => clock.sleep(100).then(() => fetch(...request));
  const dropped = assert.rejects(chat.quorate.get("/v1/me"), { sessionFault: "user_changed" });
  clock.fetch = fetch;
  await chat.signIn({ jwt: jwtOf("bob") });
  await clock.pass(200);
  await dropped;
});

scenario("a chat that has loaded no user keeps no message for the next one", down, async ({ clock, chat, stored }) => {
  chat.close();
  await chat.quorate.signIn({ jwt: jwtOf("ada") });
  const room = await chat.open("all");
  const { fetch } = clock;
  clock.fetch = down;
  void room.send("from ada");
  await clock.pass(60_000);
  clock.fetch = fetch;
  await clock.pass(10_000);
  await chat.quorate.signIn({ jwt: jwtOf("bob") });
  void (await chat.open("all")).send("from bob");
  await clock.pass(1000);
  assert.deepEqual(stored(), ["bob: from bob"]);
});
