// Asks for confirmation before the user leaves the page with unsent messages, which would be lost.

import type { Room } from "@quorate/client";
import { chat } from "./chat.js";
import { hasAttachments } from "./files/attachments.js";

/** The threads that the user has replied in. They are checked separately, because `room.messages` omits replies. */
const answered = new WeakMap<Room, Set<number>>();

export function noteAnswer(room: Room, thread: number): void {
  answered.set(room, (answered.get(room) ?? new Set()).add(thread));
}

function hasUnsent(room: Room): boolean {
  const threads = [...(answered.get(room) ?? [])].map((seq) => room.thread(seq));
  return [room, ...threads].some(({ messages }) => messages.some(({ state }) => state !== "sent"));
}

addEventListener("beforeunload", (event) => {
  if (chat.rooms.some(hasUnsent) || hasAttachments()) {
    event.preventDefault();
  }
});
