// Keeps the texts that the user has not sent yet, so that they survive a reload of the tab.

import { storage } from "../ui/storage.js";

const PREFIX = "quorate.draft.";

export function loadDraft(user: number | undefined, draftId: string): string {
  return storage("sessionStorage")?.getItem(`${PREFIX}${user}/${draftId}`) ?? "";
}

export function saveDraft(user: number | undefined, draftId: string, text: string): void {
  try {
    storage("sessionStorage")?.setItem(`${PREFIX}${user}/${draftId}`, text);
  } catch {
    // The storage is full. The text stays in the field, but does not survive a reload.
  }
}

export function dropDraftsOfOthers(user: number): void {
  const store = storage("sessionStorage");
  for (const key of Object.keys(store ?? {})) {
    if (key.startsWith(PREFIX) && !key.startsWith(`${PREFIX}${user}/`)) {
      store?.removeItem(key);
    }
  }
}
