// Computes the statistics of the admin's cluster view from consecutive readings of the nodes' metrics.

import type { components } from "@quorate/client";
import type { Metrics } from "./metrics.js";

export type Cluster = components["schemas"]["Cluster"];

export interface Reading {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly cluster: Cluster;
  /** The metrics of the nodes that responded, by node id. */
  readonly metrics: ReadonlyMap<number, Metrics>;
}

export interface LeaderChange {
  readonly at: number;
  readonly leader: number;
  readonly before: number | undefined;
  /** `failover`, `transfer` or `timeout`. */
  readonly cause: string | undefined;
  /** An upper bound, in seconds, on the slowest message request. `undefined` if there were no such requests. */
  readonly slowest: number | undefined;
  /** The number of requests that nodes rejected with 503 or 504. Clients retry them. */
  readonly refused: number;
}

export interface ClusterStats {
  readonly now: Reading;
  readonly before: Reading | undefined;
  readonly sends: readonly { readonly at: number; readonly rate: number }[];
  /** The leader changes, newest first. */
  readonly changes: readonly LeaderChange[];
  /** The last reading before the newest leader change. */
  readonly base: Reading | undefined;
}

export const MINUTES = 3;
const HISTORY_MS = MINUTES * 60_000;
const CHANGES_MAX = 20;
/** Slow and rejected requests within this time after a leader change are attributed to it. */
const EFFECT_MS = 5000;

const MESSAGES = "/v1/rooms/{room}/messages";

/** Returns the number of messages that a node has accepted since it started, over HTTP and WebSockets. */
function sentCount(metrics: Metrics): number {
  const count = (route: string, method: string, status: string) =>
    metrics.sum("quorate_http_requests_total", { route, method, status });
  return count(MESSAGES, "POST", "201") + count("/v1/ws", "send", "201");
}

function rejectedCount(metrics: Metrics): number {
  return ["503", "504"].reduce((sum, status) => sum + metrics.sum("quorate_http_requests_total", { status }), 0);
}

/** Returns a counter's increase, summed over the nodes in both readings. A counter reset by a restart adds 0. */
function increase(before: Reading, now: Reading, count: (metrics: Metrics) => number): number {
  return [...now.metrics].reduce((sum, [id, metrics]) => {
    const earlier = before.metrics.get(id);
    return sum + (earlier ? Math.max(count(metrics) - count(earlier), 0) : 0);
  }, 0);
}

export function sendRateOf(id: number, { before, now }: Pick<ClusterStats, "before" | "now">): number | undefined {
  const [earlier, metrics] = [before?.metrics.get(id), now.metrics.get(id)];
  if (!before || !earlier || !metrics) {
    return undefined;
  }
  return (Math.max(sentCount(metrics) - sentCount(earlier), 0) * 1000) / (now.at - before.at);
}

/** Returns an upper bound on the duration of the slowest message request between two readings. */
function slowestBetween(before: Reading, now: Reading): number | undefined {
  const name = "quorate_http_request_seconds_bucket";
  const bounds = [...now.metrics.values()].flatMap((metrics) => metrics.labels(name, "le"));
  const upTo = (le: string) => increase(before, now, (metrics) => metrics.sum(name, { route: MESSAGES, le }));
  const all = upTo("+Inf");
  const fitting = bounds.filter((le) => upTo(le) === all).map((le) => (le === "+Inf" ? Infinity : Number(le)));
  return all === 0 ? undefined : Math.min(...fitting);
}

export function addReading(stats: ClusterStats | undefined, now: Reading): ClusterStats {
  const before = stats?.now;
  if (!stats || !before) {
    return { now, before: undefined, sends: [], changes: [], base: undefined };
  }
  const rate = (increase(before, now, sentCount) * 1000) / (now.at - before.at);
  const sends = [...stats.sends, { at: now.at, rate }].filter(({ at }) => now.at - at < HISTORY_MS);
  let { changes, base } = stats;
  const { leader } = now.cluster;
  const last = changes[0]?.leader ?? before.cluster.leader;
  if (leader !== undefined && leader !== last) {
    base = before;
    const change = { at: now.at, leader, before: last, cause: undefined, slowest: undefined, refused: 0 };
    changes = [change, ...changes].slice(0, CHANGES_MAX);
  }
  const [latest, ...earlier] = changes;
  if (latest && base && now.at - latest.at < EFFECT_MS) {
    changes = [{ ...latest, ...effectOf(base, now, latest.leader) }, ...earlier];
  }
  return { now, before, sends, changes, base };
}

function effectOf(base: Reading, now: Reading, leader: number): Pick<LeaderChange, "cause" | "slowest" | "refused"> {
  const name = "quorate_elections_won_total";
  const [earlier, metrics] = [base.metrics.get(leader), now.metrics.get(leader)];
  const cause = metrics
    ?.labels(name, "cause")
    .find((one) => metrics.sum(name, { cause: one }) > (earlier?.sum(name, { cause: one }) ?? 0));
  return { cause, slowest: slowestBetween(base, now), refused: increase(base, now, rejectedCount) };
}
