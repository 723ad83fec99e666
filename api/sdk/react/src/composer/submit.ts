// Turns what the user has typed into a message or an edit, with its emoji, format and mentions.

import { type Draft, QuorateError, type Room, type StoredMessage } from "@quorate/client";
import type { Ui } from "../context/ui.js";
import { hasCodes, loadCodes, replaceCodes } from "../emoji/codes.js";
import { htmlOf } from "../markdown/html.js";
import { TYPED, dialectOf, hasFormatting, proseOf } from "../markdown/parse.js";
import { type Groups, groupsIn } from "../mentions/groups.js";
import { draftIdOf, draftKey } from "./drafts.js";
import { type Audience, type Resolved, resolveEdit, resolveMentions } from "./mentions.js";

/** A message waits this long for the members and the emoji codes. Then it is sent without them. */
const WAIT_MS = 5000;

/** The newest message of each room that may still be waiting. The next one must not overtake it. */
const waiting = new WeakMap<Room, Promise<unknown>>();

export interface Target {
  readonly room: Room;
  readonly thread?: number | undefined;
}

export function audienceOf({ canModerate }: Ui, { room, thread }: Target, groups?: Groups): Audience {
  return {
    members: room.allMembers.map(({ user }) => user),
    mayMentionAll: canModerate(room) && thread === undefined,
    groups,
  };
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
  const prepared = Promise.all([prepare(ui, room, draft.text ?? "", isMarkdown), waiting.get(room)]).then(
    ([own]) => own,
  );
  waiting.set(room, prepared);
  const { text, groups } = await prepared;
  unsubscribe();
  if (wait.isInterrupted) {
    return;
  }
  const isFormatted = isMarkdown && hasFormatting(text);
  const resolved = resolveMentions(proseOf(text, isFormatted ? "typed" : undefined), audienceOf(ui, target, groups));
  const { mentions } = resolved;
  showUnreached(ui, target, resolved);
  const source = thread === undefined ? room : room.thread(thread);
  const message = {
    ...draft,
    text,
    ...(mentions && { mentions }),
    ...attributesOf(isFormatted, resolved, groups, draft.attributes),
  };
  await (deliver ? deliver(message) : source.send(message));
}

/** Whether the editor takes Markdown. A plain message whose signs would turn into formatting stays plain. */
export function editsMarkdown(ui: Ui, message: StoredMessage): boolean {
  const isPlain = message.attributes?.format === undefined;
  // The body of a formatted Matrix message is usually the Markdown that its writer typed.
  const keepsLook = htmlOf(message) !== undefined || !hasFormatting(message.text ?? "");
  return dialectOf(message) === "typed" || (ui.markdown && isPlain && keepsLook);
}

export async function editTyped(ui: Ui, room: Room, message: StoredMessage, typed: string): Promise<void> {
  const target = { room, thread: message.thread };
  const isMarkdown = editsMarkdown(ui, message);
  const { text, groups } = await prepare(ui, room, typed, isMarkdown);
  const dialect = dialectOf(message);
  const getsFormat = isMarkdown && !dialect && hasFormatting(text);
  const before = {
    text: proseOf(message.text ?? "", dialect),
    mentions: message.mentions,
    ids: message.attributes?.mention_ids,
  };
  const resolved = resolveEdit(proseOf(text, getsFormat ? "typed" : dialect), before, audienceOf(ui, target, groups));
  await room.edit(message.seq, { text, mentions: resolved.mentions, ...attributesOf(getsFormat, resolved, groups) });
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
function attributesOf(isFormatted: boolean, { ids }: Resolved, groups?: Groups, others?: Draft["attributes"]) {
  const added = {
    ...(isFormatted && TYPED),
    ...(ids && { mention_ids: ids }),
    ...(groups?.size ? { mention_groups: [...groups.keys()] } : {}),
  };
  return Object.keys(added).length > 0 && { attributes: { ...others, ...added } };
}

function showUnreached({ state }: Ui, target: Target, { unknown, problem, ids }: Resolved): void {
  state.unreached.value = unknown.length > 0 || problem ? { ...target, unknown, problem, ids } : undefined;
}

/** Loads what the text needs, and returns it with emoji for its codes. It never rejects. */
async function prepare({ chat }: Ui, room: Room, text: string, isMarkdown: boolean) {
  const [codes, groups] = await Promise.all([
    isMarkdown && hasCodes(text) ? inTime(loadCodes()) : undefined,
    /[@＠]/u.test(text) && chat.status === "online"
      ? inTime(groupsIn(chat, room, proseOf(text, isMarkdown && hasFormatting(text) ? "typed" : undefined)))
      : undefined,
  ]);
  return { text: codes ? replaceCodes(text, codes) : text, groups };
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
