/** Returns the storage, or `undefined` on a server and if the browser blocks access to it. */
export function storage(kind: "localStorage" | "sessionStorage"): Storage | undefined {
  try {
    return window[kind];
  } catch {
    return undefined;
  }
}
