import type { Room } from "@quorate/client";
import { type KeyboardEvent, type ReactNode, useLayoutEffect, useMemo, useRef, useState } from "react";
import { useRoom } from "../context/hooks.js";
import { type Destination, NavigationContext } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { Announcer } from "../messages/announcer.js";
import { Composer } from "../messages/composer.js";
import { MessageList } from "../messages/message-list.js";
import { ThreadList } from "../messages/thread-list.js";
import { Thread } from "../messages/thread.js";
import { Typing } from "../messages/typing.js";
import { focusField, isComposing } from "../ui/text-field.js";
import { Unavailable } from "./unavailable.js";

export interface ConversationProps {
  /** The name of a room that the user is in. */
  room: string;
  autoFocus?: boolean;
  /** Called when the user opens a thread. By default, the thread covers the conversation until it is closed. */
  onOpenThread?: (seq: number) => void;
}

/** A room's messages, who is typing, and the composer. */
export function Conversation(props: ConversationProps): ReactNode {
  const { room, error } = useRoom(props.room);
  return (
    <div className="quorate qr-frame">
      {room ? <OpenRoom key={room.summary.id} {...props} room={room} /> : <Unavailable error={error} />}
    </div>
  );
}

function OpenRoom({ room, autoFocus, onOpenThread }: Omit<ConversationProps, "room"> & { room: Room }): ReactNode {
  const { components, titleOf } = useUi();
  const { Typing: Indicator = Typing, Composer: Field = Composer } = components;
  const [side, setSide] = useState<Destination["side"]>(undefined);
  const pane = useRef<HTMLElement>(null);
  const navigation = useMemo(
    () => ({
      go: (to: Destination) => {
        if (onOpenThread && typeof to.side === "number") {
          onOpenThread(to.side);
        } else {
          setSide(to.side);
        }
      },
    }),
    [onOpenThread],
  );
  const isCovered = side !== undefined;
  // Give the focus back to the composer when the panel closes. A hidden field cannot take it earlier.
  const wasCovered = useRef(false);
  useLayoutEffect(() => {
    if (wasCovered.current && !isCovered) {
      focusField(pane.current?.querySelector<HTMLElement>(".qr-composer textarea"));
    }
    wasCovered.current = isCovered;
  }, [isCovered]);
  const handleKeyDown = (event: KeyboardEvent<HTMLElement>) => {
    if (event.key === "Escape" && !event.defaultPrevented && !isComposing(event)) {
      event.preventDefault();
      setSide(undefined);
    }
  };
  return (
    <NavigationContext.Provider value={navigation}>
      <section ref={pane} className="qr-pane qr-conversation" aria-label={titleOf(room)} hidden={isCovered}>
        <MessageList room={room} />
        <Indicator names={room.typing} />
        <Field room={room} autoFocus={autoFocus} />
      </section>
      {isCovered && (
        <div className="qr-pane" onKeyDown={handleKeyDown}>
          {side === "threads" ? <ThreadList room={room} /> : <Thread room={room} seq={side} />}
        </div>
      )}
      <Announcer open={room.name} />
    </NavigationContext.Provider>
  );
}
