import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

export const REPO = fileURLToPath(new URL("../../../../", import.meta.url));

/** Returns the README's code blocks. `file` is the name in a block's first line, if that is a comment. */
export function codeBlocks() {
  const text = readFileSync(new URL("../README.md", import.meta.url), "utf8");
  return [...text.matchAll(/^```\w*\n(.*?)^```$/gms)].map(([, code]) => ({
    code,
    file: /^\/[/*] ([\w.]+)/.exec(code)?.[1],
  }));
}
