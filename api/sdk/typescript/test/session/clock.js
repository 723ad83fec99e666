import { setImmediate } from "node:timers/promises";

/** Returns a generator of numbers from 0 to 1 that depends only on the seed. */
export function seeded(seed) {
  let state = Math.imul(seed, 0x9e3779b1) | 1;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (state >>> 0) / 2 ** 32;
  };
}

/** Replaces timers, clocks and `fetch` while `work` runs. Time passes only in `clock.pass(ms)`. */
export async function withClock(random, work) {
  const timers = new Set();
  let now = 0;
  const add = (task, ms, isRepeated) => {
    const timer = { task, at: now + (ms ?? 0), every: isRepeated ? ms : undefined };
    timers.add(timer);
    return timer;
  };
  const clock = {
    timers,
    /** Answers the requests. */
    fetch: undefined,
    sleep: (ms) => new Promise((done) => add(done, ms)),
    async pass(ms) {
      const end = now + ms;
      for (;;) {
        await setImmediate();
        const next = [...timers].reduce((first, one) => (one.at < first.at ? one : first), { at: end });
        now = Math.max(now, next.at);
        if (!timers.delete(next)) {
          return;
        }
        if (next.every) {
          timers.add(Object.assign(next, { at: now + next.every }));
        }
        next.task();
      }
    },
  };
  const replaced = [
    [globalThis, "setTimeout", (task, ms) => add(task, ms, false)],
    [globalThis, "setInterval", (task, ms) => add(task, ms, true)],
    [globalThis, "clearTimeout", (timer) => timers.delete(timer)],
    [globalThis, "clearInterval", (timer) => timers.delete(timer)],
    [globalThis, "fetch", (...request) => clock.fetch(...request)],
    [globalThis.performance, "now", () => now],
    [Date, "now", () => now],
    [Math, "random", random],
  ].map(([object, name, value]) => {
    const original = object[name];
    object[name] = value;
    return () => (object[name] = original);
  });
  try {
    return await work(clock);
  } finally {
    replaced.forEach((restore) => restore());
  }
}
