// The checks and bridges in a user's list. They belong to the cluster, and outlive their maker.

import type { AccessEntry } from "@quorate/client";
import type { VNode } from "preact";
import { AccessList } from "./list.js";
import { accessTexts } from "./texts.js";

const COMMANDS = [
  { kind: "check", replace: "quorate check put", remove: "quorate check delete" },
  { kind: "bridge", replace: "quorate matrix service add", remove: "quorate matrix service remove" },
];

export const stays = (entry: AccessEntry): boolean => COMMANDS.some(({ kind }) => kind === entry.kind);

/** Shows those of the entries that stay, with the commands that replace or delete them. */
export function Staying({ among }: { among: readonly AccessEntry[] }): VNode | null {
  const texts = accessTexts();
  const entries = among.filter(stays);
  if (entries.length === 0) {
    return null;
  }
  return (
    <section class="staying" aria-label={texts.stayingTitle}>
      <strong>{texts.withCount(texts.stayingTitle, entries.length)}</strong>
      <p>{texts.stayingExplained}</p>
      <AccessList
        entries={entries}
        otherwise={(entry) =>
          COMMANDS.filter(({ kind }) => kind === entry.kind).map(({ kind, replace, remove }) => (
            <small key={kind}>
              {texts.replaceWith} <code>{replace}</code>
              <br />
              {texts.deleteWith} <code>{remove}</code>
            </small>
          ))
        }
      />
    </section>
  );
}
