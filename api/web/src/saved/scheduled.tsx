import { ScheduledList } from "@quorate/react";
import { Icon, Observable, useScheduled } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
import { chat, showNotice } from "../chat.js";
import { notifyOfFailedScheduled } from "../push/notify.js";
import { hrefOf } from "../routing/route.js";
import { t } from "../texts.js";

export function ScheduledView(): VNode {
  return (
    <main class="qr-pane" aria-label={t.scheduled}>
      <header class="qr-header">
        <a class="qr-plain back" href={hrefOf({ page: "home" })} aria-label={t.back}>
          <Icon name="back" />
        </a>
        <div class="qr-title">
          <h1>{t.scheduled}</h1>
        </div>
      </header>
      <ScheduledList />
    </main>
  );
}

/** The number of failures that the user was told of. It outlives the link, which the finder replaces. */
export const failedCount = new Observable(0);
/** The user whose scheduled messages were last counted. */
let countedFor: number | undefined;

/** Leads to the scheduled messages if there are any, and reports those that were not sent. */
export function ScheduledLink({ isOpen }: { isOpen: boolean }): VNode | false {
  const { value } = useScheduled();
  const all = value ?? [];
  const failures = all.filter(({ failure }) => failure !== undefined).length;
  const hasFailed = failures > 0;
  useEffect(() => {
    if (!value) {
      return;
    }
    const isFirst = countedFor !== chat.me?.id;
    if (failures > (isFirst ? 0 : failedCount.value)) {
      showNotice(t.scheduledFailed);
      // What failed before the page was opened has been pushed.
      if (!isFirst) {
        notifyOfFailedScheduled().catch(() => undefined);
      }
    }
    [countedFor, failedCount.value] = [chat.me?.id, failures];
  }, [value]);
  return (
    all.length > 0 && (
      <a
        class={hasFailed ? "view-link has-failed" : "view-link"}
        aria-current={isOpen && "page"}
        href={hrefOf({ page: "scheduled" })}
      >
        <Icon name="clock" />
        {hasFailed ? t.scheduledFailed : `${t.scheduled} (${all.length})`}
      </a>
    )
  );
}
