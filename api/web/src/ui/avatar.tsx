import type { Room } from "@quorate/client";
import type { VNode } from "preact";
import { chat, nameOf, titleOf } from "../chat.js";
import { Thumbnail } from "../files/thumbnail.js";
import { t } from "../texts.js";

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

interface Avatar {
  id: number;
  name: string;
  isRoom?: boolean;
  /** A file's id, or a URL. */
  avatar?: string | undefined;
}

/** Shows an uploaded picture, or initials on a colour derived from the id. External picture URLs are never loaded. */
function Avatar({ id, name, isRoom = false, avatar }: Avatar): VNode {
  return (
    <span
      class={isRoom ? "avatar is-room" : "avatar"}
      style={{ "--hue": String((id * GOLDEN_ANGLE) % 360) }}
      aria-hidden
    >
      {initials(name)}
      {avatar !== undefined && !avatar.includes("://") && <Thumbnail key={avatar} id={avatar} />}
    </span>
  );
}

export function UserAvatar({ user, fallback = "?" }: { user: number | string | undefined; fallback?: string }): VNode {
  const person = user === undefined ? undefined : chat.person(user);
  return <Avatar id={person?.id ?? 0} name={person?.display_name ?? fallback} avatar={person?.avatar} />;
}

export function RoomAvatar({ room }: { room: Room }): VNode {
  return (
    <span class="with-presence">
      {room.peer === undefined ? (
        <Avatar id={room.summary.id} name={titleOf(room)} isRoom />
      ) : (
        <>
          <UserAvatar user={room.peer} fallback={room.peer} />
          <Presence user={room.peer} />
        </>
      )}
    </span>
  );
}

export function Presence({ user }: { user: string }): VNode {
  const state = chat.presence(user)?.state ?? "offline";
  return <span class={`presence is-${state}`} role="img" aria-label={t[state]} title={t[state]} />;
}

/** Shows the display name, followed by the unique user name if the two differ. */
export function UserName({ user }: { user: string }): VNode {
  const name = nameOf(user, user);
  return (
    <span class="name">
      {name}
      {name !== user && <small> @{user}</small>}
    </span>
  );
}
