import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { fitToText } from "../ui/text-field.js";
import { draftKey } from "./drafts.js";

/** Shows a draft that cannot be sent, so that the user can copy it. `of` is its id, or the name of a room that is gone. */
export function UnsentText({ of }: { of: string }): ReactNode {
  const { chat, t, state, keepUnsent } = useUi();
  const text = keepUnsent ? state.drafts.loadAll(draftKey(chat.me?.id, of)) : "";
  return (
    text !== "" && (
      <div className="quorate qr-unsent-text">
        <label>
          {t.unsentText}
          <textarea ref={fitToText} readOnly dir="auto" value={text} />
        </label>
      </div>
    )
  );
}
