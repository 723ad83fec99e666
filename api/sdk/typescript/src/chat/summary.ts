import type { EventOf } from "../events.js";
import { type CurrentUser, applyEdit, applyRedaction } from "./message.js";
import type { Message, Summary } from "../types.js";

/** Nodes count mentions up to this limit. */
const MENTIONS_MAX = 100;

/**
 * Returns the room's summary after a new message, with the unread counts updated as described in
 * docs/api/streams.md. The summary may already include this message, because it can be newer than the feed.
 */
export function withMessage(summary: Summary, message: Message, me: CurrentUser): Summary {
  const before = summary.last_message;
  const last_message = before && before.seq > message.seq ? before : message;
  if (message.seq <= summary.last_seq) {
    return { ...summary, last_message };
  }
  const counted = { ...summary, last_message, last_seq: message.seq };
  const counts = (message.count ?? 0) > (before?.count ?? 0);
  if (message.sender_id === me.id) {
    return counts ? { ...counted, read: message.seq, unread: 0, mentions: 0, first_unread: undefined } : counted;
  }
  const isMentioned = message.mentions === "room" || (message.mentions?.includes(me.user) ?? false);
  return {
    ...counted,
    unread: summary.unread + (counts ? 1 : 0),
    first_unread: counts && summary.unread === 0 ? message.seq : summary.first_unread,
    mentions:
      isMentioned && (counts || message.thread !== undefined)
        ? Math.min(summary.mentions + 1, MENTIONS_MAX)
        : summary.mentions,
  };
}

/**
 * Applies the unread counts of a `read` event. They are ignored if they are older than the summary, which happens when
 * the node that sent them is lagging.
 */
export function withRead(summary: Summary, event: EventOf<"read">["data"]): Summary {
  const { read, unread, first_unread, mentions, last_seq, muted } = event;
  return last_seq < summary.last_seq ? summary : { ...summary, read, unread, first_unread, mentions, last_seq, muted };
}

/** Applies those parts of a `read` event that do not depend on how far the user has read the room. */
export function withThreadCounts(summary: Summary, event: EventOf<"read">["data"]): Summary {
  const { thread_unread, thread_mentions, edit_mentions, level, last_seq } = event;
  const isSame = edit_mentions === summary.edit_mentions && level === summary.level;
  const base = isSame ? summary : { ...summary, edit_mentions, level };
  return last_seq < summary.last_seq ? base : { ...base, thread_unread, thread_mentions };
}

/**
 * Applies a `room` event to the summary. It leaves `last_seq` unchanged, so that each `message` event that follows is
 * still counted as new.
 */
export function withRoom(summary: Summary, event: EventOf<"room">["data"]): Summary {
  if ("deleted" in event) {
    return summary;
  }
  const { title, attributes, join, retention, send, slow_ms, hide_history, archived, listed, ...present } = event;
  const optional = { title, attributes, join, retention, send, slow_ms, hide_history, archived, listed };
  const { members_may, matrix_call } = event;
  return { ...summary, ...present, ...optional, members_may, matrix_call, last_seq: summary.last_seq };
}

export function withEdit(summary: Summary, event: EventOf<"edit"> | EventOf<"redact">): Summary {
  const last = summary.last_message;
  if (last?.seq !== event.data.seq) {
    return summary;
  }
  return {
    ...summary,
    last_message: event.event === "edit" ? applyEdit(last, event.data) : applyRedaction(last, event.data),
  };
}
