import type { Chat } from "@quorate/client";
import type { Texts } from "../texts/en.js";
import { type Attachment, Attachments } from "./attachments.js";

/**
 * The maximum number of concurrent uploads; others wait. Browsers open only six connections to a node, and the feed and
 * other requests need some.
 */
const UPLOADS_MAX = 2;

/** Holds the attachments of all drafts, and uploads them. */
export class Uploads {
  /** The attachments by room or thread. An entry exists while it has files or its composer is shown. */
  readonly #byDraft = new Map<string, Attachments>();
  #running = 0;

  constructor(
    readonly chat: Chat,
    readonly showNotice: (text: (t: Texts) => string) => void,
  ) {}

  get hasAttachments(): boolean {
    return [...this.#byDraft.values()].some(({ value }) => value.length > 0);
  }

  of(draftId: string): Attachments {
    const attachments = this.#byDraft.get(draftId) ?? new Attachments(this);
    this.#byDraft.set(draftId, attachments);
    return attachments;
  }

  /** Drops the entry of a composer that has been closed, unless it has files. */
  leave(draftId: string): void {
    const attachments = this.#byDraft.get(draftId);
    // Check later, because the composer may be mounted again immediately.
    queueMicrotask(() => {
      if (attachments?.value.length === 0 && !attachments.isWatched) {
        this.#byDraft.delete(draftId);
      }
    });
  }

  /** Drops all attachments, and aborts their uploads. */
  clear(): void {
    for (const attachments of this.#byDraft.values()) {
      for (const attachment of attachments.value) {
        attachments.remove(attachment);
      }
    }
    this.#byDraft.clear();
  }

  uploadNext(): void {
    for (const attachments of this.#byDraft.values()) {
      for (const attachment of attachments.value) {
        if (attachment.state === "waiting" && this.#running < UPLOADS_MAX) {
          void this.#upload(attachments, attachment);
        }
      }
    }
  }

  async #upload(attachments: Attachments, attachment: Attachment): Promise<void> {
    this.#running += 1;
    attachments.change(attachment, { state: "uploading" });
    try {
      const file = await this.chat.files.upload(attachment.content, {
        signal: attachment.abort.signal,
        onProgress: (bytes) => {
          attachments.change(attachment, { bytes });
        },
      });
      attachments.change(attachment, { state: "stored", file });
    } catch (error) {
      attachments.change(attachment, { state: "failed", error });
    }
    this.#running -= 1;
    this.uploadNext();
    if (attachments.isSendPending) {
      attachments.send?.();
    }
  }
}
