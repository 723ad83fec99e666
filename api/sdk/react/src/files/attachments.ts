import type { FileInfo } from "@quorate/client";
import type { Texts } from "../texts/en.js";
import { Observable } from "../ui/observable.js";

/** The maximum number of files that nodes accept in one message. */
const FILES_MAX = 10;

export interface Attachment {
  readonly key: number;
  readonly content: File;
  readonly abort: AbortController;
  state: "waiting" | "uploading" | "stored" | "failed";
  bytes: number;
  file?: FileInfo;
  error?: unknown;
}

interface Owner {
  uploadNext(): void;
  showNotice(text: (t: Texts) => string): void;
}

let keys = 0;

/** The files attached to a draft. They keep uploading while the user is in another room. */
export class Attachments extends Observable<readonly Attachment[]> {
  /** True if the user has pressed send and the message is waiting for its uploads. */
  isSendPending = false;
  /** Sends the message with its current text. */
  send: (() => void) | undefined;

  /** Set while a voice message is being recorded. */
  stopRecording: (() => void) | undefined;

  readonly #owner: Owner;

  constructor(owner: Owner) {
    super([]);
    this.#owner = owner;
  }

  get isFull(): boolean {
    return this.value.length >= FILES_MAX;
  }

  add(files: Iterable<File>): void {
    this.cancelSend();
    for (const content of files) {
      if (this.isFull) {
        this.#owner.showNotice((t) => t.tooManyFiles(FILES_MAX));
        break;
      }
      this.value = [...this.value, { key: keys++, content, abort: new AbortController(), state: "waiting", bytes: 0 }];
    }
    this.#owner.uploadNext();
  }

  remove(attachment: Attachment): void {
    attachment.abort.abort();
    this.isSendPending = false;
    this.value = this.value.filter((one) => one !== attachment);
  }

  /** Cancels the pending send, so that the message is a draft again. */
  cancelSend(): void {
    this.isSendPending = false;
    this.value = [...this.value];
  }

  retry(attachment: Attachment): void {
    this.change(attachment, { state: "waiting", bytes: 0 });
    this.#owner.uploadNext();
  }

  /**
   * Removes and returns the uploaded files. Returns `undefined` if some are not uploaded yet; `send` is then called
   * when they are, unless one fails.
   */
  take(): FileInfo[] | undefined {
    if (this.stopRecording) {
      // Stop the recording but do not send yet, because the message would not include it.
      this.stopRecording();
      this.cancelSend();
      return undefined;
    }
    const files = this.value.flatMap(({ file }) => file ?? []);
    const isReady = files.length === this.value.length;
    const hasFailed = this.value.some(({ state }) => state === "failed");
    if (hasFailed) {
      this.#owner.showNotice((t) => t.uploadsFailed);
    }
    this.isSendPending = !isReady && !hasFailed;
    this.value = isReady ? [] : this.value;
    return isReady ? files : undefined;
  }

  change(attachment: Attachment, change: Partial<Attachment>): void {
    Object.assign(attachment, change);
    this.value = [...this.value];
  }
}
