// Draws docs/pictures/call.png, after `npm run build`: QUORATE_BIN=… node test/calls/picture.js

import { test } from "node:test";
import { button, startFixture } from "./fixture.js";

test("the picture of a call", async (t) => {
  const fixture = await startFixture({ nodes: 1 });
  try {
    const ada = await fixture.newUser(t, "ada", "Ada Lovelace");
    const bo = await fixture.newUser(t, "bo", "Bo Zhang");
    const mei = await fixture.newUser(t, "mei", "林小梅");
    const room = await ada.create({ room: "launch", kind: "group", title: "Launch", members: ["bo", "mei"] });
    await ada.direct("bo");
    await (await bo.open("launch")).send("The release notes are ready. Shall we go through them?");
    const pages = [];
    for (const chat of [ada, bo, mei]) {
      pages.push(
        await fixture.open(t, chat, room, {
          probe: { size: { width: 480, height: 270, frameRate: 2 } },
          viewport: { width: 1200, height: 760 },
        }),
      );
    }
    await button(pages[0], "Start a video call").click();
    await button(pages[1], "Accept").click();
    await button(pages[2], "Accept without camera").click();
    await pages[0].locator(".qr-call-tile.is-connected").nth(2).waitFor();
    await button(pages[2], "Mute the microphone").click();
    await (await mei.open("launch")).send("I am on the train, so I will only listen.");
    await pages[0].locator(".is-sent", { hasText: "on the train" }).waitFor();
    await pages[0].getByRole("img", { name: "Microphone muted" }).waitFor();
    await pages[0].waitForFunction(
      () => [...document.querySelectorAll("video")].filter((one) => one.videoWidth).length === 2,
    );
    await pages[0].screenshot({ path: new URL("../../../../docs/pictures/call.png", import.meta.url).pathname });
  } finally {
    t.after(() => fixture.stop());
  }
});
