// Uses the page for the checks `setup` and `restore`, which own the machines. Reads one action from each line of standard
// input, and answers with a line when it is done. Certificates are verified against the user's NSS database.
//
//   node remote-control.js DOMAIN...

import assert from "node:assert/strict";
import { createInterface } from "node:readline";
import { eventually } from "../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "./browser.js";

/** Longer than Linux tries to connect to a silent address. */
const WAIT_MS_MAX = 400_000;
/** A page that has made no request for this long has finished what its last action began, such as a read receipt. */
const IDLE_MS = 5000;

const domains = process.argv.slice(2);
const browser = await startBrowser([`--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE ${domains.join(", EXCLUDE ")}`]);
let page, devTools, firstRoomUrl;
/** The frames that the WebSockets of a reopened page have received, and the response that created the last room. */
let frames, created;
const composer = () => page.locator(".qr-composer textarea");

const actions = {
  async setUp(link) {
    page = await openPage(browser, link, { serviceWorkers: "allow" });
    await page.fill("[name=user]", "ada");
    await page.fill("[name=password]", "a pot of green tea");
    await page.keyboard.press("Enter");
    await page.getByRole("region", { name: "Add a second factor" }).getByRole("button", { name: "Later" }).click();
    await page.locator(".app").waitFor();
  },
  /** Signs in with the company's login of outside-services.js, in a browser without cookies. */
  async signIn(user) {
    await page?.context().close();
    page = await openPage(browser, `https://${domains[0]}/`);
    await page.getByRole("button", { name: "Sign in with Example Corp" }).click();
    await page.fill("[name=login]", user);
    await page.fill("[name=password]", "any");
    await page.keyboard.press("Enter");
    await page.getByRole("button", { name: "Continue" }).click();
    await page.locator(".app").waitFor();
  },
  async openRoom(name) {
    await page.goto(`https://${domains[0]}/#/room/${name}`);
    await composer().waitFor();
  },
  async createRoom(name) {
    await page.getByRole("button", { name: "New room" }).click();
    await page.getByLabel("Name", { exact: true }).fill(name);
    const isCreated = (response) => response.ok() && response.request().postData()?.includes(name);
    [created] = await Promise.all([
      page.waitForResponse(isCreated, { timeout: WAIT_MS_MAX }),
      page.getByRole("button", { name: "Create", exact: true }).click(),
    ]);
    await page.waitForURL((url) => url.href.includes(name), { timeout: WAIT_MS_MAX });
    await composer().waitFor();
    firstRoomUrl ??= page.url();
  },
  /** Opens the first room in a new page. Keeps the session, and drops the connections and caches. */
  async reopen() {
    const storageState = await page.context().storageState();
    await page.context().close();
    page = await openPage(browser, "about:blank", { serviceWorkers: "allow", storageState });
    devTools = await page.context().newCDPSession(page);
    await devTools.send("Network.enable");
    frames = [];
    devTools.on("Network.webSocketFrameReceived", ({ response }) => frames.push(response.payloadData));
    // Only requests on the spare connection carry this cookie.
    await page.context().addCookies([{ name: "spare", value: "yes", url: new URL(firstRoomUrl).origin }]);
    await page.goto(firstRoomUrl, { timeout: WAIT_MS_MAX });
    await page.locator("[data-seq]").last().waitFor({ timeout: WAIT_MS_MAX });
  },
  /** Waits until the browser has its copy of the page. Before that, a dialog needs a script from the node. */
  cached: () =>
    eventually(() => page.evaluate(() => window.navigator.serviceWorker.controller !== null), "the page is cached"),
  /** Waits until a reopened page is idle, and its feed has just received a bookmark. */
  async idle() {
    let requestedAt = Date.now();
    page.on("request", () => (requestedAt = Date.now()));
    let isIdle = false;
    devTools.on("Network.dataReceived", () => (isIdle ||= Date.now() - requestedAt > IDLE_MS));
    await eventually(() => isIdle, "the page is idle", WAIT_MS_MAX);
  },
  async send(text) {
    await composer().fill(text);
    await composer().press("Enter");
    await actions.see(text);
  },
  /** Only a message that the cluster has stored has a seq. */
  see: (text) => page.locator("[data-seq]", { hasText: text }).waitFor({ timeout: WAIT_MS_MAX }),
  sentOverSocket: () =>
    eventually(() => frames.some((frame) => JSON.parse(frame).type === "sent"), "a WebSocket has sent"),
  sawOverSocket: (text) =>
    eventually(() => frames.some((frame) => frame.includes(text)), `a WebSocket has got: ${text}`),
  async createdOverSpare() {
    assert.equal(await created.request().headerValue("cookie"), "spare=yes");
  },
};

const lines = createInterface({ input: process.stdin });
process.on("SIGTERM", () => lines.close());
try {
  for await (const line of lines) {
    const [action, ...words] = line.split(" ");
    await actions[action](words.join(" "));
    assert.deepEqual(page.problems, []);
    console.log("done");
  }
} finally {
  await browser.close();
  process.stdin.destroy();
}
