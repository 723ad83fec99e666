import type { Message } from "@quorate/client";
import type { ReactNode } from "react";
import { Link } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { MessageFiles } from "../files/message-files.js";
import { withoutLastLine } from "../forwards/mark.js";
import { SenderName, UserAvatar } from "../ui/avatar.js";
import { isolated } from "../ui/bidi.js";
import { lazy } from "../ui/lazy.js";
import { isEncrypted } from "./encrypted.js";
import { MessageText } from "./message-text.js";

export const Forwarded = lazy(async () => (await import("../forwards/forwarded.js")).Forwarded);

/** A message outside its conversation, with its sender and day. */
export function MessageCard({ message }: { message: Message }): ReactNode {
  const { chat, t, components, dayOf, timeOf } = useUi();
  const { MessageText: Text = MessageText, MessageFiles: Files = MessageFiles } = components;
  const note = message.redacted_at !== undefined ? t.removed : isEncrypted(message) ? t.encrypted : undefined;
  // An admin who reads a report may have no access to the room.
  const hasOriginal = message.forward === true && chat.room(message.room) !== undefined;
  const shown = hasOriginal ? withoutLastLine(message) : message;
  return (
    <blockquote className="qr-card">
      <UserAvatar user={message.sender_id} fallback={message.sender} />
      <p>
        <SenderName message={message} />{" "}
        <time dateTime={message.sent_at}>
          {dayOf(message.sent_at)} {timeOf(message.sent_at)}
        </time>
      </p>
      {note === undefined ? (
        !(hasOriginal && shown.text === "") && <Text message={shown} />
      ) : (
        <p className="qr-text">{note}</p>
      )}
      {hasOriginal && <Forwarded message={message} />}
      {message.files && <Files files={message.files} />}
      {/* A moderator must see the labels of a reported message. */}
      {message.buttons?.map(({ id, label, options = [] }) => (
        <p key={id} className="qr-text">
          [{[{ label }, ...options].map((one) => isolated(one.label)).join(" / ")}]
        </p>
      ))}
    </blockquote>
  );
}

export function ShowMessage({ message: { room, thread, seq } }: { message: Message }): ReactNode {
  return (
    <Link className="qr-link" to={{ room, side: thread, at: seq }}>
      {useUi().t.showMessage}
    </Link>
  );
}
