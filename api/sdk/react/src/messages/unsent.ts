// Asks for confirmation before the user leaves the page with unsent messages, which would be lost.

import type { Chat, PendingMessage, Room } from "@quorate/client";
import { useEffect } from "react";
import { useUi } from "../context/ui.js";

/** The threads that the user has replied in. They are checked separately, because `room.messages` omits replies. */
const repliedThreads = new WeakMap<Room, Set<number>>();

export function trackReply(room: Room, thread: number): void {
  repliedThreads.set(room, (repliedThreads.get(room) ?? new Set()).add(thread));
}

export function unsentOf(chat: Chat): readonly PendingMessage[] {
  return chat.rooms
    .flatMap((room) => [room, ...[...(repliedThreads.get(room) ?? [])].map((seq) => room.thread(seq))])
    .flatMap(({ messages }) => messages.filter((message) => message.state !== "sent"));
}

/** Warns of unsent messages and files when the page closes. */
export function useUnsent(): void {
  const { chat, state } = useUi();
  useEffect(() => {
    const warn = (event: Event) => {
      if (unsentOf(chat).some(({ isSaved }) => !isSaved) || state.uploads.hasAttachments) {
        event.preventDefault();
      }
    };
    addEventListener("beforeunload", warn);
    return () => {
      removeEventListener("beforeunload", warn);
    };
  }, [chat, state]);
}
