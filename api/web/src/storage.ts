/** Returns the storage, or `undefined` if the browser blocks access to it. In that case nothing survives a reload. */
function storage(kind: "localStorage" | "sessionStorage"): Storage | undefined {
  try {
    return window[kind];
  } catch {
    return undefined;
  }
}

/** Storage that survives closing the browser, for the session and the language. */
export const localStore = storage("localStorage");
/** Storage that survives a reload of this tab, for drafts. */
export const tabStore = storage("sessionStorage");
