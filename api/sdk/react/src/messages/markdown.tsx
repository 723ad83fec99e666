// Renders Markdown. The library only parses it, and each token becomes an element here. No HTML string is ever made.

import { Marked, type MarkedToken, type Token, type Tokens } from "marked";
import cjkFriendly from "marked-cjk-friendly";
import { Fragment, type ReactNode, memo } from "react";
import { CodeBlock } from "./code-block.js";
import { ExternalLink, PlainText, type TextProperties } from "./plain-text.js";

/** Tokens that are nested deeper than this are shown as their source, so that a text cannot overflow the stack. */
const DEPTH_MAX = 16;
/** Matches a line that opens many nested lists or quotes, which are slow to parse. */
const TOO_DEEP = /^(?:[ \t]*(?:>|(?:[*+-]|\d+[.)])[ \t])){32}/mu;
/** Matches a long run of white space, for which the parser needs quadratic time. */
const TOO_BLANK = /(?<![^\S\n])[^\S\n]{256}/u;
/** The parser pads short rows of a table, so a small text could make millions of cells. */
const CELLS_MAX = 10_000;
/** Other URLs, such as `javascript:` and relative ones, do not become links. */
const SAFE_URL = /^(?:https?:\/\/|mailto:)/iu;
/** The parser decodes only numeric entities. These are the common named ones. */
const ENTITIES = new Map(
  Object.entries({
    ...{ amp: "&", lt: "<", gt: ">", quot: '"', apos: "'", nbsp: "\u00a0", ensp: "\u2002", emsp: "\u2003" },
    ...{ ndash: "–", mdash: "—", hellip: "…", bull: "•", middot: "·", sect: "§", copy: "©", reg: "®", trade: "™" },
    ...{ lsquo: "‘", rsquo: "’", ldquo: "“", rdquo: "”", laquo: "«", raquo: "»", larr: "←", rarr: "→" },
    ...{ deg: "°", times: "×", divide: "÷", plusmn: "±", le: "≤", ge: "≥", ne: "≠", euro: "€", pound: "£", yen: "¥" },
  }),
);

/** The extension lets emphasis end at Chinese, Japanese and Korean punctuation, as in `**注意：**正文`. */
const parser = new Marked({ gfm: true, breaks: true }, cjkFriendly());

interface Scope {
  readonly mentions: TextProperties["mentions"];
  readonly depth: number;
  readonly isInLink: boolean;
}

export const Markdown = memo(function Markdown({ text, mentions }: TextProperties): ReactNode {
  const tokens = parse(text);
  return tokens ? (
    <div className="qr-markdown">{renderAll(tokens, { mentions, depth: 0, isInLink: false })}</div>
  ) : (
    <PlainText text={text} mentions={mentions} />
  );
});

/** Returns the tokens, or `undefined` if the text is too complex to be shown as Markdown. */
function parse(text: string): Token[] | undefined {
  const cells = text.split(/\n[ \t]*\n/u).reduce((sum, block) => sum + cellsMaxOf(block), 0);
  if (cells > CELLS_MAX || TOO_DEEP.test(text) || TOO_BLANK.test(text)) {
    return undefined;
  }
  try {
    return parser.lexer(text);
  } catch {
    // The parser overflows the stack on other kinds of deep nesting.
    return undefined;
  }
}

/** Returns an upper bound for the table cells in a block of lines. */
function cellsMaxOf(block: string): number {
  const lines = block.split(/\r|\n/u);
  return lines.length * lines.reduce((columns, line) => Math.max(columns, line.split("|").length), 0);
}

function decode(text: string): string {
  return text.replace(/&(\w{2,6});/gu, (entity, name: string) => ENTITIES.get(name) ?? entity);
}

function renderAll(tokens: readonly Token[], scope: Scope): ReactNode {
  const inner = { ...scope, depth: scope.depth + 1 };
  return tokens.map((token, index) => (
    <Fragment key={index}>{scope.depth > DEPTH_MAX ? token.raw : render(token as MarkedToken, inner)}</Fragment>
  ));
}

function render(token: MarkedToken, scope: Scope): ReactNode {
  switch (token.type) {
    case "space":
    case "def":
      return null;
    case "text":
      if (token.tokens) {
        return renderAll(token.tokens, scope);
      }
      return scope.isInLink ? decode(token.text) : <PlainText text={decode(token.text)} mentions={scope.mentions} />;
    case "escape":
      return token.text;
    case "paragraph":
      return <p>{renderAll(token.tokens, scope)}</p>;
    case "heading":
      // A message must not add to the outline of the page.
      return <p className="qr-heading">{renderAll(token.tokens, scope)}</p>;
    case "blockquote":
    case "strong":
    case "em":
      return <token.type>{renderAll(token.tokens, scope)}</token.type>;
    case "del":
      // A single tilde usually marks a range or an estimate, as in `5~7` and `~100`.
      return token.raw.startsWith("~~") ? (
        <del>{renderAll(token.tokens, scope)}</del>
      ) : (
        <>~{renderAll(token.tokens, scope)}~</>
      );
    case "br":
    case "hr":
      return <token.type />;
    case "codespan":
      return <code>{token.text}</code>;
    case "code":
      return <CodeBlock code={token.text} language={token.lang} />;
    case "list":
      return token.ordered ? (
        <ol start={Number(token.start)}>{renderAll(token.items, scope)}</ol>
      ) : (
        <ul>{renderAll(token.items, scope)}</ul>
      );
    case "list_item":
      return <li>{renderAll(token.tokens, scope)}</li>;
    case "checkbox":
      return token.checked ? "☑ " : "☐ ";
    case "table":
      return renderTable(token, scope);
    case "link":
      // The parser ends a bare URL only at white space, which Chinese does not use.
      if (/^(?:http|www\.)/u.test(token.raw) && !scope.isInLink) {
        return <PlainText text={token.raw} mentions={scope.mentions} />;
      }
      return renderLink(token, renderAll(token.tokens, { ...scope, isInLink: true }), scope);
    case "image":
      // Loading the picture would give the reader's address to its server, so it becomes a link.
      return renderLink(token, token.text || token.href, scope);
    case "html":
      // A table cell has no other way to break a line.
      return /^<br\s*\/?>$/iu.test(token.raw) ? <br /> : <span className="qr-source">{token.raw}</span>;
  }
}

function renderLink(token: Tokens.Link | Tokens.Image, content: ReactNode, { isInLink }: Scope): ReactNode {
  const href = decode(token.href);
  return SAFE_URL.test(href) && !isInLink ? (
    <ExternalLink href={href} title={href} text={textOf(token)}>
      {content}
    </ExternalLink>
  ) : (
    content
  );
}

/** Returns the text of an inline token without its markup. */
function textOf(token: Token, depth = 0): string {
  const { tokens, text = "" } = token as { tokens?: Token[]; text?: string };
  return tokens && depth < DEPTH_MAX ? tokens.map((one) => textOf(one, depth + 1)).join("") : decode(text);
}

function renderTable({ header, rows }: Tokens.Table, scope: Scope): ReactNode {
  const renderRow = (cells: readonly Tokens.TableCell[], Cell: "th" | "td") =>
    cells.map(({ tokens, align }, index) => (
      <Cell key={index} style={{ textAlign: align ?? undefined }}>
        {renderAll(tokens, scope)}
      </Cell>
    ));
  return (
    <div className="qr-table" tabIndex={0}>
      <table>
        <thead>
          <tr>{renderRow(header, "th")}</tr>
        </thead>
        <tbody>
          {rows.map((cells, index) => (
            <tr key={index}>{renderRow(cells, "td")}</tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
