import assert from "node:assert/strict";

/**
 * Turns the page's own notifications on, and takes the focus from it. Returns a function that waits for the next
 * notifications, and checks them. The page shows them in order, so one that should not come fails the next check.
 */
export async function recordNotifications(page) {
  await page.addInitScript(() => {
    window.localStorage.setItem("quorate.notify", "yes");
    window.shown = [];
    window.Notification = function (title, { body }) {
      window.shown.push(`${title}: ${body}`);
    };
    window.Notification.permission = "granted";
    window.document.hasFocus = () => false;
  });
  await page.reload();
  await page.locator(".app").waitFor();
  return async (...expected) => {
    await page.waitForFunction((count) => window.shown.length >= count, expected.length);
    assert.deepEqual(await page.evaluate(() => window.shown.splice(0)), expected);
  };
}
