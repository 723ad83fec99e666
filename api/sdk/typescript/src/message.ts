import type { EventOf } from "./events.js";
import type { QuorateError } from "./error.js";
import type { FileInfo } from "./files.js";
import type { Message, NewMessage, Reaction } from "./types.js";

/** A message to send. With files it needs no text. */
export interface Draft extends Partial<Omit<NewMessage, "files">> {
  /** As `files.upload()` gives them, or another message has them. One given by its id shows when the feed brings it. */
  files?: readonly (FileInfo | string)[];
}

/** A message that the store has. */
export interface StoredMessage extends Message {
  readonly state: "sent";
  /** Stays the same when a pending message becomes a stored one: a key for lists. */
  readonly key: string;
  readonly reactions: readonly Reaction[];
  /** How many answers the message has in its thread. */
  readonly replies: number;
  /** The seq of the newest of them. */
  readonly last_reply?: number;
}

/** A message of this client that the store does not have yet, or has refused. */
export interface PendingMessage extends Draft {
  text: string;
  readonly files?: FileInfo[];
  /** Of all its files, also those that were given by their ids. */
  readonly fileIds?: string[];
  readonly state: "pending" | "failed";
  readonly key: string;
  readonly client_id: string;
  readonly sender: string;
  /** By this machine's clock. */
  readonly sent_at: string;
  readonly seq?: undefined;
  /** Why it has failed. */
  readonly error?: QuorateError;
  /**
   * Sends a failed message again, and never stores it twice. A refused one goes after those that wait. One that has found
   * no node keeps its place, and is also sent when the feed is connected again or the user sends another.
   */
  retry(): void;
  /** Forgets a failed message. With `error.outcome` "unknown" the store may have it all the same. */
  discard(): void;
}

export type RoomMessage = StoredMessage | PendingMessage;

/** A message as pages have it. */
export type LoadedMessage = Message & { reactions?: readonly Reaction[]; replies?: number; last_reply?: number };

export interface Self {
  readonly user: string;
  readonly id: number;
}

export function stored(message: LoadedMessage, me: Self): StoredMessage {
  const isMine = message.sender_id === me.id && message.client_id !== undefined;
  return {
    ...message,
    state: "sent",
    key: isMine ? keyOf(message.client_id) : `seq ${message.seq}`,
    reactions: message.reactions ?? [],
    replies: message.replies ?? 0,
  };
}

export function keyOf(clientId: string | undefined): string {
  return `client ${clientId}`;
}

/** Events of edits carry the text as it is now, so that a later one may have brought it already. */
export function edited<M extends Message>(message: M, { rev, text, edited_at, mentions }: EventOf<"edit">["data"]): M {
  if (rev <= message.rev || message.redacted_at !== undefined) {
    return message;
  }
  return { ...message, rev, text, edited_at, mentions };
}

export function redacted<M extends Message>(message: M, { rev, redacted_at }: EventOf<"redact">["data"]): M {
  const gone = { text: undefined, mentions: undefined, attributes: undefined, files: undefined };
  return { ...message, ...gone, rev: Math.max(rev, message.rev), redacted_at: redacted_at ?? message.sent_at };
}

export function reacted(message: StoredMessage, event: EventOf<"reaction">["data"], me: Self): StoredMessage {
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

/** One more answer in the thread that the message begins. */
export function answered(message: StoredMessage, answer: Message): StoredMessage {
  const isNew = answer.seq > (message.last_reply ?? 0);
  return isNew ? { ...message, replies: message.replies + 1, last_reply: answer.seq } : message;
}
