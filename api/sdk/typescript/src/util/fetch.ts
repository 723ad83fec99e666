/** Returns whether responses can be read while they arrive. React Native's `fetch` waits for the whole body. */
export function hasStreamingFetch(): boolean {
  return "body" in Response.prototype && !("polyfill" in fetch) && typeof TextDecoder === "function";
}

/** Options that bypass caches. React Native's `fetch` would do that with a query parameter, which nodes refuse. */
export function uncached(): { cache?: "no-store" } {
  return hasStreamingFetch() ? { cache: "no-store" } : {};
}
