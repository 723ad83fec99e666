import type { Press } from "../types.js";
import type { Change } from "./changes.js";
import type { Webhook } from "./webhook.js";

/**
 * Returns the press that a change, a delivery or a hook's payload reports. Returns undefined for any other event, and for
 * a press that is gone. `Change` does not list this event, because programs may rely on its set of events.
 */
export function pressOf(change: Change | Webhook): Press | undefined {
  const event: string = "event" in change ? change.event : change.type;
  return event === "press" && !change.gone ? (change.data as Press) : undefined;
}
