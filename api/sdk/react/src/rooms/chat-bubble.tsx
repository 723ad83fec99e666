import { type KeyboardEvent, type ReactNode, useRef, useState } from "react";
import { useChat } from "../context/hooks.js";
import { useUi } from "../context/ui.js";
import { Icon, IconButton } from "../ui/icons.js";
import { useStore } from "../ui/observable.js";
import { isComposing } from "../ui/text-field.js";
import { Conversation } from "./conversation.js";
import { RoomList } from "./room-list.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

export interface ChatBubbleProps {
  /** The name of the room to show. By default, the bubble shows the user's only room, or else the list of rooms. */
  room?: string;
  /** The heading, and the button's label for screen readers. */
  title?: string;
}

/** A button in the corner of the page that opens a chat. The chat connects when it is first opened. */
export function ChatBubble({ room, title }: ChatBubbleProps): ReactNode {
  const { chat, t } = useUi();
  useStore(chat);
  const [isOpen, setIsOpen] = useState(false);
  const button = useRef<HTMLButtonElement>(null);
  const label = title ?? t.chat;
  const unread = room === undefined ? chat.unread.unread : (chat.room(room)?.unread ?? 0);
  const close = () => {
    setIsOpen(false);
    button.current?.focus();
  };
  return (
    <div className="quorate qr-bubble">
      <button
        ref={button}
        className="qr-main qr-bubble-button"
        type="button"
        aria-label={unread > 0 ? `${label}: ${t.unread(unread)}` : label}
        aria-haspopup="dialog"
        aria-expanded={isOpen}
        onClick={() => {
          setIsOpen(!isOpen);
        }}
      >
        <Icon name={isOpen ? "down" : "thread"} />
        {unread > 0 && <span className="qr-badge">{unread > 99 ? "99+" : unread}</span>}
      </button>
      {isOpen && <Panel room={room} title={label} close={close} />}
    </div>
  );
}

function Panel({ room, title, close }: { room: string | undefined; title: string; close: () => void }): ReactNode {
  const { t, titleOf } = useUi();
  const { chat, rooms } = useChat();
  const panel = useRef<HTMLDivElement>(null);
  const [selected, setSelected] = useState<string | undefined>(undefined);
  const onlyRoom = rooms.length === 1 ? rooms[0]?.name : undefined;
  const name = room ?? selected ?? onlyRoom;
  const hasList = room === undefined && onlyRoom === undefined;
  const chosen = hasList && name !== undefined ? chat.room(name) : undefined;
  useLayoutEffect(() => {
    // Stay in the only room when the user gets a second one.
    setSelected((before) => before ?? onlyRoom);
  }, [onlyRoom]);
  useLayoutEffect(() => {
    if (!panel.current?.contains(document.activeElement)) {
      panel.current?.focus();
    }
  }, [name]);
  const handleKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    if (event.key === "Escape" && !event.defaultPrevented && !isComposing(event)) {
      close();
    }
  };
  return (
    <div
      ref={panel}
      className="qr-bubble-panel"
      role="dialog"
      aria-label={title}
      tabIndex={-1}
      onKeyDown={handleKeyDown}
    >
      <div className="qr-header">
        {hasList && name !== undefined && (
          <IconButton
            icon="back"
            label={t.back}
            onClick={() => {
              setSelected(undefined);
            }}
          />
        )}
        <h2 className="qr-title">{chosen ? titleOf(chosen) : title}</h2>
        <IconButton icon="close" label={t.close} onClick={close} />
      </div>
      {name === undefined ? <RoomList onSelect={setSelected} /> : <Conversation room={name} autoFocus />}
    </div>
  );
}
