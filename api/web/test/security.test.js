// Tests passkeys with Chromium's virtual authenticator, and the rest of the security settings.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { totpCode } from "../../sdk/typescript/test/totp.js";
import { LONG, eventually } from "../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "./browser.js";
import { Chat, startCluster } from "./client.js";
import { PHONE, checkAppearance, signIn } from "./fixture.js";
import { startPageProxy } from "./page-proxy.js";

const password = "correct horse";
const PASSKEY = { protocol: "ctap2", hasResidentKey: true, hasUserVerification: true, isUserVerified: true };
/** An old security key, which neither stores a user nor asks for a PIN. */
const U2F = { protocol: "u2f" };

let browser, cluster, proxy, foreign;
const named = (url) => url.replace("127.0.0.1", "localhost");

before(async () => {
  [proxy, foreign] = [await startPageProxy(), await startPageProxy()];
  cluster = await startCluster({ settings: ["--public-url", named(proxy.url)] });
  proxy.at(cluster.urls[0], cluster.urls);
  foreign.at(cluster.urls[0], []);
  browser = await startBrowser();
});

after(async () => {
  await browser?.close();
  await Promise.all([proxy?.close(), foreign?.close()]);
  await cluster?.stop();
});

/** Creates a user, and opens the security settings in a browser that has a virtual authenticator. */
async function openSettings(t, user, options) {
  await cluster.root.post("/v1/users", { body: { user, password } });
  const page = await openPage(browser, named(proxy.url), options);
  t.after(async () => {
    await page.context().close();
    assert.deepEqual(page.problems, []);
  });
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("WebAuthn.enable");
  let authenticatorId;
  /** Replaces the authenticator, so that the keys of the earlier one are lost. */
  page.plugIn = async (kind) => {
    if (authenticatorId) {
      await devtools.send("WebAuthn.removeVirtualAuthenticator", { authenticatorId });
    }
    const options = { transport: "usb", ...kind };
    ({ authenticatorId } = await devtools.send("WebAuthn.addVirtualAuthenticator", { options }));
  };
  await signIn(page, user);
  await showSecurity(page);
  return page;
}

const click = (page, name) => page.getByRole("button", { name, exact: typeof name === "string" }).click();

async function showSecurity(page) {
  await click(page, /Settings|设置/);
  await click(page, /Sign-in and security|登录与安全/);
}

async function addPasskey(page, name) {
  await page.getByLabel("Name of the new passkey").fill(name);
  await page.keyboard.press("Enter");
}

async function takeCodes(page) {
  const codes = (await page.locator("pre.secret").textContent()).split("\n");
  await click(page, /Done|完成/);
  return codes;
}

async function typePassword(page, user) {
  await page.getByLabel("User name").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
  await page.getByText("This account has a second factor").waitFor();
}

async function typeCode(page, code) {
  await page.locator("input[name=code]").fill(code);
  await page.keyboard.press("Enter");
}

/** Lets the page's authenticator answer a fresh challenge, without sending the answer. */
async function answer(page, change = {}, body = {}) {
  const { public_key } = await (await post(cluster.urls[1], "begin", body)).json();
  return page.evaluate(
    async (json) => {
      const publicKey = window.PublicKeyCredential.parseRequestOptionsFromJSON(json);
      return (await window.navigator.credentials.get({ publicKey })).toJSON();
    },
    { ...public_key, ...change },
  );
}

function post(url, step, body) {
  const headers = { "content-type": "application/json" };
  return fetch(`${url}/v1/sessions/passkey/${step}`, { method: "POST", headers, body: JSON.stringify(body) });
}

async function refusedEverywhere(credential, reason) {
  for (const url of cluster.urls) {
    const response = await post(url, "finish", { credential });
    assert.equal(response.status, 401);
    assert.match((await response.json()).detail, reason);
  }
}

test("a user adds a passkey, signs in with it at another node, loses it, and recovers", async (t) => {
  const page = await openSettings(t, "ada");
  await page.plugIn(PASSKEY);
  await addPasskey(page, "laptop");
  await page.locator("pre.secret").waitFor();
  await checkAppearance(page, "recovery-codes");
  const codes = await takeCodes(page);
  assert.equal(codes.length, 10);
  await page.getByRole("button", { name: "Remove: laptop" }).waitFor();
  await checkAppearance(page, "security");

  await page.goto(named(cluster.urls[1]));
  await click(page, "Sign in with a passkey");
  await page.locator(".app").waitFor();

  await page.plugIn(PASSKEY);
  await page.goto(named(cluster.urls[2]));
  await click(page, "Sign in with a passkey");
  await page.getByText("The browser did not use a passkey").waitFor();
  await typePassword(page, "ada");
  await checkAppearance(page, "second-factor");
  await typeCode(page, codes[0]);
  await showSecurity(page);
  await click(page, "Remove: laptop");
  await page.getByText("Confirm that it is you").waitFor();
  await typeCode(page, codes[0]);
  await page.getByText("The code is wrong, or was used before").waitFor();
  await typeCode(page, codes[1]);
  await addPasskey(page, "phone");
  assert.notDeepEqual(await takeCodes(page), codes);
  const { passkeys } = await cluster.root.get("/v1/users/{user}/factors", { path: { user: "ada" } });
  assert.deepEqual(
    passkeys.map(({ name }) => name),
    ["phone"],
  );
});

test("an answer that is played again, changed, or made for another origin is refused at every node", async (t) => {
  const page = await openSettings(t, "ben");
  await page.plugIn(PASSKEY);
  await addPasskey(page, "laptop");
  await takeCodes(page);

  // The second answer has a higher counter, so only the used challenge speaks against it.
  const first = await answer(page);
  const { challenge } = JSON.parse(Buffer.from(first.response.clientDataJSON, "base64url"));
  assert.equal((await post(cluster.urls[0], "finish", { credential: first })).status, 201);
  await refusedEverywhere(first, /used before/);
  await refusedEverywhere(await answer(page, { challenge }), /challenge or sign-in was used before/);

  const fresh = await answer(page);
  await refusedEverywhere(
    { ...fresh, response: { ...fresh.response, signature: first.response.signature } },
    /ignature/,
  );
  await refusedEverywhere(await answer(page, { challenge: "bWFkZS11cC1jaGFsbGVuZ2U" }), /challenge is invalid/);

  // The browser allows this origin, because it has the same host.
  await page.goto(named(foreign.url));
  await refusedEverywhere(await answer(page), /another origin/);
  assert.equal((await post(cluster.urls[2], "finish", { credential: fresh })).status, 201);
});

test("a security key without a PIN is a second factor, and never signs in alone", LONG, async (t) => {
  const page = await openSettings(t, "cyd");
  await page.plugIn(U2F);
  await addPasskey(page, "key ring");
  await takeCodes(page);

  const { rawId } = await answer(page, {}, { user: "cyd", password });
  const alone = await answer(page, {
    userVerification: "discouraged",
    allowCredentials: [{ type: "public-key", id: rawId }],
  });
  const handle = Buffer.alloc(16);
  handle.writeUInt32BE((await cluster.root.get("/v1/users/{user}", { path: { user: "cyd" } })).id, 12);
  alone.response.userHandle = handle.toString("base64url");
  await refusedEverywhere(alone, /verification/i);

  await page.goto(named(cluster.urls[1]));
  await typePassword(page, "cyd");
  await click(page, "Use a passkey or security key");
  await showSecurity(page);
  await page.getByLabel("Name of the new key").fill("builds");
  await page.keyboard.press("Enter");
  await click(page, "Use a passkey or security key");
  assert.match(await page.locator("pre.secret").textContent(), /^qsk_/);
  await click(page, "Done");
  await page.getByRole("link", { name: "See and end" }).click();
  await click(page, "End: Key for a program · builds");
  await click(page, "End");
  await page.getByText("builds").first().waitFor({ state: "detached" });

  // At an IP address the browser has no passkeys, so the page names the right address.
  await page.goto(cluster.urls[1]);
  await typePassword(page, "cyd");
  await page.getByRole("link", { name: named(proxy.url) }).waitFor();
});

test("on a phone, a user adds an authenticator app, ends a session and changes the password", LONG, async (t) => {
  const page = await openSettings(t, "dee", PHONE);
  const other = new Chat({ nodes: cluster.urls });
  t.after(() => other.close());
  await other.signIn({ user: "dee", password, device: "<b>tablet</b>" });

  await click(page, "设置: 验证器应用");
  const secret = (await page.locator("a.secret").textContent()).replaceAll(" ", "");
  await checkAppearance(page, "authenticator-app");
  await typeCode(page, totpCode(secret));
  // A second Enter neither sends the code again nor dismisses the recovery codes.
  await page.keyboard.press("Enter");
  const codes = await takeCodes(page);
  assert.equal(codes.length, 10);
  await page.getByText("剩余 10 个").waitFor();
  await checkAppearance(page, "security-phone");
  await page.getByRole("link", { name: "查看并结束" }).click();
  await click(page, "结束: 会话 · <b>tablet</b>");
  await click(page, "结束");
  await eventually(() => other.status === "signed-out", "the other session has ended");
  await checkAppearance(page, "access-phone");

  await page.goBack();
  await showSecurity(page);
  await click(page, "修改密码");
  await page.getByLabel("旧密码").fill("a guess");
  await page.getByLabel("新密码").fill("battery staple");
  await page.keyboard.press("Enter");
  await page.getByText("密码错误。").waitFor();
  await page.getByLabel("旧密码").fill(password);
  await page.keyboard.press("Enter");
  await page.getByText("确认是你本人").waitFor();
  await typeCode(page, codes[0]);
  await page.getByText("剩余 9 个").waitFor();
  await other.signIn({ user: "dee", password: "battery staple", code: totpCode(secret, 1) });
});
