import type { FileInfo } from "@quorate/client";
import { chat } from "../chat.js";
import { Observable } from "../ui/observable.js";
import { showNotice } from "../ui/notices.js";
import { t } from "../texts.js";

/** The maximum number of files that nodes accept in one message. */
const FILES_MAX = 10;
/**
 * The maximum number of concurrent uploads; others wait. Browsers open only six connections to a node, and the feed and
 * other requests need some.
 */
const UPLOADS_MAX = 2;

export interface Attachment {
  readonly key: number;
  readonly content: File;
  readonly abort: AbortController;
  state: "waiting" | "uploading" | "stored" | "failed";
  bytes: number;
  file?: FileInfo;
  error?: unknown;
}

/** The attachments by room or thread. An entry exists while it has files or its composer is shown. */
const byDraft = new Map<string, Attachments>();
let uploads = 0;
let keys = 0;

/** The files attached to a draft. They keep uploading while the user is in another room. */
export class Attachments extends Observable<readonly Attachment[]> {
  /** True if the user has pressed send and the message is waiting for its uploads. */
  isSendPending = false;
  /** Sends the message with its current text. */
  send: (() => void) | undefined;

  /** Set while a voice message is being recorded. */
  stopRecording: (() => void) | undefined;

  static of(draftId: string): Attachments {
    const attachments = byDraft.get(draftId) ?? new Attachments([]);
    byDraft.set(draftId, attachments);
    return attachments;
  }

  /** Drops the entry of a composer that has been closed, unless it has files. */
  static leave(draftId: string): void {
    const attachments = byDraft.get(draftId);
    // Check later, because changing the language unmounts the composer and mounts it again immediately.
    queueMicrotask(() => {
      if (attachments?.value.length === 0 && !attachments.isWatched) {
        byDraft.delete(draftId);
      }
    });
  }

  get isFull(): boolean {
    return this.value.length >= FILES_MAX;
  }

  add(files: Iterable<File>): void {
    this.cancelSend();
    for (const content of files) {
      if (this.isFull) {
        showNotice(t.tooManyFiles(FILES_MAX));
        break;
      }
      this.value = [...this.value, { key: keys++, content, abort: new AbortController(), state: "waiting", bytes: 0 }];
    }
    Attachments.#uploadNext();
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
    this.#change(attachment, { state: "waiting", bytes: 0 });
    Attachments.#uploadNext();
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
      showNotice(t.uploadsFailed);
    }
    this.isSendPending = !isReady && !hasFailed;
    this.value = isReady ? [] : this.value;
    return isReady ? files : undefined;
  }

  static #uploadNext(): void {
    for (const attachments of byDraft.values()) {
      for (const attachment of attachments.value) {
        if (attachment.state === "waiting" && uploads < UPLOADS_MAX) {
          void attachments.#upload(attachment);
        }
      }
    }
  }

  async #upload(attachment: Attachment): Promise<void> {
    uploads += 1;
    this.#change(attachment, { state: "uploading" });
    try {
      const file = await chat.files.upload(attachment.content, {
        signal: attachment.abort.signal,
        onProgress: (bytes) => {
          this.#change(attachment, { bytes });
        },
      });
      this.#change(attachment, { state: "stored", file });
    } catch (error) {
      this.#change(attachment, { state: "failed", error });
    }
    uploads -= 1;
    Attachments.#uploadNext();
    if (this.isSendPending) {
      this.send?.();
    }
  }

  #change(attachment: Attachment, change: Partial<Attachment>): void {
    Object.assign(attachment, change);
    this.value = [...this.value];
  }
}

export function hasAttachments(): boolean {
  return [...byDraft.values()].some(({ value }) => value.length > 0);
}

// Drop all attachments on sign-out, so that nothing is uploaded or sent as the next user.
chat.subscribe(() => {
  if (!chat.me) {
    for (const attachments of byDraft.values()) {
      for (const attachment of attachments.value) {
        attachments.remove(attachment);
      }
    }
    byDraft.clear();
  }
});
