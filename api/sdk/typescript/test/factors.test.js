import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { Quorate } from "../dist/index.js";
import { ROOT_TOKEN, startCluster } from "./cluster.js";
import { totpCode } from "./totp.js";
import { LONG, eventually } from "./until.js";

const password = "correct horse";
let cluster;

before(async () => {
  cluster = await startCluster({ settings: ["--audit", "-", "--log-filter", "info,quorate=debug"] });
});

after(() => cluster?.stop());

/** All secrets that the tests have seen. The last test looks for them. */
const secrets = [password];

const at = (url, token) => new Quorate({ nodes: [url], token });

async function withApp(user) {
  const quorate = new Quorate({ nodes: cluster.urls });
  await quorate.signUp({ user, password });
  const { secret } = await quorate.security.beginTotp();
  const codes = await quorate.security.addTotp(secret, totpCode(secret));
  secrets.push(secret, ...codes, quorate.session.token);
  return { quorate, secret, codes };
}

/** Signs in without retries, and returns the status and the cause. */
async function attempt(url, body) {
  const headers = { "content-type": "application/json" };
  const response = await fetch(`${url}/v1/sessions`, { method: "POST", headers, body: JSON.stringify(body) });
  return `${response.status} ${(await response.json()).cause ?? ""}`.trim();
}

function cli(token, args, input) {
  const env = { QUORATE_ENDPOINTS: cluster.urls.join(","), ...(token && { QUORATE_TOKEN: token }) };
  return new Promise((done) => {
    const child = execFile(process.env.QUORATE_BIN, args, { env }, (error, stdout, stderr) =>
      done({ failed: error !== null, stdout: stdout.trim(), stderr }),
    );
    // Even an empty write fails if the command has already ended.
    child.stdin.end(input);
  });
}

test("a code that is sent to three nodes at once works once", async () => {
  const { secret, codes } = await withApp("ada");
  for (const code of [totpCode(secret, 1), codes[0].toUpperCase()]) {
    const statuses = await Promise.all(cluster.urls.map((url) => attempt(url, { user: "ada", password, code })));
    assert.deepEqual(statuses.sort(), ["201", "401", "401"]);
  }
});

test("guessing is limited for the whole cluster, and locks nobody else out", async () => {
  const [ben, cyd] = [await withApp("ben"), await withApp("cyd")];
  const valid = [-1, 0, 1, 2].map((steps) => totpCode(ben.secret, steps));
  const code = ["000000", "000001", "000002", "000003", "000004"].find((one) => !valid.includes(one));
  const guess = (n, body) => attempt(cluster.urls[n % 3], { user: "ben", password, code, ...body });

  // Guesses without the password are not counted.
  assert.equal(await guess(0, { password: "a guess" }), "401");
  const statuses = await Promise.all(Array.from({ length: 15 }, (_, n) => guess(n)));
  assert.deepEqual(statuses.sort(), [...Array(10).fill("401"), ...Array(5).fill("429 guesses")]);
  assert.equal(await guess(1, { code: totpCode(ben.secret, 1) }), "429 guesses");
  assert.equal(await guess(1, { user: "cyd", code: totpCode(cyd.secret, 1) }), "201");
  assert.equal(await guess(2, { code: ben.codes[0] }), "201");
});

test("a password reset keeps the second factor, and changes ask for it again", async () => {
  const { secret, codes } = await withApp("dee");
  const path = { user: "dee" };
  const { token } = await cluster.root.post("/v1/users/{user}/password-reset", { path });
  const dee = at(cluster.urls[1]);
  await dee.put("/v1/users/{user}/password", { path, body: { token, password } });
  await assert.rejects(dee.signIn({ user: "dee", password }), { cause: "second_factor" });
  await dee.signIn({ user: "dee", password, code: totpCode(secret, 1) });

  const addKey = () => dee.post("/v1/users/{user}/keys", { path, body: { name: "builds" } });
  await assert.rejects(addKey(), { cause: "confirmation" });
  await assert.rejects(dee.delete("/v1/me/totp"), { cause: "confirmation" });
  await assert.rejects(dee.security.confirm({ password }), { cause: "confirmation" });
  await assert.rejects(dee.security.confirm({ code: "made-up" }), { status: 403 });
  await dee.security.confirm({ code: codes[0] });
  secrets.push((await addKey()).token);
  assert.equal((await dee.security.factors()).recovery_codes, 9);
});

test("a key works at every node, shows its last use, and ends with its streams when it is revoked", async () => {
  await cluster.root.post("/v1/users", { body: { user: "bot" } });
  const { stdout: token } = await cli(ROOT_TOKEN, ["key", "create", "bot", "deploys"]);
  secrets.push(token);
  const listed = async () =>
    JSON.parse((await cli(ROOT_TOKEN, ["key", "list", "bot", "--output", "json"])).stdout).keys[0];
  const { key, ...rest } = await listed();
  assert.deepEqual(Object.keys(rest), ["name", "created_at"]);
  for (const url of cluster.urls) {
    assert.equal((await at(url, token).get("/v1/me")).user, "bot");
  }
  await eventually(async () => (await listed()).used_at !== undefined, "the use is recorded");

  const stream = await fetch(`${cluster.urls[2]}/v1/stream`, { headers: { authorization: `Bearer ${token}` } });
  assert.equal(stream.status, 200);
  assert.equal((await cli(ROOT_TOKEN, ["key", "revoke", "bot", String(key)])).failed, false);
  await stream.text();
  await assert.rejects(at(cluster.urls[0], token).get("/v1/me"), { status: 401 });
});

test("the command line adds an app, signs in with it, changes the password, and resets the factors", LONG, async () => {
  const { token } = await at(cluster.urls[0]).signUp({ user: "eve", password });
  const env = { QUORATE_ENDPOINTS: cluster.urls[0], QUORATE_TOKEN: token };
  const child = spawn(process.env.QUORATE_BIN, ["factor", "add-totp", "--output", "json"], { env });
  let [prompt, printed] = ["", ""];
  child.stdout.on("data", (data) => (printed += data));
  child.stderr.on("data", (data) => {
    prompt += data;
    if (prompt.endsWith("shows: ")) {
      child.stdin.end(`${totpCode(/secret=(\w+)/.exec(prompt)[1])}\r\n`);
    }
  });
  assert.deepEqual(await once(child, "close"), [0, null], prompt);
  const codes = JSON.parse(printed).recovery_codes;

  assert.match((await cli(undefined, ["login", "eve"], password)).stderr, /--code/);
  const { stdout: second } = await cli(undefined, ["login", "eve", "--code", codes[0]], password);
  assert.match((await cli(second, ["factor", "remove-totp"])).stderr, /quorate session confirm/);
  assert.equal((await cli(second, ["session", "confirm", "--code", codes[1]])).failed, false);
  assert.equal((await cli(second, ["factor", "recovery-codes"])).stdout.split("\n").length, 10);
  assert.equal((await cli(second, ["user", "change-password"], `\ufeff${password}\r\nnew one\r\n`)).failed, false);
  assert.match((await cli(second, ["factor", "show"])).stdout, /authenticator app +yes/);
  assert.equal((await cli(ROOT_TOKEN, ["factor", "reset", "eve"])).failed, false);
  assert.match((await cli(undefined, ["login", "eve"], "new one")).stdout, /^qst_/);
});

test("the audit has each change, and no log, audit or export has a secret", async () => {
  const actions = ["factor.add", "factor.remove", "session.confirm", "key.add", "key.revoke"];
  let text = "";
  await eventually(async () => {
    text = await cluster.logs();
    return actions.every((action) => text.includes(`"${action}"`));
  }, "the audit has all actions");
  const exported = (await cli(ROOT_TOKEN, ["user", "export", "dee", "--zip", `${cluster.directory}/dee.zip`])).failed;
  assert.equal(exported, false);
  const read = "import sys, zipfile; z = zipfile.ZipFile(sys.argv[1]); print(*map(z.read, z.namelist()))";
  const content = await new Promise((done) =>
    execFile("python3", ["-c", read, `${cluster.directory}/dee.zip`], (_, stdout) => done(stdout)),
  );
  assert.match(content, /"totp": ?true.*"builds"/);
  assert.deepEqual(
    secrets.filter((secret) => (text + content).includes(secret)),
    [],
  );
});
