import type { Message, Room } from "@quorate/client";
import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { Thumbnail } from "../files/thumbnail.js";
import { isolated } from "./bidi.js";

/** The hue step per id, which gives consecutive ids very different colours. */
const GOLDEN_ANGLE = 137.5;

function initials(name: string): string {
  const words = name.split(/[\s_.-]+/u).filter((word) => word !== "");
  return words
    .slice(0, 2)
    .map((word) => /^./su.exec(word)?.[0] ?? "")
    .join("")
    .toUpperCase();
}

export interface AvatarProps {
  /** The id of the user or room. */
  id: number;
  name: string;
  isRoom?: boolean;
  /** A file's id, or a URL. */
  avatar?: string | undefined;
}

/** Shows an uploaded picture, or initials on a colour derived from the id. External picture URLs are never loaded. */
export function Avatar({ id, name, isRoom = false, avatar }: AvatarProps): ReactNode {
  return (
    <span
      className={isRoom ? "qr-avatar is-room" : "qr-avatar"}
      style={{ background: `oklch(0.52 0.11 ${(id * GOLDEN_ANGLE) % 360})` }}
      aria-hidden
    >
      {initials(name)}
      {avatar !== undefined && !avatar.includes("://") && <Thumbnail key={avatar} id={avatar} />}
    </span>
  );
}

export function UserAvatar({
  user,
  fallback = "?",
}: {
  user: number | string | undefined;
  fallback?: string;
}): ReactNode {
  const { chat, components, nameOf } = useUi();
  const View = components.Avatar ?? Avatar;
  const person = user === undefined ? undefined : chat.person(user);
  return <View id={person?.id ?? 0} name={nameOf(user, fallback)} avatar={person?.avatar} />;
}

export function RoomAvatar({ room }: { room: Room }): ReactNode {
  const { components, titleOf } = useUi();
  const View = components.Avatar ?? Avatar;
  return (
    <span className="qr-with-presence">
      {room.peer === undefined ? (
        <View id={room.summary.id} name={room.isGroupChat ? `${room.memberCount - 1}` : titleOf(room)} isRoom />
      ) : (
        <>
          <UserAvatar user={room.peer} fallback={room.peer} />
          <Presence user={room.peer} />
        </>
      )}
    </span>
  );
}

export function Presence({ user }: { user: string }): ReactNode {
  const { chat, t } = useUi();
  const state = chat.presence(user)?.state ?? "offline";
  return <span className={`qr-presence is-${state}`} role="img" aria-label={t[state]} title={t[state]} />;
}

/** Shows the display name, followed by the unique user name if the two differ. */
export function UserName({ user }: { user: string }): ReactNode {
  const name = useUi().nameOf(user, user);
  return (
    <span className="qr-name">
      {name}
      {name !== user && <small> @{user}</small>}
      <BotMark user={user} />
    </span>
  );
}

/** Shows the display name and the user name of a message's sender. */
export function SenderName({ message }: { message: Pick<Message, "sender" | "sender_id" | "assistant"> }): ReactNode {
  const { nameOf, clearNameOf } = useUi();
  const [name, full] = [nameOf(message.sender_id, message.sender), clearNameOf(message.sender_id, message.sender)];
  const end = full === name ? name.length : isolated(name).length;
  return (
    <strong title={`@${message.sender}`}>
      {full.slice(0, end)}
      <span className="qr-user-name">{full.slice(end)}</span>
      <BotMark user={message.sender_id} />
      <AssistantMark name={message.assistant} />
    </strong>
  );
}

/** Names the assistant that wrote a message for its sender. It goes directly after the sender's name. */
export function AssistantMark({ name }: { name: string | undefined }): ReactNode {
  const { t } = useUi();
  return (
    name !== undefined && (
      <>
        {" "}
        <small className="qr-bot qr-assistant">
          {t.viaAssistant} <bdi>{name}</bdi>
        </small>
      </>
    )
  );
}

/** Marks a bot. It goes directly after the name. */
export function BotMark({ user }: { user: number | string | undefined }): ReactNode {
  const { chat, t } = useUi();
  return (
    user !== undefined
    && chat.person(user)?.bot && (
      <>
        {" "}
        <small className="qr-bot">{t.bot}</small>
      </>
    )
  );
}
