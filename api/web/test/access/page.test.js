// People see and end what acts in their name, owners what leads into their room, and admins remove and erase people.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { PHONE, STALE, checkAppearance, hold, signIn, useFixture } from "../fixture.js";

const click = (page, name) => page.getByRole("button", { name, exact: typeof name === "string" }).click();
const see = (page, text) => page.getByText(text).waitFor();
const onPhone = { viewport: PHONE.viewport };

async function confirmWithPassword(page) {
  await page.getByRole("textbox", { name: "Password" }).fill("correct horse");
  await click(page, "Confirm");
}

describe("access", () => {
  const fixture = useFixture({ settings: ["--outgoing-allow", "127.0.0.1/32"] });

  async function newAdmin(t, user) {
    const chat = await fixture.newUser(t, user);
    await fixture.cluster.root.patch("/v1/users/{user}", { path: { user }, body: { role: "admin" } });
    return chat;
  }

  async function activeKindsOf(user) {
    const { access } = await fixture.cluster.root.get("/v1/users/{user}/access", { path: { user } });
    return access.filter(({ state }) => state === "active").map(({ kind }) => kind);
  }

  /** Returns the admin on whom the user's password depends. */
  async function passwordSourceOf(user) {
    const { access } = await fixture.cluster.root.get("/v1/users/{user}/access", { path: { user } });
    return access.find(({ kind }) => kind === "password")?.source.name;
  }

  test("signing out keeps hooks, keys and scheduled messages, and one page ends them", async (t) => {
    const ann = await fixture.newUser(t, "ann");
    await ann.create({ room: "builds", kind: "group" });
    const page = await fixture.open(t, ann, "");
    // All of these are made in the page's own session.
    const token = await page.evaluate(() => /qs[a-z]_[\w-]+/.exec(JSON.stringify({ ...window.localStorage }))[0]);
    const make = async (method, path, body) => {
      const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
      const response = await fetch(`${fixture.proxy.url}/v1/${path}`, { method, headers, body: JSON.stringify(body) });
      assert.ok(response.ok, await response.clone().text());
      return response.json().catch(() => undefined);
    };
    const key = await make("POST", "users/ann/keys", { name: "<b>laptop</b>" });
    const incoming = await make("POST", "rooms/builds/incoming", { name: "alerts" });
    await make("PUT", "hooks/deploys", { url: `${fixture.proxy.url}/livez`, room: "builds", events: ["message"] });
    const send_at = new Date(Date.now() + 3_600_000).toISOString();
    await make("PUT", "me/scheduled/later", { room: "builds", send_at, message: { text: "Later" } });
    const statusOf = async (token) =>
      (await fetch(`${fixture.proxy.url}/v1/me`, { headers: { authorization: `Bearer ${token}` } })).status;

    await click(page, /^Settings/);
    await click(page, "Sign out");
    await eventually(async () => (await statusOf(token)) === 401, "the page's session has ended");
    const made = ["key", "hook", "incoming_hook", "scheduled_message"];
    assert.deepEqual(await activeKindsOf("ann"), ["session", ...made, "password"]);
    assert.equal(await statusOf(key.token), 200);
    assert.ok((await fetch(new URL(incoming.url, fixture.proxy.url), { method: "POST", body: '{"text":"Up"}' })).ok);

    await signIn(page, "ann");
    await click(page, /^Settings/);
    await click(page, "What acts in my name");
    await page
      .getByRole("listitem")
      .filter({ hasText: "<b>laptop</b>" })
      .getByText("Comes from: the account")
      .waitFor();
    await see(page, "It cannot be ended here");
    assert.equal(await page.getByRole("button", { name: "End: Password" }).count(), 0);
    await checkAppearance(page, "access");
    await click(page, "End: Key for a program · <b>laptop</b>");
    await click(page, "End");
    await see(page, "It has ended.");
    assert.equal(await statusOf(key.token), 401);

    await page.route("**/ann/access", (route) => route.fulfill(STALE), { times: 1 });
    await click(page, "End all");
    await page.getByRole("dialog").getByRole("button", { name: "End all" }).click();
    await confirmWithPassword(page);
    await see(page, "All have ended.");
    await page.getByText("deploys").waitFor({ state: "detached" });
    assert.deepEqual(await activeKindsOf("ann"), ["session", "password"]);

    // Below cluster version 7, sessions and keys can still be ended.
    const older = { ...STALE.json, cause: undefined, detail: "this needs cluster version 7" };
    await page.route("**/ann/access?*", (route) => route.fulfill({ status: 403, json: older }));
    await ann.signIn({ user: "ann", password: "correct horse", device: "tablet" });
    await page.reload();
    await click(page, "End: Session · tablet");
    await click(page, "End");
    await eventually(() => ann.status === "signed-out", "the other session has ended");
  });

  test("an owner makes a room unlisted, and ends the ways into it", LONG, async (t) => {
    const { root } = fixture.cluster;
    const [bea, cy] = [await fixture.newUser(t, "bea"), await fixture.newUser(t, "cy")];
    const isListed = async () => (await cy.quorate.get("/v1/rooms", { query: { public: "true" } })).rooms.length > 0;
    const page = await fixture.open(t, bea, "", onPhone);
    await click(page, "New room");
    await page.getByLabel("Name", { exact: true }).fill("tea");
    await page.getByLabel("Show in the list").uncheck();
    await checkAppearance(page, "new-room");
    await click(page, "Create");
    await see(page, "· Unlisted");
    assert.equal(await isListed(), false);

    await root.post("/v1/invite-links", { body: { rooms: ["tea"] } });
    for (const name of ["orders", "deliveries"]) {
      await bea.quorate.post("/v1/rooms/{room}/incoming", { path: { room: "tea" }, body: { name } });
    }
    await page.goto(`${fixture.proxy.url}/#/room/tea/settings`);
    await page.getByLabel("Show in the list").check();
    await click(page, "Save");
    await eventually(isListed, "the room is listed");
    await page.getByRole("button", { name: "End all" }).scrollIntoViewIfNeeded();
    await checkAppearance(page, "room-access");
    await click(page, "End: Incoming hook · orders");
    await click(page, "End");
    await page.getByText("orders").first().waitFor({ state: "detached" });
    await click(page, "End all");
    await page.getByRole("dialog").getByRole("button", { name: "End all" }).click();
    await see(page, "All have ended.");
    const { access } = await bea.quorate.access.ofRoom("tea");
    assert.deepEqual(
      access.map(({ name }) => name),
      ["public"],
    );
  });

  test("an invitation shows its role", LONG, async (t) => {
    const [dan, eli] = [await fixture.newUser(t, "dan"), await fixture.newUser(t, "eli")];
    await fixture.cluster.root.admin.updatePolicy({ users: { add_members: false } });
    await (await dan.create({ room: "jury", kind: "group" })).setRole("eli", "moderator");
    await see(await fixture.open(t, eli, ""), "Role after joining: Moderator");
    await fixture.cluster.root.admin.updatePolicy({ users: { add_members: true } });
  });

  test(
    "an admin takes over what others would lose, and sees that nothing is left of a removed person",
    LONG,
    async (t) => {
      const { root } = fixture.cluster;
      await root.admin.updatePolicy({ strict_grants: true });
      const [leaver, fay] = [await newAdmin(t, "leaver"), await newAdmin(t, "fay")];
      await root.post("/v1/users", { body: { user: "gus" } });
      await leaver.quorate.patch("/v1/users/{user}", { path: { user: "gus" }, body: { role: "service" } });
      await leaver.quorate.post("/v1/users", { body: { user: "kim", password: "chosen by the leaver" } });
      await leaver.create({ room: "board", kind: "group", members: ["gus"] });
      const page = await fixture.open(t, fay, "#/admin/people", onPhone);
      await click(page, /@leaver/);
      await click(page, "Change the role");
      await page.getByRole("radio", { name: /^User/ }).check();
      await see(page, "Password · @kim");
      await see(page, "Role · @gus");
      assert.equal(await page.getByText("Room without another owner").count(), 0);
      await checkAppearance(page, "demotion");
      await click(page, "Cancel");

      await click(page, /@leaver/);
      await click(page, "Remove the person");
      await see(page, "Role · @gus");
      await page.getByLabel("New owner").fill("gus");
      const comesBack = page.locator("details", { hasText: "What comes back" });
      assert.deepEqual(await comesBack.locator("li strong").allTextContents(), ["Password"]);
      assert.deepEqual(await page.locator("details", { hasText: "What ends" }).locator("li strong").allTextContents(), [
        "Session",
      ]);
      await checkAppearance(page, "removal");
      await click(page, "Remove the person");
      await see(page, "Nothing is left");
      await see(page, "leaver may still know these passwords");
      assert.deepEqual(await page.locator(".dependents li").allTextContents(), ["Password · @kim"]);
      await checkAppearance(page, "removed");
      await eventually(() => leaver.status === "signed-out", "the person's session has ended");
      assert.equal((await root.get("/v1/users/{user}", { path: { user: "gus" } })).role, "service");
      const { members } = await root.get("/v1/rooms/{room}/members", { path: { room: "board" } });
      assert.deepEqual(
        members.map(({ user, role }) => [user, role]),
        [["gus", "owner"]],
      );
    },
  );

  test("an admin's role is not taken away before the losses are known, and can be taken over", LONG, async (t) => {
    const { root } = fixture.cluster;
    await root.admin.updatePolicy({ strict_grants: true });
    const [lou, max] = [await newAdmin(t, "lou"), await newAdmin(t, "max")];
    await lou.quorate.post("/v1/users", { body: { user: "ned", password: "chosen by lou" } });
    const page = await fixture.open(t, max, "#/admin/people");
    const release = await hold(page, "**/lou/dependents*");
    await click(page, /@lou/);
    await click(page, "Change the role");
    await page.getByRole("radio", { name: /^User/ }).check();
    await click(page, "Save");
    await see(page, "is not known yet");
    release();
    await see(page, "Password · @ned");
    await page.route("**/lou/takeover", (route) => route.fulfill(STALE), { times: 1 });
    await click(page, "Save");
    await confirmWithPassword(page);
    await see(page, "Saved.");
    assert.equal((await root.get("/v1/users/{user}", { path: { user: "lou" } })).role, "user");
    assert.equal(await passwordSourceOf("ned"), "max");
  });

  test("before strict_grants is turned on, an admin sees what would end, and takes it over", LONG, async (t) => {
    const { root } = fixture.cluster;
    await root.admin.updatePolicy({ strict_grants: false });
    const [former, ola] = [await newAdmin(t, "former"), await newAdmin(t, "ola")];
    await former.quorate.post("/v1/users", { body: { user: "pam", password: "chosen long ago" } });
    await root.patch("/v1/users/{user}", { path: { user: "former" }, body: { role: "user" } });
    const page = await fixture.open(t, ola, "#/admin/policy", onPhone);
    const rule = page.getByRole("group", { name: "Access ends with its grant" }).getByRole("checkbox");
    const save = () => page.locator(".policy-save button").click();

    await page.getByText("Decide one by one").click();
    await click(page, "Apply: Access ends with its grant");
    await see(page, "Password · @pam");
    await click(page, "Cancel");
    await rule.check();
    await save();
    await see(page, "Password · @pam");
    await checkAppearance(page, "strict-grants");
    await page.getByRole("dialog").getByRole("button", { name: "Save" }).click();
    await see(page, "Saved.");
    assert.equal((await root.admin.policy()).strict_grants, true);
    assert.equal(await passwordSourceOf("pam"), "ola");

    // If nothing would end, the page does not ask.
    await root.admin.updatePolicy({ strict_grants: false });
    await page.reload();
    await rule.check();
    await save();
    await see(page, "Saved.");
  });

  test("people ask an admin to be erased, or erase themselves, as the policy says", LONG, async (t) => {
    const { root } = fixture.cluster;
    await root.admin.updatePolicy({ strict_grants: true });
    const [hal, ivy] = [await newAdmin(t, "hal"), await newAdmin(t, "ivy")];
    await hal.quorate.post("/v1/users", { body: { user: "quin", password: "chosen by hal" } });
    const isGone = (user) =>
      root.get("/v1/users/{user}", { path: { user } }).then(
        () => false,
        ({ status }) => status === 404,
      );
    hal.close();
    const page = await fixture.open(t, hal, "", onPhone);
    await click(page, /^Settings/);
    await click(page, "Erase my account");
    await see(page, "Only an admin can erase");

    await root.admin.updatePolicy({ self_erasure: "ask_admin" });
    const ask = async () => {
      await page.getByLabel("Type your user name").fill("hal");
      await click(page, "Ask an admin to erase it");
      await see(page, "Your request waits");
    };
    await page.reload();
    await see(page, "Password · @quin");
    await checkAppearance(page, "erase-myself-as-admin");
    await ask();
    const admin = await fixture.open(t, ivy, "#/admin/people", onPhone);
    await see(admin, "Requests to be erased");
    await checkAppearance(admin, "erasure-requests");
    await click(admin, "Decline: hal");
    await click(admin, "Decline");
    await see(admin, "The request of hal is declined");
    await page.reload();
    await click(page, "Remove the request");
    await ask();
    await admin.reload();
    await click(admin, "Erase: hal");
    await see(admin, "Password · @quin");
    await admin.getByLabel("To confirm").fill("hal");
    await checkAppearance(admin, "erase-admin");
    await click(admin, "Erase");
    await eventually(() => isGone("hal"), "hal is erased");
    assert.equal(await passwordSourceOf("quin"), "ivy");
    await page.getByLabel(/^User name/).waitFor();
    assert.equal(await page.getByText("Matrix app").count(), 0);

    await root.admin.updatePolicy({ self_erasure: "allowed" });
    (await fixture.newUser(t, "jo")).close();
    await page.getByLabel(/^User name/).fill("jo");
    await page.getByLabel("Password").fill("correct horse");
    await page.keyboard.press("Enter");
    await page.getByLabel("Type your user name").fill("hal");
    await click(page, "Erase for good");
    await see(page, "This is not your user name");
    await checkAppearance(page, "erase-myself");
    await page.route("**/me/erasure", (route) => route.fulfill(STALE), { times: 1 });
    await page.getByLabel("Type your user name").fill("jo");
    await click(page, "Erase for good");
    await confirmWithPassword(page);
    await see(page, "Your account is erased");
    await eventually(() => isGone("jo"), "jo is erased");
  });
});
