// A person opens an assistant's link in Chromium, signs in, and allows it to write in all rooms.
// Prints the URL that leads back to the assistant.
//
//   node person.js LINK USER PASSWORD

import assert from "node:assert/strict";
import { openPage, startBrowser } from "../../web/test/browser.js";

const [link, user, password] = process.argv.slice(2);
const back = new URL(link).searchParams.get("redirect_uri");
const isBack = (url) => url.href.startsWith(back);
const browser = await startBrowser();
const page = await openPage(browser, link);
try {
  await page.route(isBack, (route) => route.fulfill({ body: "the assistant" }));
  await page.getByLabel("User name").fill(user);
  await page.getByLabel("Password").fill(password);
  await page.keyboard.press("Enter");
  await page.locator("input[name=access][value=write]").check();
  await page.locator("input[name=scope][value=all]").check();
  await page.getByRole("button", { name: "Allow" }).click();
  await page.waitForURL(isBack);
  assert.deepEqual(page.problems, []);
  console.log(page.url());
} catch (error) {
  console.error(page.url(), await page.innerText("body"));
  throw error;
} finally {
  await browser.close();
}
