import { type ForwardedMessage, type Message, QuorateError } from "@quorate/client";
import { type ReactNode, useEffect, useMemo } from "react";
import { Link } from "../context/navigation.js";
import { useUi } from "../context/ui.js";
import { MessageFiles } from "../files/message-files.js";
import { MessageText } from "../messages/message-text.js";
import { AssistantMark, UserAvatar } from "../ui/avatar.js";
import { isolated } from "../ui/bidi.js";
import { LoadStatus, useLoaded } from "../ui/loaded.js";
import { useStore } from "../ui/observable.js";
import { commentOf } from "./mark.js";
import { namesIn } from "./names.js";
import { useOwnTexts } from "./texts.js";

/** No feed reports a change of the policy, or that an edit has taken a file off the original. */
const RELOAD_MS = 60_000;

/** What a forward or a reminder shows. */
export function Forwarded({ message }: { message: Message }): ReactNode {
  const { chat } = useUi();
  const own = useOwnTexts();
  useStore(chat);
  const { room, seq, rev } = message;
  const loaded = useLoaded(() => chat.forwarded({ room, seq }), [room, seq, rev]);
  useEffect(() => {
    const reload = () => {
      if (!document.hidden && chat.status === "online") {
        loaded.reload();
      }
    };
    const timer = setInterval(reload, RELOAD_MS);
    document.addEventListener("visibilitychange", reload);
    return () => {
      clearInterval(timer);
      document.removeEventListener("visibilitychange", reload);
    };
  }, [chat]);

  const { value, error } = loaded;
  const isMissing = error instanceof QuorateError && error.code === "not_found";
  return (
    <div className="qr-forwarded">
      {!chat.room(room)?.isNotes && <small>{own.forwarded}</small>}
      {value?.messages.map((original, index) => (
        <Original key={index} original={original} forward={message} />
      ))}
      {(value ? value.gone : isMissing) ? (
        <p className="qr-text is-redacted">{own.gone}</p>
      ) : (
        !value && <LoadStatus of={loaded} />
      )}
    </div>
  );
}

function Original({ original, forward }: { original: ForwardedMessage; forward: Message }): ReactNode {
  const { chat, t, components, shownNames, personOf, fullNameOf, titleOf, dayOf, timeOf } = useUi();
  const own = useOwnTexts();
  const { MessageText: Text = MessageText, MessageFiles: Files = MessageFiles } = components;
  const { sender, sender_id, sent_at, attributes, files, room, seq, thread } = original;
  const [text, name] = [commentOf(original.text), fullNameOf(sender_id, sender)];
  const names = useMemo(() => (shownNames ? namesIn(text) : []), [shownNames, text]);
  const people = names.filter((one) => personOf(one));
  const mentions = useMemo(() => (people.length > 0 ? { mentions: people } : {}), [people.join()]);
  const known = room === undefined ? undefined : chat.room(room);
  const shown = { room: forward.room, seq: forward.seq, rev: forward.rev, kind: "text", sender, sender_id, sent_at };
  return (
    <blockquote>
      <p>
        <UserAvatar user={sender_id} fallback={sender} />
        <strong>
          <bdi>{name}</bdi>
          <AssistantMark name={original.assistant} />
        </strong>
        <time dateTime={sent_at}>
          {dayOf(sent_at)} {timeOf(sent_at)}
        </time>
      </p>
      {text !== "" && <Text message={{ ...shown, ...mentions, text, attributes }} />}
      {files && <Files files={files} />}
      {room !== undefined && (
        <Link className="qr-link" to={{ room, side: thread, at: seq }}>
          {known ? own.showIn(isolated(titleOf(known))) : t.showMessage}
        </Link>
      )}
    </blockquote>
  );
}
