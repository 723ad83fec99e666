import type { Room } from "@quorate/client";
import type { VNode } from "preact";
import { RoomFace } from "./avatar.js";
import { chat, nameOf, titleOf } from "./chat.js";
import { gistOf } from "./files/describe.js";
import { Icon } from "./icons.js";
import { hrefOf } from "./route.js";
import { t } from "./texts.js";
import { momentOf, shortly } from "./time.js";

interface Properties {
  room: Room;
  isOpen?: boolean;
  isStop?: boolean;
}

export function RoomLink({ room, isOpen = false, isStop = true }: Properties): VNode {
  const { last_message: last, muted = false } = room.summary;
  const isNew = room.unread > 0 && !muted;
  return (
    <a
      class={isNew ? "room is-new" : "room"}
      href={hrefOf({ page: "room", room: room.name })}
      aria-current={isOpen ? "page" : undefined}
      tabIndex={isStop ? 0 : -1}
      data-item
    >
      <RoomFace room={room} />
      <span class="title">{titleOf(room)}</span>
      {last && (
        <time dateTime={last.sent_at} title={momentOf(last.sent_at)}>
          {shortly(last.sent_at)}
        </time>
      )}
      <span class="last">{lastWords(room)}</span>
      <span class="badges">
        {muted && (
          <span role="img" aria-label={t.muted}>
            <Icon name="muted" />
          </span>
        )}
        {room.mentions > 0 && (
          <span class="badge is-mention" role="img" aria-label={t.mentions(room.mentions)}>
            @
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

function lastWords(room: Room): string {
  const last = room.summary.last_message;
  if (!last) {
    return "";
  }
  const text = last.redacted_at === undefined ? gistOf(last) : t.removed;
  const isMine = last.sender_id === chat.me?.id;
  const who = isMine ? t.you : nameOf(last.sender_id, last.sender);
  return room.peer !== undefined && !isMine ? text : `${who}: ${text}`;
}
