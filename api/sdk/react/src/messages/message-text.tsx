import { type Message, type RoomMessage, mentionsUser } from "@quorate/client";
import { type ReactNode, useMemo, useState } from "react";
import { useUi } from "../context/ui.js";
import { isOnlyCodes } from "../emoji/custom.js";
import { Html } from "../markdown/html-view.js";
import { extentOf, htmlOf } from "../markdown/html.js";
import { Markdown } from "../markdown/markdown.js";
import { dialectOf } from "../markdown/parse.js";
import { LinkedRooms } from "../rooms/references.js";
import { excerptOf } from "./excerpt.js";
import { isOnlyEmoji } from "./parse-text.js";
import { PlainText } from "./plain-text.js";

/** A text with more characters or lines than this is folded until the user expands it. */
const FOLD_CHARACTERS = 2000;
const FOLD_LINES = 30;
/** A text that the user has watched growing is not folded, but is cut here until the user expands it. */
const STREAMED_CHARACTERS = 16_000;

export interface MessageTextProps {
  message: Message | RoomMessage;
}

/** The text of a message. It is plain unless the message has `html` or the attribute `format: "markdown"`. */
export function MessageText({ message }: MessageTextProps): ReactNode {
  const { chat, t, fullTimeOf, customEmoji } = useUi();
  const { text = "", streaming = false } = message;
  const mentions = useMemo(() => markedNames(message), [message.mentions, message.attributes]);
  const [size, setSize] = useState<"folded" | "streamed" | "all">(streaming ? "streamed" : "folded");
  const html = htmlOf(message);
  const extent = useMemo(() => (html ? extentOf(html) : text), [html, text]);
  if (text === "") {
    const isEmpty = !streaming && !message.files?.length && (message.kind ?? "text") === "text";
    return isEmpty && <p className="qr-text is-redacted">{t.empty}</p>;
  }
  const isLong = extent.length > FOLD_CHARACTERS || extent.split("\n").length > FOLD_LINES;
  const isFolded = isLong && size === "folded";
  const max = { folded: FOLD_CHARACTERS, streamed: STREAMED_CHARACTERS, all: Infinity }[size];
  const isExpanded = !isFolded && text.length <= max;
  const shown = excerptOf(text, max);
  const dialect = dialectOf(message);
  const classes = [
    "qr-text",
    isOnlyEmoji(extent) && "is-large",
    customEmoji && isOnlyCodes(extent) && "has-only-codes",
    isFolded && "is-folded",
    mentionsUser(message, chat.me) && "mentions-me",
  ];
  const editedAt = "edited_at" in message ? message.edited_at : undefined;
  return (
    <>
      <div
        className={classes.filter(Boolean).join(" ")}
        dir="auto"
        // Expand the text when the keyboard reaches a link or button in it, which could be in the hidden part.
        onFocus={({ target }) => {
          if (isFolded && (target as HTMLElement).matches(":focus-visible")) {
            setSize("all");
          }
        }}
      >
        <LinkedRooms.Provider value={message.attributes?.room_links}>
          {html ? (
            <Html html={html} max={max} text={shown} mentions={mentions} />
          ) : dialect ? (
            <Markdown dialect={dialect} text={shown} mentions={mentions} />
          ) : (
            <PlainText text={shown} mentions={mentions} />
          )}
        </LinkedRooms.Provider>
        {editedAt !== undefined && <small title={fullTimeOf(editedAt)}> ({t.edited})</small>}
      </div>
      {isLong && !(streaming && isExpanded) && (
        <button
          className="qr-link qr-fold"
          type="button"
          aria-expanded={isExpanded}
          onClick={() => {
            setSize(isExpanded ? "folded" : "all");
          }}
        >
          {isExpanded ? t.showLess : t.showAll}
        </button>
      )}
    </>
  );
}

/** Returns the mentions together with the groups from which they came. Any sender can set that attribute. */
function markedNames({ mentions, attributes }: Message | RoomMessage) {
  const groups = attributes?.mention_groups;
  return typeof mentions === "object" && Array.isArray(groups)
    ? [...new Set([...mentions, ...groups.slice(0, 10).filter((name) => typeof name === "string")])]
    : mentions;
}
