// Signs in through a company's login. Only a sign-in that is made for a Matrix app lets the nodes keep that app signed in.

import { type SignInIssuer, leaveForIssuer } from "@quorate/client";
import { storage } from "@quorate/react/internal";
import { chat } from "../chat.js";
import { localStore } from "../storage.js";

/** The issuer that this tab has left for, unless it did so for an app. */
const LEFT_KEY = "quorate.left-for";
/** The end of the session's token and its issuer, if that sign-in was not for an app. */
const PLAIN_KEY = "quorate.plain-sign-in";

/** Whether the open view lets the user approve a Matrix app. */
export const purpose = { isForApp: false };

const sessionMark = () => `${chat.quorate.session?.token.slice(-6) ?? ""} `;

export function goToIssuer(issuer: SignInIssuer): Promise<void> {
  storage("sessionStorage")?.setItem(LEFT_KEY, purpose.isForApp ? "" : issuer.name);
  return leaveForIssuer(issuer, undefined, { forMatrixApp: purpose.isForApp });
}

/** Call it after a ticket has begun a session. */
export function noteReturn(): void {
  localStore?.setItem(PLAIN_KEY, sessionMark() + (storage("sessionStorage")?.getItem(LEFT_KEY) ?? ""));
}

/** Returns, once, the name of the issuer at which the user must sign in again before they approve an app. */
export function takePlainIssuer(): string {
  const stored = localStore?.getItem(PLAIN_KEY) ?? "";
  localStore?.removeItem(PLAIN_KEY);
  return stored.startsWith(sessionMark()) ? stored.slice(sessionMark().length) : "";
}
