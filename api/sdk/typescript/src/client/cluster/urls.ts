// The URLs of nodes. React Native's `URL` cannot take them apart.

/** Returns the origin and the path without a final slash, or `undefined` unless the text is a URL with http or https. */
export function normalUrl(text: string): string | undefined {
  const runtime: { URL?: Partial<typeof URL> } = globalThis;
  const url = runtime.URL?.canParse?.(text) ? new URL(text) : undefined;
  const [, origin, path = ""] =
    /^(https?:\/\/(?:\[[\da-f:.]+\]|[^\s/?#@:[\]\\]+)(?::(?:[0-5]?\d{1,4}|6[0-5]\d{3}))?)(\/[^\s?#]*)?(?:[?#]|$)/i.exec(
      url ? url.origin + url.pathname : text,
    ) ?? [];
  return origin
    ?.toLowerCase()
    .replace(/^(http:.*):80$|^(https:.*):443$/, "$1$2")
    .concat(path.replace(/\/+$/, ""));
}

/** The URL must come from `normalUrl`. */
export function originOf(url: string): string {
  return url.split("/", 3).join("/");
}

/** Treats `localhost` as 127.0.0.1, because people type the name while nodes advertise the address. */
export function isSameUrl(one: string, other: string): boolean {
  const numeric = (url: string) => url.replace("//localhost:", "//127.0.0.1:");
  return numeric(one) === numeric(other);
}
