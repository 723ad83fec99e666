/** The maximum length of a frame. An event holds one message of at most 4 MiB, which JSON escapes can make longer. */
const FRAME_LENGTH_MAX = 32 * 2 ** 20;

export interface Frame {
  event: string;
  id: string | undefined;
  data: string;
}

/** Parses Server-Sent Events from arbitrarily split text. Accepts LF, which nodes send, and CRLF, which proxies may. */
export class SseDecoder {
  #rest = "";
  #event = "";
  #id: string | undefined;
  #data: string[] = [];
  #length = 0;

  /** Appends text and returns the frames that it completes. */
  push(text: string): Frame[] {
    const lines = (this.#rest + text).split("\n");
    this.#rest = lines.pop() ?? "";
    this.#length += text.length;
    if (this.#length > FRAME_LENGTH_MAX) {
      throw new RangeError(`an event has more than ${FRAME_LENGTH_MAX} characters`);
    }
    const frames: Frame[] = [];
    for (const line of lines) {
      const content = line.endsWith("\r") ? line.slice(0, -1) : line;
      if (content !== "") {
        this.#field(content);
      } else {
        if (this.#data.length > 0) {
          frames.push({ event: this.#event || "message", id: this.#id, data: this.#data.join("\n") });
        }
        this.#event = "";
        this.#id = undefined;
        this.#data = [];
        this.#length = this.#rest.length;
      }
    }
    return frames;
  }

  #field(line: string): void {
    const colon = line.indexOf(":");
    const name = colon < 0 ? line : line.slice(0, colon);
    const value = colon < 0 ? "" : line.slice(colon + 1).replace(/^ /, "");
    if (name === "event") {
      this.#event = value;
    } else if (name === "id") {
      this.#id = value;
    } else if (name === "data") {
      this.#data.push(value);
    }
  }
}
