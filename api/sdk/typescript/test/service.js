import { setTimeout as sleep } from "node:timers/promises";
import { Bus } from "../dist/index.js";

let names = 0;

/** A name that no other test of the file uses. It has to be encoded in paths and headers. */
export function newName() {
  return `茶#${(names += 1)};%`;
}

/** The token of a new user with the role `service`. */
export async function serviceToken({ root }) {
  const user = `service-${(names += 1)}`;
  await root.post("/v1/users", { body: { user } });
  await root.patch("/v1/users/{user}", { path: { user }, body: { role: "service" } });
  return (await root.post("/v1/users/{user}/sessions", { path: { user }, body: {} })).token;
}

/** A bus that begins with the first of its nodes. */
export async function newBus(cluster, options = {}) {
  return new Bus({ nodes: cluster.urls, token: await serviceToken(cluster), random: () => 0, ...options });
}

/** A new room, and a function that sends messages to it in one batch. */
export async function newRoom({ quorate }) {
  const room = newName();
  await quorate.post("/v1/rooms", { body: { room, kind: "public" } });
  const send = (...texts) =>
    quorate.post("/v1/rooms/{room}/messages/batch", {
      path: { room },
      body: { messages: texts.map((text) => ({ text })) },
    });
  return { room, send };
}

/** Asks until the condition holds. The test's time-out ends it. */
export async function eventually(t, condition) {
  while (!(await condition())) {
    await sleep(10, undefined, { signal: t.signal });
  }
}

/** Reads an endless loop until one of its values fits, and leaves it open. */
export async function nextWhere(values, fits) {
  for (;;) {
    const { value, done } = await values.next();
    if (done) {
      throw new Error(`the loop has ended before ${fits}`);
    }
    if (fits(value)) {
      return value;
    }
  }
}

export async function all(values) {
  const list = [];
  for await (const value of values) {
    list.push(value);
  }
  return list;
}

/** A member of the group until `stop()`, or the end of the test. */
export function startConsumer(t, group, handler, options = {}) {
  const stopping = new AbortController();
  const errors = [];
  const ended = group.consume(handler, { signal: stopping.signal, onError: (error) => errors.push(error), ...options });
  const stop = () => {
    stopping.abort();
    return ended;
  };
  t.after(stop);
  return { errors, stop };
}
