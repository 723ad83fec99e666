// Finding, mentioning and writing to people by their shown names.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { PHONE, checkAppearance, hold, useFixture } from "../fixture.js";

const button = (page, name) => page.getByRole("button", { name, exact: true });
const composer = (page) => page.locator("main .qr-composer textarea");
const title = (page, name) => page.getByRole("heading", { name, exact: true, level: 1 }).waitFor();
const isSearch = (url) => url.pathname === "/v1/users" && url.searchParams.has("q");

async function say(page, text) {
  await composer(page).fill(text);
  await composer(page).press("Enter");
}

describe("people by name", LONG, () => {
  const fixture = useFixture();
  const add = (user, display_name) => fixture.cluster.root.post("/v1/users", { body: { user, display_name } });
  const named = async (t, user, display_name) => {
    const chat = await fixture.newUser(t, user);
    await chat.quorate.patch("/v1/users/{user}", { path: { user }, body: { display_name } });
    return chat;
  };

  test("Ctrl K, a first name and an early Enter open the person, and the empty list has what is unread", async (t) => {
    const [ben, ida] = [await named(t, "ben", "Ben Okafor"), await named(t, "i.berg", "Ida Berg")];
    await ben.create({ room: "ida", kind: "group" });
    await ben.create({ room: "quiet", kind: "public" });
    await (await ida.create({ room: "news", kind: "group", members: ["ben"] })).send("Read me");
    const page = await fixture.open(t, ben, "#/room/quiet");
    await composer(page).waitFor();
    const release = await hold(page, isSearch);
    await page.keyboard.press("Control+k");
    await page.getByRole("region", { name: "Unread" }).getByText("news").waitFor();
    await page.getByRole("region", { name: "Recent" }).getByText("ida", { exact: true }).waitFor();
    await checkAppearance(page, "switcher-empty");
    await page.keyboard.type("ida");
    await page.keyboard.press("Enter");
    await page.getByRole("region", { name: "Your rooms" }).waitFor();
    release();
    await title(page, "Ida Berg");

    for (const [typed, opened] of [
      ["#ida", "ida"],
      ["", "news"],
      ["qui", "quiet"],
    ]) {
      await page.keyboard.press("Control+k");
      await page.keyboard.type(typed);
      await page.keyboard.press("Enter");
      await title(page, opened);
    }
  });

  test("several people get one chat, which is named after them and notifies as a direct chat", async (t) => {
    const [ada, eva] = [await named(t, "ada", "Ada King"), await named(t, "eva", "Éva Tóth")];
    await add("wang", "王小明");
    const page = await fixture.open(t, ada, "");
    await page.keyboard.press("Control+k");
    await page.locator(".find").getByRole("button", { name: "New direct message" }).click();
    const field = page.getByRole("combobox", { name: "To" });
    await field.fill("zed");
    await button(page, "Open the chat").click();
    await page.getByRole("alert").getByText("Nobody called").waitFor();
    await field.fill("toth");
    await field.press("Enter");
    await page.getByRole("button", { name: "Remove Éva Tóth" }).waitFor();
    await field.fill("小明");
    await page.getByRole("option", { name: "王小明" }).waitFor();
    await checkAppearance(page, "new-chat");
    await field.press("Enter");
    await page.getByRole("button", { name: "Remove 王小明" }).waitFor();
    await field.press("Enter");
    await title(page, "Éva Tóth, 王小明");
    await say(page, "Lunch?");

    const room = await eva.directWith(["wang", "ada"]);
    await eventually(() => room.unread === 1, "it is the same chat");
    assert.deepEqual([room.isGroupChat, room.isDirect, room.peer], [true, true, undefined]);
    assert.equal(eva.attention.of(room).level, "urgent");
    await checkAppearance(page, "group-chat");

    await page.keyboard.press("Control+k");
    await page.keyboard.type("eva");
    await page.getByRole("button", { name: "Message Éva Tóth" }).waitFor();
    await checkAppearance(page, "switcher");
    await page.keyboard.press("Enter");
    await title(page, "Éva Tóth");
  });

  test("mentions take and show names, open the card, and ask before they notify a large room", async (t) => {
    const [max, cora] = [await named(t, "max", "Max Mohr"), await named(t, "cora.v", "Cora Valdés")];
    const others = { liwei: "李伟", "jo.a": "Jo Adams", jo1: "Jo Brown", jo2: "Jo Brown" };
    await Promise.all(Object.entries(others).map((names) => add(...names)));
    const members = ["max", ...Object.keys(others)];
    const room = await cora.create({ room: "all", kind: "public", members, members_may: { mention_room: true } });
    const page = await fixture.open(t, max, "#/room/all");
    const sent = (text, mentions) =>
      eventually(() => {
        const last = room.summary.last_message;
        return last?.text === text && String(last.mentions) === mentions;
      }, `"${text}" mentions ${mentions}`);

    await say(page, "@Cora and @李伟你好, not @Jo!");
    await sent("@cora.v and @liwei你好, not @Jo!", "cora.v,liwei");
    await page.getByText("@Cora Valdés and @李伟你好").waitFor();
    await page.getByRole("alert").getByText("notified nobody").waitFor();
    await button(page, "@Cora Valdés").click();
    await page.getByRole("dialog").getByText("@cora.v").waitFor();
    await page.keyboard.press("Escape");

    await composer(page).pressSequentially("@valdes");
    await page.getByRole("option", { name: "Cora Valdés" }).click();
    await composer(page).pressSequentially("@brown");
    await checkAppearance(page, "mentions");
    await page.getByRole("option", { name: "@jo2" }).click();
    await composer(page).press("Enter");
    await sent("@cora.v @jo2", "cora.v,jo2");
    await page.getByRole("button", { name: /@.?Jo Brown.? \(@.?jo2/ }).waitFor();

    await say(page, "@channel Fire drill");
    await page.getByRole("dialog", { name: "Notify 5 people?" }).waitFor();
    await checkAppearance(page, "notify-everyone");
    await button(page, "Cancel").click();
    assert.equal(await composer(page).inputValue(), "@channel Fire drill");
    await composer(page).press("Enter");
    await button(page, "Notify everyone").click();
    await sent("@channel Fire drill", "room");
    await page.locator(".is-sent mark", { hasText: "@channel" }).waitFor();

    await cora.quorate.patch("/v1/rooms/{room}", { path: { room: "all" }, body: { members_may: null } });
    await page.reload();
    await say(page, "@everyone Again");
    await page.getByText("@everyone notified nobody").waitFor();
    await sent("@everyone Again", "undefined");
  });

  test("a room with more members than loaded profiles finds its last member by name", async (t) => {
    const una = await named(t, "una", "Una Reed");
    const crowd = Array.from({ length: 510 }, (_, index) => `m${index}`);
    for (let start = 0; start < crowd.length; start += 51) {
      await Promise.all(crowd.slice(start, start + 51).map((user) => add(user, `Member ${user}`)));
    }
    await add("zz", "Olga Last");
    const room = await una.create({ room: "crowd", kind: "group", members: ["zz", ...crowd.slice(0, 99)] });
    await Promise.all(crowd.slice(99).map((user) => room.setRole(user, "member")));
    const page = await fixture.open(t, una, "#/room/crowd", { viewport: PHONE.viewport });
    await composer(page).pressSequentially("@olg");
    await page.getByRole("option", { name: "Olga Last" }).click();
    await composer(page).press("Enter");
    await eventually(() => room.summary.last_message?.mentions?.[0] === "zz", "she is mentioned");
  });

  test("invitations and the sender of a search take shown names", async (t) => {
    const [pia, ray] = [await named(t, "pia", "Pia Lund"), await named(t, "r.ng", "Ray Ng")];
    const sam = await named(t, "s.roy", "Sam Roy");
    const page = await fixture.open(t, pia, "");
    await button(page, "New room").click();
    await page.getByLabel("Name", { exact: true }).fill("launch");
    await page.getByRole("combobox", { name: "Invite people" }).fill("Ray");
    await page.getByRole("option", { name: "Ray Ng" }).waitFor();
    await checkAppearance(page, "new-room-people");
    await button(page, "Create").click();
    await eventually(() => ray.invitations.length === 1, "a name that is only typed counts too");

    await title(page, "launch");
    await page.goto(`${page.url()}/people`);
    await page.getByLabel("Invite by name").fill("roy");
    await page.getByRole("option", { name: "Sam Roy" }).click();
    await checkAppearance(page, "invite-people");
    await button(page, "Invite").click();
    await eventually(() => sam.invitations.length === 1, "the invitation arrives");

    await (await ray.join("launch")).send("My mug");
    await pia.room("launch").send("Your mug");
    await eventually(async () => (await pia.search("mug")).results.length === 2, "both are indexed");
    await page.goto(page.url().replace(/#.*/u, "#/search?q=mug"));
    await page.getByText("2 messages").waitFor();
    await page.getByLabel("Sender").fill("ray ng");
    await page.getByRole("option", { name: "Ray Ng" }).waitFor();
    await checkAppearance(page, "search-sender");
    await page.keyboard.press("Enter");
    await page.getByText("1 message is shown").waitFor();
    assert.equal(await page.locator(".results strong").textContent(), "Ray Ng");
  });

  test("a mention from before a rename shows the person, also in a forward, and opens their card", async (t) => {
    await add("m.lund", "Maja Holm");
    const uma = await fixture.newUser(t, "uma");
    const room = await uma.create({ room: "history", kind: "group", members: ["m.lund"] });
    const { seq } = await room.send({ text: "Ask @m.lund", mentions: ["m.lund"] });
    await uma.forward({ room: "history", seq }, "history");
    await fixture.cluster.root.patch("/v1/users/{user}", { path: { user: "m.lund" }, body: { user: "m.holm" } });
    const page = await fixture.open(t, uma, "#/room/history");
    await page.locator(".qr-forwarded mark", { hasText: "@Maja Holm" }).waitFor();
    await button(page, "@Maja Holm").first().click();
    await page.getByRole("dialog").getByText("@m.holm", { exact: true }).waitFor();
  });
});
