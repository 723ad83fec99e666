// A tea shop, written against the client of commit c424683. This file never changes: it must compile and run with
// every later client and server (docs/COMPATIBILITY.md).

import {
  Bus,
  Chat,
  type ChatOptions,
  type ChatStatus,
  CircuitBreaker,
  CircuitOpenError,
  Deadline,
  type Delivery,
  type Draft,
  type FileInfo,
  type Message,
  type NotificationRules,
  Quorate,
  QuorateError,
  type Room,
  type RoomMessage,
  type SearchPage,
  type Thread,
  type TokenStorage,
  type Transaction,
  WebhookError,
  operation,
  verifyWebhook,
} from "@quorate/client";

// The other exported types.
export type {
  BreakerOptions, CallOptions, CampaignOptions, Change, ChangeData, ChangesOptions, Condition, ConsumeOptions,
  Credentials, DeadLetter, Device, Election, ErrorCode, FeedEvents, Files, Group, GroupInfo, GroupSettings, Guard,
  Handler, Hook, HookDelivery, HookInfo, HookSettings, Instance, InstanceState, Invitation, LinkOptions, LockInfo,
  LockOptions, Lost, Me, NewMessage, NewRoom, NewUser, Notifications, Operation, PendingMessage, PictureSize, Pin,
  Presence, Problem, PushMessage, QuorateOptions, Reaction, Records, RegisterOptions, Registration, Role, RoomInfo,
  SearchOptions, SearchResult, Sent, Session, StoredMessage, StoredRecord, Summary, ThreadPage, TransactionResult,
  TransferOptions, Unread, UploadOptions, User, VerifyOptions, WebPush, Webhook, WriteOptions, components, paths,
} from "@quorate/client";

const PASSWORD = "correct horse";
const TTL_MS = 60_000;

/** Runs against an empty cluster with `--auth on --sign-up open`. */
export async function run(nodes: string[], rootToken: string): Promise<void> {
  const options: ChatOptions = { nodes, deadlineMs: 30_000, attemptMs: 10_000, messagesMax: 100, loadedRoomsMax: 5, roomsMax: 50 };
  const storage = memoryStorage();
  const [ada, bo] = [new Chat({ ...options, storage }), new Chat(options)];
  try {
    await ada.signUp({ user: "ada", password: PASSWORD });
    await bo.signUp({ user: "bo", password: PASSWORD });
    await Promise.all([ada, bo].map((chat) => until(chat, () => isOnline(chat.status))));
    await talk(ada, bo);
    await configure(ada);
    same(await new Quorate({ nodes, storage }).resume(), true);
    await bo.signOut();
    same(bo.status, "signed-out");
  } finally {
    ada.close();
    bo.close();
  }
  const root = new Quorate({ nodes, token: rootToken });
  await call(root);
  await work(new Bus(root));
  await protect();
}

async function talk(ada: Chat, bo: Chat): Promise<void> {
  const hers: Room = await ada.join("shop", { create: true });
  const his: Room = await bo.join("shop");
  await Promise.all([hers.load(), his.load()]);
  const heard = new Promise<Message>((resolve) => bo.on("message", resolve));
  await hers.send("Longjing is in");
  same((await heard).text, "Longjing is in");
  await until(his, () => his.unread === 1);
  his.markRead();
  await until(bo, () => bo.unread.unread === 0);

  await hers.edit(1, "Longjing is here");
  await his.react(1, "👍");
  await hers.pin(1);
  await his.loadPins();
  await until(his, () => his.pins.length === 1 && his.messages.map(shown).join() === "ada: Longjing is here 👍");

  const file: FileInfo = await bo.files.upload(new Blob(["12 tins"]), { name: "order.txt" });
  const draft: Draft = { text: "My order", files: [file], mentions: ["ada"] };
  await his.thread(1).send(draft);
  const thread: Thread = hers.thread(1);
  await thread.load();
  await until(thread, () => thread.messages.map(shown).join() === "bo: My order");
  same(await (await ada.files.download(file.id)).text(), "12 tins");
  same(await (await fetch(await ada.files.link(file.id))).text(), "12 tins");

  // An incomplete answer comes after the node has waited for its index.
  let found: SearchPage;
  do {
    found = await bo.search("longjing", { room: "shop", order: "newest", limit: 10 });
  } while (!found.complete);
  same(found.results.map(({ message }) => message.seq), [1]);
  same((await ada.direct("bo")).summary.kind, "direct");
}

async function configure(ada: Chat): Promise<void> {
  const rules: NotificationRules = { level: "nothing", quiet_hours: { from: "22:00", to: "07:00", time_zone: "Europe/Berlin" } };
  await ada.notifications.setRules(rules);
  same((await ada.notifications.rules()).level, "nothing");
  same(await ada.notifications.devices(), []);
}

async function call(root: Quorate): Promise<void> {
  const path = { room: "office" };
  await root.post("/v1/rooms", { body: { room: "office", kind: "group" } });
  same((await root.patch("/v1/rooms/{room}", { path, body: { title: "Office" } })).title, "Office");
  await root.put("/v1/rooms/{room}/members/{user}", { path: { ...path, user: "ada" } });
  same((await root.get("/v1/users", { query: { name: ["ada"] } })).users.map(({ user }) => user), ["ada"]);
  await root.delete("/v1/rooms/{room}", { path });
  const { code, status, retryable, outcome } = await failure(root.get("/v1/rooms/{room}", { path }), QuorateError);
  same([code, status, retryable, outcome], ["not_found", 404, false, "not_applied"]);
}

async function work(bus: Bus): Promise<void> {
  const group = bus.group("mailer");
  const { position } = await group.set({ room: "shop", events: ["message"], visibility_ms: TTL_MS });
  const stock = bus.records<number>("stock");
  const guard = await bus.lock("cash", { owner: "till", ttlMs: TTL_MS, mode: "exclusive" });
  await stock.put("longjing", 13, { headers: guard.headers });
  same((await first(bus.watchLock("cash"))).holders[0]?.token, guard.token);
  await guard.release();

  const record = await stock.update("longjing", (count) => (count ?? 0) - 1);
  const say = operation("post", "/v1/rooms/{room}/messages", { path: { room: "shop" }, body: { text: "Sold" } });
  const sale: Transaction = { if: [stock.unchanged("longjing", record)], then: [stock.toPut("longjing", 11), say] };
  same([(await bus.txn(sale)).succeeded, (await bus.txn(sale)).succeeded], [true, false]);
  same((await first(stock.list({ prefix: "long" }))).value, 11);

  const stop = new AbortController();
  const texts: (string | undefined)[] = [];
  const mail = (delivery: Delivery, deadline: Deadline) => {
    if (delivery.event === "message" && !delivery.gone && deadline.leftMs > 0) {
      texts.push(delivery.data.text);
    }
    stop.abort();
  };
  await group.consume(mail, { signal: stop.signal, max: 10 });
  same(texts, ["Sold"]);
  same((await first(bus.changes({ position, room: "shop", events: ["message"] }))).room, "shop");

  const manager = await bus.campaign("manager", { id: "ada", ttlMs: TTL_MS });
  same((await first(bus.watchElection("manager"))).leader?.id, "ada");
  await manager.release();
  const registration = await bus.register("till", "till-1", { address: "127.0.0.1:8080" }, { ttlMs: TTL_MS });
  same((await bus.discover("till")).map(({ address }) => address), ["127.0.0.1:8080"]);
  await registration.close();
}

async function protect(): Promise<void> {
  const breaker = new CircuitBreaker({ failuresMax: 1, openMs: TTL_MS });
  await failure(breaker.run(() => Promise.reject(new RangeError("down"))), RangeError);
  await failure(breaker.run(() => Promise.resolve()), CircuitOpenError);
  same(breaker.state, "open");
  same(Deadline.from("999999", TTL_MS).options.deadlineMs <= TTL_MS, true);
  await failure(verifyWebhook("whsec_c2VjcmV0", new Headers(), "{}"), WebhookError);
}

/** Only compiled: the members that the run leaves out. */
export type Members = [
  Pick<Chat, "quorate" | "me" | "rooms" | "invitations" | "room" | "person" | "presence" | "resume" | "signIn" | "open" | "create" | "decline" | "watchPresence">,
  Pick<Room, "name" | "title" | "mentions" | "hasOlder" | "hasNewer" | "isLoading" | "typing" | "receipts" | "peer" | "loadOlder" | "loadNewer">,
  Pick<Room, "setTyping" | "redact" | "unreact" | "unpin" | "loadReceipts" | "mute" | "leave">,
  Pick<Thread, "seq" | "root" | "unread" | "hasNewer" | "isLoading" | "loadNewer" | "markRead">,
  Pick<Quorate, "session" | "isSignedIn" | "node" | "signIn" | "signUp" | "signOut" | "search" | "files">,
  Pick<Quorate["notifications"], "publicKey" | "setDevice" | "removeDevice">,
  Pick<Bus, "quorate" | "watchService">,
  Pick<ReturnType<Bus["group"]>, "get" | "delete" | "dead" | "requeue">,
  Pick<ReturnType<Bus["hook"]>, "set" | "get" | "delete" | "deliveries" | "retry">,
  Pick<ReturnType<Bus["records"]>, "get" | "delete" | "toDelete">,
  Pick<Deadline, "signal" | "headers">,
];

// These two do not compile if their union gets another member.

function isOnline(status: ChatStatus): boolean {
  switch (status) {
    case "online":
      return true;
    case "closed":
    case "signed-out":
    case "connecting":
      return false;
  }
}

function shown(message: RoomMessage): string {
  switch (message.state) {
    case "sent":
      return [`${message.sender}:`, message.text, ...message.reactions.map(({ key }) => key)].join(" ");
    case "pending":
      return "…";
    case "failed":
      return message.error?.detail ?? "failed";
  }
}

function memoryStorage(): TokenStorage {
  const items = new Map<string, string>();
  return {
    getItem: (key) => items.get(key) ?? null,
    setItem: (key, value) => void items.set(key, value),
    removeItem: (key) => void items.delete(key),
  };
}

/** Waits until the condition holds, and looks whenever the object changes. */
function until(live: { subscribe(listener: () => void): () => void }, holds: () => boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`not within 30 s: ${String(holds)}`)), 30_000);
    const look = () => {
      if (holds()) {
        clearTimeout(timer);
        stop();
        resolve();
      }
    };
    const stop = live.subscribe(look);
    look();
  });
}

async function first<T>(items: AsyncIterable<T>): Promise<T> {
  for await (const item of items) {
    return item;
  }
  throw new Error("there is no item");
}

async function failure<E>(result: Promise<unknown>, type: new (...input: never[]) => E): Promise<E> {
  const error = await result.then(() => new Error("it did not fail"), (error: unknown) => error);
  if (error instanceof type) {
    return error;
  }
  throw error;
}

function same<T>(found: T, expected: T): void {
  if (JSON.stringify(found) !== JSON.stringify(expected)) {
    throw new Error(`expected ${JSON.stringify(expected)}, found ${JSON.stringify(found)}`);
  }
}
