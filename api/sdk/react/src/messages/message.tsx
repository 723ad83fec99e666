import type { PendingMessage, Role, Room, RoomMessage, ThreadInfo, User } from "@quorate/client";
import type { ReactNode } from "react";
import { CallMessage, isCallMessage } from "../calls/index.js";
import { Editor } from "../composer/editor.js";
import { Link } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { MessageFiles } from "../files/message-files.js";
import { withoutLastLine } from "../forwards/mark.js";
import { PersonButton } from "../people/person-button.js";
import { AssistantMark, UserAvatar } from "../ui/avatar.js";
import { Icon } from "../ui/icons.js";
import { lazy } from "../ui/lazy.js";
import { isEncrypted } from "./encrypted.js";
import { LinkPreview, hasLinkPreview } from "./link-preview.js";
import { MessageActions } from "./message-actions.js";
import { Forwarded } from "./message-card.js";
import { MessageText } from "./message-text.js";
import { Quote } from "./quote.js";
import { Reactions } from "./reactions.js";
import type { Row } from "./rows.js";
import { StreamStatus } from "./stream-status.js";
import { ThreadBadges } from "./thread-badges.js";

const Buttons = lazy(async () => (await import("../buttons/buttons.js")).Buttons);

export interface MessageProps extends Row {
  room: Room;
  isMine: boolean;
  /** The sender's display name, followed by the user name if another sender in the list has the same. */
  name: string;
  /** The sender's profile, once it has loaded. */
  person: User | undefined;
  /** The user's role in the room. */
  role: Role | undefined;
  isEditing: boolean;
  isPinned: boolean;
  /** Whether the user came to this message by a link, such as a search result. */
  isTarget: boolean;
  /** Whether the pointer or the focus is on the message, so that it should show its toolbar. */
  isActive: boolean;
  /** The users who have read up to this message, separated by slashes, which names cannot contain. */
  readers: string | undefined;
  /** The message that this one replies to with `reply_to`. */
  repliedTo: RoomMessage | undefined;
  /** The message's thread, if it has replies or mentions that count as unread. */
  unreadThread: ThreadInfo | undefined;
}

/** One message with its sender, text, files, reactions and toolbar. */
export function Message(properties: MessageProps): ReactNode {
  const { t, components, errorText, dayOf, timeOf, fullTimeOf } = useUi();
  const { room, name, isEditing, isGrouped, isTarget, readers } = properties;
  const {
    MessageText: Text = MessageText,
    MessageFiles: Files = MessageFiles,
    MessageActions: Actions = MessageActions,
  } = components;
  const hasOriginal = properties.message.state === "sent" && properties.message.forward === true;
  const message = hasOriginal ? withoutLastLine(properties.message) : properties.message;
  const isStored = message.state === "sent";
  const isRedacted = isStored && message.redacted_at !== undefined;
  return (
    <article>
      {isGrouped ? (
        <time dateTime={message.sent_at} title={fullTimeOf(message.sent_at)}>
          {timeOf(message.sent_at)}
        </time>
      ) : (
        <>
          <UserAvatar user={properties.senderId} fallback={name} />
          <header>
            <PersonButton user={properties.senderId} isTabStop={properties.isActive}>
              <strong title={`@${message.sender}`}>{name}</strong>
            </PersonButton>{" "}
            {properties.person?.bot && <small className="qr-bot">{t.bot}</small>}
            {isStored && <AssistantMark name={message.assistant} />}{" "}
            <time dateTime={message.sent_at} title={fullTimeOf(message.sent_at)}>
              {isTarget && `${dayOf(message.sent_at)} `}
              {timeOf(message.sent_at)}
            </time>
          </header>
        </>
      )}
      {message.reply_to !== undefined && !isRedacted && (
        <Quote room={room} seq={message.reply_to} known={properties.repliedTo} isLink />
      )}
      {isStored && isEditing ? (
        <Editor room={room} message={message} />
      ) : isRedacted ? (
        <p className="qr-text is-redacted">{t.removed}</p>
      ) : isEncrypted(message) ? (
        <p className="qr-text is-redacted">{t.encrypted}</p>
      ) : isCallMessage(message) ? (
        <CallMessage room={room} message={message} />
      ) : (
        !(hasOriginal && message.text === "") && <Text message={message} />
      )}
      {isStored && hasOriginal && <Forwarded message={message} />}
      {isStored && !isRedacted && <StreamStatus room={room} message={message} repliedTo={properties.repliedTo} />}
      {isStored && !isRedacted && hasLinkPreview(message) && <LinkPreview room={room} message={message} />}
      {message.files && <Files files={message.files} />}
      {isStored && message.buttons && <Buttons room={room} message={message} />}
      {message.state === "pending" && <span className="qr-pending" role="img" aria-label={t.sending} />}
      {message.state === "failed" && (
        <p className="qr-problem" role="alert">
          {isSentLater(message) ? t.waitingForServer : `${t.notSent} ${errorText(message.error)}`}{" "}
          <button
            className="qr-link"
            type="button"
            onClick={() => {
              message.retry();
            }}
          >
            {t.retry}
          </button>{" "}
          <button
            className="qr-link"
            type="button"
            onClick={() => {
              message.discard();
            }}
          >
            {t.discard}
          </button>
        </p>
      )}
      {properties.isPinned && (
        <Link className="qr-pinned" to={{ room: room.name, side: "pins" }} title={t.pins}>
          <Icon name="pin" /> {t.pinned}
        </Link>
      )}
      {isStored && message.reactions.length > 0 && <Reactions room={room} message={message} />}
      {isStored && message.thread === undefined && message.replies > 0 && (
        <Link className="qr-replies" to={{ room: room.name, side: message.seq }}>
          <Icon name="thread" /> {t.replies(message.replies)}
          {properties.unreadThread && <ThreadBadges {...properties.unreadThread} />}
        </Link>
      )}
      {readers !== undefined && <Readers users={readers.split("/")} />}
      {isStored && !isRedacted && !isEditing && properties.isActive && <Actions room={room} message={message} />}
    </article>
  );
}

/** Whether the client sends a failed message by itself when a node answers, even after a reload. */
function isSentLater({ isSaved = false, error }: PendingMessage): boolean {
  return isSaved && error?.retryable === true && error.cause === undefined;
}

const AVATARS_MAX = 5;

function Readers({ users }: { users: readonly string[] }): ReactNode {
  const { t, nameOf } = useUi();
  const label = t.readBy(users.map((user) => nameOf(user, user)).join(", "));
  return (
    <span className="qr-readers" role="img" aria-label={label} title={label}>
      {users.slice(0, AVATARS_MAX).map((user) => (
        <UserAvatar key={user} user={user} fallback={user} />
      ))}
      {users.length > AVATARS_MAX && `+${users.length - AVATARS_MAX}`}
    </span>
  );
}
