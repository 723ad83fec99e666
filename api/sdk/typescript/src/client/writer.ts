// Writes a streaming message. docs/api/streaming.md has the protocol.

import { hasCode } from "../error.js";
import type { Message, NewMessage } from "../types.js";
import { sleep } from "../util/time.js";
import { type FileInfo, fileIds } from "./files.js";
import type { Quorate } from "./quorate.js";
import { TextBuffer } from "./text-buffer.js";

/** The shortest time between two appends. Nodes pass text on less often than this. */
const APPEND_INTERVAL_MS = 100;
/** The time after which the writer appends an empty text. That keeps the message alive, and tells of a stop. */
const IDLE_INTERVAL_MS = 2000;
/** The errors of an append after which the message cannot be finished either. */
const FATAL_CODES = ["unauthenticated", "forbidden", "not_found"] as const;

export type Tokens = Iterable<string> | AsyncIterable<string>;

/** The other fields of a streaming message. `text` comes before the first token. */
export interface StreamOptions extends Partial<Omit<NewMessage, "files" | "streaming">> {
  files?: readonly (FileInfo | string)[];
  /** Finishes the message with the text so far, as a reader's stop does. */
  signal?: AbortSignal | undefined;
  /** Called when the message is stored, before the first token is read. */
  onStart?: (seq: number) => void;
}

type TokenIterator = Iterator<unknown> | AsyncIterator<unknown>;

export async function streamMessage(
  quorate: Quorate,
  room: string,
  tokens: Tokens,
  { signal, onStart, files, text: beginning = "", ...fields }: StreamOptions,
): Promise<Message> {
  const iterator =
    typeof tokens === "object" && Symbol.asyncIterator in tokens
      ? tokens[Symbol.asyncIterator]()
      : tokens[Symbol.iterator]();
  try {
    signal?.throwIfAborted();
    const text = new TextBuffer();
    text.add(beginning);
    // The signal does not cancel this request, because nobody would finish a message that it had stored.
    const body = { ...fields, text: text.from(0).text, files: files && fileIds(files), streaming: true };
    const { seq } = await quorate.post("/v1/rooms/{room}/messages", { path: { room }, body });
    const writer = new Writer(quorate, { room, seq }, text);
    const earlier = fields.client_id === undefined ? undefined : await writer.finishedMessage();
    return earlier ?? (await writer.write(iterator, signal, onStart));
  } finally {
    // Do not wait, because a generator closes only when its pending token has arrived.
    (async () => iterator.return?.())().catch(() => undefined);
  }
}

/** Reads tokens and appends them concurrently, so that a slow node does not hold up the source. */
class Writer {
  readonly #quorate: Quorate;
  readonly #path: { room: string; seq: number };
  readonly #text: TextBuffer;
  /** Aborted when no more text is wanted. */
  readonly #ending = new AbortController();

  constructor(quorate: Quorate, path: { room: string; seq: number }, text: TextBuffer) {
    this.#quorate = quorate;
    this.#path = path;
    this.#text = text;
  }

  async write(tokens: TokenIterator, signal: AbortSignal | undefined, onStart: StreamOptions["onStart"]) {
    const end = () => {
      this.#ending.abort();
    };
    signal?.addEventListener("abort", end);
    if (signal?.aborted) {
      end();
    }
    let failure: { error: unknown } | undefined;
    void this.#read(tokens, onStart).then(end, (error: unknown) => {
      failure = this.#ending.signal.aborted ? undefined : { error };
      end();
    });
    const finishedElsewhere = await this.#appendAll().finally(() => {
      signal?.removeEventListener("abort", end);
      end();
    });
    if (failure) {
      // The error of the source matters more than an error of this request.
      await this.#finish().catch(() => undefined);
      throw failure.error;
    }
    return finishedElsewhere ?? this.#finish();
  }

  /** Returns the message if it was redacted, or finished by another writer with the same `client_id`. */
  async finishedMessage(): Promise<Message | undefined> {
    const message = await this.#quorate.get("/v1/rooms/{room}/messages/{seq}", { path: this.#path });
    return message.redacted_at === undefined && (message.streaming || message.interrupted) ? undefined : message;
  }

  async #read(tokens: TokenIterator, onStart: StreamOptions["onStart"]): Promise<void> {
    const isWanted = () => !this.#ending.signal.aborted && !this.#text.isFull;
    onStart?.(this.#path.seq);
    while (isWanted()) {
      const next = await tokens.next();
      if (next.done || !isWanted()) {
        return;
      }
      if (typeof next.value !== "string") {
        throw new TypeError(`tokens: expected a string, got ${typeof next.value}`);
      }
      this.#text.add(next.value);
    }
  }

  /** Appends until no more text is wanted. Returns the message if it needs no final text. */
  async #appendAll(): Promise<Message | undefined> {
    const { signal } = this.#ending;
    let [received, appendedAt, pauseMs] = [this.#text.length, performance.now(), APPEND_INTERVAL_MS];
    for (;;) {
      try {
        await sleep(pauseMs, signal);
        pauseMs = APPEND_INTERVAL_MS;
        if (received < this.#text.length || performance.now() - appendedAt >= IDLE_INTERVAL_MS) {
          appendedAt = performance.now();
          const input = { path: this.#path, body: this.#text.from(received), signal };
          const answer = await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/append", input);
          if (answer.stop) {
            return undefined;
          }
          received = answer.received;
        }
      } catch (error) {
        if (signal.aborted) {
          return undefined;
        }
        if (FATAL_CODES.some((code) => hasCode(error, code))) {
          throw error;
        }
        const finished = hasCode(error, "conflict") && (await this.finishedMessage().catch(() => undefined));
        if (finished) {
          return finished;
        }
        // A later append or the final text has this text too.
        pauseMs = IDLE_INTERVAL_MS;
      }
    }
  }

  async #finish(): Promise<Message> {
    const body = { text: this.#text.from(0).text, streaming: false as const };
    try {
      return await this.#quorate.patch("/v1/rooms/{room}/messages/{seq}", { path: this.#path, body });
    } catch (error) {
      const finished = hasCode(error, "conflict") && (await this.finishedMessage());
      if (finished) {
        return finished;
      }
      throw error;
    }
  }
}
