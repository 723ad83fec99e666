// Renders Markdown. The library only parses it, and each token becomes an element here. No HTML string is ever made.

import { Lexer, type MarkedToken, type Token, type Tokens } from "marked";
import { Fragment, type ReactNode, memo } from "react";
import { CodeBlock } from "./code-block.js";
import { PlainText, type TextProperties } from "./plain-text.js";

/** Tokens that are nested deeper than this are shown as their source, so that a text cannot overflow the stack. */
const DEPTH_MAX = 16;
/** Matches a line that opens many nested lists or quotes, which are slow to parse. */
const TOO_DEEP = /^(?:[ \t]*(?:>|(?:[*+-]|\d+[.)])[ \t])){32}/mu;
/** The parser pads short rows of a table, so a small text could make millions of cells. */
const CELLS_MAX = 10_000;
/** Other URLs, such as `javascript:` and relative ones, do not become links. */
const SAFE_URL = /^(?:https?:\/\/|mailto:)/iu;
/** The parser decodes only numeric entities. These are the common named ones. */
const ENTITIES: Partial<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'", nbsp: "\u00a0" };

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
  if (cells > CELLS_MAX || TOO_DEEP.test(text)) {
    return undefined;
  }
  try {
    return Lexer.lex(text, { gfm: true, breaks: true });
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
  return text.replace(/&(amp|lt|gt|quot|apos|nbsp);/gu, (entity, name: string) => ENTITIES[name] ?? entity);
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
    case "del":
      return <token.type>{renderAll(token.tokens, scope)}</token.type>;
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
      return renderLink(token.href, renderAll(token.tokens, { ...scope, isInLink: true }), scope);
    case "image":
      // Loading the picture would give the reader's address to its server, so it becomes a link.
      return renderLink(token.href, token.text || token.href, scope);
    case "html":
      return <span className="qr-source">{token.raw}</span>;
  }
}

function renderLink(url: string, content: ReactNode, { isInLink }: Scope): ReactNode {
  const href = decode(url);
  return SAFE_URL.test(href) && !isInLink ? (
    <a href={href} title={href} target="_blank" rel="noopener noreferrer">
      {content}
    </a>
  ) : (
    content
  );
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
