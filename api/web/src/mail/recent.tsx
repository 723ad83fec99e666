// The list of recent mails in the administration.

import { LoadStatus, useLoaded } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { chat, fullTimeOf } from "../chat.js";
import { outcomeText } from "./outcome.js";
import { mailTexts } from "./texts.js";

const PAGE = 20;
const STATES = ["waiting", "refused", "expired"] as const;

export function RecentMails({ onRefresh }: { onRefresh: () => void }): VNode {
  const texts = mailTexts();
  const [{ state, cursor }, show] = useState<{ state?: (typeof STATES)[number] | undefined; cursor?: string }>({});
  const loaded = useLoaded(
    () => chat.quorate.get("/v1/mail/recent", { query: { outcome: state, cursor, limit: PAGE } }),
    [state, cursor],
  );
  const { mails, next_cursor: next } = loaded.value ?? {};
  const refresh = () => {
    show({ state });
    loaded.reload();
    onRefresh();
  };
  return (
    <>
      <div class="beside">
        <label>
          {texts.recent}
          <select
            value={state ?? ""}
            onChange={({ currentTarget }) => {
              show({ state: STATES.find((it) => it === currentTarget.value) });
            }}
          >
            <option value="">{texts.states.all}</option>
            {STATES.map((it) => (
              <option key={it} value={it}>
                {texts.states[it]}
              </option>
            ))}
          </select>
        </label>
        <button type="button" onClick={refresh}>
          {texts.refresh}
        </button>
      </div>
      <LoadStatus of={loaded}>{mails?.length === 0 && !next && texts.noMails}</LoadStatus>
      <ul class="mail-list">
        {mails?.map(({ id, purpose, user, email, queued_at, outcome }) => (
          <li key={id}>
            {[texts.purposes[purpose] ?? purpose, email].filter(Boolean).join(" · ")}
            <small>{`${user} · ${fullTimeOf(queued_at)}`}</small>
            <small>{outcomeText(outcome)}</small>
          </li>
        ))}
      </ul>
      {next && (
        <button
          type="button"
          onClick={() => {
            show({ state, cursor: next });
          }}
        >
          {texts.older}
        </button>
      )}
    </>
  );
}
