// Follows and changes the address of the page.

import { type Route, hrefOf, parseRoute } from "./address.js";
import { Live, useStore } from "./live.js";

export * from "./address.js";

const hash = new Live(location.hash);
addEventListener("hashchange", () => {
  hash.value = location.hash;
});

export function go(route: Route): void {
  location.hash = hrefOf(route);
}

/** At once, and without a step for the back button. */
export function replace(route: Route): void {
  hash.value = hrefOf(route);
  try {
    history.replaceState(null, "", hash.value);
  } catch {
    // Safari limits how often the address may change. The next change catches up.
  }
}

export function useRoute(): Route {
  useStore(hash);
  return parseRoute(hash.value);
}
