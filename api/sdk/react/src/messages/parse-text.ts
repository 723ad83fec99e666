// Finds URLs and mentions in a message's text.

export interface Segment {
  readonly text: string;
  readonly href?: string;
  readonly isMention?: boolean;
}

/** Matches a URL without trailing punctuation. Parentheses are included only in pairs. */
const URL_PATTERN =
  /https?:\/\/(?:\([^\s()<>"]*\)|[^\s()<>"'，。；！？（）“”])*(?:\([^\s()<>"]*\)|[^\s()<>"'，。；！？（）“”.,;:!?\]])/gu;

/** Splits a text into plain text, URLs and mentions. */
export function segmentsOf(text: string, mentions: readonly string[] | "room" = []): readonly Segment[] {
  const names = mentions === "room" ? ["room"] : mentions;
  const segments: Segment[] = [];
  let end = 0;
  for (const match of text.matchAll(URL_PATTERN)) {
    segments.push(...withMentions(text.slice(end, match.index), names), { text: match[0], href: match[0] });
    end = match.index + match[0].length;
  }
  return [...segments, ...withMentions(text.slice(end), names)];
}

function withMentions(text: string, names: readonly string[]): readonly Segment[] {
  const segments: Segment[] = [];
  let end = 0;
  for (const { start, name } of findMentions(text, names)) {
    segments.push({ text: text.slice(end, start) }, { text: `@${name}`, isMention: true });
    end = start + 1 + name.length;
  }
  segments.push({ text: text.slice(end) });
  return segments.filter((segment) => segment.text !== "");
}

/** Returns those of `names` that the text mentions with `@name`. */
export function mentionsIn(text: string, names: readonly string[]): readonly string[] {
  return [...new Set(findMentions(text, names).map(({ name }) => name))];
}

/**
 * Finds mentions, preferring the longest name: `@ann-marie` does not mention ann. No space is required after a name,
 * because Chinese uses none.
 */
function findMentions(text: string, names: readonly string[]): readonly { start: number; name: string }[] {
  const longestFirst = [...names].sort((one, other) => other.length - one.length);
  return [...text.matchAll(/(?<![\w.])@/gu)].flatMap(({ index: start }) => {
    const rest = text.slice(start + 1);
    const name = longestFirst.find((one) => rest.startsWith(one) && !continuesWord(one, rest.slice(one.length)));
    return name === undefined ? [] : [{ start, name }];
  });
}

function continuesWord(name: string, rest: string): boolean {
  return /[\p{Script=Latin}\p{N}_]$/u.test(name) && /^-?[\p{Script=Latin}\p{N}_]/u.test(rest);
}

/** Returns the partial mention that ends at the caret, if any. Accepts the full-width `＠` of Chinese keyboards. */
export function partialMentionAt(text: string, caret: number): { start: number; typed: string } | undefined {
  const match = /(?<![\w.])[@＠]([^\s@＠]{0,40})$/u.exec(text.slice(0, caret));
  return match ? { start: match.index, typed: match[1] ?? "" } : undefined;
}

/** Returns whether the text consists of only a few emoji, which are shown large. */
export function isOnlyEmoji(text: string): boolean {
  return text.length <= 24 && /^(?:\p{Extended_Pictographic}|\p{Emoji_Modifier}|\uFE0F|\u200D|\s)+$/u.test(text);
}

/** Returns whether the message mentions this user, by name or as part of the room. */
export function mentionsUser({ mentions }: { mentions?: readonly string[] | "room" }, user = ""): boolean {
  return mentions === "room" || (mentions?.includes(user) ?? false);
}
