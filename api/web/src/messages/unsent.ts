// Asks for confirmation before the user leaves the page with unsent messages, which would be lost.

import type { Room } from "@quorate/client";
import { chat } from "../chat.js";
import { hasAttachments } from "../files/attachments.js";

/** The threads that the user has replied in. They are checked separately, because `room.messages` omits replies. */
const repliedThreads = new WeakMap<Room, Set<number>>();

export function trackReply(room: Room, thread: number): void {
  repliedThreads.set(room, (repliedThreads.get(room) ?? new Set()).add(thread));
}

function hasUnsent(room: Room): boolean {
  const threads = [...(repliedThreads.get(room) ?? [])].map((seq) => room.thread(seq));
  return [room, ...threads].some(({ messages }) => messages.some(({ state }) => state !== "sent"));
}

addEventListener("beforeunload", (event) => {
  if (chat.rooms.some(hasUnsent) || hasAttachments()) {
    event.preventDefault();
  }
});
