/** Waits for `ms` milliseconds. Throws the signal's reason as soon as the signal aborts. */
export async function sleep(ms: number, signal?: AbortSignal): Promise<void> {
  signal?.throwIfAborted();
  await new Promise<void>((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", done);
      resolve();
    };
    const timer = setTimeout(done, ms);
    signal?.addEventListener("abort", done, { once: true });
  });
  signal?.throwIfAborted();
}

/** Calls the listener when the browser comes back online, until the returned function is called. */
export function onOnline(listener: () => void): () => void {
  const page: Partial<Pick<Window, "addEventListener" | "removeEventListener">> = globalThis;
  page.addEventListener?.("online", listener);
  return () => page.removeEventListener?.("online", listener);
}

/** Calls the listener when the browser freezes or resumes the page, until the returned function is called. */
export function onFreezeChange(listener: (isFrozen: boolean) => void): () => void {
  const page: Partial<Pick<Window, "document">> = globalThis;
  const listening = new AbortController();
  for (const name of ["freeze", "resume"]) {
    page.document?.addEventListener(
      name,
      () => {
        listener(name === "freeze");
      },
      { signal: listening.signal },
    );
  }
  return () => {
    listening.abort();
  };
}
