// Finds the links in a text, in linear time. Nearly every character can be in an address, so this guesses what the writer
// meant. `storage/state-machine/src/chat/previews/links.rs` is the same rule for the nodes, and explains its parts.
// `api/service/src/markdown/links.json` tests both.

export interface Link {
  readonly start: number;
  readonly text: string;
  readonly href: string;
}

interface Surroundings {
  /** The character before the link. */
  readonly before: string;
  /** The signs that have opened an emphasis earlier in the line. */
  readonly open: ReadonlySet<string>;
}

/** A link ends before brackets that are nested deeper. This also bounds how often a character is read again. */
const DEPTH_MAX = 32;
const LETTERS = String.raw`a-zA-Z\d\xc0-\u052f\u1e00-\u1fff`;
const HANGUL = String.raw`\u3130-\u318f\uac00-\ud7ff`;
/** The scripts whose words can follow a link without a blank. */
const UNSPACED = String.raw`${HANGUL}\u0e00-\u0e7f\u3040-\u9fff\uff66-\uff9f\u{20000}-\u{3ffff}`;
const sticky = (source: string) => new RegExp(source, "uy");

export const SCHEME = "[Hh][Tt][Tt][Pp][Ss]?://";
/** A scheme, a name that is no part of a longer word, a path or an email address, or what changes the emphasis. */
const START = new RegExp(String.raw`(${SCHEME})|(?<![${LETTERS}@./\\-])([a-zA-Z\d])|\*+|_+|~+|\n`, "gu");
const NAME = /(?:[a-zA-Z\d-]|\.(?=[a-zA-Z\d]))+/uy;
/** Common top-level domains, without those that also end the names of files or fields, such as `md`, `py` and `id`. */
const HOST =
  /^[Ww]{3}\..+\.|\.(?:com|org|net|edu|gov|io|dev|ai|co|eu|cn|hk|tw|jp|kr|de|uk|fr|nl|ch|es|se|ru|br|ca|au|us)$/u;
const COUNTRY = /\.(?!js|ts)[a-z]{2}$/u;
const IN_WORD = String.raw`${LETTERS}${UNSPACED}\u0530-\u1dff`;
const MAILBOX_SIGNS = String.raw`!"$%&'*+\-.=^_{}~`;
/** More of a word, or of an email address, as in `+news@`. */
const MORE_OF_WORD = sticky(`[${LETTERS}@(]|[${MAILBOX_SIGNS}][${MAILBOX_SIGNS}${IN_WORD}]{0,63}@`);
const IN_MAIL_DOMAIN = sticky(`(?<=[${LETTERS}]@[${IN_WORD}]{0,63}).`);
/** An apostrophe that is not within a word. */
const QUOTE = new RegExp(`(?<![a-zA-Z])'|'(?![${LETTERS}])`, "u");
const IS_SCHEME = sticky(SCHEME);
const IS_LETTER = sticky(`[${LETTERS}]`);
const IS_HANGUL = sticky(`[${HANGUL}]`);
const IS_UNSPACED = sticky(`[${UNSPACED}]`);
const WITHIN_ADDRESS = sticky(String.raw`[${UNSPACED}\d]+(?:[/=]|[._&?#-][a-zA-Z\d])`);
const SETS_APART = sticky(String.raw` [^\0- ${UNSPACED}]|[)>\]"”」』】》）]`);
/** The blanks, punctuation, symbols and emoji outside ASCII. */
const STOP = sticky(
  String.raw`[\x7f-\xbf\u0589\u060c\u061b-\u061f\u06d4\u0964\u0965\u1361-\u1368\u1680\u2000-\u206f`
    + String.raw`\u2190-\u2bff\u2e00-\u2e7f\u3000-\u3004\u3008-\u3020\ufdd0-\ufdef\ufe00-\ufe6f\ufeff-\uff0f`
    + String.raw`\uff1a-\uff20\uff3b-\uff40\uff5b-\uff65\uffe0-\uffff\u{1f000}-\u{1faff}]`,
);
/** These symbols can be in a path as in a word. */
const LIKE_LETTER =
  /[\xa1-\xaa\xac\xae-\xb3\xb5\xb9\xba\xbc-\xbf\u2030-\u2034\u2044\u2200-\u2319\u2460-\u24ff\u266d-\u266f\u27c0-\u27e5\u2999-\u2aff]/uy;
/** These can be within a link, but not at its end. */
const ONLY_WITHIN = /[\xb7\u2010-\u2013\u2019\u202a-\u202e\u2066-\u2069\u30fb\u200c-\u200d]/uy;

/** Returns the links that a reader can follow: those that are not between backticks. */
export function findLinks(text: string): Link[] {
  const code = codeIn(text).reverse();
  return findLinksAlsoInCode(text).filter(({ start }) => {
    while ((code.at(-1)?.end ?? Infinity) <= start) {
      code.pop();
    }
    return (code.at(-1)?.start ?? Infinity) > start;
  });
}

/** Replaces each link, also in code. */
export function replaceLinks(text: string, replace: (link: string) => string): string {
  let [replaced, end] = ["", 0];
  for (const link of findLinksAlsoInCode(text)) {
    replaced += text.slice(end, link.start) + replace(link.text);
    end = link.start + link.text.length;
  }
  return replaced + text.slice(end);
}

export function findLinksAlsoInCode(text: string): Link[] {
  const [links, open] = [[] as Link[], new Set<string>()];
  let openedAt = 0;
  START.lastIndex = 0;
  for (let match; (match = START.exec(text));) {
    const { 0: found, 1: scheme, 2: name, index: start } = match;
    const [sign, next] = [found.charAt(0), START.lastIndex];
    const around = { before: /.$/su.exec(text.slice(Math.max(start - 2, 0), start))?.[0] ?? " ", open };
    let end: number | undefined;
    if (scheme) {
      const last = matchAt(/[a-zA-Z\d[\x80-\u{10ffff}]/uy, text, next) ? endOf(text, next, around) : next;
      end = last > next ? last : undefined;
    } else if (name) {
      const host = around.before === "_" && openedAt !== start ? undefined : endOfHost(text, start, open);
      end = host !== undefined && matchAt(/[/?#]/uy, text, host) ? endOf(text, host, around) : host;
    } else if (sign === "\n") {
      open.clear();
    } else if (open.has(sign) && around.before > " " && !isAlphanumeric(text.charAt(next))) {
      open.delete(sign);
    } else if (!isAlphanumeric(around.before) && text.charAt(next) > " ") {
      open.add(sign);
      openedAt = next;
    }
    if (end !== undefined) {
      const link = text.slice(start, end);
      links.push({ start, text: link, href: scheme ? link : `https://${link}` });
      START.lastIndex = end;
    }
  }
  return links;
}

/** Finds the end of a host name and its port. The name has `www.`, a common domain, or a country's domain and a path. */
function endOfHost(text: string, start: number, open: ReadonlySet<string>): number | undefined {
  const name = matchAt(NAME, text, start);
  const end = start + name.length;
  const isHost = HOST.test(name) || (COUNTRY.test(name) && matchAt(/\/\w/uy, text, end));
  const goesOn = matchAt(MORE_OF_WORD, text, end) || (text[end] === "_" && !open.has("_"));
  const port = matchAt(/:\d+/uy, text, end);
  return isHost && !goesOn && !matchAt(IN_MAIL_DOMAIN, text, start) ? end + port.length : undefined;
}

/** Finds the end of a link whose scheme or host name ends at `start`. */
function endOf(text: string, start: number, around: Surroundings): number {
  const { before, open } = around;
  const brackets: number[] = [];
  let part: "host" | "path" | "query" = "host";
  let [at, previous, doubtful, isUnspacedName, isTitle] = [start, "/", Infinity, false, false];
  const is = (pattern: RegExp) => matchAt(pattern, text, at) !== "";

  const isInWord = () => (part !== "host" && is(LIKE_LETTER)) || (isTitle && is(/(?<=[/_])[\u2190-\u2bff]/uy));
  const endsBefore = (sign: string): boolean => {
    if (part === "host" && (",;'*|".includes(sign) || text.startsWith("..", at))) {
      return true;
    }
    switch (sign) {
      case "|":
        return part === "path" || "<|".includes(before);
      case "'":
        return before === "'" && !matchAt(IS_LETTER, text, at + 1);
      case "*":
      case "~":
        return open.has(sign) && text[at + 1] === sign;
      default:
        return (previous > "\x7f" || (part === "path" && ",;".includes(previous))) && is(IS_SCHEME);
    }
  };
  const endsBeforeUnspaced = (): boolean => {
    if (isUnspacedName || brackets.length > 0 || "/=#_-+".includes(previous) || is(WITHIN_ADDRESS)) {
      return false;
    }
    if (part === "host" || ",;!?".includes(previous)) {
      return part !== "host" || previous !== ".";
    }
    if (isTitle && !matchAt(IS_UNSPACED, before, 0)) {
      return false;
    }
    const isEnd = is(IS_HANGUL) || !' \n(<["“「『【《（'.includes(before);
    doubtful = isEnd ? doubtful : Math.min(doubtful, at);
    return isEnd;
  };

  for (; at < text.length; at += previous.length) {
    const sign = String.fromCodePoint(text.codePointAt(at) ?? 0);
    // Most signs are small letters. Only an `h` can end a link, because it can begin the next one.
    if (sign >= "a" && sign <= "z" && sign !== "h") {
      previous = sign;
      continue;
    }
    const isUnspaced = sign > "\x7f" && is(IS_UNSPACED);
    if ("([{".includes(sign)) {
      if (brackets.push(at) > DEPTH_MAX || (part === "host" && !(sign === "[" && "/@".includes(previous)))) {
        break;
      }
    } else if (")]}".includes(sign)) {
      if (text[brackets.at(-1) ?? -1] !== "([{"[")]}".indexOf(sign)]) {
        break;
      }
      brackets.pop();
    } else if ((isStop(sign) && !isInWord()) || endsBefore(sign) || (isUnspaced && endsBeforeUnspaced())) {
      break;
    }
    part = "?#".includes(sign) ? "query" : sign === "/" && part === "host" ? "path" : part;
    const endsName = "/?&=#,;!".includes(sign) || (sign === "." && part === "host");
    isUnspacedName = isUnspaced || (isUnspacedName && !endsName);
    isTitle ||= text.startsWith("/wiki/", at);
    previous = sign;
  }
  const end = Math.min(brackets[0] ?? at, is(SETS_APART) ? at : doubtful, at);
  return start + lengthWithoutPunctuation(text.slice(start, end), around);
}

function lengthWithoutPunctuation(link: string, { open }: Surroundings): number {
  let quotes = link.split(QUOTE).length - 1;
  const stays = (at: number): boolean => {
    const last = link.charAt(at);
    switch (last) {
      case "'":
        return quotes-- % 2 === 0;
      case "_":
        return !open.has(last);
      case "*":
      case "~":
        return !open.has(last) && /[=/]/u.test(link.charAt(at - 1));
      default:
        return !".,;:!?|".includes(last) && !matchAt(ONLY_WITHIN, last, 0);
    }
  };
  let { length } = link;
  while (length > 0 && !stays(length - 1)) {
    length--;
  }
  return length;
}

/** Code ends with as many backticks as it began with. Three or more need no end. */
function codeIn(text: string): { start: number; end: number }[] {
  const nextOfLength = new Map<number, number>();
  const spans = [...text.matchAll(/`+/gu)].reverse().map(({ 0: { length }, index: start }) => {
    const end = nextOfLength.get(length) ?? (length >= 3 ? text.length : start);
    nextOfLength.set(length, start + length);
    return { start, end };
  });
  let last = 0;
  return spans.reverse().filter(({ start, end }) => {
    const opens = last <= start && start < end && !isAlphanumeric(text.charAt(start - 1));
    last = opens ? end : last;
    return opens;
  });
}

function isStop(sign: string): boolean {
  return sign < "\x7f"
    ? sign <= " " || '"<>\\`'.includes(sign)
    : matchAt(STOP, sign, 0) !== "" && !matchAt(ONLY_WITHIN, sign, 0);
}

function isAlphanumeric(character: string): boolean {
  return /[a-zA-Z\d]/u.test(character);
}

/** Returns what a sticky pattern matches at this index, or an empty text. */
function matchAt(pattern: RegExp, text: string, index: number): string {
  pattern.lastIndex = index;
  return pattern.exec(text)?.[0] ?? "";
}
