/** Returns the later of two positions, such as `1.1.907`, by comparing their numbers from left to right. */
export function laterPosition(one: string, other: string): string {
  const [a, b] = [one, other].map((position) => position.split(".").map(Number));
  for (let index = 0; index < 3; index += 1) {
    const difference = (a?.[index] ?? 0) - (b?.[index] ?? 0);
    if (difference !== 0) {
      return difference > 0 ? one : other;
    }
  }
  return other;
}

/** Returns the store's revision at a position. */
export function revisionOf(position: string): number {
  return Number(position.split(".")[2]);
}
