import type { VNode } from "preact";
import { useRef, useState } from "preact/hooks";
import { t } from "../texts.js";

/** Shows a link that is shown only once, with a button that copies it. */
export function LinkField({ url, label, note }: { url: string; label: string; note: string }): VNode {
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
        rows={5}
        value={url}
        aria-label={label}
        data-autofocus
        onFocus={({ currentTarget }) => {
          currentTarget.select();
        }}
      />
      <small>{note}</small>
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
