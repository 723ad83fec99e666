import { boundaryAt, fromUtf8, toUtf8 } from "../util/utf8.js";

/** The API's limit on the text of a message. */
const TEXT_BYTES_MAX = 64 * 1024;

/** The text of a streaming message as UTF-8. It holds only whole characters, and drops what exceeds the limit. */
export class TextBuffer {
  readonly #bytes = new Uint8Array(TEXT_BYTES_MAX);
  /** The first half of a surrogate pair whose second half has not arrived. */
  #highSurrogate = "";
  /** The number of bytes. */
  length = 0;
  isFull = false;

  add(token: string): void {
    const joined = this.#highSurrogate + token;
    const text = joined.replace(/[\ud800-\udbff]$/, "");
    this.#highSurrogate = joined.slice(text.length);
    const bytes = toUtf8(text);
    const written = boundaryAt(bytes, TEXT_BYTES_MAX - this.length);
    this.#bytes.set(bytes.subarray(0, written), this.length);
    this.length += written;
    this.isFull = written < bytes.length || this.length === TEXT_BYTES_MAX;
  }

  /** Returns the text from the last character boundary at or before this byte, and the offset of that boundary. */
  from(byte: number): { offset: number; text: string } {
    const offset = boundaryAt(this.#bytes, Math.min(byte, this.length));
    return { offset, text: fromUtf8(this.#bytes.subarray(offset, this.length)) };
  }
}
