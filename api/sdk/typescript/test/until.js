import { setTimeout as sleep } from "node:timers/promises";

/** A generous limit, exceeded only if something is broken. */
const WAIT_MS_MAX = 30_000;

/** Whether to run repetitions, further killed leaders, and waits for long time-outs. `make test-long` does. */
export const IS_LONG = Boolean(process.env.QUORATE_TEST_LONG);

/** The options of a test that runs only then. */
export const LONG = { skip: !IS_LONG && "it runs with QUORATE_TEST_LONG=1" };

/** Waits until the condition returns a truthy value, and returns it. Checks again whenever the store changes. */
export async function until(store, condition) {
  let stop;
  let timer;
  try {
    return await new Promise((resolve, reject) => {
      const check = () => {
        const found = condition();
        if (found) {
          resolve(found);
        }
      };
      stop = store.subscribe(check);
      timer = setTimeout(() => reject(new Error(`not within ${WAIT_MS_MAX} ms: ${condition}`)), WAIT_MS_MAX);
      check();
    });
  } finally {
    stop?.();
    clearTimeout(timer);
  }
}

/** Polls until the condition returns a truthy value, and returns it. */
export async function eventually(condition, what = String(condition), waitMs = WAIT_MS_MAX) {
  const began = Date.now();
  for (;;) {
    const found = await condition();
    if (found) {
      return found;
    }
    const waitedMs = Date.now() - began;
    if (waitedMs > waitMs) {
      throw new Error(`not within ${waitMs} ms: ${what}`);
    }
    // A short wait ends soon, and a long one costs little CPU time.
    await sleep(Math.min(50, 10 + waitedMs / 10));
  }
}
