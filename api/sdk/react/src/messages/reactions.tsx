import type { Room, StoredMessage } from "@quorate/client";
import { type KeyboardEvent, type ReactNode, useLayoutEffect, useRef, useState } from "react";
import { useUi } from "../context/ui.js";
import { moveFocus, updateTabStop } from "../ui/list-navigation.js";

/** The common reactions that each message's toolbar offers directly. */
export const QUICK = ["👍", "❤️", "😂"];
const COLUMNS = 8;
const EMOJI = `
  👍 👎 👏 🙌 🙏 💪 👌 👀
  😀 😂 🤣 😊 😍 😘 😎 🤔
  😮 😢 😭 😡 😴 🤯 🥳 🤗
  🎉 🎂 🎁 🔥 💯 ✅ ❌ ❓
  ❤️ 💔 💡 🚀 🐛 🍵 🍻 🌟
`
  .trim()
  .split(/\s+/u);

/** Adds the user's reaction, or removes it if it is already there. */
export function toggleReaction(room: Room, message: StoredMessage, key: string): Promise<void> {
  const isMine = message.reactions.some((reaction) => reaction.key === key && reaction.mine);
  return isMine ? room.unreact(message.seq, key) : room.react(message.seq, key);
}

export function Reactions({ room, message }: { room: Room; message: StoredMessage }): ReactNode {
  const { t, runAction } = useUi();
  return (
    <div className="qr-reactions">
      {message.reactions.map(({ key, count, mine }) => (
        <button
          key={key}
          type="button"
          aria-pressed={mine}
          aria-label={t.reaction(key, count)}
          onClick={() => void runAction(() => toggleReaction(room, message, key))}
        >
          <span className="qr-emoji">{key}</span> {count}
        </button>
      ))}
    </div>
  );
}

interface PickerProperties {
  choose: (key: string) => void;
  close: () => void;
}

export function EmojiPicker({ choose, close }: PickerProperties): ReactNode {
  const { t } = useUi();
  const grid = useRef<HTMLDivElement>(null);
  const [isAbove, setIsAbove] = useState(false);
  useLayoutEffect(() => {
    const before = document.activeElement;
    // Open upwards in the lower half of the list, where there is more space above.
    const { top = 0 } = grid.current?.parentElement?.getBoundingClientRect() ?? {};
    const list = grid.current?.closest(".qr-scroll-area")?.getBoundingClientRect();
    setIsAbove(list !== undefined && top > list.top + list.height / 2);
    grid.current?.querySelector("button")?.focus();
    return () => {
      // Restore the focus, unless the user has tabbed out of the picker.
      if (before instanceof HTMLElement && grid.current?.contains(document.activeElement)) {
        before.focus();
      }
    };
  }, []);
  const handleKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    moveFocus(event, COLUMNS);
    if (event.key === "Escape") {
      event.preventDefault();
      close();
    }
  };
  return (
    <div
      ref={grid}
      className={isAbove ? "qr-picker is-above" : "qr-picker"}
      role="group"
      aria-label={t.react}
      onKeyDown={handleKeyDown}
      onFocus={updateTabStop}
    >
      {EMOJI.map((key, index) => (
        <button
          key={key}
          type="button"
          data-item
          tabIndex={index === 0 ? 0 : -1}
          onClick={() => {
            close();
            choose(key);
          }}
        >
          {key}
        </button>
      ))}
    </div>
  );
}
