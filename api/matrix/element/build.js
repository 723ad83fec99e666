// Bundles Element Web's interface into site/. Element itself uses webpack, which takes many times longer.

import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { build } from "esbuild";
import postcss from "postcss";
import hexrgba from "postcss-hexrgba";
import imports from "postcss-import";
import mixins from "postcss-mixins";
import nested from "postcss-nested";
import variables from "postcss-simple-vars";

const SDK = resolve("node_modules/matrix-react-sdk");
const ASSETS = [".png", ".jpg", ".gif", ".svg", ".woff", ".woff2", ".ttf", ".wasm"];
const WORKERS = ["indexeddb", "blurhash", "playback"];
/** Imports that only have to resolve. Each gives its own path. */
const STUBBED = /^\$webapp|^!!raw-loader|\/RecorderWorklet$|^(fs|path|(node:)?crypto)$|opus-recorder\/dist\/.*Worker/;
const INDEX = `<!doctype html>
<html lang="en" style="height: 100%">
<meta charset="utf-8">
<meta name="theme-color">
<link rel="stylesheet" data-mx-theme="light" href="light.css">
<!-- Without a graphics card, animations and blur take most of the CPU time. -->
<style>* { animation: none !important; transition: none !important; filter: none !important }</style>
<body style="height: 100%; margin: 0">
<div id="matrixchat" style="height: 100%"></div>
<script type="module" src="app.js"></script>
`;

const read = (path) => readFileSync(path, "utf8");
const common = { bundle: true, logLevel: "error", loader: Object.fromEntries(ASSETS.map((type) => [type, "file"])) };

async function buildTheme() {
  const theme = `${SDK}/res/themes/light/css/light.pcss`;
  const load = (path) => read(path).replace(/^\s*\/\/.*/gm, "");
  const plugins = [imports({ filter: (name) => name.endsWith(".pcss"), load }), mixins, variables({ silent: true })];
  const { css } = await postcss([...plugins, nested, hexrgba]).process(read(theme), { from: theme });
  const stdin = { contents: css, loader: "css", resolveDir: dirname(theme) };
  await build({ ...common, stdin, outfile: "site/light.css" });
}

/** Element imports an SVG file both as a URL and as a component. */
function svgModule(text) {
  const [, head, inner] = text.match(/<svg([^>]*)>([^]*)<\/svg>/);
  const attributes = [...head.matchAll(/\s(width|height|viewBox|fill)="([^"]*)"/g)].map((match) => match.slice(1));
  const own = JSON.stringify({ ...Object.fromEntries(attributes), dangerouslySetInnerHTML: { __html: inner } });
  return `import React from "react";
    export default "data:image/svg+xml;base64,${Buffer.from(text).toString("base64")}";
    export const Icon = React.forwardRef((props, ref) => React.createElement("svg", { ...${own}, ...props, ref }));`;
}

const webpackLoaders = {
  name: "webpack loaders",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: STUBBED }, ({ path }) => ({ path, namespace: "stub" }));
    onLoad({ filter: /./, namespace: "stub" }, ({ path }) => ({
      contents: `export default ${JSON.stringify(path.replace("$webapp/", ""))}`,
    }));
    onLoad({ filter: /WorkerFactory\.ts$/ }, ({ path }) => ({
      loader: "ts",
      contents: read(path).replace('.worker.ts"', '.worker.js"'),
    }));
    onLoad({ filter: /\.svg$/ }, ({ path }) => ({ resolveDir: ".", contents: svgModule(read(path)) }));
  },
};

function buildScripts() {
  const workers = WORKERS.map((name) => [`${name}.worker`, `${SDK}/src/workers/${name}.worker.ts`]);
  return build({
    ...common,
    entryPoints: { app: "app.jsx", ...Object.fromEntries(workers) },
    format: "esm",
    outdir: "site",
    inject: ["globals.js"],
    alias: { sdk: `${SDK}/src` },
    define: { global: "globalThis", "process.env.NODE_ENV": '"production"' },
    tsconfigRaw: { compilerOptions: { useDefineForClassFields: false, experimentalDecorators: true } },
    plugins: [webpackLoaders],
  });
}

rmSync("site", { recursive: true, force: true });
mkdirSync("site/i18n", { recursive: true });
cpSync(`${SDK}/src/i18n/strings/en_EN.json`, "site/i18n/en.json");
cpSync(`${SDK}/res/media`, "site/media", { recursive: true });
writeFileSync("site/i18n/languages.json", JSON.stringify({ en: "en.json" }));
writeFileSync("site/index.html", INDEX);
await Promise.all([buildTheme(), buildScripts()]);
