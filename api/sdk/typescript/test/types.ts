// Compile-time tests of which calls the types accept and reject. This file is never run.

import { type Bus, type Message, type Quorate, type RoomInfo, type User, operation } from "../src/index.js";

export async function calls(quorate: Quorate): Promise<void> {
  const { users }: { users: User[] } = await quorate.get("/v1/users");
  const room: RoomInfo = await quorate.post("/v1/rooms", { body: { room: "tea", kind: "public" } });
  const path = { room: room.room };
  const { messages } = await quorate.get("/v1/rooms/{room}/messages", { path, query: { limit: users.length } });
  const last: Message | undefined = messages.at(-1);
  await quorate.delete("/v1/rooms/{room}", { path, headers: { "If-Match": '"7"' } });
  await quorate.put("/v1/rooms/{room}/members/{user}", { path: { ...path, user: "ada" } });
  await quorate.patch("/v1/rooms/{room}", { path, body: { title: null } });

  // @ts-expect-error There is no such path.
  await quorate.get("/v1/user");
  // @ts-expect-error There is no such method.
  await quorate.delete("/v1/rooms");
  // @ts-expect-error The path needs a room.
  await quorate.get("/v1/rooms/{room}");
  // @ts-expect-error The body is missing.
  await quorate.post("/v1/rooms");
  // @ts-expect-error The kind is missing.
  await quorate.post("/v1/rooms", { body: { room: "tea" } });
  // @ts-expect-error There is no such parameter.
  await quorate.get("/v1/users", { query: { nmae: "ada" } });
  // @ts-expect-error Streaming routes are excluded.
  await quorate.get("/v1/stream");
  console.log(last);
}

export async function bus(bus: Bus): Promise<void> {
  const stock = bus.records<number>("stock");
  const count: number | undefined = (await stock.get("longjing"))?.value;
  await bus.group("mailer").consume((change) => {
    if (change.event === "message" && !change.gone) {
      const message: Message = change.data;
      console.log(message, count, change.attempt);
    } else if (change.event === "edit" && !change.gone) {
      const streaming: boolean | undefined = change.data.streaming;
      // @ts-expect-error An edit has no sender.
      console.log(streaming, change.data.sender);
    }
  });
  const say = operation("post", "/v1/rooms/{room}/messages", { path: { room: "tea" }, body: { text: "Sold." } });
  await bus.txn({ if: [stock.unchanged("longjing", undefined)], then: [stock.toPut("longjing", 1), say] });

  // @ts-expect-error The collection holds numbers.
  await stock.put("longjing", "one");
  // @ts-expect-error There is no such event.
  bus.changes({ events: ["typing"] });
  // @ts-expect-error The text is missing.
  operation("post", "/v1/rooms/{room}/messages", { path: { room: "tea" }, body: {} });
  // @ts-expect-error Streaming routes are excluded.
  await bus.quorate.get("/v1/locks/{lock}/stream", { path: { lock: "nightly" } });
}
