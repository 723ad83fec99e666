import type { Message, Room } from "@quorate/client";
import { Fragment, type ReactNode, useEffect, useRef, useState } from "react";
import { useChat } from "../context/hooks.js";
import { type Destination, Link, NavigationContext } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { MessageCard, ShowMessage } from "../messages/message-card.js";
import { destinationOf } from "../rooms/sections.js";
import { LoadStatus, useLoaded } from "../ui/loaded.js";
import { useShowMore } from "../ui/show-more.js";
import { AttentionBadge } from "./badge.js";
import { useFlaggedMessages, useUnreadMentions } from "./urgent-messages.js";

/** A room shows this many each of its unread mentions, its flagged messages, and its first unread messages. */
const MESSAGES_MAX = 5;
/** They are looked for among this many messages, because replies in threads lie between them. */
const PAGE = 30;

export interface UnreadListProps {
  /** Called with the name of the room that the user opens. */
  onSelect?: (room: string) => void;
  /** Shown above the rooms, in place of the text for an empty list. */
  children?: ReactNode;
}

/** The rooms that need attention, urgent ones first, each with its urgent and first unread messages. It marks nothing. */
export function UnreadList({ onSelect, children }: UnreadListProps): ReactNode {
  const { t } = useUi();
  const { chat, me } = useChat();
  const [rooms, showMore] = useShowMore(chat.attention.rooms);
  const mentions = useUnreadMentions();
  const area = useRef<HTMLDivElement>(null);
  const list = (
    <div ref={area} className="quorate qr-scroll-area qr-unread" tabIndex={-1}>
      {children}
      <ul>
        {rooms.map((room) => (
          <Entry
            key={room.summary.id}
            room={room}
            mentions={mentions.filter((one) => one.room === room.name).slice(-MESSAGES_MAX)}
          />
        ))}
      </ul>
      {showMore}
      <p className="qr-hint" role="status">
        {me && rooms.length === 0 && !children && t.allRead}
      </p>
    </div>
  );
  const go = ({ room }: Destination) => onSelect?.(room);
  return onSelect ? <NavigationContext.Provider value={{ go }}>{list}</NavigationContext.Provider> : list;
}

function Entry({ room, mentions }: { room: Room; mentions: Message[] }): ReactNode {
  const ui = useUi();
  const { chat, t, titleOf, runAction } = ui;
  const item = useRef<HTMLLIElement>(null);
  // Each room needs a request, so it waits until the user scrolls to it.
  const [wasSeen, setWasSeen] = useState(false);
  useEffect(() => {
    const observer = new IntersectionObserver((entries) => {
      setWasSeen((was) => was || entries.some(({ isIntersecting }) => isIntersecting));
    });
    if (item.current) {
      observer.observe(item.current);
    }
    return () => {
      observer.disconnect();
    };
  }, []);
  const flagged = useFlaggedMessages(room, wasSeen ? MESSAGES_MAX : 0);
  const urgent = [...new Map([...mentions, ...flagged].map((one) => [one.seq, one])).values()];
  urgent.sort((one, other) => one.seq - other.seq);
  const { read, first_unread = read + 1, marked_unread = Infinity } = room.summary;
  const from = Math.min(room.unread > 0 ? first_unread : Infinity, marked_unread);
  const markRead = () => {
    // The entry is about to go, so the focus moves on.
    const next = item.current?.nextElementSibling?.querySelector<HTMLElement>("header > button");
    (next ?? item.current?.closest<HTMLElement>(".qr-unread"))?.focus();
    void runAction(() => chat.attention.markRead([room]));
  };
  const [title, replies] = [titleOf(room), Math.max(room.threadUnread, room.threadMentions)];
  // Each thread gets one link, to its first flagged reply.
  const threads = chat.attention
    .flaggedReplies(room)
    .filter(({ thread }, index, all) => all.findIndex((one) => one.thread === thread) === index);
  return (
    <li ref={item}>
      <header>
        <h2 className="qr-title">
          <Link className="qr-link" to={destinationOf(ui, room)}>
            {title}
          </Link>
        </h2>
        <AttentionBadge {...chat.attention.of(room)} />
        <button type="button" aria-label={`${t.markAsRead}: ${title}`} onClick={markRead}>
          {t.markAsRead}
        </button>
      </header>
      {urgent.map((message) => (
        <Fragment key={message.seq}>
          <MessageCard message={message} />
          <ShowMessage message={message} />
        </Fragment>
      ))}
      {from < Infinity
        && (wasSeen ? <Messages room={room} from={from} above={urgent} /> : <p className="qr-hint">{t.loading}</p>)}
      {threads.map(({ seq, thread }) => (
        <Link key={thread} className="qr-link" to={{ room: room.name, side: thread, at: seq }}>
          {t.keywordInThread}
        </Link>
      ))}
      {replies > 0 && (
        <Link className="qr-link" to={{ room: room.name, side: "threads" }}>
          {t.unreadReplies(replies)}
        </Link>
      )}
    </li>
  );
}

function Messages({ room, from, above }: { room: Room; from: number; above: Message[] }): ReactNode {
  const { chat, t } = useUi();
  const loaded = useLoaded(async () => {
    const request = { path: { room: room.name }, query: { after: from - 1, limit: PAGE } };
    const { messages } = await chat.quorate.get("/v1/rooms/{room}/messages", request);
    return messages.filter((one) => one.thread === undefined && one.redacted_at === undefined).slice(0, MESSAGES_MAX);
  }, [room, from, Math.min(room.unread, MESSAGES_MAX)]);
  useEffect(() => {
    const changed = ({ room: name, seq }: { room: string; seq: number }) => {
      if (name === room.name && seq >= from && seq < from + PAGE) {
        loaded.reload();
      }
    };
    const stops = [chat.on("edit", changed), chat.on("redact", changed)];
    return () => {
      for (const stop of stops) {
        stop();
      }
    };
  }, [room, from]);
  if (!loaded.value) {
    return <LoadStatus of={loaded} />;
  }
  const others = loaded.value.filter(({ seq }) => !above.some((one) => one.seq === seq));
  const more = room.unread - others.length - above.filter(({ thread }) => thread === undefined).length;
  return (
    <>
      {others.map((message) => (
        <MessageCard key={message.seq} message={message} />
      ))}
      {more > 0 && (
        <Link className="qr-link" to={{ room: room.name }}>
          {t.moreUnread(more)}
        </Link>
      )}
    </>
  );
}
