// The bar for formatting, with its keys. Also shows the preview, and the choice for what was pasted.

import type { StoredMessage } from "@quorate/client";
import { type KeyboardEvent as ReactKeyboardEvent, type ReactNode, type RefObject, useState } from "react";
import type { Dialect } from "../../markdown/parse.js";
import { endsInCode } from "../../markdown/typed.js";
import { useLayoutEffect } from "../../ui/layout-effect.js";
import { storage } from "../../ui/storage.js";
import { isComposing } from "../../ui/text-field.js";
import { isTouchDevice } from "../../ui/touch.js";
import { replaceIn } from "../formatting.js";
import type { Target } from "../submit.js";
import { type Format, bullets, codeBlock, continuation, link, numbers, quote, span } from "./formats.js";
import { Paste } from "./paste.js";
import { Preview } from "./preview.js";
import { useToolTexts } from "./texts.js";

export interface ToolsProps {
  target: Target;
  field: RefObject<HTMLTextAreaElement | null>;
  text: string;
  /** Undefined if the text stays plain. Then there is only the preview. */
  dialect: Dialect | undefined;
  edited?: StoredMessage;
}

/** Remembers for the next composer that the preview is open. */
const SHOWS_PREVIEW = "quorate.preview";

const inline = span("`");
/** Code of several lines is a block. */
const code: Format = {
  isOn: inline.isOn,
  toggle: (at) => (at.text.slice(at.from, at.to).trim().includes("\n") ? codeBlock : inline).toggle(at),
};

/** The keys are pressed with Ctrl, or ⌘ on a Mac. They include Slack's. The first is shown. */
const BUTTONS = [
  {
    name: "formatBold",
    format: span("**"),
    keys: ["B"],
    icon: "M7 5h6a3.5 3.5 0 0 1 0 7H7zM7 12h7a3.5 3.5 0 0 1 0 7H7z",
  },
  { name: "formatItalic", format: span("_"), keys: ["I"], icon: "M10 5h8M6 19h8M14 5l-4 14" },
  {
    name: "formatStrike",
    format: span("~~"),
    keys: ["Shift X"],
    icon: "M4 12h16M16.5 7.5C15.5 3.5 7.5 4 7.5 8.5c0 1.5 1 2.5 3 3.5M7.5 16.5c1 4 9.5 3.5 9-1",
  },
  {
    name: "formatLink",
    format: link,
    keys: ["Shift L", "Shift U"],
    icon: "M9.5 14.5l5-5M11 7l1.5-1.5a4.2 4.2 0 0 1 6 6L17 13M13 17l-1.5 1.5a4.2 4.2 0 0 1-6-6L7 11",
  },
  {
    name: "formatNumbers",
    format: numbers,
    keys: ["Shift 7"],
    icon: "M11 6h9M11 12h9M11 18h9M4.5 5.5L6 4.5V10M4 15c1-1.8 4-.8 2.7 1.2L4 19.5h3.5",
  },
  {
    name: "formatBullets",
    format: bullets,
    keys: ["Shift 8"],
    icon: "M10 6h10M10 12h10M10 18h10M4.5 6h1M4.5 12h1M4.5 18h1",
  },
  { name: "formatQuote", format: quote, keys: ["Shift 9"], icon: "M5 5v14M10 7h10M10 12h10M10 17h6" },
  { name: "formatCode", format: code, keys: ["E", "Shift C"], icon: "M8.5 7l-5 5 5 5M15.5 7l5 5-5 5" },
  {
    name: "formatCodeBlock",
    format: codeBlock,
    keys: ["Alt Shift C"],
    icon: "M4 4h16v16H4zM10 9.5L7.5 12l2.5 2.5M14 9.5l2.5 2.5-2.5 2.5",
  },
] as const;
const EYE = "M2.5 12c4-8.5 15-8.5 19 0-4 8.5-15 8.5-19 0zM12 9.5a2.5 2.5 0 1 0 0 5 2.5 2.5 0 0 0 0-5z";

const isMac = () => navigator.userAgent.includes("Mac");
const selectionOf = (area: HTMLTextAreaElement) => ({
  text: area.value,
  from: area.selectionStart,
  to: area.selectionEnd,
});

export function Tools(props: ToolsProps): ReactNode {
  const { field, dialect, edited } = props;
  const t = useToolTexts();
  const [showsPreview, setShowsPreview] = useState(() => storage("localStorage")?.getItem(SHOWS_PREVIEW) === "yes");
  /** The formats at the caret, as one digit for each button. */
  const [active, setActive] = useState("");
  const [tabStop, setTabStop] = useState(0);
  const buttons = dialect ? BUTTONS : [];
  const isOn = (index: number) => props.text !== "" && active[index] === "1";
  // The composer has its own hint for a block that is not closed.
  const isInBlock = isOn(buttons.findIndex(({ format }) => format === codeBlock)) && !endsInCode(props.text);

  const apply = (format: Format) => {
    if (field.current) {
      replaceIn(field.current, format.toggle(selectionOf(field.current)));
    }
  };
  const togglePreview = () => {
    setShowsPreview(!showsPreview);
    try {
      storage("localStorage")?.setItem(SHOWS_PREVIEW, showsPreview ? "no" : "yes");
    } catch {
      // The storage is full. The choice then holds only for this composer.
    }
  };

  useLayoutEffect(() => {
    const area = field.current;
    if (!area) {
      return;
    }
    const listening = new AbortController();
    const { signal } = listening;
    const handleKey = (event: KeyboardEvent) => {
      const key = event.target === area && !isComposing(event) ? nameOf(event) : "";
      const format = buttons.find(({ keys }) => keys.some((one) => key === `Ctrl ${one}`))?.format;
      if (format) {
        apply(format);
      } else if (key === "Alt P") {
        togglePreview();
      } else {
        return;
      }
      event.preventDefault();
    };
    // The keyboard of a phone tells no keys, only what it is about to insert.
    const continueList = (event: InputEvent) => {
      const typed = event.inputType === "insertLineBreak" ? "\n" : event.inputType === "insertText" && event.data;
      const at = selectionOf(area);
      const change = dialect && event.cancelable && (typed === "\n" || typed === " ") && continuation(at, typed);
      if (change && !endsInCode(at.text.slice(0, at.from))) {
        event.preventDefault();
        replaceIn(area, change);
      }
    };
    const followCaret = () => {
      if (document.activeElement === area) {
        const at = selectionOf(area);
        setActive(buttons.map(({ format }) => Number(format.isOn(at))).join(""));
      }
    };
    area.form?.addEventListener("keydown", handleKey, { signal, capture: true });
    area.addEventListener("beforeinput", continueList, { signal });
    document.addEventListener("selectionchange", followCaret, { signal });
    followCaret();
    return () => {
      listening.abort();
    };
  });

  const moveFocus = (event: ReactKeyboardEvent<HTMLElement>) => {
    const count = buttons.length + 1;
    const next = { ArrowLeft: tabStop + count - 1, ArrowRight: tabStop + 1, Home: 0, End: count - 1 }[event.key];
    const target =
      next === undefined ? event.key === "Escape" && field.current : event.currentTarget.children[next % count];
    if (target instanceof HTMLElement) {
      event.preventDefault();
      target.focus();
    }
  };
  const button = (
    index: number,
    label: string,
    keys: string,
    icon: string,
    isPressed: boolean,
    onClick: () => void,
  ) => (
    <button
      key={label}
      className="qr-plain"
      type="button"
      tabIndex={index === Math.min(tabStop, buttons.length) ? 0 : -1}
      title={`${label} (${isMac() ? keys.replace("Ctrl", "⌘").replace("Alt", "⌥") : keys})`}
      aria-label={label}
      aria-pressed={isPressed}
      aria-keyshortcuts={keys.replace("Ctrl", isMac() ? "Meta" : "Control").replaceAll(" ", "+")}
      onFocus={() => {
        setTabStop(index);
      }}
      onClick={onClick}
    >
      <svg className="qr-icon" viewBox="0 0 24 24" aria-hidden="true">
        <path d={icon} />
      </svg>
    </button>
  );

  return (
    <>
      <div
        className="qr-format-bar"
        role="toolbar"
        aria-label={t.formatting}
        onKeyDown={moveFocus}
        // The field keeps the focus, and a phone its keyboard.
        onMouseDown={(event) => {
          event.preventDefault();
        }}
      >
        {buttons.map(({ name, format, keys, icon }, index) =>
          button(index, t[name], `Ctrl ${keys[0]}`, icon, isOn(index), () => {
            apply(format);
          }),
        )}
        {button(buttons.length, t.messagePreview, "Alt P", EYE, showsPreview, togglePreview)}
      </div>
      {isInBlock && !isTouchDevice() && <small>{t.sendFromCode(isMac() ? "⌘ Enter" : "Ctrl Enter")}</small>}
      {dialect && <Paste {...props} />}
      {showsPreview && <Preview key={edited?.key} {...props} />}
    </>
  );
}

/** Returns a key with its modifiers, such as `Ctrl Shift 8`. */
function nameOf({ key, code, ctrlKey, metaKey, altKey, shiftKey }: KeyboardEvent): string {
  // On a Mac, Ctrl with a letter moves the caret.
  const [isCommand, isOther] = isMac() ? [metaKey, ctrlKey] : [ctrlKey, metaKey];
  // Windows reports AltGr, which types letters such as Ć, as Ctrl and Alt.
  const isAltGr = !isMac() && ctrlKey && altKey && !/^[a-z]$/iu.test(key);
  // For digits and on a keyboard with another alphabet, the position of the key counts.
  const sign = /^[a-z]$/iu.test(key) ? key.toUpperCase() : code.replace(/^(?:Key|Digit)/u, "");
  return isOther || isAltGr
    ? ""
    : [isCommand && "Ctrl", altKey && "Alt", shiftKey && "Shift", sign].filter(Boolean).join(" ");
}
