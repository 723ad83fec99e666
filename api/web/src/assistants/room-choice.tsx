import { useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, titleOf } from "../chat.js";
import { assistantTexts } from "./texts.js";

interface Properties {
  chosen: ReadonlySet<string>;
  onChange: (chosen: ReadonlySet<string>) => void;
}

/** The user's rooms with a checkbox each. A room stays chosen while the filter hides it. */
export function RoomChoice({ chosen, onChange }: Properties): VNode {
  useStore(chat);
  const texts = assistantTexts();
  const [filter, setFilter] = useState("");
  const wanted = filter.trim().toLowerCase();
  // Sorted by title, so that a new message moves no checkbox away from under the pointer.
  const shown = chat.rooms
    .map((room) => ({
      name: room.name,
      title: titleOf(room),
      isDirect: room.isDirect || room.isGroupChat || room.isNotes,
    }))
    .filter(({ name, title, isDirect }) => `${title} ${isDirect ? "" : name}`.toLowerCase().includes(wanted))
    .sort(
      (a, b) => Number(a.isDirect) - Number(b.isDirect) || a.title.localeCompare(b.title, undefined, { numeric: true }),
    );
  const toggle = (name: string) => {
    onChange(new Set(chosen.has(name) ? [...chosen].filter((one) => one !== name) : [...chosen, name]));
  };
  return (
    <div class="assistant-room-choice">
      <input
        type="search"
        name="filter"
        aria-label={texts.filter}
        placeholder={texts.filter}
        autocomplete="off"
        onInput={({ currentTarget }) => {
          setFilter(currentTarget.value);
        }}
        onKeyDown={(event) => {
          // Enter would submit the form, and so give the access.
          if (event.key === "Enter") {
            event.preventDefault();
          }
        }}
      />
      <div class="assistant-rooms" role="group" aria-label={texts.rooms}>
        {shown.map(({ name, title, isDirect }) => (
          <label key={name}>
            <input
              type="checkbox"
              name="room"
              value={name}
              checked={chosen.has(name)}
              onChange={() => {
                toggle(name);
              }}
            />
            <span>
              <bdi>{title}</bdi> {isDirect ? <small>{texts.direct}</small> : title !== name && <small>{name}</small>}
            </span>
          </label>
        ))}
        {shown.length === 0 && <small>{wanted ? texts.noMatch : texts.noRooms}</small>}
      </div>
      <div class="assistant-count">
        <span role="status">{texts.count(chosen.size)}</span>
        <button
          class="qr-link"
          type="button"
          onClick={() => {
            onChange(new Set([...chosen, ...shown.map(({ name }) => name)]));
          }}
        >
          {texts.chooseShown}
        </button>
        <button
          class="qr-link"
          type="button"
          onClick={() => {
            onChange(new Set());
          }}
        >
          {texts.chooseNone}
        </button>
      </div>
    </div>
  );
}
