import type { Room, RoomMessage, StoredMessage } from "@quorate/client";
import type { ReactNode } from "react";
import { useUi } from "../context/ui.js";
import { Icon } from "../ui/icons.js";

interface Properties {
  room: Room;
  message: StoredMessage;
  repliedTo: RoomMessage | undefined;
}

/** Shows that a message is still being written, with a button to stop it, or that its writer did not finish. */
export function StreamStatus({ room, message, repliedTo }: Properties): ReactNode {
  const { chat, t, canModerate, runAction } = useUi();
  if (!message.streaming) {
    return message.interrupted && <small className="qr-problem">{t.interrupted}</small>;
  }
  // The nodes decide who may stop. If the question is not in memory, the user may be the one who asked it.
  const hasAsked = repliedTo === undefined || repliedTo.sender === chat.me?.user;
  const mayStop = message.sender_id === chat.me?.id || canModerate(room) || (hasAsked && room.maySend);
  return (
    <p className="qr-streaming">
      <span role="img" aria-label={t.writing} />
      {mayStop && (
        <button type="button" onClick={() => void runAction(() => room.stop(message.seq))}>
          <Icon name="stop" /> {t.stop}
        </button>
      )}
    </p>
  );
}
