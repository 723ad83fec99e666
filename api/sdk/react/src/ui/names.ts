// Users choose their display names, so a name can be blank, or the same as another user's.

import { withoutInvisible } from "./bidi.js";

/** Returns what is left of a name without the differences that a reader can miss. It is empty for a blank name. */
export function skeletonOf(name: string): string {
  return withoutInvisible(name.normalize("NFKC"))
    .replace(/[\s\u2800]/gu, "")
    .toLowerCase();
}

/** Returns the ids of the users whose names could be taken for another's, or seem to end with a user name. */
export function ambiguousIds(names: ReadonlyMap<number | undefined, string>): ReadonlySet<number | undefined> {
  const skeletons = [...names.values()].map(skeletonOf);
  const isAmbiguous = (one: string) => one.includes("(@") || skeletons.indexOf(one) !== skeletons.lastIndexOf(one);
  return new Set([...names.keys()].filter((_, index) => isAmbiguous(skeletons[index] ?? "")));
}
