// Nodes send no push notifications while the web page is open. So the page decides itself which messages cause a
// notification, by the same rules as the nodes.

import type { NotificationRules, PushMessage } from "@quorate/client";

export function permits({ level, quiet_hours }: NotificationRules, reason: PushMessage["reason"], now: Date): boolean {
  if (level === "nothing" || (level === "mentions" && reason === "message")) {
    return false;
  }
  if (!quiet_hours) {
    return true;
  }
  const { from, to, time_zone: timeZone } = quiet_hours;
  const time = now.toLocaleTimeString("en-GB", { timeZone, hour: "2-digit", minute: "2-digit", hourCycle: "h23" });
  return from <= to ? time < from || time >= to : time < from && time >= to;
}
