import type { Room, StoredMessage } from "@quorate/client";
import { type ReactNode, useMemo, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { MessageField } from "./message-field.js";
import { confirmReach, editTyped, editedDialect } from "./submit.js";
import { TooLong, excessOf } from "./text-limit.js";
import { Tools } from "./tools/loader.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

/** Edits a message in place. */
export function Editor({ room, message }: { room: Room; message: StoredMessage }): ReactNode {
  const ui = useUi();
  const { t, state, runAction } = ui;
  const field = useRef<HTMLTextAreaElement>(null);
  const unsaved = state.unsavedEdits.get(room);
  const [text, setText] = useState(unsaved?.seq === message.seq ? unsaved.text : (message.text ?? ""));
  const target = { room, thread: message.thread };
  const dialect = useMemo(() => editedDialect(ui, message), [ui, message]);
  const excess = excessOf(text);
  useLayoutEffect(() => {
    // The element to focus afterwards: the composer if it had the focus, otherwise the edited message.
    const before = document.activeElement?.closest("textarea") ?? field.current?.closest<HTMLElement>("[data-item]");
    field.current?.focus();
    field.current?.setSelectionRange(text.length, text.length);
    return () => {
      // Restore the focus only if it is still in the editor. The user may have moved on during a slow save.
      if (field.current?.form?.contains(document.activeElement)) {
        before?.focus();
      }
    };
  }, []);
  const change = (changed: string) => {
    setText(changed);
    if (ui.keepUnsent) {
      state.unsavedEdits.set(room, { seq: message.seq, thread: message.thread, text: changed });
    }
  };
  const close = () => {
    state.unsavedEdits.delete(room);
    state.edit(room, undefined);
  };
  const store = async () => {
    const changed = field.current?.value.trim() ?? "";
    const save = () => runAction(() => editTyped(ui, room, message, changed));
    if (changed === "" || changed === message.text || (excessOf(changed) === 0 && (await save()))) {
      close();
    }
  };
  const finish = () => {
    const added = message.mentions === "room" ? "" : (field.current?.value ?? "");
    confirmReach(ui, target, added, dialect !== undefined, () => void store());
  };
  return (
    <form
      className="qr-editor"
      onSubmit={(event) => {
        event.preventDefault();
        finish();
      }}
    >
      <MessageField
        target={target}
        field={field}
        text={text}
        label={t.editMessage}
        isMarkdown={dialect !== undefined}
        onText={change}
        onSubmit={finish}
        onKey={(event) => {
          if (event.key === "Escape") {
            event.preventDefault();
            close();
          }
        }}
      />
      <Tools target={target} field={field} text={text} dialect={dialect} edited={message} />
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
