import type { Room } from "@quorate/client";
import type { VNode } from "preact";
import { RoomAvatar } from "../ui/avatar.js";
import { chat, nameOf, titleOf } from "../chat.js";
import { summaryOf } from "../files/format.js";
import { Icon } from "../ui/icons.js";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";
import { fullTimeOf, shortTimeOf } from "../ui/time.js";

interface Properties {
  room: Room;
  isOpen?: boolean;
  isTabStop?: boolean;
}

export function RoomLink({ room, isOpen = false, isTabStop = true }: Properties): VNode {
  const { last_message: last, muted = false } = room.summary;
  const isNew = room.unread + room.threadUnread > 0 && !muted;
  // An unread mention in a thread can be in both counts.
  const mentions = Math.max(room.mentions, room.threadMentions);
  return (
    <a
      class={isNew ? "room is-new" : "room"}
      href={hrefOf({ page: "room", room: room.name })}
      aria-current={isOpen ? "page" : undefined}
      tabIndex={isTabStop ? 0 : -1}
      data-item
    >
      <RoomAvatar room={room} />
      <span class="title">{titleOf(room)}</span>
      {last && (
        <time dateTime={last.sent_at} title={fullTimeOf(last.sent_at)}>
          {shortTimeOf(last.sent_at)}
        </time>
      )}
      <span class="last">{lastMessagePreview(room)}</span>
      <span class="badges">
        {muted && (
          <span role="img" aria-label={t.muted}>
            <Icon name="muted" />
          </span>
        )}
        {mentions > 0 && (
          <span class="badge is-mention" role="img" aria-label={t.mentions(mentions)}>
            @
          </span>
        )}
        {room.threadUnread > 0 && (
          <span role="img" aria-label={t.unreadReplies(room.threadUnread)}>
            <Icon name="thread" />
          </span>
        )}
        {room.unread > 0 && (
          <span class="badge" role="img" aria-label={t.unread(room.unread)}>
            {room.unread > 99 ? "99+" : room.unread}
          </span>
        )}
      </span>
    </a>
  );
}

function lastMessagePreview(room: Room): string {
  const last = room.summary.last_message;
  if (!last) {
    return "";
  }
  const text = last.redacted_at === undefined ? summaryOf(last) : t.removed;
  const isMine = last.sender_id === chat.me?.id;
  const who = isMine ? t.you : nameOf(last.sender_id, last.sender);
  return room.peer !== undefined && !isMine ? text : `${who}: ${text}`;
}
