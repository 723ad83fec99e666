import { type Chat, QuorateError, type Room, type RoomInfo } from "@quorate/client";

/**
 * Like `chat.open`, but tells a banned user the reason. The overview answers only `not_a_member`. `onReadable` gets a
 * room that the user may read without being a member.
 */
export async function openRoom(chat: Chat, room: string, onReadable?: (info: RoomInfo) => void): Promise<Room> {
  try {
    return await chat.open(room);
  } catch (error) {
    if (error instanceof QuorateError && error.code === "not_a_member") {
      const info = await chat.quorate.get("/v1/rooms/{room}", { path: { room } });
      onReadable?.(info);
    }
    throw error;
  }
}
