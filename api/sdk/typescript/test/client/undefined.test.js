// A field that is `undefined` must count as absent, as it does in JSON.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Quorate } from "../../dist/index.js";

/** Returns the first request that the call makes. */
async function requestOf(t, call) {
  const fetch = t.mock.method(globalThis, "fetch", async () => Response.json({}));
  await call(new Quorate({ nodes: ["http://127.0.0.1"] })).catch(() => undefined);
  const request = new globalThis.Request(...fetch.mock.calls[0].arguments);
  fetch.mock.restore();
  return { path: new URL(request.url).pathname, headers: request.headers, body: await request.text() };
}

test("a message has either a client_id or an idempotency key", async (t) => {
  for (const client_id of [undefined, null, "a"]) {
    const input = { path: { room: "tea" }, body: { text: "Hello", client_id } };
    const { headers } = await requestOf(t, (quorate) => quorate.post("/v1/rooms/{room}/messages", input));
    assert.equal(headers.has("idempotency-key"), !client_id, `client_id: ${client_id}`);
  }
});

test("a sign-in with an undefined passkey uses the password", async (t) => {
  const { path } = await requestOf(t, (quorate) => quorate.signIn({ user: "ann", password: "a", passkey: undefined }));
  assert.equal(path, "/v1/sessions");
});

test("a confirmation with an undefined passkey uses the password", async (t) => {
  const { path } = await requestOf(t, ({ security }) => security.confirm({ password: "a", passkey: undefined }));
  assert.equal(path, "/v1/me/confirmation");
});

test("a device with an undefined url is a browser", async (t) => {
  const web_push = { endpoint: "http://127.0.0.1/push", keys: { p256dh: "a", auth: "b" } };
  const { body } = await requestOf(t, ({ notifications }) =>
    notifications.setDevice("a", { ...web_push, url: undefined }),
  );
  assert.deepEqual(Object.keys(JSON.parse(body)), ["web_push"]);
});
