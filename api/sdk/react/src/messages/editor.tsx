import { type ReactNode, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { fitToText, isComposing, isSubmit } from "../ui/text-field.js";
import { TooLong, excessOf } from "./text-limit.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

interface Properties {
  text: string;
  /** Saves the text. Resolves to false if saving failed, so that the editor stays open. */
  save: (text: string) => Promise<boolean>;
  close: () => void;
}

/** Edits a message in place. */
export function Editor({ text, save, close }: Properties): ReactNode {
  const { t } = useUi();
  const field = useRef<HTMLTextAreaElement>(null);
  const [excess, setExcess] = useState(0);
  useLayoutEffect(() => {
    // The element to focus afterwards: the composer if it had the focus, otherwise the edited message.
    const before = document.activeElement?.closest("textarea") ?? field.current?.closest<HTMLElement>("[data-item]");
    fitToText(field.current);
    field.current?.focus();
    field.current?.setSelectionRange(text.length, text.length);
    return () => {
      // Restore the focus only if it is still in the editor. The user may have moved on during a slow save.
      if (field.current?.form?.contains(document.activeElement)) {
        before?.focus();
      }
    };
  }, []);
  const finish = async () => {
    const changed = field.current?.value.trim() ?? "";
    if (changed === "" || changed === text || (excessOf(changed) === 0 && (await save(changed)))) {
      close();
    }
  };
  return (
    <form
      className="qr-editor"
      onSubmit={(event) => {
        event.preventDefault();
        void finish();
      }}
    >
      <textarea
        ref={field}
        rows={1}
        dir="auto"
        defaultValue={text}
        aria-label={t.editMessage}
        onInput={({ currentTarget }) => {
          fitToText(currentTarget);
          setExcess(excessOf(currentTarget.value));
        }}
        onKeyDown={(event) => {
          if (event.key === "Escape" && !isComposing(event)) {
            event.preventDefault();
            close();
          } else if (isSubmit(event)) {
            event.preventDefault();
            void finish();
          }
        }}
      />
      <TooLong excess={excess} />
      <div className="qr-choices">
        <button type="button" onClick={close}>
          {t.cancel}
        </button>
        <button className="qr-main" type="submit" disabled={excess > 0}>
          {t.save}
        </button>
      </div>
    </form>
  );
}
