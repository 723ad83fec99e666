import type { Message } from "@quorate/client";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { useChat } from "../context/hooks.js";
import { Link } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { MessageCard } from "../messages/message-card.js";
import { ThreadBadges } from "../messages/thread-badges.js";
import { LoadStatus, useLoaded } from "../ui/loaded.js";
import { type Item, loadItems } from "./pages.js";

const PAGE = 25;

export interface InboxProps {
  /** If set, each entry has a button that passes its message. For a thread, that is the first message. */
  onSelect?: (message: Message) => void;
}

/** The user's mentions and followed threads of all rooms, one page at a time. */
export function Inbox({ onSelect }: InboxProps): ReactNode {
  const { t } = useUi();
  const { chat, me } = useChat();
  const area = useRef<HTMLDivElement>(null);
  const [view, setView] = useState({ isThreads: false, unread: false, cursors: [] as string[] });
  const { isThreads, unread, cursors } = view;
  // A page that is still loading has no items yet, so any change may concern it.
  const latest = useRef<{ items?: Item[] }>({});
  const loaded = useLoaded(async () => {
    const request: typeof latest.current = {};
    latest.current = request;
    const page = me && (await loadItems(chat, isThreads, { unread, cursor: cursors.at(-1), limit: PAGE }));
    request.items = page?.[0];
    return page;
  }, [
    chat,
    me?.id,
    view,
    chat.rooms.length,
    chat.unread.mentions,
    chat.threadMentions,
    isThreads && chat.threadUnread,
  ]);
  const [items = [], next] = loaded.value ?? [];
  useEffect(() => {
    const changed = ({ room, seq }: { room: string; seq: number }) => {
      if (latest.current.items?.some(({ message }) => message.room === room && message.seq === seq) ?? true) {
        loaded.reload();
      }
    };
    // The counts fall before the node has the read marker, so a page that loads in between is out of date.
    const read = ({ room }: { room: string }) => {
      if (latest.current.items?.some(({ message, mentions }) => message.room === room && mentions > 0) ?? true) {
        loaded.reload();
      }
    };
    const stops = [chat.on("read", read), chat.on("edit", changed), chat.on("redact", changed)];
    return () => {
      for (const stop of stops) {
        stop();
      }
    };
  }, [chat]);
  const show = (change: Partial<typeof view>) => () => {
    setView({ ...view, cursors: [], ...change });
    if (change.cursors) {
      area.current?.scrollTo(0, 0);
      area.current?.focus();
    }
  };
  return (
    <div ref={area} className="quorate qr-scroll-area qr-inbox" tabIndex={-1}>
      <div className="qr-choices">
        {[false, true].map((one) => (
          <button key={String(one)} type="button" aria-pressed={one === isThreads} onClick={show({ isThreads: one })}>
            {one ? t.threads : t.myMentions}
            {one && <ThreadBadges unread={chat.threadUnread} mentions={0} following />}
          </button>
        ))}
        <label>
          <input type="checkbox" checked={unread} onChange={show({ unread: !unread })} /> {t.onlyUnread}
        </label>
      </div>
      <ul className="qr-cards">
        {items.map((item) => (
          <Entry key={`${item.message.room}/${item.message.seq}`} {...item} onSelect={onSelect} />
        ))}
      </ul>
      <LoadStatus of={loaded}>{items.length === 0 && next === undefined && t.emptyInbox}</LoadStatus>
      <div className="qr-choices">
        {cursors.length > 0 && (
          <button type="button" onClick={show({ cursors: cursors.slice(0, -1) })}>
            {t.newerPage}
          </button>
        )}
        {next !== undefined && (
          <button type="button" onClick={show({ cursors: [...new Set([...cursors, next])] })}>
            {t.olderPage}
          </button>
        )}
      </div>
    </div>
  );
}

function Entry({ message, unread, mentions, replies, onSelect }: Item & InboxProps): ReactNode {
  const { chat, t, titleOf } = useUi();
  const { room, seq, thread } = message;
  const known = chat.room(room);
  const label = replies === undefined ? t.showMessage : t.replies(replies);
  return (
    <li>
      <small>{known ? titleOf(known) : room}</small>
      <MessageCard message={message} />
      <div className="qr-choices">
        {onSelect ? (
          <button
            className="qr-link"
            type="button"
            onClick={() => {
              onSelect(message);
            }}
          >
            {label}
          </button>
        ) : (
          <Link className="qr-link" to={replies === undefined ? { room, side: thread, at: seq } : { room, side: seq }}>
            {label}
          </Link>
        )}
        <ThreadBadges unread={unread} mentions={mentions} following />
      </div>
    </li>
  );
}
