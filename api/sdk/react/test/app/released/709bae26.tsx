// A planner, written against the components of commit 709bae26. This file never changes: it must compile and render with
// every later package (docs/COMPATIBILITY.md). It uses every component, hook and option that came after 1623fa55.

import type { Chat } from "@quorate/client";
import {
  BookmarkList, type BookmarkListProps, Composer, type Components, Conversation, Inbox, type InboxProps, ProfileCard,
  QuorateProvider, RoomLink, RoomList, RoomPreview, type RoomsState, ScheduledList, type Texts, clearDrafts, useRooms,
} from "@quorate/react";
import "@quorate/react/style.css";
import { type ReactNode, useState } from "react";

const texts: Partial<Texts> = { noScheduled: "Nothing is planned.", noBookmarks: "Nothing is kept.", showMessage: "Go there" };
const components: Components = {
  Composer: (props) => <Composer {...props} markdown />,
  RoomLink: (props) => <RoomLink {...props} marksPrivate />,
};

export function Planner({ chat }: { chat: Chat }): ReactNode {
  const [room, selectRoom] = useState<string>();
  const [person, selectPerson] = useState<number | string>("gardener");
  const show: InboxProps["onSelect"] & BookmarkListProps["onSelect"] = (message) => selectRoom(message.room);
  return (
    <QuorateProvider
      chat={chat} language="en" texts={texts} components={components} markdown bookmarks scheduling unreadMarks
      drafts={sessionStorage} onSelectPerson={selectPerson}
    >
      <Seasons />
      <Column label="Spring"><RoomList attribute="season:spring" grouped onSelect={selectRoom} /></Column>
      <Column label="Winter"><RoomList attribute="season:winter" emptyText="The garden rests." onSelect={selectRoom} /></Column>
      <Column label="Inbox"><Inbox onSelect={show} /></Column>
      <Column label="Kept"><BookmarkList onSelect={show} /></Column>
      <Column label="Planned"><ScheduledList /></Column>
      <Column label="Person"><ProfileCard user={person} /></Column>
      <Column label="Notices"><RoomPreview room="notices" at={1} /></Column>
      {room && <Column label="Room"><Conversation room={room} /></Column>}
      <button onClick={() => clearDrafts(sessionStorage)}>Forget drafts</button>
    </QuorateProvider>
  );
}

function Seasons(): ReactNode {
  const { rooms, isLoaded, error }: RoomsState = useRooms("season:spring");
  return <output>{error ? String(error) : isLoaded && `In spring: ${rooms.map(({ name }) => name).join(", ")}`}</output>;
}

function Column({ label, children }: { label: string; children: ReactNode }): ReactNode {
  return <div role="group" aria-label={label} style={{ display: "flex", flexDirection: "column", height: 300 }}>{children}</div>;
}
