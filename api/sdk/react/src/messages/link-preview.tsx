import type { Room, StoredMessage } from "@quorate/client";
import type { ReactNode } from "react";
import { useLoaded } from "../ui/loaded.js";

export const hasLinkPreview = (message: StoredMessage): boolean => message.preview_rev !== undefined;

/** The preview of a message's link. Its picture is part of the node's answer, so the site is not contacted. */
export function LinkPreview({ room, message }: { room: Room; message: StoredMessage }): ReactNode {
  const { seq, preview_rev: rev } = message;
  const { value } = useLoaded(async () => ({ rev, all: await room.linkPreviews(seq) }), [room, seq, rev]);
  // After an edit, the earlier link's preview is still loaded for a moment.
  const preview = value?.rev === rev ? value?.all[0] : undefined;
  const host = preview && hostOf(preview.url);
  return (
    preview
    && host !== undefined && (
      <a className="qr-link-preview" href={preview.url} target="_blank" rel="noopener noreferrer">
        <span>
          <small>
            <bdi>{host}</bdi>
            {preview.site !== undefined && " · "}
            <bdi>{preview.site}</bdi>
          </small>
          <strong dir="auto">{preview.title}</strong>
          <span dir="auto">{preview.description}</span>
        </span>
        {preview.picture !== undefined && <img src={preview.picture} alt="" />}
      </a>
    )
  );
}

/** A browser may refuse a URL that the node has accepted. */
function hostOf(url: string): string | undefined {
  try {
    return new URL(url).hostname;
  } catch {
    return undefined;
  }
}
