//! `compare` benchmarks Quorate, etcd, NATS JetStream, PostgreSQL and a bare HTTP handler one after another on one
//! machine, with the same workloads and the same load generator.
//!
//! Only one system runs at a time, as three nodes on loopback with fresh directories on a real disk. `workload.rs`
//! lists the workloads, and `system_kind.rs` the systems and their guarantees. `systems/` starts and drives each
//! system. `run.rs` loops over the rounds, `figures.rs` computes the medians, `targets.rs` checks the performance
//! targets, and `report/` formats the results. `bare/` is the bare handler, which runs as a separate process.
//!
//! This crate depends on no server crate. It runs the `quorate` binary next to its own.

mod bare;
mod cpu;
mod figures;
mod flags;
mod machine;
mod report;
mod run;
mod servers;
mod sustained;
mod system_kind;
mod systems;
mod targets;
mod workload;

use std::process::ExitCode;

use clap::Parser;
use tokio::signal::unix::{SignalKind, signal};

use self::flags::{Cli, Command};

/// The same allocator as in `quorate`, so that the allocator does not skew the comparison with the bare handler.
#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// The exit code if an acknowledged write was wrong or could not be read back, or a request was refused or failed.
const CHECK_FAILED: u8 = 1;
/// The exit code if the comparison could not run, for example because a system is not installed.
const FAILED: u8 = 2;
/// The exit code after SIGINT or SIGTERM.
const INTERRUPTED: u8 = 130;

fn main() -> ExitCode {
    let cli = Cli::parse();
    let ended = match cli.command {
        Some(Command::Bare(flags)) => bare::serve(&flags).map(|()| ExitCode::SUCCESS),
        None => compare(cli.run),
    };
    ended.unwrap_or_else(|error| {
        eprintln!("compare: {error:#}");
        ExitCode::from(FAILED)
    })
}

fn compare(flags: flags::Run) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(flags.threads)
        .enable_all()
        .build()?;
    let ended = runtime.block_on(async {
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        // A signal drops the run's future, which stops its servers and deletes their directories.
        tokio::select! {
            ended = Box::pin(run::run(&flags)) => ended.map(Some),
            _ = interrupt.recv() => Ok(None),
            _ = terminate.recv() => Ok(None),
        }
    });
    Ok(match ended? {
        Some(failures) if failures.is_empty() => ExitCode::SUCCESS,
        Some(failures) => {
            failures.iter().for_each(|failure| eprintln!("compare: {failure}"));
            ExitCode::from(CHECK_FAILED)
        }
        None => {
            eprintln!("compare: interrupted; all servers are stopped; results of finished rounds are in --out");
            ExitCode::from(INTERRUPTED)
        }
    })
}
