import { type Message, mentionsUser } from "@quorate/client";
import { type ReactNode, useEffect, useState } from "react";
import { useUi } from "../context/ui.js";

/** The number of announced messages that stay in the page, because a screen reader may still be reading them. */
const ANNOUNCEMENTS_MAX = 10;
/** Only this many characters of a message are announced. The conversation has the rest. */
const ANNOUNCED_MAX = 2000;

interface Properties {
  /** The name of the open room. */
  open: string | undefined;
  /** Whether to announce mentions of the user in other rooms too. */
  withMentions?: boolean;
}

/** Announces the new messages of the open room to screen readers. A streaming message is announced when it ends. */
export function Announcer({ open, withMentions = false }: Properties): ReactNode {
  const ui = useUi();
  const [announcements, setAnnouncements] = useState<readonly { key: string; text: string }[]>([]);
  useEffect(() => {
    const { chat, nameOf, titleOf, summaryOf } = ui;
    const announce = (message: Message) => {
      const { room: name, seq, sender, sender_id } = message;
      const text = summaryOf(message, ANNOUNCED_MAX);
      const room = chat.room(name);
      const isWanted = name === open || (withMentions && mentionsUser(message, chat.me));
      if (text === "" || sender_id === chat.me?.id || !room || !isWanted) {
        return;
      }
      const who = nameOf(sender_id, sender);
      const line = name === open ? `${who}: ${text}` : `${who} (${titleOf(room)}): ${text}`;
      setAnnouncements((before) => [...before, { key: `${name}/${seq}`, text: line }].slice(-ANNOUNCEMENTS_MAX));
    };
    const stopMessages = chat.on("message", (message) => {
      if (!message.streaming) {
        announce(message);
      }
    });
    const stopEdits = chat.on("edit", ({ room: name, seq, streaming }) => {
      const room = streaming === false ? chat.room(name) : undefined;
      const stored = room?.messages.filter((message) => message.state === "sent") ?? [];
      const ended = [...stored, room?.summary.last_message].find((message) => message?.seq === seq);
      if (ended) {
        announce(ended);
      } else if (room && name === open) {
        // A reply in a thread is not among the room's messages, and the event does not name its sender.
        const path = { room: name, seq };
        chat.quorate.get("/v1/rooms/{room}/messages/{seq}", { path }).then(announce, () => undefined);
      }
    });
    return () => {
      stopMessages();
      stopEdits();
    };
  }, [ui, open, withMentions]);
  return (
    <div className="qr-visually-hidden" role="log" aria-live="polite">
      {announcements.map(({ key, text }) => (
        <p key={key}>{text}</p>
      ))}
    </div>
  );
}
