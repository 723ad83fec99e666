import { language, t } from "../texts.js";

const DAY_MS = 86_400_000;
const UNITS = [
  ["day", DAY_MS],
  ["hour", 3_600_000],
  ["minute", 60_000],
] as const;

const formats = new Map<string, Intl.DateTimeFormat>();

/**
 * Formats a date for the page's language and the user's region. Formatters are cached, because creating one is slow.
 */
function format(date: Date, options: Intl.DateTimeFormatOptions): string {
  const key = language.value + JSON.stringify(options);
  let found = formats.get(key);
  if (!found) {
    const region = navigator.languages.find((name) => name.startsWith(language.value));
    found = new Intl.DateTimeFormat(region ?? language.value, options);
    formats.set(key, found);
  }
  return found.format(date);
}

export function timeOf(at: string): string {
  return format(new Date(at), { hour: "2-digit", minute: "2-digit" });
}

export function timeWithSecondsOf(at: number): string {
  return format(new Date(at), { hour: "2-digit", minute: "2-digit", second: "2-digit" });
}

export function fullTimeOf(at: string): string {
  return format(new Date(at), { dateStyle: "full", timeStyle: "short" });
}

/** Returns a text such as "in 5 minutes". It rounds up, so that the wait is over by then. */
export function inTime(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, length]) => ms >= 2 * length) ?? ["second", 1000];
  return new Intl.RelativeTimeFormat(language.value).format(Math.ceil(ms / unitMs), unit);
}

/** Returns the number of calendar days between `date` and `now`. */
function daysAgo(date: Date, now: Date): number {
  const midnight = (day: Date) => new Date(day.getFullYear(), day.getMonth(), day.getDate()).getTime();
  return Math.round((midnight(now) - midnight(date)) / DAY_MS);
}

export function dayOf(at: string, now = new Date()): string {
  const date = new Date(at);
  const days = daysAgo(date, now);
  if (days === 0 || days === 1) {
    return days === 0 ? t.today : t.yesterday;
  }
  const year = date.getFullYear() === now.getFullYear() ? {} : { year: "numeric" as const };
  return format(date, { weekday: "long", month: "long", day: "numeric", ...year });
}

/** Returns the time for today's messages, and the day for older ones. */
export function shortTimeOf(at: string, now = new Date()): string {
  const date = new Date(at);
  const days = daysAgo(date, now);
  if (days <= 0) {
    return timeOf(at);
  }
  return days < 7 ? format(date, { weekday: "short" }) : format(date, { month: "short", day: "numeric" });
}
