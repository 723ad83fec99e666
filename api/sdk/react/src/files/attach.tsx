// Attaches files to a draft by button, paste or drop, and lists the attached files.

import { type ReactNode, type RefObject, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { Icon, IconButton } from "../ui/icons.js";
import { useStore } from "../ui/observable.js";
import { focusField } from "../ui/text-field.js";
import type { Attachment, Attachments } from "./attachments.js";
import { kindOf } from "./format.js";
import { Player } from "./message-files.js";
import { Thumbnail } from "./thumbnail.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

interface Properties {
  attachments: Attachments;
  /** The composer's text field. */
  field: RefObject<HTMLTextAreaElement | null>;
}

export const hasFiles = (event: DragEvent) => event.dataTransfer?.types.includes("Files") === true;

export function useAttachments(draftId: string): Attachments {
  const { uploads } = useUi().state;
  const attachments = uploads.of(draftId);
  useStore(attachments);
  useLayoutEffect(
    () => () => {
      uploads.leave(draftId);
    },
    [uploads, draftId],
  );
  return attachments;
}

/** The attach button. It also accepts files that are pasted into the field or dropped on the conversation. */
export function Attach({ attachments, field }: Properties): ReactNode {
  const { t } = useUi();
  const chooser = useRef<HTMLInputElement>(null);
  const [isDraggedOver, setIsDraggedOver] = useState(false);
  const add = (files: FileList | null | undefined) => {
    attachments.add(files ?? []);
    focusField(field.current);
  };

  useLayoutEffect(() => {
    const area = chooser.current?.closest<HTMLElement>(".qr-pane") ?? chooser.current?.form;
    const listening = new AbortController();
    const { signal } = listening;
    const drag = (event: DragEvent) => {
      if (hasFiles(event)) {
        event.preventDefault();
        setIsDraggedOver(event.type === "dragover" || area?.contains(event.relatedTarget as Node | null) === true);
        if (event.type === "drop") {
          add(event.dataTransfer?.files);
        }
      }
    };
    const paste = (event: ClipboardEvent) => {
      const { files, types = [] } = event.clipboardData ?? {};
      // Office programs add a picture of copied text to the clipboard. Paste the text in that case.
      const isText = types.includes("text/plain") && types.includes("text/html");
      if (files && files.length > 0 && !isText) {
        event.preventDefault();
        add(files);
      }
    };
    for (const type of ["dragover", "dragleave", "drop"] as const) {
      area?.addEventListener(type, drag, { signal });
    }
    chooser.current?.form?.addEventListener("paste", paste, { signal });
    return () => {
      listening.abort();
    };
  }, [attachments]);

  return (
    <>
      <input
        ref={chooser}
        type="file"
        multiple
        hidden
        onChange={({ currentTarget }) => {
          add(currentTarget.files);
          // Reset the input, so that the same file can be chosen again.
          currentTarget.value = "";
        }}
      />
      <IconButton icon="attach" label={t.attach} onClick={() => chooser.current?.click()} />
      {isDraggedOver && <p className="qr-drop-here">{t.dropHere}</p>}
    </>
  );
}

export function Attached(properties: Properties): ReactNode {
  const { t } = useUi();
  const { value, isSendPending } = properties.attachments;
  return value.length === 0 ? null : (
    <div className="qr-attached">
      <ul aria-label={t.attached}>
        {value.map((attachment) => (
          <Item key={attachment.key} {...properties} attachment={attachment} />
        ))}
      </ul>
      <small role="status">
        {isSendPending && (
          <>
            {t.sentAfterUpload}{" "}
            <button
              className="qr-link"
              type="button"
              onClick={() => {
                properties.attachments.cancelSend();
                focusField(properties.field.current);
              }}
            >
              {t.cancel}
            </button>
          </>
        )}
      </small>
    </div>
  );
}

function Item({ attachments, field, attachment }: Properties & { attachment: Attachment }): ReactNode {
  const { t, fileName, sizeOf, uploadErrorText } = useUi();
  const { content, state, bytes, file, error } = attachment;
  const name = fileName(content);
  return (
    <li>
      <span className="qr-preview">
        <Icon name="attach" />
        {file && kindOf(file) === "picture" && <Thumbnail id={file.id} />}
      </span>
      <div>
        <p className="qr-file-name">{name}</p>
        {state === "failed" ? (
          <small className="qr-problem" role="alert">
            {uploadErrorText(error)}{" "}
            <button
              className="qr-link"
              type="button"
              onClick={() => {
                attachments.retry(attachment);
                focusField(field.current);
              }}
            >
              {t.retry}
            </button>
          </small>
        ) : file ? (
          <small>{sizeOf(file.bytes)}</small>
        ) : (
          <progress aria-label={t.uploading(name)} max={Math.max(content.size, 1)} value={bytes} />
        )}
      </div>
      <IconButton
        icon="close"
        label={t.detach(name)}
        onClick={() => {
          attachments.remove(attachment);
          focusField(field.current);
        }}
      />
      {file && kindOf(file) === "audio" && <Player file={file} hidesDownload />}
    </li>
  );
}
