// What the cluster's own backups can restore.

import { type BackupSchedule, type Backups, QuorateError } from "@quorate/client";
import type { ComponentChildren, VNode } from "preact";
import { useState } from "preact/hooks";
import { t } from "../admin/texts.js";
import { chat, errorText, ui } from "../chat.js";
import { language } from "../texts.js";
import { usePolling } from "./polling.js";

/** `quorate doctor` and the alert have the same limit. */
const RESTORABLE_AGE_MAX_MS = 300_000;
/** The node asks all voters, and waits for those that hang. */
const TIMEOUT_MS = 5000;
const COMMAND = "quorate backup schedule";

/** Polls by itself, so that a slow answer does not delay the rest of the view. */
export function BackupsView(): VNode | null {
  const [read, setRead] = useState<Backups | { error: unknown }>();
  usePolling(async (signal) => {
    try {
      setRead(await chat.quorate.admin.backups({ signal, deadlineMs: TIMEOUT_MS }));
    } catch (error) {
      // Older nodes lack the route. Any other failure replaces the last answer, whose age is no longer true.
      setRead(error instanceof QuorateError && error.status === 404 ? undefined : { error });
    }
  });
  if (!read) {
    return null;
  }
  const schedule = "error" in read ? undefined : read.schedule;
  const warning = "error" in read ? `${t.backupsUnknown} ${errorText(read.error)}` : warningOf(schedule);
  return (
    <section class={warning ? "backups is-warning" : "backups"} aria-labelledby="backups-title">
      <h2>
        <span id="backups-title">{t.backups}</span> {warning && <span class="mark is-alert">{t.warning}</span>}
      </h2>
      {/* The age stays outside, or a screen reader would announce it every second. */}
      <p role="status">{warning ?? t.backupsWork}</p>
      {schedule && <Details schedule={schedule} />}
    </section>
  );
}

function warningOf(schedule: BackupSchedule | undefined): ComponentChildren {
  if (!schedule || schedule.paused) {
    return (
      <>
        {schedule ? t.backupsPaused : t.noBackups} <code>{schedule ? commandOf(schedule) : `${COMMAND} PLACE`}</code>
      </>
    );
  }
  if (schedule.restorable_age_ms === undefined) {
    return t.nothingRestorable(exactTimeOf(schedule.since));
  }
  if (schedule.restorable_age_ms > RESTORABLE_AGE_MAX_MS) {
    return t.backupsLate(ui.durationOf(RESTORABLE_AGE_MAX_MS));
  }
  return schedule.problems.length > 0 ? t.backupsFail : undefined;
}

function Details({ schedule }: { schedule: BackupSchedule }): VNode {
  const { restorable_until: until, restorable_age_ms: ageMs, base_at, proven_at, problems } = schedule;
  const facts: [string, string | undefined][] = [
    [t.restorable, until && ageMs !== undefined ? t.ageAndTime(ago(ageMs), exactTimeOf(until)) : undefined],
    [t.backupPlace, schedule.place],
    [t.baseEvery, ui.durationOf(schedule.every_ms)],
    [t.backupsKept, ui.durationOf(schedule.keep_ms)],
    [t.newestBase, base_at && exactTimeOf(base_at)],
    [t.lastProof, proven_at && exactTimeOf(proven_at)],
  ];
  return (
    <>
      {problems.length > 0 && (
        <ul>
          {problems.map(({ node, step, detail }) => (
            <li key={`${node} ${step}`}>
              <strong>{t.backupProblem(node, t.backupSteps[step] ?? step)}</strong> <span lang="en">{detail}</span>
            </li>
          ))}
        </ul>
      )}
      <dl>
        {facts.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value ?? t.noneKnown}</dd>
          </div>
        ))}
      </dl>
    </>
  );
}

const UNITS = [
  ["day", "d", 86_400_000],
  ["hour", "h", 3_600_000],
  ["minute", "m", 60_000],
  ["second", "s", 1000],
] as const;

/** Returns the command that sets this schedule again. Without `--keep`, the default could remove older backups. */
function commandOf({ place, every_ms, keep_ms }: BackupSchedule): string {
  const time = (ms: number) => {
    const [, suffix, unitMs] = UNITS.find(([, , length]) => ms % length === 0) ?? ["", "ms", 1];
    return `${ms / unitMs}${suffix}`;
  };
  const quoted = /^[\w/:.-]+$/.test(place) ? place : `'${place.replaceAll("'", "'\\''")}'`;
  return `${COMMAND} ${quoted} --every ${time(every_ms)} --keep ${time(keep_ms)}`;
}

function ago(ms: number): string {
  const [unit, , unitMs] = UNITS.find(([, , length]) => ms >= 2 * length) ?? UNITS[3];
  return new Intl.RelativeTimeFormat(language.value).format(-Math.floor(ms / unitMs), unit);
}

function exactTimeOf(at: string): string {
  return `${ui.dayOf(at)} ${ui.timeWithSecondsOf(Date.parse(at))}`;
}
