import type { RoomMessage } from "@quorate/client";
import { type ReactNode, useEffect, useState } from "react";
import { useUi } from "../../context/ui.js";
import { MessageText } from "../../messages/message-text.js";
import { changeOf, messageOf } from "../submit.js";
import { useToolTexts } from "./texts.js";
import type { ToolsProps } from "./tools.js";

/** The preview follows once the user has stopped typing for this long, because mentions take a request. */
const PAUSE_MS = 120;

/** Shows the message that sending would make, with the component that the list uses. */
export function Preview({ target, text, dialect, edited }: ToolsProps): ReactNode {
  const ui = useUi();
  const { MessageText: Text = MessageText } = ui.components;
  const t = useToolTexts();
  const [message, setMessage] = useState<RoomMessage>();
  const typed = text.trim();

  useEffect(() => {
    const make = async (): Promise<RoomMessage> => {
      if (edited) {
        const { change } = await changeOf(ui, target.room, edited, typed);
        const { mentions = edited.mentions, attributes } = change;
        // The node drops the HTML of a Matrix client when the text changes.
        const changed = { text: change.text, html: undefined, mentions };
        return typed === edited.text
          ? edited
          : { ...edited, ...changed, attributes: { ...edited.attributes, ...attributes } };
      }
      const { message } = await messageOf(ui, target, { text: typed }, dialect);
      const none = () => undefined;
      const made = {
        retry: none,
        discard: none,
        key: "preview",
        client_id: "preview",
        sent_at: new Date().toISOString(),
      };
      return {
        ...message,
        ...made,
        files: undefined,
        sender: ui.chat.me?.user ?? "",
        state: "pending",
        streaming: false,
        interrupted: false,
      };
    };
    let show: typeof setMessage | undefined = setMessage;
    const timer = setTimeout(
      () => void make().then((made) => show?.(typed === "" ? undefined : made)),
      message && typed ? PAUSE_MS : 0,
    );
    return () => {
      show = undefined;
      clearTimeout(timer);
    };
  }, [typed, dialect, edited]);

  return (
    <div className="qr-draft-preview" role="group" aria-label={t.messagePreview} tabIndex={0}>
      {message ? <Text message={message} /> : <small>{t.nothingToPreview}</small>}
    </div>
  );
}
