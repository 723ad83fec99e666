/** A node's `/metrics` response, parsed from the Prometheus text format. */
export class Metrics {
  readonly #samples: readonly (readonly [name: string, labels: ReadonlyMap<string, string>, value: number])[];

  constructor(text: string) {
    this.#samples = text.split("\n").flatMap((line) => {
      const [, name, labels = "", value] = /^(\w+)(?:\{(.*)\})? (\S+)/.exec(line) ?? [];
      const pairs = [...labels.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)].map(
        (pair) => [pair[1] ?? "", pair[2] ?? ""] as const,
      );
      return name === undefined ? [] : [[name, new Map(pairs), Number(value)] as const];
    });
  }

  /** Returns the sum of the metric's samples that have these labels. */
  sum(name: string, labels: Readonly<Record<string, string>> = {}): number {
    const wanted = Object.entries(labels);
    return this.#samples
      .filter(([one, has]) => one === name && wanted.every(([key, value]) => has.get(key) === value))
      .reduce((sum, [, , value]) => sum + value, 0);
  }

  /** Returns the distinct values of one label of a metric. */
  labels(name: string, label: string): readonly string[] {
    return [...new Set(this.#samples.flatMap(([one, has]) => (one === name ? (has.get(label) ?? []) : [])))];
  }
}
