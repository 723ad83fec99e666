//! `quorate bench locks`: measures how long a lock takes to pass from one owner to the next.

use std::sync::Arc;
use std::time::Duration;

use quorate_bench::plan::CLIENTS_MAX;
use quorate_bench::{Load, Plan, quorate, run};
use serde::Serialize;

use super::flags::{GeneratorArgs, Time, count, parse_time_or_zero, seconds};
use super::setup::{RunOutput, Setup, print_and_check};
use super::workload::with_progress;
use crate::global::{Global, parse_time};
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

/// The maximum number of locks in one run.
const LOCKS_MAX: usize = 10_000;

const EXAMPLES: &str = "Examples:
  quorate bench locks --owners 16                        # one lock with 15 waiting owners
  quorate bench locks --owners 64 --locks 16 --hold 5ms

A hand-over is timed from when one owner starts to release a lock until the next owner has it.
Taking a lock that is already free is reported separately, as `acquire`. The run fails if two owners
hold one lock at the same time, or if a new owner's token is not higher than the previous owner's. Only
the names and last tokens of the locks remain in the cluster afterwards.";

#[derive(Debug, clap::Args, Serialize)]
#[command(after_help = EXAMPLES)]
pub struct Locks {
    /// The number of clients that compete for locks. They are spread over the locks, and each competes for one
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = count(CLIENTS_MAX))]
    owners: u64,
    /// The number of locks
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = count(LOCKS_MAX))]
    locks: u64,
    /// How long each client holds a lock before it releases it, less than 5s
    #[arg(long, value_name = "TIME", default_value = "0", value_parser = parse_hold)]
    #[serde(serialize_with = "seconds")]
    hold: Duration,
    /// The longest time that a client waits for a lock
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_time)]
    #[serde(serialize_with = "seconds")]
    wait: Duration,
    #[command(flatten)]
    #[serde(flatten)]
    time: Time,
    #[command(flatten)]
    #[serde(flatten)]
    pub(super) aim: GeneratorArgs,
}

/// Parses `--hold`, which the workload limits to less than half of its locks' ttl.
fn parse_hold(text: &str) -> Result<Duration, String> {
    let hold = parse_time_or_zero(text).ok().filter(|hold| hold.as_secs() < 5);
    hold.ok_or_else(|| "expected a time of less than 5s, such as 0, 5ms or 2.5s".to_owned())
}

impl Locks {
    pub(super) async fn run(self, global: &Global, output: &Output) -> Result<(), Failure> {
        let owners = self.owners as usize;
        let plan = Plan {
            load: Load::Closed { clients: owners },
            warm_up: self.time.warm_up,
            duration: self.time.duration,
            // Waiting for a lock and holding it are expected, so they are added to the request time-out.
            answer_within: global.request_timeout() + self.wait + self.hold,
            sample: 0,
        };
        plan.check().map_err(|error| Failure::Usage(error.to_string()))?;
        let setting = Setup::new(&self.aim, owners, global).await?;
        let stage = setting.no_test_data();
        let http = setting.http.clone();
        let locks = quorate::Locks::new(http, &stage, self.locks as usize, owners, self.hold, self.wait);
        let locks = locks.map_err(|error| Failure::Usage(error.to_string()))?;
        let report = with_progress(plan, "locks", async |live| run(Arc::new(locks), plan, live).await).await;
        let printed = RunOutput {
            workload: "locks",
            settings: setting.settings(&self),
            report: &report,
            left: None,
        };
        print_and_check(&printed, &report, "locks", Vec::new(), output)
    }
}
