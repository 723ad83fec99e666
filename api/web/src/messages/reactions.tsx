import type { Room, StoredMessage } from "@quorate/client";
import type { TargetedKeyboardEvent, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { updateTabStop, moveFocus } from "../ui/list-navigation.js";
import { runAction } from "../ui/notices.js";
import { t } from "../texts.js";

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
export function toggleReaction(room: Room, message: StoredMessage, key: string): void {
  const isMine = message.reactions.some((reaction) => reaction.key === key && reaction.mine);
  void runAction(() => (isMine ? room.unreact(message.seq, key) : room.react(message.seq, key)));
}

export function Reactions({ room, message }: { room: Room; message: StoredMessage }): VNode {
  return (
    <div class="reactions">
      {message.reactions.map(({ key, count, mine }) => (
        <button
          key={key}
          type="button"
          aria-pressed={mine}
          aria-label={t.reaction(key, count)}
          onClick={() => {
            toggleReaction(room, message, key);
          }}
        >
          <span class="emoji">{key}</span> {count}
        </button>
      ))}
    </div>
  );
}

interface PickerProperties {
  choose: (key: string) => void;
  close: () => void;
}

export function EmojiPicker({ choose, close }: PickerProperties): VNode {
  const grid = useRef<HTMLDivElement>(null);
  const [isAbove, setIsAbove] = useState(false);
  useLayoutEffect(() => {
    const before = document.activeElement;
    // Open upwards in the lower half of the window, where there is more space above.
    const { top = 0 } = grid.current?.parentElement?.getBoundingClientRect() ?? {};
    setIsAbove(top > innerHeight / 2);
    grid.current?.querySelector("button")?.focus();
    return () => {
      // Restore the focus, unless the user has tabbed out of the picker.
      if (before instanceof HTMLElement && grid.current?.contains(document.activeElement)) {
        before.focus();
      }
    };
  }, []);
  const handleKeyDown = (event: TargetedKeyboardEvent<HTMLElement>) => {
    moveFocus(event, COLUMNS);
    if (event.key === "Escape") {
      event.preventDefault();
      close();
    }
  };
  return (
    <div
      ref={grid}
      class={isAbove ? "picker is-above" : "picker"}
      role="group"
      aria-label={t.react}
      onKeyDown={handleKeyDown}
      onFocusIn={updateTabStop}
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
