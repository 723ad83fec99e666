// A choir, written against the client of commit 709bae26. This file never changes: it must compile and run with every
// later client and server (docs/COMPATIBILITY.md). It uses what the client has gained since 1623fa55.

import {
  type Admin,
  type Backups,
  type Bookmark,
  Bookmarks,
  Chat,
  type Deletion,
  type InviteLinkList,
  InviteLinks,
  type InvitePreview,
  type LinkPreview,
  type MentionLookup,
  type MentionPage,
  type NewInviteLink,
  Quorate,
  QuorateError,
  type Reactor,
  type Room,
  type RoomFilter,
  type ScheduledMessage,
  type SessionFault,
  type Undo,
  type UserStatus,
  WebhookError,
  mentionsUser,
  topicOf,
  userStatusOf,
  verifyNotification,
} from "@quorate/client";

const PASSWORD = "correct horse";
const DAY_MS = 86_400_000;

/** Runs against a cluster with `--auth on --sign-up open` that has no users "conductor" and "alto", and no mail. */
export async function run(nodes: string[], rootToken: string): Promise<void> {
  const root = new Quorate({ nodes, token: rootToken });
  const lost: unknown[] = [];
  const [conductor, alto] = [new Chat({ nodes }), new Chat({ nodes, onSessionLost: (error) => void lost.push(error) })];
  try {
    await conductor.signUp({ user: "conductor", password: PASSWORD });
    await until(conductor, () => conductor.status === "online");
    const choir = await conductor.create({ room: "choir", kind: "public", attributes: { topic: "Fridays", season: "spring" } });
    await invite(root, alto);
    await until(alto, () => alto.status === "online" && alto.room("choir") !== undefined);
    const rehearsal = alto.room("choir") as Room;
    await Promise.all([choir.load(), rehearsal.load()]);

    await mention(root, conductor, choir, alto);
    await organise(alto, rehearsal);
    await plan(alto);
    await undo(root.admin, conductor);
    await choir.archive();
    await until(rehearsal, () => !rehearsal.maySend);
    same(lost, []);

    same(await alto.quorate.mail.isEnabled(), false);
    const unsigned = verifyNotification("whsec_c2VjcmV0", new Headers(), "{}");
    same(await unsigned.catch((error: unknown) => error instanceof WebhookError), true);
  } finally {
    conductor.close();
    alto.close();
  }
}

async function invite(root: Quorate, alto: Chat): Promise<void> {
  const [links, offered] = [new InviteLinks(root), new InviteLinks(alto.quorate)];
  const wanted: NewInviteLink = { rooms: ["choir"], uses_max: 2, ttl_ms: DAY_MS };
  const { id, token } = await links.create(wanted);
  const preview: InvitePreview = await offered.preview(token);
  same([preview.role, preview.has_account], ["user", false]);
  await offered.signUp({ token, user: "alto", password: PASSWORD });
  await alto.signIn({ user: "alto", password: PASSWORD });
  const listed: InviteLinkList = await links.list();
  same(listed.links.map(({ uses, rooms }) => [uses, rooms]), [[1, ["choir"]]]);
  await links.revoke(id);
  same((await links.policy()).all_users, false);
}

async function mention(root: Quorate, conductor: Chat, choir: Room, alto: Chat): Promise<void> {
  await root.mentions.setGroup("altos", ["alto"]);
  same((await root.mentions.groups()).map(({ group }) => group), ["altos"]);
  const found: MentionLookup = await conductor.quorate.mentions.lookUp("choir", ["Altos"]);
  same(found.mentions, ["alto"]);
  await root.mentions.deleteGroup("altos");

  await choir.send({ text: "Bar 12, please", mentions: found.mentions });
  const page: MentionPage = await alto.quorate.mentions.list({ unread: true });
  same(page.mentions.map(({ message }) => [message.seq, mentionsUser(message, alto.me)]), [[1, true]]);
  await choir.thread(1).send("And bar 13");
  same((await conductor.quorate.mentions.threads()).threads.length, 1);

  const reactors: Reactor[] = await all(choir.reactors(1));
  const previews: readonly LinkPreview[] = await choir.linkPreviews(1);
  same([reactors, previews], [[], []]);
}

async function organise(alto: Chat, room: Room): Promise<void> {
  same(topicOf(room.summary), "Fridays");
  const spring: RoomFilter = alto.filterRooms("season:spring");
  await until(alto, () => spring.isLoaded);
  same(spring.rooms.map(({ name }) => name), ["choir"]);
  spring.close();

  await alto.setFavourite(room);
  await until(alto, () => alto.isFavourite(room));
  await room.setLevel("all");
  await room.markUnread(1);
  await until(room, () => room.summary.level === "all" && room.summary.marked_unread === 1);
  await room.unmarkUnread();
  await until(room, () => room.summary.marked_unread === undefined);

  const { sent_at } = await alto.quorate.get("/v1/rooms/{room}/messages/{seq}", { path: { room: "choir", seq: 1 } });
  const [bookmarks, bookmark]: [Bookmarks, Bookmark] = [Bookmarks.of(alto), { room: "choir", seq: 1, sent_at }];
  await bookmarks.load();
  same(await bookmarks.add(bookmark), true);
  await until(bookmarks, () => bookmarks.has(bookmark));
  same((await bookmarks.message(bookmark))?.text, "Bar 12, please");
  await bookmarks.remove(bookmark);
  await until(bookmarks, () => bookmarks.all.length === 0);

  const status: UserStatus = { text: "Hoarse", until: new Date(Date.now() + DAY_MS) };
  await alto.setUserStatus(status);
  same(userStatusOf(await alto.quorate.get("/v1/users/{user}", { path: { user: "alto" } })), status);
}

async function plan(alto: Chat): Promise<void> {
  const notes = await alto.notes();
  same(notes.isNotes, true);
  const name = await alto.schedule(notes.name, { text: "Bring the score" }, new Date(Date.now() + DAY_MS));
  const waiting: readonly ScheduledMessage[] = await alto.scheduled();
  same(waiting.map((one) => [one.name, one.message.text]), [[name, "Bring the score"]]);
  await alto.cancelScheduled(name);
  same(await alto.scheduled(), []);
}

async function undo(admin: Admin, conductor: Chat): Promise<void> {
  await admin.setUndo({ within_ms: DAY_MS / 2 });
  const settings: Undo = await admin.undo();
  same(settings.within_ms, DAY_MS / 2);
  await conductor.create({ room: "solos", kind: "group" });
  await conductor.quorate.delete("/v1/rooms/{room}", { path: { room: "solos" } });
  const deletions: Deletion[] = (await all(admin.deletions())).filter(({ name }) => name === "solos");
  same(deletions.map(({ kind, by }) => [kind, by]), [["room", "conductor"]]);
  await Promise.all(deletions.map(({ deletion }) => admin.undelete(deletion, { name: "duets" })));
  await until(conductor, () => conductor.room("duets") !== undefined);

  const backups: Backups = await admin.backups();
  same([backups.schedule, typeof (await admin.linkPreviewsEnabled())], [undefined, "boolean"]);
}

export function faultOf(error: unknown): SessionFault | undefined {
  return error instanceof QuorateError ? error.sessionFault : undefined;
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
