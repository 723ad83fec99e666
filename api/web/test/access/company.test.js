// A new cluster gets the values for a company, and the administration names what is lax.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { totpCode } from "../../../sdk/typescript/test/totp.js";
import { LONG } from "../../../sdk/typescript/test/until.js";
import { Chat } from "../client.js";
import { PHONE, checkAppearance, signIn, useFixture } from "../fixture.js";

const click = (page, name) => page.getByRole("button", { name, exact: true }).click();
const bar = (page) => page.getByRole("region", { name: "Add a second factor" });

describe("the values for a company", LONG, () => {
  const fixture = useFixture();
  const laxNames = async () =>
    (await fixture.cluster.root.admin.advice()).advice.filter(({ dismissed }) => !dismissed).map(({ name }) => name);

  /** Opens the link that `quorate init` prints for a new admin, and fills in the form. */
  async function openLink(t, user, query = "") {
    const { root } = fixture.cluster;
    const path = { user: `${user}-at-first` };
    await root.post("/v1/users", { body: path });
    await root.patch("/v1/users/{user}", { path, body: { role: "admin" } });
    const { token } = await root.post("/v1/users/{user}/password-reset", { path });
    const page = await fixture.visit(t, `${query}#setup=${path.user}:${token}`, { viewport: PHONE.viewport });
    await page.getByLabel("User name").fill(user);
    await page.getByLabel("Password", { exact: true }).fill("correct horse");
    return page;
  }

  /** Returns the recovery codes. */
  async function addAuthenticator(page, { asksPassword = false } = {}) {
    await click(page, "Set up: Authenticator app");
    if (asksPassword) {
      await page.getByRole("textbox", { name: "Password" }).fill("correct horse");
      await click(page, "Confirm");
    }
    await page
      .getByLabel("Code from")
      .fill(totpCode((await page.locator("a.secret").textContent()).replaceAll(" ", "")));
    await page.keyboard.press("Enter");
    const codes = await page.locator("pre.secret").textContent();
    await click(page, "Done");
    return codes.split("\n");
  }

  async function addFactorInSettings(page, checkBefore) {
    await page.getByRole("button", { name: /^Settings/ }).click();
    await click(page, "Sign-in and security");
    await page.getByRole("button", { name: "Set up: Authenticator app" }).waitFor();
    await checkBefore?.();
    await addAuthenticator(page, { asksPassword: true });
  }

  async function addFactor(page) {
    await addAuthenticator(page);
    await page.getByText("You have a second factor, and all admins need one").waitFor();
    await click(page, "Done");
  }

  test("the first admin gets them all, and later follows or dismisses advice", async (t) => {
    const { admin } = fixture.cluster.root;
    const page = await openLink(t, "ada");
    const { advised } = (await admin.advice()).advice.find(({ name }) => name === "password_chars_min");
    await page.getByText(`At least ${advised} characters.`, { exact: true }).waitFor();
    await page.getByText("Show the safe values").click();
    await checkAppearance(page, "first-admin");
    await click(page, "Create admin");
    await bar(page).waitFor();
    assert.equal(await page.getByRole("dialog").count(), 0);
    await checkAppearance(page, "factor-bar");
    await click(page, "Add a second factor");
    await page.getByText("later in your settings, all admins need one").waitFor();
    assert.deepEqual(await laxNames(), ["admin_second_factor"]);
    await checkAppearance(page, "first-factor");
    await addFactor(page);
    assert.deepEqual(await laxNames(), []);
    await bar(page).waitFor({ state: "detached" });

    await admin.updatePolicy({ password_chars_min: 4, users: { locks: true }, self_erasure: "off" });
    await page.goto(`${fixture.proxy.url}/#/admin/health`);
    await page.getByRole("link", { name: "See the advice" }).click();
    await page.getByText("Decide one by one").click();
    await checkAppearance(page, "advice");
    await click(page, "Dismiss: Use locks and elections");
    await page.getByText("2 values are less safe").waitFor();
    await click(page, "Use the values for a company");
    await click(page, "Apply");
    await page.getByText("There is no open advice").waitFor();
    const { password_chars_min, users, self_erasure } = await admin.policy();
    assert.deepEqual([password_chars_min, users.locks, self_erasure], [advised, true, "ask_admin"]);
  });

  test("if init has set them, the page asks nothing, and a second factor gives the admin's rights", async (t) => {
    const { admin } = fixture.cluster.root;
    await admin.updatePolicy({ admin_second_factor: true });
    const page = await openLink(t, "bea", "?company");
    assert.equal(await page.getByRole("radio").count(), 0);
    await click(page, "Create admin");
    await page.getByText("you have only the rights of a user").waitFor();
    await addFactor(page);
    await page.getByLabel("Administration").click();
    await page.getByRole("button", { name: "Add a person" }).waitFor();
  });

  test("after “Later”, the first admin's factor turns the rule on, and another admin's does not", async (t) => {
    const { root } = fixture.cluster;
    await root.admin.updatePolicy({ admin_second_factor: false });
    const first = await openLink(t, "cy");
    await click(first, "Create admin");
    await bar(first).waitFor();
    await first.reload();
    await click(first, "Later");
    await bar(first).waitFor({ state: "detached" });

    const other = await fixture.newUser(t, "dot");
    await root.patch("/v1/users/{user}", { path: { user: "dot" }, body: { role: "admin" } });
    await addFactorInSettings(await fixture.open(t, other, ""));
    assert.equal((await root.admin.policy()).admin_second_factor, false);

    const elsewhere = await fixture.visit(t, "");
    await signIn(elsewhere, "cy");
    await addFactorInSettings(elsewhere, () =>
      bar(elsewhere)
        .count()
        .then((count) => assert.equal(count, 0)),
    );
    assert.equal((await root.admin.policy()).admin_second_factor, true);
  });

  test("after “Later”, a factor from outside the page turns the rule on at the next visit", async (t) => {
    const { root } = fixture.cluster;
    await root.admin.updatePolicy({ admin_second_factor: false });
    const page = await openLink(t, "dee");
    await click(page, "Create admin");
    await click(page, "Add a second factor");
    await click(page.getByRole("dialog"), "Later");
    await bar(page).waitFor({ state: "detached" });

    const program = new Chat({ nodes: fixture.cluster.urls });
    t.after(() => program.close());
    await program.signIn({ user: "dee", password: "correct horse" });
    const { security } = program.quorate;
    await security.confirm({ password: "correct horse" });
    const { secret } = await security.beginTotp();
    const [code] = await security.addTotp(secret, totpCode(secret));

    await page.goto(`${fixture.proxy.url}/#/admin/people`);
    await page.reload();
    await page.getByText("All admins now need one").waitFor();
    assert.equal((await root.admin.policy()).admin_second_factor, true);
    await click(page, "Add or show a second factor");
    await page.getByRole("dialog").getByRole("textbox").fill(code);
    await click(page, "Confirm");
    await page.getByRole("button", { name: "Add a person" }).waitFor();
  });

  test("a new admin is told to add or show a factor, and then has the rights without a reload", async (t) => {
    const { root } = fixture.cluster;
    await root.admin.updatePolicy({ admin_second_factor: true, confirm_password: true });
    const eve = await fixture.newUser(t, "eve");
    const [page, second] = [await fixture.open(t, eve, ""), await fixture.open(t, eve, "#/admin/people")];
    await root.patch("/v1/users/{user}", { path: { user: "eve" }, body: { role: "admin" } });
    await page.getByLabel("Administration").click();
    await page.getByText("Admins need a second factor here").waitFor();
    await checkAppearance(page, "admin-without-factor");
    await click(page, "Add or show a second factor");
    const [code] = await addAuthenticator(page, { asksPassword: true });
    await page.keyboard.press("Escape");
    await page.getByRole("button", { name: "Add a person" }).waitFor();

    await click(second, "Add or show a second factor");
    await second.getByRole("dialog").getByRole("textbox").fill(code);
    await click(second, "Confirm");
    await second.getByRole("button", { name: "Add a person" }).waitFor();
  });
});
