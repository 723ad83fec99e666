// Takes the picture in docs/MATRIX.md: one room of the running demo, in Element and in the page that the nodes serve.

import { fileURLToPath } from "node:url";
import { openPage, startBrowser } from "../../web/test/browser.js";
import { Element, press, serveElement } from "./element.js";

const NODE = `http://127.0.0.1:${Number(process.env.DEMO_CLIENT_PORT ?? 7300) + 1}`;
const PICTURE = fileURLToPath(new URL("../../../docs/pictures/element.png", import.meta.url));
const viewport = { width: 620, height: 420 };
const GAP = 12;

const [site, browser] = await Promise.all([serveElement(NODE), startBrowser()]);
try {
  const ben = await Element.open(browser, site.url);
  await ben.signIn("ben", "tea for ben");
  // Close the announcement of a feature.
  await press(ben.page, "OK");
  await ben.openRoom("night-shift");
  const ada = await openPage(browser, `${NODE}/`);
  await ada.getByLabel("User name").fill("ada");
  await ada.getByLabel("Password").fill("tea for ada");
  await press(ada, "Sign in");
  await press(ada, "Not now");
  await ada.getByRole("link", { name: /night-shift/ }).click();

  await ben.say("I am writing from Element.");
  await ada.locator("main").getByText("I am writing from Element.").waitFor();
  await ada.locator("main .qr-composer textarea").fill("And I from Quorate's own page.");
  await ada.keyboard.press("Enter");
  await ben.message("And I from Quorate's own page.").waitFor();
  await ben.room.getByText("is typing").waitFor({ state: "detached" });

  const images = [];
  for (const page of [ben.page, ada]) {
    await page.setViewportSize(viewport);
    await page.mouse.move(0, 0);
    const data = (await page.screenshot({ animations: "disabled" })).toString("base64");
    images.push(`<img style="outline: 1px solid silver" src="data:image/png;base64,${data}">`);
  }
  const both = await browser.newPage({
    viewport: { width: 2 * viewport.width + GAP + 2, height: viewport.height + 2 },
  });
  await both.setContent(`<body style="margin: 1px; display: flex; gap: ${GAP}px">${images.join("")}`);
  await both.screenshot({ path: PICTURE });
} finally {
  await browser.close();
  site.close();
}
