import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { LONG } from "../../sdk/typescript/test/until.js";
import { useFixture } from "./fixture.js";

describe("the policy", LONG, () => {
  const fixture = useFixture();

  test("a guest finds the person who helps them, and is told when a quota is used up", async (t) => {
    const { root } = fixture.cluster;
    const [agent, gil] = [await fixture.newUser(t, "agent"), await fixture.newUser(t, "gil")];
    await fixture.newUser(t, "clerk");
    await root.patch("/v1/policy", { body: { guests: { direct_rooms_per_day: 1 } } });
    await root.patch("/v1/users/{user}", { path: { user: "gil" }, body: { guest: true } });
    await agent.create({ room: "help", kind: "group", members: ["gil", "clerk"] });

    const page = await fixture.open(t, gil, "#/room/help");
    await page.getByRole("button", { name: "Settings" }).click();
    await page.getByRole("button", { name: "Sign out" }).waitFor();
    assert.equal(await page.locator("[aria-label='New room'], .avatar-picker, input[name=name]").count(), 0);
    await page.keyboard.press("Escape");
    const writeTo = async (user) => {
      await page.locator("#find").fill(user.slice(0, 3).toUpperCase());
      await page.getByRole("region", { name: "People" }).getByRole("button", { name: user }).click();
    };
    await writeTo("agent");
    await page.waitForURL(/room\/direct/);
    await writeTo("clerk");
    await page.getByText("You have reached your limit").waitFor();
    assert.equal((await root.get("/v1/rooms")).rooms.length, 2);
  });
});
