// These tests contact no push service. The browser's subscription is replaced with one that points to a test server.
// The node's pushes to that server are passed to the real service worker through the DevTools protocol.

import assert from "node:assert/strict";
import { test } from "node:test";
import { startEndpoint } from "../../sdk/typescript/test/endpoint.js";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { PHONE, checkAppearance, useFixture } from "./fixture.js";

const fixture = useFixture({ settings: ["--outgoing-allow", "127.0.0.1/32"] });

const storedSubscription = (page) => page.evaluate(() => window.localStorage.getItem("subscribed"));

const pushWorker = (page) =>
  page
    .context()
    .serviceWorkers()
    .find((worker) => worker.url().endsWith("/worker.js"));

async function openStreams() {
  const metrics = await (await fetch(`${fixture.cluster.urls[0]}/metrics`)).text();
  return [...metrics.matchAll(/^quorate_http_streams\b\S* (\d+)/gm)].reduce((sum, [, count]) => sum + Number(count), 0);
}

/** Opens the notification settings with a mocked `PushManager`. Without `subscription`, subscribing fails. */
async function open(t, chat, subscription, options) {
  const page = await fixture.open(t, chat, "", { permissions: ["notifications"], serviceWorkers: "allow", ...options });
  await page.context().addInitScript((json) => {
    const one = { toJSON: () => json, unsubscribe: async () => window.localStorage.removeItem("subscribed") };
    Object.assign(window.PushManager?.prototype ?? {}, {
      getSubscription: async () => (window.localStorage.getItem("subscribed") ? one : null),
      async subscribe({ applicationServerKey }) {
        if (!json) {
          throw new window.DOMException("push service error", "AbortError");
        }
        window.localStorage.setItem("subscribed", applicationServerKey);
        return one;
      },
    });
  }, subscription);
  await page.reload();
  await openSettings(page);
  return page;
}

async function openSettings(page) {
  await page.getByRole("button", { name: /Settings|设置/ }).press("Enter");
  await page.getByRole("button", { name: /Notifications|通知/ }).press("Enter");
}

async function subscribe(page, chat) {
  await page.getByLabel("When it is closed").press("Space");
  await page.getByRole("checkbox", { name: "While this page is open", checked: true }).waitFor();
  assert.equal((await chat.notifications.devices()).length, 1);
  const [{ at_least_once, all_events }] = await chat.notifications.devices();
  assert.deepEqual([at_least_once, all_events], [true, true]);
}

test(
  "a push is shown while the page is closed, leads to its message, and ends at sign-out",
  { timeout: 120_000 },
  async (t) => {
    const [ann, bob] = [await fixture.newUser(t, "ann"), await fixture.newUser(t, "bob")];
    const room = await bob.create({ room: "tea#1", kind: "public", title: "Tea" });
    await ann.join(room.name);
    ann.close();
    const endpoint = await startEndpoint(t);
    // Load the page from the node itself, to test that it serves and permits the worker.
    const origin = fixture.cluster.urls[0];
    const page = await open(t, ann, endpoint.subscription, { origin });
    const tools = await page.context().newCDPSession(page);
    let registrationId;
    tools.on("ServiceWorker.workerRegistrationUpdated", ({ registrations }) => {
      registrationId ??= registrations.find(({ scopeURL }) => scopeURL.endsWith("/page/"))?.registrationId;
    });
    await tools.send("ServiceWorker.enable");
    await subscribe(page, ann);
    assert.equal(await storedSubscription(page), await ann.notifications.publicKey());
    await checkAppearance(page, "notifications");

    await page.goto(`${origin}/livez`);
    await eventually(async () => (await openStreams()) === 1, "only bob's feed is open");
    await room.send({ text: "@ann <b>tea</b>?", mentions: ["ann"] });
    const data = JSON.stringify(await endpoint.next());
    const worker = pushWorker(page);
    // Wait for `showNotification` to finish, because Chromium loses a notification that is queried while being shown.
    await worker.evaluate(() => {
      const { registration } = globalThis;
      const show = registration.showNotification.bind(registration);
      globalThis.shown = new Promise((done) => {
        registration.showNotification = (...all) =>
          show(...all)
            .then(() => registration.getNotifications())
            .then(done);
      });
    });
    await tools.send("ServiceWorker.deliverPushMessage", { origin, registrationId, data });
    const shown = await worker.evaluate(async () => (await globalThis.shown).map(({ title, body }) => [title, body]));
    assert.deepEqual(shown, [["bob (Tea)", "@ann <b>tea</b>?"]]);

    await page.goto(origin);
    await openSettings(page);
    assert.ok(await page.getByLabel("When it is closed").isChecked());
    await page.keyboard.press("Escape");
    await worker.evaluate(async () => {
      const [notification] = await globalThis.shown;
      const click = new globalThis.NotificationEvent("notificationclick", { notification });
      // Ignore the error from `focus()`, which browsers allow only after a real click.
      globalThis.dispatchEvent(Object.assign(click, { waitUntil: (work) => work.catch(() => undefined) }));
    });
    await page.locator(".is-target").getByText("<b>tea</b>?").waitFor();

    await page.getByRole("button", { name: "Settings" }).click();
    await page.getByRole("button", { name: "Sign out" }).click();
    await eventually(async () => (await storedSubscription(page)) === null, "the browser has unsubscribed");
    await eventually(async () => (await ann.notifications.devices()).length === 0, "the node has forgotten the device");
  },
);

test("a push names its file, and a repeated one neither rings nor hides a newer one", LONG, async (t) => {
  const ida = await fixture.newUser(t, "ida");
  const origin = fixture.cluster.urls[0];
  const page = await open(t, ida, (await startEndpoint(t)).subscription, { origin });
  await subscribe(page, ida);
  const worker = pushWorker(page);
  const push = (id, content) =>
    worker.evaluate(
      async (message) => {
        const event = new globalThis.PushEvent("push", { data: JSON.stringify(message) });
        await new Promise((waitUntil) => globalThis.dispatchEvent(Object.assign(event, { waitUntil })));
        return (await globalThis.registration.getNotifications()).map(({ body, renotify }) => [body, renotify]);
      },
      { id, user: "ida", room: "den", seq: 1, sender: "jo", reason: "direct", ...content },
    );
  assert.deepEqual(await push("a", { text: "", file: "plan\u202e.pdf" }), [["📎 plan.pdf", true]]);
  assert.deepEqual(await push("b", { text: "Newer" }), [["Newer", true]]);
  assert.deepEqual(await push("a", { text: "", file: "plan.pdf" }), [["Newer", false]]);
  assert.deepEqual(await push("c", { text: "**Tea**", shown: { title: "Jo", text: "Tea" } }), [["Tea", true]]);
});

test("a device shows an incoming call once, in the page's language, for as long as it rings", LONG, async (t) => {
  const [kim, lee] = [await fixture.newUser(t, "kim"), await fixture.newUser(t, "lee")];
  const room = await lee.direct("kim");
  const endpoint = await startEndpoint(t);
  const page = await open(t, kim, endpoint.subscription);
  await subscribe(page, kim);
  await page.keyboard.press("Escape");
  await page.getByRole("button", { name: "Settings" }).click();
  await page.getByLabel("Language").selectOption("zh");
  await page.keyboard.press("Escape");
  await page.evaluate(() => {
    document.hasFocus = () => false;
    window.shown = [];
    window.Notification = class extends window.Notification {
      constructor(title, options) {
        window.shown.push(super(title, options).body);
      }
    };
  });
  const worker = pushWorker(page);
  const shown = () =>
    worker.evaluate(async () =>
      (await globalThis.registration.getNotifications()).map((one) => [
        one.title,
        one.body,
        one.requireInteraction,
        one.data.href,
      ]),
    );
  const push = (data) =>
    worker.evaluate(async (data) => {
      const event = new globalThis.PushEvent("push", { data });
      await new Promise((waitUntil) => globalThis.dispatchEvent(Object.assign(event, { waitUntil })));
    }, JSON.stringify(data));

  const path = { room: room.name };
  const { seq } = await lee.quorate.post("/v1/rooms/{room}/calls", { path, body: { peer: "lee", video: true } });
  const ring = await endpoint.next();
  await push(ring);
  assert.deepEqual(await shown(), [], "a page that has the focus rings by itself");
  // Safari needs a notification for every push. The page closes it when it gets the focus.
  await worker.evaluate(() => {
    globalThis.PushManager.prototype.getSubscription = async () => ({ endpoint: "https://web.push.apple.com/" });
  });
  await push(ring);
  assert.equal((await shown()).length, 1);
  await page.evaluate(() => {
    document.hasFocus = () => true;
    window.dispatchEvent(new window.Event("focus"));
    document.hasFocus = () => false;
  });
  await eventually(async () => (await shown()).length === 0, "the page closes the notification");
  // The pages of a headless browser never lose the focus.
  await worker.evaluate(() => Object.defineProperty(globalThis.WindowClient.prototype, "focused", { value: false }));
  await push(ring);
  assert.deepEqual(await shown(), [["lee", "邀请你视频通话", true, `#/room/${encodeURIComponent(room.name)}`]]);
  await room.send("Pick up");
  await eventually(() => page.evaluate(() => window.shown.length > 0), "the page notifies");
  assert.deepEqual(await page.evaluate(() => window.shown), ["Pick up"]);

  await page.getByRole("button", { name: "拒绝", exact: true }).waitFor();
  await kim.quorate.post("/v1/rooms/{room}/calls/{seq}/decline", { path: { ...path, seq } });
  await eventually(async () => (await shown()).length === 0, "the notification is closed");

  // Only a node can say that a call rings.
  await room.send({ kind: "call", text: "Video call", attributes: { call: { state: "waiting" } } });
  await eventually(() => page.evaluate(() => window.shown.at(-1) === "视频通话"), "it is shown as a message");

  await push({ ...ring, id: "second", seq: 9 });
  await push({ ...ring, id: "missed", seq: 9, call: undefined, text: "Missed video call" });
  await eventually(async () => (await shown()).map(([, body]) => body).join() === "未接来电", "the call is replaced");

  // A browser whose page is closed learns from the node that the call was declined.
  await push(ring);
  await push(await endpoint.next());
  const bodies = async () => (await shown()).map(([, body]) => body).sort();
  await eventually(async () => (await bodies()).join() === "未接来电,来电已停止响铃", "the ringing stops");

  // Without push, the page shows the call itself.
  await page.getByRole("button", { name: "设置" }).click();
  await page.getByRole("button", { name: "通知" }).click();
  await page.getByLabel("页面关闭后").uncheck();
  await lee.quorate.post("/v1/rooms/{room}/calls", { path, body: { peer: "again" } });
  await eventually(() => page.evaluate(() => window.shown.at(-1) === "邀请你语音通话"), "the page shows the call");
  assert.equal(await page.evaluate(() => window.shown.length), 3);
});

test("a frozen page closes its feed, so that nodes notify, and catches up afterwards", LONG, async (t) => {
  const gus = await fixture.newUser(t, "gus");
  await gus.join("ice", { create: true });
  gus.close();
  const page = await fixture.open(t, gus, "#/room/ice");
  await eventually(async () => (await openStreams()) === 1, "the feed is open");
  await page.dispatchEvent("html", "freeze");
  await eventually(async () => (await openStreams()) === 0, "the feed is closed");
  await gus.quorate.post("/v1/rooms/{room}/messages", { path: { room: "ice" }, body: { text: "Thaw" } });
  await page.dispatchEvent("html", "resume");
  await page.getByRole("main").getByText("Thaw").waitFor();
});

test("a session that is ended elsewhere ends the subscription", LONG, async (t) => {
  const cleo = await fixture.newUser(t, "cleo");
  const page = await open(t, cleo, (await startEndpoint(t)).subscription);
  await subscribe(page, cleo);
  const { sessions } = await cleo.quorate.get("/v1/sessions");
  await cleo.quorate.delete("/v1/sessions/{session}", { path: sessions.find(({ current }) => !current) });
  await eventually(async () => (await storedSubscription(page)) === null, "the browser has unsubscribed");
  const scopes = () =>
    page.evaluate(async () => (await window.navigator.serviceWorker.getRegistrations()).map(({ scope }) => scope));
  await eventually(async () => (await scopes()).join() === `${fixture.proxy.url}/`, "only the page's copy stays");
});

test("on a phone: rules are saved and apply to the open page, and a failure to subscribe is shown", LONG, async (t) => {
  const [dora, eve] = [await fixture.newUser(t, "dora"), await fixture.newUser(t, "eve")];
  await dora.join("garden", { create: true });
  const page = await open(t, dora, undefined, { ...PHONE, timezoneId: "Asia/Shanghai" });
  const save = async () => {
    await page.getByRole("button", { name: "保存" }).tap();
    await page.getByText("已保存，").waitFor();
    return dora.notifications.rules();
  };
  await page.getByLabel("页面关闭后").tap();
  await page.getByText("无法订阅").waitFor();
  assert.equal(await page.getByLabel("页面关闭后").isChecked(), false);

  await page.getByLabel("所有消息").tap();
  await page.getByLabel("免打扰时段").tap();
  await page.getByLabel("开始").fill("23:30");
  assert.deepEqual(await save(), {
    level: "all",
    quiet_hours: { from: "23:30", to: "07:00", time_zone: "Asia/Shanghai" },
  });
  await checkAppearance(page, "phone-notifications");
  await page.keyboard.press("Escape");
  await openSettings(page);
  assert.equal(await page.getByLabel("开始").inputValue(), "23:30");
  await page.getByLabel("免打扰时段").tap();
  await page.getByLabel("页面打开时").tap();
  assert.deepEqual(await save(), { level: "all" });

  await page.evaluate(() => {
    document.hasFocus = () => false;
    window.Notification = class extends window.Notification {
      constructor(title, options) {
        window.shown = super(title, options).body;
      }
    };
  });
  await (await eve.join("garden")).send("Roses");
  await eventually(() => page.evaluate(() => window.shown === "Roses"), "the page notifies");
});
