import assert from "node:assert/strict";
import { accessSync, constants } from "node:fs";
import { readFile } from "node:fs/promises";
import { delimiter, join } from "node:path";

/** A generous limit, exceeded only if something is broken. */
const WAIT_MS_MAX = 30_000;

/** Chromium obeys only the last `--disable-features`, so this list includes what the tests need of Playwright's. */
const DISABLED_FEATURES = [
  // Each window would load two pages for its address bar, which takes a second of CPU time.
  ...["WebUIOmniboxPopup", "WebUIOmniboxAimPopup"],
  // Each test has a new context, so it cannot use a process that was started ahead.
  "SpareRendererForSitePerProcess",
  // These make requests of their own.
  ...["AimEnabled", "LensOverlay", "MediaRouter", "NetworkTimeServiceQuerying", "OptimizationHints"],
  ...["HttpsFirstBalancedModeAutoEnable", "HttpsUpgrades", "PreconnectToSearch"],
  // These disturb Playwright's control of pages and requests.
  ...["AvoidCorsURLLoaderRestartOnRedirect", "AvoidUnnecessaryBeforeUnloadCheckSync", "DestroyProfileOnBrowserClose"],
  ...["PaintHolding", "ThirdPartyStoragePartitioning"],
];

/** Returns the path of Chromium: the CHROMIUM variable, or else the first match in PATH. */
function program() {
  const names = (process.env.PATH ?? "")
    .split(delimiter)
    .flatMap((folder) => ["chromium", "chromium-browser", "google-chrome"].map((name) => join(folder, name)));
  const found = [process.env.CHROMIUM, ...names].find((name) => {
    try {
      accessSync(name ?? "", constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
  if (!found) {
    throw new Error("Chromium was not found: install it, or set CHROMIUM to its path");
  }
  return found;
}

/** Starts Chromium. `args` are further arguments for its command line. */
export async function startBrowser(args = []) {
  // Loading Playwright takes a second, which a file need not spend if its tests are all skipped.
  const { chromium } = await import("playwright-core");
  return chromium.launch({
    executablePath: program(),
    // Chromium's sandbox does not start as root.
    chromiumSandbox: process.getuid?.() !== 0,
    // Block all network traffic except to loopback.
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--no-proxy-server",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost",
      `--disable-features=${DISABLED_FEATURES.join()}`,
      // Use a fake microphone that beeps.
      "--use-fake-device-for-media-stream",
      // Let calls connect over loopback.
      "--allow-loopback-in-peer-connection",
      ...args,
    ],
  });
}

/**
 * Opens a page in a fresh browser context. `page.problems` collects uncaught errors and policy violations. Service
 * workers need `serviceWorkers: "allow"`, because `page.route` does not see the requests that they answer.
 */
export async function openPage(browser, url, options = {}) {
  const defaults = { locale: "en-GB", viewport: { width: 1200, height: 800 }, serviceWorkers: "block" };
  const context = await browser.newContext({ ...defaults, ...options });
  context.setDefaultTimeout(WAIT_MS_MAX);
  return openTab(context, url, []);
}

/** Opens a page in a context that may have others. Its errors are added to `problems`. */
export async function openTab(context, url, problems) {
  const page = await context.newPage();
  page.problems = problems;
  page.on("pageerror", (error) => page.problems.push(String(error)));
  page.on("console", (message) => {
    // Ignore other console errors, because lost connections are expected during a failover.
    if (/Content Security Policy|Refused to/.test(message.text())) {
      page.problems.push(message.text());
    }
  });
  await page.goto(url);
  return page;
}

/** Checks accessibility with axe, for example labels for screen readers and contrast. */
export async function checkAccessibility(page) {
  if (await page.evaluate(() => !window.axe)) {
    await page.evaluate(await readFile(new URL("../node_modules/axe-core/axe.min.js", import.meta.url), "utf8"));
  }
  // All rules run. Describing the elements that pass them, and copying that out of the page, would be slow.
  const found = await page.evaluate(async () => {
    const { violations } = await window.axe.run({ resultTypes: ["violations"] });
    return violations.map(({ help, nodes }) => [help, ...nodes.map(({ html }) => html)]);
  });
  assert.deepEqual(found, []);
}
