// Reads and changes the page's current route.

import { Observable, useStore } from "@quorate/react/internal";
import { type Route, hrefOf, parseRoute } from "./url.js";

export * from "./url.js";

const hash = new Observable(location.hash);
addEventListener("hashchange", () => {
  hash.value = location.hash;
});

export function navigate(route: Route): void {
  location.hash = hrefOf(route);
}

/** Changes the route immediately, without adding a history entry. */
export function replace(route: Route): void {
  hash.value = hrefOf(route);
  try {
    history.replaceState(null, "", hash.value);
  } catch {
    // Ignore the error: Safari limits how often the URL may change. The next route change brings the URL up to date.
  }
}

export function useRoute(): Route {
  useStore(hash);
  return parseRoute(hash.value);
}
