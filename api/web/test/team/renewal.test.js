// The nodes keep a Matrix app signed in at a certified OpenID Connect provider, which replaces each refresh token.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { createServer } from "node:http";
import { test } from "node:test";
import { URLSearchParams } from "node:url";
import Provider from "oidc-provider";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "../browser.js";
import { startCluster } from "../client.js";
import { startPageProxy } from "../page-proxy.js";

const [code_verifier, redirect_uri] = ["v".repeat(43), "https://app.example/back"];

test("an app that is approved right after a plain sign-in is renewed until its user is removed", LONG, async (t) => {
  const proxy = await startPageProxy();
  t.after(() => proxy.close());
  const server = createServer();
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  t.after(() => server.close().closeAllConnections());
  const issuer = `http://localhost:${server.address().port}`;
  const client = { client_id: "chat", client_secret: "secret", grant_types: ["authorization_code", "refresh_token"] };
  let [isEmployed, renewals] = [true, 0];
  const provider = new Provider(issuer, {
    clients: [{ ...client, redirect_uris: [`${proxy.url}/v1/sign-in/corp/callback`] }],
    rotateRefreshToken: true,
    findAccount: (_, id) => (isEmployed ? { accountId: id, claims: () => ({ sub: id }) } : undefined),
  });
  provider.on("refresh_token.consumed", () => renewals++);
  server.on("request", provider.callback());
  const config = `[[issuer]]
    issuer = "${issuer}"
    client_id = "chat"
    client_secret_file = "secret"
    name = "corp"
    session_ttl = "20s"
    renew = true`;
  const cluster = await startCluster({
    nodes: 1,
    settings: ["--config", "node.toml", "--public-url", proxy.url],
    files: { "node.toml": config, secret: client.client_secret },
  });
  t.after(() => cluster.stop());
  const browser = await startBrowser();
  t.after(() => browser.close());
  proxy.at(cluster.urls[0], []);
  await cluster.root.post("/v1/matrix", { body: { server_name: "localhost" } });
  await eventually(async () => (await fetch(`${proxy.url}/_matrix/client/v1/auth_metadata`)).ok, "OAuth is offered");
  const oauth = `${proxy.url}/_matrix/oauth`;
  const post = async (path, body) => (await fetch(`${oauth}/${path}`, { method: "POST", body })).json();
  const app = { client_name: "Tea", client_uri: "https://app.example", redirect_uris: [redirect_uri] };
  const { client_id } = await post("register", JSON.stringify(app));

  const page = await openPage(browser, proxy.url);
  await page.route(`${redirect_uri}*`, (route) => route.fulfill({ body: "the app" }));
  const click = (name) => page.getByRole("button", { name, exact: true }).click();
  await click("Sign in with corp");
  await page.locator("input[name=login]").fill("ada");
  await page.locator("input[name=password]").fill("any");
  await page.keyboard.press("Enter");
  await click("Continue");
  await page.locator(".app").waitFor();

  const query = new URLSearchParams({
    client_id,
    redirect_uri,
    response_type: "code",
    scope: "urn:matrix:client:api:* urn:matrix:client:device:PHONE",
    code_challenge: createHash("sha256").update(code_verifier).digest("base64url"),
    code_challenge_method: "S256",
  });
  await page.goto(`${oauth}/authorize?${query}`);
  await page.getByText("offline access").waitFor();
  await click("Continue");
  await click("Allow");
  await page.waitForURL(`${redirect_uri}*`);
  const code = new URL(page.url()).searchParams.get("code");
  const form = { grant_type: "authorization_code", client_id, redirect_uri, code, code_verifier };
  const headers = { authorization: `Bearer ${(await post("token", new URLSearchParams(form))).access_token}` };
  const isSignedIn = async () => (await fetch(`${proxy.url}/_matrix/client/v3/account/whoami`, { headers })).ok;

  for (const count of [1, 2, 3]) {
    await eventually(() => renewals >= count, `renewal ${count}`);
  }
  assert.ok(await isSignedIn());
  isEmployed = false;
  await eventually(async () => (await cluster.logs()).includes("an issuer has refused"), "the refusal");
  await eventually(async () => !(await isSignedIn()), "the app is signed out");
});
