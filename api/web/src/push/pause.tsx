import { Icon, useStore } from "@quorate/react/internal";
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { close, dayOf, runAction, timeOf } from "../chat.js";
import { t } from "../texts.js";
import { changePreferences, preferences } from "./preferences.js";
import { isPaused } from "./rules.js";

const MINUTE_MS = 60_000;
/** Browsers run a timer at once if its delay is over 24 days. */
const TIMER_MS_MAX = 24 * 60 * MINUTE_MS;
/** The hour at which a pause until tomorrow ends. */
const MORNING = 8;
/** Somebody who is awake before this hour means the coming morning by "tomorrow". */
const NIGHT_END = 4;

function nextMorning(): Date {
  const date = new Date();
  date.setHours(date.getHours() < NIGHT_END ? MORNING : 24 + MORNING, 0, 0, 0);
  return date;
}

export function PauseChoices(): VNode | false {
  useStore(preferences);
  const after = (minutes: number) => () => new Date(Date.now() + minutes * MINUTE_MS);
  const pause = async (until: Date) => {
    await changePreferences({ paused_until: until.toISOString() });
    close();
  };
  return (
    preferences.value !== undefined && (
      <fieldset class="options pause">
        <legend>{t.pause}</legend>
        {[after(30), after(60), nextMorning].map((end, index) => (
          <button key={index} type="button" onClick={() => void runAction(() => pause(end()))}>
            {t.pauses[index]}
          </button>
        ))}
      </fieldset>
    )
  );
}

/** Says until when notifications are paused, and offers to end the pause. */
export function PauseSign(): VNode | false {
  useStore(preferences);
  const [ticks, setTicks] = useState(0);
  const until = isPaused(preferences.value ?? {}, new Date()) ? preferences.value?.paused_until : undefined;
  useEffect(() => {
    if (!until) {
      return;
    }
    const timer = setTimeout(setTicks, Math.min(Date.parse(until) - Date.now(), TIMER_MS_MAX), ticks + 1);
    return () => {
      clearTimeout(timer);
    };
  }, [until, ticks]);
  if (!until) {
    return false;
  }
  const isToday = new Date(until).toDateString() === new Date().toDateString();
  return (
    <div class="paused">
      <Icon name="muted" />
      <span role="status">{t.pausedUntil(isToday ? timeOf(until) : `${dayOf(until)} ${timeOf(until)}`)}</span>
      <button type="button" onClick={() => void runAction(() => changePreferences({ paused_until: null }))}>
        {t.resume}
      </button>
    </div>
  );
}
