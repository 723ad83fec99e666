//! How a process comes up and goes down.

use std::os::fd::AsFd;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use anyhow::{Context, anyhow, bail};
use openraft::async_runtime::WatchReceiver;
use prometheus::Registry;
use quorate_api::tls::{ServerTls, TlsMetrics};
use quorate_api::{ApiConfig, Limits, SharedReplica};
use quorate_state_machine::{Home, RunId};
use quorate_storage::files::FileDir;
use quorate_storage::log::{DiskLog, LogOptions};
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{RocksState, StateOptions, StateStore};
use quorate_storage::{FatalHook, aside};
use socket2::SockRef;
use tokio::net::TcpListener;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::audit::{Audit, Output, Stalled};
use crate::awaiting_peers::AwaitingPeers;
use crate::clock::wall_ms;
use crate::config::Config;
use crate::descriptors;
use crate::files::Files;
use crate::founding::{Founder, found_reporting_to};
use crate::join::Joining;
use crate::metrics::Metrics;
use crate::newest_backups::{Shown, newest_backups};
use crate::node::NodeCore;
use crate::peer_gauges::PeerGauges;
use crate::peer_notes;
use crate::peers::tls::Tls;
use crate::peers::transport::{BoxListener, SharedTransport, Tcp};
use crate::self_replacement;
use crate::settings_metrics;
use crate::start::{Parts, start_in};
use crate::stores::open_stores;
use crate::supervisor::Supervisor;
use crate::tasks::tell_last;

/// Kept beyond what the API gives to requests in progress, so that it is the API that ends them, and then tells the audit
/// of them.
const DRAIN_MARGIN: Duration = Duration::from_secs(2);
/// No disk that will ever answer takes so long over a synced write.
const HUNG_FOR_GOOD: Duration = Duration::from_secs(30);
/// A process that cannot go on has ended by then, one way or the other.
const END_WITHIN: Duration = Duration::from_secs(5);
/// How often sizes on disk and in memory are measured.
const MEASURE_EVERY: Duration = Duration::from_secs(1);
/// Connections that wait to be accepted; the kernel's `somaxconn` caps it. Beyond it a client waits a second and tries again.
const BACKLOG: i32 = 4096;

type Core = NodeCore<RocksState>;

/// Runs a node until a signal ends it (`Ok`) or it cannot go on (`Err`). `lines_dropped` says how many lines could not be
/// logged since the process started.
pub async fn run(config: Config, lines_dropped: impl Fn() -> u64 + Send + Sync + 'static) -> anyhow::Result<()> {
    run_as(Joining::Added, config, lines_dropped).await
}

/// As [`run`], but a node whose directory is empty takes the place of the member at its own address
/// (see [`self_replacement`]).
pub async fn run_replacing_if_empty(
    config: Config,
    lines_dropped: impl Fn() -> u64 + Send + Sync + 'static,
) -> anyhow::Result<()> {
    let config = self_replacement::choose_id(config).await?;
    let data_dir = config.data_dir.clone();
    let ended = run_as(Joining::AtOwnAddress, config, lines_dropped).await;
    ended.map_err(|error| self_replacement::note_end(&data_dir, error))
}

async fn run_as(
    joining: Joining,
    config: Config,
    lines_dropped: impl Fn() -> u64 + Send + Sync + 'static,
) -> anyhow::Result<()> {
    let (fatal_tx, mut fatal_rx) = mpsc::unbounded_channel::<String>();
    let on_fatal: FatalHook = Arc::new(move |reason: String| {
        end_for_sure(reason.clone());
        // The first reason ends the process; nobody is left to hear the others.
        let _ = fatal_tx.send(reason);
    });

    let audit = config.audit.as_ref().map(Output::open).transpose()?;
    // Addresses first: a port that is taken is the commonest mistake, and nothing is touched yet.
    let client_listener = listen(config.client_addr, "client").await?;
    let peer_listener = listen(config.peer_addr, "peer").await?;

    let registry = Registry::new();
    let (client_tls, transport) = open_tls(&config, &registry)?;

    let mut limits = Limits {
        user_requests_per_s: config.user_rate_limit,
        user_requests_burst: config.user_rate_burst,
        file_bytes_max: config.file_bytes_max,
        file_quota_bytes: config.file_quota,
        ..Limits::default()
    };
    // Before the stores, which size their own use of descriptors by the limit.
    descriptors::fit(&mut limits);
    crate::heap::limit_glibc_retention();

    let node_dir = Arc::new(NodeDir::open(&config.data_dir, config.id)?);
    if let Some(refusal) = NodeDir::refusal_in(&config.data_dir).context("failed to read the file REFUSED")? {
        bail!(refusal);
    }
    let metrics = Metrics::new(&registry).context("failed to set up metrics")?;
    settings_metrics::register(&config, &registry).context("failed to set up the metrics of settings")?;
    let state = StateOptions {
        block_cache_bytes: usize::try_from(config.block_cache_bytes).context("block-cache-bytes")?,
        ..StateOptions::default()
    };
    let fsync = metrics.fsync.clone();
    let log = LogOptions {
        on_sync: Some(Arc::new(move |took, entries| fsync.observe(took, entries))),
        ..LogOptions::default()
    };
    let (state, log) = open_stores(&node_dir, state, log, config.cluster_version_max, on_fatal.clone())?;

    let file_dir = FileDir::open(&node_dir.files_dir()).context("failed to clean up unfinished uploads")?;

    let identity = node_dir.identity();
    let store_cluster_id = node_dir.clone();
    let mut peer_listener: BoxListener = Box::new(peer_listener);
    let mut parts = Parts {
        store_id: u128::from_str_radix(&identity.store_id, 16)
            .context("the data directory's store id is not a number")?,
        run: RunId(uuid::Uuid::new_v4().as_u128()),
        wall: Arc::new(wall_ms),
        transport,
        cluster_id: identity.cluster_id,
        on_cluster_id: Arc::new(move |id| Ok(aside(|| store_cluster_id.set_cluster_id(id))?)),
        log: log.clone(),
        state: state.clone(),
        snapshot_dir: node_dir.tmp_dir().join("snapshot"),
        free_bytes: {
            let node_dir = node_dir.clone();
            Arc::new(move || aside(|| node_dir.free_bytes()))
        },
        oldest_unsynced: {
            let log = log.clone();
            Arc::new(move || log.oldest_unsynced())
        },
        metrics: metrics.clone(),
        on_fatal,
    };
    let supervisor = Supervisor::from_environment().map(Arc::new);
    let mut termination = Termination::listen()?;
    if let Some(from) = node_dir.seed() {
        let founder = Founder {
            store_id: parts.store_id,
            run: parts.run.0,
            from,
            transport: parts.transport.clone(),
            metrics: metrics.peers.clone(),
            supervisor: supervisor.clone(),
        };
        // It may wait for the other nodes for days.
        let (waits_for, missing) = watch::channel(Vec::new());
        let home = Home {
            node: config.id,
            run: parts.run,
        };
        let _http = serve_meanwhile(&config, &client_listener, &limits, AwaitingPeers::new(home, missing))?;
        let cluster_id = tokio::select! {
            founded = found_reporting_to(waits_for, &config, founder, &mut peer_listener, &state, &log) => founded?,
            signal = termination.next() => {
                tracing::info!(signal, "the node stops before its cluster has begun");
                log.close();
                return Ok(());
            }
        };
        node_dir.leave_seed(&cluster_id)?;
        parts.cluster_id = Some(cluster_id);
    }
    let parts_fatal = parts.on_fatal.clone();
    let stop_peers = CancellationToken::new();
    let core = start_in(
        Some(node_dir.clone()),
        joining,
        &config,
        peer_listener,
        parts,
        stop_peers.clone(),
    )
    .await?;
    Files::start(&core, file_dir, &registry, &metrics).context("failed to set up the metrics of files")?;
    let _hang_watch = HangWatch::start(log.clone(), parts_fatal)?;
    let _search = crate::search::start(&config, &core, &node_dir, &registry, &metrics)?;
    let gauges = Gauges {
        core: core.clone(),
        log: log.clone(),
        node_dir: node_dir.clone(),
        lines_dropped: Box::new(lines_dropped),
        audit: audit.as_ref().map(Output::stalled),
        backups: Shown::new(&registry)?,
        peers: PeerGauges::new(&registry).context("failed to set up the metrics of peers")?,
    };
    let audit = Audit::start(core.clone(), audit);
    tokio::spawn(gauges.keep_current(metrics));
    let stop_http = CancellationToken::new();
    let api = ApiConfig {
        registry,
        limits,
        accounts: config.accounts.clone(),
    };
    let drain_timeout = api.limits.shutdown_grace + DRAIN_MARGIN;
    let mut http = spawn_http(client_listener, client_tls, core.clone(), api, &stop_http);
    tracing::info!(
        node = config.id, client_addr = %config.client_addr, peer_addr = %config.peer_addr,
        data_dir = %config.data_dir.display(), version = env!("CARGO_PKG_VERSION"), "node started"
    );
    if let Some(supervisor) = &supervisor {
        tokio::spawn(supervisor.clone().keep_informed(core.clone()));
    }

    tokio::select! {
        reason = fatal_rx.recv() => {
            // Nothing is waited for: what is not durable now was never acknowledged. (RocksDB flushes the state when it is closed,
            // and `end_for_sure` bounds that.)
            let reason = reason.unwrap_or_else(|| "the node stopped for no stated reason".to_owned());
            return Err(core.fatal_error(reason));
        }
        ended = &mut http => {
            ended.context("the HTTP server panicked")?.context("the HTTP server failed")?;
            bail!("the HTTP server ended");
        }
        signal = termination.next() => tracing::info!(signal, "shutting down"),
    }

    if let Some(supervisor) = &supervisor {
        supervisor.say_stopping();
    }
    // A second signal does not wait.
    let shut_down = async {
        audit.finish().await;
        shut_down(&core, &stop_http, &stop_peers, http, drain_timeout).await;
        peer_notes::store(&core, node_dir.clone()).await;
    };
    tokio::select! {
        () = shut_down => {}
        Some(reason) = fatal_rx.recv() => bail!(reason),
        _ = termination.next() => {
            end_for_sure("ended by a second signal".to_owned());
            bail!("ended by a second signal");
        }
    }
    log.close();
    if let Ok(reason) = fatal_rx.try_recv() {
        bail!(reason);
    }
    state.sync().context("failed to flush the state")?;
    tracing::info!("node stopped");
    Ok(())
}

fn spawn_http(
    listener: TcpListener,
    tls: Option<ServerTls>,
    replica: SharedReplica,
    api: ApiConfig,
    stop: &CancellationToken,
) -> JoinHandle<std::io::Result<()>> {
    let stopped = stop.clone().cancelled_owned();
    match tls {
        Some(tls) => tokio::spawn(quorate_api::serve_tls(listener, tls, replica, api, stopped)),
        None => tokio::spawn(quorate_api::serve(listener, replica, api, stopped)),
    }
}

/// Serves HTTP on a copy of the listener, with metrics of its own, until the result is dropped.
fn serve_meanwhile(
    config: &Config,
    listener: &TcpListener,
    limits: &Limits,
    replica: AwaitingPeers,
) -> anyhow::Result<DropGuard> {
    let copy = listener.as_fd().try_clone_to_owned();
    let copy = copy.and_then(|socket| TcpListener::from_std(socket.into()));
    let copy = copy.context("failed to serve the client address")?;
    let registry = Registry::new();
    let (tls, _) = open_tls(config, &registry)?;
    let api = ApiConfig {
        registry,
        limits: limits.clone(),
        accounts: config.accounts.clone(),
    };
    let stop = CancellationToken::new();
    spawn_http(copy, tls, Arc::new(replica), api, &stop);
    Ok(stop.drop_guard())
}

/// Ends the process even if a thread hangs in the kernel, on a disk that never answers: the way out
/// through `main` waits for all threads, because RocksDB's must not be at work while statics are taken down.
fn end_for_sure(reason: String) {
    let watchdog = std::thread::Builder::new().name("last-resort".to_owned());
    let spawned = watchdog.spawn(move || {
        std::thread::sleep(END_WITHIN);
        tell_last(format!("quorate: {reason}; a thread hangs, so the process is killed"));
        // Nothing of this process runs any more after it, unlike with `abort` or `exit`.
        let _ = nix::sys::signal::raise(nix::sys::signal::Signal::SIGKILL);
    });
    if let Err(error) = spawned {
        tracing::warn!(%error, "nobody watches whether the process ends");
    }
}

/// A disk that hangs may take along the threads of the runtime, and with them the watch that hands leadership
/// over (see `disk`). This one has a thread of its own.
struct HangWatch {
    /// Closed to end the thread.
    stop: Option<std::sync::mpsc::Sender<()>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl HangWatch {
    fn start(log: DiskLog, on_fatal: FatalHook) -> anyhow::Result<Self> {
        let (stop, stopped) = std::sync::mpsc::channel::<()>();
        let watch = move || {
            while let Err(std::sync::mpsc::RecvTimeoutError::Timeout) = stopped.recv_timeout(MEASURE_EVERY) {
                if log.oldest_unsynced().is_some_and(|age| age >= HUNG_FOR_GOOD) {
                    let seconds = HUNG_FOR_GOOD.as_secs();
                    on_fatal(format!(
                        "the disk hangs: a write of the log has not come back within {seconds} s"
                    ));
                    return;
                }
            }
        };
        let thread = std::thread::Builder::new().name("hang-watch".to_owned()).spawn(watch);
        Ok(Self {
            stop: Some(stop),
            thread: Some(thread.context("failed to start a thread")?),
        })
    }
}

impl Drop for HangWatch {
    fn drop(&mut self) {
        // It owns a handle of the log, which must be closed before the process ends.
        drop(self.stop.take());
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the watch for a hanging disk has panicked");
        }
    }
}

/// How clients are served, and how peers are reached.
fn open_tls(config: &Config, registry: &Registry) -> anyhow::Result<(Option<ServerTls>, SharedTransport)> {
    let (tls, metrics) = (&config.tls, TlsMetrics::new(registry));
    let client = match &tls.client {
        Some(files) => {
            let opened = ServerTls::open_at(&config.advertise_client_url, files, tls.optional, metrics.clone());
            Some(opened.map_err(|why| anyhow!("tls-cert: {why}"))?)
        }
        None => None,
    };
    let transport: SharedTransport = match &tls.peer {
        Some(files) => Arc::new(Tls::open(files, config.id, tls.optional, metrics)?),
        None => Arc::new(Tcp),
    };
    Ok((client, transport))
}

async fn listen(addr: std::net::SocketAddr, what: &str) -> anyhow::Result<TcpListener> {
    let bound = TcpListener::bind(addr).await;
    bound
        .and_then(|listener| SockRef::from(&listener).listen(BACKLOG).map(|()| listener))
        .with_context(|| format!("failed to listen on the {what} address {addr}"))
}

async fn shut_down(
    core: &Arc<Core>,
    stop_http: &CancellationToken,
    stop_peers: &CancellationToken,
    http: JoinHandle<std::io::Result<()>>,
    drain_timeout: Duration,
) {
    core.hand_over().await;
    core.stopping.cancel();
    stop_http.cancel();
    if tokio::time::timeout(drain_timeout, http).await.is_err() {
        tracing::warn!("requests were still in progress when their time was up");
    }
    if let Err(error) = core.raft.shutdown().await {
        tracing::warn!(%error, "the Raft core did not stop cleanly");
    }
    stop_peers.cancel();
}

/// What tells the process to end, from now on: nothing that comes while nobody waits is lost.
struct Termination {
    term: Signal,
    int: Signal,
}

impl Termination {
    fn listen() -> anyhow::Result<Self> {
        Ok(Self {
            term: signal(SignalKind::terminate()).context("failed to listen for signals")?,
            int: signal(SignalKind::interrupt()).context("failed to listen for signals")?,
        })
    }

    async fn next(&mut self) -> &'static str {
        tokio::select! {
            _ = self.term.recv() => "SIGTERM",
            _ = self.int.recv() => "SIGINT",
        }
    }
}

/// What is looked at now and then, for the metrics.
struct Gauges {
    core: Arc<Core>,
    log: DiskLog,
    node_dir: Arc<NodeDir>,
    lines_dropped: Box<dyn Fn() -> u64 + Send + Sync>,
    audit: Option<Stalled>,
    backups: Shown,
    peers: PeerGauges,
}

impl Gauges {
    async fn keep_current(mut self, metrics: Metrics) {
        let core = self.core.clone();
        let mut leadership = core.raft.server_metrics();
        let mut last_leader = None;
        let mut ticks = tokio::time::interval(MEASURE_EVERY);
        loop {
            let leader = leadership.borrow_and_update().current_leader;
            if leader.is_some() && leader != last_leader {
                if last_leader.is_some() {
                    metrics.leader_changes.inc();
                }
                last_leader = leader;
                tracing::info!(leader, "leader is known");
            }
            let live = core.live_leader();
            metrics.has_leader.set(i64::from(live.is_some()));
            metrics.is_leader.set(i64::from(live == Some(core.book.id)));
            tokio::select! {
                changed = leadership.changed() => if changed.is_err() { return },
                _ = ticks.tick() => aside(|| self.read(&metrics)),
            }
        }
    }

    fn read(&mut self, metrics: &Metrics) {
        let Self {
            core,
            log,
            node_dir,
            lines_dropped,
            audit,
            backups,
            peers,
        } = self;
        peers.update(core);
        let gauge = |value: u64| i64::try_from(value).unwrap_or(i64::MAX);
        {
            let raft = core.raft.metrics();
            let raft = raft.borrow_watched();
            metrics.term.set(gauge(raft.current_term));
            metrics.last_log_index.set(gauge(raft.last_log_index.unwrap_or(0)));
            metrics
                .committed_index
                .set(gauge(raft.local_committed.map_or(0, |id| id.index)));
        }
        metrics.applied_index.set(gauge(core.applied.borrow().index()));
        let log = log.stats();
        metrics
            .disk_bytes
            .with_label_values(&["log"])
            .set(gauge(log.disk_bytes));
        metrics.log_retained_bytes.set(gauge(log.retained_bytes));
        let snapshots = node_dir.unshared_tmp_bytes();
        metrics
            .disk_bytes
            .with_label_values(&["snapshot"])
            .set(gauge(snapshots));
        metrics.disk_low.set(i64::from(core.disk.is_low()));
        let stalled_s = audit.as_ref().map_or(0, Stalled::seconds);
        metrics.audit_stalled_seconds.set(gauge(stalled_s));
        // A state that cannot be read ends the node at its next request.
        if let Ok(newest) = core.state.read(newest_backups) {
            backups.set(newest);
        }
        let transfers = &core.pool.transfers;
        metrics
            .snapshot_sent_bytes
            .set(gauge(transfers.sent_bytes.load(Ordering::Relaxed)));
        metrics
            .snapshot_received_bytes
            .set(gauge(transfers.received_bytes.load(Ordering::Relaxed)));
        let state = core.state.stats();
        metrics
            .disk_bytes
            .with_label_values(&["state"])
            .set(gauge(state.disk_bytes));
        for (of, bytes) in [
            ("recent_entries", log.cache_bytes),
            ("memtables", state.memtable_bytes),
            ("blocks", state.block_cache_bytes),
        ] {
            metrics.kept_bytes.with_label_values(&[of]).set(gauge(bytes));
        }
        if let Ok(free) = node_dir.free_bytes() {
            metrics.disk_free_bytes.set(gauge(free));
        }
        if let Some(bytes) = resident_bytes(Path::new("/proc/self/status")) {
            metrics.memory_bytes.set(gauge(bytes));
        }
        let dropped = &metrics.stderr_lines_dropped;
        let lately = lines_dropped().saturating_sub(dropped.get());
        if lately > 0 {
            dropped.inc_by(lately);
            // Said again as long as this line is dropped too: whoever reads the log knows of each gap.
            tracing::warn!(
                lately,
                total = dropped.get(),
                "log lines were dropped: nobody read them in time"
            );
        }
    }
}

/// Not from `statm`, which counts pages: their size differs from machine to machine.
fn resident_bytes(status: &Path) -> Option<u64> {
    let text = std::fs::read_to_string(status).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kib: u64 = line.trim().strip_suffix(" kB")?.parse().ok()?;
    Some(kib * 1024)
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    use super::*;

    /// With the default backlog of 128, the kernel would ignore the later connections.
    #[tokio::test]
    async fn a_burst_of_connections_waits_to_be_accepted() {
        let cap = std::fs::read_to_string("/proc/sys/net/core/somaxconn").unwrap();
        let listener = listen(([127, 0, 0, 1], 0).into(), "client").await.unwrap();
        let address = listener.local_addr().unwrap();
        let connect = |_| std::net::TcpStream::connect_timeout(&address, Duration::from_secs(10));
        let count = cap.trim().parse::<usize>().unwrap().min(300);
        let connected: std::io::Result<Vec<_>> = (0..count).map(connect).collect();
        assert_eq!(connected.unwrap().len(), count);
    }
}
