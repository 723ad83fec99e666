import type { Node } from "./nodes.js";
import { sleep } from "../util/time.js";
import { uncached } from "../util/fetch.js";
import { withTimeLimit } from "../util/abort.js";

/** How long a leader may be silent before the cluster replaces it, with default settings. */
const SILENCE_MS = 400;
/** The first pause between two rounds of asking the other nodes. Each later pause is twice as long. */
const PAUSE_MIN_MS = 50;
/** The longest pause. It lets the waiter of a lock ask the new leader before that drops the waiters of the old one. */
const PAUSE_MAX_MS = 1000;
/** How long a node has to tell its id. */
const IDENTIFY_MS_MAX = 2000;

/** Asks the URL for its node's id. No call waits for this, so a node that cannot be reached delays nothing. */
export async function identify(node: Node): Promise<void> {
  node.id = (await withTimeLimit(IDENTIFY_MS_MAX, (signal) => probe(node, signal))).get("x-quorate-node") ?? undefined;
}

/**
 * Calls `onReplaced` if another node names a new leader while a request waits for the old one. A machine that has lost
 * its power closes no connection, so the request would otherwise wait for its time-out. Ends when `signal` aborts.
 * A long poll is expected to wait, so the other nodes are asked less often.
 */
export async function watchLeader(
  leaderId: string,
  others: readonly Node[],
  isLongPoll: boolean,
  signal: AbortSignal,
  onReplaced: () => void,
): Promise<void> {
  const ask = async (node: Node) => {
    const headers = await probe(node, signal);
    const named = headers.get("x-quorate-leader");
    // A node that names itself may be an earlier leader that was cut off.
    if (named && named !== leaderId && named !== headers.get("x-quorate-node") && !signal.aborted) {
      onReplaced();
    }
  };
  try {
    await sleep(isLongPoll ? PAUSE_MAX_MS : SILENCE_MS, signal);
    for (let pauseMs = isLongPoll ? PAUSE_MAX_MS : PAUSE_MIN_MS; others.length > 0; pauseMs *= 2) {
      void Promise.allSettled(others.map(ask));
      await sleep(Math.min(pauseMs, PAUSE_MAX_MS), signal);
    }
  } catch {
    // The request has ended.
  }
}

async function probe({ url }: Node, signal: AbortSignal): Promise<Headers> {
  const response = await fetch(`${url}/livez`, { ...uncached(), credentials: "omit", signal });
  await response.text();
  return response.headers;
}
