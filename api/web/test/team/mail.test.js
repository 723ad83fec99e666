// E-mail in the page, and through a failover.

import assert from "node:assert/strict";
import { readFile, readdir } from "node:fs/promises";
import { describe, test } from "node:test";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { PHONE, checkAppearance, signIn, useFixture } from "../fixture.js";
import { startMailbox } from "./mailbox.js";

describe("e-mail", LONG, () => {
  const fixture = useFixture({ nodes: 3, settings: ["--outgoing-allow", "127.0.0.1/32"] });

  test("an admin sets it up, confirms an address, stops digests and recovers a password", async (t) => {
    const mailbox = await startMailbox();
    t.after(mailbox.stop);
    const [ada, bob] = [await fixture.newUser(t, "ada"), await fixture.newUser(t, "bob")];
    await fixture.cluster.root.patch("/v1/users/{user}", { path: { user: "ada" }, body: { role: "admin" } });
    const page = await fixture.open(t, ada, "#/admin/mail");
    const fill = (label, text) => page.getByLabel(label, { exact: true }).fill(text);
    const click = async (name, expected) => {
      await page.getByRole("button", { name, exact: true }).click();
      await page.getByText(expected).first().waitFor();
    };
    const check = async (name) => {
      const size = page.viewportSize();
      await page.setViewportSize(PHONE.viewport);
      await checkAppearance(page, `phone-mail-${name}`);
      await page.setViewportSize(size);
      await checkAppearance(page, `mail-${name}`);
    };
    const signOut = async () => {
      await click(/^Settings/, "Sign out");
      await click("Sign out", "Forgot your password?");
    };

    await fill("SMTP server", "127.0.0.1");
    await fill("Port", String(mailbox.port));
    await fill("Sender", "Chat <chat@a.test>");
    await fill(/^Minutes/, "0.01");
    await click("Save", "Saved.");
    await fill("Send a test mail to", "ada@a.test");
    await click("Send test", "STARTTLS is not supported");
    await check("server");
    await page.getByLabel("Encryption").selectOption("none");
    await Promise.all([
      page.waitForResponse((response) => response.request().method() === "PUT"),
      click("Save", "Saved."),
    ]);
    await click("Send test", "has taken the mail");

    await click(/^Settings/, "Sign out");
    await click("E-mail", "Confirm an address");
    await fill("E-mail address", "a%b@a.test");
    await click("Send link", "Enter an address such as");
    await fill("E-mail address", "ada@a.test");
    await click("Send link", "Open the link");
    await check("address");
    await page.keyboard.press("Escape");
    await page.goto((await mailbox.next("ada@a.test", /Confirm/)).links[0]);
    await click("Confirm", "Your address is confirmed");
    await check("confirmed");
    await click("Go to the chat", "Quorate");
    await signOut();

    await (await bob.direct("ada")).send("茶\r\n.\r\nBcc: eve@a.test <img src=x>");
    const digest = await mailbox.next("ada@a.test", /Unread/);
    assert.match(digest.text, /^> 茶 +\. +Bcc: eve@a.test <img src=x>$/m);
    assert.deepEqual([digest.html, digest.recipients], [false, ["ada@a.test"]]);
    await page.goto(digest.headers.get("list").unsubscribe.url);
    await page.getByText("Stop mails about").waitFor();
    await check("stop");
    assert.equal((await ada.quorate.mail.address()).digests, true);
    await click("Stop these mails", "are stopped");
    assert.equal((await ada.quorate.mail.address()).digests, false);
    ada.close();
    await page.goto(digest.links[0]);
    await signIn(page, "ada");
    await page.getByLabel("Message to bob").waitFor();
    await signOut();

    await page.getByRole("link", { name: "Forgot your password?" }).click();
    await fill("E-mail address", "ADA@a.test");
    await check("forgot");
    await click("Send link", "Check your mail");
    await page.goto((await mailbox.next("ada@a.test", /Reset/)).links[0]);
    await fill("New password", "a second password");
    await click("Save and sign in", "Direct messages");

    await mailbox.stop();
    await page.goto(`${fixture.proxy.url}/#/admin/mail`);
    await fill("Send a test mail to", "ada@a.test");
    await click("Send test", "cannot be reached");
  });

  test("an admin sees why mail is refused or waits, and ends a pause", async (t) => {
    const { root } = fixture.cluster;
    const mailbox = await startMailbox();
    t.after(mailbox.stop);
    const server = { host: "127.0.0.1", port: mailbox.port, sender: "chat@a.test", base_url: fixture.proxy.url };
    await root.put("/v1/mail/server", { body: { ...server, security: "none" } });
    const invite = (email) => root.post("/v1/invite-links/mail", { body: { email } });
    const states = async () => (await root.get("/v1/invite-links")).links.map(({ mail }) => mail.paused ?? mail.state);
    mailbox.refusals.set("typo@a.test", "5.1.1 <b>No such user</b>");
    await invite("typo@a.test");
    await eventually(async () => (await states()).includes("refused"), "the invitation is refused");
    mailbox.refusals.set("chat@a.test", "5.4.5 Daily limit reached");
    await invite("kim@a.test");
    await eventually(async () => (await states()).includes("account"), "the account is paused");

    const dee = await fixture.newUser(t, "dee");
    await root.patch("/v1/users/{user}", { path: { user: "dee" }, body: { role: "admin" } });
    const page = await fixture.open(t, dee, "#/admin/mail");
    const refused = "The mail was refused. Reason: 550 5.1.1 <b>No such user</b>";
    await page.getByText(refused).waitFor();
    await page.getByRole("status").getByText("Daily limit reached").waitFor();
    await page.getByLabel("Encryption").selectOption("tls");
    await page.getByLabel("Sign in with").selectOption("refresh_token");
    await checkAppearance(page, "mail-outcomes");
    mailbox.refusals.clear();
    await page.getByRole("button", { name: "Try now" }).click();
    await mailbox.next("kim@a.test");

    await page.getByLabel("User name").fill("chat@a.test");
    await page.getByLabel("Token URL").fill(`${fixture.proxy.url}/token`);
    for (const label of ["Client ID", "Client secret", "Refresh token"]) {
      await page.getByLabel(label, { exact: true }).fill("example");
    }
    await page.getByRole("button", { name: "Save", exact: true }).click();
    await page.getByText("Saved.").first().waitFor();
    assert.equal((await root.get("/v1/mail/server")).server.oauth.grant, "refresh_token");

    await page.getByRole("button", { name: "Invite people" }).click();
    await page.getByRole("dialog").getByText(refused).waitFor();
  });

  test("the next leader sends what the last one could not, and no disk has the token", async (t) => {
    const { cluster } = fixture;
    const mailbox = await startMailbox();
    t.after(mailbox.stop);
    const server = { host: "127.0.0.1", port: mailbox.port, sender: "chat@a.test", base_url: fixture.proxy.url };
    // The mailbox has no STARTTLS, so nothing can be sent yet.
    await cluster.root.put("/v1/mail/server", { body: server });
    const { mail } = (await fixture.newUser(t, "cy")).quorate;
    await mail.change("cy@a.test");
    const leader = await cluster.leader();
    const metrics = async () => (await fetch(`${cluster.urls[leader - 1]}/metrics`)).text();
    await eventually(async () => /quorate_mail_waiting_seconds [1-9]/.test(await metrics()), "the wait is measured");
    await cluster.kill(leader);
    await cluster.root.put("/v1/mail/server", { body: { ...server, security: "none" } });
    const [token] = /qml_\w+/.exec((await mailbox.next("cy@a.test")).text);
    await mail.confirm(token);
    for (const name of await readdir(cluster.directory, { recursive: true })) {
      const bytes = await readFile(`${cluster.directory}/${name}`).catch(() => "");
      assert.ok(!bytes.includes(token), name);
    }
  });
});
