/** Runs `work` when it is its turn. */
export type Limited = <T>(work: () => Promise<T>) => Promise<T>;

/** Returns a function that runs at most `max` tasks at once. The others wait, and the caller must bound their number. */
export function limitConcurrency(max: number): Limited {
  const lanes: Promise<unknown>[] = Array.from({ length: max }, () => Promise.resolve());
  return (work) => {
    const result = (lanes.shift() ?? Promise.resolve()).then(work);
    lanes.push(result.catch(() => undefined));
    return result;
  };
}
