// People connect assistants by OAuth through the page, without the Matrix API.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import { test } from "node:test";
import { URLSearchParams } from "node:url";
import { LONG, eventually } from "../../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "../browser.js";
import { startCluster } from "../client.js";
import { PHONE, checkAppearance } from "../fixture.js";
import { startPageProxy } from "../page-proxy.js";

const [password, code_verifier] = ["correct horse", "v".repeat(43)];
const code_challenge = createHash("sha256").update(code_verifier).digest("base64url");

/** Starts a cluster with the admin ada, and returns what an assistant and a person do there. */
async function start(t, nodes, ...flags) {
  const proxy = await startPageProxy();
  t.after(() => proxy.close());
  const cluster = await startCluster({ nodes, settings: ["--public-url", proxy.url, ...flags] });
  t.after(() => cluster.stop());
  proxy.at(cluster.urls[0], []);
  await cluster.root.post("/v1/users", { body: { user: "ada", password } });
  await cluster.root.patch("/v1/users/{user}", { path: { user: "ada" }, body: { role: "admin" } });

  const ask = async (url, { token, json, form, method = json || form ? "POST" : "GET", headers } = {}) => {
    const response = await fetch(new URL(url, proxy.url), {
      method,
      body: form ? new URLSearchParams(form) : JSON.stringify(json),
      headers: {
        ...headers,
        ...(json && { "content-type": "application/json" }),
        ...(token && { authorization: `Bearer ${token}` }),
      },
    });
    return { status: response.status, headers: response.headers, body: await response.json().catch(() => undefined) };
  };
  const resource = `${proxy.url}/mcp`;
  return {
    cluster,
    origin: proxy.url,
    ask,
    session: (await ask("/v1/sessions", { json: { user: "ada", password } })).body.token,
    turn: (mcp) => cluster.root.post("/v1/settings", { body: { set: { mcp: String(mcp) } }, withoutKey: true }),
    register: (client_name, uri) => ask("/oauth/register", { json: { client_name, redirect_uris: [uri] } }),
    query: (client, more) =>
      new URLSearchParams({
        response_type: "code",
        code_challenge,
        code_challenge_method: "S256",
        state: "s",
        resource,
        ...client,
        ...more,
      }),
    redeem: (client, redirect, at = "/oauth/token", more = {}) => {
      const code = new URL(redirect).searchParams.get("code");
      return ask(at, { form: { grant_type: "authorization_code", code, code_verifier, resource, ...client, ...more } });
    },
    mcp: (token, method = "ping", params = undefined, at = resource) =>
      ask(at, {
        token,
        json: { jsonrpc: "2.0", id: 1, method, params },
        headers: { accept: "application/json, text/event-stream" },
      }),
  };
}

test(
  "an admin turns assistants on, and a person connects one to some of 200 rooms and disconnects it",
  LONG,
  async (t) => {
    const { origin, ask, session, register, query, redeem, mcp } = await start(t, 1);
    for (let number = 1; number <= 200; number++) {
      await ask("/v1/rooms", { token: session, json: { room: `room-${number}`, kind: "group" } });
    }
    await ask("/v1/rooms/room-7/messages", { token: session, json: { text: "by hand" } });
    assert.equal((await ask("/.well-known/oauth-authorization-server")).status, 404);
    const browser = await startBrowser();
    t.after(() => browser.close());
    const signIn = async (url, options) => {
      const page = await openPage(browser, url, options);
      await page.getByLabel("User name").fill("ada");
      await page.locator("[name=password]").fill(password);
      await page.getByRole("button", { name: "Sign in", exact: true }).click();
      return page;
    };
    const own = await signIn(`${origin}/#/admin/apps`);
    await own.getByRole("button", { name: "Turn on: Assistants" }).click();
    await own.getByRole("dialog").getByRole("button", { name: "Turn on" }).click();
    await own.getByRole("button", { name: "Turn off: Assistants" }).waitFor();
    await checkAppearance(own, "assistants-switch");

    const redirect_uri = `${origin}/back`;
    const client = { redirect_uri, client_id: (await register("<b>Tea</b>\n@boss:", redirect_uri)).body.client_id };
    const page = await signIn(`${origin}/oauth/authorize?${query(client)}`, { viewport: PHONE.viewport });
    await page.route(`${redirect_uri}*`, (route) => route.fulfill({ body: "the assistant" }));
    const allow = () => page.getByRole("button", { name: "Allow" }).click();
    await eventually(async () => (await page.getByRole("checkbox").count()) === 200, "all rooms are offered");
    assert.ok(await page.getByLabel("Only read").isChecked());
    const earlier = page.getByRole("region", { name: "Already connected from this address" });
    assert.equal(await earlier.count(), 0);
    await allow();
    await page.getByText("Choose at least one room.").waitFor();
    await page.getByLabel("Find a room").fill("room-19");
    await page.getByLabel("Find a room").press("Enter");
    await page.getByRole("button", { name: "Choose all shown" }).click();
    await page.getByLabel("Find a room").fill("room-7");
    await page.getByLabel("room-7", { exact: true }).check();
    await page.getByLabel("Read, send messages and react").check();
    await page.getByText("Chosen: 12").waitFor();
    await checkAppearance(page, "assistants-consent");
    await allow();
    await page.waitForURL(`${redirect_uri}*`);
    const { access_token, scope } = (await redeem(client, page.url())).body;
    assert.equal(scope, "read write");

    await page.goto(`${origin}/oauth/authorize?${query(client)}`);
    for (const text of ["keep their rights", "May read, send messages and react", "In 12 rooms"]) {
      await earlier.getByText(text).waitFor();
    }
    await checkAppearance(page, "assistants-consent-again");
    const other = { redirect_uri: "https://other.example/back" };
    other.client_id = (await register("Other", other.redirect_uri)).body.client_id;
    const listed = page.waitForResponse("**/v1/me/assistants");
    await page.goto(`${origin}/oauth/authorize?${query(other)}`);
    await (await listed).finished();
    await eventually(async () => (await page.getByRole("checkbox").count()) === 200, "all rooms are offered");
    assert.equal(await earlier.count(), 0);

    const send = (room) =>
      mcp(access_token, "tools/call", {
        name: "send_message",
        arguments: { room, text: "by proxy", idempotency_key: "a" },
      });
    assert.equal((await send("room-8")).body.result.isError, true);
    assert.ok(!(await send("room-7")).body.result.isError);
    await own.goto(`${origin}/#/room/room-7`);
    await own.locator("article", { hasText: "by proxy" }).getByText("via assistant b Tea b boss").waitFor();
    await checkAppearance(own, "assistants-message");

    await own.getByRole("button", { name: "Settings" }).first().click();
    await own.getByRole("button", { name: "Assistants" }).click();
    await own.getByText("In 12 rooms").click();
    await own.getByText("May read, send messages and react").waitFor();
    await own.getByRole("button", { name: "Copy the link" }).waitFor();
    await checkAppearance(own, "assistants-list");
    await own.getByRole("button", { name: /^Disconnect/ }).click();
    await own.getByRole("dialog").getByText("“b Tea b boss” is disconnected.").waitFor();
    await own.getByText("No assistant is connected.").waitFor();
    assert.equal((await mcp(access_token)).status, 401);
    assert.deepEqual([...own.problems, ...page.problems], []);
  },
);

test("the switch says how to set a missing public URL, and Allow is in sight on a laptop", LONG, async (t) => {
  const cluster = await startCluster({ nodes: 1 });
  t.after(() => cluster.stop());
  const [origin] = cluster.urls;
  await cluster.root.post("/v1/users", { body: { user: "ada", password } });
  await cluster.root.patch("/v1/users/{user}", { path: { user: "ada" }, body: { role: "admin" } });
  for (const room of ["design", "expenses", "lobby", "ops"]) {
    await cluster.root.post("/v1/rooms", { body: { room, kind: "group", members: ["ada"] } });
  }
  const proxy = await startPageProxy();
  t.after(() => proxy.close());
  proxy.at(origin, []);
  const browser = await startBrowser();
  t.after(() => browser.close());
  const page = await openPage(browser, `${proxy.url}/#/admin/apps`, { viewport: { width: 1280, height: 800 } });
  await page.getByLabel("User name").fill("ada");
  await page.locator("[name=password]").fill(password);
  await page.getByRole("button", { name: "Sign in", exact: true }).click();
  await page.getByRole("button", { name: "Turn on: Assistants" }).click();
  await page.getByText(`quorate setting set public-url=${proxy.url}`).waitFor();
  await checkAppearance(page, "assistants-no-url");

  const set = { "public-url": proxy.url, mcp: "true" };
  await cluster.root.post("/v1/settings", { body: { set }, withoutKey: true });
  const redirect_uri = `${proxy.url}/back`;
  const body = JSON.stringify({ client_name: "Tea", redirect_uris: [redirect_uri] });
  const headers = { "content-type": "application/json" };
  const { client_id } = await (await fetch(`${origin}/oauth/register`, { method: "POST", headers, body })).json();
  const query = { response_type: "code", code_challenge, code_challenge_method: "S256", client_id, redirect_uri };
  await page.route(`${redirect_uri}*`, (route) => route.fulfill({ body: "the assistant" }));
  for (const earlier of [0, 1]) {
    await page.goto(`${proxy.url}/oauth/authorize?${new URLSearchParams(query)}`);
    await page.getByLabel("ops", { exact: true }).check();
    await page.getByLabel("Read, send messages and react").check();
    await eventually(async () => (await page.getByRole("listitem").count()) === earlier);
    await page.getByText("a program on this device (localhost)").waitFor();
    await checkAppearance(page, "assistants-consent-laptop");
    const allow = page.getByRole("button", { name: "Allow" });
    assert.ok(await allow.evaluate((button) => button.getBoundingClientRect().bottom + window.scrollY <= 800));
    await allow.click();
    await page.waitForURL(`${redirect_uri}*`);
    const code = new URL(page.url()).searchParams.get("code");
    const form = new URLSearchParams({ grant_type: "authorization_code", code, code_verifier, ...query });
    assert.ok((await fetch(`${origin}/oauth/token`, { method: "POST", body: form })).ok);
  }
});

test("each step works at another node without the leader, and the token works only at /mcp", LONG, async (t) => {
  const { cluster, origin, ask, session, turn, register, query, redeem, mcp } = await start(t, 3);
  await turn(true);
  const challenge = (await mcp()).headers.get("www-authenticate");
  const described = (await ask(/resource_metadata="(.+?)"/.exec(challenge)[1])).body;
  assert.deepEqual([described.resource, described.authorization_servers], [`${origin}/mcp`, [origin]]);
  assert.equal((await ask("/.well-known/oauth-authorization-server")).body.issuer, origin);
  const preflight = await ask("/.well-known/oauth-protected-resource", { method: "OPTIONS" });
  assert.match(preflight.headers.get("access-control-allow-headers"), /MCP-Protocol-Version/);

  for (const uri of [
    "javascript:alert(1)",
    "x-safari-https://tea.example/",
    "http://tea.example/",
    "https://tea.example/#a",
    "back",
  ]) {
    assert.equal((await register("Tea", uri)).body.error, "invalid_redirect_uri", uri);
  }
  assert.equal((await register("Tea", "tea://tea.example/back")).status, 201);
  const { client_id } = (await register("Tea", "http://127.0.0.1:1/back")).body;
  const client = { client_id, redirect_uri: "http://127.0.0.1:2/back" };
  await ask("/v1/rooms", { token: session, json: { room: "den", kind: "group" } });
  const agree = (more, at = "") =>
    ask(`${at}/oauth/consent?${query(client, more)}`, { token: session, json: { write: true, rooms: "all" } });
  assert.equal((await ask(`/oauth/consent?${query(client)}`)).status, 401);
  assert.equal((await agree({ resource: "https://other.example/mcp" })).body.error, "invalid_target");
  assert.equal((await agree({ code_challenge_method: "plain" })).body.error, "invalid_request");
  assert.equal((await agree({ redirect_uri: "http://127.0.0.1:2/other" })).body.error, "invalid_request");
  assert.equal((await redeem(client, (await agree({ scope: "read" })).body.redirect)).body.scope, "read");

  const leader = await cluster.leader();
  const { redirect } = (await agree({}, cluster.urls[leader - 1])).body;
  assert.deepEqual(
    ["iss", "state"].map((name) => new URL(redirect).searchParams.get(name)),
    [origin, "s"],
  );
  const [one, two] = cluster.urls.filter((_, index) => index !== leader - 1);
  await cluster.kill(leader);
  const wrong = await redeem(client, redirect, `${one}/oauth/token`, { code_verifier: "w".repeat(43) });
  assert.equal(wrong.body.error, "invalid_grant");
  const first = (await redeem(client, redirect, `${one}/oauth/token`)).body;
  const refresh = (at, { refresh_token }) =>
    ask(at, { form: { grant_type: "refresh_token", client_id, refresh_token } });
  const tokens = (await refresh(`${two}/oauth/token`, first)).body;
  const token = tokens.access_token;
  const ping = async (shown = token) => (await mcp(shown, "ping", undefined, `${one}/mcp`)).status;
  assert.equal(await ping(), 200);
  cluster.start(leader);
  await cluster.ready();

  await cluster.root.post("/v1/matrix", { body: { server_name: "localhost" } });
  await eventually(async () => (await ask("/_matrix/client/v1/auth_metadata")).status === 200, "Matrix is on");
  for (const shown of [token, token.replace("qat_", "qst_"), token.replace("qat_", "qsk_")]) {
    for (const path of ["/v1/me", "/v1/rooms/den/messages", "/v1/stream", "/_matrix/client/v3/sync"]) {
      assert.equal((await ask(path, { token: shown })).status, 401, path);
    }
  }
  assert.equal(await ping(session), 401);
  assert.equal((await refresh("/_matrix/oauth/token", tokens)).body.error, "invalid_grant");
  assert.equal(
    (await ask("/_matrix/client/v3/refresh", { json: { refresh_token: tokens.refresh_token } })).status,
    401,
  );

  const later = (await redeem(client, (await agree()).body.redirect)).body;
  await mcp(later.access_token, "tools/call", {
    name: "send_message",
    arguments: { room: "den", text: "hello", idempotency_key: "a" },
  });
  assert.equal((await ask("/v1/rooms/den/messages/1", { token: session })).body.assistant, "Tea");
  assert.match(
    JSON.stringify((await ask("/_matrix/client/v3/sync", { token: session })).body),
    /\(via assistant Tea\)\\n\\nhello/,
  );

  await turn(false);
  assert.deepEqual([await ping(), (await refresh(`${two}/oauth/token`, tokens)).status], [404, 404]);
  await turn(true);
  assert.equal(await ping(), 200);
  await turn(false);
  await ask("/oauth/revoke", { form: { token: tokens.refresh_token } });
  await turn(true);
  assert.deepEqual([await ping(), await ping(later.access_token)], [401, 200]);
});

test("a client's id can be the URL of a document, which the node fetches only where it may", LONG, async (t) => {
  let fetches = 0;
  const redirect_uri = "https://tea.example/back";
  const server = createServer((_, response) => {
    fetches++;
    response.end(JSON.stringify({ client_id, client_name: "Tea", redirect_uris: [redirect_uri] }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const client_id = `http://127.0.0.1:${server.address().port}/client.json`;
  const [client, json] = [
    { client_id, redirect_uri },
    { write: false, rooms: "all" },
  ];

  const closed = await start(t, 1, "--mcp");
  const refused = await closed.ask(`/oauth/consent?${closed.query(client)}`, { token: closed.session, json });
  assert.deepEqual([refused.body.error, fetches], ["invalid_client", 0]);
  const local = closed.query(client, { redirect_uri: "http://127.0.0.1:2/back" });
  const unnamed = (await closed.ask(`/oauth/consent?${local}`, { token: closed.session })).body;
  assert.deepEqual([unnamed.name, unnamed.publisher, fetches], ["localhost", null, 0]);

  const { ask, session, query, redeem, mcp } = await start(t, 1, "--mcp", "--outgoing-allow=127.0.0.1");
  assert.deepEqual([(await ask(`/oauth/consent?${query(client)}`)).status, fetches], [401, 0]);
  const agree = (more) => ask(`/oauth/consent?${query(client, more)}`, { token: session, json });
  assert.equal((await agree({ client_id: `${client_id}?other` })).body.error, "invalid_client");
  const renamed = await ask(`/oauth/consent?${query(client)}`, { token: session, json: { ...json, name: "Coffee" } });
  assert.equal(renamed.status, 400);
  const { redirect } = (await agree()).body;
  const { access_token } = (await redeem(client, redirect)).body;
  assert.equal((await mcp(access_token)).status, 200);
  const [listed] = (await ask("/v1/me/assistants", { token: session })).body.assistants;
  assert.deepEqual([listed.name, listed.address, listed.write, listed.all_rooms], ["Tea", "tea.example", false, true]);

  // A code that is used again may have been stolen.
  assert.equal((await redeem(client, redirect)).body.error, "invalid_grant");
  assert.equal((await mcp(access_token)).status, 401);
});
