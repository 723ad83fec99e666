// A support desk, written against the client of commit 1623fa55. This file never changes: it must compile and run with
// every later client and server (docs/COMPATIBILITY.md). It uses what the client has gained since c424683.

import {
  type Admin,
  type Ban,
  Bus,
  Calls,
  Chat,
  type Credentials,
  DeviceError,
  type FeedEvents,
  type MessageChange,
  type OutboxStorage,
  type PendingMessage,
  type Policy,
  Quorate,
  QuorateError,
  type Room,
  type RoomMessage,
  type RoomReport,
  type StreamOptions,
  type Summary,
  type Suspension,
  type Ticket,
  WebhookError,
  callRecordOf,
  verifyCheck,
} from "@quorate/client";

const PASSWORD = "correct horse";

/** Runs against a cluster with `--auth on --sign-up open` that has no users "agent" and "customer". */
export async function run(nodes: string[], rootToken: string): Promise<void> {
  const root = new Quorate({ nodes, token: rootToken });
  const [agent, customer] = [new Chat({ nodes }), new Chat({ nodes, outbox: memoryStorage() })];
  try {
    same((await agent.quorate.signInMethods()).sign_up, true);
    await agent.signUp({ user: "agent", password: PASSWORD });
    await customer.signUp({ user: "customer", password: PASSWORD });
    await Promise.all([agent, customer].map((chat) => until(chat, () => chat.status === "online")));
    const desk = await agent.create({ room: "desk", kind: "group" });
    await desk.invite("customer");
    same((await desk.invitations()).map(({ user }) => user), ["customer"]);
    const ticket = await customer.join("desk");
    await Promise.all([desk.load(), ticket.load()]);

    await answer(desk, ticket, customer);
    await follow(desk, ticket, customer);
    await moderate(desk, ticket);
    await secure(agent.quorate);
    await administer(root.admin, customer);
    await checkMessages(new Bus(root));

    same([Calls.of(agent).current, Calls.of(agent).incoming], [undefined, []]);
    same(desk.messages.map(callRecordOf).filter(Boolean), []);
    same(new DeviceError("camera", "busy").device, "camera");
  } finally {
    agent.close();
    customer.close();
  }
}

async function answer(desk: Room, ticket: Room, customer: Chat): Promise<void> {
  const question = ticket.send("Where is my tea?");
  same(ticket.unsent.map((message) => [message.isSaved, isGrowing(message)]), [[true, false]]);
  same((await question).seq, 1);

  let started = 0;
  const options: StreamOptions = { reply_to: 1, attributes: { format: "markdown" }, onStart: (seq) => (started = seq) };
  const { seq, text } = await desk.stream(["On ", "its ", "way."], options);
  same([started, seq, text], [2, 2, "On its way."]);
  await until(ticket, () => ticket.messages[1]?.text === text && !ticket.messages.some(isGrowing));

  const change: MessageChange = { text: "At your door.", attributes: { order: 7 } };
  await desk.edit(seq, change);
  await until(ticket, () => ticket.messages[1]?.text === change.text);

  const signal = new Promise<FeedEvents["signal"]>((resolve) => customer.on("signal", resolve));
  await desk.signal("parcel", { floor: 3 }, { to: "customer" });
  const { sender, type, data } = await signal;
  same([sender, type, data], ["agent", "parcel", { floor: 3 }]);
}

async function follow(desk: Room, ticket: Room, customer: Chat): Promise<void> {
  const thread = ticket.thread(1);
  await thread.send("It is not there.");
  await desk.thread(1).send({ text: "Try the neighbour.", mentions: ["customer"] });
  await until(customer, () => customer.threadUnread === 1 && customer.threadMentions === 1);
  same(unreadReplies(ticket.summary), 1);
  await ticket.unreadThreadList.load();
  same(ticket.unreadThreadList.threads?.length, 1);
  await thread.load({ around: "unread" });
  same(thread.isFollowing, true);
  await thread.markRead();
  await until(customer, () => customer.threadUnread === 0);
  await thread.follow(false);
  await until(thread, () => thread.isFollowing === false);
}

async function moderate(desk: Room, ticket: Room): Promise<void> {
  await desk.update({ title: "Help desk" });
  await desk.loadMembers();
  same(desk.members.map(({ user, role }) => `${user} ${role}`).sort(), ["agent owner", "customer member"]);

  await desk.report(1, "impatient");
  const reports: RoomReport[] = await all(desk.reports());
  same(reports.map(({ reason, copy }) => [reason, copy.text]), [["impatient", "Where is my tea?"]]);
  await Promise.all(reports.map(({ report }) => desk.dismissReport(report)));

  await desk.setPosting({ send: "moderators" });
  await until(ticket, () => ticket.title === "Help desk" && !ticket.maySend);
  const refused = await ticket.send("Hello?");
  same(refused.state === "failed" && refused.error?.cause, "read_only");

  await desk.ban("customer", { reason: "shouting", until: new Date(Date.now() + 3_600_000) });
  const bans: Ban[] = await all(desk.bans());
  same(bans.map(({ user, reason }) => [user, reason]), [["customer", "shouting"]]);
  await desk.unban("customer");
}

async function secure(agent: Quorate): Promise<void> {
  same((await agent.security.factors()).passkeys, []);
  await agent.security.changePassword(PASSWORD, "battery staple");
  const zip = await new Response(await agent.exportUser("agent")).text();
  same(zip.slice(0, 2), "PK");
}

async function administer(admin: Admin, customer: Chat): Promise<void> {
  const policy: Policy = await admin.updatePolicy({ guests: { bytes_per_day: 1000 } });
  same([policy, await admin.policy()].map(({ guests }) => guests.bytes_per_day), [1000, 1000]);
  await admin.setGuest("customer", true);
  await until(customer, () => customer.me?.guest === true);

  await admin.suspend("customer", { reason: "spam" });
  const suspensions: Suspension[] = await all(admin.suspensions());
  same(suspensions.map(({ user }) => user), ["customer"]);
  await until(customer, () => customer.suspension instanceof QuorateError && customer.suspension.cause === "suspended");
  await admin.unsuspend("customer");
  same(await customer.resume(), true);
}

async function checkMessages(bus: Bus): Promise<void> {
  same(await bus.checks(), []);
  const unsigned = verifyCheck("whsec_c2VjcmV0", new Headers(), "{}");
  same(await unsigned.catch((error: unknown) => error instanceof WebhookError), true);
}

// These three rely on types that differ from those of c424683.

function isGrowing(message: RoomMessage | PendingMessage): boolean {
  const flags: { streaming: boolean; interrupted: boolean } = message;
  return flags.streaming && !flags.interrupted;
}

function unreadReplies(summary: Summary): number {
  return summary.thread_unread;
}

export function credentialsOf(ticket: Ticket): Credentials {
  return ticket;
}

function memoryStorage(): OutboxStorage {
  const items = new Map<string, string>();
  return {
    get length() {
      return items.size;
    },
    key: (index) => [...items.keys()][index] ?? null,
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

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) {
    found.push(item);
  }
  return found;
}

function same<T>(found: T, expected: T): void {
  if (JSON.stringify(found) !== JSON.stringify(expected)) {
    throw new Error(`expected ${JSON.stringify(expected)}, found ${JSON.stringify(found)}`);
  }
}
