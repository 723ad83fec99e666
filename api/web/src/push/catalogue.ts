// The words of notifications. Nodes read the same file, for phones and mails.

import { notifications } from "../../../service/src/show/catalogue.json";

/** Like the nodes, this looks only at the first part of a language tag, and falls back to English. */
export function wordsFor(name: keyof typeof notifications, tag: string): string {
  const entry: Partial<Record<string, string>> = notifications[name];
  return entry[tag.replace(/-.*/u, "").toLowerCase()] ?? notifications[name].en;
}
