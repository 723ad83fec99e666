// The deleted rooms and accounts that can still come back.

import { type Deletion, QuorateError, type Undo } from "@quorate/client";
import { LoadStatus, fieldValue } from "@quorate/react/internal";
import type { VNode } from "preact";
import { chat, fullTimeOf, open, runAction, showNotice, ui } from "../chat.js";
import { useShown } from "../rooms/shown.js";
import { ActionDialog, DURATIONS_MS } from "./action-dialog.js";
import { PAGE, useList } from "./load.js";
import { t } from "./texts.js";

/** Nodes list the oldest first, so all pages are read. The time for undoing limits their number. */
async function load(): Promise<{ deletions: Deletion[]; undo: Undo }> {
  const deletions = [];
  for await (const deletion of chat.quorate.admin.deletions()) {
    deletions.push(deletion);
  }
  return { deletions: deletions.reverse(), undo: await chat.quorate.admin.undo() };
}

export function Deleted(): VNode {
  const loaded = useList(load);
  const { deletions = [], undo } = loaded.value ?? {};
  const [shown, more] = useShown(deletions, PAGE);
  return (
    <div class="admin-column">
      {undo && (
        <div class="with-button">
          <p>
            {undo.within_ms === 0 ? t.undoIsOff : t.undoWithin(ui.durationOf(undo.within_ms))}
            <small>{t.undoExplained}</small>
          </p>
          <button
            type="button"
            onClick={() => {
              open(<ChangeTime undo={undo} onChange={loaded.reload} />);
            }}
          >
            {t.changeUndo}
          </button>
        </div>
      )}
      <LoadStatus of={loaded}>{deletions.length === 0 && t.nothingDeleted}</LoadStatus>
      <ul class="cards">
        {shown.map((one) => (
          <Entry key={one.deletion} of={one} onChange={loaded.reload} />
        ))}
      </ul>
      {more}
    </div>
  );
}

const POLL_INTERVAL_MS = 500;
/** Other deletions can keep the cluster busy, so the wait has a limit. */
const MEMBERSHIPS_WAIT_MS = 10_000;

/** Returns whether the memberships came back in time. */
async function waitForMemberships(): Promise<boolean> {
  const deadline = performance.now() + MEMBERSHIPS_WAIT_MS;
  while ((await chat.quorate.admin.undo()).running) {
    if (performance.now() >= deadline) return false;
    await new Promise((done) => setTimeout(done, POLL_INTERVAL_MS));
  }
  return true;
}

function Entry({ of, onChange }: { of: Deletion; onChange: () => void }): VNode {
  const { deletion, kind, name, title, by, deleted_at, until } = of;
  const undelete = async (newName?: string) => {
    await chat.quorate.admin.undelete(deletion, { name: newName });
    // The undelete is committed, so a failed wait is no error.
    const isComplete = await waitForMemberships().catch(() => false);
    return isComplete ? t.isBack(newName ?? name) : t.isComingBack(newName ?? name);
  };
  const askForName = (error: unknown) => {
    if (!(error instanceof QuorateError && error.code === "already_exists")) {
      throw error;
    }
    const action = (form: HTMLFormElement) => undelete(fieldValue(form, "name").trim());
    open(
      <ActionDialog title={t.takenSince(name)} label={t.bringBack} action={action} onChange={onChange}>
        <label>
          {t.otherName}
          <input name="name" required data-autofocus autocomplete="off" autocapitalize="none" spellcheck={false} />
        </label>
      </ActionDialog>,
    );
  };
  const bringBack = () => runAction(() => undelete().then(showNotice, askForName).finally(onChange));
  return (
    <li class="with-button">
      <p>
        <span class="mark">{t.deletedKinds[kind]}</span>{" "}
        <strong>
          <bdi>{name}</bdi>
        </strong>{" "}
        {title !== name && <bdi>{title}</bdi>}
        <small>{t.deletedOn(fullTimeOf(deleted_at), by)}</small>
        <small>{t.backUntil(fullTimeOf(until))}</small>
      </p>
      <button type="button" aria-label={`${t.bringBack} ${name}`} onClick={() => void bringBack()}>
        {t.bringBack}
      </button>
    </li>
  );
}

function ChangeTime({ undo: { within_ms, within_ms_max }, onChange }: { undo: Undo; onChange: () => void }): VNode {
  const choices = [...new Set([0, ...DURATIONS_MS.filter((ms) => ms < within_ms_max), within_ms, within_ms_max])];
  const action = async (form: HTMLFormElement) => {
    await chat.quorate.admin.setUndo({ within_ms: Number(fieldValue(form, "ms")) });
    return t.changesSaved;
  };
  return (
    <ActionDialog title={t.changeUndo} label={t.save} action={action} onChange={onChange}>
      <label>
        {t.undoTime}
        <select name="ms" data-autofocus>
          {choices
            .toSorted((a, b) => a - b)
            .map((ms) => (
              <option key={ms} value={ms} selected={ms === within_ms}>
                {ms === 0 ? t.noUndo : ui.durationOf(ms)}
              </option>
            ))}
        </select>
      </label>
      <p>{t.shorterUndo}</p>
    </ActionDialog>
  );
}
