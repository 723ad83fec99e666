//! `torture` injects faults into a cluster of real processes while clients use it, and checks that its guarantees held.

use std::collections::BTreeMap;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::Arc;

use anyhow::{Context, Result, bail};
use clap::{Args, Parser, Subcommand, ValueEnum};
use quorate_torture::checker;
use quorate_torture::cluster::Cluster;
use quorate_torture::cluster::isolation::{self, Isolation};
use quorate_torture::export;
use quorate_torture::history;
use quorate_torture::nemesis::{self, Fault, self_repair};
use quorate_torture::run::outcome::Conclusion;
use quorate_torture::run::settings::{EVERY_MS, FAULTS_AT_ONCE, SECONDS, Settings};
use quorate_torture::run::{self, Parts};
use quorate_torture::workloads::{self, CLIENTS, Workload};
use tokio::sync::watch;

/// The exit code for an invalid command line, the same as clap's.
const USAGE: u8 = 2;
/// The environment variable that names the binary under test, for this process and its children.
const BINARY: &str = "QUORATE_BIN";
const ALL: &str = "all";
const NONE: &str = "none";

/// Injects faults into a cluster of real `quorate` processes while clients use it, and checks that its guarantees held.
#[derive(Debug, Parser)]
#[command(
    version,
    after_help = "Exit codes: 0 passed, 1 failed, 2 usage, 3 inconclusive (a requested fault \
could not be injected, too little happened, or the history cannot be checked).\n\n\
Example: torture run --nodes 5 --nemesis all --seconds 300 --seed 7\n\
Then open report.html in the output directory."
)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Start a cluster, run clients while injecting faults, undo the faults, and check the recorded history of requests
    /// and responses
    Run(RunArgs),
    /// Check the history of requests and responses that an earlier run recorded
    Check(CheckArgs),
    /// Convert a run's history.jsonl to the input format of an external checker (see docs/testing/histories.md)
    Export(ExportArgs),
    /// List the available workloads, faults and checkers
    List(ListArgs),
}

#[derive(Debug, Args)]
struct RunArgs {
    /// Number of nodes in the cluster: 3 or 5
    #[arg(long, default_value = "3", value_parser = nodes)]
    nodes: u64,
    /// The workloads (kinds of client activity) to run, separated by commas, or `all`; `torture list` shows them
    #[arg(long, value_delimiter = ',', default_value = ALL)]
    workload: Vec<String>,
    /// The kinds of faults to inject, separated by commas, or `all`, or `none`; `torture list` shows them
    #[arg(long, value_delimiter = ',', default_value = ALL)]
    nemesis: Vec<String>,
    /// How long the clients run. Undoing the faults, reading the final state and checking the results take additional
    /// time
    #[arg(long, default_value_t = SECONDS, value_parser = clap::value_parser!(u64).range(1..))]
    seconds: u64,
    /// End the run after this many faults, or at the first that goes wrong. With fewer, the run is inconclusive
    #[arg(long, value_name = "NUMBER", value_parser = clap::value_parser!(u64).range(1..))]
    faults: Option<u64>,
    /// Fail if no write is acknowledged for longer than this, during or shortly after a fault
    #[arg(long, value_name = "MILLISECONDS")]
    write_gap_ms_max: Option<u64>,
    /// Seed that decides which faults occur and what clients send; random by default
    #[arg(long)]
    seed: Option<u64>,
    /// Number of clients in each of the workloads append, sends and batches; the other workloads have a fixed number
    #[arg(long, default_value_t = CLIENTS, value_parser = clap::value_parser!(u64).range(1..))]
    clients: u64,
    /// Lengthen each pause of the clients by at least this time, so that the run needs less CPU time
    #[arg(long, value_name = "MILLISECONDS")]
    pause_ms: Option<u64>,
    /// Maximum number of faults that are active at the same time. The run alternates between periods with overlapping
    /// faults and periods with one fault at a time
    #[arg(long, default_value_t = FAULTS_AT_ONCE)]
    faults_at_once: usize,
    /// Average time between two faults
    #[arg(long, value_name = "MILLISECONDS", default_value_t = EVERY_MS, value_parser = clap::value_parser!(u64).range(1..))]
    every_ms: u64,
    /// Encrypt all connections, between nodes and with clients
    #[arg(long)]
    tls: bool,
    /// Start the nodes with `--auth on`, so that every request needs a token. Naming a Matrix workload implies this,
    /// and `--workload all` includes those workloads only with this flag
    #[arg(long)]
    accounts: bool,
    /// Inject faults as against the shipped program, which cannot be held at a point
    #[arg(long)]
    no_hold_points: bool,
    /// Directory for history.jsonl, report.html, result.json and the nodes' logs; by default a new directory in
    /// torture-runs
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The `quorate` binary to test; by default $QUORATE_BIN, or else the one that was built next to this program
    #[arg(long, value_name = "PATH")]
    binary: Option<PathBuf>,
}

/// Parses `--nodes`. An even number would need a larger majority without tolerating more failures.
fn nodes(text: &str) -> Result<u64, String> {
    match text {
        "3" => Ok(3),
        "5" => Ok(5),
        _ => Err("must be 3 or 5".to_owned()),
    }
}

#[derive(Debug, Args)]
struct CheckArgs {
    /// The history.jsonl file of a run
    history: PathBuf,
    /// The checkers to run on the history, separated by commas; by default all of them. `torture list` shows them
    #[arg(long, value_delimiter = ',', default_value = ALL)]
    checker: Vec<String>,
}

#[derive(Debug, Args)]
struct ExportArgs {
    /// The history.jsonl file of a run
    history: PathBuf,
    #[arg(long, value_enum)]
    format: Format,
    /// Export only the operations on this room, register or lock
    #[arg(long)]
    key: Option<String>,
}

#[derive(Debug, Args)]
struct ListArgs {
    /// Briefly start three nodes, as a run would, and show which faults cannot be injected on this machine
    #[arg(long)]
    here: bool,
}

#[derive(Debug, Clone, Copy, ValueEnum)]
enum Format {
    /// One map per line, for Jepsen's checkers and Knossos
    Edn,
    /// One event per line, for the event API of Porcupine (Go)
    Porcupine,
}

fn main() -> ExitCode {
    let cli = Cli::parse();
    let done = match cli.command {
        Command::Run(args) => run_command(args),
        Command::Check(args) => check(&args),
        Command::Export(args) => export(&args),
        Command::List(args) => list(args.here),
    };
    match done {
        Ok(code) => ExitCode::from(code),
        // The reader closed the pipe, as `head` does. That is not a failure.
        Err(error) if is_broken_pipe(&error) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::from(
                error
                    .downcast_ref::<Usage>()
                    .map_or(Conclusion::Inconclusive.exit_code(), |_| USAGE),
            )
        }
    }
}

fn is_broken_pipe(error: &anyhow::Error) -> bool {
    let kind = error.downcast_ref::<std::io::Error>().map(std::io::Error::kind);
    // serde_json wraps IO errors in its own error type.
    let inner = error
        .downcast_ref::<serde_json::Error>()
        .and_then(serde_json::Error::io_error_kind);
    kind.or(inner) == Some(std::io::ErrorKind::BrokenPipe)
}

/// An error for invalid command-line arguments.
#[derive(Debug)]
struct Usage(String);

impl std::fmt::Display for Usage {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Usage {}

fn run_command(args: RunArgs) -> Result<u8> {
    if let Some(binary) = &args.binary {
        reexec_with_binary(binary)?;
    }
    let seed = args.seed.unwrap_or_else(|| u64::from(rand::random::<u32>()));
    let mut workloads = chosen_workloads(&args.workload)?;
    if args.workload == [ALL] && !args.accounts {
        workloads.retain(|workload| !workload.needs_accounts());
    }
    let faults = chosen_faults(&args.nemesis)?;
    if workloads.is_empty() {
        bail!(Usage("a run without a workload has nothing to check".to_owned()));
    }
    // Entering separate namespaces re-executes this process, so it must happen before any thread is started or any file
    // is created.
    let isolation = if faults.is_empty() || needs_self_repair(&args.nemesis) {
        None
    } else {
        isolate()
    };
    let out = folder(args.out, seed)?;
    let settings = Settings {
        nodes: args.nodes,
        workloads: workloads.iter().map(|workload| workload.name().to_owned()).collect(),
        nemeses: faults.iter().map(|fault| fault.kind().to_owned()).collect(),
        seconds: args.seconds,
        faults: args.faults,
        write_gap_ms_max: args.write_gap_ms_max,
        seed,
        clients: args.clients,
        pause_ms: args.pause_ms,
        faults_at_once: args.faults_at_once,
        every_ms: args.every_ms,
        tls: args.tls,
        accounts: args.accounts || workloads.iter().any(|workload| workload.needs_accounts()),
        no_hold_points: args.no_hold_points,
        binary: args.binary,
        out,
    };
    runtime()?.block_on(run_settings(settings, workloads, faults, isolation))
}

async fn run_settings(
    settings: Settings,
    workloads: Vec<Box<dyn Workload>>,
    faults: Vec<Box<dyn Fault>>,
    isolation: Option<Isolation>,
) -> Result<u8> {
    eprintln!("{}", settings.replay_command());
    let options = Cluster::options()
        .nodes(settings.nodes)
        .tls(settings.tls)
        .accounts(settings.accounts)
        .hold_points(!settings.no_hold_points)
        .receiver(workloads.iter().any(|workload| workload.needs_receiver()));
    let cluster = if needs_self_repair(&settings.nemeses) {
        self_repair::configure(options, &settings.nemeses).start().await?
    } else {
        options.for_faults(isolation).named_peers().backup_key().start().await?
    };
    let parts = Parts {
        cluster: Arc::new(cluster),
        workloads,
        faults,
        heal_all: |cluster| Box::pin(nemesis::heal_all(cluster)),
        unexpected_exits: nemesis::unexpected_exits,
    };
    let (stop, stopped) = watch::channel(false);
    let outcome = tokio::select! {
        outcome = run::run(&settings, parts, stopped) => outcome?,
        () = interrupts(stop) => bail!("interrupted twice: nothing was checked"),
    };
    for verdict in &outcome.verdicts {
        println!("{verdict}");
    }
    for failure in &outcome.failures {
        println!("FAILED: {failure}");
    }
    for doubt in &outcome.doubts {
        println!("IN DOUBT: {doubt}");
    }
    println!("{}", outcome.headline);
    println!("report: {}", settings.out.join("report.html").display());
    println!("again: {}", outcome.replay);
    Ok(outcome.conclusion.exit_code())
}

/// Handles Ctrl-C. The first one stops the run early. The second one makes this function return, which aborts the run.
async fn interrupts(stop: watch::Sender<bool>) {
    for _ in 0..2 {
        if tokio::signal::ctrl_c().await.is_err() {
            // If no handler can be installed, the signal terminates the process as usual.
            std::future::pending::<()>().await;
        }
        if !stop.send_replace(true) {
            eprintln!("interrupted: healing, reading back and checking; press Ctrl-C again to abort");
        }
    }
}

/// Gives this run its own namespaces and disks. Returns `None` if the machine does not permit that.
fn isolate() -> Option<Isolation> {
    let isolation = isolation::enter();
    isolation
        .inspect_err(|error| eprintln!("running without private namespaces and disks: {error:#}"))
        .ok()
}

/// Re-executes this program with `QUORATE_BIN` set, because the rest of the harness reads the path from there.
fn reexec_with_binary(binary: &Path) -> Result<()> {
    let binary = match binary.canonicalize() {
        Ok(binary) if binary.is_file() => binary,
        _ => bail!(Usage(format!("{} is not a file", binary.display()))),
    };
    if std::env::var_os(BINARY).is_some_and(|named| named == binary.as_os_str()) {
        return Ok(());
    }
    let mut again = std::process::Command::new(std::env::current_exe()?);
    again.args(std::env::args_os().skip(1)).env(BINARY, binary);
    // `exec` returns only if it fails.
    Err(again.exec()).context("failed to re-execute this program")
}

/// Creates the run's output directory and returns its path.
fn folder(named: Option<PathBuf>, seed: u64) -> Result<PathBuf> {
    let out = match named {
        Some(out) if out.join("history.jsonl").exists() => {
            bail!(Usage(format!("{} already contains a run", out.display())))
        }
        Some(out) => out,
        None => {
            let names = (1..).map(|number| match number {
                1 => format!("torture-runs/seed-{seed}"),
                _ => format!("torture-runs/seed-{seed}-{number}"),
            });
            let mut free = names.map(PathBuf::from).filter(|out| !out.exists());
            free.next().expect("the range is unbounded")
        }
    };
    std::fs::create_dir_all(&out).with_context(|| format!("failed to create {}", out.display()))?;
    Ok(out)
}

/// Returns the items of `all` that `names` selects, in the order of `all`.
fn chosen<T>(names: &[String], all: Vec<T>, name_of: impl Fn(&T) -> &'static str, what: &str) -> Result<Vec<T>> {
    match names {
        [all_of_them] if all_of_them == ALL => return Ok(all),
        [none] if none == NONE => return Ok(Vec::new()),
        _ => {}
    }
    let known: Vec<&str> = all.iter().map(&name_of).collect();
    if let Some(unknown) = names.iter().find(|name| !known.contains(&name.as_str())) {
        bail!(Usage(format!(
            "unknown {what} {unknown:?}; choose from: {}",
            known.join(", ")
        )));
    }
    Ok(all
        .into_iter()
        .filter(|one| names.iter().any(|name| name == name_of(one)))
        .collect())
}

/// Returns the selected workloads. `all` does not include the control workloads, which are meant to fail; they must be
/// named explicitly.
fn chosen_workloads(names: &[String]) -> Result<Vec<Box<dyn Workload>>> {
    let mut known = workloads::all();
    if names != [ALL] {
        known.extend(workloads::controls());
    }
    chosen(names, known, |workload| workload.name(), "workload")
}

fn needs_self_repair(faults: &[String]) -> bool {
    self_repair::all()
        .iter()
        .any(|fault| faults.iter().any(|name| name == fault.kind()))
}

fn chosen_faults(names: &[String]) -> Result<Vec<Box<dyn Fault>>> {
    let (known, what) = match needs_self_repair(names) {
        true => (self_repair::all(), "nemesis for a cluster that repairs itself:"),
        false => (nemesis::all(), "nemesis"),
    };
    chosen(names, known, |fault| fault.kind(), what)
}

fn check(args: &CheckArgs) -> Result<u8> {
    let checkers = chosen(&args.checker, checker::all(), |checker| checker.name(), "checker")?;
    let named = args.checker != [ALL];
    let events = history::read_file(&args.history)?;
    let verdicts = checker::verdicts(&checkers, &events);
    for verdict in &verdicts {
        println!("{verdict}");
    }
    let violations = verdicts
        .iter()
        .filter(|verdict| verdict.judgement.violations_total > 0)
        .count();
    let unjudged = verdicts.iter().filter(|verdict| verdict.error.is_some()).count();
    // If a run used only some workloads, the checkers of the other workloads have nothing to check.
    let idle = verdicts.iter().filter(|verdict| verdict.checked_total() == 0).count();
    let vacuous = if named { idle > 0 } else { idle == verdicts.len() };
    let conclusion = Conclusion::of(violations, unjudged + usize::from(vacuous));
    println!("{} events: {}", events.len(), describe(conclusion));
    Ok(conclusion.exit_code())
}

fn describe(conclusion: Conclusion) -> &'static str {
    match conclusion {
        Conclusion::Passed => "no violation",
        Conclusion::Failed => "failed",
        Conclusion::Inconclusive => "inconclusive",
    }
}

fn export(args: &ExportArgs) -> Result<u8> {
    let events = history::read_file(&args.history)?;
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    match args.format {
        Format::Edn => export::edn::write(&events, args.key.as_deref(), &mut out)?,
        Format::Porcupine => export::porcupine::write(&events, args.key.as_deref(), &mut out)?,
    }
    Ok(0)
}

fn list(here: bool) -> Result<u8> {
    let mut refused = BTreeMap::new();
    if here {
        let isolation = isolate();
        refused = runtime()?.block_on(unavailable_faults(isolation))?;
    }
    println!("workloads");
    for workload in workloads::all().into_iter().chain(workloads::controls()) {
        println!("  {:20} {}", workload.name(), workload.description());
    }
    println!("nemeses");
    for fault in nemesis::all().into_iter().chain(self_repair::all()) {
        println!("  {:20} {}", fault.kind(), fault.description());
        if let Some(why) = refused.get(fault.kind()) {
            println!("  {:20} not here: {why}", "");
        }
    }
    println!("checkers");
    for checker in checker::all() {
        println!("  {:20} {}", checker.name(), checker.description());
    }
    Ok(0)
}

/// Returns the fault kinds that cannot be injected on this machine, with the reasons. Starts a cluster to find out.
async fn unavailable_faults(isolation: Option<Isolation>) -> Result<BTreeMap<&'static str, String>> {
    let cluster = Cluster::options().for_faults(isolation).named_peers().start().await?;
    let refused = nemesis::all()
        .into_iter()
        .filter_map(|fault| Some((fault.kind(), fault.permitted(&cluster).err()?)));
    Ok(refused.collect())
}

fn runtime() -> Result<tokio::runtime::Runtime> {
    Ok(tokio::runtime::Builder::new_multi_thread().enable_all().build()?)
}
