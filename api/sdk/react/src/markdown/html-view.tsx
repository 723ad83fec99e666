// Shows the HTML of Matrix clients. Only the elements that are named here are made, and no attribute is copied.

import { Fragment, type ReactNode, createElement, memo, useState } from "react";
import { useUi } from "../context/ui.js";
import { ExternalLink, PlainText, type TextProperties } from "../messages/plain-text.js";
import { Mention } from "../people/mention.js";
import { useStore } from "../ui/observable.js";
import { CodeBlock } from "./code-block.js";
import { type HtmlElement, type HtmlNode, SPOILER, parseHtml, textOfHtml } from "./html.js";
import { SAFE_URL } from "./markdown.js";

const KEPT =
  /^(?:[bisup]|strong|em|del|strike|su[bp]|div|blockquote|ul|li|t[rhd]|thead|tbody|caption|details|summary)$/u;
/** These may have no text as a child. */
const WITHOUT_TEXT = /^(?:table|thead|tbody|tr)$/u;

interface Scope {
  readonly mentions?: TextProperties["mentions"];
  /** In code and in links, a text has no links or mentions. */
  readonly isLiteral?: boolean;
}

interface Properties extends TextProperties {
  html: string;
  max: number;
}

/** Shows `text` if the HTML has none. */
export const Html = memo(function Html({ html, max, text, mentions }: Properties): ReactNode {
  const nodes = parseHtml(html, max);
  return textOfHtml(nodes).trim() ? (
    <div className="qr-markdown">{renderAll(nodes, { mentions })}</div>
  ) : (
    <PlainText text={text} mentions={mentions} />
  );
});

function renderAll(nodes: readonly HtmlNode[], scope: Scope): ReactNode {
  const renderText = (text: string) => (scope.isLiteral ? text : <PlainText text={text} mentions={scope.mentions} />);
  return nodes.map((node, index) => (
    <Fragment key={index}>{typeof node === "string" ? renderText(node) : render(node, scope)}</Fragment>
  ));
}

function render({ name, attributes, children }: HtmlElement, scope: Scope): ReactNode {
  const content = renderAll(
    WITHOUT_TEXT.test(name) ? children.filter((child) => typeof child !== "string") : children,
    name === "a" || name === "code" ? { isLiteral: true } : scope,
  );
  const [reason, href = ""] = [attributes.get(SPOILER), attributes.get("href")];
  if (reason !== undefined) {
    return <Spoiler reason={reason.slice(0, 100)}>{content}</Spoiler>;
  }
  switch (name) {
    case "br":
    case "hr":
      return createElement(name, null);
    case "code":
      return <code>{content}</code>;
    case "pre": {
      const classes = children.find((child) => typeof child !== "string")?.attributes.get("class") ?? "";
      return (
        <CodeBlock code={textOfHtml(children).trimEnd()} language={/language-([\w+#-]{1,30})/u.exec(classes)?.[1]} />
      );
    }
    case "ol":
      return <ol start={Number(attributes.get("start") ?? 1) | 0}>{content}</ol>;
    case "table":
      return (
        <div className="qr-table" tabIndex={0}>
          <table>{content}</table>
        </div>
      );
    case "a":
      if (href.startsWith("https://matrix.to/#/@")) {
        return typeof scope.mentions === "object" ? (
          <MatrixMention label={textOfHtml(children)} users={scope.mentions}>
            {content}
          </MatrixMention>
        ) : (
          <mark dir="auto">{content}</mark>
        );
      }
      return SAFE_URL.test(href) && !scope.isLiteral ? (
        <ExternalLink href={href} title={href} text={textOfHtml(children)}>
          {content}
        </ExternalLink>
      ) : (
        content
      );
    default:
      if (/^h\d$/u.test(name)) {
        return <p className="qr-heading">{content}</p>;
      }
      return KEPT.test(name) ? createElement(name, null, content) : content;
  }
}

/** Nodes remove the id from a link to a user. So the link means the one mentioned user who has its label as a name. */
function MatrixMention(properties: { label: string; users: readonly string[]; children: ReactNode }): ReactNode {
  const { label, users, children } = properties;
  const { chat, shownNames, personOf } = useUi();
  useStore(shownNames ? chat : undefined);
  const isLabel = (name?: string) => name?.toLowerCase() === label.trim().replace(/^@/u, "").toLowerCase();
  const [user, other] = users.filter((one) => shownNames && [one, personOf(one)?.display_name].some(isLabel));
  return user && !other ? <Mention user={user}>{children}</Mention> : <mark dir="auto">{children}</mark>;
}

function Spoiler({ reason, children }: { reason: string; children: ReactNode }): ReactNode {
  const [isShown, setShown] = useState(false);
  const { t } = useUi();
  return (
    <span className="qr-spoiler">
      <button
        className="qr-link"
        type="button"
        aria-expanded={isShown}
        onClick={(event) => {
          // The spoiler may be inside a link.
          event.preventDefault();
          setShown(!isShown);
        }}
      >
        {t.spoiler}
        {reason && ` (${reason})`}
      </button>
      {isShown && <> {children}</>}
    </span>
  );
}
