// The words of a message without its formatting, for lists. Nodes show the same words in notifications and mails, and
// `api/service/src/show/cases.json` tests both sides.

import type { MarkedToken, Token } from "marked";
import { excerptOf } from "../messages/excerpt.js";
import { withShownNames } from "../messages/parse-text.js";
import { type HtmlNode, SPOILER, parseHtml } from "./html.js";
import { DEPTH_MAX, type Dialect, decode, dialectOf, parse } from "./parse.js";

/** This much more is read than shown, so that a cut does not separate a sign from the one that closes it. */
const LOOKAHEAD = 1000;
const BLOCK = /^(?:[bh]r|p|div|pre|li|t[rhd]|h\d|blockquote|caption|details|summary)$/u;

/** Changes a piece of text that is neither code nor a link. */
type Rewrite = (text: string) => string;
const unchanged: Rewrite = (text) => text;

interface Source {
  text: string;
  html?: string | undefined;
  attributes?: Record<string, unknown> | undefined;
  mentions?: readonly string[] | "room" | undefined;
}

/** Returns one line of about `max` characters, with the display names of the mentioned users. */
export function wordsOf({ text, html = "", attributes = {}, mentions }: Source, max: number, nameOf: Rewrite): string {
  const withNames: Rewrite = (prose) => withShownNames(prose, mentions, nameOf);
  const words =
    ofHtml(parseHtml(html, max + LOOKAHEAD), withNames).trim()
    || withoutMarks(excerptOf(text, max + LOOKAHEAD), dialectOf({ attributes }), withNames);
  const line = words.replace(/\p{Bidi_Control}/gu, "").replace(/[\s\p{Cc}]+/gu, " ");
  return excerptOf(line.trim(), max);
}

/** Returns a text without its marks. */
export function withoutMarks(text: string, dialect: Dialect | undefined, rewrite = unchanged): string {
  const tokens = dialect && parse(text, dialect);
  return tokens ? ofTokens(tokens, rewrite).trim() : rewrite(text);
}

function ofTokens(tokens: readonly Token[], rewrite: Rewrite, depth = 0): string {
  const inner = (children: readonly Token[], how = rewrite) =>
    depth < DEPTH_MAX ? ofTokens(children, how, depth + 1) : "";
  const textOf = (token: MarkedToken): string => {
    switch (token.type) {
      case "text":
        return token.tokens ? inner(token.tokens) : rewrite(decode(token.text));
      case "escape":
      case "codespan":
        return token.text;
      case "code":
        return `\n${token.text}\n`;
      case "checkbox":
        return token.checked ? "☑ " : "☐ ";
      case "image":
        return token.text || token.href;
      case "link":
        return inner(token.tokens, unchanged);
      case "del":
        return token.raw.startsWith("~~") ? inner(token.tokens) : `~${inner(token.tokens)}~`;
      case "em":
      case "strong":
        return inner(token.tokens);
      case "html":
        return token.raw.replace(/^<br\s*\/?>$/iu, "\n");
      case "list":
        return token.items
          .map((item, index) => `\n${token.ordered ? `${Number(token.start) + index}.` : "•"} ${inner(item.tokens)}\n`)
          .join("");
      case "table":
        return [token.header, ...token.rows].flatMap((row) => row.map((cell) => `${inner(cell.tokens)} `)).join("");
      default:
        return `${"tokens" in token ? inner(token.tokens) : ""}\n`;
    }
  };
  return (tokens as MarkedToken[]).map(textOf).join("");
}

/** `number` is that of the first item, in a numbered list. */
function ofHtml(nodes: readonly HtmlNode[], rewrite: Rewrite, number?: number): string {
  const textOf = (node: HtmlNode) => {
    if (typeof node === "string") {
      return rewrite(node);
    }
    const { name, attributes, children } = node;
    const start = name === "ol" ? Number(attributes.get("start") ?? 1) | 0 : undefined;
    const text = ofHtml(children, /^(?:a|code|pre)$/u.test(name) ? unchanged : rewrite, start);
    const mark = name === "li" ? (number === undefined ? "• " : `${number++}. `) : "";
    return attributes.has(SPOILER) ? "▒▒▒" : BLOCK.test(name) ? `\n${mark}${text}\n` : text;
  };
  return nodes.map(textOf).join("");
}
