//! Waits for the nodes to get on with the scheduled backups, and shows their progress.

use std::time::{Duration, Instant};

use quorate_cli::cluster::backups::{Predecessor, trial_refusal};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::status_line::StatusLine;
use quorate_client::{Client, Error, wire};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the nodes may fail before the command stops waiting.
const FAILING_MAX: Duration = Duration::from_secs(30);
/// A restored cluster's wait for its predecessor ends well within this time.
const WATCH_MAX: Duration = Duration::from_mins(10);
/// How long the text about that wait stays the same.
const COUNTDOWN_STEP: Duration = Duration::from_secs(15);

pub(super) enum Progress {
    Done,
    /// Says what the nodes are doing.
    Going(String),
    /// Ends the wait if it lasts.
    Failing(Failure),
}

/// Returns the schedule for which `judge` says that the work is done. Fails as soon as a predecessor is seen to write,
/// unless the cluster `takes_over` anyway.
pub(super) async fn until(
    client: &Client,
    takes_over: bool,
    output: &Output,
    mut judge: impl AsyncFnMut(&wire::BackupSchedule) -> Result<Progress, Failure>,
) -> Result<wire::Backups, Failure> {
    let (mut status, began, mut well_at) = (StatusLine::new(output.format()), Instant::now(), Instant::now());
    let mut countdown = Countdown::default();
    loop {
        let backups = match client.backups().await {
            Err(Error::Unavailable { .. }) if well_at.elapsed() < FAILING_MAX => continue,
            backups => backups?,
        };
        let schedule = active(&backups)?;
        let progress = match Predecessor::split(&schedule.problems) {
            (Some((Predecessor::Writes, why)), _) if !takes_over => return Err(Failure::conflict(why.to_owned())),
            (Some((_, why)), others) => match others.first() {
                Some(problem) => Progress::Failing(Failure::unhealthy(describe(problem))),
                None if began.elapsed() > WATCH_MAX => Progress::Failing(Failure::unhealthy(why.to_owned())),
                None if takes_over => Progress::Going("taking over the place".to_owned()),
                None => Progress::Going(countdown.text(why, Instant::now())),
            },
            (None, _) => judge(schedule).await?,
        };
        match progress {
            Progress::Done => return Ok(backups),
            Progress::Going(step) => {
                well_at = Instant::now();
                status.report(&step);
            }
            Progress::Failing(failure) if well_at.elapsed() >= FAILING_MAX => return Err(failure),
            Progress::Failing(_) => {}
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// The text about the wait for a predecessor, and since when it is shown.
#[derive(Default)]
struct Countdown(Option<(Instant, String)>);

impl Countdown {
    /// Returns the node's whole explanation at first, and later only the time that it names.
    fn text(&mut self, why: &str, now: Instant) -> String {
        let text = match (&self.0, why.rsplit_once(" for another ")) {
            (Some((since, shown)), _) if now - *since < COUNTDOWN_STEP => return shown.clone(),
            (Some(_), Some((_, left))) => format!("the backups begin in {left}"),
            _ => format!("{why}, also if you interrupt this command"),
        };
        self.0 = Some((now, text.clone()));
        text
    }
}

pub(super) fn active(backups: &wire::Backups) -> Result<&wire::BackupSchedule, Failure> {
    match &backups.schedule {
        None => Err(Failure::not_found(
            "the cluster does not back itself up: run `quorate backup schedule PLACE` first, or make a single backup \
             with `quorate backup create PLACE`"
                .to_owned(),
        )),
        Some(schedule) if schedule.paused => {
            let paused = "the backups are paused, because this cluster was restored: see `quorate backup status`";
            Err(Failure::conflict(trial_refusal(schedule).unwrap_or(paused).to_owned()))
        }
        Some(schedule) => Ok(schedule),
    }
}

/// Returns why no node can even try to make a base.
pub(super) fn obstacle(schedule: &wire::BackupSchedule) -> Option<Failure> {
    let mut problems = schedule.problems.iter();
    let problem = problems.find(|it| it.step == "log" || schedule.node.is_none());
    let idle = || schedule.node.is_none().then(|| "no node makes the backups".to_owned());
    problem.map(describe).or_else(idle).map(Failure::unhealthy)
}

fn describe(problem: &wire::BackupProblem) -> String {
    format!(
        "node {} fails at the {}: {}",
        problem.node, problem.step, problem.detail
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_is_explained_once_and_then_counted_down() {
        let (mut countdown, began) = (Countdown::default(), Instant::now());
        let mut lines = Vec::from_iter((0..40).map(|second| {
            let why = format!("wait for another {} s", 40 - second);
            countdown.text(&why, began + Duration::from_secs(second))
        }));
        lines.dedup();
        let first = "wait for another 40 s, also if you interrupt this command";
        assert_eq!(lines, [first, "the backups begin in 25 s", "the backups begin in 10 s"]);
    }
}
