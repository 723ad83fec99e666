// A person opens an app's link in Chromium, signs in and agrees. Prints the URL that leads back to the app.
//
//   node person.js LINK [REDIRECT_URI [USER PASSWORD CODE]]     without a user, through the company's login

import assert from "node:assert/strict";
import { eventually } from "../../../sdk/typescript/test/until.js";
import { openPage, startBrowser } from "../../../web/test/browser.js";

const [link, redirectUri, user, password, code] = process.argv.slice(2);
const browser = await startBrowser();
const page = await openPage(browser, link, { ignoreHTTPSErrors: true });
try {
  if (user) {
    await page.getByLabel("User name").fill(user);
    await page.getByLabel("Password").fill(password);
    await page.keyboard.press("Enter");
    await page.locator("input[name=code]").fill(code);
    await page.keyboard.press("Enter");
  } else {
    await page.getByRole("button", { name: "Example Corp" }).click();
  }
  if (redirectUri) {
    console.log(await consent());
  } else {
    await page.getByRole("button", { name: "Allow" }).click();
    await page.getByRole("heading", { name: "Done" }).waitFor();
  }
  assert.deepEqual(page.problems, []);
} catch (error) {
  console.error(page.url(), await page.innerText("body"));
  throw error;
} finally {
  await browser.close();
}

async function consent() {
  const { host, protocol } = new URL(redirectUri);
  const receiver = await page.getByText("Access goes to:").textContent();
  assert.ok(receiver.includes(host || protocol), receiver);

  // Playwright does not report a navigation to an app's own scheme.
  let callback;
  const devtools = await page.context().newCDPSession(page);
  devtools.on("Page.frameRequestedNavigation", ({ url }) => (callback = url));
  await devtools.send("Page.enable");
  await page.route(`${redirectUri}*`, (route) => route.fulfill({ body: "the app" }));
  await page.getByRole("button", { name: "Allow" }).click({ noWaitAfter: true });
  await eventually(() => callback?.startsWith(redirectUri), "the way back to the app");
  return callback;
}
