import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { updateTabStop, moveFocus } from "../ui/list-navigation.js";
import { UserAvatar } from "../ui/avatar.js";
import { chat, nameOf, watchPresence } from "../chat.js";
import { open as openDialog } from "../ui/dialog.js";
import { Find } from "./find.js";
import { Icon } from "../ui/icons.js";
import { Invitations } from "./invitations.js";
import { useStore } from "../ui/observable.js";
import { NewRoom } from "./new-room.js";
import { RoomLink } from "./room-link.js";
import { type Route, hrefOf } from "../routing/route.js";
import { Help, Settings } from "../account/settings.js";
import { t } from "../texts.js";

/** The number of rooms shown at first, and added by each "Show more". The search field finds the others. */
const SHOWN_MAX = 60;

const openSettings = () => {
  openDialog(<Settings />);
};
const openNewRoom = () => {
  openDialog(<NewRoom />);
};
export const openHelp = (): void => {
  openDialog(<Help />);
};

export function Sidebar({ route }: { route: Route }): VNode {
  useStore(chat);
  const [isFinding, setIsFinding] = useState(false);
  const { me } = chat;
  const name = nameOf(me?.id, me?.user ?? "");
  const open = route.page === "room" ? route.room : undefined;
  return (
    <nav class="sidebar" aria-label={t.rooms}>
      <header>
        <button class="plain me" type="button" title={t.settings} onClick={openSettings}>
          <UserAvatar user={me?.id} fallback={me?.user ?? ""} />
          <span class="visually-hidden">{t.settings}: </span>
          <span class="name">{name}</span>
        </button>
        <a class="plain" href={hrefOf({ page: "search" })} aria-label={t.search} title={t.search}>
          <Icon name="find" />
        </a>
        {me?.role === "admin" && (
          <a class="plain" href={hrefOf({ page: "cluster" })} aria-label={t.cluster} title={t.cluster}>
            <Icon name="cluster" />
          </a>
        )}
        <button class="plain" type="button" aria-label={t.help} title={t.help} onClick={openHelp}>
          <Icon name="help" />
        </button>
        {!me?.guest && (
          <button class="plain" type="button" aria-label={t.newRoom} title={t.newRoom} onClick={openNewRoom}>
            <Icon name="plus" />
          </button>
        )}
      </header>
      <Find isOpen={isFinding} setIsOpen={setIsFinding} />
      {!isFinding && (
        <div class="scroll-area">
          <Invitations />
          <RoomList open={open} />
        </div>
      )}
    </nav>
  );
}

function RoomList({ open }: { open: string | undefined }): VNode {
  const [max, setMax] = useState(SHOWN_MAX);
  const { rooms } = chat;
  const shown = rooms.slice(0, max);
  const stop = shown.some(({ name }) => name === open) ? open : rooms[0]?.name;
  const others = shown.flatMap(({ peer }) => peer ?? []);
  useEffect(() => {
    watchPresence(others);
  }, [others.join("/")]);
  if (rooms.length === 0) {
    return <p class="hint">{chat.me?.guest ? t.noRoomsAsGuest : t.noRooms}</p>;
  }
  return (
    <>
      <ul class="rooms" onKeyDown={moveFocus} onFocusIn={updateTabStop}>
        {shown.map((room) => (
          <li key={room.name}>
            <RoomLink room={room} isOpen={room.name === open} isTabStop={room.name === stop} />
          </li>
        ))}
      </ul>
      {rooms.length > max && (
        <button
          class="link"
          type="button"
          onClick={() => {
            setMax(max + SHOWN_MAX);
          }}
        >
          {t.moreRooms(Math.min(rooms.length - max, SHOWN_MAX))}
        </button>
      )}
    </>
  );
}
