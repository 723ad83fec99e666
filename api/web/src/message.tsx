import type { Room, RoomMessage } from "@quorate/client";
import type { TargetedFocusEvent, VNode } from "preact";
import { useState } from "preact/hooks";
import { PersonFace } from "./avatar.js";
import { chat, explain, nameOf } from "./chat.js";
import { isTouched } from "./device.js";
import { Editor } from "./editor.js";
import { gistOf } from "./files/describe.js";
import { MessageFiles } from "./files/shown.js";
import { Icon } from "./icons.js";
import { memo } from "./live.js";
import { MessageActions } from "./message-actions.js";
import { attempt } from "./notices.js";
import { Reactions } from "./reactions.js";
import type { Row } from "./rows.js";
import { hrefOf } from "./route.js";
import { t } from "./texts.js";
import { dayOf, momentOf, timeOf } from "./time.js";
import { isOnlyEmoji, piecesOf } from "./words.js";

export interface MessageProperties extends Row {
  room: Room;
  isInThread: boolean;
  /** Whether this message is the list's tab stop. */
  isStop: boolean;
  isMine: boolean;
  mayRemove: boolean;
  /** The sender's display name. */
  name: string;
  /** The sender's avatar. It is a property so that the message renders again when it changes. */
  avatar: string | undefined;
  /** Whether the user navigated to this message from a search result or a notification. */
  isSought: boolean;
  isEditing: boolean;
  setEditing: (seq: number | undefined) => void;
  /** The users who have read up to this message, separated by slashes, which names cannot contain. */
  readers: string | undefined;
  /** The message that this one replies to with `reply_to`, which only other clients set. */
  answered: RoomMessage | undefined;
}

export const Message = memo(function Message(properties: MessageProperties): VNode {
  const { room, message, name, isInThread, isEditing, isGrouped, readers, setEditing } = properties;
  // Render the toolbar only for the hovered or focused message, because a conversation may be long.
  const [isPointed, setIsPointed] = useState(false);
  const [hasFocus, setHasFocus] = useState(false);
  const isSystem = message.kind === "system";
  const isStored = message.state === "sent";
  const isGone = isStored && message.redacted_at !== undefined;
  const classes = {
    "is-grouped": isGrouped,
    "is-first-new": properties.isFirstNew,
    "is-sought": properties.isSought,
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
      tabIndex={properties.isStop ? 0 : -1}
      onPointerEnter={() => {
        // Phone browsers send pointer events for touches. On a touch screen, use the focus instead.
        setIsPointed(!isTouched());
      }}
      onPointerLeave={() => {
        setIsPointed(false);
      }}
      onFocusIn={({ target }) => {
        // Ignore focus from a mouse click, because hovering already shows the toolbar.
        setHasFocus((target as HTMLElement).matches(":focus-visible") || isTouched());
      }}
      onFocusOut={({ currentTarget, relatedTarget }: TargetedFocusEvent<HTMLElement>) => {
        setHasFocus((has) => has && currentTarget.contains(relatedTarget as Node | null));
      }}
    >
      {properties.isNewDay && <h2 class="day">{dayOf(message.sent_at)}</h2>}
      {properties.isFirstNew && <h2 class="new">{t.newMessages}</h2>}
      <article>
        {isGrouped || isSystem ? (
          <time dateTime={message.sent_at} title={momentOf(message.sent_at)}>
            {timeOf(message.sent_at)}
          </time>
        ) : (
          <>
            <PersonFace user={properties.senderId} fallback={name} />
            <header>
              <strong title={`@${message.sender}`}>{name}</strong>{" "}
              <time dateTime={message.sent_at} title={momentOf(message.sent_at)}>
                {timeOf(message.sent_at)}
              </time>
            </header>
          </>
        )}
        {properties.answered && <Answered message={properties.answered} />}
        {isStored && isEditing ? (
          <Editor
            text={message.text ?? ""}
            save={(text) => attempt(() => room.edit(message.seq, text))}
            close={() => {
              setEditing(undefined);
            }}
          />
        ) : (
          <Text message={message} isGone={isGone} />
        )}
        {message.files && <MessageFiles files={message.files} />}
        {message.state === "pending" && <span class="pending" role="img" aria-label={t.sending} />}
        {message.state === "failed" && (
          <p class="problem" role="alert">
            {t.notSent} {explain(message.error)}{" "}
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
          </a>
        )}
        {readers !== undefined && <Readers users={readers.split("/")} />}
        {isStored && !isGone && !isSystem && !isEditing && (isPointed || hasFocus) && (
          <MessageActions {...properties} message={message} />
        )}
      </article>
    </li>
  );
});

function Text({ message, isGone }: { message: RoomMessage; isGone: boolean }): VNode | null {
  const { text = "", mentions } = message;
  if (isGone) {
    return <p class="text is-gone">{t.removed}</p>;
  }
  if (text === "") {
    return null;
  }
  const isCalled = mentions === "room" || (mentions?.includes(chat.me?.user ?? "") ?? false);
  return (
    <p class={`text${isOnlyEmoji(text) ? " is-large" : ""}${isCalled ? " is-calling" : ""}`}>
      {piecesOf(text, mentions).map((piece) =>
        piece.href !== undefined ? (
          <a href={piece.href} target="_blank" rel="noopener noreferrer">
            {piece.text}
          </a>
        ) : piece.isMention ? (
          <mark>{piece.text}</mark>
        ) : (
          piece.text
        ),
      )}
      {message.state === "sent" && message.edited_at !== undefined && (
        <small title={momentOf(message.edited_at)}> ({t.edited})</small>
      )}
    </p>
  );
}

function Answered({ message }: { message: RoomMessage }): VNode {
  const name = nameOf(message.state === "sent" ? message.sender_id : undefined, message.sender);
  return (
    <small class="answered">
      {t.answerTo(name)}: {gistOf(message) || t.removed}
    </small>
  );
}

const FACES_MAX = 5;

function Readers({ users }: { users: readonly string[] }): VNode {
  const label = t.readBy(users.map((user) => nameOf(user, user)).join(", "));
  return (
    <span class="readers" role="img" aria-label={label} title={label}>
      {users.slice(0, FACES_MAX).map((user) => (
        <PersonFace key={user} user={user} fallback={user} />
      ))}
      {users.length > FACES_MAX && `+${users.length - FACES_MAX}`}
    </span>
  );
}
