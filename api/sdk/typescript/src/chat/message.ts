import type { BodyOf } from "../client/calls.js";
import type { EventOf } from "../events.js";
import type { QuorateError } from "../error.js";
import type { FileInfo } from "../client/files.js";
import type { Me, Message, NewMessage, Reaction } from "../types.js";
import { boundaryAt, fromUtf8, toUtf8 } from "../util/utf8.js";

/** A message to send. The text is optional if there are files. */
export interface Draft extends Partial<Omit<NewMessage, "files" | "streaming">> {
  /**
   * Files from `files.upload()` or from another message. A file given only by its id appears once the feed delivers the
   * message.
   */
  files?: readonly (FileInfo | string)[];
}

/** The parts of a message to change. `attributes` are merged, and null removes one. `files` replaces the whole list. */
export interface MessageChange extends Omit<BodyOf<"patch", "/v1/rooms/{room}/messages/{seq}">, "files" | "streaming"> {
  files?: Draft["files"];
}

/** A message that the cluster has stored. */
export interface StoredMessage extends Message {
  readonly state: "sent";
  /** A key for rendering lists. It stays the same when a pending message becomes a stored one. */
  readonly key: string;
  readonly reactions: readonly Reaction[];
  /** The number of replies in the message's thread. */
  readonly replies: number;
  /** The seq of the newest reply. */
  readonly last_reply?: number;
  /** Whether the text is still growing. */
  readonly streaming: boolean;
  /** Whether the text is incomplete, because its writer was silent for a minute. */
  readonly interrupted: boolean;
}

/** A message from this client that the cluster has not stored yet, or has refused. */
export interface PendingMessage extends Draft {
  text: string;
  readonly files?: FileInfo[];
  /** The ids of all attached files, including those that were given only by id. */
  readonly fileIds?: string[];
  readonly state: "pending" | "failed";
  readonly key: string;
  readonly client_id: string;
  readonly sender: string;
  /** The send time, by this machine's clock. */
  readonly sent_at: string;
  readonly seq?: undefined;
  readonly streaming: false;
  readonly interrupted: false;
  /** Whether the message is in the storage of the `outbox` option, and so survives a reload. */
  readonly isSaved?: boolean;
  /** The reason why sending failed. */
  readonly error?: QuorateError;
  /**
   * Resends a failed message. The message is never stored twice. If a node refused it, it moves to the back of the send
   * queue. If it reached no node, it keeps its place in the queue, and it is also resent automatically when the feed
   * reconnects or the user sends another message.
   */
  retry(): void;
  /** Drops a failed message. If `error.outcome` is "unknown", the cluster may have stored it anyway. */
  discard(): void;
}

export type RoomMessage = StoredMessage | PendingMessage;

/** A message as it appears in a page of history. */
export type LoadedMessage = Message & { reactions?: readonly Reaction[]; replies?: number; last_reply?: number };

export interface CurrentUser {
  readonly user: string;
  readonly id: number;
  readonly role: Me["role"];
  readonly guest?: boolean;
}

export function toStored(message: LoadedMessage, me: CurrentUser): StoredMessage {
  const isMine = message.sender_id === me.id && message.client_id !== undefined;
  return {
    ...message,
    state: "sent",
    key: isMine ? keyOf(message.client_id) : `seq ${message.seq}`,
    reactions: message.reactions ?? [],
    replies: message.replies ?? 0,
    streaming: message.streaming ?? false,
    interrupted: message.interrupted ?? false,
  };
}

export function keyOf(clientId: string | undefined): string {
  return `client ${clientId}`;
}

/**
 * Applies an edit event, unless the message is redacted or has a later revision. The same revision counts, because the
 * store removes a deleted file or the mention of an erased user without giving the message a new one.
 */
export function applyEdit<M extends Message>(message: M, edit: EventOf<"edit">["data"]): M {
  const { rev, text, edited_at, mentions, files = message.files, attributes = message.attributes } = edit;
  const { html, preview_rev, streaming = false, interrupted = false } = edit;
  const { buttons = message.buttons } = edit;
  if (rev < message.rev || message.redacted_at !== undefined) {
    return message;
  }
  const edited = { ...message, rev, text, edited_at, mentions, files, attributes, buttons, streaming, interrupted };
  return keepLongerText({ ...edited, html, preview_rev }, message);
}

/** Applies a delta if it makes the text of a streaming message grow. Its `offset` counts UTF-8 bytes. */
export function applyDelta<M extends Message>(message: M, delta: EventOf<"delta">["data"]): M {
  const { text: before = "" } = message;
  const bytes = toUtf8(before);
  if (!message.streaming || bytes.length < delta.offset) {
    return message;
  }
  const text = fromUtf8(bytes.subarray(0, boundaryAt(bytes, delta.offset))) + delta.text;
  return text.length > before.length ? { ...message, text } : message;
}

/** Returns `stored`, but keeps the text that deltas have added to `known` while both are streaming. */
export function keepLongerText<M extends Message>(stored: M, known: Message | undefined): M {
  const isBehind = stored.streaming && known?.streaming && (known.text ?? "").length > (stored.text ?? "").length;
  return isBehind ? { ...stored, text: known.text } : stored;
}

export function applyRedaction<M extends Message>(
  message: M,
  { rev, redacted_at, sender = message.sender }: EventOf<"redact">["data"],
): M {
  const cleared = { text: undefined, mentions: undefined, attributes: undefined, files: undefined };
  return {
    ...message,
    ...cleared,
    html: undefined,
    preview_rev: undefined,
    buttons: undefined,
    streaming: false,
    sender,
    rev: Math.max(rev, message.rev),
    redacted_at: redacted_at ?? message.sent_at,
  };
}

export function applyReaction(
  message: StoredMessage,
  event: EventOf<"reaction">["data"],
  me: CurrentUser,
): StoredMessage {
  const { key, count, user, removed = false } = event;
  const before = message.reactions.find((reaction) => reaction.key === key);
  const mine = user === me.user ? !removed : (before?.mine ?? false);
  const others = message.reactions.filter((reaction) => reaction !== before);
  if (count === 0) {
    return { ...message, reactions: others };
  }
  const reaction = { key, count, mine };
  return {
    ...message,
    reactions: before ? message.reactions.map((one) => (one === before ? reaction : one)) : [...others, reaction],
  };
}

/** Counts a new reply in the message's thread. */
export function applyReply(message: StoredMessage, reply: Message): StoredMessage {
  const isNew = reply.seq > (message.last_reply ?? 0);
  return isNew ? { ...message, replies: message.replies + 1, last_reply: reply.seq } : message;
}

/** Returns whether a message mentions the user: by name, by id or with the whole room. */
export function mentionsUser(
  { mentions, attributes }: { mentions?: readonly string[] | "room"; attributes?: Record<string, unknown> | null },
  me: { id: number; user: string } | undefined,
): boolean {
  const ids = attributes?.mention_ids;
  return (
    mentions === "room"
    || (!!mentions && !!me && (mentions.includes(me.user) || (Array.isArray(ids) && ids.includes(me.id))))
  );
}
