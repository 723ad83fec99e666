// The bot. Any copy answers "menu" by asking an order service. The elected copy also refills empty shelves.

import { setTimeout as sleep } from "node:timers/promises";
import { Bus, CircuitBreaker, Deadline, operation } from "./client.mjs";

const bus = new Bus({ nodes: process.env.SHOP_NODES.split(","), token: process.env.SHOP_TOKEN });
const stock = bus.records("stock");
const path = { room: "shop" };
const onError = (error) => console.error(`bot ${process.pid}: ${error.message}`);

/** Asks an order service for the stock. Tries each instance, because a dead one stays listed until its ttl expires. */
async function askForStock() {
  const deadline = new Deadline(2000);
  for (const { address } of await bus.discover("orders", deadline.options)) {
    const { signal, headers } = deadline;
    const response = await fetch(`http://${address}/`, { signal, headers }).catch(() => undefined);
    if (response?.ok) return response.json();
  }
  throw new Error("no order service answers");
}

const breaker = new CircuitBreaker({ failuresMax: 3, openMs: 2000 });

async function answer({ data: { seq, text = "" } }) {
  if (text.trim().toLowerCase() !== "menu") return;
  const menu = await breaker.run(askForStock).then(
    (shelves) =>
      `We have ${Object.entries(shelves)
        .map(([tea, count]) => `${count} ${tea}`)
        .join(", ")}.`,
    () => "The order service is away. Your orders will wait for it.",
  );
  const body = { text: menu, reply_to: seq, client_id: `menu for ${seq}` };
  await bus.quorate.post("/v1/rooms/{room}/messages", { path, body }).catch((error) => {
    // 422 means that an earlier delivery was already answered with a different text.
    if (error.status !== 422) throw error;
  });
}

/** Refills empty shelves. `headers` makes the nodes refuse the write if this copy is no longer the leader. */
async function refill({ signal, headers }) {
  for await (const shelf of stock.list({ signal })) {
    if (shelf.value > 0) continue;
    const body = { text: `Delivered: 20 ${shelf.key}.` };
    const then = [stock.toPut(shelf.key, 20), operation("post", "/v1/rooms/{room}/messages", { path, body })];
    await bus.txn({ if: [stock.unchanged(shelf.key, shelf)], then }, { signal, headers });
  }
}

async function lead() {
  for (;;) {
    const leader = await bus.campaign("refill", { ttlMs: 3000 });
    console.log(`bot ${process.pid} refills the shelves`);
    while (leader.isHeld) {
      await refill(leader).catch(onError);
      await sleep(1000);
    }
    await leader.release().catch(onError);
  }
}

await Promise.all([bus.group("bot").consume(answer, { onError }), lead()]);
