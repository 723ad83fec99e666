// Reads the HTML of Matrix clients into a tree, in linear time. The browser's parser never sees it.

import { excerptOf } from "../messages/excerpt.js";
import { DEPTH_MAX, decode } from "./parse.js";

export interface HtmlElement {
  readonly name: string;
  readonly attributes: ReadonlyMap<string, string>;
  readonly children: HtmlNode[];
}

export type HtmlNode = HtmlElement | string;

/** A tag, a comment or a text. No search goes past the next `<`. */
const PART = /<(\/?)([a-z][\w-]*)([\s/](?:"[^"<]*"|[^<>"])*)?>|<!--[^<>]*>|([^][^<]*)/giu;
const ATTRIBUTE = /([\w-]+)(?:="([^"]*)"|='([^']*)'|=(\S*))?/gu;
const BLOCK = /^(?:br|hr|p|div|pre|li|tr|h\d|blockquote|details)$/iu;
/** Longer values of attributes are cut. */
const VALUE_MAX = 2000;
export const SPOILER = "data-mx-spoiler";

/** Returns the HTML that a Matrix client has sent with a message. A pending message has none. */
export function htmlOf(message: object): string | undefined {
  const { html } = message as { html?: string };
  return html === "" ? undefined : html;
}

/** Returns a text that is as long as `parseHtml` counts, with a line for each block. */
export function extentOf(html: string): string {
  return Array.from(html.matchAll(PART), ([raw, slash, name = "", , text]) =>
    name.toLowerCase() === "img" ? raw : (text?.replace(/^\n/u, " ") ?? (!slash && BLOCK.test(name) ? "\n" : " ")),
  ).join("");
}

/** Reads about `max` characters. Tags that are nested too deeply are left out, and their text stays. */
export function parseHtml(html: string, max: number): HtmlNode[] {
  const nodes: HtmlNode[] = [];
  const open: HtmlElement[] = [];
  let left = max;
  for (const [, slash, tag = "", rest = "", text] of html.matchAll(PART)) {
    const name = tag.toLowerCase();
    const attributes = new Map(
      Array.from(rest.matchAll(ATTRIBUTE), ([, key = "", ...value]) => [
        key.toLowerCase(),
        decodeAll(value.join("").slice(0, VALUE_MAX)),
      ]),
    );
    // These end tags are optional.
    if (slash || (open.at(-1)?.name === name && /^(?:p|li|td|th)$/u.test(name))) {
      const index = open.findLastIndex((one) => one.name === name);
      open.length = index < 0 ? open.length : index;
    }
    const siblings = open.at(-1)?.children ?? nodes;
    const shown = name === "img" ? (attributes.get("alt") ?? "🖼") : text && decodeAll(text);
    if (shown !== undefined) {
      siblings.push(excerptOf(shown, Math.max(left, 100)));
    } else if (name && !slash && open.length < DEPTH_MAX) {
      const element = { name, attributes, children: [] };
      siblings.push(element);
      if (name !== "br" && name !== "hr") {
        open.push(element);
      }
    }
    left -= shown?.length ?? 1;
    if (left < 0) {
      break;
    }
  }
  return nodes;
}

/** Returns the text of the nodes, without that of spoilers. */
export function textOfHtml(nodes: readonly HtmlNode[]): string {
  const textOf = ({ name, attributes, children }: HtmlElement) =>
    attributes.has(SPOILER)
      ? "▒▒▒"
      : textOfHtml(children) + (BLOCK.test(name) ? "\n" : /^t[dh]$/u.test(name) ? " " : "");
  return nodes.map((node) => (typeof node === "string" ? node : textOf(node))).join("");
}

function decodeAll(text: string): string {
  return text.replace(/&(?:#(\d{1,6}|x[\da-f]{1,5})|\w{2,6});/giu, (entity, code?: string) =>
    code ? String.fromCodePoint(Number(`0${code}`)) : decode(entity),
  );
}
