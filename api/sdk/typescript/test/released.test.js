// The program that was written against a released client runs unchanged. `npm run check` checks its types against the
// sources; `npm test` compiles it against the built package. jepsen-like-tests/released/SHA256SUMS guards it.

import { test } from "node:test";
import { ROOT_TOKEN, startCluster } from "./cluster.js";
import { run } from "./released/dist/c424683.js";

test("the program of commit c424683 runs", { timeout: 120_000 }, async (context) => {
  const cluster = await startCluster();
  context.after(() => cluster.stop());
  await run(cluster.urls, ROOT_TOKEN);
});
