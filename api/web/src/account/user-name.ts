import { t } from "../texts.js";

/** Names have no blanks, but phone keyboards add one after a word. */
export function userNameOf(typed: string): string {
  return typed.trim().normalize();
}

/** Returns why nodes would refuse this name for a new user, or "". */
export function mistakeInName(name: string): string {
  if (!/^[^\s/\p{Cc}]+$/u.test(name)) {
    return t.badName;
  }
  return ["root", ".", ".."].includes(name) ? t.reservedName : "";
}
