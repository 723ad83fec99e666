// The page on a node that has a public URL, and an address for its metrics.

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { useFixture } from "../fixture.js";

const PUBLIC_URL = "https://chat.example.test";

describe("further addresses", () => {
  const fixture = useFixture({ settings: ["--public-url", PUBLIC_URL, "--metrics-addr", "127.0.0.1:0"] });

  test("an admin is offered the public URL for mails, and sees the node's metrics", async (t) => {
    const ada = await fixture.newUser(t, "ada");
    await fixture.cluster.root.patch("/v1/users/{user}", { path: { user: "ada" }, body: { role: "admin" } });
    const page = await fixture.open(t, ada, "#/admin/mail");
    assert.equal(await page.getByLabel("Address of this page").inputValue(), PUBLIC_URL);

    await page.evaluate(() => (window.location.hash = "#/cluster"));
    await page.locator(".node dl > div", { hasText: /Memory\d/ }).waitFor();
  });
});
