//! Executes one torture run, from its start to its report. Start reading at [`run`].
//!
//! Clients run while [`injector`] injects faults according to a [`plan`]. Then all faults are healed, the cluster must
//! recover ([`converge`]), and every room is read from every node. Finally the checkers check the history, and the
//! [`gates`] decide whether enough happened for the verdict to be meaningful.

pub mod converge;
pub mod gates;
pub mod injector;
pub mod measure;
pub mod outcome;
pub mod periods;
pub mod plan;
pub mod progress;
pub mod report;
pub mod settings;
pub mod status;
mod svg;

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result};
use futures::future::BoxFuture;
use serde_json::json;
use tokio::sync::watch;
use tokio::task::JoinSet;

use self::gates::GateSettings;
use self::injector::{InjectorReport, Order};
use self::outcome::{Conclusion, Outcome};
use self::plan::Plan;
use self::progress::Progress;
use self::settings::Settings;
use self::status::SharedStatus;
use crate::checker::{self, Checker};
use crate::cluster::Cluster;
use crate::history::{Entry, Event, History};
use crate::nemesis::Fault;
use crate::workloads::{RunContext, Workload};

/// The time-out for clients to finish their current operation when they are stopped. It is longer than any request may
/// take.
const CLIENTS_END_WITHIN: Duration = Duration::from_secs(60);
/// The delay after healing that lets the nodes finish or apply any requests that the clients abandoned.
const SETTLE: Duration = Duration::from_secs(3);
/// The time-out for one workload's final reads from all nodes.
const DRAIN_WITHIN: Duration = Duration::from_secs(600);
/// The interval between checks for exited nodes. It is short, because the next fault may restart a node and hide its
/// exit.
const EXIT_CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The components of a run. Tests can supply their own.
pub struct Parts {
    pub cluster: Arc<Cluster>,
    pub workloads: Vec<Box<dyn Workload>>,
    /// The requested faults, including any that this machine does not permit.
    pub faults: Vec<Box<dyn Fault>>,
    /// The function that undoes all remaining faults.
    pub heal_all: HealAll,
    /// The function that checks the nodes and returns all unexpected exits, panics and cases of serving damaged data so
    /// far.
    pub unexpected_exits: fn(&Cluster) -> Vec<String>,
}

pub type HealAll = for<'a> fn(&'a Arc<Cluster>) -> BoxFuture<'a, Result<()>>;

/// Executes a run, checks its history and writes the report. Returns an error only if the run could not be carried out.
///
/// `stop` ends the run early. Faults are still healed, and the history so far is checked.
pub async fn run(settings: &Settings, mut parts: Parts, stop: watch::Receiver<bool>) -> Result<Outcome> {
    let path = settings.out.join("history.jsonl");
    let history = Arc::new(History::to_file(&path)?);
    let (clients, pause) = (settings.clients, Duration::from_millis(settings.pause_ms.unwrap_or(0)));
    let stage = RunContext::with_clients(parts.cluster.clone(), history.clone(), settings.seed, clients, pause);
    let board = Arc::new(SharedStatus::default());
    let progress = Progress::start(board.clone(), history.clone());
    let entry = Entry {
        value: Some(json!(settings)),
        ..Entry::default()
    };
    history.nemesis(periods::SETTINGS, entry);

    let (faults, skipped) = permitted(std::mem::take(&mut parts.faults), &parts.cluster);
    let mut found = Findings::default();
    board.phase("preparing");
    for workload in &parts.workloads {
        let prepared = workload.prepare(&stage).await;
        prepared.with_context(|| format!("preparing {}", workload.name()))?;
    }
    let alone = faults.first().filter(|_| faults.len() == 1).cloned();
    if let Some(fault) = &alone {
        let prepared = fault.prepare_alone(&parts.cluster).await;
        prepared.with_context(|| format!("preparing {}", fault.kind()))?;
    }
    let kinds: Vec<String> = faults.iter().map(|fault| fault.kind().to_owned()).collect();
    let broken = work(settings, &stage, &parts, faults, &board, stop.clone(), &mut found).await;
    if *stop.borrow() {
        found
            .doubts
            .push(format!("stopped before its {} s were over", settings.seconds));
    }

    board.phase("healing");
    if let Err(error) = (parts.heal_all)(&parts.cluster).await {
        found.doubts.push(format!("not all faults could be healed: {error:#}"));
    }
    tokio::time::sleep(SETTLE).await;
    board.phase("converging");
    match converge::converge(&parts.cluster).await {
        Ok(took) => found.converged_ms = Some(took.as_millis() as u64),
        Err(error) => found.failures.push(format!("the cluster did not converge: {error:#}")),
    }
    board.phase("draining");
    for workload in &parts.workloads {
        let drained = tokio::time::timeout(DRAIN_WITHIN, workload.drain(&stage)).await;
        let drained = drained.unwrap_or_else(|_| {
            Err(anyhow::anyhow!(
                "the final reads did not finish within {DRAIN_WITHIN:?}"
            ))
        });
        if let Err(error) = drained {
            found
                .failures
                .push(format!("{} could not be drained: {error:#}", workload.name()));
        }
    }
    if let Some(fault) = alone
        && let Err(error) = fault.check_alone(&parts.cluster).await
    {
        found.failures.push(format!("after {}: {error:#}", fault.kind()));
    }
    let ends = (parts.unexpected_exits)(&parts.cluster);
    found.failures.extend(ends);
    parts.cluster.copy_logs(&settings.out)?;
    drop(progress);
    eprintln!("judging {} events", history.event_count());
    found.doubts.extend(
        skipped
            .iter()
            .map(|(kind, why)| format!("{kind} was asked for and cannot be made here: {why}")),
    );
    let events = history.events();
    let versions = versions(&parts.cluster).await;
    let checkers = checkers(&parts.workloads);
    let mut outcome = conclude(settings, &events, &checkers, &kinds, broken, found)?;
    outcome.skipped = skipped;
    outcome.versions = versions;
    write_results(&outcome, &events, &settings.out)?;
    Ok(outcome)
}

/// The findings collected during a run.
#[derive(Debug, Default)]
struct Findings {
    failures: Vec<String>,
    doubts: Vec<String>,
    converged_ms: Option<u64>,
}

/// Returns the faults that this machine permits, and the reason for each one that it does not.
fn permitted(faults: Vec<Box<dyn Fault>>, cluster: &Cluster) -> (Vec<Arc<dyn Fault>>, BTreeMap<String, String>) {
    let mut usable: Vec<Arc<dyn Fault>> = Vec::new();
    let mut skipped = BTreeMap::new();
    for fault in faults {
        match fault.permitted(cluster) {
            Ok(()) => usable.push(Arc::from(fault)),
            Err(why) => {
                eprintln!("SKIPPED: {} cannot be made here: {why}", fault.kind());
                skipped.insert(fault.kind().to_owned(), why);
            }
        }
    }
    (usable, skipped)
}

/// Runs the clients and injects faults until the time is up.
async fn work(
    settings: &Settings,
    stage: &Arc<RunContext>,
    parts: &Parts,
    faults: Vec<Arc<dyn Fault>>,
    board: &Arc<SharedStatus>,
    stop: watch::Receiver<bool>,
    found: &mut Findings,
) -> InjectorReport {
    let mut clients = JoinSet::new();
    for workload in &parts.workloads {
        let name = workload.name();
        for client in workload.clients(stage) {
            clients.spawn(async move { client.await.with_context(|| format!("a client of {name}")) });
        }
    }
    let until = Instant::now() + settings.duration();
    let every = Duration::from_millis(settings.every_ms);
    let order = Order {
        stage: stage.clone(),
        plan: Plan::new(faults.len(), settings.seed, settings.faults_at_once, every),
        faults,
        until,
        count: settings.faults,
        stop,
        board: board.clone(),
    };
    board.phase("clients at work");
    board.until(Some(until));
    let mut exit_check = tokio::time::interval(EXIT_CHECK_INTERVAL);
    let mut breaking = Box::pin(injector::inject_faults(order));
    let broken = loop {
        tokio::select! {
            broken = &mut breaking => break broken,
            Some(ended) = clients.join_next() => found.ended(ended),
            _ = exit_check.tick() => drop((parts.unexpected_exits)(&parts.cluster)),
        }
    };
    board.until(None);
    board.phase("clients end");
    stage.stop();
    let all_end = async {
        while let Some(ended) = clients.join_next().await {
            found.ended(ended);
        }
    };
    if tokio::time::timeout(CLIENTS_END_WITHIN, all_end).await.is_err() {
        let left = clients.len();
        found
            .failures
            .push(format!("{left} clients did not end within {CLIENTS_END_WITHIN:?}"));
        clients.shutdown().await;
    }
    broken
}

impl Findings {
    fn ended(&mut self, ended: Result<Result<()>, tokio::task::JoinError>) {
        let failure = match ended {
            Ok(Ok(())) => return,
            Ok(Err(error)) => format!("{error:#}"),
            Err(error) => format!("a client: {error}"),
        };
        eprintln!("FAILED: {failure}");
        self.failures.push(failure);
    }
}

/// Returns the checkers of these workloads, without duplicates.
fn checkers(workloads: &[Box<dyn Workload>]) -> Vec<Box<dyn Checker>> {
    let mut checkers: Vec<Box<dyn Checker>> = Vec::new();
    for checker in workloads.iter().flat_map(|workload| workload.checkers()) {
        if checkers.iter().all(|other| other.name() != checker.name()) {
            checkers.push(checker);
        }
    }
    checkers
}

/// Builds the outcome from the history and the findings collected during the run.
fn conclude(
    settings: &Settings,
    events: &[Event],
    checkers: &[Box<dyn Checker>],
    kinds: &[String],
    broken: InjectorReport,
    found: Findings,
) -> Result<Outcome> {
    let Findings {
        mut failures,
        mut doubts,
        converged_ms,
    } = found;
    failures.extend(broken.stalls);
    doubts.extend(broken.errors);
    let verdicts = checker::verdicts(checkers, events);
    for verdict in &verdicts {
        if let Some(error) = &verdict.error {
            doubts.push(format!("{}: the history cannot be judged: {error}", verdict.checker));
        }
        if verdict.judgement.violations_total > 0 {
            let first = verdict.judgement.violations.first().map_or("", String::as_str);
            let count = verdict.judgement.violations_total;
            failures.push(format!(
                "{} found {count} violations, the first: {first}",
                verdict.checker
            ));
        }
    }
    let periods = periods::periods(events);
    let faults = periods::faults(events);
    let measures = measure::measure(events)?;
    let by_kind = outcome::by_kind(&faults, &measures);
    for (kind, stats) in &by_kind {
        let gap_ms = stats.longest_without_write_ms;
        if settings.write_gap_ms_max.is_some_and(|max| gap_ms > max) {
            failures.push(format!("writes stopped for {gap_ms} ms during {kind}"));
        }
    }
    if let Some(count) = settings.faults.filter(|count| *count > faults.len() as u64) {
        doubts.push(format!("only {} of {count} faults were injected", faults.len()));
    }
    let meant = GateSettings {
        nodes: settings.nodes,
        kinds,
        seconds: settings.seconds,
        every_ms: settings.every_ms,
    };
    let judged = verdicts
        .iter()
        .map(|verdict| (verdict.checker, verdict.required_counts()))
        .collect();
    let gates = gates::gates(&meant, &measures, &periods, &judged);
    let missed = gates.iter().filter(|gate| !gate.met);
    doubts.extend(missed.map(|gate| format!("not met: {}: {}", gate.name, gate.why)));
    let conclusion = Conclusion::of(failures.len(), doubts.len());
    Ok(Outcome {
        conclusion,
        headline: outcome::headline(conclusion, &failures, &doubts, measures.total.all(), &faults),
        failures,
        doubts,
        skipped: BTreeMap::new(),
        faults: by_kind,
        declined: broken.declined,
        converged_ms,
        verdicts,
        gates,
        measures,
        settings: settings.clone(),
        replay: settings.replay_command(),
        versions: BTreeMap::new(),
    })
}

fn write_results(outcome: &Outcome, events: &[Event], out: &Path) -> Result<()> {
    let write = |name: &str, text: String| {
        std::fs::write(out.join(name), text).with_context(|| format!("failed to write {name}"))
    };
    write("result.json", serde_json::to_string_pretty(outcome)?)?;
    write("report.html", report::report(outcome, events))?;
    write("replay.txt", format!("{}\n", outcome.replay))
}

async fn versions(cluster: &Cluster) -> BTreeMap<&'static str, String> {
    let product = crate::cli::run(cluster.bare_cli(&["--version"]), Duration::from_secs(10)).await;
    let product = product.map_or_else(|error| format!("{error:#}"), |output| output.stdout.trim().to_owned());
    BTreeMap::from([("torture", env!("CARGO_PKG_VERSION").to_owned()), ("quorate", product)])
}
