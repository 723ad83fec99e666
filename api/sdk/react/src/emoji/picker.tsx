import { type KeyboardEvent, type ReactNode, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { moveFocus, updateTabStop } from "../ui/list-navigation.js";
import { storage } from "../ui/storage.js";
import { focusField, isComposing } from "../ui/text-field.js";
import { type Emoji, search, textOf } from "./data.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

export { loadEmoji } from "./data.js";

/** The style sheet has the same number of columns. */
const COLUMNS = 8;
/** A search shows at most this many emoji, about as many as the largest group has. */
const FOUND_MAX = 400;
/** Unicode's number of each group, with an emoji that stands for it. `emojiGroups` of the texts has their names. */
const GROUPS = Object.entries({ 0: "😀", 1: "👋", 3: "🐱", 4: "🍎", 5: "🚗", 6: "⚽", 7: "💡", 8: "🔣", 9: "🏁" });
const TONES = ["✋", "✋🏻", "✋🏼", "✋🏽", "✋🏾", "✋🏿"];
const TONE_KEY = "quorate.skinTone";

/** All emoji by group, with a search and a choice of skin tone. Choosing one closes the dialog around the picker. */
export function Picker({ all, choose }: { all: readonly Emoji[]; choose: (emoji: string) => void }): ReactNode {
  const { t, close } = useUi();
  const field = useRef<HTMLInputElement>(null);
  const grid = useRef<HTMLDivElement>(null);
  const [query, setQuery] = useState("");
  const [group, setGroup] = useState("0");
  const [tone, setTone] = useState(Number(storage("localStorage")?.getItem(TONE_KEY)));
  useLayoutEffect(() => {
    focusField(field.current);
  }, []);

  const isSearching = query.trim() !== "";
  const shown = isSearching ? search(all, query).slice(0, FOUND_MAX) : all.filter((one) => one.group === Number(group));
  const pick = (emoji: Emoji) => {
    // Close the element at once, because `choose` cannot move the focus while the dialog is modal.
    field.current?.closest("dialog")?.close();
    close();
    choose(textOf(emoji, tone));
  };
  const handleKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    if (event.key === "ArrowDown" && !isComposing(event)) {
      event.preventDefault();
      grid.current?.querySelector("button")?.focus();
    } else if (event.key === "Enter" && !isComposing(event) && isSearching && shown[0]) {
      event.preventDefault();
      pick(shown[0]);
    }
  };
  return (
    <>
      <div className="qr-picker-search">
        <input
          ref={field}
          type="search"
          aria-label={t.findEmoji}
          placeholder={t.findEmoji}
          value={query}
          onChange={({ currentTarget }) => {
            setQuery(currentTarget.value);
          }}
          onKeyDown={handleKeyDown}
        />
        <select
          aria-label={t.skinTone}
          title={t.skinTone}
          value={tone}
          onChange={({ currentTarget }) => {
            setTone(Number(currentTarget.value));
            storage("localStorage")?.setItem(TONE_KEY, currentTarget.value);
          }}
        >
          {TONES.map((hand, index) => (
            <option key={hand} value={index}>
              {hand}
            </option>
          ))}
        </select>
      </div>
      <div
        className="qr-picker-groups"
        onKeyDown={(event) => {
          moveFocus(event, GROUPS.length);
        }}
        onFocus={updateTabStop}
      >
        {GROUPS.map(([number, emoji], index) => (
          <button
            key={number}
            type="button"
            aria-label={t.emojiGroups[index]}
            aria-pressed={!isSearching && number === group}
            title={t.emojiGroups[index]}
            tabIndex={index === 0 ? 0 : -1}
            data-item
            onClick={() => {
              setQuery("");
              setGroup(number);
            }}
          >
            {emoji}
          </button>
        ))}
      </div>
      <div
        // A new element for each list starts at the top, with its first emoji as the tab stop.
        key={isSearching ? `?${query}` : group}
        ref={grid}
        className="qr-picker-grid"
        onKeyDown={(event) => {
          moveFocus(event, COLUMNS);
        }}
        onFocus={updateTabStop}
      >
        {shown.map((one, index) => (
          <button
            key={one.emoji}
            type="button"
            aria-label={one.annotation}
            title={one.annotation}
            tabIndex={index === 0 ? 0 : -1}
            data-item
            onClick={() => {
              pick(one);
            }}
          >
            {textOf(one, tone)}
          </button>
        ))}
      </div>
      <p className="qr-hint" role="status">
        {shown.length === 0 && t.noEmoji}
      </p>
    </>
  );
}
