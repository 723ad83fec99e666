// Runs the protocol's conformance suite. It imports `fs.globSync` of Node.js 22, which its tests of servers never call.

import { register } from "node:module";

const asModule = (source) => `data:text/javascript,${encodeURIComponent(source)}`;
const fs = asModule(`export * from "node:fs"; export const globSync = undefined;`);
register(
  asModule(`export const resolve = (name, context, next) =>
    next(name === "fs" && context.parentURL.includes("/conformance/dist/") ? ${JSON.stringify(fs)} : name, context);`),
);
await import("@modelcontextprotocol/conformance/dist/index.js");
