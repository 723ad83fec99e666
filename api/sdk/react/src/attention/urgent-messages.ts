// The messages that `UnreadList` shows first: unread mentions, and flagged messages.

import type { Message, Room } from "@quorate/client";
import { useEffect, useState } from "react";
import { useUi } from "../context/ui.js";
import { loadItems } from "../mentions/pages.js";
import { useLoaded } from "../ui/loaded.js";

/** This many of the newest unread mentions of all rooms are loaded. Older ones are not shown first. */
const MENTIONS_MAX = 500;

const mentionsIn = (room: Room | undefined) => (room ? room.mentions + room.threadMentions : 0);

/** Returns the unread mentions of all rooms, oldest first. Reading all those of a room needs no request. */
export function useUnreadMentions(): Message[] {
  const { chat } = useUi();
  const counts = chat.attention.rooms.filter(mentionsIn).map((room) => `${room.summary.id}/${mentionsIn(room)}`);
  const [last, setLast] = useState({ counts, loads: 0 });
  const hasNewCount = counts.some((count) => !last.counts.includes(count));
  if (hasNewCount || counts.length !== last.counts.length) {
    setLast({ counts, loads: last.loads + Number(hasNewCount) });
  }
  const { value, reload } = useLoaded(async () => {
    const query = { unread: true, limit: MENTIONS_MAX };
    const [items] = counts.length > 0 ? await loadItems(chat, false, query, MENTIONS_MAX) : [[]];
    return items.map(({ message }) => message).reverse();
  }, [chat, last.loads]);
  useReloadOnChange(value, reload);
  // The counts fall before the node has the read marker, so a list that loads in between is out of date.
  useEffect(
    () =>
      chat.on("read", ({ room }) => {
        if (mentionsIn(chat.room(room)) > 0) {
          reload();
        }
      }),
    [chat],
  );
  return value?.filter(({ room }) => mentionsIn(chat.room(room)) > 0) ?? [];
}

/** Returns the newest `max` of the flagged messages outside threads, oldest first. Each needs a request. */
export function useFlaggedMessages(room: Room, max: number): Message[] {
  const { chat } = useUi();
  const seqs = max > 0 ? chat.attention.flaggedMessages(room).slice(-max) : [];
  // One that fails to load still counts among the room's unread messages.
  const load = (seq: number) =>
    chat.quorate.get("/v1/rooms/{room}/messages/{seq}", { path: { room: room.name, seq } }).catch(() => []);
  const { value, reload } = useLoaded(async () => (await Promise.all(seqs.map(load))).flat(), [room, seqs.join()]);
  useReloadOnChange(value, reload);
  return value?.filter(({ seq }) => seqs.includes(seq)) ?? [];
}

function useReloadOnChange(messages: readonly Message[] | undefined, reload: () => void): void {
  const { chat } = useUi();
  useEffect(() => {
    const changed = ({ room, seq }: { room: string; seq: number }) => {
      if (messages?.some((one) => one.room === room && one.seq === seq)) {
        reload();
      }
    };
    const stops = [chat.on("edit", changed), chat.on("redact", changed)];
    return () => {
      for (const stop of stops) {
        stop();
      }
    };
  }, [chat, messages]);
}
