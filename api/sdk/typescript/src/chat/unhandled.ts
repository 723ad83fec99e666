// Reports a lost session for which the app has no handler. In Node, nothing else keeps a bot's process alive, so it
// would end as if it had succeeded.

interface Process {
  exitCode?: number | string | undefined;
  on?(event: "beforeExit", listener: () => void): unknown;
  off?(event: "beforeExit", listener: () => void): unknown;
}

const { process } = globalThis as { process?: Process };
/** The number of chats that the app has neither closed nor signed in again since their session was lost. */
let unhandled = 0;

function fail(): void {
  if (process) {
    process.exitCode ??= 1;
  }
}

/** Logs the error. Until the returned function is called, a process that runs out of work exits with 1. */
export function reportUnhandled(error: unknown): () => void {
  console.error("The Quorate chat has stopped:", error);
  if (unhandled++ === 0) {
    process?.on?.("beforeExit", fail);
  }
  return () => {
    if (--unhandled === 0) {
      process?.off?.("beforeExit", fail);
    }
  };
}
