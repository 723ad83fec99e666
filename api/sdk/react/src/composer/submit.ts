// Turns what the user has typed into a message or an edit, with its emoji, format and mentions.

import { type Draft, QuorateError, type Room, type StoredMessage } from "@quorate/client";
import { createElement } from "react";
import type { Ui } from "../context/ui.js";
import { hasCodes, loadCodes, replaceCodes } from "../emoji/codes.js";
import { htmlOf } from "../markdown/html.js";
import { type Dialect, dialectOf, formatOf, hasFormatting, parse, proseOf, withSlackMarks } from "../markdown/parse.js";
import { type Groups, groupsIn } from "../mentions/groups.js";
import { lazyDialog } from "../ui/lazy.js";
import { roomsIn } from "../rooms/references.js";
import { draftIdOf, draftKey } from "./drafts.js";
import { type Audience, EVERYBODY, EVERYBODY_NAMES, type Resolved, resolveEdit, resolveMentions } from "./mentions.js";

/** A message waits this long for the members and the emoji codes. Then it is sent without them. */
const WAIT_MS = 5000;
/** In a room of this size, the writer confirms a mention of everybody. Slack has the same limit. */
const CONFIRMED_MEMBERS_MIN = 6;

const ReachDialog = lazyDialog(async () => (await import("./reach-dialog.js")).ReachDialog);
const loadTypedMentions = () => import("../people/typed-mentions.js");

/** The newest message of each room that may still be waiting. The next one must not overtake it. */
const waiting = new WeakMap<Room, Promise<unknown>>();

export interface Target {
  readonly room: Room;
  readonly thread?: number | undefined;
}

export function audienceOf({ shownNames }: Ui, { room, thread }: Target, groups?: Groups): Audience {
  const members = room.allMembers.map(({ user }) => user);
  // A member or a group may have had such a name before.
  const isFree = (name: string) => shownNames && !members.includes(name) && !groups?.has(name);
  return {
    members,
    mayMentionAll: room.may("mention_room") && thread === undefined,
    groups,
    everybody: EVERYBODY_NAMES.filter((name) => name === EVERYBODY || isFree(name)),
  };
}

/** Whether the text would notify everybody in a large room. */
export function needsConfirmation(ui: Ui, target: Target, text: string, isMarkdown: boolean): boolean {
  const dialect = isMarkdown ? typedDialect(ui) : undefined;
  return (
    ui.shownNames
    && target.room.memberCount >= CONFIRMED_MEMBERS_MIN
    && resolveMentions(typedProseOf(withMarksOf(ui, text, dialect), dialect), audienceOf(ui, target)).mentions
      === EVERYBODY
  );
}

/** Calls `send`, but asks first if the text needs a confirmation. */
export function confirmReach(ui: Ui, target: Target, text: string, isMarkdown: boolean, send: () => void): void {
  if (needsConfirmation(ui, target, text, isMarkdown)) {
    ui.open(createElement(ReachDialog, { count: target.room.memberCount - 1, send }));
  } else {
    send();
  }
}

/** Returns the dialect of new messages. */
export function typedDialect({ richComposer }: Ui): Dialect {
  return richComposer ? "composed" : "typed";
}

/** `deliver` gets the finished message in place of the room. */
export async function sendTyped(
  ui: Ui,
  target: Target,
  draft: Draft,
  isMarkdown: boolean,
  deliver?: (message: Draft) => Promise<unknown>,
): Promise<void> {
  const { room, thread } = target;
  const writer = ui.chat.me?.id;
  const restore = ui.state.drafts.restorer(draftKey(writer, draftIdOf(room, thread)), draft.text ?? "");
  // The outbox does not have the text yet. If the chat stops now, the text becomes its writer's draft again.
  const wait = { isInterrupted: false };
  const unsubscribe = ui.chat.subscribe(() => {
    if (writer !== undefined && ui.chat.me?.id !== writer && !wait.isInterrupted) {
      wait.isInterrupted = true;
      restore();
    }
  });
  const dialect = isMarkdown ? typedDialect(ui) : undefined;
  const prepared = Promise.all([messageOf(ui, target, draft, dialect), waiting.get(room)]).then(([own]) => own);
  waiting.set(room, prepared);
  const { message, resolved } = await prepared;
  unsubscribe();
  if (wait.isInterrupted) {
    return;
  }
  showUnreached(ui, target, resolved);
  const source = thread === undefined ? room : room.thread(thread);
  await (deliver ? deliver(message) : source.send(message));
}

/** Returns what is sent for a draft. The preview shows the same. */
export async function messageOf(ui: Ui, target: Target, draft: Draft, dialect: Dialect | undefined) {
  const { text, groups, format, rooms } = await prepare(ui, target.room, draft.text ?? "", dialect);
  const resolved = resolveMentions(proseOf(text, format), audienceOf(ui, target, groups));
  const { mentions } = resolved;
  const message = {
    ...draft,
    text,
    ...(mentions && { mentions }),
    ...attributesOf(format, resolved, groups, rooms, draft.attributes),
  };
  return { message, resolved };
}

/** Returns the dialect in which a message is edited, if any. It is the newest one in which the text keeps its look. */
export function editedDialect(ui: Ui, message: StoredMessage): Dialect | undefined {
  const [stored, text = ""] = [dialectOf(message), message.text];
  const isPlain = message.attributes?.format === undefined;
  // The body of a formatted Matrix message is usually the Markdown that its writer typed.
  if (stored === "typed" || (ui.markdown && isPlain && (htmlOf(message) !== undefined || !hasFormatting(text)))) {
    const readsAlike = () =>
      JSON.stringify(parse(text, "typed")) === JSON.stringify(parse(withSlackMarks(text), "composed"));
    return ui.richComposer && readsAlike() ? "composed" : "typed";
  }
  return stored === "composed" || ui.richComposer ? stored : undefined;
}

/** Returns what is sent for an edit. The preview shows the same. */
export async function changeOf(ui: Ui, room: Room, message: StoredMessage, typed: string) {
  const { text, groups, format, rooms } = await prepare(ui, room, typed, editedDialect(ui, message));
  const stored = dialectOf(message);
  const before = {
    text: proseOf(message.text ?? "", stored),
    mentions: message.mentions,
    ids: message.attributes?.mention_ids,
  };
  const audience = audienceOf(ui, { room, thread: message.thread }, groups);
  const resolved = resolveEdit(proseOf(text, format ?? stored), before, audience);
  const added = attributesOf(format === stored ? undefined : format, resolved, groups, rooms);
  return { change: { text, mentions: resolved.mentions, ...added }, resolved };
}

export async function editTyped(ui: Ui, room: Room, message: StoredMessage, typed: string): Promise<void> {
  const target = { room, thread: message.thread };
  const { change, resolved } = await changeOf(ui, room, message, typed);
  await room.edit(message.seq, change);
  showUnreached(ui, target, resolved);
  const had = [message.mentions ?? []].flat();
  if ([resolved.mentions ?? []].flat().some((name) => !had.includes(name)) && (await isEditSilent(ui, room))) {
    showUnreached(ui, target, { ...resolved, problem: "edit" });
  }
}

/** Below cluster version 6 an edit notifies nobody. An older node does not have the route. */
function isEditSilent({ chat }: Ui, room: Room): Promise<boolean | undefined> {
  return inTime(
    chat.quorate.mentions.lookUp(room.name, []).then(
      ({ edits_notify }) => !edits_notify,
      (error: unknown) => error instanceof QuorateError && error.status === 404,
    ),
  );
}

/** `mention_groups` lets readers mark the names that `mentions` does not have. */
function attributesOf(
  format: Dialect | undefined,
  { ids }: Resolved,
  groups: Groups | undefined,
  rooms: readonly string[],
  others?: Draft["attributes"],
) {
  const added = {
    ...(format && formatOf(format)),
    ...(rooms.length > 0 && { room_links: rooms }),
    ...(ids && { mention_ids: ids }),
    ...(groups?.size ? { mention_groups: [...groups.keys()] } : {}),
  };
  return Object.keys(added).length > 0 && { attributes: { ...others, ...added } };
}

function showUnreached({ state }: Ui, target: Target, resolved: Resolved): void {
  state.unreached.value = resolved.unknown.length > 0 || resolved.problem ? { ...target, ...resolved } : undefined;
}

/** Loads what the text needs, and returns it as it is stored. It never rejects. */
async function prepare(ui: Ui, room: Room, typed: string, dialect: Dialect | undefined) {
  const { chat } = ui;
  const text = withMarksOf(ui, typed, dialect);
  const withUserNames = async () =>
    (await loadTypedMentions()).withUserNames(chat, room, text, (one) => typedProseOf(one, dialect));
  const [named = text, codes, groups] = await Promise.all([
    ui.shownNames && /[@＠]/u.test(text) ? inTime(withUserNames()) : undefined,
    dialect && hasCodes(text) ? inTime(loadCodes()) : undefined,
    /[@＠]/u.test(text) && chat.status === "online"
      ? inTime(groupsIn(chat, room, typedProseOf(text, dialect)))
      : undefined,
  ]);
  const stored = codes ? replaceCodes(named, codes, dialect) : named;
  return { text: stored, groups, format: formatIn(stored, dialect), rooms: ui.roomUrl ? roomsIn(stored, chat) : [] };
}

function withMarksOf({ richComposer }: Ui, text: string, dialect: Dialect | undefined): string {
  return richComposer && dialect === "composed" ? withSlackMarks(text) : text;
}

/** A text without formatting is sent as a plain message. */
function formatIn(text: string, dialect: Dialect | undefined): Dialect | undefined {
  return dialect && hasFormatting(text, dialect) ? dialect : undefined;
}

function typedProseOf(text: string, dialect: Dialect | undefined): string {
  return proseOf(text, formatIn(text, dialect));
}

/** The waiting text is neither a draft nor in the outbox, so the browser asks before it closes the page. */
function inTime<T>(work: Promise<T>): Promise<T | undefined> {
  const warn = (event: Event) => {
    event.preventDefault();
  };
  addEventListener("beforeunload", warn);
  const late = new Promise<undefined>((resolve) => setTimeout(resolve, WAIT_MS));
  return Promise.race([work.catch(() => undefined), late]).finally(() => {
    removeEventListener("beforeunload", warn);
  });
}
