import { useEffect, useState } from "preact/hooks";
import { chat, nameOf } from "../../chat.js";

/** The nodes are asked once the user has stopped typing for this long. */
const PAUSE_MS = 200;
/** The largest page that nodes give. A more exact query finds the others. */
const FOUND_MAX = 500;
/** A filter loads the profiles of a list only up to this length. */
const PROFILES_MAX = 500;

/** Returns the entries whose user name or display name matches. */
export type NameFilter = <T extends { user: string }>(entries: readonly T[]) => readonly T[];

/**
 * Any part of a user name matches. So does any part of a display name in a short list. In a long list, the nodes find
 * display names by the beginnings of their words.
 */
export function useNameFilter(query: string): NameFilter {
  const q = query.trim();
  const [found, setFound] = useState<{ q: string; users: ReadonlySet<string> }>();
  useEffect(() => {
    if (q === "") {
      return;
    }
    const search = new AbortController();
    const timer = setTimeout(() => {
      chat.quorate.get("/v1/users", { query: { q, limit: FOUND_MAX }, signal: search.signal }).then(
        ({ users }) => {
          setFound({ q, users: new Set(users.map(({ user }) => user)) });
        },
        // User names still match.
        () => undefined,
      );
    }, PAUSE_MS);
    return () => {
      clearTimeout(timer);
      search.abort();
    };
  }, [q]);
  const matches = (name: string) => name.toLowerCase().includes(q.toLowerCase());
  return (entries) =>
    entries.filter(
      ({ user }) =>
        matches(user)
        || (found?.q === q && found.users.has(user))
        || (entries.length <= PROFILES_MAX && matches(nameOf(user, user))),
    );
}
