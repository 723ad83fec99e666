// Checks that the programs written against released clients still run unchanged. `npm run check` type-checks them
// against the sources, and `npm test` compiles them against the built package. Their checksums in
// jepsen-like-tests/released/SHA256SUMS prevent edits.

import { test } from "node:test";
import { ROOT_TOKEN, startCluster } from "./cluster.js";

test("the released programs run", { timeout: 240_000 }, async (context) => {
  const cluster = await startCluster();
  context.after(() => cluster.stop());
  // Only the first one needs an empty cluster.
  for (const commit of ["c424683", "1623fa55", "709bae26"]) {
    const { run } = await import(`./released/dist/${commit}.js`);
    await context.test(`commit ${commit}`, () => run(cluster.urls, ROOT_TOKEN));
  }
});
