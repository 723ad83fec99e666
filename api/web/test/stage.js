import assert from "node:assert/strict";
import { after, before } from "node:test";
import { checkAccess, openPage, startBrowser } from "./browser.js";
import { Chat, startCluster } from "./client.js";
import { startFront } from "./front.js";

export const PHONE = { viewport: { width: 360, height: 640 }, hasTouch: true, isMobile: true, locale: "zh-CN" };

const password = "correct horse";

/** Starts nodes and a browser for the tests of one file. */
export function useStage({ nodes = 1, settings = [] } = {}) {
  let browser;
  let front;
  const stage = {
    /** Creates a user who uses the client directly, without a page. */
    async person(t, user) {
      const chat = new Chat({ nodes: stage.cluster.urls });
      t.after(() => chat.close());
      await chat.signUp({ user, password });
      return chat;
    },

    /** Opens a page through node 1's proxy, or at `origin` if given, and signs the user in with a new session. */
    async open(t, chat, hash, { origin = front.url, ...options } = {}) {
      const page = await openPage(browser, `${origin}/${hash}`, options);
      t.after(async () => {
        await page.context().close();
        assert.deepEqual(page.problems, []);
      });
      await signIn(page, chat.quorate.session.user);
      return page;
    },
  };
  before(async () => {
    front = await startFront();
    stage.cluster = await startCluster({ nodes, settings: [...settings, "--cors-origin", front.url] });
    front.at(stage.cluster.urls[0], stage.cluster.urls);
    browser = await startBrowser();
  });
  after(async () => {
    await browser?.close();
    await front?.close();
    await stage.cluster?.stop();
  });
  return stage;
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
export async function checkLooks(page, name) {
  for (const colorScheme of ["dark", "light"]) {
    await page.emulateMedia({ colorScheme });
    if (process.env.SCREENSHOTS) {
      await page.screenshot({ path: `${process.env.SCREENSHOTS}/${name}-${colorScheme}.png` });
    }
    await checkAccess(page);
  }
  const tooWide = await page
    .locator("html, main, .scrolls, dialog")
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
