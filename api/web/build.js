// Builds the dist folder that nodes serve: the page, and a bundle of the client for other programs. With --check, only
// reports whether dist is up to date. With PAGE_DIST=FOLDER, builds FOLDER/dist instead.

import { createHash } from "node:crypto";
import { mkdir, readFile, readdir, rm, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";
import { licencesOf, packagesIn } from "./licences.js";
import { splittingPlugins } from "./splitting.js";

/** The limit for the compressed scripts that the browser needs before it can show anything. */
const FIRST_VIEW_BYTES_MAX = 150_000;

/** The libraries that the components import. */
const LIBRARIES = [
  "emoji-picker-element-data",
  "highlight.js",
  "htmlparser2",
  "marked",
  "marked-cjk-friendly",
  "preact",
];

const at = (path) => new URL(path, import.meta.url);
const isCheck = process.argv.includes("--check");

/** The content of each file of dist, by name. */
const files = new Map();

/** Bundles `source` into `files`. Returns the name of the entry's output, and esbuild's account of all outputs. */
async function bundle(name, source, options = {}) {
  const { outputFiles, metafile } = await build({
    absWorkingDir: fileURLToPath(at(".")),
    entryPoints: { [name]: source },
    // Compile the components with the page's settings, and resolve their libraries in this folder.
    tsconfig: "tsconfig.json",
    alias: { ...Object.fromEntries(LIBRARIES.map((library) => [library, library])), react: "preact/compat" },
    outdir: "dist",
    bundle: true,
    minify: true,
    format: "esm",
    target: ["es2022"],
    charset: "utf8",
    metafile: true,
    write: false,
    ...options,
  });
  for (const { path, contents } of outputFiles) {
    files.set(basename(path), Buffer.from(contents));
  }
  const [path] = Object.entries(metafile.outputs).find(([, { entryPoint }]) => entryPoint === source);
  return { name: basename(path), ...metafile };
}

/** Bundles a script that licences.txt does not cover, so it must contain only our own code. */
async function bundleWithoutPackages(name, source, options) {
  const packages = packagesIn((await bundle(name, source, options)).outputs);
  if (packages.length > 0) {
    throw new Error(`${source} would contain ${packages.join(", ")} without a licence text`);
  }
}

/** Returns the compressed size of a script together with its static imports. */
function compressedBytes({ name, outputs }) {
  const paths = new Set([`dist/${name}`]);
  // The loop also visits the paths that it adds.
  for (const path of paths) {
    outputs[path].imports.filter(({ kind }) => kind === "import-statement").forEach((one) => paths.add(one.path));
  }
  return [...paths].reduce((sum, path) => sum + gzipSync(files.get(basename(path))).length, 0);
}

// The names of the page's scripts and styles have a hash, so that a browser never mixes two versions.
const hashed = { entryNames: "[name]-[hash]", chunkNames: "[name]-[hash]" };
const banner = { js: "/* Built from api/web/src. The licences of the libraries in it are in licences.txt. */" };
const highlighter = await bundle("highlighter", "../sdk/react/src/highlight/worker.ts", {
  ...hashed,
  format: "iife",
  banner,
});
const script = await bundle("app", "src/main.tsx", {
  ...hashed,
  splitting: true,
  plugins: splittingPlugins,
  banner,
  define: { HIGHLIGHTER: JSON.stringify(highlighter.name) },
});
const style = await bundle("app", "src/main.css", hashed);
const packages = packagesIn({ ...highlighter.outputs, ...script.outputs, ...style.outputs });
files.set("licences.txt", Buffer.from(await licencesOf(fileURLToPath(at(".")), packages)));
for (const name of (await readdir(at("public"))).sort()) {
  files.set(name, await readFile(at(`public/${name}`)));
}
const parts = [...files.keys()].sort();

const loadedLater = Object.entries(script.outputs)
  .flatMap(([path, { entryPoint }]) => (entryPoint ? basename(path) : []))
  .filter((name) => name !== script.name);
const html = (await readFile(at("src/index.html"), "utf8"))
  .replace("app.js", script.name)
  .replace("app.css", style.name)
  .replace('"quorate-parts" content=""', `"quorate-parts" content="${loadedLater.sort().join(" ")}"`);
files.set("index.html", Buffer.from(html));

const hash = createHash("sha256");
["index.html", ...parts].forEach((name) => hash.update(files.get(name)));
const page = { version: hash.digest("hex").slice(0, 16), entries: [script.name, style.name], parts };
await bundleWithoutPackages("offline", "src/offline/worker.ts", {
  format: "iife",
  define: { PAGE: JSON.stringify(page) },
});
await bundleWithoutPackages("worker", "src/push/worker.ts", { format: "iife" });

await bundleWithoutPackages("client", "../sdk/typescript/src/index.ts", {
  minify: false,
  // Node treats a standalone file as an ES module only if its extension is .mjs.
  outExtension: { ".js": ".mjs" },
  banner: {
    js: "/* @quorate/client for browsers and Node. Licence: Apache-2.0. How to use it: api/sdk/typescript/README.md */",
  },
});

const dist = process.env.PAGE_DIST ? join(process.env.PAGE_DIST, "dist") : fileURLToPath(at("dist"));
await mkdir(dist, { recursive: true });
const stale = [];
for (const name of new Set([...files.keys(), ...(await readdir(dist))])) {
  const [built, content] = [join(dist, name), files.get(name)];
  const before = await readFile(built).catch(() => undefined);
  if (!content || !before?.equals(content)) {
    stale.push(name);
    if (!isCheck) {
      await (content ? writeFile(built, content) : rm(built));
    }
  }
}

const bytes = compressedBytes(script);
console.log(`The scripts of the first view have ${bytes} bytes compressed. The limit is ${FIRST_VIEW_BYTES_MAX}.`);
if (isCheck && bytes > FIRST_VIEW_BYTES_MAX) {
  console.error("The first view is too large. Load a part of it with import().");
  process.exitCode = 1;
}
if (isCheck && stale.length > 0) {
  console.error(`dist/${stale.join(", dist/")}: out of date. Run "npm run build" and commit dist.`);
  process.exitCode = 1;
}
