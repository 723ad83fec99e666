// Writes a streaming message. docs/api/streaming.md has the protocol.

import { QuorateError, hasCode } from "../error.js";
import type { Message, NewMessage } from "../types.js";
import { sleep } from "../util/time.js";
import { type FileInfo, fileIds } from "./files.js";
import type { UserApi } from "./user-api.js";
import { TextBuffer } from "./text-buffer.js";
import { throwIfAborted } from "../util/abort.js";

/** The shortest time between two appends. Nodes pass text on less often than this. */
const APPEND_INTERVAL_MS = 100;
/** The time after which the writer appends an empty text. That keeps the message alive, and tells of a stop. */
const IDLE_INTERVAL_MS = 2000;
/** The longest time for which the writer reads tokens without a turn of the event loop. */
const READING_MS_MAX = 10;
/** The statuses of an append after which the message cannot be finished either. */
const FATAL_STATUSES = [401, 403, 404];

/** `null` and `undefined` are skipped, because the streams of language models have chunks without text. */
export type Tokens = Iterable<string | null | undefined> | AsyncIterable<string | null | undefined>;

/** The other fields of a streaming message. `text` comes before the first token. */
export interface StreamOptions extends Partial<Omit<NewMessage, "files" | "streaming">> {
  files?: readonly (FileInfo | string)[];
  /** Finishes the message with the text so far, as a reader's stop does. */
  signal?: AbortSignal | undefined;
  /** Called when the message is stored, before the first token is read. If its promise rejects, that is only logged. */
  onStart?: (seq: number) => unknown;
}

type TokenIterator = Iterator<unknown> | AsyncIterator<unknown>;

export async function streamMessage(
  quorate: UserApi,
  room: string,
  tokens: Tokens,
  { signal, onStart, files, text: beginning = "", ...fields }: StreamOptions,
): Promise<Message> {
  const iterator =
    typeof tokens === "object" && Symbol.asyncIterator in tokens
      ? tokens[Symbol.asyncIterator]()
      : tokens[Symbol.iterator]();
  try {
    throwIfAborted(signal);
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
  readonly #quorate: UserApi;
  readonly #path: { room: string; seq: number };
  readonly #text: TextBuffer;
  /** Aborted when no more text is wanted. */
  readonly #ending = new AbortController();

  constructor(quorate: UserApi, path: { room: string; seq: number }, text: TextBuffer) {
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
      // The message stays unfinished, because half an answer must not look complete.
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
    Promise.resolve(onStart?.(this.#path.seq)).catch(console.error);
    let pausedAt = performance.now();
    while (isWanted()) {
      const next = await tokens.next();
      if (next.done || !isWanted()) {
        return;
      }
      const token: unknown = next.value ?? "";
      if (typeof token !== "string") {
        throw new TypeError(`tokens: expected a string, got ${typeof token}`);
      }
      this.#text.add(token);
      // A source that computes its tokens and never waits would keep the appends from being sent.
      if (performance.now() - pausedAt >= READING_MS_MAX) {
        await sleep(0);
        pausedAt = performance.now();
      }
    }
  }

  /** Appends until no more text is wanted. Returns the message if it needs no final text. */
  async #appendAll(): Promise<Message | undefined> {
    const { signal } = this.#ending;
    let [received, appendedAt, pauseMs] = [this.#text.length, -Infinity, 0];
    // The first append is empty, and tells whether an earlier writer has left a text. If so, all appends stay empty,
    // because readers would see a mix of both texts.
    let isFirstWriter: boolean | undefined;
    for (;;) {
      try {
        await sleep(pauseMs, signal);
        pauseMs = APPEND_INTERVAL_MS;
        if ((isFirstWriter && received < this.#text.length) || performance.now() - appendedAt >= IDLE_INTERVAL_MS) {
          appendedAt = performance.now();
          const body = isFirstWriter ? this.#text.from(received) : { offset: 0, text: "" };
          const input = { path: this.#path, body, signal };
          const answer = await this.#quorate.post("/v1/rooms/{room}/messages/{seq}/append", input);
          if (answer.stop) {
            return undefined;
          }
          isFirstWriter ??= answer.received <= received;
          received = answer.received;
        }
      } catch (error) {
        if (signal.aborted) {
          return undefined;
        }
        if (error instanceof QuorateError && FATAL_STATUSES.includes(error.status)) {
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
