import type { Room, RoomMessage, ThreadInfo } from "@quorate/client";
import type { TargetedFocusEvent, VNode } from "preact";
import { useState } from "preact/hooks";
import { UserAvatar } from "../ui/avatar.js";
import { chat, errorText, nameOf } from "../chat.js";
import { isTouchDevice } from "../ui/touch.js";
import { Editor } from "./editor.js";
import { summaryOf } from "../files/format.js";
import { MessageFiles } from "../files/message-files.js";
import { Icon } from "../ui/icons.js";
import { memo } from "../ui/observable.js";
import { MessageActions } from "./message-actions.js";
import { runAction } from "../ui/notices.js";
import { Reactions } from "./reactions.js";
import type { Row } from "./rows.js";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";
import { ThreadBadges } from "./thread-badges.js";
import { dayOf, fullTimeOf, timeOf } from "../ui/time.js";
import { isOnlyEmoji, segmentsOf } from "./parse-text.js";

export interface MessageProperties extends Row {
  room: Room;
  isInThread: boolean;
  /** Whether this message is the list's tab stop. */
  isTabStop: boolean;
  isMine: boolean;
  mayRemove: boolean;
  /** The sender's display name. */
  name: string;
  /** The sender's avatar. It is a property so that the message renders again when it changes. */
  avatar: string | undefined;
  /** Whether the user navigated to this message from a search result or a notification. */
  isTarget: boolean;
  isEditing: boolean;
  setEditing: (seq: number | undefined) => void;
  /** The users who have read up to this message, separated by slashes, which names cannot contain. */
  readers: string | undefined;
  /** The message that this one replies to with `reply_to`, which only other clients set. */
  repliedTo: RoomMessage | undefined;
  /** The message's thread, if it has replies or mentions that count as unread. */
  unreadThread: ThreadInfo | undefined;
}

export const Message = memo(function Message(properties: MessageProperties): VNode {
  const { room, message, name, isInThread, isEditing, isGrouped, readers, setEditing } = properties;
  // Render the toolbar only for the hovered or focused message, because a conversation may be long.
  const [isHovered, setIsHovered] = useState(false);
  const [hasFocus, setHasFocus] = useState(false);
  const isSystem = message.kind === "system";
  const isStored = message.state === "sent";
  const isRedacted = isStored && message.redacted_at !== undefined;
  const classes = {
    "is-grouped": isGrouped,
    "is-first-new": properties.isFirstNew,
    "is-target": properties.isTarget,
    "is-system": isSystem,
    "is-mine": properties.isMine,
    [`is-${message.state}`]: true,
  };
  return (
    <li
      class={Object.entries(classes)
        .flatMap(([name, is]) => (is ? name : []))
        .join(" ")}
      data-key={message.key}
      data-seq={message.seq}
      data-item
      tabIndex={properties.isTabStop ? 0 : -1}
      onPointerEnter={() => {
        // Phone browsers send pointer events for touches. On a touch screen, use the focus instead.
        setIsHovered(!isTouchDevice());
      }}
      onPointerLeave={() => {
        setIsHovered(false);
      }}
      onFocusIn={({ target }) => {
        // Ignore focus from a mouse click, because hovering already shows the toolbar.
        setHasFocus((target as HTMLElement).matches(":focus-visible") || isTouchDevice());
      }}
      onFocusOut={({ currentTarget, relatedTarget }: TargetedFocusEvent<HTMLElement>) => {
        setHasFocus((has) => has && currentTarget.contains(relatedTarget as Node | null));
      }}
    >
      {properties.isNewDay && <h2 class="day">{dayOf(message.sent_at)}</h2>}
      {properties.isFirstNew && <h2 class="new">{t.newMessages}</h2>}
      <article>
        {isGrouped || isSystem ? (
          <time dateTime={message.sent_at} title={fullTimeOf(message.sent_at)}>
            {timeOf(message.sent_at)}
          </time>
        ) : (
          <>
            <UserAvatar user={properties.senderId} fallback={name} />
            <header>
              <strong title={`@${message.sender}`}>{name}</strong>{" "}
              <time dateTime={message.sent_at} title={fullTimeOf(message.sent_at)}>
                {timeOf(message.sent_at)}
              </time>
            </header>
          </>
        )}
        {properties.repliedTo && <RepliedTo message={properties.repliedTo} />}
        {isStored && isEditing ? (
          <Editor
            text={message.text ?? ""}
            save={(text) => runAction(() => room.edit(message.seq, text))}
            close={() => {
              setEditing(undefined);
            }}
          />
        ) : (
          <Text message={message} isRedacted={isRedacted} />
        )}
        {message.files && <MessageFiles files={message.files} />}
        {message.state === "pending" && <span class="pending" role="img" aria-label={t.sending} />}
        {message.state === "failed" && (
          <p class="problem" role="alert">
            {t.notSent} {errorText(message.error)}{" "}
            <button
              class="link"
              type="button"
              onClick={() => {
                message.retry();
              }}
            >
              {t.retry}
            </button>{" "}
            <button
              class="link"
              type="button"
              onClick={() => {
                message.discard();
              }}
            >
              {t.discard}
            </button>
          </p>
        )}
        {isStored && message.reactions.length > 0 && <Reactions room={room} message={message} />}
        {isStored && !isInThread && message.replies > 0 && (
          <a class="replies" href={hrefOf({ page: "room", room: room.name, side: message.seq })}>
            <Icon name="thread" /> {t.replies(message.replies)}
            {properties.unreadThread && <ThreadBadges {...properties.unreadThread} />}
          </a>
        )}
        {readers !== undefined && <Readers users={readers.split("/")} />}
        {isStored && !isRedacted && !isSystem && !isEditing && (isHovered || hasFocus) && (
          <MessageActions {...properties} message={message} />
        )}
      </article>
    </li>
  );
});

function Text({ message, isRedacted }: { message: RoomMessage; isRedacted: boolean }): VNode | null {
  const { text = "", mentions } = message;
  if (isRedacted) {
    return <p class="text is-redacted">{t.removed}</p>;
  }
  if (text === "") {
    return null;
  }
  const isMentioned = mentions === "room" || (mentions?.includes(chat.me?.user ?? "") ?? false);
  return (
    <p class={`text${isOnlyEmoji(text) ? " is-large" : ""}${isMentioned ? " mentions-me" : ""}`}>
      {segmentsOf(text, mentions).map((segment) =>
        segment.href !== undefined ? (
          <a href={segment.href} target="_blank" rel="noopener noreferrer">
            {segment.text}
          </a>
        ) : segment.isMention ? (
          <mark>{segment.text}</mark>
        ) : (
          segment.text
        ),
      )}
      {message.state === "sent" && message.edited_at !== undefined && (
        <small title={fullTimeOf(message.edited_at)}> ({t.edited})</small>
      )}
    </p>
  );
}

function RepliedTo({ message }: { message: RoomMessage }): VNode {
  const name = nameOf(message.state === "sent" ? message.sender_id : undefined, message.sender);
  return (
    <small class="replied-to">
      {t.answerTo(name)}: {summaryOf(message) || t.removed}
    </small>
  );
}

const AVATARS_MAX = 5;

function Readers({ users }: { users: readonly string[] }): VNode {
  const label = t.readBy(users.map((user) => nameOf(user, user)).join(", "));
  return (
    <span class="readers" role="img" aria-label={label} title={label}>
      {users.slice(0, AVATARS_MAX).map((user) => (
        <UserAvatar key={user} user={user} fallback={user} />
      ))}
      {users.length > AVATARS_MAX && `+${users.length - AVATARS_MAX}`}
    </span>
  );
}
