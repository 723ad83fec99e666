import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { IS_LONG, LONG, eventually } from "../../sdk/typescript/test/until.js";
import { button, startFixture } from "./calls/fixture.js";
import { captures, hasHungUp, mediaFlows, reportState, statsOf, staysSilent, unplug } from "./calls/probe.js";
import { PHONE, checkAppearance } from "./fixture.js";

let fixture;
before(async () => {
  fixture = await startFixture({ nodes: 3 });
});
after(() => fixture?.stop());

/** Signs up one user at a time, because a node queues only a few password hashes. */
async function newUsers(t, ...names) {
  const chats = [];
  for (const name of names) {
    chats.push(await fixture.newUser(t, name));
  }
  return chats;
}

const ringing = (page) => page.getByRole("dialog", { name: /is calling|来电/ });
const tile = (page, name) => page.locator(".qr-call-tile", { hasText: name });
const notice = (page, text) => page.getByRole("status").getByText(text).waitFor();
const lastCall = (page, text) => page.locator(".qr-call-message").last().getByText(text).waitFor();
const hasFocus = (locator) => locator.and(locator.page().locator(":focus")).waitFor();
const placesOf = (page, names) => Promise.all(names.map((name) => button(page, name).boundingBox()));

/** Loses the page's first signal and every fourth, and sends the others twice. */
function disturbSignals(page) {
  return page.evaluate(() => {
    const send = window.fetch;
    let count = 0;
    window.fetch = async (url, options) => {
      if (String(url).endsWith("/signals")) {
        if (count++ % 4 === 0) {
          return new window.Response(null, { status: 204 });
        }
        await send(url, options);
      }
      return send(url, options);
    };
  });
}

test("three people: one joins late, leaves and returns, and nobody else gets in", LONG, async (t) => {
  const [cy, dee, eve, max, out] = await newUsers(t, "cy", "dee", "eve", "max", "out");
  const room = await cy.create({ room: "trio", kind: "group", members: ["dee", "eve", "max"] });
  const path = { room: room.name };
  const overheard = [];
  for (const chat of [max, out]) {
    chat.on("signal", (signal) => overheard.push(signal));
  }
  const [first, second] = [await fixture.open(t, cy, room), await fixture.open(t, dee, room, { node: 2 })];
  const third = await fixture.open(t, eve, room, { node: 3, ...PHONE });
  const url = third.url();
  await third.goto("about:blank");

  // An outsider can do nothing, and a member's imitation of a call does not ring.
  const attributes = { call: { state: "waiting", present: "all", duration_ms: {} } };
  const refused = { code: "not_a_member" };
  await assert.rejects(out.quorate.post("/v1/rooms/{room}/calls", { path, body: { peer: "out" } }), refused);
  await assert.rejects(out.quorate.post("/v1/rooms/{room}/signals", { path, body: { type: "call" } }), refused);
  await (await max.open(room.name)).send({ kind: "call", text: "Voice call", attributes });
  await button(second, "Join").click();
  await notice(second, "The call has ended.");
  await max.room(room.name).send({ kind: "call", text: "An insult", attributes });
  await second.locator(".is-sent", { hasText: "An insult" }).waitFor();
  assert.equal(await ringing(first).count(), 0);

  await button(first, "Start a voice call").click();
  await button(second, "Accept").click();

  // A page that opens later rings too, although the call is not the last message.
  await room.send("Pick up!");
  await third.goto(url);
  await ringing(third).waitFor();
  await checkAppearance(third, "call-ringing-phone");
  await button(third, "拒绝并静音此聊天室").tap();
  await eventually(() => eve.room(room.name).summary.muted, "the room is muted");
  const join = third.locator(".qr-call-message").last().getByRole("button", { name: "加入" });
  await join.tap();
  const pages = [first, second, third];
  await mediaFlows(pages);
  await captures(first, ["audio"]);
  await checkAppearance(third, "call-voice-phone");
  const places = await placesOf(third, ["关闭麦克风", "打开摄像头", "挂断"]);

  // A member knows the peers, but cannot signal as a participant or get credentials for the relay.
  await room.load();
  const { seq } = room.messages.findLast(({ kind }) => kind === "call");
  const call = { path: { ...path, seq } };
  const { participants } = await max.quorate.get("/v1/rooms/{room}/calls/{seq}", call);
  await assert.rejects(out.quorate.get("/v1/rooms/{room}/calls/{seq}", call), refused);
  await assert.rejects(max.quorate.get("/v1/calls/ice", { query: path }), { status: 403 });
  const offer = await first.evaluate(() => window.probe.connections[0].localDescription.sdp);
  const answered = () => second.evaluate(() => window.probe.connections[0].remoteDescription.sdp);
  const messages = [
    ...Array(100).fill({}),
    { generation: 0, sdp: offer.replace(/ice-ufrag:\S+/g, "ice-ufrag:forged") },
  ];
  const data = { from: participants[0].peer, to: participants[1].peer, received: 0, first: 0, messages };
  await max.room(room.name).signal("call", data, { to: "dee" });

  await button(third, "挂断").tap();
  await hasHungUp(third);
  await lastCall(first, /^In progress · cy, dee$/);
  await mediaFlows([first, second]);
  await join.tap();
  await button(first, "Turn the camera on").click();
  await button(second, "Turn the camera on").click();
  await button(third, "打开摄像头").tap();
  await mediaFlows(pages, { video: true });
  // A picture can arrive during a tap, so it must not move the buttons.
  assert.deepEqual(await placesOf(third, ["关闭麦克风", "关闭摄像头", "挂断"]), places);
  await checkAppearance(third, "call-video-phone");
  await button(third, "放大通话窗口").tap();
  await checkAppearance(third, "call-large-phone");
  assert.doesNotMatch(await answered(), /forged/);
  assert.deepEqual(overheard, []);

  // A member who is removed loses the call, and a page that is closed leaves it at once.
  await cy.quorate.delete("/v1/rooms/{room}/members/{user}", { path: { ...path, user: "eve" } });
  await hasHungUp(third);
  await second.goto("about:blank");
  await eventually(
    async () => (await max.quorate.get("/v1/rooms/{room}/calls/{seq}", call)).participants.length === 1,
    "dee has left",
  );
  await first.getByText("Waiting for others").waitFor();
  assert.deepEqual(await statsOf(first), []);
});

test("a call is declined, missed, accepted on one of two devices, moved, and ended by a sign-out", LONG, async (t) => {
  const [fay, gus] = await newUsers(t, "fay", "gus");
  const room = await fay.direct("gus");
  const caller = await fixture.open(t, fay, room);
  const desk = await fixture.open(t, gus, room, { node: 2 });
  const phone = await fixture.open(t, gus, room, { node: 3, ...PHONE });
  const ringsOnBoth = (state) => Promise.all([desk, phone].map((page) => ringing(page).waitFor({ state })));
  const call = async () => {
    await button(caller, "Start a voice call").click();
    await ringsOnBoth("visible");
  };

  await call();
  await desk.keyboard.press("Escape");
  await notice(caller, "The call was declined.");
  await ringsOnBoth("detached");
  await lastCall(desk, "Declined");

  await call();
  await button(caller, "Leave the call").click();
  await ringsOnBoth("detached");
  await lastCall(caller, "No answer");
  await lastCall(phone, "未接来电");
  await Promise.all([caller, desk, phone].map(hasHungUp));
  await button(phone, "发起通话").tap();
  await checkAppearance(phone, "call-start-phone");
  await button(phone, "关闭").tap();

  await call();
  // A proxy without a node answers once, which must not end the call.
  await caller.route(/\/calls\/\d+$/, (route) => route.fulfill({ status: 404, body: "no node" }), { times: 1 });
  await button(phone, "接听").tap();
  await ringsOnBoth("detached");
  await mediaFlows([caller, phone]);
  await button(desk, "Join").click();
  await notice(phone, "你已在另一台设备上加入此通话。");
  await hasHungUp(phone);
  await mediaFlows([caller, desk]);

  // ICE restarts. There are no TURN credentials here, whose change would restart it too.
  const ufrag = () => desk.evaluate(() => /ice-ufrag:\S+/.exec(window.probe.connections[0].remoteDescription.sdp)[0]);
  const before = await ufrag();
  await Promise.all([caller, desk].map((page) => reportState(page, "failed")));
  await eventually(async () => (await ufrag()) !== before, "an offer restarts ICE");

  // Firefox closes the data channel when ICE fails, which is no hang-up. Then an offer fails, and is made again.
  await desk.evaluate(() => {
    window.probe.refusals = 1;
    window.probe.connections[0].channel.dispatchEvent(new window.Event("close"));
  });
  await desk.waitForFunction(() => window.probe.connections[2]?.channel.readyState === "open");

  // Another microphone takes the place of an unplugged one. An unplugged camera is reported.
  await button(desk, "Turn the camera on").click();
  await tile(caller, "gus").locator("video").waitFor();
  await unplug(desk, "audio");
  await unplug(desk, "video");
  await desk.getByRole("alert").getByText("No camera was found.").waitFor();
  await captures(desk, ["audio"]);

  // A change of language mounts the whole page again.
  await desk.getByRole("button", { name: "Settings" }).click();
  await desk.getByLabel("Language").selectOption("zh");
  await button(desk, "挂断").waitFor();
  await mediaFlows([caller, desk]);

  // The request to leave can come after the end of the session. The caller must notice without it.
  await desk.route("**/leave", (route) => route.fulfill({ status: 401 }));
  await button(desk, "退出登录").click();
  await Promise.all([caller, desk].map(hasHungUp));
  await lastCall(caller, "Ended after");
});

test("a user is told why a device cannot be used, and nobody rings then", LONG, async (t) => {
  const [hal] = await newUsers(t, "hal", "ida");
  const room = await hal.direct("ida");
  const insecure = await fixture.open(t, hal, room, { origin: fixture.insecureOrigin });
  await button(insecure, "Start a voice call").click();
  await notice(insecure, "Calls need a page that is opened with https.");

  const page = await fixture.open(t, hal, room, { permissions: ["geolocation"] });
  const start = () => button(page, "Start a video call").click();
  await start();
  await notice(page, "This page may not use the microphone.");
  await page.context().grantPermissions(["microphone"]);
  await page.evaluate(() => (window.probe.constraints = { audio: { deviceId: { exact: "unplugged" } } }));
  await start();
  await notice(page, "No microphone was found.");

  // The user hangs up while the browser is asking, and then grants the microphone.
  await page.evaluate(() => {
    window.probe.constraints = {};
    window.probe.prompt = new Promise((grant) => (window.probe.grant = grant));
  });
  await button(page, "Start a voice call").click();
  await button(page, "Leave the call").click();
  await page.evaluate(() => window.probe.grant());
  await page.waitForFunction(() => window.probe.tracks.length === 1);
  await hasHungUp(page);
  await room.load();
  assert.deepEqual(room.messages, []);

  // A video call goes on without a camera.
  await start();
  await page.getByRole("alert").getByText("This page may not use the camera.").waitFor();
  await lastCall(page, "In progress");
  await captures(page, ["audio"]);
  await checkAppearance(page, "call-no-camera");
});

// This test comes last, because it leaves nodes dead if it fails.
test(`two people on two nodes call by keyboard${IS_LONG ? ", while leaders are killed" : ""}`, async (t) => {
  const { cluster } = fixture;
  const dead = [];
  const killLeader = async (known) => {
    if (IS_LONG) {
      dead.push(known ?? (await cluster.leader()));
      await cluster.kill(dead.at(-1));
    }
  };
  const restart = async () => {
    dead.splice(0).forEach(cluster.start);
    await cluster.ready();
  };
  const [ann, bob] = await newUsers(t, "ann", "bob");
  const room = await ann.direct("bob");
  const first = await cluster.leader();
  const caller = await fixture.open(t, ann, room, { node: (first % 3) + 1 });
  const callee = await fixture.open(t, bob, room, { node: first });
  const pages = [caller, callee];
  await Promise.all(pages.map(disturbSignals));

  await button(caller, "Start a video call").press("Enter");
  await ringing(callee).getByText("ann is calling").waitFor();
  await callee.waitForFunction(() => window.probe.tones[0]?.state === "running");
  await checkAppearance(callee, "call-ringing");
  await killLeader(first);
  await callee.keyboard.press("Enter");
  await callee.keyboard.press("Tab");
  await hasFocus(button(callee, "Accept"));
  await callee.keyboard.press("Enter");
  await mediaFlows(pages, { video: true });
  await tile(callee, "ann")
    .locator("video")
    .evaluate((video) => new Promise((done) => video.requestVideoFrameCallback(done)));

  await restart();
  await killLeader();
  await mediaFlows(pages, { video: true });
  await caller.getByRole("textbox", { name: "Message to bob" }).fill("Still there?");
  await caller.keyboard.press("Enter");
  await callee.locator(".is-sent", { hasText: "Still there?" }).waitFor();

  // Without a majority, the media goes on, and so do the controls.
  await killLeader();
  await hasFocus(callee.getByRole("region", { name: "Call: ann" }));
  await callee.keyboard.press("Tab");
  await callee.keyboard.press("Tab");
  await hasFocus(button(callee, "Mute the microphone"));
  await callee.keyboard.press("Enter");
  await tile(caller, "bob").getByRole("img", { name: "Microphone muted" }).waitFor();
  await staysSilent(caller);
  await callee.keyboard.press("Enter");
  await button(callee, "Turn the camera off").press("Enter");
  await tile(caller, "bob").locator("video").waitFor({ state: "detached" });
  await captures(callee, ["audio"]);
  await callee.keyboard.press("Enter");
  await mediaFlows(pages, { video: true });
  await restart();

  await button(callee, "Leave the call").press("Enter");
  await notice(caller, "The call has ended.");
  await Promise.all(pages.map(hasHungUp));
  await hasFocus(callee.getByRole("textbox", { name: "Message to ann" }));
  await lastCall(caller, /^Ended after \d+:\d\d · ann, bob$/);
});

test("a shared screen takes the place of the camera until it ends", LONG, async (t) => {
  const [sam, tia] = await newUsers(t, "screen-sam", "screen-tia");
  const room = await sam.direct("screen-tia");
  const [sharer, viewer] = [await fixture.open(t, sam, room), await fixture.open(t, tia, room)];
  const picture = tile(viewer, "screen-sam").locator("video");
  const hasWidth = (width) =>
    eventually(async () => (await picture.evaluate((one) => one.videoWidth)) === width, `${width} pixels`);
  await button(sharer, "Start a video call").click();
  await button(viewer, "Accept without camera").click();
  await button(sharer, "Share your screen").click();
  await viewer.locator(".is-large .is-screen").waitFor();
  await hasWidth(120);
  await checkAppearance(viewer, "screen");
  await sharer.setViewportSize(PHONE.viewport);
  await checkAppearance(sharer, "screen-phone");

  await unplug(sharer, "video");
  await hasWidth(160);
  await button(sharer, "Share your screen").click();
  await button(sharer, "Stop sharing your screen").click();
  await captures(sharer, ["audio", "video"]);
  await button(sharer, "Share your screen").click();
  await button(sharer, "Leave the call").click();
  await hasHungUp(sharer);
});
