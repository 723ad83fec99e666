import { type UserStatus, userStatusOf } from "@quorate/client";
import { useEffect, useState } from "react";
import { useUi } from "../context/ui.js";
import { excerptOf } from "../messages/excerpt.js";
import { withoutOverrides } from "../ui/bidi.js";

/** Another client can store a longer text, which is then cut. */
export const STATUS_LENGTH_MAX = 100;
/** Timers overflow after 24 days, so a later end is awaited in steps. */
const WAIT_MS_MAX = 3_600_000;

/** Returns a person's status, and renders again when it ends. */
export function useUserStatus(user: number | string | undefined): UserStatus | undefined {
  const { chat } = useUi();
  const [waits, setWaits] = useState(0);
  const person = user === undefined ? undefined : chat.person(user);
  const status = person && userStatusOf(person);
  const end = status?.until?.getTime();
  useEffect(() => {
    const timer =
      end === undefined ? undefined : setTimeout(setWaits, Math.min(end - Date.now(), WAIT_MS_MAX), waits + 1);
    return () => {
      clearTimeout(timer);
    };
  }, [end, waits]);
  return status && { ...status, text: withoutOverrides(excerptOf(status.text, STATUS_LENGTH_MAX)) };
}
