// Formulas in TeX's notation are shown as they were written. Markdown would take their backslashes and stars.

import type { TokenizerExtension } from "marked";

/** Matches `\(…\)`, `\[…\]`, `$$…$$` and `$…$`, but not two prices. The lengths bound the time of a search. */
export const FORMULA = [
  /\\\((?:(?!\\\().){1,500}?\\\)/u,
  /\\\[(?:(?!(?<!\\)\\\[)[^`]){1,2000}?\\\]/u,
  /\$\$[^$`]{1,2000}\$\$/u,
  /\$(?![\s*_~,.)])[^$`\n]{1,500}(?<![\s(~]|\s[*_]{1,3})\$(?![\w{(])/u,
]
  .map(({ source }) => source)
  .join("|");

const AT_START = new RegExp(`^(?:${FORMULA})`, "u");
/** Tells a formula from words in escaped brackets, such as `\[draft\]`. */
const MATH = /^\$|^..(?:\s|[a-z]..$)|\\[a-zA-Z{]|(?<!\\)[\^=+<_*]/u;

function tokenAt(source: string) {
  const raw = AT_START.exec(source)?.[0];
  // The renderer shows a token of this type as its source.
  return raw !== undefined && MATH.test(raw) ? { type: "html", raw, text: raw } : undefined;
}

export const formulas: TokenizerExtension[] = [
  {
    name: "formulaBlock",
    level: "block",
    tokenizer(source) {
      const token = tokenAt(source);
      return token?.raw.includes("\n") ? { type: "paragraph", raw: token.raw, text: "", tokens: [token] } : undefined;
    },
  },
  { name: "formula", level: "inline", start: (source) => source.indexOf("$"), tokenizer: tokenAt },
];
