// Reads and changes the page's current route.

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

/** Changes the route immediately, without adding a history entry. */
export function replace(route: Route): void {
  hash.value = hrefOf(route);
  try {
    history.replaceState(null, "", hash.value);
  } catch {
    // Safari limits how often the URL may change. The next change brings it up to date.
  }
}

export function useRoute(): Route {
  useStore(hash);
  return parseRoute(hash.value);
}
