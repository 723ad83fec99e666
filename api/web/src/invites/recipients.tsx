// Shows what the node has understood of a list of people, and what became of each invitation.

import type { RecipientList } from "@quorate/client";
import type { VNode } from "preact";
import { inviteTexts } from "./texts.js";

/** For each address that was tried, why it got no invitation, or the empty string. */
export type Refusals = ReadonlyMap<string, string>;

/** Unlike `File.text()`, this also reads the UTF-16 that Excel saves. */
export function readFile(file: File): Promise<string> {
  return new Promise((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => {
      resolve(reader.result as string);
    };
    reader.onerror = reject;
    reader.readAsText(file);
  });
}

interface Properties {
  list: RecipientList;
  refusals: Refusals;
  onColumn: (column: string) => void;
}

export function Recipients({ list: { entries, columns }, refusals, onColumn }: Properties): VNode {
  const texts = inviteTexts();
  const rows = entries.map(({ line, name, text, email, problem = "" }) => ({
    who: name ? `${name} <${text}>` : text,
    problem: email === undefined ? texts.unread(line, problem) : refusals.get(email),
  }));
  const [failed, others] = [rows.filter(({ problem }) => problem), rows.filter(({ problem }) => !problem)];
  return (
    <>
      {columns.length > 0 && (
        <label>
          {texts.column}
          <select
            value={columns[0]}
            onChange={({ currentTarget }) => {
              onColumn(currentTarget.value);
            }}
          >
            {columns.map((column) => (
              <option key={column}>{column}</option>
            ))}
          </select>
        </label>
      )}
      <small role="status">{texts.understood(others.length, failed.length)}</small>
      <ul class="invite-recipients" tabIndex={0} aria-label={texts.recipients}>
        {[...failed, ...others].map(({ who, problem }, index) => (
          <li key={index} class={problem ? "qr-problem" : ""}>
            <bdi>{who}</bdi>
            {problem !== undefined && `: ${problem || texts.queued}`}
          </li>
        ))}
      </ul>
    </>
  );
}
