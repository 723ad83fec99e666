// Calls through coturn, with the configuration that is shipped.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { LONG } from "../../sdk/typescript/test/until.js";
import { SECRET, SHIPPED, TCP, allocate, startCoturn } from "./calls/coturn.js";
import { freePort } from "./client.js";
import { button, startFixture } from "./calls/fixture.js";
import { mediaFlows, statsOf } from "./calls/probe.js";

const port = await freePort();
let fixture;
before(async () => {
  const settings = ["--turn-url", `turn:127.0.0.1:${port}`, "--turn-secret-file", "turn-secret", "--turn-only"];
  fixture = await startFixture({ nodes: 1, settings, files: { "turn-secret": SECRET } });
});
after(() => fixture?.stop());

test("the shipped configuration takes a participant's credentials, and relays to no special address", async (t) => {
  const ann = await fixture.newUser(t, "ann");
  const { name: room } = await ann.create({ room: "alone", kind: "group" });
  await ann.quorate.post("/v1/rooms/{room}/calls", { path: { room }, body: { peer: "test" } });
  const [server] = (await ann.quorate.get("/v1/calls/ice", { query: { room } })).ice_servers;
  const codesOf = async (addresses) => {
    const relays = await Promise.all([4, 6].map((family) => allocate(t, port, server, { family })));
    const codes = {};
    for (const address of addresses) {
      codes[address] = await relays[address.includes(":") ? 1 : 0].permit(address);
    }
    return codes;
  };
  const allAre = (code, addresses) => Object.fromEntries(addresses.map((address) => [address, code]));
  const documentation = ["203.0.113.200", "2001:db8:ff::fe"];
  const special = [
    ...["0.0.0.0", "10.200.0.0", "100.100.7.7", "127.0.0.2", "169.254.7.7", "172.31.7.7", "192.168.7.7", "192.0.0.77"],
    ...["198.19.7.7", "239.7.7.7", "255.255.255.255", "::", "::1", "fd7a::7", "fe80::7", "fec0::7", "ff05::7"],
    // 10.200.0.0 and 127.0.0.2 within IPv6 addresses.
    ...["::ac8:0", "::ffff:ac8:0", "::ffff:7f00:2", "::ffff:0:ac8:0", "64:ff9b::ac8:0", "2002:ac8::", "2001:0:ac8::"],
    ...documentation,
  ];

  const kill = await startCoturn(t, port, SHIPPED);
  assert.deepEqual(await codesOf(special), allAre(403, special));
  assert.equal((await allocate(t, port, server, { transport: TCP })).code, 442);
  assert.equal((await allocate(t, port, { ...server, credential: "wrong" })).code, 401);
  await kill();

  // The other ranges must leave public addresses alone. Without their own lines, these two stand for such addresses.
  await startCoturn(t, port, SHIPPED.replace(/^denied-peer-ip=(203\.0\.113|2001:db8).*/gm, ""));
  assert.deepEqual(await codesOf(documentation), allAre(0, documentation));
});

const startRelay = (t) => startCoturn(t, port, SHIPPED, ["--allow-loopback-peers", "--allowed-peer-ip=127.0.0.1"]);

/** Starts a video call between two new users, and returns their pages. */
async function call(t, caller, callee) {
  const chats = [await fixture.newUser(t, caller), await fixture.newUser(t, callee)];
  const room = await chats[0].direct(callee);
  const pages = [await fixture.open(t, chats[0], room), await fixture.open(t, chats[1], room)];
  await button(pages[0], "Start a video call").click();
  await button(pages[1], "Accept").click();
  return pages;
}

test("a call goes through the relay", LONG, async (t) => {
  await startRelay(t);
  const pages = await call(t, "dee", "eve");
  await mediaFlows(pages, { video: true });
  assert.deepEqual((await statsOf(pages[0]))[0].route, ["relay", "relay"]);
});

// This test waits for the time-outs of ICE.
test("a call says that the relay is down, connects when it is up, and survives its restart", LONG, async (t) => {
  const pages = await call(t, "bob", "cy");
  await pages[0].getByRole("alert").getByText("There is no connection to cy.").waitFor();

  const kill = await startRelay(t);
  await mediaFlows(pages, { video: true });
  assert.deepEqual((await statsOf(pages[0]))[0].route, ["relay", "relay"]);
  assert.equal(await pages[0].getByText("There is no connection").count(), 0);

  // The new coturn knows no allocation, so only an ICE restart helps. Both sides must use new credentials for it.
  const usernames = () =>
    Promise.all(
      pages.map((page) => page.evaluate(() => window.probe.connections[0].getConfiguration().iceServers[0].username)),
    );
  const old = await usernames();
  await kill();
  await startRelay(t);
  await pages[0].getByText("cy · Reconnecting").waitFor();
  await mediaFlows(pages, { video: true });
  (await usernames()).forEach((username, index) => assert.notEqual(username, old[index]));
});
