import { ScheduledList } from "@quorate/react";
import { Icon, useScheduled } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect } from "preact/hooks";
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

/** The number of failures that the user was told of. It outlives the link, which the finder replaces. */
let reported = 0;

/** Leads to the scheduled messages if there are any, and reports those that were not sent. */
export function ScheduledLink({ isOpen }: { isOpen: boolean }): VNode | false {
  const { value } = useScheduled();
  const all = value ?? [];
  const failures = all.filter(({ failure }) => failure !== undefined).length;
  const hasFailed = failures > 0;
  useEffect(() => {
    if (failures > reported) {
      showNotice(t.scheduledFailed);
    }
    reported = value ? failures : reported;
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
