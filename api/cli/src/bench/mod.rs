//! `quorate bench …`: measures the throughput and latency of a running cluster. The load generator and the workloads
//! are in `quorate-bench`. This module has the flags, the progress display and the output.

mod failover;
mod flags;
mod locks;
mod progress;
mod reads;
mod sends;
mod setup;
mod streams;
mod workload;

use clap::Subcommand;

use self::flags::{GeneratorArgs, Rooms};
use self::workload::run_workload;
use crate::global::Global;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

const EXAMPLES: &str = "\
Examples:
  quorate bench send --clients 64 --duration 30s
  quorate bench send --rate 2000 --duration 5m          # fixed rate, so stalls show up as latency
  quorate bench send --over ws --connections 64 --clients 1024
  quorate bench batch --size 100 --clients 8
  quorate bench history --level local --limit 50
  quorate bench streams --subscribers 2000 --rate 50
  quorate bench locks --owners 16
  quorate bench failover --transfer --rounds 20
  quorate bench send --endpoints http://10.0.0.1:7101 --output json

Each run creates its own rooms and users, whose names start with --prefix and a tag for the run.
They remain afterwards unless you pass --cleanup. Latencies cover only operations that started
after the warm-up. At the end, a sample of acknowledged writes is read back, and the command exits
with 1 if any of them is missing or wrong.

The load is generated on this machine, so other programs running here affect the results. Do not
run a benchmark against a cluster that people use: it loads the cluster as heavily as it can.";

#[derive(Debug, Subcommand)]
#[command(after_help = EXAMPLES)]
pub enum Bench {
    /// Measure sending messages, one per request
    Send(sends::Send),
    /// Measure sending messages in batches, many per request
    Batch(sends::Batch),
    /// Measure reading pages of room history
    History(reads::History),
    /// Measure reading single messages
    Read(reads::Read),
    /// Measure the request mix of a busy chat: mostly checks for new messages and other reads, with few sends (in the
    /// proportions published for the Zulip chat server)
    Mixed(streams::Mixed),
    /// Measure the time from sending a message until subscribers receive it
    Streams(streams::Streams),
    /// Measure how long a contended lock takes to pass from one owner to the next
    Locks(locks::Locks),
    /// Measure how long writes are interrupted when the leader fails or hands over
    Failover(failover::Failover),
}

impl Bench {
    pub fn run(self, global: Global, output: &Output) -> Result<(), Failure> {
        if global.idempotency_key.is_some() {
            return Err(Failure::Usage(
                "bench sends many writes: omit --idempotency-key (send and batch have --keyed)".into(),
            ));
        }
        let (aim, rooms) = self.shared_flags();
        if let Some(rooms) = rooms {
            rooms.users(global.has_fixed_user())?;
        }
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(aim.threads as usize)
            .enable_all()
            .build()
            .map_err(Failure::local)?;
        runtime.block_on(async {
            match self {
                Bench::Send(send) => run_workload(send, &global, output).await,
                Bench::Batch(batch) => run_workload(batch, &global, output).await,
                Bench::History(history) => run_workload(history, &global, output).await,
                Bench::Read(read) => run_workload(read, &global, output).await,
                Bench::Mixed(mixed) => run_workload(mixed, &global, output).await,
                Bench::Streams(streams) => run_workload(streams, &global, output).await,
                Bench::Locks(locks) => locks.run(&global, output).await,
                Bench::Failover(failover) => failover.run(&global, output).await,
            }
        })
    }

    /// Returns the flags that are needed before any workload starts.
    fn shared_flags(&self) -> (&GeneratorArgs, Option<&Rooms>) {
        match self {
            Bench::Send(sends::Send { common, .. })
            | Bench::Batch(sends::Batch { common, .. })
            | Bench::History(reads::History { common, .. })
            | Bench::Read(reads::Read { common, .. })
            | Bench::Mixed(streams::Mixed { common, .. })
            | Bench::Streams(streams::Streams { common, .. }) => (&common.aim, Some(&common.rooms)),
            Bench::Locks(locks) => (&locks.aim, None),
            Bench::Failover(failover) => (&failover.aim, Some(&failover.rooms)),
        }
    }
}

impl Global {
    /// Returns whether `--token` or `--as` fixes the user for all requests. The benchmark then needs sessions to act
    /// as the users that it creates.
    fn has_fixed_user(&self) -> bool {
        self.token.is_some() || self.acting.is_some()
    }

    /// Returns the request time-out.
    fn request_timeout(&self) -> std::time::Duration {
        self.timeout.unwrap_or(flags::REQUEST_TIMEOUT)
    }
}

#[cfg(test)]
mod tests;
