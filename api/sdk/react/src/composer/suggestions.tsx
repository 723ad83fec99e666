import { type ReactNode, useEffect } from "react";
import { type Ui, useUi } from "../context/ui.js";
import { findCodes, loadCodes, partialCodeAt } from "../emoji/codes.js";
import { endsInCode } from "../markdown/typed.js";
import { HERE, groupNames } from "../mentions/groups.js";
import { partialMentionAt } from "../messages/parse-text.js";
import { type Member, useMembers } from "../rooms/members.js";
import { UserAvatar, UserName } from "../ui/avatar.js";
import { useLoaded } from "../ui/loaded.js";
import { EVERYBODY } from "./mentions.js";
import { type Target, audienceOf } from "./submit.js";

const SUGGESTED_MAX = 6;

interface Suggestions {
  /** The offset of the word that a suggestion replaces. */
  readonly start: number;
  readonly label: string;
  readonly options: readonly { readonly text: string; readonly view: ReactNode }[];
}

/** Returns the members or the emoji that complete the word before the caret. */
export function useSuggestions(
  target: Target,
  text: string,
  caret: number,
  isMarkdown: boolean,
): Suggestions | undefined {
  const ui = useUi();
  const { chat, t } = ui;
  const { room } = target;
  const members = useMembers(room);
  const mention = partialMentionAt(text, caret);
  const code = isMarkdown ? partialCodeAt(text, caret) : undefined;
  const { value: codes } = useLoaded(async () => code && loadCodes(), [code === undefined]);
  const { value: groups = [] } = useLoaded(async () => mention && groupNames(chat), [mention === undefined]);

  const mayHaveMention = /[@＠]/u.test(text);
  useEffect(() => {
    if (mayHaveMention) {
      room.loadAllMembers().catch(() => undefined);
    }
  }, [room, mayHaveMention, chat.status]);

  if (isMarkdown && endsInCode(text.slice(0, caret))) {
    return undefined;
  }
  if (code && codes) {
    const options = findCodes(code.typed, codes)
      .slice(0, SUGGESTED_MAX)
      .map((name) => ({
        text: codes.get(name) ?? "",
        view: (
          <>
            <span className="qr-emoji">{codes.get(name)}</span> :{name}:
          </>
        ),
      }));
    return { start: code.start, label: t.insertEmoji, options };
  }
  if (mention) {
    const { members: all, mayMentionAll } = audienceOf(ui, target);
    const several = [...(mayMentionAll ? [EVERYBODY] : []), ...(room.summary.kind === "direct" ? [] : groups)];
    const names = findNames(mention.typed, [...new Set([...all, ...several])], members, ui);
    const options = names.map((name) => ({
      text: `@${name}`,
      view: <Person name={name} isGroup={several.includes(name)} />,
    }));
    return { start: mention.start, label: t.peopleHere, options };
  }
  return undefined;
}

function Person({ name, isGroup }: { name: string; isGroup: boolean }): ReactNode {
  const { t } = useUi();
  return isGroup ? (
    <span className="qr-name">
      @{name} <small>{name === EVERYBODY ? t.everyoneHere : name === HERE ? t.everyoneOnline : t.userGroup}</small>
    </span>
  ) : (
    <>
      <UserAvatar user={name} fallback={name} /> <UserName user={name} />
    </>
  );
}

/**
 * Returns the names that contain the typed text, prefix matches first. Only the `members` are also found by their
 * display names, because those take a request for each 100 users.
 */
function findNames(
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
