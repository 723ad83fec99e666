/**
 * Returns a function that runs `work`, but never twice at the same time. All calls during a run share one further run.
 */
export function coalesce(work: () => Promise<void>): () => Promise<void> {
  let running: Promise<void> | undefined;
  let queued: Promise<void> | undefined;
  const run = (): Promise<void> => {
    queued = undefined;
    running = work().finally(() => {
      running = undefined;
    });
    return running;
  };
  return () => queued ?? (running ? (queued = running.then(run, run)) : run());
}
