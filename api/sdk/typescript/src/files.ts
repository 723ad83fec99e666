import type { Quorate } from "./quorate.js";
import type { components } from "./schema.js";
import { guarded } from "./store.js";
import { type Progress, receiving, sending } from "./transfer.js";

/** A file that the store has. `type` is what the nodes found in its bytes. */
export type FileInfo = components["schemas"]["File"];

export interface TransferOptions {
  onProgress?: Progress;
  signal?: AbortSignal;
}

export interface UploadOptions extends TransferOptions {
  /** Default: the name of a `File`. */
  name?: string;
}

/** Asks for a smaller picture, for a box of so many pixels. */
export interface PictureSize {
  width?: number;
  height?: number;
}

export interface LinkOptions extends PictureSize {
  /** Asks for a new link, from a node that answers now. For when the last one has failed. */
  fresh?: boolean;
}

interface Link {
  readonly path: Promise<string>;
  /** By `Date.now()`, which goes on while the machine sleeps. Infinite while the answer is on its way. */
  keptUntil: number;
}

/** Links in memory. Beyond it, the oldest goes. */
const LINKS_MAX = 1000;
/** A link is given out until this part of its time has passed, so that there is time to use it. */
const LINK_KEPT = 0.8;
/** However wrong this machine's clock is, a link is kept no longer. */
const LINK_KEPT_MAX_MS = 300_000;
/** Beside `attemptMs`, a node may be silent for so long: it copies the file from or to others, or makes a picture. */
const SILENCE_MS = 10_000;
/** After an upload it gets more time, as if it copied this slowly. */
const COPIED_BYTES_PER_MS = 5000;

/** Uploads, downloads and links, at whichever node answers. */
export class Files {
  readonly #quorate: Quorate;
  readonly #links = new Map<string, Link>();

  /** @internal */
  constructor(quorate: Quorate) {
    this.#quorate = quorate;
    // The next user gets no link of this one.
    quorate.subscribe(() => {
      this.#links.clear();
    });
  }

  /** Resolves when a majority of the nodes has the file. If the node fails, the upload begins again at another. */
  async upload(content: Blob, options: UploadOptions = {}): Promise<FileInfo> {
    const { name = (content as Partial<File>).name, signal } = options;
    // A folder, or a file that is gone, would look like a lost connection.
    await content.slice(0, 1).arrayBuffer();
    const answer = await this.#quorate.transfer(
      "post",
      "/v1/files",
      { query: { name }, signal, headers: { "content-type": "application/octet-stream" } },
      sending(content, progressOf(options)),
      SILENCE_MS + Math.round(content.size / COPIED_BYTES_PER_MS),
    );
    return JSON.parse(await answer.text()) as FileInfo;
  }

  /** The whole file, in memory. To stream it, `fetch` its link. */
  async download(id: string, options: TransferOptions & PictureSize = {}): Promise<Blob> {
    const { width, height, signal } = options;
    const input = { path: { file: id }, query: { width, height }, signal };
    return this.#quorate.transfer("get", "/v1/files/{file}", input, receiving(progressOf(options)), SILENCE_MS);
  }

  /** A URL for `<img>`, `<audio>` and `<video>`, at the node that answered last. It works for some minutes. */
  async link(id: string, { width, height, fresh = false }: LinkOptions = {}): Promise<string> {
    const kept = this.#links.get(id);
    const isGood = kept && (fresh ? kept.keptUntil === Infinity : kept.keptUntil > Date.now());
    const path = await (isGood ? kept : this.#ask(id)).path;
    const size = Object.entries({ width, height }).map(([side, pixels]) =>
      pixels === undefined ? "" : `&${side}=${pixels}`,
    );
    return this.#quorate.node + path + size.join("");
  }

  #ask(id: string): Link {
    const link: Link = {
      keptUntil: Infinity,
      path: this.#quorate.post("/v1/files/{file}/link", { path: { file: id } }).then(
        ({ url, expires_at }) => {
          const now = Date.now();
          link.keptUntil = now + Math.min((Date.parse(expires_at) - now) * LINK_KEPT, LINK_KEPT_MAX_MS);
          return url;
        },
        (error: unknown) => {
          link.keptUntil = 0;
          throw error;
        },
      ),
    };
    this.#links.delete(id);
    this.#links.set(id, link);
    if (this.#links.size > LINKS_MAX) {
      const [oldest = ""] = this.#links.keys();
      this.#links.delete(oldest);
    }
    return link;
  }
}

function progressOf({ onProgress }: TransferOptions): Progress {
  return (bytes, total) => {
    guarded(() => onProgress?.(bytes, total));
  };
}
