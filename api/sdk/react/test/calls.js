// The test of calls with real React. It shares the app of components.test.js, which is slow to install.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { captures, hasHungUp, installProbe, mediaFlows } from "../../../web/test/calls/probe.js";
import { checkAppearance } from "../../../web/test/fixture.js";
import { LONG } from "../../typescript/test/until.js";
import { REPO } from "./readme.js";

export function testCalls(app) {
  test("the guide's example calls in strict mode, and hangs up when it is unmounted", LONG, async (t) => {
    const example = readFileSync(new URL("app/calls.tsx", import.meta.url), "utf8");
    assert.ok(readFileSync(`${REPO}docs/guides/calls.md`, "utf8").includes(example));
    const [caller] = [await app.newUser(t, "caller"), await app.newUser(t, "callee")];
    await caller.create({ room: "team", kind: "group", members: ["callee"] });
    const pages = [];
    for (const user of ["caller", "callee"]) {
      const page = await app.open(t, "calls-toggle", user, { permissions: ["microphone", "camera"] });
      await page.getByRole("textbox").waitFor();
      await page.evaluate(installProbe);
      pages.push(page);
    }
    await pages[0].getByRole("button", { name: "Start a video call" }).click();
    await pages[1].getByRole("button", { name: "Accept", exact: true }).click();
    await mediaFlows(pages, { video: true });
    await captures(pages[1], ["audio", "video"]);
    await checkAppearance(pages[1], "call-react");
    await pages[1].getByRole("button", { name: "Unmount" }).click();
    await hasHungUp(pages[1]);
    await pages[0].getByText("Waiting for others").waitFor();
  });
}
