import type { Room, StoredMessage } from "@quorate/client";
import { type ReactNode, useState } from "react";
import { Link } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { RemoveFile } from "../files/remove.js";
import { Confirm } from "../ui/dialog.js";
import { Icon } from "../ui/icons.js";
import { EmojiPicker, QUICK, toggleReaction } from "./reactions.js";

export interface MessageActionsProps {
  room: Room;
  message: StoredMessage;
}

/** The toolbar of a message: react, reply, edit and delete. */
export function MessageActions({ room, message }: MessageActionsProps): ReactNode {
  const { chat, t, state, open, canModerate, runAction } = useUi();
  const isMine = message.sender_id === chat.me?.id;
  const mayRemove = isMine || (canModerate(room) && room.summary.kind !== "direct");
  const [isPicking, setIsPicking] = useState(false);
  const files = message.files?.filter(({ removed }) => !removed) ?? [];
  const react = (key: string) => {
    void runAction(() => toggleReaction(room, message, key));
  };
  return (
    <div className="qr-actions" role="group" aria-label={t.actions}>
      {QUICK.map((key) => (
        <button
          key={key}
          className="qr-plain qr-emoji"
          type="button"
          onClick={() => {
            react(key);
          }}
        >
          {key}
        </button>
      ))}
      <button
        className="qr-plain"
        type="button"
        aria-label={t.react}
        title={t.react}
        aria-expanded={isPicking}
        onClick={() => {
          setIsPicking(!isPicking);
        }}
      >
        <Icon name="smile" />
      </button>
      {message.thread === undefined && (
        <Link className="qr-plain" to={{ room: room.name, side: message.seq }} aria-label={t.reply} title={t.reply}>
          <Icon name="thread" />
        </Link>
      )}
      {isMine && room.maySend && !message.streaming && (
        <button
          className="qr-plain"
          type="button"
          aria-label={t.edit}
          title={t.edit}
          onClick={() => {
            state.edit(room, message.seq);
          }}
        >
          <Icon name="edit" />
        </button>
      )}
      {isMine && files.length > 0 && (
        <button
          className="qr-plain"
          type="button"
          aria-label={t.removeFile}
          title={t.removeFile}
          onClick={() => {
            open(<RemoveFile files={files} />);
          }}
        >
          <Icon name="removeFile" />
        </button>
      )}
      {mayRemove && (
        <button
          className="qr-plain"
          type="button"
          aria-label={t.remove}
          title={t.remove}
          onClick={() => {
            const onConfirm = () => void runAction(() => room.redact(message.seq));
            open(<Confirm question={t.removeQuestion} confirmLabel={t.remove} onConfirm={onConfirm} />);
          }}
        >
          <Icon name="remove" />
        </button>
      )}
      {isPicking && (
        <EmojiPicker
          choose={react}
          close={() => {
            setIsPicking(false);
          }}
        />
      )}
    </div>
  );
}
