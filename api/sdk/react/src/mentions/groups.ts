// Finds whom `@here` and the groups in a text mean.

import type { Chat, MentionLookup, Room } from "@quorate/client";
import { mentionsIn, unknownMentionsIn } from "../messages/parse-text.js";

/** The name that mentions the members who are online. */
export const HERE = "here";
/** Each takes a request. Further ones are reported as unknown. */
const GROUPS_MAX = 10;
const CACHE_MS = 60_000;

export type Groups = ReadonlyMap<string, MentionLookup>;

/** The key is the signed-in user, because users may know different groups. */
const cache = new WeakMap<object, { until: number; names: Promise<string[]> }>();

/** Returns `here` and the names of the groups. It never rejects. */
export function groupNames(chat: Chat, isFresh = false): Promise<string[]> {
  const key = chat.me ?? chat;
  const known = cache.get(key);
  if (known && known.until > Date.now() && !isFresh) {
    return known.names;
  }
  const names = chat.quorate.mentions.groups().then(
    (groups) => [HERE, ...groups.map(({ group }) => group)],
    () => [HERE],
  );
  cache.set(key, { until: Date.now() + CACHE_MS, names });
  return names;
}

export async function groupsIn(chat: Chat, room: Room, text: string): Promise<Groups> {
  await room.loadAllMembers();
  const members = room.allMembers.map(({ user }) => user);
  const names = await groupNames(chat, unknownMentionsIn(text, members).length > 0);
  const written = mentionsIn(text, [...new Set([...members, ...names])]).filter((name) => names.includes(name));
  const lookUp = async (name: string) => [name, await chat.quorate.mentions.lookUp(room.name, [name])] as const;
  const found = await Promise.all(written.slice(0, GROUPS_MAX).map(lookUp));
  return new Map(found.filter(([, { unknown }]) => unknown.length === 0));
}
