// Decides whom a text mentions, and which of its mentions reach nobody.

import { mentionsIn, unknownMentionsIn } from "../messages/parse-text.js";

/** The name that mentions everybody in the room. */
export const EVERYBODY = "room";
/** Nodes refuse a message that mentions more users. */
export const MENTIONS_MAX = 50;

type Mentions = string[] | typeof EVERYBODY;

export interface Audience {
  readonly members: readonly string[];
  readonly mayMentionAll: boolean;
}

export interface Resolved {
  /** Undefined if there is nothing to set or change. */
  readonly mentions: Mentions | undefined;
  /** The words after `@` that are not the name of exactly one member. */
  readonly unknown: readonly string[];
  readonly problem: "everybody" | "tooMany" | "edit" | undefined;
}

export function resolveMentions(text: string, { members, mayMentionAll }: Audience): Resolved {
  const names = [...new Set([...members, EVERYBODY])];
  const found = mentionsIn(text, names);
  const unknown = unknownMentionsIn(text, names);
  if (found.includes(EVERYBODY) && mayMentionAll) {
    return { mentions: EVERYBODY, unknown, problem: undefined };
  }
  const users = found.filter((name) => members.includes(name));
  const problem = users.length < found.length ? "everybody" : users.length > MENTIONS_MAX ? "tooMany" : undefined;
  return { mentions: users.length > 0 ? users.slice(0, MENTIONS_MAX) : undefined, unknown, problem };
}

/** The same for an edit. Mentions that the earlier text did not spell out stay, because other apps write them so. */
export function resolveEdit(text: string, before: { text: string; mentions?: Mentions }, audience: Audience): Resolved {
  const { mentions: had = [] } = before;
  const { mentions = [], unknown, problem } = resolveMentions(text, audience);
  const names = had === EVERYBODY ? [EVERYBODY] : had;
  const [written, stillWritten] = [mentionsIn(before.text, names), mentionsIn(text, names)];
  const kept = names.filter((name) => stillWritten.includes(name) || !written.includes(name));
  if (had === EVERYBODY && kept.length > 0) {
    return { mentions: undefined, unknown, problem: undefined };
  }
  if (mentions === EVERYBODY) {
    return { mentions, unknown, problem: "edit" };
  }
  const added = mentions.filter((name) => !kept.includes(name));
  const all = [...kept.filter((name) => audience.members.includes(name)), ...added].slice(0, MENTIONS_MAX);
  return {
    mentions: added.length > 0 || kept.length < names.length ? all : undefined,
    unknown,
    problem: problem ?? (added.length > 0 ? "edit" : undefined),
  };
}
