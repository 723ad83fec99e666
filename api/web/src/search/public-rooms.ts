// A node searches either the user's rooms or one named room. So each other public room needs a request of its own.

import { type Chat, QuorateError, type RoomInfo, type SearchOptions, type SearchPage } from "@quorate/client";

/** The number of public rooms that are listed, which is the largest page that nodes give. */
const LISTED_MAX = 500;
/** The number of other rooms that one search covers. The user is told if there are more, and can choose one. */
export const SEARCHED_MAX = 20;
const RESULTS_PER_ROOM = 5;

export interface PublicResults {
  readonly pages: readonly (SearchPage & { room: RoomInfo })[];
  readonly hasMoreRooms: boolean;
}

/** Lists the public rooms with messages that the user could join, those with the most members first. */
export async function otherPublicRooms(chat: Chat, signal?: AbortSignal): Promise<RoomInfo[]> {
  const query = { public: "true" as const, limit: LISTED_MAX };
  const page = await chat.quorate.get("/v1/rooms", { query, signal }).catch(ignoreClosed);
  return (page?.rooms ?? [])
    .filter(({ room, kind, last_seq }) => kind === "public" && last_seq > 0 && !chat.room(room))
    .sort((one, other) => other.member_count - one.member_count);
}

export async function searchPublicRooms(chat: Chat, words: string, options: SearchOptions): Promise<PublicResults> {
  const rooms = await otherPublicRooms(chat, options.signal);
  const pages = [];
  // Nodes run one search of a user at a time.
  for (const room of rooms.slice(0, SEARCHED_MAX)) {
    const page = await chat.search(words, { ...options, room: room.room, limit: RESULTS_PER_ROOM }).catch(ignoreClosed);
    if (page) {
      pages.push({ ...page, room });
    }
  }
  return { pages, hasMoreRooms: rooms.length > SEARCHED_MAX };
}

/** The policy or a ban may close a room to the user, and a room may have been deleted since it was listed. */
function ignoreClosed(error: unknown): undefined {
  if (!(error instanceof QuorateError && [403, 404].includes(error.status))) {
    throw error;
  }
}
