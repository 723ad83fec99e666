import type { Room } from "@quorate/client";
import { type ReactNode, useEffect, useState } from "react";
import { useUi } from "../context/ui.js";
import { moveFocus, updateTabStop } from "../ui/list-navigation.js";
import { useShowMore } from "../ui/show-more.js";
import { RoomLink } from "./room-link.js";

/** The favourites, the other rooms and the direct rooms. Each list is sorted by name, so messages do not reorder it. */
export function RoomSections({ open, only }: { open: string | undefined; only?: readonly Room[] }): ReactNode {
  const { chat, t, state, components } = useUi();
  const View = components.RoomLink ?? RoomLink;
  const [showsArchive, setShowsArchive] = useState(false);
  const rooms = (only ?? chat.rooms).filter(({ summary }) => !summary.archived);
  const archived = (only ?? chat.rooms).filter(({ summary }) => summary.archived);
  // Unread messages count in the totals, so their rooms must be within reach.
  const needsShowing = (room: Room) =>
    room.name === open || room.unread + room.threadUnread + room.threadMentions > 0 || room.summary.marked_unread;
  const favourites = rooms.filter((room) => chat.isFavourite(room));
  const others = rooms.filter((room) => !chat.isFavourite(room));
  const isDirect = ({ summary }: Room) => summary.direct === true || summary.kind === "direct";
  const named = others.filter((room) => !isDirect(room));
  const direct = others.filter(isDirect);
  const sections = [
    useSection(t.favourites, favourites, open),
    useSection(t.rooms, named, open),
    useSection(t.directRooms, direct, open),
    useSection(t.archived, showsArchive ? archived : archived.filter(needsShowing), open),
  ].filter(({ shown }) => shown.length > 0);
  const all = sections.flatMap(({ shown }) => shown);
  const stop = all.find(({ name }) => name === open) ?? all[0];
  const peers = all.flatMap(({ peer }) => peer ?? []).sort();
  useEffect(() => {
    if (peers.length > 0) {
      state.watchPresence(peers);
    }
  }, [state, peers.join("/")]);
  return (
    <div className="qr-room-sections" onKeyDown={moveFocus}>
      {sections.map(({ title, shown, showMore }) => (
        <section key={title}>
          <h2>{title}</h2>
          <ul onFocus={updateTabStop}>
            {shown.map((room) => (
              <li key={room.name}>
                <View room={room} isOpen={room.name === open} isTabStop={room === stop} marksPrivate />
              </li>
            ))}
          </ul>
          {showMore}
        </section>
      ))}
      {!archived.every(needsShowing) && (
        <p className="qr-hint">
          <button
            className="qr-link"
            type="button"
            onClick={() => {
              setShowsArchive(!showsArchive);
            }}
          >
            {showsArchive ? t.hideArchived : t.showArchived}
          </button>
        </p>
      )}
    </div>
  );
}

/** A long list is cut before it is sorted, so that the rooms with the newest messages are always shown. */
function useSection(title: string, rooms: readonly Room[], open: string | undefined) {
  const { language, titleOf } = useUi();
  const [active, showMore] = useShowMore(rooms);
  const collator = new Intl.Collator(language, { numeric: true });
  const shown = rooms
    .filter(({ name }, index) => index < active.length || name === open)
    .map((room) => ({ room, name: titleOf(room) }))
    .sort((one, other) => collator.compare(one.name, other.name) || one.room.summary.id - other.room.summary.id)
    .map(({ room }) => room);
  return { title, shown, showMore };
}
