import type { RoomMessage } from "@quorate/client";

/** Consecutive messages from one sender within this time are grouped under one name. */
const GROUP_MS = 5 * 60_000;
/** With the default font, a row is at least this high. */
const ROW_PX = { grouped: 25, first: 55 };
/** This many rows can be in view above the first unread one. */
const ROWS_BEFORE_NEW = 2;

/** A message with the layout information that the conversation needs. */
export interface Row {
  readonly message: RoomMessage;
  /** The sender's id. For a pending message, the user's own. */
  readonly senderId: number | undefined;
  /** Whether this is the first message of its day. */
  readonly isNewDay: boolean;
  /** Whether this is the first unread message. */
  readonly isFirstNew: boolean;
  /** Whether the message continues a group, so that the sender's name is omitted. */
  readonly isGrouped: boolean;
}

const assistantOf = (message: RoomMessage) => (message.state === "sent" ? message.assistant : undefined);

/** Lays out messages as rows. `readTo` is the last read seq; without it, no message is marked as new. */
export function rowsOf(messages: readonly RoomMessage[], me: number, readTo?: number): readonly Row[] {
  let before: { at: Date; senderId: number | undefined; message: RoomMessage } | undefined;
  let hasMarked = readTo === undefined;
  return messages.map((message) => {
    const at = new Date(message.sent_at);
    const senderId = message.state === "sent" ? message.sender_id : me;
    const isNewDay = before?.at.toDateString() !== at.toDateString();
    const isFirstNew = !hasMarked && message.state === "sent" && message.seq > (readTo ?? 0) && senderId !== me;
    hasMarked ||= isFirstNew;
    const isGrouped =
      before !== undefined
      && !isNewDay
      && !isFirstNew
      && !(message.state === "sent" && message.buttons?.length)
      && before.senderId === senderId
      && assistantOf(before.message) === assistantOf(message)
      && (before.message.kind === "system") === (message.kind === "system")
      && at.getTime() - before.at.getTime() < GROUP_MS;
    before = { at, senderId, message };
    return { message, senderId, isNewDay, isFirstNew, isGrouped };
  });
}

/** Returns enough rows to fill the window where a conversation opens: at its first unread message, or at its end. */
export function openingRows(rows: readonly Row[]): readonly Row[] {
  const firstNew = rows.findIndex(({ isFirstNew }) => isFirstNew);
  let from = firstNew < 0 ? rows.length : firstNew;
  let to = from;
  for (let height = 0; height < innerHeight && to - from < rows.length;) {
    height += rows[to < rows.length ? to++ : --from]?.isGrouped ? ROW_PX.grouped : ROW_PX.first;
  }
  return rows.slice(Math.max(from - ROWS_BEFORE_NEW, 0), to);
}
