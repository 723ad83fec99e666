import type { ReactNode } from "react";
import { withoutOverrides } from "../ui/bidi.js";
import { hiddenHostOf, segmentsOf } from "./parse-text.js";

export interface TextProperties {
  text: string;
  mentions?: readonly string[] | "room" | undefined;
}

/** Shows a text as it was typed, with its URLs as links and its mentions marked. */
export function PlainText({ text, mentions }: TextProperties): ReactNode {
  return segmentsOf(text, mentions).map((segment, index) =>
    segment.href !== undefined ? (
      <ExternalLink key={index} href={segment.href} text={segment.text} dir="ltr">
        {withoutOverrides(segment.text)}
      </ExternalLink>
    ) : segment.isMention ? (
      // With a direction of its own, a name does not decide that of the sentence.
      <mark key={index} dir="auto">
        {segment.text}
      </mark>
    ) : (
      segment.text
    ),
  );
}

interface LinkProperties {
  href: string;
  /** The link's content as plain text. */
  text: string;
  title?: string;
  dir?: "ltr";
  children: ReactNode;
}

/** A link that a user has written. The real host follows it if its text seems to name another. */
export function ExternalLink({ text, ...attributes }: LinkProperties): ReactNode {
  const host = hiddenHostOf(text, attributes.href);
  return (
    <>
      <a {...attributes} target="_blank" rel="noopener noreferrer" />
      {host !== undefined && (
        <>
          {" "}
          <bdi>({host})</bdi>
        </>
      )}
    </>
  );
}
