// Finds the rooms for `references.tsx`. It is loaded at its first use.

import { type Chat, QuorateError, type RoomInfo } from "@quorate/client";
import type { ReactNode } from "react";
import { useToolTexts } from "../composer/tools/texts.js";
import type { Ui } from "../context/ui.js";
import { withoutOverrides } from "../ui/bidi.js";
import { Icon } from "../ui/icons.js";

const SUGGESTED_MAX = 6;
/** The search for public rooms starts once the user has stopped typing for this long. */
const PAUSE_MS = 150;
/** The answers of this time are kept. When there are too many, further names stay text until it is over. */
const KEPT_MS = 60_000;
const KEPT_MAX = 200;

/** By user, so that the next one who signs in gets no answer of the previous one. */
const answers = new WeakMap<Chat, Map<string, Promise<string | undefined>>>();

/** Returns the title of a room that is not in memory, if the user may see it. */
export async function lookUp(chat: Chat, room: string): Promise<string | undefined> {
  const kept = answers.get(chat) ?? new Map<string, Promise<string | undefined>>();
  answers.set(chat, kept);
  const key = `${chat.me?.id}/${room}`;
  if (!kept.has(key) && kept.size < KEPT_MAX) {
    const answer = chat.quorate.get("/v1/rooms/{room}", { path: { room } }).then(
      ({ title }) => title ?? room,
      (error: unknown) => {
        if (!(error instanceof QuorateError) || error.retryable) {
          kept.delete(key);
        }
        return undefined;
      },
    );
    kept.set(key, answer);
    setTimeout(() => kept.delete(key), KEPT_MS);
  }
  return kept.get(key);
}

let searches = 0;

/** Returns the listed rooms that the node finds for the typed text. A later call cancels one that is still waiting. */
export async function findPublic(chat: Chat, typed = ""): Promise<readonly RoomInfo[]> {
  const search = ++searches;
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS));
  return search === searches && /\p{L}/u.test(typed)
    ? (await chat.quorate.get("/v1/rooms", { query: { public: "true", q: typed, limit: 20 } })).rooms
    : [];
}

/** Returns the rooms in whose name or title a word begins with the typed text. The user's own come first. */
export function optionsOf(ui: Ui, typed: string, others: readonly RoomInfo[]) {
  const { chat } = ui;
  const own = chat.rooms.filter((room) => !room.others && room.summary.kind !== "direct").map(({ summary }) => summary);
  const needle = fold(typed);
  const rankOf = (label: string) => {
    const at = label.indexOf(needle);
    // Enter must send `see #12`, also if a room is called `team-12`.
    const isInside = at > 0 && /\p{L}/u.test(needle) && !/[a-z\d]/u.test(label.charAt(at - 1));
    return label === needle ? 0 : at === 0 ? 1 : isInside ? 2 : Infinity;
  };
  return (
    [...own, ...others.filter(({ room }) => !chat.room(room))]
      .map(({ room, title = room, kind, join, archived }) => ({
        room,
        title: withoutOverrides(title),
        isPrivate: kind !== "public" && join !== "open",
        rank: Math.min(rankOf(fold(room)), rankOf(fold(title))) + (archived ? 3 : 0),
      }))
      // What the node finds arrives later, and must not take the place that Enter is about to choose.
      .map((one, index) => (index < own.length || one.rank === 0 ? one : { ...one, rank: one.rank + 6 }))
      .filter(({ room, rank }) => rank < Infinity && !/[#＃]/u.test(room))
      .sort((one, other) => one.rank - other.rank)
      .slice(0, SUGGESTED_MAX)
      .map(({ room, title, isPrivate }) => ({
        text: `#${room}`,
        view: (
          <>
            <span className="qr-room-sign">{isPrivate ? <Icon name="lock" /> : "#"}</span>
            <span className="qr-name">
              <bdi>{title}</bdi> <small>{isPrivate ? <PrivateNote room={room} /> : title !== room && `#${room}`}</small>
            </span>
          </>
        ),
      }))
  );
}

function PrivateNote({ room }: { room: string }): ReactNode {
  return useToolTexts().privateLink(room);
}

function fold(text: string): string {
  return text.normalize("NFKD").replace(/\p{M}/gu, "").toLowerCase();
}
