import type { CallOptions } from "./calls.js";
import type { Quorate } from "./quorate.js";
import type { components } from "../schema.js";
import type { MessagePlace } from "../types.js";
import { runCallback } from "../util/store.js";
import { type Progress, downloadTransfer, uploadTransfer } from "./transfer.js";

/** An uploaded file. The nodes detect `type` from its content. */
export type FileInfo = components["schemas"]["File"];

export interface TransferOptions {
  onProgress?: Progress;
  signal?: AbortSignal;
}

export interface UploadOptions extends TransferOptions {
  /** The file name. Default: the content's own name, if it is a `File`. */
  name?: string;
}

/** Requests a picture scaled down to fit a box of this size, in pixels. */
export interface PictureSize {
  width?: number;
  height?: number;
}

export interface LinkOptions extends PictureSize {
  /** Bypasses the cache and gets a new link from a working node. Use it when the previous link has failed. */
  fresh?: boolean;
}

interface Link {
  readonly path: Promise<string>;
  /**
   * When the cache entry expires, by `Date.now()`, which advances while the machine sleeps. Infinite while the request
   * is in flight.
   */
  cachedUntil: number;
}

/** The maximum number of cached links. The oldest is evicted first. */
const LINKS_MAX = 1000;
/** The fraction of its lifetime for which a link is cached, so that callers have time left to use it. */
const LINK_CACHE_FRACTION = 0.8;
/** The maximum time for which a link is cached, in case this machine's clock is wrong. */
const LINK_CACHE_MAX_MS = 300_000;
/** Time added to `attemptMs`, because a node may be silent while it replicates a file or scales a picture. */
const SILENCE_MS = 10_000;
/** The slowest replication rate to expect. After an upload, the node gets extra time based on it. */
const REPLICATED_BYTES_PER_MS = 5000;

/** Uploads files, downloads them and creates links to them, with failover between nodes. */
export class Files {
  readonly #quorate: Quorate;
  readonly #links = new Map<string, Link>();
  /** The forward that has last shown each file. It has the same bound as the links. */
  readonly #forwards = new Map<string, MessagePlace>();

  /** @internal */
  constructor(quorate: Quorate) {
    this.#quorate = quorate;
    // Clear the cache when the session changes, so that the next user does not get this user's links.
    quorate.subscribe(() => {
      this.#links.clear();
    });
  }

  /** @internal */
  reachThrough(id: string, forward: MessagePlace): void {
    remember(this.#forwards, id, forward);
  }

  /**
   * Uploads a file, and resolves when a majority of the nodes has it. If the node fails, the upload restarts on
   * another.
   */
  async upload(content: Blob, options: UploadOptions = {}): Promise<FileInfo> {
    const { name = (content as Partial<File>).name, signal } = options;
    // Read one byte first. Otherwise the error for a folder or a deleted file would look like a lost connection.
    // The blobs of React Native cannot read themselves.
    await (content.slice(0, 1) as Partial<Blob>).arrayBuffer?.();
    const response = await this.#quorate.transfer(
      "post",
      "/v1/files",
      { query: { name }, signal, headers: { "content-type": "application/octet-stream" } },
      uploadTransfer(content, progressOf(options)),
      SILENCE_MS + Math.round(content.size / REPLICATED_BYTES_PER_MS),
    );
    return JSON.parse(await new Response(response).text()) as FileInfo;
  }

  /** Downloads the whole file into memory. To stream it, `fetch` its link. */
  async download(id: string, options: TransferOptions & PictureSize = {}): Promise<Blob> {
    const { width, height, signal } = options;
    const input = { path: { file: id }, query: { width, height, ...this.#forwards.get(id) }, signal };
    return this.#quorate.transfer("get", "/v1/files/{file}", input, downloadTransfer(progressOf(options)), SILENCE_MS);
  }

  /**
   * Returns a URL for `<img>`, `<audio>` or `<video>` on the node that serves reads. It expires after a few minutes.
   */
  async link(id: string, { width, height, fresh = false }: LinkOptions = {}): Promise<string> {
    const cached = this.#links.get(id);
    const isUsable = cached && (fresh ? cached.cachedUntil === Infinity : cached.cachedUntil > Date.now());
    const path = await (isUsable ? cached : this.#requestLink(id)).path;
    const size = Object.entries({ width, height }).map(([side, pixels]) =>
      pixels === undefined ? "" : `&${side}=${pixels}`,
    );
    return this.#quorate.readNode + path + size.join("");
  }

  /** Deletes a file, for its uploader and for admins. Messages then show it as `removed`. */
  async delete(id: string, options: CallOptions = {}): Promise<void> {
    await this.#quorate.delete("/v1/files/{file}", { ...options, path: { file: id } });
    this.#links.delete(id);
  }

  #requestLink(id: string): Link {
    const link: Link = {
      cachedUntil: Infinity,
      path: this.#quorate.post("/v1/files/{file}/link", { path: { file: id }, query: this.#forwards.get(id) }).then(
        ({ url, expires_at }) => {
          const now = Date.now();
          link.cachedUntil = now + Math.min((Date.parse(expires_at) - now) * LINK_CACHE_FRACTION, LINK_CACHE_MAX_MS);
          return url;
        },
        (error: unknown) => {
          link.cachedUntil = 0;
          throw error;
        },
      ),
    };
    remember(this.#links, id, link);
    return link;
  }
}

function remember<T>(byFile: Map<string, T>, id: string, value: T): void {
  byFile.delete(id);
  byFile.set(id, value);
  if (byFile.size > LINKS_MAX) {
    const [oldest = ""] = byFile.keys();
    byFile.delete(oldest);
  }
}

function progressOf({ onProgress }: TransferOptions): Progress {
  return (bytes, total) => {
    runCallback(() => onProgress?.(bytes, total));
  };
}

export function fileIds(files: readonly (FileInfo | string)[]): string[] {
  return files.map((file) => (typeof file === "string" ? file : file.id));
}
