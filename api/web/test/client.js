// Bundles the client and its test cluster from source, so that the client does not have to be built first.

import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const sources = fileURLToPath(new URL("../../sdk/typescript/", import.meta.url));

const { outputFiles } = await build({
  stdin: { contents: 'export * from "./src/index.ts"; export * from "./test/cluster.js";', resolveDir: sources },
  bundle: true,
  format: "esm",
  platform: "node",
  write: false,
  plugins: [
    {
      name: "sources",
      setup: ({ onResolve }) => onResolve({ filter: /\/dist\/index\.js$/ }, () => ({ path: `${sources}src/index.ts` })),
    },
  ],
});

// Without a name, each line of a stack trace would hold the whole bundle.
const bundle = Buffer.from(`${outputFiles[0].text}//# sourceURL=client-bundle.js`);

export const { Chat, freePort, startCluster, startNode, startProcess } = await import(
  `data:text/javascript;base64,${bundle.toString("base64")}`
);
