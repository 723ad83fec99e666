// The order service. It applies each order exactly once, and serves the stock to other services over HTTP.

import { once } from "node:events";
import { createServer } from "node:http";
import { Bus, Deadline, operation } from "./client.mjs";

const bus = new Bus({ nodes: process.env.SHOP_NODES.split(","), token: process.env.SHOP_TOKEN });
const stock = bus.records("stock");
const orders = bus.records("orders");

async function takeOrder({ gone, data: { room, seq, sender, text = "" } }, deadline) {
  const [, digits, name] = /^order ([1-9]\d{0,5}) (\p{L}{1,40})$/iu.exec(text.trim()) ?? [];
  if (gone || !name) return;
  const [key, count, tea] = [String(seq), Number(digits), name.toLowerCase()];

  // An order may be delivered twice. If its record exists, it has already been applied.
  while (!(await orders.get(key, deadline.options))) {
    const shelf = await stock.get(tea, deadline.options);
    const isSold = shelf !== undefined && shelf.value >= count;
    const answer = isSold
      ? `Sold: ${count} ${tea}, ${shelf.value - count} left.`
      : `Sorry, we have ${shelf?.value ?? "no"} ${tea}.`;
    const transaction = {
      if: [orders.unchanged(key, undefined), stock.unchanged(tea, shelf)],
      then: [
        orders.toPut(key, { sender, tea, count, isSold }),
        ...(isSold ? [stock.toPut(tea, shelf.value - count)] : []),
        operation("post", "/v1/rooms/{room}/messages", { path: { room }, body: { text: answer, reply_to: seq } }),
      ],
    };
    // The transaction fails if the stock has changed or another copy was faster. In that case, try again.
    if ((await bus.txn(transaction, deadline.options)).succeeded) return;
  }
}

const server = createServer(async (request, response) => {
  const deadline = Deadline.from(request.headers["request-timeout-ms"], 5000);
  try {
    const shelves = {};
    for await (const { key, value } of stock.list(deadline.options)) shelves[key] = value;
    response.writeHead(200, { "content-type": "application/json" }).end(JSON.stringify(shelves));
  } catch {
    response.writeHead(503).end();
  }
});
await once(server.listen(0, "127.0.0.1"), "listening");

const onError = (error) => console.error(`orders ${process.pid}: ${error.message}`);
const address = `127.0.0.1:${server.address().port}`;
await bus.register("orders", String(process.pid), { address }, { ttlMs: 3000, onError });
await bus.group("orders").consume(takeOrder, { onError });
