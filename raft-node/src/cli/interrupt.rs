//! Lets a command clean up when a signal interrupts it.

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use quorate_cli::terminal::exit::Failure;
use tokio::signal::unix::{SignalKind, signal};

/// The signals that interrupt a command, with their numbers.
const STOP_SIGNALS: [(u8, SignalKind); 3] = [
    (1, SignalKind::hangup()),
    (2, SignalKind::interrupt()),
    (15, SignalKind::terminate()),
];

/// Runs `work` to completion. If a signal arrives first, drops `work` at its current await point, which runs its
/// destructors.
pub(super) async fn or_interrupted<T>(work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut interrupted = FuturesUnordered::new();
    for (number, kind) in STOP_SIGNALS {
        // Skip signals that the process was told to ignore, for example by `nohup`.
        if !is_ignored(number) {
            let mut signals = signal(kind).map_err(Failure::local)?;
            interrupted.push(async move {
                signals.recv().await;
                number
            });
        }
    }
    tokio::select! {
        done = work => done,
        // By shell convention, the exit code is 128 plus the signal number.
        Some(number) = interrupted.next() => Err(Failure::Exit(128 + number)),
    }
}

fn is_ignored(signal: u8) -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|set| u64::from_str_radix(set.trim(), 16).ok());
    ignored.is_some_and(|set| (set >> (signal - 1)) & 1 == 1)
}
