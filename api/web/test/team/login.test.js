// An admin sets up and tests the company's login in the page, without a restart or a file.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { test } from "node:test";
import Provider from "oidc-provider";
import { LONG } from "../../../sdk/typescript/test/until.js";
import { checkAppearance, useFixture } from "../fixture.js";

const SECRET = "a secret: with+signs";
const fixture = useFixture({ settings: ["--outgoing-allow", "127.0.0.1"] });

async function doctorReportsLogin() {
  const { findings } = await fixture.cluster.root.get("/v1/cluster/doctor");
  return findings.some(({ kind }) => kind === "login");
}

/** `tokenEndpoint` answers in the place of the provider's own. */
async function startProvider(t, redirectUri, tokenEndpoint) {
  const server = createServer();
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  const issuer = `http://127.0.0.1:${server.address().port}`;
  const provider = new Provider(issuer, {
    clients: [{ client_id: "1234", client_secret: SECRET, redirect_uris: [redirectUri] }],
    ttl: { AccessToken: 60, IdToken: 60, Grant: 600, Session: 600, Interaction: 600 },
    claims: { profile: ["name", "preferred_username", "groups"] },
    findAccount: (_, id) => ({
      accountId: id,
      claims: () => ({ sub: id, preferred_username: id, name: "Gil <b>", groups: ["staff", "chat-admins"] }),
    }),
  });
  const usual = provider.callback();
  server.on("request", (request, response) => {
    (request.url === "/token" && tokenEndpoint ? tokenEndpoint : usual)(request, response);
  });
  return issuer;
}

test("an admin sets up the company's login, finds a wrong secret by the test, and people sign in", LONG, async (t) => {
  const { root } = fixture.cluster;
  const callback = `${fixture.proxy.url}/v1/sign-in/company/callback`;
  const issuer = await startProvider(t, callback);
  const ada = await fixture.newUser(t, "ada");
  await root.patch("/v1/users/{user}", { path: { user: "ada" }, body: { role: "admin" } });
  const page = await fixture.open(t, ada, "#/admin/login");
  const click = (name) => page.getByRole("button", { name }).click();
  // The provider's own pages would load a font from the internet.
  await page.route(/^https:/, (route) => route.fulfill({ contentType: "text/css", body: "" }));

  await click("Add a login");
  await page.getByText(callback).waitFor();
  await page.getByLabel("Name on the button").fill("Example Corp");
  await page.getByLabel("Issuer URL").fill(`${issuer}/wrong-realm`);
  await page.getByLabel("Client ID").fill("1234");
  await page.getByLabel("Client secret").fill("mistyped");
  const onlyWay = page.getByRole("checkbox", { name: "Allow only this login" });
  assert.equal(await onlyWay.isChecked(), false);
  await page.getByLabel("Groups of admins").fill("chat-admins, owners");
  await click("Save");
  await page.getByText(/was not saved: .*404/).waitFor();
  await checkAppearance(page, "admin-login-form");

  // The session is too new to need a confirmation, so the test asks for one in the node's place.
  const refusal = { status: 403, code: "forbidden", cause: "confirmation", detail: "", outcome: "not_applied" };
  const refuse = (route) => route.fulfill({ status: 403, contentType: "application/problem+json", json: refusal });
  await page.route("**/v1/settings", refuse, { times: 1 });
  await page.getByLabel("Issuer URL").fill(issuer);
  await click("Save");
  await page.getByRole("dialog").getByLabel("Password").fill("correct horse");
  await page.keyboard.press("Enter");

  await click("Test: Example Corp");
  await page.locator("input[name=login]").fill("gil");
  await page.locator("input[name=password]").fill("any");
  await page.keyboard.press("Enter");
  await click("Continue");
  await page.getByText(/The test has failed: .*invalid_client/).waitFor();
  assert.equal(await doctorReportsLogin(), true);

  await click("Edit: Example Corp");
  assert.equal(await page.getByLabel("Client secret").inputValue(), "");
  await page.getByLabel("Client secret").fill(SECRET);
  const passwords = async () => {
    const { settings } = await root.get("/v1/settings");
    return JSON.parse(settings.find(({ name }) => name === "issuer.company").value).passwords;
  };
  assert.equal(await passwords(), false);
  await onlyWay.uncheck();
  await click("Save");
  await click("Test: Example Corp");
  await page.getByText(/has signed in Gil <b> \(gil\).*would be an admin/).waitFor();
  assert.equal(await doctorReportsLogin(), false);
  await checkAppearance(page, "admin-login");
  assert.equal(await passwords(), undefined);
  await assert.rejects(root.get("/v1/users/{user}", { path: { user: "gil" } }), { status: 404 });
  assert.doesNotMatch(JSON.stringify(await root.get("/v1/settings")), /with\+signs/);

  const begun = await page.request.get(`${fixture.proxy.url}/v1/sign-in/company`, { maxRedirects: 0 });
  const atProvider = await page.request.get(begun.headers().location, { maxRedirects: 0 });
  const back = await page.request.get(atProvider.headers().location, { maxRedirects: 0 });
  const [, ticket] = back.headers().location.split("#quorate_ticket=");
  await page.request.post(`${fixture.proxy.url}/v1/sessions`, { data: { ticket } });
  assert.equal((await root.get("/v1/users/{user}", { path: { user: "gil" } })).role, "admin");

  await click("Remove: Example Corp");
  await page.getByRole("dialog").getByRole("button", { name: "Remove" }).click();
  await page.getByText("Example Corp").first().waitFor({ state: "detached" });
  assert.deepEqual((await root.signInMethods()).issuers, []);
});

test("an issuer's error is passed on without the client's secret", async (t) => {
  const { root } = fixture.cluster;
  const begin = `${fixture.proxy.url}/v1/sign-in/echo`;
  const issuer = await startProvider(t, `${begin}/callback`, ({ headers: { authorization } }, response) => {
    const sent = `${authorization} ${Buffer.from(authorization.slice("Basic ".length), "base64")} ${SECRET}`;
    response.writeHead(400).end(JSON.stringify({ error: "invalid_grant", error_description: sent }));
  });
  const table = JSON.stringify({ issuer, client_id: "1234", client_secret: SECRET });
  const change = (body) => root.post("/v1/settings", { body, withoutKey: true });
  await change({ set: { "public-url": fixture.proxy.url, "issuer.echo": table } });

  const begun = await fetch(begin, { redirect: "manual" });
  const state = new URL(begun.headers.get("location")).searchParams.get("state");
  const headers = { cookie: begun.headers.get("set-cookie").split(";")[0] };
  const back = await fetch(`${begin}/callback?code=1&state=${state}`, { headers, redirect: "manual" });
  const [, ticket] = back.headers.get("location").split("#quorate_ticket=");
  await assert.rejects(root.post("/v1/settings/test-sign-in", { body: { ticket }, withoutKey: true }), {
    detail: /"invalid_grant" "Basic \[redacted\]=* 1234:\[redacted\] \[redacted\]"$/,
  });
  assert.equal(await doctorReportsLogin(), false, "anybody can send a wrong code");
});

test("an admin's key cannot itself change a setting that decides who is an admin", async (t) => {
  const { root, urls } = fixture.cluster;
  const path = { user: "bob" };
  await fixture.newUser(t, "bob");
  await root.patch("/v1/users/{user}", { path, body: { role: "admin" } });
  const { token } = await root.post("/v1/users/{user}/keys", { path, body: { name: "ci" }, withoutKey: true });
  const statusOf = async (name, value) => {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const body = JSON.stringify({ set: { [name]: value } });
    return (await fetch(`${urls[0]}/v1/settings`, { method: "POST", headers, body })).status;
  };
  const issuer = JSON.stringify({ issuer: "app", audience: "chat", secret: "0".repeat(32) });
  assert.equal(await statusOf("issuer.app", issuer), 403);
  assert.equal(await statusOf("public-url", "https://chat.example.org"), 403);
  assert.equal(await statusOf("cors-origin", "https://app.example.org"), 403);
  assert.equal(await statusOf("session-ttl", "12h"), 200);
  assert.equal(await statusOf("journal-changes-max", "1"), 403);
});
