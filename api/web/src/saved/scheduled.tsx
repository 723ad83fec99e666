import { ScheduledList } from "@quorate/react";
import { Icon, useScheduled } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { showNotice } from "../chat.js";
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

/** Leads to the scheduled messages if there are any, and reports those that were not sent. */
export function ScheduledLink(): VNode | false {
  const { value: all = [] } = useScheduled();
  const failures = all.filter(({ failure }) => failure !== undefined).length;
  const hasFailed = failures > 0;
  const reported = useRef(0);
  useEffect(() => {
    if (failures > reported.current) {
      showNotice(t.scheduledFailed);
    }
    reported.current = failures;
  }, [failures]);
  return (
    all.length > 0 && (
      <a class={hasFailed ? "scheduled has-failed" : "scheduled"} href={hrefOf({ page: "scheduled" })}>
        <Icon name="clock" />
        {hasFailed ? t.scheduledFailed : `${t.scheduled} (${all.length})`}
      </a>
    )
  );
}
