import { type Bookmark, Bookmarks, type Message } from "@quorate/client";
import { type ReactNode, useEffect, useState } from "react";
import { useChat } from "../context/hooks.js";
import { useUi } from "../context/ui.js";
import { MessageCard, ShowMessage } from "../messages/message-card.js";
import { LoadStatus, useLoaded } from "../ui/loaded.js";
import { useStore } from "../ui/observable.js";

/** The number of messages shown at first, and added by each "Show more". Each takes a request. */
const PAGE = 15;

export interface BookmarkListProps {
  /** If set, each message has a button that leads to its conversation. */
  onSelect?: (message: Message) => void;
}

/** The user's saved messages of all rooms, the most recently saved first. */
export function BookmarkList({ onSelect }: BookmarkListProps): ReactNode {
  const { t } = useUi();
  const { chat, me } = useChat();
  const bookmarks = Bookmarks.of(chat);
  useStore(bookmarks);
  const [count, setCount] = useState(PAGE);
  const loaded = useLoaded(async () => me && bookmarks.load().then(() => true), [bookmarks, me?.id]);
  const showMore = () => {
    setCount(count + PAGE);
  };
  return (
    <div className="quorate qr-scroll-area">
      <ul className="qr-cards">
        {bookmarks.all.slice(0, count).map((one) => (
          <Entry key={`${one.room}/${one.seq}/${one.sent_at}`} bookmark={one} onSelect={onSelect} />
        ))}
      </ul>
      <LoadStatus of={loaded}>
        {bookmarks.all.length === 0 && t.noBookmarks}
        {bookmarks.all.length > count && (
          <button className="qr-link" type="button" onClick={showMore}>
            {t.moreResults}
          </button>
        )}
      </LoadStatus>
    </div>
  );
}

function Entry({ bookmark, onSelect }: BookmarkListProps & { bookmark: Bookmark }): ReactNode {
  const { chat, t, titleOf, runAction } = useUi();
  const bookmarks = Bookmarks.of(chat);
  const room = chat.room(bookmark.room);
  const loaded = useLoaded(async () => ({ message: await bookmarks.message(bookmark) }), [room]);
  useEffect(() => {
    const changed = (event: { room: string; seq: number }) => {
      if (event.room === bookmark.room && event.seq === bookmark.seq) {
        loaded.reload();
      }
    };
    const stops = [chat.on("edit", changed), chat.on("redact", changed)];
    return () => {
      for (const stop of stops) {
        stop();
      }
    };
  }, [chat]);
  const message = loaded.value?.message;
  return (
    <li>
      <small>{room ? titleOf(room) : bookmark.room}</small>
      {message ? <MessageCard message={message} /> : <LoadStatus of={loaded}>{t.messageGone}</LoadStatus>}
      <div className="qr-choices">
        {message && !onSelect && <ShowMessage message={message} />}
        {message && onSelect && (
          <button
            className="qr-link"
            type="button"
            onClick={() => {
              onSelect(message);
            }}
          >
            {t.showMessage}
          </button>
        )}
        <button type="button" onClick={() => void runAction(() => bookmarks.remove(bookmark))}>
          {t.removeBookmark}
        </button>
      </div>
    </li>
  );
}
