// Signs in through a certified OpenID Connect provider. The nodes are behind a proxy at their public URL.

import assert from "node:assert/strict";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import Provider from "oidc-provider";
import { IS_LONG, LONG, eventually } from "../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "./browser.js";
import { startCluster } from "./client.js";
import { checkAppearance } from "./fixture.js";
import { startPageProxy } from "./page-proxy.js";

const CLIENT_SECRET = "a secret: with+signs/that&need=encoding";

const groups = { ada: ["staff", "chat-admins"], gil: ["visitors"] };
let browser, cluster, proxy, server, issuer;
let codeLifeS = 60;

before(async () => {
  proxy = await startPageProxy();
  server = createServer();
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  // The provider is another site than the page, as it is in real life.
  issuer = `http://localhost:${server.address().port}`;
  const provider = new Provider(issuer, {
    clients: [
      {
        client_id: "chat",
        client_secret: CLIENT_SECRET,
        redirect_uris: [`${proxy.url}/v1/sign-in/corp/callback`],
        backchannel_logout_uri: `${proxy.url}/v1/sign-in/corp/logout`,
        backchannel_logout_session_required: true,
      },
    ],
    features: { backchannelLogout: { enabled: true } },
    // The provider's only request is the logout. Its default client is for public addresses.
    fetch: (_, { method, headers, body }) => fetch(`${proxy.url}/v1/sign-in/corp/logout`, { method, headers, body }),
    pkce: { required: () => true },
    ttl: {
      AuthorizationCode: () => codeLifeS,
      AccessToken: 60,
      IdToken: 60,
      Grant: 600,
      Session: 600,
      Interaction: 600,
    },
    claims: { profile: ["name", "preferred_username"], groups: ["groups"], email: ["email", "email_verified"] },
    findAccount: (_, id) => ({
      accountId: id,
      claims: () => ({
        sub: id,
        preferred_username: id,
        name: `${id} of Corp`,
        groups: groups[id] ?? [],
        email: `${id}@corp.example`,
        email_verified: true,
      }),
    }),
  });
  server.on("request", provider.callback());
  const config = `[[issuer]]
    issuer = "${issuer}"
    client_id = "chat"
    client_secret_file = "secret"
    name = "corp"
    label = "Example Corp"
    scopes = ["profile", "groups"]
    admin = { claim = "groups", value = "chat-admins" }
    guest = { claim = "groups", value = "visitors" }
    passwords = false
    trust_email = true

    [[issuer]]
    issuer = "${issuer}/wrong-realm"
    client_id = "chat"
    client_secret_file = "secret"
    label = "a broken login"`;
  cluster = await startCluster({
    settings: ["--config", "node.toml", "--public-url", proxy.url, "--audit", "-"],
    files: { "node.toml": config, secret: `\ufeff${CLIENT_SECRET}\r\n` },
  });
  useNode(1);
  browser = await startBrowser();
});

after(async () => {
  await browser?.close();
  await proxy?.close();
  await cluster?.stop();
  server?.closeAllConnections();
  server?.close();
});

function useNode(id) {
  proxy.at(cluster.urls[id - 1], cluster.urls);
}

async function newPage(t, hash = "") {
  const page = await openPage(browser, `${proxy.url}/${hash}`);
  t.after(() => page.context().close());
  return page;
}

async function begin(page) {
  await page.getByRole("button", { name: "Sign in with Example Corp" }).click();
  await page.locator("input[name=login]").waitFor();
}

async function signInAtProvider(page, user) {
  await page.locator("input[name=login]").fill(user);
  await page.locator("input[name=password]").fill("any");
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Continue" }).click();
}

/** Returns a page whose browser is signed in at the provider, so that further sign-ins need no form. */
async function knownAtProvider(t, user) {
  const page = await newPage(t);
  await begin(page);
  await signInAtProvider(page, user);
  await page.locator(".app").waitFor();
  return page;
}

/** Requests a URL with the cookies of this page's browser, and returns where it redirects to. */
async function next(page, url) {
  const response = await page.request.get(url, { maxRedirects: 0 });
  assert.equal(response.status(), 303, await response.text());
  return response.headers().location;
}

const authorization = (page, query = "") => next(page, `${proxy.url}/v1/sign-in/corp${query}`);

/** Opens a callback, exchanges its ticket, and returns the user or the reason of the refusal. */
async function finish(page, callback, more = {}) {
  const [, ticket] = (await next(page, callback)).split("#quorate_ticket=");
  return exchange({ ticket, ...more });
}

async function exchange(body, url = cluster.urls[2]) {
  const headers = { "content-type": "application/json" };
  const response = await fetch(`${url}/v1/sessions`, { method: "POST", headers, body: JSON.stringify(body) });
  const answer = await response.json();
  return answer.user ?? `${response.status} ${answer.detail}`;
}

function withParameter(url, name, value) {
  const changed = new URL(url);
  changed.searchParams.set(name, value);
  return changed.href;
}

test(`a sign-in begins at one node${IS_LONG ? ", which is killed," : ""} and ends at another`, async (t) => {
  const leader = await cluster.leader();
  useNode(leader);
  const page = await newPage(t, "#/cluster");
  await page.getByRole("button", { name: "Sign in with Example Corp" }).waitFor();
  await checkAppearance(page, "sign-in-issuer");
  await begin(page);
  if (IS_LONG) {
    await cluster.kill(leader);
    t.after(async () => {
      cluster.start(leader);
      await cluster.ready();
    });
  }
  useNode((leader % 3) + 1);
  await signInAtProvider(page, "ada");
  await page.locator(".app.shows-admin").waitFor();
  assert.equal(page.url(), `${proxy.url}/#/cluster`);
  const ada = await cluster.root.get("/v1/users/{user}", { path: { user: "ada" } });
  assert.deepEqual([ada.role, ada.display_name], ["admin", "ada of Corp"]);

  await page.getByRole("button", { name: "Settings" }).click();
  await page.getByRole("button", { name: "Sign-in and security" }).click();
  await page.getByText("You cannot add a way to sign in").waitFor();
  assert.deepEqual(page.problems, []);
});

test("the groups of the login make a guest, and take an admin's role away", LONG, async (t) => {
  await knownAtProvider(t, "gil");
  assert.equal((await cluster.root.get("/v1/users/{user}", { path: { user: "gil" } })).guest, true);
  groups.ada = ["staff"];
  await knownAtProvider(t, "ada");
  assert.notEqual((await cluster.root.get("/v1/users/{user}", { path: { user: "ada" } })).role, "admin");
});

test("an invitation offers the login first, which gives its rooms and a confirmed address", LONG, async (t) => {
  await cluster.root.post("/v1/rooms", { body: { room: "team", kind: "group" } });
  const { token } = await cluster.root.post("/v1/invite-links", { body: { rooms: ["team"] } });
  const page = await newPage(t, `#invite=${token}`);
  await page.getByRole("button", { name: "Sign in with Example Corp" }).waitFor();
  assert.equal(await page.getByRole("button").first().innerText(), "Sign in with Example Corp");
  await begin(page);
  await signInAtProvider(page, "nina");
  await page.waitForURL(`${proxy.url}/#/room/team`);
  await page.locator("main .qr-composer textarea").waitFor();
  const own = await cluster.root.get("/v1/users/{user}/email", { path: { user: "nina" } });
  assert.deepEqual([own.email, own.confirmed, own.vouched_by], ["nina@corp.example", true, "login"]);
});

test("a login makes no second account, and the invitation's page says so", LONG, async (t) => {
  await cluster.root.post("/v1/users", { body: { user: "beatrice", email: "bea@corp.example" } });
  const { token } = await cluster.root.post("/v1/invite-links", { body: {} });
  const page = await newPage(t, `#invite=${token}`);
  await begin(page);
  await signInAtProvider(page, "bea");
  await page.getByRole("alert").getByText("belongs to an account").waitFor();
});

test("a login that refuses the scope email is asked again without it", LONG, async (t) => {
  const page = await knownAtProvider(t, "flo");
  const first = new URL(await authorization(page)).searchParams;
  assert.equal(first.get("scope"), "openid profile groups email");
  const refusal = withParameter(`${first.get("redirect_uri")}?error=invalid_scope`, "state", first.get("state"));
  const second = await next(page, refusal);
  assert.equal(new URL(second).searchParams.get("scope"), "openid profile groups");
  assert.equal(await finish(page, await next(page, second)), "flo");
});

test("a code, a state, a nonce and a ticket work once, and only in their own browser", async (t) => {
  const [ben, eve] = [await knownAtProvider(t, "ben"), await knownAtProvider(t, "eve")];

  const first = await authorization(ben);
  const callback = await next(ben, first);
  assert.match(await finish(eve, callback), /^401 .*another browser/);
  const [, ticket] = (await next(ben, callback)).split("#quorate_ticket=");
  const atOnce = await Promise.all(cluster.urls.map((url) => exchange({ ticket }, url)));
  assert.deepEqual(atOnce.map((answer) => answer.slice(0, 3)).sort(), ["401", "401", "ben"]);
  // The provider gives a new code for the same state and nonce.
  assert.match(await finish(ben, await next(ben, first)), /^401 .*used before/);

  const { searchParams } = new URL(first);
  const oldNonce = withParameter(await authorization(ben), "nonce", searchParams.get("nonce"));
  assert.match(await finish(ben, await next(ben, oldNonce)), /^401 .*`nonce`/);

  const codeOfEve = new URL(await next(eve, await authorization(eve))).searchParams.get("code");
  const fresh = await next(ben, await authorization(ben));
  assert.match(await finish(ben, withParameter(fresh, "code", codeOfEve)), /^401 .*invalid_grant/);
  assert.match(await finish(ben, withParameter(fresh, "iss", "https://other.example")), /^401 .*another issuer/);
  assert.equal((await ben.request.get(withParameter(fresh, "state", "made-up"))).status(), 400);

  const challenged = await next(ben, await authorization(ben, `?challenge=${"A".repeat(43)}`));
  assert.match(await finish(ben, challenged, { verifier: "wrong" }), /^401 .*verifier/);
  assert.match(await finish(ben, callback), /^401 .*invalid_grant/);

  const secrets = [CLIENT_SECRET, ticket, codeOfEve, searchParams.get("state"), searchParams.get("nonce")];
  const logs = await cluster.logs();
  assert.deepEqual(
    secrets.filter((secret) => logs.includes(secret)),
    [],
  );
});

test("signing out at the provider signs out the page of that browser", LONG, async (t) => {
  const [page, elsewhere] = [await knownAtProvider(t, "dot"), await knownAtProvider(t, "dot")];
  const tab = await page.context().newPage();
  await tab.goto(`${issuer}/session/end`);
  await tab.getByRole("button", { name: "Yes, sign me out" }).click();
  await page.getByRole("button", { name: "Sign in with Example Corp" }).waitFor();
  await elsewhere.reload();
  await elsewhere.locator(".app").waitFor();
});

test("a late code is refused", LONG, async (t) => {
  const page = await knownAtProvider(t, "cyd");
  codeLifeS = 1;
  const callback = await next(page, await authorization(page));
  codeLifeS = 60;
  const issuedS = Math.floor(Date.now() / 1000);
  await eventually(() => Date.now() / 1000 >= issuedS + 2, "the code has expired");
  assert.match(await finish(page, callback), /^401 .*invalid_grant/);
});

test("a foreign return_to is refused", async () => {
  const { host } = new URL(proxy.url);
  const foreign = ["https://other.example/", `http://${host}@other.example/`, `http://${host}.other.example/`];
  for (const url of [...foreign, "//other.example", `blob:${proxy.url}/a`, "javascript:alert(1)", issuer]) {
    const address = `${proxy.url}/v1/sign-in/corp?return_to=${encodeURIComponent(url)}`;
    assert.equal((await fetch(address, { redirect: "manual" })).status, 400, url);
  }
});

test("the page shows why the provider refused, and ignores a ticket that it did not ask for", LONG, async (t) => {
  const eve = await knownAtProvider(t, "eve");
  const link = await next(eve, await next(eve, await authorization(eve)));
  const page = await newPage(t, new URL(link).hash);
  await begin(page);
  await page.getByRole("link", { name: "Cancel" }).click();
  await page.getByRole("alert").getByText("access_denied").waitFor();
  await page.getByRole("button", { name: "Sign in with a broken login" }).click();
  await page.getByRole("alert").getByText("404 Not Found").waitFor();
});
