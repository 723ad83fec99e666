import assert from "node:assert/strict";
import { after, beforeEach } from "node:test";
import { checkAccessibility, openPage, startBrowser } from "./browser.js";
import { Chat, startCluster } from "./client.js";
import { startPageProxy } from "./page-proxy.js";

export const PHONE = { viewport: { width: 360, height: 640 }, hasTouch: true, isMobile: true, locale: "zh-CN" };

/** A node gives this answer when the session is five minutes old. */
export const STALE = {
  status: 403,
  json: { code: "forbidden", cause: "confirmation", detail: "", retryable: false, status: 403 },
};

const password = "correct horse";

/** Starts nodes and a browser for the tests of one file, unless they are all skipped. */
export function useFixture({ nodes = 1, settings = [], files = {}, browserArgs = [] } = {}) {
  let browser;
  let proxy;
  const fixture = {
    /** Creates a user who uses the client directly, without a page. */
    async newUser(t, user) {
      const chat = new Chat({ nodes: fixture.cluster.urls });
      t.after(() => chat.close());
      await chat.signUp({ user, password });
      return chat;
    },

    /** Opens a page through node 1's proxy, or at `origin` if given. */
    async visit(t, hash, { origin = proxy.url, ...options } = {}) {
      const page = await openPage(browser, `${origin}/${hash}`, options);
      t.after(async () => {
        await page.context().close();
        assert.deepEqual(page.problems, []);
      });
      return page;
    },

    /** Opens a page like `visit`, and signs the user in with a new session. */
    async open(t, chat, hash, options) {
      const page = await fixture.visit(t, hash, options);
      await signIn(page, chat.quorate.session.user);
      return page;
    },
  };
  async function start() {
    proxy = fixture.proxy = await startPageProxy();
    fixture.cluster = await startCluster({ nodes, files, settings: [...settings, "--cors-origin", proxy.url] });
    proxy.at(fixture.cluster.urls[0], fixture.cluster.urls);
    browser = await startBrowser(browserArgs);
  }
  let started;
  beforeEach(() => (started ??= start()));
  after(async () => {
    await browser?.close();
    await proxy?.close();
    await fixture.cluster?.stop();
  });
  return fixture;
}

export async function signIn(page, user) {
  await page.getByLabel(/User name|用户名/).fill(user);
  await page.getByLabel(/Password|密码/).fill(password);
  await page.keyboard.press("Enter");
  await page.locator(".app").waitFor();
}

/**
 * Checks accessibility in light and dark mode, and that nothing is wider than the window. Saves screenshots if
 * SCREENSHOTS names a folder.
 */
export async function checkAppearance(page, name) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    if (process.env.SCREENSHOTS) {
      await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}-${colorScheme}.png` });
    }
    await checkAccessibility(page);
  }
  const tooWide = await page
    .locator("html, main, .qr-scroll-area, dialog")
    .evaluateAll((all) => all.filter((one) => one.scrollWidth > one.clientWidth).map((one) => one.className));
  assert.deepEqual(tooWide, []);
}

/** Delays requests to this URL until the returned function is called. */
export async function hold(page, url) {
  let release;
  const released = new Promise((done) => (release = done));
  await page.route(url, (route) => released.then(() => route.continue()));
  return release;
}

/** Reloads the page so that it seems to have a copy. It then loads each part only when that is needed. */
export async function loadNothingAhead(page) {
  await page.addInitScript(() => Object.defineProperty(window.navigator.serviceWorker, "controller", { value: {} }));
  await page.reload();
}
