// Sets up the shop, starts two copies of each program, and restarts them when they exit.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Bus } from "./client.mjs";

const nodes = [7501, 7502, 7503].map((port) => `http://127.0.0.1:${port}`);
const bus = new Bus({ nodes, token: readFileSync("nodes/root-token", "utf8") });
const { quorate } = bus;

await quorate.patch("/v1/policy", { body: { preset: "community" } });
await quorate.post("/v1/users", { body: { user: "ada", password: "tea for ada" } });
const tokens = {};
for (const user of ["orders", "bot"]) {
  await quorate.post("/v1/users", { body: { user } });
  await quorate.patch("/v1/users/{user}", { path: { user }, body: { role: "service" } });
  tokens[user] = (await quorate.post("/v1/users/{user}/sessions", { path: { user }, body: {} })).token;
}
await quorate.post("/v1/rooms", { body: { room: "shop", kind: "public", members: ["ada", "orders", "bot"] } });
for (const tea of ["longjing", "assam", "sencha"]) {
  await bus.records("stock").put(tea, 20);
}

for (const [program, token] of Object.entries(tokens)) {
  // If a copy dies, its unacknowledged messages go to the other copy after 3 s.
  await bus.group(program).set({ room: "shop", events: ["message"], visibility_ms: 3000 });
  void keepRunning(program, token);
  void keepRunning(program, token);
}
console.log(`The shop is open: ${nodes[0]}/ as ada, password "tea for ada"`);

async function keepRunning(program, token) {
  for (;;) {
    const env = { ...process.env, SHOP_NODES: nodes.join(","), SHOP_TOKEN: token };
    const child = spawn(process.execPath, [`${program}.mjs`], { env, stdio: "inherit" });
    console.log(`${program} runs as process ${child.pid}`);
    await once(child, "exit");
    await sleep(1000);
  }
}
