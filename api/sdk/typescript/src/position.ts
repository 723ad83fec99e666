/** Returns the later of two positions, such as `1.1.907`, by comparing their numbers from left to right. */
export function later(one: string, other: string): string {
  const [a, b] = [one, other].map((position) => position.split(".").map(Number));
  for (let place = 0; place < 3; place += 1) {
    const difference = (a?.[place] ?? 0) - (b?.[place] ?? 0);
    if (difference !== 0) {
      return difference > 0 ? one : other;
    }
  }
  return other;
}
