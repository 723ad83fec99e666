/** Like `key in value`, except that `undefined` and `null` count as absent. */
export function has<T, K extends string>(value: T, key: K): value is Extract<T, Record<K, unknown>> {
  return ((value as Partial<Record<K, unknown>> | null | undefined)?.[key] ?? null) !== null;
}
