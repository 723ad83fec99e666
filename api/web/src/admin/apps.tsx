// The Matrix apps and assistants that people have signed in to, and the blocked ones.

import type { AppList } from "@quorate/client";
import { LoadStatus, fieldValue } from "@quorate/react/internal";
import type { VNode } from "preact";
import { AssistantSwitch } from "../assistants/switch.js";
import { chat, fullTimeOf, open, runAction, showNotice } from "../chat.js";
import { useShown } from "../rooms/shown.js";
import { ActionDialog } from "./action-dialog.js";
import { PAGE, useList } from "./load.js";
import { t } from "./texts.js";

/** Only this many sessions are read. The command line lists all. */
const SESSIONS_MAX = 10_000;
/** Only this many people are named for each app. */
const NAMED_MAX = 20;

type Session = AppList["sessions"][number];

async function load() {
  const apps = new Map<string, Session[]>();
  let [count, page] = [0, await chat.quorate.admin.apps()];
  for (;;) {
    for (const session of page.sessions) {
      apps
        .set(session.app, apps.get(session.app) ?? [])
        .get(session.app)
        ?.push(session);
    }
    count += page.sessions.length;
    if (page.next_cursor === undefined || count >= SESSIONS_MAX) {
      return {
        apps: [...apps].sort(([a], [b]) => a.localeCompare(b)),
        blocked: page.blocked,
        isComplete: page.next_cursor === undefined,
      };
    }
    page = await chat.quorate.admin.apps({ cursor: page.next_cursor });
  }
}

export function Apps(): VNode {
  const loaded = useList(load);
  const { apps = [], blocked = [], isComplete } = loaded.value ?? {};
  const [shown, more] = useShown(apps, PAGE);
  const block = (app?: string) => () => {
    open(<Block app={app} onChange={loaded.reload} />);
  };
  const unblock = async (app: string) => {
    if (await runAction(() => chat.quorate.admin.unblockApp(app))) {
      showNotice(t.appUnblocked(app));
    }
    loaded.reload();
  };
  return (
    <div class="admin-column">
      <AssistantSwitch />
      <div class="with-button wraps">
        <p>{t.appsExplained}</p>
        <button type="button" onClick={block()}>
          {t.blockAddress}
        </button>
      </div>
      <LoadStatus of={loaded}>{apps.length === 0 ? t.noApps : !isComplete && t.someApps(SESSIONS_MAX)}</LoadStatus>
      <ul class="cards">
        {shown.map(([app, sessions]) => (
          <li key={app} class="with-button">
            <Description app={app} sessions={sessions} />
            <button class="qr-danger" type="button" aria-label={`${t.blockApp}: ${app}`} onClick={block(app)}>
              {t.blockApp}
            </button>
          </li>
        ))}
      </ul>
      {more}
      {blocked.length > 0 && (
        <section>
          <h2>{t.blockedApps}</h2>
          <ul class="cards">
            {blocked.map(({ app, blocked_at }) => (
              <li key={app} class="with-button">
                <p>
                  <strong>{app}</strong>
                  <small>{t.since(fullTimeOf(blocked_at))}</small>
                </p>
                <button type="button" aria-label={`${t.unblockApp}: ${app}`} onClick={() => void unblock(app)}>
                  {t.unblockApp}
                </button>
              </li>
            ))}
          </ul>
        </section>
      )}
    </div>
  );
}

/** The address comes first, because an app can give itself any name. */
function Description({ app, sessions }: { app: string; sessions: readonly Session[] }): VNode {
  const users = [...new Set(sessions.map(({ user }) => `@${user}`))];
  // The sessions are sorted by age, oldest first.
  const name = sessions.flatMap((session) => session.name ?? []).at(-1);
  const lastUse = sessions
    .map(({ last_used_at }) => last_used_at)
    .sort()
    .at(-1);
  return (
    <p>
      <strong>{app}</strong>
      {name !== undefined && (
        <small>
          {t.latestName} <bdi>{name}</bdi>
        </small>
      )}
      <small>
        {t.usedBy(users.length)} <bdi>{users.slice(0, NAMED_MAX).join(", ")}</bdi>
        {users.length > NAMED_MAX && " …"}
      </small>
      {lastUse !== undefined && <small>{t.lastUsed(fullTimeOf(lastUse))}</small>}
    </p>
  );
}

function Block({ app, onChange }: { app: string | undefined; onChange: () => void }): VNode {
  const action = async (form: HTMLFormElement) => {
    const address = app ?? fieldValue(form, "app").trim().toLowerCase();
    await chat.quorate.admin.blockApp(address);
    return t.appBlocked(address);
  };
  const title = app === undefined ? t.blockAddress : t.blockAppQuestion(app);
  return (
    <ActionDialog title={title} label={t.blockApp} isDanger action={action} onChange={onChange}>
      {app === undefined && (
        <label>
          {t.appAddress}
          <input name="app" required data-autofocus autocomplete="off" autocapitalize="none" spellcheck={false} />
        </label>
      )}
      <p>{t.blockAppExplained}</p>
    </ActionDialog>
  );
}
