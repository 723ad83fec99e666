import { decoder, encoder } from "../util/utf8.js";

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
    const { read, written } = encoder.encodeInto(text, this.#bytes.subarray(this.length));
    this.length += written;
    this.isFull = read < text.length || this.length === TEXT_BYTES_MAX;
  }

  /** Returns the text from the last character boundary at or before this byte, and the offset of that boundary. */
  from(byte: number): { offset: number; text: string } {
    let offset = Math.min(byte, this.length);
    while (((this.#bytes[offset] ?? 0) & 0xc0) === 0x80) {
      offset -= 1;
    }
    return { offset, text: decoder.decode(this.#bytes.subarray(offset, this.length)) };
  }
}
