// What lists and the page's own notifications show of a message. These tests need no browser.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const { outputFiles } = await build({
  entryPoints: [at("../../../sdk/react/src/files/format.ts")],
  absWorkingDir: at("../.."),
  tsconfig: "tsconfig.json",
  nodePaths: [at("../../node_modules")],
  alias: { react: "preact/compat" },
  bundle: true,
  format: "esm",
  write: false,
});
const bundle = Buffer.from(`${outputFiles[0].text}//# sourceURL=summary-bundle.js`);
const { fileFormats } = await import(`data:text/javascript;base64,${bundle.toString("base64")}`);
const { summaryOf } = fileFormats({ language: "en", t: {} }, (user) => (user === "u-1" ? "Ada Lovelace" : user));

/** The nodes' test reads the same cases. Each has its formats, a text and its words. Its message mentions `u-1`. */
const cases = JSON.parse(await readFile(at("../../../service/src/show/cases.json"), "utf8"));

test("a list shows the same words as a notification", () => {
  for (const [formats, text, words] of cases) {
    for (const format of formats.split(" ")) {
      const attributes = { plain: {}, html: {} }[format] ?? { format: "markdown", dialect: format };
      const html = format === "html" ? text : undefined;
      assert.equal(summaryOf({ text, html, attributes, mentions: ["u-1"] }), words, `${format}: ${text}`);
    }
  }
});

test("an app's attribute is no formatting", () => {
  assert.equal(summaryOf({ text: "checked", html: "", attributes: { matrix_html: "unchecked" } }), "checked");
});

test("a summary is cut after the signs are gone", () => {
  const text = `[a](https://a.test/${"x".repeat(500)}) **${"b".repeat(400)}**`;
  assert.equal(summaryOf({ text, attributes: { format: "markdown" } }), `a ${"b".repeat(298)} …`);
});
