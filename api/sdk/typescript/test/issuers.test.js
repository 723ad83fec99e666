// Signs in with tokens in the shapes of common logins, under the settings that the manual gives for them.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { after, before, test } from "node:test";
import { Quorate } from "../dist/index.js";
import { startCluster } from "./cluster.js";
import { LONG, eventually } from "./until.js";

const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
const manual = readFileSync(new URL("../../../../docs/operations/logins.md", import.meta.url), "utf8");
const TENANT = "https://login.microsoftonline.com/TENANT_ID/v2.0";

let cluster;
let server;
const pushed = [];

before(async () => {
  // Like some firewalls, it refuses a request without a user agent.
  server = createServer((request, response) => {
    if (request.url === "/push") {
      pushed.push(request.url);
    }
    response.statusCode = request.headers["user-agent"] || request.url === "/push" ? 200 : 403;
    response.end(JSON.stringify({ keys: [{ ...publicKey.export({ format: "jwk" }), kid: "k" }] }));
  });
  await new Promise((done) => server.listen(0, "127.0.0.1", done));
  server.url = `http://127.0.0.1:${server.address().port}`;
  const tables = [...manual.matchAll(/```toml\n(.*?)```/gs)].map(([, table]) => table);
  assert.equal(tables.filter((table) => /^jwks_url/m.test(table) && !/^client_id/m.test(table)).length, 7);
  const config = tables.join("\n").replaceAll(/^jwks_url = .*$/gm, `jwks_url = "${server.url}/keys"`);
  const settings = ["--config", "node.toml", "--outgoing-allow", "127.0.0.1"];
  cluster = await startCluster({ nodes: 1, settings, files: { "node.toml": config } });
});

after(async () => {
  await cluster?.stop();
  server?.close();
});

function jwtOf(claims, lifeS = 300) {
  const encode = (part) => Buffer.from(JSON.stringify(part)).toString("base64url");
  const exp = Math.ceil(Date.now() / 1000) + lifeS;
  const content = `${encode({ alg: "RS256", kid: "k" })}.${encode({ exp, ...claims })}`;
  return `${content}.${sign("sha256", Buffer.from(content), privateKey).toString("base64url")}`;
}

async function signIn(claims, lifeS) {
  const quorate = new Quorate({ nodes: cluster.urls });
  const { user } = await quorate.signIn({ jwt: jwtOf(claims, lifeS) });
  return { quorate, ...(await cluster.root.get("/v1/users/{user}", { path: { user } })) };
}

const clerk = { iss: "https://clerk.example.org", azp: "https://app.example.org", sub: "user_2a", sid: "s" };

test("Clerk: the audience is in azp", async () => {
  await assert.rejects(signIn({ ...clerk, azp: "https://other.example" }), /`azp`.*other\.example/);
  assert.equal((await signIn({ ...clerk, preferred_username: "ada" })).user, "ada");
});

test("push outlives a login's token until the sign-out", LONG, async () => {
  const { quorate, user } = await signIn({ ...clerk, preferred_username: "ada" }, 10);
  await quorate.put("/v1/me/devices/{device}/push", { path: { device: "phone" }, body: { url: `${server.url}/push` } });
  await cluster.root.post("/v1/rooms", { body: { room: "tea", kind: "group", members: [user] } });
  const headers = { authorization: `Bearer ${quorate.session.token}` };
  await eventually(async () => (await fetch(`${cluster.urls[0]}/v1/me`, { headers })).status === 401, "it expires");
  await cluster.root.post("/v1/rooms/{room}/messages", {
    path: { room: "tea" },
    body: { text: "?", mentions: [user] },
  });
  await eventually(() => pushed.length === 1, "the device is notified");

  const again = (await signIn(clerk)).quorate;
  assert.equal((await again.get("/v1/me/devices")).devices.length, 1);
  await quorate.signOut();
  assert.deepEqual((await again.get("/v1/me/devices")).devices, []);
});

test("Cognito: an access token names its client, and its groups make admins", async () => {
  const iss = "https://cognito-idp.REGION.amazonaws.com/POOL_ID";
  const claims = { iss, client_id: "APP_CLIENT_ID", token_use: "access", sub: "c1", username: "cy" };
  const { user, role, quorate } = await signIn({ ...claims, "cognito:groups": ["staff", "chat-admins"] });
  assert.deepEqual([user, role], ["cy", "admin"]);
  await signIn({ ...claims, "cognito:groups": ["staff"] });
  assert.equal((await quorate.get("/v1/me")).role, "user");
});

test("Entra: one person in two apps is one user, and an account from before the setting stays", async () => {
  const of = (aud, oid, sub = `${aud}-${oid}`) => signIn({ iss: TENANT, aud, oid, sub, preferred_username: "eve" });
  assert.equal((await of("WEB_CLIENT_ID", "one")).id, (await of("PHONE_CLIENT_ID", "one")).id);
  await cluster.root.post("/v1/users", { body: { user: "early" } });
  const body = { issuer: TENANT, subject: "old" };
  await cluster.root.post("/v1/users/{user}/identities", { path: { user: "early" }, body });
  assert.equal((await of("WEB_CLIENT_ID", "two", "old")).user, "early");
  assert.equal((await of("PHONE_CLIENT_ID", "two")).user, "early");
  assert.notEqual((await of("WEB_CLIENT_ID", "three", "two")).user, "early");
  await assert.rejects(signIn({ iss: TENANT, aud: "WEB_CLIENT_ID", sub: "s" }), /no `oid` claim/);
});

test("Google: both spellings of the issuer are one user, and only the company's domain may sign in", async () => {
  const claims = { aud: "CLIENT_ID.apps.googleusercontent.com", sub: "10769150350006150715", hd: "example.org" };
  const first = await signIn({ ...claims, iss: "accounts.google.com", name: "Mira Oldfield" });
  const second = await signIn({ ...claims, iss: "https://accounts.google.com", name: "Mira Newton" });
  assert.deepEqual([second.id, second.display_name], [first.id, "Mira Newton"]);
  await assert.rejects(signIn({ ...claims, iss: "accounts.google.com", hd: undefined }), { status: 403 });
});

test("Supabase: names are inside user_metadata, and an anonymous user is a guest until they register", async () => {
  const claims = { iss: "https://PROJECT.supabase.co/auth/v1", aud: "authenticated", sub: "0b9e" };
  const di = await signIn({ ...claims, sub: "d", user_metadata: { user_name: "di", full_name: "Di Prima" } });
  assert.deepEqual([di.user, di.display_name], ["di", "Di Prima"]);
  assert.equal((await signIn({ ...claims, is_anonymous: true })).guest, true);
  assert.equal((await signIn({ ...claims, is_anonymous: false })).guest, undefined);
});

test("Keycloak: the client is in azp, and a realm's role makes admins", async () => {
  const claims = { iss: "https://login.example.org/realms/REALM", aud: "account", azp: "CLIENT_ID", sub: "f:1:2" };
  assert.equal((await signIn({ ...claims, realm_access: { roles: ["chat-admin"] } })).role, "admin");
  assert.equal((await signIn({ ...claims, sub: 17 })).user, "17");
  await assert.rejects(signIn({ ...claims, sub: 1.5 }), /must be a string, but is 1\.5/);
});

test("Auth0: claims are named by URLs, and an issuer without its slash is shown in the error", async () => {
  const claims = {
    iss: "https://TENANT.REGION.auth0.com/",
    aud: ["https://chat.example.org", "userinfo"],
    sub: "auth0|65a1",
  };
  assert.equal((await signIn({ ...claims, "https://example.org/name": "Bo" })).display_name, "Bo");
  await assert.rejects(
    signIn({ ...claims, iss: "https://TENANT.REGION.auth0.com" }),
    /"https:\/\/TENANT\.REGION\.auth0\.com"/,
  );
});
