import { type ReactNode, useEffect, useState } from "react";
import { useChat } from "../context/hooks.js";
import { type Destination, NavigationContext } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { moveFocus, updateTabStop } from "../ui/list-navigation.js";
import { RoomLink } from "./room-link.js";
import { Unavailable } from "./unavailable.js";

/** The number of rooms shown at first, and added by each "Show more". */
const SHOWN_MAX = 60;

export interface RoomListProps {
  /** The name of the room to mark as open. */
  selected?: string | undefined;
  /** Called with the name of the room that the user chooses. */
  onSelect: (room: string) => void;
}

/** The user's rooms, most recently active first. */
export function RoomList({ selected, onSelect }: RoomListProps): ReactNode {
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
        ) : (
          <Rooms open={selected} />
        )}
      </NavigationContext.Provider>
    </nav>
  );
}

export function Rooms({ open }: { open: string | undefined }): ReactNode {
  const { chat, t, state, components } = useUi();
  const View = components.RoomLink ?? RoomLink;
  const [max, setMax] = useState(SHOWN_MAX);
  const { rooms } = chat;
  const shown = rooms.slice(0, max);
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
      {rooms.length > max && (
        <button
          className="qr-link"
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
