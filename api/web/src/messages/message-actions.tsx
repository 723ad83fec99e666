import type { StoredMessage } from "@quorate/client";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { Confirm, open } from "../ui/dialog.js";
import { Icon } from "../ui/icons.js";
import type { MessageProperties } from "./message.js";
import { runAction } from "../ui/notices.js";
import { EmojiPicker, QUICK, toggleReaction } from "./reactions.js";
import { RemoveFile } from "../files/remove.js";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";

interface Properties extends MessageProperties {
  message: StoredMessage;
}

/** The toolbar of a message: react, reply, edit and delete. */
export function MessageActions({ room, message, isMine, mayRemove, isInThread, setEditing }: Properties): VNode {
  const [isPicking, setIsPicking] = useState(false);
  const files = message.files?.filter(({ removed }) => !removed) ?? [];
  const react = (key: string) => {
    toggleReaction(room, message, key);
  };
  return (
    <div class="actions" role="group" aria-label={t.actions}>
      {QUICK.map((key) => (
        <button
          key={key}
          class="plain emoji"
          type="button"
          onClick={() => {
            react(key);
          }}
        >
          {key}
        </button>
      ))}
      <button
        class="plain"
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
      {!isInThread && (
        <a
          class="plain"
          href={hrefOf({ page: "room", room: room.name, side: message.seq })}
          aria-label={t.reply}
          title={t.reply}
        >
          <Icon name="thread" />
        </a>
      )}
      {isMine && room.maySend && (
        <button
          class="plain"
          type="button"
          aria-label={t.edit}
          title={t.edit}
          onClick={() => {
            setEditing(message.seq);
          }}
        >
          <Icon name="edit" />
        </button>
      )}
      {isMine && files.length > 0 && (
        <button
          class="plain"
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
          class="plain"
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
