// Asks for confirmation before the user leaves the page with unsent messages, which would be lost.

import type { Chat, PendingMessage } from "@quorate/client";
import { useEffect } from "react";
import { useUi } from "../context/ui.js";

export function unsentOf(chat: Chat): readonly PendingMessage[] {
  return chat.rooms.flatMap((room) => room.unsent);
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
