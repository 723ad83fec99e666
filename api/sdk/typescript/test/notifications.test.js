import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { Quorate } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { startEndpoint } from "./endpoint.js";
import { newUser } from "./users.js";

let cluster;

before(async () => {
  cluster = await startCluster({ nodes: 1, settings: ["--outgoing-allow", "127.0.0.1/32"] });
});

after(() => cluster?.stop());

test("notification rules are stored", async (t) => {
  const { notifications } = await newUser(t, cluster.urls);
  assert.deepEqual(await notifications.rules(), { level: "mentions" });
  const rules = { level: "all", quiet_hours: { from: "22:00", to: "07:00", time_zone: "Europe/Berlin" } };
  await notifications.setRules(rules);
  assert.deepEqual(await notifications.rules(), rules);
});

test("a change of preferences keeps the others, and so does a change of the rules", async (t) => {
  const { notifications } = await newUser(t, cluster.urls);
  await notifications.updatePreferences({ keywords: ["tea"], paused_until: "2100-01-01T00:00:00Z" });
  await notifications.updatePreferences({ language: "de", paused_until: null });
  await notifications.setRules({ level: "all" });
  assert.deepEqual(await notifications.preferences(), { keywords: ["tea"], language: "de", mail_has_text: true });
});

test("a web hook and a browser are notified, and can be removed", { timeout: 60_000 }, async (t) => {
  const away = new Quorate({ nodes: cluster.urls });
  await away.signUp({ user: "away", password: "correct horse" });
  const { notifications } = away;
  const [hook, browser] = [await startEndpoint(t), await startEndpoint(t)];
  assert.equal(Buffer.from(await notifications.publicKey(), "base64url").length, 65);
  await notifications.setDevice("pager#1", { url: hook.url });
  await notifications.setDevice("laptop", browser.subscription);
  await assert.rejects(notifications.setDevice("half", { endpoint: hook.url }), TypeError);

  const ann = await newUser(t, cluster.urls);
  await (await ann.direct("away")).send("Tea?");
  for (const endpoint of [hook, browser]) {
    const { user, sender, text, reason } = await endpoint.next();
    assert.deepEqual([user, sender, text, reason], ["away", ann.me.user, "Tea?", "direct"]);
  }
  await notifications.removeDevice("pager#1");
  assert.deepEqual(
    (await notifications.devices()).map(({ device }) => device),
    ["laptop"],
  );
});

test("a device has its options, and loses an exclusive address to the next user", async (t) => {
  const [first, next] = [await newUser(t, cluster.urls), await newUser(t, cluster.urls)];
  const { url } = await startEndpoint(t);
  await first.notifications.setDevice("phone", { url }, { exclusive: true, atLeastOnce: true });
  const [{ exclusive, at_least_once }] = await first.notifications.devices();
  assert.deepEqual([exclusive, at_least_once], [true, true]);
  await next.notifications.setDevice("phone", { url }, { exclusive: true });
  assert.equal((await first.notifications.devices())[0].paused, true);
});
