// Reads and changes lists in `/v1/me/data`, which all devices of a user share.

import type { UserApi } from "./client/user-api.js";
import { hasCode } from "./error.js";

/** A change fails if other devices have written first this many times. */
const ATTEMPTS_MAX = 20;

/**
 * Stores and returns `change(list)`, and starts over if another device has written meanwhile. It writes nothing if
 * `change` returns its argument. Any app of the user can write the value, so `isItem` checks its form.
 */
export async function updateList<T>(
  api: UserApi,
  name: string,
  isItem: (item: unknown) => item is T,
  change: (list: readonly T[]) => readonly T[],
): Promise<readonly T[]> {
  const path = { name };
  for (let attempt = 1; ; attempt += 1) {
    const stored = await api.get("/v1/me/data/{name}", { path }).catch((error: unknown) => {
      if (!hasCode(error, "not_found")) {
        throw error;
      }
      return undefined;
    });
    const before = Array.isArray(stored?.value) ? stored.value.filter(isItem) : [];
    const value = change(before);
    const headers: Record<string, string> = stored ? { "if-match": `"${stored.rev}"` } : { "if-none-match": "*" };
    try {
      if (value !== before) {
        await api.put("/v1/me/data/{name}", { path, body: { value }, headers });
      }
      return value;
    } catch (error) {
      if (!hasCode(error, "precondition_failed") || attempt === ATTEMPTS_MAX) {
        throw error;
      }
    }
  }
}
