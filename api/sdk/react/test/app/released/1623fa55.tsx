// A help desk, written against the components of commit 1623fa55. This file never changes: it must compile and render
// with every later package (docs/COMPATIBILITY.md). It uses every component and hook.

import type { Chat, Room } from "@quorate/client";
import {
  Avatar, BlockedList, CallButtons, CallLayer, CallMessage, type CallsState, ChatBubble, type ChatState,
  type Components, Composer, Conversation, type Member, Message, MessageActions, MessageFiles, MessageList,
  type MessageProps, MessageText, type MessagesState, PinList, QuorateProvider, RoomLink, RoomList, type RoomState,
  type Texts, Thread, Typing, isCallMessage, useCalls, useChat, useMembers, useMessages, useRoom,
} from "@quorate/react";
import "@quorate/react/style.css";
import { type CSSProperties, type ReactNode, useState } from "react";

const texts: Partial<Texts> = { send: "Submit", messageTo: (room) => `Write to ${room}` };
const theme = { "--quorate-font": "Georgia, serif", "--quorate-height": "300px" } as CSSProperties;

/** Each replacement marks the original, so that a test can see that it was used. */
const components: Components = {
  Avatar: (props) => <span data-part="Avatar"><Avatar {...props} /></span>,
  Composer: (props) => <div data-part="Composer"><Composer {...props} /></div>,
  Message: Order,
  MessageActions: ({ room, message }) => <span data-part="MessageActions"><MessageActions room={room} message={message} /></span>,
  MessageFiles: ({ files }) => <div data-part="MessageFiles"><MessageFiles files={files} /></div>,
  MessageText: ({ message }) => <div data-part="MessageText"><MessageText message={message} /></div>,
  RoomLink: (props) => <div data-part="RoomLink"><RoomLink {...props} /></div>,
  Typing: ({ names }) => <div data-part="Typing"><Typing names={names} /></div>,
};

function Order(props: MessageProps): ReactNode {
  const { room, message, name, isMine } = props;
  if (isCallMessage(message)) {
    return <CallMessage room={room} message={message} />;
  }
  return message.kind === "order" ? <p data-part="Message">{isMine ? "You" : name} ordered {message.text}</p> : <Message {...props} />;
}

export function Desk({ chat }: { chat: Chat }): ReactNode {
  const [selected, select] = useState<string>();
  return (
    <QuorateProvider chat={chat} language="en" texts={texts} components={components}>
      <div style={theme}>
        <RoomList selected={selected} onSelect={select} />
        {selected && <Ticket name={selected} />}
        <Column label="Blocked"><BlockedList /></Column>
        <ChatBubble title="Ask the desk" />
        <CallLayer />
      </div>
    </QuorateProvider>
  );
}

function Ticket({ name }: { name: string }): ReactNode {
  const { room, error }: RoomState = useRoom(name);
  const [thread, openThread] = useState<number>();
  if (!room) {
    return error ? <p role="alert">{String(error)}</p> : null;
  }
  return (
    <>
      <Status room={room} />
      <CallButtons room={room} />
      <Column label="Ticket">
        <Conversation room={name} autoFocus onOpenThread={openThread} linkOf={({ seq }) => `https://example.org/${seq}`} />
      </Column>
      {thread !== undefined && <Column label="Replies"><Thread room={room} seq={thread} onClose={() => openThread(undefined)} /></Column>}
      <Column label="Notes"><MessageList room={room} thread={1} /></Column>
      <Column label="Pins"><PinList room={room} /></Column>
    </>
  );
}

function Status({ room }: { room: Room }): ReactNode {
  const { status, me, rooms }: ChatState = useChat();
  const { messages, hasOlder }: MessagesState = useMessages(room.name);
  const members: readonly Member[] = useMembers(room);
  const { incoming, current }: CallsState = useCalls();
  const facts = [
    `${me?.user} is ${status} in ${rooms.length} room`,
    `${messages.filter(({ state }) => state === "sent").length}${hasOlder ? "+" : ""} messages`,
    members.map(({ user, role }) => `${role} ${user}`).sort().join(" and "),
    `${incoming.length + (current ? 1 : 0)} calls`,
  ];
  return <output>{facts.join(", ")}</output>;
}

function Column({ label, children }: { label: string; children: ReactNode }): ReactNode {
  return <div role="group" aria-label={label} style={{ display: "flex", flexDirection: "column", height: 300 }}>{children}</div>;
}
