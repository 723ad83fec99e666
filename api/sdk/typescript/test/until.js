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

/** Polls until `condition` returns true. */
export async function eventually(condition, what) {
  const end = Date.now() + 30_000;
  while (!(await condition())) {
    if (Date.now() > end) {
      throw new Error(`not within 30 s: ${what}`);
    }
    await new Promise((done) => setTimeout(done, 50));
  }
}
