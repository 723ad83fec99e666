// Loads the user's mentions and followed threads of all rooms.

import type { Chat, MentionQuery, Message } from "@quorate/client";

/** After this many requests, `loadItems` returns what it has. The caller can go on from the cursor. */
const REQUESTS_MAX = 10;

export interface Item {
  message: Message;
  unread: number;
  mentions: number;
  /** Set for a thread. */
  replies?: number;
}

type Page = [items: Item[], nextCursor: string | undefined];

/** Loads pages until it has `wanted` items. A node limits the work for one page, so it can return a short or empty one. */
export async function loadItems(chat: Chat, isThreads: boolean, query: MentionQuery, wanted = 1): Promise<Page> {
  let [items, cursor] = await loadPage(chat, isThreads, query);
  for (let requests = 1; items.length < wanted && cursor && requests < REQUESTS_MAX; requests++) {
    const [more, next] = await loadPage(chat, isThreads, { ...query, cursor });
    [items, cursor] = [[...items, ...more], next];
  }
  return [items, cursor];
}

async function loadPage({ quorate }: Chat, isThreads: boolean, query: MentionQuery): Promise<Page> {
  if (isThreads) {
    const { threads, next_cursor } = await quorate.mentions.threads(query);
    return [threads, next_cursor];
  }
  const { mentions, next_cursor } = await quorate.mentions.list(query);
  return [mentions.map(({ message, unread }) => ({ message, unread: 0, mentions: Number(unread) })), next_cursor];
}
