//! Startup and shutdown of a node's process.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use prometheus::Registry;
use quorate_api::server::metrics::serve_metrics;
use quorate_api::server::tls::ServerTls;
use quorate_api::{ApiConfig, Limits};
use quorate_service::Service;
use quorate_state_machine::{RunId, WaiterNode};
use quorate_storage::files::FileDir;
use quorate_storage::log::{DiskLog, LogOptions};
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{StateOptions, StateStore};
use quorate_storage::{FatalHook, block_in_place};
use tokio::net::TcpListener;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::audit::Output;
use crate::clock::wall_ms;
use crate::config::Config;
use crate::consensus::events::IdRefused;
use crate::keys::dir::{add_known_members, joined};
use crate::keys::renewal;
use crate::lifecycle::awaiting_peers::AwaitingPeers;
use crate::lifecycle::bootstrap_from_state::{SeedNode, bootstrap_with_progress};
use crate::lifecycle::encryption::Encryption;
use crate::lifecycle::join::JoinMode;
use crate::lifecycle::port::Port;
use crate::lifecycle::setting_gauges::SettingGauges;
use crate::lifecycle::start::{Parts, start_in};
use crate::lifecycle::supervisor::Supervisor;
use crate::lifecycle::{descriptors, gauges, policy_warning, self_replacement, setting_gauges};
use crate::metrics::Metrics;
use crate::node::OnDisk;
use crate::peers::transport::BoxListener;
use crate::repair::Restart;
use crate::repair::opening::Opening;
use crate::repair::replacement::replace_if_damaged;
use crate::settings::InForce;
use crate::tasks::print_last_line;

pub use crate::node::options::RunOptions;

/// How much longer shutdown waits than the API's grace period for requests in progress. The margin lets the API cancel
/// those requests itself and record them in the audit log.
const DRAIN_MARGIN: Duration = Duration::from_secs(2);
/// The time after which an unfinished sync means that the disk hangs permanently. No working disk takes this long.
const DISK_HANG_TIMEOUT: Duration = Duration::from_secs(30);
const HANG_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time that the process has to exit after a fatal error, before it kills itself.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs a node until it gets a signal (`Ok`) or a fatal error (`Err`). `lines_dropped` returns how many log lines have
/// been dropped since the process started.
pub async fn run(config: Config, lines_dropped: impl Fn() -> u64 + Send + Sync + 'static) -> anyhow::Result<()> {
    run_with(config, RunOptions::default(), lines_dropped).await
}

/// Like [`run`], but a node whose directory is empty replaces the member at its own address (see [`self_replacement`]).
pub async fn run_replacing_if_empty(
    config: Config,
    lines_dropped: impl Fn() -> u64 + Send + Sync + 'static,
) -> anyhow::Result<()> {
    let options = RunOptions {
        replace_if_empty: true,
        ..RunOptions::default()
    };
    run_with(config, options, lines_dropped).await
}

/// Like [`run`], with further settings.
pub async fn run_with(
    mut config: Config,
    options: RunOptions,
    lines_dropped: impl Fn() -> u64 + Send + Sync + 'static,
) -> anyhow::Result<()> {
    if NodeDir::is_denied_in(&config.data_dir) {
        let dir = config.data_dir.display();
        bail!(
            "this user has no permission to use {dir}: make the node's user its owner (as root: chown -R USER {dir}), \
             and let that user enter the directories above it"
        );
    }
    let (repair, restart) = (options.repair, Arc::new(Restart::default()));
    let joining = match (options.replica, options.replace_if_empty) {
        (true, _) => JoinMode::Replica,
        (_, true) => JoinMode::AtOwnAddress,
        _ => JoinMode::Added,
    };
    let keys = options.keys.clone();
    match &keys {
        Some(keys) => add_known_members(&mut config, &keys.dir)?,
        None if joining == JoinMode::AtOwnAddress => self_replacement::check(&config)?,
        None => {}
    }
    let joined = keys.as_ref().and_then(|keys| joined(&keys.dir));
    let enrolled = joined.filter(|it| !it.has_adopted);
    let run = async {
        let chosen = match joining {
            JoinMode::AtOwnAddress => self_replacement::choose_id(config.clone()).await?,
            _ => self_replacement::keep_id(config.clone()),
        };
        if let Some(keys) = &keys {
            renewal::prepare(&chosen, keys).await?;
        }
        let joining = match joining {
            _ if enrolled.is_some() => JoinMode::Enrolled {
                replaces: enrolled.and_then(|it| it.replaces),
            },
            // Under its configured id, a node with --join replaces nobody unless an operator asks for that.
            JoinMode::AtOwnAddress if chosen.id == config.id && !config.join.is_empty() => JoinMode::Added,
            // The node may have been stopped before it had replaced its predecessor.
            JoinMode::Added if chosen.id != config.id => JoinMode::AtOwnAddress,
            joining => joining,
        };
        Box::pin(run_as(joining, chosen, options, restart.clone(), lines_dropped)).await
    };
    let Err(mut error) = Box::pin(run).await else {
        return Ok(());
    };
    if let Some(keys) = keys.filter(|_| error.is::<IdRefused>())
        && Box::pin(renewal::delete_keys_if_removed(&config, &keys.dir, true)).await
    {
        return Err(error);
    }
    if joining == JoinMode::AtOwnAddress {
        error = self_replacement::mark_if_id_must_change(&config.data_dir, error);
        error = Box::pin(replace_if_damaged(&config, repair, error)).await;
    }
    Err(restart.mark(error))
}

async fn run_as(
    joining: JoinMode,
    config: Config,
    options: RunOptions,
    restart: Arc<Restart>,
    lines_dropped: impl Fn() -> u64 + Send + Sync + 'static,
) -> anyhow::Result<()> {
    let (fatal_tx, mut fatal_rx) = mpsc::unbounded_channel::<String>();
    let on_fatal: FatalHook = Arc::new(move |reason: String| {
        kill_after_timeout(reason.clone());
        // Ignore a send error. The first fatal error stops the process, so the receiver may be gone when a later one is
        // reported.
        let _ = fatal_tx.send(reason);
    });

    let audit = config.audit.as_ref().map(Output::open).transpose()?;
    // Bind the addresses before touching the data directory, because a port in use is the most common mistake.
    let client_port = Port::bind(config.client_addr, "client")?;
    let peer_port = Port::bind(config.peer_addr, "peer")?;
    let metrics_port = options.metrics_addr.map(|addr| Port::bind(addr, "metrics"));
    let metrics_port = metrics_port.transpose()?;

    let registry = Registry::new();
    let encryption = Encryption::open(&config, options.keys.clone(), &registry)?;

    let mut limits = with_user_limits(Limits::for_connections(options.connections_max), &config);
    // Raise the open-file limit before opening the stores, because they use that limit to decide how many files to keep
    // open.
    descriptors::fit_limits(&mut limits);
    crate::heap::limit_glibc_retention();

    let node_dir = Arc::new(NodeDir::open(&config.data_dir, config.id)?);
    if let Some(refusal) = NodeDir::refusal_in(&config.data_dir).context(
        "failed to read the file named `REFUSED` in the data directory (it records that the cluster has \
     excluded this node)",
    )? {
        bail!(refusal);
    }
    let metrics = Metrics::new(&registry).context("failed to set up metrics")?;
    let shown = setting_gauges::register(&options, &registry).context("failed to set up the metrics of settings")?;
    let state = StateOptions {
        block_cache_bytes: usize::try_from(config.block_cache_bytes).context("block-cache-bytes")?,
        ..StateOptions::for_resources(quorate_storage::Resources::detect())
    };
    let fsync = metrics.fsync.clone();
    let log = LogOptions {
        on_sync: Some(Arc::new(move |took, entries| fsync.observe(took, entries))),
        ..LogOptions::default()
    };
    let opening = Opening {
        dir: node_dir.clone(),
        state,
        log,
        cluster_version_max: config.cluster_version_max,
        options: options.repair,
        restart: restart.clone(),
        on_fatal: on_fatal.clone(),
    };
    let (state, log, mode) = opening.open()?;

    let file_dir = FileDir::open(&node_dir.files_dir()).context("failed to clean up unfinished uploads")?;

    let identity = node_dir.identity();
    let store_cluster_id = node_dir.clone();
    // Until here, refused connections have told the followers of a restarted leader that it is gone.
    let mut peer_listener: BoxListener = Box::new(peer_port.listen()?);
    let mut parts = Parts {
        store_id: u128::from_str_radix(&identity.store_id, 16)
            .context("the store id in the data directory's IDENTITY file is not a hexadecimal number")?,
        run: RunId(uuid::Uuid::new_v4().as_u128()),
        wall: Arc::new(wall_ms),
        transport: encryption.transport,
        cluster_id: identity.cluster_id,
        on_cluster_id: Arc::new(move |id| Ok(block_in_place(|| store_cluster_id.set_cluster_id(id))?)),
        log: log.clone(),
        state: state.clone(),
        snapshot_dir: node_dir.tmp_dir().join("snapshot"),
        free_bytes: {
            let node_dir = node_dir.clone();
            Arc::new(move || block_in_place(|| node_dir.free_bytes()))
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
        let founder = SeedNode {
            store_id: parts.store_id,
            run: parts.run.0,
            from,
            transport: parts.transport.clone(),
            metrics: metrics.peers.clone(),
            supervisor: supervisor.clone(),
        };
        // The node may wait for the other nodes for days, so it serves HTTP and handles signals meanwhile.
        let (waits_for, missing) = watch::channel(Vec::new());
        let home = WaiterNode {
            node: config.id,
            run: parts.run,
        };
        let listener = client_port.try_clone()?.listen()?;
        let _http = serve_during_bootstrap(&config, listener, &limits, AwaitingPeers::new(home, missing))?;
        let cluster_id = tokio::select! {
            founded = bootstrap_with_progress(waits_for, &config, founder, &mut peer_listener, &state, &log) => founded?,
            signal = termination.next() => {
                tracing::info!(signal, "stopping before the cluster was bootstrapped");
                log.close();
                return Ok(());
            }
        };
        node_dir.leave_seed(&cluster_id)?;
        parts.cluster_id = Some(cluster_id);
    }

    let stop_peers = CancellationToken::new();
    let on_disk = OnDisk {
        dir: node_dir.clone(),
        log: log.clone(),
        file_dir,
        mode,
        keys: encryption.keys.map(Arc::new),
        options: options.clone(),
        restart: restart.clone(),
        registry: registry.clone(),
    };
    let stop = stop_peers.clone();
    let node = start_in(Some(&on_disk), joining, &config, peer_listener, parts, stop).await?;
    let consensus = &node.subjects.consensus;
    let _hang_watch = DiskWatchdog::start(log.clone(), consensus.on_fatal.clone())?;
    let stalled = audit.as_ref().map(Output::stalled);
    let mut running = on_disk.start(&node.subjects, &config, &metrics, encryption.joins, audit)?;
    if let Some(indexer) = &running.indexer {
        node.search.get_or_init(|| indexer.search());
    }
    if !node.subjects.integrity.lacks_state {
        let warning = policy_warning::warn_unless_chosen(consensus.clone(), node.subjects.settings.current());
        tokio::spawn(warning);
    }
    gauges::spawn(consensus.clone(), &on_disk, metrics, stalled, lines_dropped)?;
    let stop_http = CancellationToken::new();
    let api = ApiConfig {
        registry,
        limits,
        accounts: config.accounts.clone(),
    };
    let drain_timeout = api.limits.shutdown_grace + DRAIN_MARGIN;
    let service = Service::start_with(node.clone(), api, options.service);
    node.subjects.settings.listen(settings_listener(&service, shown));
    tokio::spawn(quorate_service::previews::leader::run(Arc::downgrade(&service)));
    if let Some(port) = metrics_port {
        let serving = serve_metrics(port.listen()?, Arc::downgrade(&service));
        tokio::spawn(stop_http.clone().run_until_cancelled_owned(serving));
    }
    let mut http = spawn_http(client_port.listen()?, encryption.client, service, &stop_http);
    tracing::info!(
        node = config.id, client_addr = %config.client_addr, peer_addr = %config.peer_addr,
        data_dir = %config.data_dir.display(), version = env!("CARGO_PKG_VERSION"),
        commit = crate::this_build::get().commit, "node started"
    );
    if let Some(supervisor) = &supervisor {
        tokio::spawn(supervisor.clone().keep_informed(node.clone()));
    }

    tokio::select! {
        reason = fatal_rx.recv() => {
            // Exit without waiting for anything: a write that is not durable yet was never acknowledged. (RocksDB
            // flushes the state when it is closed, and `kill_after_timeout` limits the time for that.)
            let reason = reason.unwrap_or_else(|| "the node stopped for no stated reason".to_owned());
            // The next start reads the whole log, and finds out whether the node must be replaced.
            if options.repair.replace_if_damaged && (log.has_met_damage() || !node_dir.log_dir().exists()) {
                restart.request();
            }
            return Err(consensus.fatal_error(reason));
        }
        ended = &mut http => {
            ended.context("the HTTP server panicked")?.context("the HTTP server failed")?;
            bail!("the HTTP server stopped unexpectedly");
        }
        signal = termination.next() => tracing::info!(signal, "shutting down"),
    }

    restart.forbid();
    if let Some(supervisor) = &supervisor {
        supervisor.say_stopping();
    }
    // A second signal aborts the graceful shutdown.
    let drain = async {
        stop_http.cancel();
        tokio::time::timeout(drain_timeout, http).await.is_ok()
    };
    tokio::select! {
        () = running.stop(drain, &stop_peers) => {}
        Some(reason) = fatal_rx.recv() => bail!(reason),
        _ = termination.next() => {
            kill_after_timeout("a second signal interrupted the graceful shutdown".to_owned());
            bail!("a second signal interrupted the graceful shutdown");
        }
    }
    log.close();
    if let Ok(reason) = fatal_rx.try_recv() {
        bail!(reason);
    }
    state.sync().context("failed to flush the state database to disk")?;
    tracing::info!("node stopped");
    Ok(())
}

fn with_user_limits(limits: Limits, config: &Config) -> Limits {
    Limits {
        user_requests_per_s: config.user_rate_limit,
        user_requests_burst: config.user_rate_burst,
        file_bytes_max: config.file_bytes_max,
        file_quota_bytes: config.file_quota,
        ..limits
    }
}

/// Returns a function that passes the settings in force on to the service and the metrics.
fn settings_listener(service: &Arc<Service>, gauges: SettingGauges) -> impl Fn(&InForce) + Send + use<> {
    // The service owns the node, which owns this function.
    let service = Arc::downgrade(service);
    move |new| {
        gauges.show(new);
        if let Some(service) = service.upgrade() {
            let limits = with_user_limits(service.limits.clone(), &new.config);
            service.change_settings(&limits, &new.config.accounts, &new.service);
        }
    }
}

fn spawn_http(
    listener: TcpListener,
    tls: Option<ServerTls>,
    service: Arc<Service>,
    stop: &CancellationToken,
) -> JoinHandle<std::io::Result<()>> {
    let stopped = stop.clone().cancelled_owned();
    let matrix = quorate_matrix::router(Arc::clone(&service));
    tokio::spawn(quorate_api::serve_with(listener, tls, service, matrix, stopped))
}

/// Serves HTTP while the node waits to bootstrap its cluster, until the returned guard is dropped. The server uses
/// its own metrics registry.
fn serve_during_bootstrap(
    config: &Config,
    listener: TcpListener,
    limits: &Limits,
    replica: AwaitingPeers,
) -> anyhow::Result<DropGuard> {
    let registry = Registry::new();
    let tls = Encryption::open(config, None, &registry)?.client;
    let api = ApiConfig {
        registry,
        limits: limits.clone(),
        accounts: config.accounts.clone(),
    };
    let stop = CancellationToken::new();
    spawn_http(listener, tls, Service::start(Arc::new(replica), api), &stop);
    Ok(stop.drop_guard())
}

/// Kills the process if it is still running after `EXIT_TIMEOUT`, for example because a thread hangs in the kernel on a
/// dead disk. The normal exit through `main` waits for all threads, because RocksDB's must not run while statics are
/// destroyed.
fn kill_after_timeout(reason: String) {
    let watchdog = std::thread::Builder::new().name("last-resort".to_owned());
    let spawned = watchdog.spawn(move || {
        std::thread::sleep(EXIT_TIMEOUT);
        print_last_line(format!("quorate: {reason}; a thread hangs, so the process is killed"));
        // Unlike `abort` or `exit`, SIGKILL runs no more code of this process.
        let _ = nix::sys::signal::raise(nix::sys::signal::Signal::SIGKILL);
    });
    if let Err(error) = spawned {
        tracing::warn!(%error, "failed to start the watchdog that kills a hanging process");
    }
}

/// A watchdog that stops the node if a log write hangs. It has its own thread, because a hanging disk can block all
/// threads of the runtime, including the task that hands over leadership (see `consensus::disk`).
struct DiskWatchdog {
    /// Dropping this sender stops the thread.
    stop: Option<std::sync::mpsc::Sender<()>>,
    thread: Option<std::thread::JoinHandle<()>>,
}

impl DiskWatchdog {
    fn start(log: DiskLog, on_fatal: FatalHook) -> anyhow::Result<Self> {
        let (stop, stopped) = std::sync::mpsc::channel::<()>();
        let watch = move || {
            while let Err(std::sync::mpsc::RecvTimeoutError::Timeout) = stopped.recv_timeout(HANG_CHECK_INTERVAL) {
                if log.oldest_unsynced().is_some_and(|age| age >= DISK_HANG_TIMEOUT) {
                    let seconds = DISK_HANG_TIMEOUT.as_secs();
                    on_fatal(format!(
                        "the disk hangs: a write of the log has not completed within {seconds} s"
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

impl Drop for DiskWatchdog {
    fn drop(&mut self) {
        // Stop the thread, because it owns a handle of the log, which must be closed before the process exits.
        drop(self.stop.take());
        if let Some(thread) = self.thread.take()
            && thread.join().is_err()
        {
            tracing::error!("the disk watchdog has panicked");
        }
    }
}

/// Listens for SIGTERM and SIGINT from its creation on. A signal is kept even if no task is waiting when it arrives.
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
