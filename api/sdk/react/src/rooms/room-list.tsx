import { type ReactNode, useEffect } from "react";
import { useChat } from "../context/hooks.js";
import { type Destination, NavigationContext } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { moveFocus, updateTabStop } from "../ui/list-navigation.js";
import { useShowMore } from "../ui/show-more.js";
import { RoomLink } from "./room-link.js";
import { RoomSections } from "./room-sections.js";
import { Unavailable } from "./unavailable.js";

export interface RoomListProps {
  /** The name of the room to mark as open. */
  selected?: string | undefined;
  /** Called with the name of the room that the user chooses. */
  onSelect: (room: string) => void;
  /** Lists favourites, rooms and direct rooms separately, each by name, and marks private rooms. */
  grouped?: boolean;
}

/** The user's rooms, by default the most recently active first. */
export function RoomList({ selected, onSelect, grouped = false }: RoomListProps): ReactNode {
  const { t } = useUi();
  const { me, rooms } = useChat();
  const go = ({ room }: Destination) => {
    onSelect(room);
  };
  return (
    <nav className="quorate qr-room-list" aria-label={t.rooms}>
      <NavigationContext.Provider value={{ go }}>
        {!me ? (
          <Unavailable />
        ) : rooms.length === 0 ? (
          <p className="qr-hint">{t.noRooms}</p>
        ) : grouped ? (
          <RoomSections open={selected} />
        ) : (
          <Rooms open={selected} />
        )}
      </NavigationContext.Provider>
    </nav>
  );
}

function Rooms({ open }: { open: string | undefined }): ReactNode {
  const { chat, state, components } = useUi();
  const View = components.RoomLink ?? RoomLink;
  const { rooms } = chat;
  const [shown, showMore] = useShowMore(rooms);
  const stop = shown.some(({ name }) => name === open) ? open : rooms[0]?.name;
  const others = shown.flatMap(({ peer }) => peer ?? []);
  useEffect(() => {
    if (others.length > 0) {
      state.watchPresence(others);
    }
  }, [state, others.join("/")]);
  return (
    <>
      <ul onKeyDown={moveFocus} onFocus={updateTabStop}>
        {shown.map((room) => (
          <li key={room.name}>
            <View room={room} isOpen={room.name === open} isTabStop={room.name === stop} />
          </li>
        ))}
      </ul>
      {showMore}
    </>
  );
}
