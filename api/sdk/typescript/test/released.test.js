// Checks that a program written against a released client still runs unchanged. `npm run check` type-checks it against
// the sources, and `npm test` compiles it against the built package. Its checksum in
// jepsen-like-tests/released/SHA256SUMS prevents edits.

import { test } from "node:test";
import { ROOT_TOKEN, startCluster } from "./cluster.js";
import { run } from "./released/dist/c424683.js";

test("the program of commit c424683 runs", { timeout: 120_000 }, async (context) => {
  const cluster = await startCluster();
  context.after(() => cluster.stop());
  await run(cluster.urls, ROOT_TOKEN);
});
