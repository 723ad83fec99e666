import type { EventOf } from "../events.js";
import { type CurrentUser, applyEdit, applyRedaction } from "./message.js";
import type { Message, Summary } from "../types.js";

/** Nodes count mentions up to this limit. */
const MENTIONS_MAX = 100;

/**
 * Returns the summary after a new message, following "Keep count" in docs/api/streams.md. A summary may already include
 * messages that the feed delivers later.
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
    return counts ? { ...counted, read: message.seq, unread: 0, mentions: 0 } : counted;
  }
  const isMentioned = message.mentions === "room" || (message.mentions?.includes(me.user) ?? false);
  return {
    ...counted,
    unread: summary.unread + (counts ? 1 : 0),
    mentions:
      isMentioned && (counts || message.thread !== undefined)
        ? Math.min(summary.mentions + 1, MENTIONS_MAX)
        : summary.mentions,
  };
}

/** Applies a node's unread counts, unless they are older than the summary because the node is behind. */
export function withRead(summary: Summary, event: EventOf<"read">["data"]): Summary {
  const { read, unread, mentions, last_seq, muted } = event;
  return last_seq < summary.last_seq ? summary : { ...summary, read, unread, mentions, last_seq, muted };
}

/** Applies a room event. Keeps `last_seq`, because messages are counted by their own events. */
export function withRoom(summary: Summary, event: EventOf<"room">["data"]): Summary {
  if ("deleted" in event) {
    return summary;
  }
  const { title, attributes, join, retention, ...present } = event;
  return { ...summary, ...present, title, attributes, join, retention, last_seq: summary.last_seq };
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
