import { clearDrafts } from "@quorate/react";
import { storage } from "@quorate/react/internal";

/** Storage that survives closing the browser, for the session, drafts, unsent messages and the language. */
export const localStore = storage("localStorage");

/** Removes what the user has typed and not sent. The client removes its own data when it signs out. */
export function clearTyped(): void {
  storage("sessionStorage")?.clear();
  clearDrafts(localStore);
}
