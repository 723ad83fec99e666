import { QuorateError, isRefusal } from "../error.js";
import { fileIds } from "../client/files.js";
import {
  type Draft,
  type PendingMessage,
  type RoomMessage,
  type CurrentUser,
  type StoredMessage,
  keyOf,
  toStored,
} from "./message.js";
import { randomId } from "../util/random.js";
import type { Content, Refusal, SavedInRoom } from "./saved.js";
import type { Message, NewMessage, Sent } from "../types.js";

/**
 * The maximum number of messages in a room's outbox. When it is full, `add` throws until some are sent or discarded.
 */
const WAITING_MAX = 1000;

export interface OutboxRoom {
  me(): CurrentUser;
  post(message: NewMessage): Promise<Sent>;
  /** Returns the seq of the last message that the feed has delivered. */
  lastSeq(): number;
  changed(): void;
  /** Returns where this user's unsent messages outlast the outbox. */
  saved(userId: number): SavedInRoom;
}

/**
 * Sends this client's messages to a room one at a time, and holds each until the feed delivers it back. Each message
 * has a `client_id`, so resending is safe.
 *
 * Tabs that share a storage need no lock. Each sends all saved messages in the same order, and waits for each answer
 * before it sends the next. The cluster stores only the first attempt.
 */
export class Outbox {
  readonly #room: OutboxRoom;
  readonly #resolvers = new Map<string, (message: RoomMessage) => void>();
  #messages: readonly RoomMessage[] = [];
  #loadedUserId: number;
  #isSending = false;
  #isClosed = false;

  constructor(room: OutboxRoom) {
    this.#room = room;
    this.#loadedUserId = room.me().id;
  }

  /** Returns the outbox's messages that are not in `arrived`. */
  excluding(arrived: readonly StoredMessage[]): readonly RoomMessage[] {
    if (this.#messages.length === 0) {
      return this.#messages;
    }
    const keys = new Set(arrived.map(({ key }) => key));
    return this.#messages.filter(({ key }) => !keys.has(key));
  }

  /** Queues a message. Resolves when it is stored or has failed. */
  add({ files, text = "", ...message }: Draft): Promise<RoomMessage> {
    if (this.#messages.length >= WAITING_MAX) {
      throw new RangeError(`${WAITING_MAX} messages are already waiting to be sent`);
    }
    // Throw now if the message cannot be serialized. It could never be sent, and would block all later messages.
    JSON.stringify([text, message]);
    const client_id = message.client_id ?? randomId();
    const content: Content = {
      ...message,
      text,
      ...(files
        && files.length > 0 && {
          files: files.filter((file) => typeof file !== "string"),
          fileIds: fileIds(files),
        }),
      client_id,
      sent_at: new Date().toISOString(),
    };
    const pending = this.#pendingOf(content, this.#save(content));
    const settled = new Promise<RoomMessage>((resolve) => {
      this.#resolvers.set(client_id, resolve);
    });
    this.#set([...this.#messages, pending]);
    if (!this.#isSending || this.#hasEnded || this.#messages.some(failedUnreachable)) {
      void this.send();
    }
    return settled;
  }

  /**
   * Removes a message from the outbox once it has arrived in the feed or in a page of history. This may happen before
   * the response to the send request arrives.
   */
  arrived(message: Message): void {
    if (message.client_id !== undefined && message.sender_id === this.#room.me().id) {
      this.#remove(message.client_id);
      this.#settle(message.client_id, toStored(message, this.#room.me()));
    }
  }

  /**
   * Drops the already stored messages up to sequence number `lastSeq` from the outbox, because the feed will not
   * deliver them.
   */
  dropSent(lastSeq: number): void {
    this.#set(this.#messages.filter((message) => message.state !== "sent" || message.seq > lastSeq));
  }

  /**
   * Closes the outbox and fails its pending messages. They stay saved, and the same user's next outbox for this room
   * sends them.
   */
  end(): void {
    this.#isClosed = true;
    const waiting = this.#messages.find(isPending);
    if (waiting) {
      this.#failed(waiting, new QuorateError({ detail: "the room was closed before the message was sent" }));
    }
  }

  /** Sends the pending messages in order, including those that failed because no node was reachable. */
  async send(): Promise<void> {
    if (this.#messages.some(failedUnreachable)) {
      this.#set(this.#messages.map((one) => (failedUnreachable(one) ? toPending(one) : one)));
    }
    let next = this.#next();
    if (this.#isSending) {
      return;
    }
    this.#isSending = true;
    for (; next; next = this.#nextInMemory() ?? this.#next()) {
      const { client_id } = next;
      try {
        const sent = this.#toStored(next, await this.#room.post(bodyOf(next)));
        this.#saved.remove(client_id);
        if (sent.seq > this.#room.lastSeq()) {
          this.#set(this.#messages.map((one) => (one.client_id === client_id ? sent : one)));
        } else {
          // An earlier attempt had already succeeded, and the feed will not deliver the message again.
          this.#remove(client_id);
        }
        this.#settle(client_id, sent);
      } catch (error) {
        this.#failed(next, error instanceof QuorateError ? error : new QuorateError({ detail: String(error) }));
      }
    }
    this.#isSending = false;
  }

  /** It is negative until the chat has loaded its user, which a room that was opened early may precede. */
  get #userId(): number {
    if (this.#loadedUserId < 0) {
      this.#loadedUserId = this.#room.me().id;
    }
    return this.#loadedUserId;
  }

  get #saved(): SavedInRoom {
    return this.#room.saved(this.#userId);
  }

  /** A room that was evicted from memory is not told that the chat has closed. */
  get #hasEnded(): boolean {
    return this.#isClosed || this.#room.me().id !== this.#userId;
  }

  /** Returns the next message to send. */
  #next(): PendingMessage | undefined {
    if (this.#hasEnded) {
      this.end();
    } else {
      this.#followStorage();
    }
    return this.#messages.find(isPending);
  }

  /** No other tab can change a message in memory, so a backlog there is sent without listing it again each time. */
  #nextInMemory(): PendingMessage | undefined {
    const next = this.#messages.find(isPending);
    return this.#hasEnded || next?.isSaved || this.#saved.hasWaitingInStorage() ? undefined : next;
  }

  /** Applies what an earlier outbox or another tab has saved, refused or removed. */
  #followStorage(): void {
    const saved = this.#saved.list();
    const places = new Map(saved.map(({ content }, place) => [content.client_id, place]));
    const byId = new Map(this.#messages.map((one) => [one.client_id, one]));
    const isAwaited = (one: PendingMessage) => this.#resolvers.has(one.client_id);
    const messages = this.#messages.filter(
      (one) => one.state === "sent" || !one.isSaved || isAwaited(one) || places.has(one.client_id),
    );
    for (const [place, { content, refusal, isInMemory }] of saved.entries()) {
      const known = byId.get(content.client_id);
      const restored = (): PendingMessage => ({
        ...this.#pendingOf(content, !isInMemory),
        ...(refusal && { state: "failed", error: new QuorateError(refusal) }),
      });
      if (!known) {
        const later = messages.findIndex((one) => (places.get(one.client_id ?? "") ?? -1) >= place);
        messages.splice(later < 0 ? messages.length : later, 0, restored());
      } else if (refusal && known.state === "pending" && !isAwaited(known)) {
        messages[messages.indexOf(known)] = restored();
      } else if (isInMemory && known.state !== "sent" && known.isSaved) {
        const { isSaved: _, ...unsaved } = known;
        messages[messages.indexOf(known)] = unsaved;
      }
    }
    if (messages.length !== this.#messages.length || messages.some((one, index) => one !== this.#messages[index])) {
      this.#set(messages);
    }
  }

  /**
   * Returns whether the message is in the storage. A closed outbox saves nothing, because its user may have signed out.
   * A chat that has loaded no user saves nothing either, because the next user would send the message.
   */
  #save(content: Content): boolean {
    return !this.#hasEnded && this.#userId >= 0 && this.#saved.add(content);
  }

  #pendingOf(content: Content, isSaved: boolean): PendingMessage {
    const { client_id } = content;
    return {
      ...content,
      ...(isSaved && { isSaved }),
      state: "pending",
      streaming: false,
      interrupted: false,
      key: keyOf(client_id),
      sender: this.#room.me().user,
      retry: () => {
        this.#retry(client_id);
      },
      discard: () => {
        if (this.#messages.some((one) => one.client_id === client_id && one.state === "failed")) {
          this.#remove(client_id);
        }
      },
    };
  }

  /**
   * Marks the message as failed. If no node was reachable or the session has ended, all pending messages fail too, so
   * that no later message is stored before this one.
   */
  #failed(message: PendingMessage, error: QuorateError): void {
    if (!this.#messages.some((one) => one.client_id === message.client_id)) {
      return; // The feed has already delivered the message.
    }
    const { code, status, detail, retryable, outcome, cause } = error;
    const isOwnFault = isRefused(error);
    if (isOwnFault) {
      this.#saved.refuse(message.client_id, { code, status, detail, retryable, outcome, cause } as Refusal);
    }
    this.#set(
      this.#messages.map((one) => {
        if (one.state === "sent" || (isOwnFault ? one.client_id !== message.client_id : one.state === "failed")) {
          return one;
        }
        const failed: RoomMessage = { ...one, state: "failed", error };
        this.#settle(one.client_id, failed);
        return failed;
      }),
    );
  }

  #retry(clientId: string): void {
    const message = this.#messages.find((one) => one.client_id === clientId);
    if (message?.state === "failed") {
      if (isRefused(message.error)) {
        const content = contentOf(message);
        this.#set([...this.#messages.filter((one) => one !== message), this.#pendingOf(content, this.#save(content))]);
      }
      void this.send();
    }
  }

  /** Throws if another server has answered, such as a proxy during maintenance. The message is then sent again later. */
  #toStored(message: PendingMessage, sent: Sent | undefined): StoredMessage {
    if (typeof sent?.seq !== "number") {
      throw new QuorateError({ detail: "the answer is not from a Quorate node", outcome: "unknown" });
    }
    const { status: _, ...known } = sent;
    return toStored(
      { kind: "text", ...bodyOf(message), files: message.files, ...known, sender_id: this.#room.me().id },
      this.#room.me(),
    );
  }

  #settle(clientId: string, message: RoomMessage): void {
    this.#resolvers.get(clientId)?.(message);
    this.#resolvers.delete(clientId);
  }

  #remove(clientId: string): void {
    this.#saved.remove(clientId);
    const rest = this.#messages.filter((one) => one.client_id !== clientId);
    if (rest.length < this.#messages.length) {
      this.#set(rest);
    }
  }

  #set(messages: readonly RoomMessage[]): void {
    this.#messages = messages;
    this.#room.changed();
  }
}

/**
 * Returns whether the message itself was refused. The end of a session, a captive portal's page and a proxy's 404 say
 * nothing about the message. A node's own 404 has another code.
 */
function isRefused(error: QuorateError | undefined): boolean {
  return (
    isRefusal(error)
    && error.code !== "unauthenticated"
    && !(error.code === "bad_request" && [200, 404].includes(error.status))
  );
}

function isPending(message: RoomMessage): message is PendingMessage {
  return message.state === "pending";
}

function failedUnreachable(message: RoomMessage): message is PendingMessage {
  return message.state === "failed" && !isRefused(message.error);
}

function toPending(message: PendingMessage): PendingMessage {
  const { error: _, ...rest } = message;
  return { ...rest, state: "pending" };
}

function contentOf(message: PendingMessage): Content {
  const { files, fileIds, sent_at, text } = message;
  return { ...bodyOf(message), text, files, fileIds, sent_at };
}

/** Returns the request body, without the fields that exist only in the client. */
function bodyOf(message: PendingMessage): NewMessage & { client_id: string } {
  const { text, client_id, kind, reply_to, attributes, thread, mentions, buttons } = message;
  return { text, client_id, kind, reply_to, attributes, thread, mentions, buttons, files: message.fileIds };
}
