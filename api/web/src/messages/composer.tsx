import type { Draft } from "@quorate/client";
import type { TargetedKeyboardEvent, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { UserAvatar, UserName } from "../ui/avatar.js";
import { chat, nameOf } from "../chat.js";
import { Attach, Attached, useAttachments } from "../files/attach.js";
import { Voice } from "../files/voice.js";
import { Icon } from "../ui/icons.js";
import type { Member } from "../rooms/members.js";
import { tabStore } from "../storage.js";
import { fitToText, focusField, isComposing, isSubmit } from "../ui/text-field.js";
import { t } from "../texts.js";
import { partialMentionAt, mentionsIn } from "./parse-text.js";

const SUGGESTED_MAX = 6;
/** The name that mentions everybody in the room. */
const EVERYBODY = "room";

interface Properties {
  /** Identifies the room or thread. Each has its own draft. */
  draftId: string;
  label: string;
  members: readonly Member[];
  /** Whether the user may mention the whole room, as moderators and owners can. */
  mayMentionAll: boolean;
  send: (message: Draft) => void;
  type: (isTyping: boolean) => void;
  editLast?: () => void;
}

export function Composer({ draftId, label, members, mayMentionAll, send, type, editLast }: Properties): VNode {
  const field = useRef<HTMLTextAreaElement>(null);
  const draft = `quorate.draft.${chat.me?.id}/${draftId}`;
  const [text, setText] = useState(tabStore?.getItem(draft) ?? "");
  const [caret, setCaret] = useState(0);
  const [chosen, setChosen] = useState(0);
  /** The text offset of the mention whose suggestions were dismissed. */
  const [dismissedAt, setDismissedAt] = useState(-1);
  const attachments = useAttachments(draftId);

  const names = [...members.map(({ user }) => user), ...(mayMentionAll ? [EVERYBODY] : [])];
  const mention = partialMentionAt(text, caret);
  const suggested = mention && mention.start !== dismissedAt ? suggest(mention.typed, names) : [];
  const id = `write-${draftId}`;

  useLayoutEffect(() => {
    fitToText(field.current);
    focusField(field.current);
  }, []);

  const change = (changed: string, at: number) => {
    setText(changed);
    setCaret(at);
    setChosen(0);
    tabStore?.setItem(draft, changed);
    type(changed !== "");
  };
  const submit = () => {
    const message = text.trim();
    const files = attachments.take();
    if (files && (message !== "" || files.length > 0)) {
      const mentioned = mentionsIn(message, names);
      const mentions = mentioned.includes(EVERYBODY) && mayMentionAll ? EVERYBODY : [...mentioned];
      send({ text: message, files, ...(mentions.length > 0 ? { mentions } : {}) });
      change("", 0);
    }
  };
  attachments.send = submit;
  const complete = (name: string) => {
    if (mention) {
      const before = `${text.slice(0, mention.start)}@${name} `;
      change(before + text.slice(caret).trimStart(), before.length);
      field.current?.focus();
    }
  };
  const handleKeyDown = (event: TargetedKeyboardEvent<HTMLTextAreaElement>) => {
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
    } else if (isSubmit(event)) {
      event.preventDefault();
      submit();
    } else if (event.key === "ArrowUp" && text === "" && editLast && !event.altKey) {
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
      class="composer"
      onSubmit={(event) => {
        event.preventDefault();
        submit();
        field.current?.focus();
      }}
    >
      {suggested.length > 0 && (
        <ul class="suggested" role="listbox" id={`${id}-names`} aria-label={t.peopleHere}>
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
                <span class="name">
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
      <Attached attachments={attachments} field={field} />
      <textarea
        ref={field}
        id={id}
        rows={1}
        readOnly={attachments.isSendPending}
        value={text}
        placeholder={label}
        aria-label={label}
        aria-autocomplete="list"
        aria-controls={suggested.length > 0 ? `${id}-names` : undefined}
        aria-activedescendant={suggested.length > 0 ? `${id}-${chosen}` : undefined}
        onInput={({ currentTarget }) => {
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
      <Voice draftId={draftId} />
      <button
        class="main"
        type="submit"
        aria-label={t.send}
        title={t.send}
        disabled={text.trim() === "" && attachments.value.length === 0}
      >
        <Icon name="send" />
      </button>
    </form>
  );
}

/** Returns the users whose user name or display name contains the typed text, prefix matches first. */
function suggest(typed: string, names: readonly string[]): readonly string[] {
  const needle = typed.toLowerCase();
  const matches = names.flatMap((name) => {
    const mentioned = [name, nameOf(name === EVERYBODY ? undefined : name, name)];
    const at = Math.min(...mentioned.map((one) => one.toLowerCase().indexOf(needle)).filter((draftId) => draftId >= 0));
    return at === Infinity || name === chat.me?.user ? [] : [{ name, at }];
  });
  return matches
    .sort((one, other) => one.at - other.at)
    .slice(0, SUGGESTED_MAX)
    .map(({ name }) => name);
}
