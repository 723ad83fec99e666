// What becomes of a typed text. These tests need no browser.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { LONG } from "../../../sdk/typescript/test/until.js";

const modules = [
  "markdown/parse",
  "markdown/words",
  "emoji/codes",
  "composer/mentions",
  "composer/formatting",
  "composer/drafts",
];
const { outputFiles } = await build({
  stdin: {
    contents: modules.map((name) => `export * from "./${name}.ts";`).join(""),
    resolveDir: fileURLToPath(new URL("../../../sdk/react/src", import.meta.url)),
  },
  nodePaths: [fileURLToPath(new URL("../../node_modules", import.meta.url))],
  external: ["emoji-picker-element-data"],
  bundle: true,
  format: "esm",
  write: false,
});
const bundle = Buffer.from(`${outputFiles[0].text}//# sourceURL=writing-bundle.js`);
const {
  Drafts,
  clearDrafts,
  decode,
  draftKey,
  formatting,
  hasFormatting,
  parse,
  partialCodeAt,
  proseOf,
  replaceCodes,
  resolveEdit,
  resolveMentions,
  withoutMarks,
} = await import(`data:text/javascript;base64,${bundle.toString("base64")}`);

/** Writes tokens as `type<content>`. */
function outline(tokens) {
  const parts = tokens.map(({ type, text = "", tokens, items, header }) => {
    const children = tokens ?? items ?? header?.flatMap((cell) => cell.tokens);
    const content = children ? outline(children) : type === "text" ? decode(text) : text;
    return ["text", "paragraph", "html", "escape"].includes(type) ? content : `${type}<${content}>`;
  });
  return parts.join("");
}

test("typed Markdown is formatted", () => {
  for (const [text, expected] of [
    ["**a** *b*, _c_ ~~d~~ ***e***", "strong<a> em<b>, em<c> del<d> strong<em<e>>"],
    ["**a *b* `c`**", "strong<a em<b> codespan<c>>"],
    ["请**注意：**正文", "请strong<注意：>正文"],
    ["from $5 to **$10** or *more* than $20", "from $5 to strong<$10> or em<more> than $20"],
    ["`**a**` ```b```", "codespan<**a**> codespan<b>"],
    ["[the guide](https://example.org/a_(b))", "link<the guide>"],
    ["Run:\n```sh\n$ rm *a*\n\n  b\n```\n- x\n- y", "Run:code<$ rm *a*\n\n  b>list<list_item<x>list_item<y>>"],
    ["```make all\nmake test```", "code<make all\nmake test>"],
    ["```\nnot closed", "code<not closed>"],
    ["# Plan\n1. **a**\n2. b\nDone", "heading<Plan>list<list_item<strong<a>>list_item<b>>Done"],
    ["- **a**\n  - b", "list<list_item<strong<a>list<list_item<b>>>>"],
    ["```hello", "code<hello>"],
    ["- [TODO]: fix", "list<list_item<[TODO]: fix>>"],
    ["> asked\nanswered", "blockquote<asked>answered"],
    ["| a | b |\n|---|---|\n| 1 | 2 |", "table<ab>"],
  ]) {
    assert.equal(outline(parse(text, "typed")), expected);
    assert.ok(hasFormatting(text), text);
  }
  assert.equal(withoutMarks("**a** & `b`", "typed"), "a & b");
});

test("logs, paths and formulas keep their signs, also beside formatting", () => {
  for (const text of [
    String.raw`\\server\share\_old_\*.txt C:\Users\.ssh ¯\_(ツ)_/¯`,
    "pkg/__init__.py __name__ snake_case_name _build/a_ ~/a ~/b",
    "rm *.o *.a src/**/*.ts **/test/** -name '*log*'",
    "2*3*4 a * b * c x**2 + y**2 (a+b)*(c+d)*e f(*args, **kwargs) 长*宽*高",
    String.raw`$a *b* c$ \(x _i_ \{y\}\)`,
    "$$\n- a *b*\n$$",
    "*/5 * * * * run\n* * * * * run",
    "<br> &amp; &#65; Vec<T> a[0](x)\n[1]: done",
    "Title\n=====\n    indented  twice\n-----\n\n\n____ test ____",
    "# install it\nmake",
    "--- a/x\n+++ b/x\n@@ -1 +1 @@\n- old\n+ new",
    "* Connected\n> GET / HTTP/1.1\n< HTTP/1.1 200",
    "2026-01-31 12:00:00 **failed** in `main`",
    "reference to `foo' in `bar'",
    "> 1. a\n> 5. b",
    "> |a|\n> |-|\n> |b|c",
    "> ~~~ some words\n> x",
    "3. third\n7. seventh",
    "| a |\n|---|\n| 1 | 2 |",
    "https://example.org/**a**",
  ]) {
    assert.ok(!hasFormatting(text), text);
    assert.equal(outline(parse(`**See**\n${text}`, "typed")), `strong<See>\n${text}`);
  }
});

test("the Markdown of programs keeps its formulas, and its escapes elsewhere", () => {
  for (const text of [String.raw`So \(\{a\}\) and $a*b*c$.`, "\\[\n1 \\\\ 2\n=\n3\n\\]"]) {
    assert.equal(outline(parse(text, "github")), text);
  }
  assert.equal(
    outline(parse(String.raw`\[draft\] __a__ $5, **b** $6`, "github")),
    "[draft] strong<a> $5, strong<b> $6",
  );
});

test("no typed text takes long to parse", LONG, () => {
  for (const part of [" *a", " **a", " `a", "[a](http://", "\\[", "$a ", "\n", "```\n", "- a\n\n", "> ", "|\n"]) {
    const start = process.cpuUsage();
    parse(part.repeat(65_536 / part.length), "typed");
    assert.ok(process.cpuUsage(start).user < 1e6, part);
  }
});

test("emoji codes are replaced only in prose", () => {
  const codes = new Map(Object.entries({ tada: "🎉", 100: "💯" }));
  assert.equal(replaceCodes(":tada::100: 好:tada: :other:", codes), "🎉💯 好🎉 :other:");
  for (const text of ["`:tada:`", "```\n:tada:\n```", "1:100:2 a::tada::b x[:100:]", "ERROR :tada:"]) {
    assert.equal(replaceCodes(text, codes), text);
  }
  assert.deepEqual(partialCodeAt("so :ta", 6), { start: 3, typed: "ta" });
  assert.ok([":p", ":-D", "a:bc"].every((text) => !partialCodeAt(text, text.length)));
});

test("a shortcut adds its marks, or removes them", () => {
  for (const [key, before, after] of [
    ["b", "<a >b", "**<a>** b"],
    ["b", "**<a>**", "<a>"],
    ["b", "**a<>**", "**a**<>"],
    ["i", "**<a>**", "***<a>***"],
    ["e", "x<a\nb>", "x\n```\na\nb\n```<>"],
    ["Shift l", "<a>", "[a](<https://>)"],
  ]) {
    const text = before.replace(/[<>]/g, "");
    const { start, end, parts } = formatting(key, text, before.indexOf("<"), before.indexOf(">") - 1);
    assert.equal(`${text.slice(0, start)}${parts[0]}<${parts[1] ?? ""}>${parts[2] ?? ""}${text.slice(end)}`, after);
  }
});

const audience = { members: ["ben", "Émile", "kim", "KIM"], mayMentionAll: false };

test("a mention in any letter case reaches its member, or is reported", () => {
  for (const [text, mentions, unknown = [], problem] of [
    ["_@Ben_ ＠éMILE.", ["ben", "Émile"]],
    ["@KIM @Kim", ["KIM"], ["Kim"]],
    ["@ben.smith, @here", undefined, ["ben.smith", "here"]],
    ["`@ben` https://example.org/@ben a@b.c @types/node\n```\n@kim\n```"],
    ["@Room @ben", ["ben"], [], "everybody"],
  ]) {
    assert.deepEqual(resolveMentions(proseOf(text, "typed"), audience), { mentions, unknown, problem }, text);
  }
  const members = Array.from({ length: 51 }, (_, index) => `u${index}`);
  const { mentions, problem } = resolveMentions(`@${members.join(" @")}`, { members });
  assert.deepEqual([mentions.length, problem], [50, "tooMany"]);
});

test("a quotation calls nobody, whether or not it is shown as Markdown", () => {
  for (const [text, mentions] of [
    ["> @room the office is closed\n\nthe lab too?"],
    ["> @room closed\n> @kim\n@ben see", ["ben"]],
    [">@room\n  >> @kim\n- > @Émile"],
    ["> @nobody **closed**"],
    ["`a` > @ben", ["ben"]],
    [">5 errors, @ben", ["ben"]],
    ["> closed\n\n@room see", "room"],
  ]) {
    for (const dialect of ["typed", undefined]) {
      const resolved = resolveMentions(proseOf(text, dialect), { ...audience, mayMentionAll: true });
      assert.deepEqual(resolved, { mentions, unknown: [], problem: undefined }, text);
    }
  }
  assert.equal(proseOf("> closed\n@ben", "github").trim(), "");
});

test("an edit changes only the mentions that its text changes", () => {
  for (const [text, mentions, edited, expected] of [
    ["hi", undefined, "hi @Ben", ["ben"]],
    ["@ben", ["ben"], "hi", []],
    ["@ben @gone", ["ben", "gone"], "@ben @gone!", undefined],
    ["Ben: @gone", ["ben", "gone"], "Ben: @gone @kim", ["ben", "kim"]],
    ["@room", "room", "@room!", undefined],
    ["@room", "room", "@ben", ["ben"]],
  ]) {
    assert.deepEqual(resolveEdit(edited, { text, mentions }, audience).mentions, expected, edited);
  }
});

test("drafts are bounded, and belong to their user", () => {
  const store = Object.create({
    getItem: (key) => store[key] ?? null,
    setItem: (key, value) => (store[key] = value),
    removeItem: (key) => delete store[key],
  });
  const drafts = new Drafts(store);
  const kept = (...rooms) => rooms.filter((room) => drafts.load(draftKey(1, room)) !== "");
  for (const room of [...Array(100).keys(), 0, 100]) {
    drafts.save(draftKey(1, room), "text");
  }
  assert.deepEqual(kept(0, 1, 2, 100), [0, 2, 100]);
  ["a", "b"].forEach((room) => drafts.save(draftKey(1, room), "x".repeat(300_000)));
  assert.deepEqual(kept("a", "b"), ["b"]);
  drafts.dropOthers(11);
  assert.deepEqual(Object.keys(store), []);
  drafts.save(draftKey(11, "a"), "text");
  store.other = "stays";
  clearDrafts(store);
  assert.deepEqual(Object.keys(store), ["other"]);
});

test("a paragraph with thousands of open marks is shown as plain text", () => {
  assert.equal(parse(" *a".repeat(5000), "github"), undefined);
  assert.equal(parse("- **a** snake_case\n".repeat(500), "github")[0].items.length, 500);
});

test("a group mentions its members once, and the writer learns whom it missed", () => {
  const audience = (mentions, absent = [], omitted = 0) => ({
    members: ["ben", "kim"],
    groups: new Map([["ops", { mentions, absent, omitted, mention_ids: [] }]]),
  });
  assert.deepEqual(resolveMentions("@Ops @kim", audience(["ben", "kim"], ["cy"])), {
    mentions: ["kim", "ben"],
    unknown: ["cy"],
    problem: undefined,
  });
  assert.deepEqual(resolveMentions("@Cy @ops", audience([], ["cy"])).unknown, ["cy"]);
  assert.equal(resolveMentions("@ops", audience([])).problem, "nobody");
  assert.equal(resolveMentions("@ops", audience(["ben"], [], 1)).problem, "tooMany");
  assert.deepEqual(resolveEdit("@ops", { text: "ops" }, audience(["ben"])).mentions, ["ben"]);
  assert.equal(resolveEdit("@ops!", { text: "@ops", mentions: ["ben"] }, audience(["ben", "kim"])).mentions, undefined);
});

test("a large group is mentioned by id, and an edit keeps the earlier ids", () => {
  const ids = [...Array(300).keys()];
  const members = ids.map((id) => `u${id}`);
  const mentions = members.slice(0, 50);
  const audience = { members, groups: new Map([["ops", { mentions, absent: [], omitted: 0, mention_ids: ids }]]) };
  assert.deepEqual(resolveMentions("@ops", audience), { mentions, unknown: [], problem: undefined, ids });
  assert.deepEqual(resolveEdit("@ops", { text: "", ids: [999] }, audience).ids, [999, ...ids]);
  assert.equal(resolveEdit("@ops!", { text: "@ops", mentions, ids: [1] }, audience).ids, undefined);
});
