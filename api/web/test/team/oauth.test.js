// A Matrix app signs in by OAuth 2.0 through the page.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { URLSearchParams } from "node:url";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "../browser.js";
import { startCluster } from "../client.js";
import { PHONE, checkAppearance } from "../fixture.js";
import { startPageProxy } from "../page-proxy.js";

const [password, code_verifier, redirect_uri] = ["correct horse", "v".repeat(43), "https://app.example/back"];

test("new people make an account for an app, and manage its device on the account page", LONG, async (t) => {
  const proxy = await startPageProxy();
  t.after(() => proxy.close());
  const cluster = await startCluster({ nodes: 1, settings: ["--public-url", proxy.url] });
  t.after(() => cluster.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  proxy.at(cluster.urls[0], []);
  await cluster.root.post("/v1/matrix", { body: { server_name: "localhost" } });
  await eventually(async () => (await fetch(`${proxy.url}/_matrix/client/v1/auth_metadata`)).ok, "OAuth is offered");

  const oauth = `${proxy.url}/_matrix/oauth`;
  const post = async (path, body) => (await fetch(`${oauth}/${path}`, { method: "POST", body })).json();
  const client = { client_name: "Tea", client_uri: "https://app.example", redirect_uris: [redirect_uri] };
  const { client_id } = await post("register", JSON.stringify(client));
  const authorize = `${oauth}/authorize?${new URLSearchParams({
    client_id,
    redirect_uri,
    response_type: "code",
    scope: "urn:matrix:client:api:* urn:matrix:client:device:PHONE",
    code_challenge: createHash("sha256").update(code_verifier).digest("base64url"),
    code_challenge_method: "S256",
  })}`;
  const page = await openPage(browser, authorize, { viewport: PHONE.viewport });
  await page.route(`${redirect_uri}*`, (route) => route.fulfill({ body: "the app" }));
  const click = (name) => page.getByRole("button", { name, exact: true }).click();
  const heading = (name) => page.getByRole("heading", { name }).waitFor();
  const answer = async (button) => {
    await click(button);
    await page.waitForURL(`${redirect_uri}*`);
    return Object.fromEntries(new URL(page.url()).searchParams);
  };

  const invite = await cluster.root.post("/v1/invite-links", { body: {} });
  await click("I have an invite link");
  await page.getByLabel("Invite link").fill(`${proxy.url}/#invite=${invite.token}`);
  await click("Continue");
  await page.getByLabel("User name").fill("ada");
  await page.locator("[name=password]").fill(password);
  await click("Join");
  await page.getByText("Access goes to: app.example").waitFor();
  await page.getByText("It can only chat").waitFor();
  await checkAppearance(page, "oauth-consent");
  const allow = async () => {
    const form = {
      grant_type: "authorization_code",
      client_id,
      redirect_uri,
      code_verifier,
      ...(await answer("Allow")),
    };
    headers.authorization = `Bearer ${(await post("token", new URLSearchParams(form))).access_token}`;
  };
  const headers = {};
  await allow();
  const asApp = async (path, options) => fetch(`${proxy.url}/_matrix/client/v3/${path}`, { headers, ...options });
  assert.equal((await (await asApp("account/whoami")).json()).user_id, "@ada:localhost");

  // The same app is asked about again.
  await page.goto(authorize);
  assert.equal((await answer("Cancel")).error, "access_denied");

  const upload = (key) => {
    const master_key = { user_id: "@ada:localhost", usage: ["master"], keys: { [`ed25519:${key}`]: key } };
    return asApp("keys/device_signing/upload", { method: "POST", body: JSON.stringify({ master_key }) });
  };
  await upload("old");
  await page.goto((await (await upload("new")).json()).params["m.oauth"].url);
  // A node gives this answer when the session is five minutes old.
  const stale = { status: 403, json: { cause: "confirmation" } };
  await page.route(`${oauth}/account?*`, (route) => route.fulfill(stale), { times: 1 });
  await click("Allow");
  await page.getByLabel("Password").fill(password);
  await checkAppearance(page, "oauth-confirm");
  await click("Confirm");
  await heading("Done");
  assert.equal((await upload("new")).status, 200);

  await page.goto(`${oauth}/account?action=org.matrix.devices_list`);
  await page.getByText("PHONE").waitFor();
  await checkAppearance(page, "oauth-account");
  await click("Remove: Tea PHONE");
  await click("Remove device");
  await heading("Done");
  assert.equal((await asApp("account/whoami")).status, 401);

  await page.goto(`${oauth}/account?action=org.matrix.account_deactivate`);
  await page.getByLabel("Type your user name").fill("ada");
  await click("Delete account");
  await heading("Your account is deleted");

  await page.goto(`${authorize}&prompt=create`);
  await page.locator("[autocomplete=new-password]").fill(password);
  await page.getByLabel("User name").fill("bob");
  await page.keyboard.press("Enter");
  await page.getByText("You are signed in as “bob”").waitFor();

  // An admin sees the app, blocks it and lets it in again.
  await allow();
  await cluster.root.patch("/v1/users/{user}", { path: { user: "bob" }, body: { role: "admin" } });
  await page.goto(`${proxy.url}/#/admin/apps`);
  await page.getByText("1 person: @bob").waitFor();
  await checkAppearance(page, "admin-apps");
  await click("Block: app.example");
  await click("Block");
  await page.getByText("No app is signed in").waitFor();
  assert.equal((await asApp("account/whoami")).status, 401);
  await click("Unblock: app.example");
  await page.getByText("Blocked apps").waitFor({ state: "detached" });
  assert.deepEqual((await cluster.root.admin.apps()).blocked, []);
  assert.deepEqual(page.problems, []);
});

test("a person enters the code of a device, and allows or refuses it", LONG, async (t) => {
  const proxy = await startPageProxy();
  t.after(() => proxy.close());
  const cluster = await startCluster({ nodes: 1, settings: ["--public-url", proxy.url] });
  t.after(() => cluster.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  proxy.at(cluster.urls[0], []);
  await cluster.root.post("/v1/matrix", { body: { server_name: "localhost" } });
  await cluster.root.post("/v1/users", { body: { user: "ada", password } });
  await eventually(async () => (await fetch(`${proxy.url}/_matrix/client/v1/auth_metadata`)).ok, "OAuth is offered");

  const post = async (path, body) =>
    (await fetch(`${proxy.url}/_matrix/oauth/${path}`, { method: "POST", body })).json();
  const grant_type = "urn:ietf:params:oauth:grant-type:device_code";
  const client = { client_name: "Tea", client_uri: "https://app.example", grant_types: [grant_type] };
  const { client_id } = await post("register", JSON.stringify(client));
  const scope = "urn:matrix:client:api:* urn:matrix:client:device:TV";
  const begin = () => post("device", new URLSearchParams({ client_id, scope }));
  const poll = ({ device_code }) => post("token", new URLSearchParams({ grant_type, client_id, device_code }));
  const [first, second] = [await begin(), await begin()];
  const page = await openPage(browser, first.verification_uri, { viewport: PHONE.viewport });
  const click = (name) => page.getByRole("button", { name, exact: true }).click();
  const ask = async (codes) => {
    await click("Continue");
    await page.getByText("Waiting for the device").waitFor();
    assert.equal((await poll(codes)).error, "authorization_pending");
    await page.getByText(`The device must show this code: ${codes.user_code}`).waitFor();
    await page.getByText("If somebody sent you this code or link, stop").waitFor();
  };

  await page.getByLabel("User name").fill("ada");
  await page.locator("[name=password]").fill(password);
  await page.keyboard.press("Enter");
  await page.getByLabel("Code of the device").fill(first.user_code.slice(1));
  await click("Continue");
  await page.getByText("This is not a valid code").waitFor();
  await checkAppearance(page, "oauth-device-code");
  await page.getByLabel("Code of the device").fill(first.user_code.toLowerCase());
  await ask(first);
  await checkAppearance(page, "oauth-device-consent");
  await click("Allow");
  await page.getByRole("heading", { name: "The device has access" }).waitFor();
  assert.equal((await poll(first)).scope, scope);

  await page.goto(second.verification_uri_complete);
  await ask(second);
  await click("Cancel");
  await page.getByRole("heading", { name: "The device got no access" }).waitFor();
  assert.equal((await poll(second)).error, "access_denied");
  assert.deepEqual(page.problems, []);
});
