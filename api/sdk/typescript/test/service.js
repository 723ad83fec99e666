import { Bus } from "../dist/index.js";

let names = 0;

/** Returns a name that is unique within the test file and needs encoding in paths and headers. */
export function newName() {
  return `茶#${(names += 1)};%`;
}

/** Creates a user with the role `service` and returns a token for it. */
export async function serviceToken({ root }) {
  const user = `service-${(names += 1)}`;
  await root.post("/v1/users", { body: { user } });
  await root.patch("/v1/users/{user}", { path: { user }, body: { role: "service" } });
  return (await root.post("/v1/users/{user}/sessions", { path: { user }, body: {} })).token;
}

/** Returns a `Bus` for a new service user that tries its first node first. */
export async function newBus(cluster, options = {}) {
  return new Bus({ nodes: cluster.urls, token: await serviceToken(cluster), random: () => 0, ...options });
}

/** Creates a room. Returns its name and a function that sends messages to it in one batch. */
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

/** Returns the next value of an async iterator that matches, without closing the iterator. */
export async function nextWhere(values, matches) {
  for (;;) {
    const { value, done } = await values.next();
    if (done) {
      throw new Error(`the loop has ended before ${matches}`);
    }
    if (matches(value)) {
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

/** Runs a member of the group until `stop()` is called or the test ends. */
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
