// Nobody misses a message among 200 rooms and 2,000 people, also when the leader is killed.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { checkAppearance, useFixture } from "../fixture.js";
import { DESKTOP, each, fillCompany, inSight, recordSigns, roomName } from "./company.js";

describe("a person in 200 rooms", LONG, () => {
  // Filling the cluster must cause no election. A killed leader is replaced without these time-outs.
  const settings = ["--election-timeout-min-ms", "3000", "--election-timeout-max-ms", "6000"];
  const fixture = useFixture({ nodes: 3, settings });

  test("sees whatever arrives, and reaches each unread room by keyboard, before and after a failover", async (t) => {
    const { cluster, proxy } = fixture;
    const [me, ada] = [await fixture.newUser(t, "me"), await fixture.newUser(t, "ada")];
    ada.close();
    const rooms = await fillCompany(cluster.root, ada.quorate, "me");
    const send = (room, body, from = ada) => from.quorate.post("/v1/rooms/{room}/messages", { path: { room }, body });
    const { room: direct } = await ada.quorate.put("/v1/direct/{user}", { path: { user: "me" } });
    const notes = await me.notes();
    await me.notifications.updatePreferences({ keywords: ["outage"] });
    await (await me.open(roomName(150))).mute();
    const leader = await cluster.leader();
    proxy.at(cluster.urls[leader - 1], cluster.urls);
    const page = await fixture.open(t, me, `#/room/${rooms[0]}`, DESKTOP);
    await recordSigns(page);
    await page.locator(".sidebar .qr-room", { hasText: "Notes" }).waitFor();
    assert.equal(await page.locator(".sidebar .qr-room").count(), 202);
    const shown = (await inSight(page, ".sidebar .qr-room")).length;
    assert.ok(shown >= 20, `${shown} rooms are in sight while notifications are offered`);
    await page.getByRole("button", { name: "Not now" }).click();

    const look = async () => (await inSight(page, ".sidebar :is(a, button, li)")).join("|");
    const signsAre = (badge, title) =>
      page.waitForFunction(([one, other]) => window.badge === one && other.test(document.title), [badge, title]);
    const urgentIs = (count) => signsAre(count || "dot", count ? new RegExp(`^\\(${count}\\) `) : /^• /);
    const pointsTo = (count) => page.locator(".qr-pointer.is-urgent", { hasText: `${count} more for you` }).waitFor();

    const round = async (name) => {
      await page.goto(`${proxy.url}/#/room/${rooms[0]}`);
      const question = await send(rooms[120], { text: "Who knows?" }, me);
      await signsAre(0, /^room-000/);
      const place = await me.create({ room: `closed-${name}`, kind: "group" });
      await page.locator(".sidebar .qr-room", { hasText: place.name }).waitFor();
      const fail = async () => {
        await me.schedule(place.name, { text: "Too late" }, new Date(Date.now() + 3_600_000));
        const [{ name: client_id }] = await me.scheduled();
        await page.getByRole("link", { name: "Scheduled messages (1)" }).waitFor();
        // The message is due at once, and quotes one that does not exist.
        await me.schedule(place.name, { text: "Too late", client_id, reply_to: 99 });
      };
      const invite = async () => {
        await ada.quorate.post("/v1/rooms", { body: { room: `secret-${name}`, kind: "group" } });
        await ada.quorate.put("/v1/rooms/{room}/invitations/{user}", { path: { room: `secret-${name}`, user: "me" } });
      };
      // Each arrival comes with the number of urgent things after it.
      const arrivals = {
        "a message in sight": [0, () => send(rooms[3], { text: "Lunch?" })],
        "a message far below": [0, () => send(rooms[199], { text: "Lunch?" })],
        "a second one there": [0, () => send(rooms[199], { text: "Now?" })],
        "a reply in my thread": [0, () => send(rooms[120], { text: "I do", thread: question.seq })],
        "a mention": [1, () => send(rooms[90], { text: "@me look", mentions: ["me"] })],
        "a mention in a muted room": [2, () => send(rooms[150], { text: "@me look", mentions: ["me"] })],
        "a keyword": [3, () => send(rooms[170], { text: "We have an outage" })],
        "a direct message": [4, () => send(direct, { text: "Call me" })],
        "a reminder": [5, () => me.schedule(notes.name, { text: "Milk" })],
        "an invitation": [6, invite],
        "a scheduled message that fails": [7, fail],
      };
      for (const [what, [urgent, arrive]] of Object.entries(arrivals)) {
        const before = await look();
        await arrive();
        await eventually(async () => (await look()) !== before, `${name}: ${what} changes something in sight`);
        await urgentIs(urgent);
      }
      await pointsTo(5);
      await checkAppearance(page, `company-${name}`);

      const visits = [3, 90, 120, 150, 170, 199].map((index) => rooms[index]).concat(direct, notes.name);
      for (const room of visits) {
        await page.keyboard.press("Alt+Shift+ArrowDown");
        const isThread = room === rooms[120];
        await page.waitForURL(`**/#/room/${encodeURIComponent(room)}${isThread ? `/${question.seq}` : ""}`);
        if (isThread) {
          await page.locator("aside").getByText("I do").waitFor();
        }
        await page.locator(`.sidebar li[data-room="${room}"] [aria-current]:not(.is-new)`).waitFor();
        assert.equal((await inSight(page, ".sidebar .qr-room[aria-current]")).length, 1, `${room} is in sight`);
      }
      await urgentIs(2);
      await me.decline(`secret-${name}`);
      await me.cancelScheduled((await me.scheduled())[0].name);
      await signsAre(0, /^Notes/);
      await place.delete();
    };

    await round("before");
    // Messages go to all rooms while the leader, which also serves the page, is killed.
    assert.equal(await cluster.leader(), leader);
    await each(rooms.length, async (index) => {
      await (index === 100 && cluster.kill(leader));
      await send(rooms[index], { text: "To all" });
    });
    await page.locator(".view-link.unread", { hasText: /^Unread199$/ }).waitFor();
    assert.equal(await page.locator(".sidebar .qr-room.is-new").count(), 199);
    await page.keyboard.press("Control+Shift+A");
    await page.locator("main .qr-card", { hasText: "To all" }).first().waitFor();
    const writes = [];
    page.on("request", (request) => request.method() === "PUT" && writes.push(new URL(request.url()).pathname));
    await page.keyboard.press("Shift+Escape");
    await page.getByRole("dialog").getByRole("button", { name: "Mark all as read" }).press("Enter");
    await page.getByText("You have read everything.").waitFor();
    assert.deepEqual([...new Set(writes)], ["/v1/receipts"]);
    await round("after");
  });
});
