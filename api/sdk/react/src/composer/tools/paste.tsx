import { type ReactNode, useEffect, useState } from "react";
import { endsInCode } from "../../markdown/typed.js";
import { IconButton } from "../../ui/icons.js";
import { useLayoutEffect } from "../../ui/layout-effect.js";
import { replaceIn } from "../formatting.js";
import { excessOf } from "../text-limit.js";
import { link, pastedLink, span } from "./formats.js";
import { type Form, type Pasted, formsOf, languageOf } from "./pasted.js";
import { useToolTexts } from "./texts.js";
import type { ToolsProps } from "./tools.js";

const loadConverter = () => import("./rich-text.js");
const LABELS = { rich: "pastedRich", text: "pastedText", code: "pastedCode" } as const;

/** Converts what is pasted into the field, says how, and offers the other forms. */
export function Paste({ field, text }: ToolsProps): ReactNode {
  const t = useToolTexts();
  const [last, setLast] = useState<Pasted & { start: number }>();

  useLayoutEffect(() => {
    const area = field.current;
    const listening = new AbortController();
    const { signal } = listening;
    // The event of a paste does not tell Ctrl Shift V from Ctrl V.
    let isPlain = false;
    const noteKey = ({ type, shiftKey, code }: KeyboardEvent) => {
      isPlain = type === "keydown" && shiftKey && code !== "Insert" && !code.startsWith("Shift");
    };
    const paste = (event: ClipboardEvent) => {
      const data = event.clipboardData;
      const plain = data?.getData("text/plain").replace(/\r\n?/gu, "\n") ?? "";
      const isFile = data?.files.length !== 0 && !data?.types.includes("text/html");
      if (!area || !data || area.readOnly || isFile || plain.trim() === "" || excessOf(plain) > 0) {
        return;
      }
      const at = { text: area.value, from: area.selectionStart, to: area.selectionEnd };
      const start = at.from;
      if (endsInCode(at.text.slice(0, start)) || span("`").isOn(at) || link.isOn(at)) {
        return;
      }
      event.preventDefault();
      const wantsPlain = isPlain;
      const linked = wantsPlain ? undefined : pastedLink(at, plain.trim());
      // The plain text comes first, so that undo returns to it.
      replaceIn(area, linked ?? { start, end: at.to, parts: [plain] });
      const language = languageOf(data.getData("vscode-editor-data"));
      const html = linked || wantsPlain || language !== undefined ? "" : data.getData("text/html");
      const offer = (converted: { rich?: string; language?: string }) => {
        const clipboard = { text: plain, language: language ?? undefined, ...converted };
        const pasted = linked ? undefined : formsOf(clipboard, at.text.charAt(start - 1), at.text.charAt(at.to));
        setLast(pasted && { ...pasted, start });
        // While the converter loads, the user may go on typing, or leave.
        if (pasted && !wantsPlain && document.activeElement === area && area.value.startsWith(plain, start)) {
          swap(area, start, plain, pasted.forms[pasted.best] ?? plain);
        }
      };
      if (html === "") {
        offer({});
      } else {
        void loadConverter()
          .then(({ convert }) => convert(html))
          .catch(() => ({}))
          .then(offer);
      }
    };
    area?.addEventListener("keydown", noteKey, { signal });
    area?.addEventListener("keyup", noteKey, { signal });
    area?.addEventListener("paste", paste, { signal });
    // The converter is there before the first paste, but only for those who write.
    const preload = () => void loadConverter().catch(() => undefined);
    area?.addEventListener("keydown", preload, { signal, once: true });
    return () => {
      listening.abort();
    };
  }, [field]);

  const isEmpty = text === "";
  useEffect(() => {
    if (field.current?.value === "") {
      setLast(undefined);
    }
  }, [isEmpty]);

  // The field says which form it has, so the choice also follows undo.
  const forms = Object.entries(last?.forms ?? {}) as [Form, string][];
  const present = forms
    .filter(([, form]) => text.startsWith(form, last?.start))
    .sort(([, one], [, other]) => other.length - one.length)[0];
  const choose = (form: string) => {
    if (field.current && last && present) {
      swap(field.current, last.start, present[1], form);
    }
  };
  return (
    <>
      <span className="qr-visually-hidden" aria-live="polite">
        {present && `${t.pastedAs} ${t[LABELS[present[0]]]}`}
      </span>
      {present && (
        <div
          className="qr-pasted"
          role="group"
          aria-label={t.pastedAs}
          onMouseDown={(event) => {
            event.preventDefault();
          }}
        >
          <span aria-hidden="true">{t.pastedAs}</span>
          {forms.map(([name, form]) => (
            <button
              key={name}
              type="button"
              aria-pressed={name === present[0]}
              onClick={() => {
                choose(form);
              }}
            >
              {t[LABELS[name]]}
            </button>
          ))}
          <IconButton
            icon="close"
            label={t.dismissNote}
            onClick={() => {
              setLast(undefined);
              field.current?.focus();
            }}
          />
        </div>
      )}
    </>
  );
}

/** Replaces one form with another. A caret further on keeps its place in the text. */
function swap(area: HTMLTextAreaElement, start: number, old: string, form: string): void {
  const end = start + old.length;
  const caret = Math.max(area.selectionEnd - end, 0) + start + form.length;
  if (form !== old) {
    replaceIn(area, { start, end, parts: [form] });
    area.setSelectionRange(caret, caret);
  }
}
