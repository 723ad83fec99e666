import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { t } from "../texts.js";

interface Properties {
  url: string;
  label: string;
  note?: string;
  rows?: number;
}

/** Shows a link, with a button that copies it. */
export function LinkField({ url, label, note, rows = 5 }: Properties): VNode {
  const field = useRef<HTMLTextAreaElement>(null);
  const [status, setStatus] = useState("");
  const copy = async () => {
    try {
      await navigator.clipboard.writeText(url);
      setStatus(t.copied);
    } catch {
      field.current?.focus();
      setStatus(t.copyByHand);
    }
  };
  return (
    <>
      <textarea
        ref={field}
        readOnly
        rows={rows}
        value={url}
        aria-label={label}
        data-autofocus
        onFocus={({ currentTarget }) => {
          currentTarget.select();
        }}
      />
      {note !== undefined && <small>{note}</small>}
      <div class="qr-choices">
        <small class="saved" role="status">
          {status}
        </small>
        <button class="qr-main" type="button" onClick={() => void copy()}>
          {t.copyLink}
        </button>
      </div>
    </>
  );
}
