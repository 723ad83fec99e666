import type { Draft, Room } from "@quorate/client";
import { type KeyboardEvent, type ReactNode, useEffect, useId, useRef, useState } from "react";
import { isCallMessage } from "../calls/index.js";
import { type Ui, useUi } from "../context/ui.js";
import { EmojiButton } from "../emoji/button.js";
import { Attach, Attached, useAttachments } from "../files/attach.js";
import { Voice } from "../files/voice.js";
import { type Member, useMembers } from "../rooms/members.js";
import { UserAvatar, UserName } from "../ui/avatar.js";
import { IconButton } from "../ui/icons.js";
import { useStore } from "../ui/observable.js";
import { fitToText, focusField, isComposing, isSubmit } from "../ui/text-field.js";
import { loadDraft, saveDraft } from "./drafts.js";
import { mentionsIn, partialMentionAt } from "./parse-text.js";
import { Quote } from "./quote.js";
import { TooLong, excessOf } from "./text-limit.js";
import { useLayoutEffect } from "../ui/layout-effect.js";

const SUGGESTED_MAX = 6;
/** The name that mentions everybody in the room. */
const EVERYBODY = "room";

export interface ComposerProps {
  room: Room;
  /** The seq of the message in whose thread the user replies. */
  thread?: number;
  autoFocus?: boolean;
}

/** The field in which the user writes, with mentions, files and voice messages. Each room and thread has its draft. */
export function Composer(props: ComposerProps): ReactNode {
  const { chat, t } = useUi();
  const { room, thread } = props;
  useStore(room);
  const draftId = thread === undefined ? room.name : `${room.name}/${thread}`;
  return room.maySend ? (
    <Form key={`${chat.me?.id}/${room.summary.id}/${draftId}`} {...props} draftId={draftId} />
  ) : (
    <p className="quorate qr-hint">{t.readOnly}</p>
  );
}

function Form({ room, thread, autoFocus = false, draftId }: ComposerProps & { draftId: string }): ReactNode {
  const ui = useUi();
  const { chat, t, state, titleOf, durationOf, canModerate, runAction } = ui;
  const members = useMembers(room);
  const field = useRef<HTMLTextAreaElement>(null);
  const [text, setText] = useState(() => loadDraft(chat.me?.id, draftId));
  const [caret, setCaret] = useState(0);
  const [chosen, setChosen] = useState(0);
  /** The text offset of the mention whose suggestions were dismissed. */
  const [dismissedAt, setDismissedAt] = useState(-1);
  const attachments = useAttachments(draftId);
  useStore(state.quoting);
  const quoting = state.quoting.value;
  const quoted = quoting?.room === room && quoting.thread === thread ? quoting : undefined;
  const excess = excessOf(text);
  const slowMs = room.role === "member" ? room.summary.slow_ms : undefined;

  const mayMentionAll = canModerate(room);
  const roomLabel = room.peer === undefined ? t.messageTo(titleOf(room)) : t.messageToPerson(titleOf(room));
  const label = thread === undefined ? roomLabel : t.replyHere;
  const source = () => (thread === undefined ? room : room.thread(thread));
  const names = [...room.allMembers.map(({ user }) => user), ...(mayMentionAll ? [EVERYBODY] : [])];
  const mention = partialMentionAt(text, caret);
  const suggested = mention && mention.start !== dismissedAt ? suggest(mention.typed, names, members, ui) : [];
  const id = useId();

  const mayHaveMention = /[@＠]/u.test(text);
  useEffect(() => {
    if (mayHaveMention) {
      room.loadAllMembers().catch(() => undefined);
    }
  }, [room, mayHaveMention, chat.status]);

  useLayoutEffect(() => {
    if (autoFocus) {
      focusField(field.current);
    }
  }, []);

  useLayoutEffect(() => {
    if (quoted) {
      field.current?.focus();
    }
  }, [quoted]);

  const dropQuote = () => {
    if (quoted) {
      state.quoting.value = undefined;
    }
  };
  const change = (changed: string, at: number) => {
    setText(changed);
    setCaret(at);
    setChosen(0);
    saveDraft(chat.me?.id, draftId, changed);
    room.setTyping(changed !== "");
  };
  const submit = () => {
    const message = text.trim();
    const files = excess > 0 ? undefined : attachments.take();
    if (files && (message !== "" || files.length > 0)) {
      const mentioned = mentionsIn(message, names);
      const mentions = mentioned.includes(EVERYBODY) && mayMentionAll ? EVERYBODY : [...mentioned];
      const draft: Draft = {
        text: message,
        files,
        reply_to: quoted?.seq,
        ...(mentions.length > 0 ? { mentions } : {}),
      };
      void runAction(() => source().send(draft));
      dropQuote();
      change("", 0);
    }
  };
  attachments.send = submit;
  const editLast = () => {
    const own = source().messages.findLast(
      (message) =>
        message.state === "sent"
        && message.sender_id === chat.me?.id
        && message.redacted_at === undefined
        && !isCallMessage(message),
    );
    state.edit(room, own?.seq);
  };
  const complete = (name: string) => {
    if (mention) {
      const before = `${text.slice(0, mention.start)}@${name} `;
      change(before + text.slice(caret).trimStart(), before.length);
      field.current?.focus();
    }
  };
  const insert = (emoji: string) => {
    const { selectionStart = 0, selectionEnd = 0 } = field.current ?? {};
    change(text.slice(0, selectionStart) + emoji + text.slice(selectionEnd), selectionStart + emoji.length);
    field.current?.focus();
  };
  const handleKeyDown = (event: KeyboardEvent<HTMLTextAreaElement>) => {
    if (isComposing(event)) {
      return;
    }
    const name = suggested[chosen];
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (name !== undefined && step !== undefined) {
      event.preventDefault();
      setChosen((chosen + step + suggested.length) % suggested.length);
    } else if (name !== undefined && (event.key === "Tab" || isSubmit(event))) {
      event.preventDefault();
      complete(name);
    } else if (name !== undefined && event.key === "Escape") {
      event.preventDefault();
      setDismissedAt(mention?.start ?? -1);
    } else if (quoted && event.key === "Escape") {
      event.preventDefault();
      dropQuote();
    } else if (isSubmit(event)) {
      event.preventDefault();
      submit();
    } else if (event.key === "ArrowUp" && text === "" && !event.altKey) {
      event.preventDefault();
      editLast();
    }
  };
  const updateCaret = () => {
    setCaret(field.current?.selectionStart ?? 0);
  };

  // After rendering, move the caret behind a completed name and resize the field to fit the text.
  useLayoutEffect(() => {
    const element = field.current;
    fitToText(element);
    if (element && document.activeElement === element && element.selectionStart !== caret) {
      element.setSelectionRange(caret, caret);
    }
  }, [text]);

  return (
    <form
      className="quorate qr-composer"
      onSubmit={(event) => {
        event.preventDefault();
        submit();
        field.current?.focus();
      }}
    >
      {suggested.length > 0 && (
        <ul className="qr-suggested" role="listbox" id={`${id}-names`} aria-label={t.peopleHere}>
          {suggested.map((name, index) => (
            <li
              key={name}
              id={`${id}-${index}`}
              role="option"
              aria-selected={index === chosen}
              // Prevent the default, so that the text field keeps the focus.
              onMouseDown={(event) => {
                event.preventDefault();
                complete(name);
              }}
            >
              {name === EVERYBODY ? (
                <span className="qr-name">
                  @{EVERYBODY} <small>{t.everyoneHere}</small>
                </span>
              ) : (
                <>
                  <UserAvatar user={name} fallback={name} /> <UserName user={name} />
                </>
              )}
            </li>
          ))}
        </ul>
      )}
      {slowMs !== undefined && <small>{t.slowModeHint(durationOf(slowMs))}</small>}
      {quoted && (
        <div className="qr-quoting">
          <Quote room={room} seq={quoted.seq} known={source().messages.find(({ seq }) => seq === quoted.seq)} />
          <IconButton
            icon="close"
            label={t.dropQuote}
            onClick={() => {
              dropQuote();
              field.current?.focus();
            }}
          />
        </div>
      )}
      <TooLong excess={excess} />
      <Attached attachments={attachments} field={field} />
      <textarea
        ref={field}
        id={id}
        rows={1}
        dir="auto"
        readOnly={attachments.isSendPending}
        value={text}
        placeholder={label}
        aria-label={label}
        aria-invalid={excess > 0}
        aria-autocomplete="list"
        aria-controls={suggested.length > 0 ? `${id}-names` : undefined}
        aria-activedescendant={suggested.length > 0 ? `${id}-${chosen}` : undefined}
        onChange={({ currentTarget }) => {
          change(currentTarget.value, currentTarget.selectionStart);
        }}
        onKeyDown={handleKeyDown}
        onKeyUp={updateCaret}
        onClick={updateCaret}
        onBlur={() => {
          setDismissedAt(mention?.start ?? -1);
        }}
      />
      <Attach attachments={attachments} field={field} />
      <EmojiButton label={t.insertEmoji} choose={insert} />
      <Voice draftId={draftId} />
      <IconButton
        icon="send"
        className="qr-main"
        type="submit"
        label={t.send}
        disabled={excess > 0 || (text.trim() === "" && attachments.value.length === 0)}
      />
    </form>
  );
}

/**
 * Returns the names that contain the typed text, prefix matches first. Only the `members` are also found by their
 * display names, because those take a request for each 100 users.
 */
function suggest(
  typed: string,
  names: readonly string[],
  members: readonly Member[],
  { chat, nameOf }: Ui,
): readonly string[] {
  const needle = typed.toLowerCase();
  const withProfile = new Set(members.map(({ user }) => user));
  const matches = names.flatMap((name) => {
    const mentioned = withProfile.has(name) ? [name, nameOf(name, name)] : [name];
    const at = Math.min(...mentioned.map((one) => one.toLowerCase().indexOf(needle)).filter((index) => index >= 0));
    return at === Infinity || name === chat.me?.user ? [] : [{ name, at }];
  });
  return matches
    .sort((one, other) => one.at - other.at)
    .slice(0, SUGGESTED_MAX)
    .map(({ name }) => name);
}
