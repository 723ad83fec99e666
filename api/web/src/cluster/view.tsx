import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { canReachNodes, chat, errorText, nodes, timeWithSecondsOf } from "../chat.js";
import { BackupsView } from "./backups.js";
import { Metrics } from "./metrics.js";
import { usePolling } from "./polling.js";
import { language, t } from "../texts.js";
import { type Cluster, type LeaderChange, MINUTES, type ClusterStats, sendRateOf, addReading } from "./stats.js";

const TIMEOUT_MS = 2000;

async function metricsOf({ id, client_url }: Cluster["nodes"][number]): Promise<[number, Metrics][]> {
  if (!canReachNodes) {
    return [];
  }
  try {
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const get = (headers: Record<string, string>) =>
      fetch(`${client_url}/metrics`, { signal, headers, cache: "no-store", credentials: "omit" });
    let response = await get({});
    // A node with `--metrics-addr` shows its metrics only to admins.
    const { token } = chat.quorate.sessions;
    if (response.status === 401 && token !== undefined && nodes.includes(client_url)) {
      response = await get({ Authorization: `Bearer ${token}` });
    }
    return response.ok ? [[id, new Metrics(await response.text())]] : [];
  } catch {
    // The node is down or refuses cross-origin requests. Its metrics are shown as missing.
    return [];
  }
}

/** Polls all nodes every second while the component is mounted. */
function useCluster(): { stats: ClusterStats | undefined; problem: string } {
  const [stats, setStats] = useState<ClusterStats | undefined>(undefined);
  const [problem, setProblem] = useState("");
  usePolling(async (signal) => {
    try {
      const cluster = await chat.quorate.get("/v1/cluster", { signal, deadlineMs: TIMEOUT_MS });
      const metrics = new Map((await Promise.all(cluster.nodes.map(metricsOf))).flat());
      setStats((before) => addReading(before, { at: Date.now(), cluster, metrics }));
      setProblem("");
    } catch (error) {
      setProblem(`${t.clusterFailed} ${errorText(error)}`);
    }
  });
  return { stats, problem };
}

export function ClusterView(): VNode {
  const { stats, problem } = useCluster();
  return (
    <div class="cluster">
      <p class="qr-problem">{problem}</p>
      {stats && <Overview stats={stats} />}
    </div>
  );
}

function Overview({ stats }: { stats: ClusterStats }): VNode {
  const { cluster } = stats.now;
  return (
    <>
      <p class="summary">{cluster.leader === undefined ? t.noLeader : t.tolerates(cluster.failures_tolerated)}</p>
      <ul class="nodes">
        {cluster.nodes.map((node) => (
          <Node key={node.id} node={node} stats={stats} />
        ))}
      </ul>
      <BackupsView />
      {canReachNodes ? (
        <section>
          <h2>
            {t.lastMinutes(MINUTES)}: {number(stats.sends.at(-1)?.rate ?? 0)}
          </h2>
          <Chart stats={stats} />
        </section>
      ) : (
        <p>{t.noMetrics}</p>
      )}
      <section>
        <h2>{t.leaderChanges}</h2>
        {stats.changes.length === 0 && <p>{t.noLeaderChanges}</p>}
        <ul class="changes" aria-live="polite">
          {stats.changes.map((change) => (
            <li key={change.at}>
              <time>{timeWithSecondsOf(change.at)}</time> {describe(change)}
            </li>
          ))}
        </ul>
      </section>
      {cluster.changes.length > 0 && (
        <section>
          <h2>{t.changes}</h2>
          <ul class="changes">
            {cluster.changes.map(({ node, step, detail }) => (
              <li key={node}>
                {t.node} {node}: {step}. {detail}
              </li>
            ))}
          </ul>
        </section>
      )}
    </>
  );
}

function describe({ leader, before, cause = "", slowest, refused }: LeaderChange): string {
  return [
    before === undefined ? t.newLeader(leader) : t.newLeaderAfter(leader, before),
    t.causes[cause],
    slowest === undefined ? undefined : t.slowest(seconds(slowest)),
    canReachNodes ? t.refused(refused) : undefined,
  ]
    .filter((sentence) => sentence !== undefined)
    .join(" ");
}

function Node({ node, stats }: { node: Cluster["nodes"][number]; stats: ClusterStats }): VNode {
  const metrics = stats.now.metrics.get(node.id);
  const state = node.role === "learner" ? "learner" : node.state;
  const fsyncs = metrics?.sum("quorate_log_fsync_seconds_count") ?? 0;
  const sends = sendRateOf(node.id, stats);
  const facts: [string, string | undefined][] = [
    [t.sends, sends === undefined ? undefined : number(sends)],
    [t.lag, node.state === "unreachable" ? undefined : t.entries(number(node.lag))],
    [t.diskUsed, metrics && bytes(metrics.sum("quorate_disk_bytes"))],
    [t.diskFree, metrics && bytes(metrics.sum("quorate_disk_free_bytes"))],
    [t.fsync, metrics && fsyncs > 0 ? seconds(metrics.sum("quorate_log_fsync_seconds_sum") / fsyncs) : undefined],
    [t.memory, metrics && bytes(metrics.sum("process_resident_memory_bytes"))],
    [t.streams, metrics && number(metrics.sum("quorate_http_streams"))],
  ];
  const shown = canReachNodes ? facts : facts.filter(([name]) => name === t.lag);
  return (
    <li class={`node is-${state}`}>
      <h2>
        {t.node} {node.id} <span class="qr-badge">{t.states[state] ?? state}</span>
      </h2>
      <small>{node.client_url}</small>
      <dl>
        {shown.map(([name, value]) => (
          <div key={name}>
            <dt>{name}</dt>
            <dd>{value ?? "–"}</dd>
          </div>
        ))}
      </dl>
    </li>
  );
}

const WIDTH = 600;
const HEIGHT = 120;

function Chart({ stats: { now, sends, changes } }: { stats: ClusterStats }): VNode {
  const most = Math.max(...sends.map(({ rate }) => rate), 1);
  const x = (at: number) => WIDTH * (1 - (now.at - at) / (MINUTES * 60_000));
  const points = sends.map(({ at, rate }) => `${x(at).toFixed(1)},${(HEIGHT * (1 - rate / most)).toFixed(1)}`);
  const last = number(sends.at(-1)?.rate ?? 0);
  return (
    <figure>
      <svg viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" role="img" aria-label={`${t.sends}: ${last}`}>
        {changes.map(({ at }) => (
          <line key={at} x1={x(at)} x2={x(at)} y1="0" y2={HEIGHT} />
        ))}
        <polyline points={points.join(" ")} />
      </svg>
      <figcaption>{number(most)}</figcaption>
    </figure>
  );
}

function number(value: number): string {
  return value.toLocaleString(language.value, { maximumFractionDigits: value < 10 ? 1 : 0 });
}

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB"];

function bytes(count: number): string {
  const power = count < 1 ? 0 : Math.min(Math.floor(Math.log2(count) / 10), UNITS.length - 1);
  return `${number(count / 1024 ** power)} ${UNITS[power]}`;
}

function seconds(value: number): string {
  return value < 1 ? `${number(value * 1000)} ms` : `${number(value)} s`;
}
