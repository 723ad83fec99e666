//! The steps that most workloads share: create rooms, run the load plan against them, and print the results.

use std::collections::BTreeMap;
use std::sync::Arc;

use quorate_bench::quorate::{Fixture, Http, StreamReport};
use quorate_bench::report::describe_errors;
use quorate_bench::{Live, Plan, Report, Target, run};
use serde::Serialize;

use super::flags::Common;
use super::progress::Progress;
use super::setup::{RunOutput, Setup, print_and_check};
use super::streams::delivery_lines;
use crate::global::Global;
use crate::terminal::exit::Failure;
use crate::terminal::output::Output;

/// A workload, implemented by the struct that holds its flags.
pub(super) trait Workload: Serialize {
    /// The name of the subcommand.
    const NAME: &'static str;
    /// The unit that the workload counts, such as "messages".
    const UNITS: &'static str;
    type Outcome: Outcome;

    fn common(&self) -> &Common;

    /// Rejects invalid combinations of flags.
    fn check(&self) -> Result<(), Failure> {
        Ok(())
    }

    /// Returns the requests per second to use if neither `--rate` nor `--clients` is given.
    fn rate(&self) -> Option<f64> {
        None
    }

    /// Returns the number of messages to write to each room before the load starts.
    fn messages(&self) -> u64 {
        0
    }

    async fn work(&self, scene: RunContext) -> Result<Self::Outcome, Failure>;
}

/// The results of a workload.
pub(super) trait Outcome: Serialize {
    fn report(&self) -> &Report;

    /// Returns extra lines to print below the report.
    fn remarks(&self) -> Vec<String>;
}

impl Outcome for Report {
    fn report(&self) -> &Report {
        self
    }

    fn remarks(&self) -> Vec<String> {
        Vec::new()
    }
}

impl Outcome for StreamReport {
    fn report(&self) -> &Report {
        &self.sends
    }

    fn remarks(&self) -> Vec<String> {
        delivery_lines(&self.deliveries)
    }
}

/// Everything that a workload needs to run.
pub(super) struct RunContext {
    pub(super) plan: Plan,
    pub(super) http: Arc<Http>,
    pub(super) stage: Arc<Fixture>,
    pub(super) live: Arc<Live>,
}

impl RunContext {
    /// Runs the load plan against `target`.
    pub(super) async fn run(self, target: impl Target) -> Result<Report, Failure> {
        Ok(run(Arc::new(target), self.plan, self.live).await)
    }
}

/// Runs a workload from start to finish: checks its flags, creates the rooms, runs the load, and prints the results.
pub(super) async fn run_workload<W: Workload>(workload: W, global: &Global, output: &Output) -> Result<(), Failure> {
    let Common { load, rooms, aim } = workload.common();
    workload.check()?;
    let rate = workload.rate().filter(|_| load.clients.is_none());
    let plan = load.plan(rate, global.request_timeout())?;
    let setting = Setup::new(aim, plan.load.clients(), global).await?;
    let stage = setting.create_test_data(rooms, workload.messages()).await?;
    let work = async |live: Arc<Live>| {
        let scene = RunContext {
            plan,
            http: setting.http.clone(),
            stage: stage.clone(),
            live: live.clone(),
        };
        workload.work(scene).await.map(|outcome| (outcome, live))
    };
    let (outcome, live) = with_progress(plan, W::UNITS, work).await?;
    let printed = RunOutput {
        workload: W::NAME,
        settings: setting.settings(&workload),
        report: &outcome,
        left: setting.finish_test_data(&stage, rooms.cleanup).await?,
    };
    print_and_check(&printed, outcome.report(), W::UNITS, outcome.remarks(), output)?;
    match load.strict {
        true => check_no_errors(&outcome.report().errors, live.errors_by_code()),
        false => Ok(()),
    }
}

/// Fails and names the causes if there are errors. `of_requests` includes the warm-up, and `reported` includes the
/// errors of readers.
pub(super) fn check_no_errors(
    reported: &BTreeMap<String, u64>,
    of_requests: BTreeMap<String, u64>,
) -> Result<(), Failure> {
    let mut errors = reported.clone();
    errors.extend(of_requests);
    match errors.is_empty() {
        true => Ok(()),
        false => Err(Failure::unavailable(format!(
            "requests were refused or failed: {}",
            describe_errors(&errors)
        ))),
    }
}

/// Runs `work` while showing its progress.
pub(super) async fn with_progress<T>(plan: Plan, units: &'static str, work: impl AsyncFnOnce(Arc<Live>) -> T) -> T {
    let live = Arc::new(Live::default());
    let _progress = Progress::new(live.clone(), units, Some(plan.warm_up + plan.duration));
    work(live).await
}
