import type { Message } from "@quorate/client";
import { type ReactNode, useEffect, useRef, useState } from "react";
import { useOwnTexts } from "../buttons/texts.js";
import { useChat } from "../context/hooks.js";
import { useUi } from "../context/ui.js";
import { MessageCard } from "../messages/message-card.js";
import { isolated } from "../ui/bidi.js";
import { useLayoutEffect } from "../ui/layout-effect.js";
import { LoadStatus, useLoaded } from "../ui/loaded.js";
import { Unavailable } from "./unavailable.js";

const PAGE = 50;
/** The user's feed has only the rooms that they have joined, so the shown page is read again after this time. */
const REFRESH_MS = 15_000;

export interface RoomPreviewProps {
  /** The name of a room that the user may read. */
  room: string;
  /** The seq of a message to scroll to. Default: the newest. */
  at?: number | undefined;
}

type Start = Partial<Record<"around" | "before" | "after", number | undefined>>;

/** The messages of a public room for somebody who has not joined it, one page at a time. */
export function RoomPreview({ room, at }: RoomPreviewProps): ReactNode {
  const { me } = useChat();
  return (
    <div className="quorate qr-frame qr-room-preview">
      {me ? <Pages key={`${me.id}/${room}/${at}`} room={room} at={at} /> : <Unavailable />}
    </div>
  );
}

function Pages({ room, at }: RoomPreviewProps): ReactNode {
  const { chat, t } = useUi();
  const { joinFirst } = useOwnTexts();
  const area = useRef<HTMLDivElement>(null);
  const [start, setStart] = useState<Start>({ around: at });
  const loaded = useLoaded(async () => {
    const query = { ...start, limit: PAGE };
    return { start, ...(await chat.quorate.get("/v1/rooms/{room}/messages", { path: { room }, query })) };
  }, [start]);
  const { value: page } = loaded;
  useEffect(() => {
    const timer = setInterval(() => {
      if (!document.hidden) {
        loaded.reload();
      }
    }, REFRESH_MS);
    return () => {
      clearInterval(timer);
    };
  }, []);
  useLayoutEffect(() => {
    const target = area.current?.querySelector<HTMLElement>(".is-target");
    const edge = start.after === undefined ? area.current?.scrollHeight : 0;
    area.current?.scrollTo({ top: target ? target.offsetTop - area.current.clientHeight / 3 : edge });
  }, [page?.start]);

  const goTo = (to: Start) => () => {
    setStart(to);
    // The next page may not have the button that was pressed.
    area.current?.focus();
  };
  const turn = (label: string, to: Start) => (
    <p className="qr-hint">
      <button type="button" onClick={goTo(to)}>
        {label}
      </button>
    </p>
  );
  return (
    <div ref={area} className="qr-scroll-area" role="region" aria-label={t.conversation} tabIndex={0}>
      <LoadStatus of={loaded}>{!page?.more_before && t.beginning}</LoadStatus>
      {page?.more_before && turn(t.earlierMessages, { before: page.first_seq })}
      <ol>
        {page?.messages.map((message) => {
          const parent = message.reply_to ?? message.thread;
          return (
            <li key={message.seq} className={message.seq === page.start.around ? "is-target" : undefined}>
              {parent !== undefined && (
                <button className="qr-quote" type="button" onClick={goTo({ around: parent })}>
                  <Parent message={page.messages.find(({ seq }) => seq === parent)} />
                </button>
              )}
              <MessageCard message={message} />
              {Boolean(message.buttons?.length) && <p className="qr-hint">{joinFirst}</p>}
            </li>
          );
        })}
      </ol>
      {page?.more_after && turn(t.laterMessages, { after: page.last_seq })}
    </div>
  );
}

/** Says which message a reply belongs to. */
function Parent({ message }: { message: Message | undefined }): ReactNode {
  const { t, nameOf, summaryOf } = useUi();
  if (!message) {
    return t.answerTo("…");
  }
  const text = message.redacted_at === undefined ? summaryOf(message) : t.removed;
  return `${t.answerTo(isolated(nameOf(message.sender_id, message.sender)))}: ${isolated(text)}`;
}
