import type { AnyInput } from "./calls.js";

/** Fills in a template such as `/v1/rooms/{room}` and appends the query. Names may contain `%`, `#`, `?` and so on. */
export function pathOf(
  template: string,
  names: NonNullable<AnyInput["path"]> = {},
  query: NonNullable<AnyInput["query"]> = {},
): string {
  const path = template.replace(/\{(\w+)\}/g, (_, key: string) => {
    const name = String(names[key] ?? "");
    // Browsers and servers remove these segments even when encoded, so the request would go to another resource.
    if (name === "" || name === "." || name === "..") {
      throw new TypeError(`${key}: ${JSON.stringify(name)} cannot be used in a path`);
    }
    return encodeURIComponent(name);
  });
  const parameters = Object.entries(query).flatMap(([key, value = []]) =>
    [value].flat().map((one) => `${encodeURIComponent(key)}=${encodeURIComponent(one)}`),
  );
  return parameters.length === 0 ? path : `${path}?${parameters.join("&")}`;
}
