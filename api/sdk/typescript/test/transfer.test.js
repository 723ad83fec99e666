// Tests the time limits of file transfers with a mock clock.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Nodes } from "../dist/client/nodes.js";
import { Transport } from "../dist/client/transport.js";

/**
 * Runs a transfer in which `attempt(move, signal)` simulates the node. `move(s)` advances the clock by `s` seconds,
 * reporting progress in each.
 */
function transfer(t, attempt) {
  let now = 0;
  t.mock.timers.enable({ apis: ["setTimeout"] });
  t.mock.method(globalThis.performance, "now", () => now);
  const play = async (_, { signal }, moved) =>
    attempt((seconds) => {
      for (let second = 0; second < seconds; second += 1) {
        now += 1000;
        t.mock.timers.tick(1000);
        signal.throwIfAborted();
        moved();
      }
    }, signal);
  const transport = new Transport(new Nodes(["http://127.0.0.1:1", "http://127.0.0.1:2"], 0), () => 0);
  const request = { method: "POST", path: "/v1/files", headers: {}, transfer: play };
  return transport.call(request, { deadlineMs: 30_000, attemptMs: 5000 });
}

test("a slow transfer may exceed the deadline, and moves to another node when it stalls", async (t) => {
  let attempts = 0;
  const { text } = await transfer(t, (move, signal) => {
    move(100);
    if ((attempts += 1) === 1) {
      t.mock.timers.tick(6000);
      signal.throwIfAborted();
    }
    return new Response(`attempt ${attempts}`);
  });
  assert.equal(text, "attempt 2");
});

test("a transfer that always fails is eventually abandoned", async (t) => {
  let attempts = 0;
  const failing = transfer(t, (move) => {
    attempts += 1;
    move(100);
    throw new TypeError("lost");
  });
  await assert.rejects(failing, { code: "unreachable" });
  assert.equal(attempts, 6);
});
