import { throwIfAborted } from "./abort.js";

/** The longest delay that `setTimeout` supports. Longer timers fire immediately. */
const TIMER_MAX_MS = 2 ** 31 - 1;

type Signals = readonly (AbortSignal | undefined)[];

/** Waits for `ms` milliseconds. Throws a signal's reason as soon as that signal aborts. */
export function sleep(ms: number, ...signals: Signals): Promise<void> {
  return wait(ms, signals, false);
}

/** Like `sleep`, but does not keep a process of Node alive. */
export function sleepInBackground(ms: number, ...signals: Signals): Promise<void> {
  return wait(ms, signals, true);
}

async function wait(ms: number, signals: Signals, isInBackground: boolean): Promise<void> {
  signals.forEach(throwIfAborted);
  await new Promise<void>((resolve) => {
    const done = () => {
      clearTimeout(timer);
      signals.forEach((signal) => signal?.removeEventListener("abort", done));
      resolve();
    };
    const timer = setTimeout(done, Math.min(ms, TIMER_MAX_MS));
    if (isInBackground) {
      (timer as { unref?: () => void }).unref?.();
    }
    signals.forEach((signal) => signal?.addEventListener("abort", done));
  });
  signals.forEach(throwIfAborted);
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
