import { Chat, QuorateError, type Room } from "@quorate/client";
import { onDevice } from "./storage.js";
import { t } from "./texts.js";

/**
 * The URLs of all nodes. Only those with the page's own protocol are used, so a page behind a TLS proxy ignores plain
 * HTTP nodes. Their addresses are not meant for browsers: another program on the user's machine could listen there and
 * receive the token.
 */
const named = document.querySelector<HTMLMetaElement>('meta[name="quorate-nodes"]')?.content ?? "";
const otherNodes = named.split(" ").filter((url) => url.startsWith(`${location.protocol}//`));
export const asksNodes = otherNodes.length > 0;

/** Makes the client start with the node that served the page. Other nodes need a CORS preflight for each new path. */
let isFirst = true;
function random(): number {
  const chance = isFirst ? 0 : Math.random();
  isFirst = false;
  return chance;
}

export const chat = new Chat({
  nodes: [location.origin, ...otherNodes],
  storage: onDevice,
  // All loaded messages are rendered, so keep few. The others are loaded again on scrolling.
  messagesMax: 300,
  random,
});

/** Returns an error message, translated if there is a text for the error's code. */
export function explain(error: unknown): string {
  if (error instanceof QuorateError) {
    return t.errors[error.code] ?? t.failed(error.detail);
  }
  return t.failed(String(error));
}

/** Returns a user's display name, or `fallback` if the profile is still loading or does not exist. */
export function nameOf(who: number | string | undefined, fallback: string): string {
  return (who === undefined ? undefined : chat.person(who)?.display_name) ?? fallback;
}

/** Returns the room's title. A direct room is named after the other user. */
export function titleOf(room: Room): string {
  return room.peer === undefined ? room.title : nameOf(room.peer, room.peer);
}

/** Whether the user may remove others' messages, invite, and change the room. */
export function moderates(room: Room): boolean {
  return room.summary.role !== "member";
}

/** The users whose presence is watched, most recently shown first. */
let watched: readonly string[] = [];
const WATCHED_MAX = 500;
/** Changes to the watched users are batched for this long, because each change reconnects the feed. */
const GATHER_MS = 300;
let gathering: ReturnType<typeof setTimeout> | undefined;

/** Adds these users to those whose presence the page shows. */
export function watchPresence(users: readonly string[]): void {
  watched = [...new Set([...users, ...watched])].slice(0, WATCHED_MAX);
  clearTimeout(gathering);
  gathering = setTimeout(() => {
    chat.watchPresence(watched);
  }, GATHER_MS);
}
