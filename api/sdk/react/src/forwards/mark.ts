/** The nodes end a forward's text with this line, for clients that do not know forwards. */
const LAST_LINE = /(?:\n\n)?\[Forwarded message\]$/u;
const LAST_PARAGRAPH = /<p>\[Forwarded message\]<\/p>$/u;

/** Returns what the writer of a forward has said. */
export const commentOf = (text = ""): string => text.replace(LAST_LINE, "");

/** Returns a forward without its last line, in the text and in the HTML that an edit in a Matrix client gives it. */
export function withoutLastLine<T extends { text?: string; html?: string }>(message: T): T {
  return { ...message, text: commentOf(message.text), html: message.html?.replace(LAST_PARAGRAPH, "") };
}
