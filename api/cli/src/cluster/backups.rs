//! Describes the scheduled backups for people.

use std::time::Duration;

use quorate_client::wire::{BackupProblem, BackupSchedule};
use quorate_names::duration;

use crate::terminal::output::escape_text;

/// Backups that keep up are younger than this, although an idle cluster records its time only every 10 s.
const USUAL_AGE_MS_MAX: u64 = 30_000;
/// In a bucket, it does so only every two minutes.
const USUAL_AGE_IN_BUCKET_MS_MAX: u64 = 140_000;
const PAUSED: &str = "paused since this cluster was restored; `quorate backup schedule` resumes them";
/// The `cause` of the problem that a trial reports.
pub const TRIAL: &str = "trial";

/// Why a restored cluster does not write to the place of its schedule yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Predecessor {
    /// The cluster takes over by itself if its predecessor stays silent.
    Watched,
    /// The predecessor has written since the schedule was set. Only an operator ends this.
    Writes,
}

impl Predecessor {
    pub const ALL: [Self; 2] = [Self::Watched, Self::Writes];

    /// Returns the name of this state in a problem's `cause`, and in the metrics.
    pub fn code(self) -> &'static str {
        match self {
            Self::Watched => "predecessor_watched",
            Self::Writes => "predecessor_writes",
        }
    }

    pub fn from_code(code: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|state| state.code() == code)
    }

    /// Returns the worst state that a node reports, with its detail, and the problems of other kinds.
    pub fn split(problems: &[BackupProblem]) -> (Option<(Self, &str)>, Vec<&BackupProblem>) {
        let of = |problem: &BackupProblem| problem.cause.as_deref().and_then(Self::from_code);
        let states = problems.iter().filter_map(|it| Some((of(it)?, it.detail.as_str())));
        let others = problems.iter().filter(|it| of(it).is_none());
        (states.max(), others.collect())
    }
}

/// Returns why the schedule cannot be resumed, if the cluster is a trial.
pub fn trial_refusal(schedule: &BackupSchedule) -> Option<&str> {
    let problem = schedule.problems.iter().find(|it| it.cause.as_deref() == Some(TRIAL));
    problem.map(|it| it.detail.as_str())
}

/// Returns the line that says what can be restored, and one for each problem.
pub(super) fn summary(schedule: &BackupSchedule) -> String {
    if let Some(why) = trial_refusal(schedule) {
        return escape_text(&format!("backups in {}: paused, because {why}", schedule.place));
    }
    let (predecessor, problems) = Predecessor::split(&schedule.problems);
    let state = match schedule.restorable_until.as_ref().zip(schedule.restorable_age_ms) {
        _ if schedule.paused => PAUSED.to_owned(),
        Some((until, age_ms)) => format!("restorable until {until}, {} ago", age(age_ms / 1000)),
        None => format!("nothing is known to be restorable; scheduled since {}", schedule.since),
    };
    let problems = problems.into_iter();
    let problems = problems.map(|it| format!("node {} fails at the {}: {}", it.node, it.step, it.detail));
    let usual_ms = match schedule.place.starts_with("s3://") {
        true => USUAL_AGE_IN_BUCKET_MS_MAX,
        false => USUAL_AGE_MS_MAX,
    };
    let is_late = schedule.restorable_age_ms > Some(usual_ms);
    let is_copying = is_late && !schedule.paused && schedule.problems.is_empty();
    let copying = schedule.node.filter(|_| is_copying);
    let copying = copying.map(|id| format!("node {id} has not yet copied all files and writes of the time since then"));
    let lines = [format!("backups in {}: {state}", schedule.place)]
        .into_iter()
        .chain(predecessor.map(|(_, detail)| detail.to_owned()))
        .chain(copying)
        .chain(problems);
    lines.map(|line| escape_text(&line)).collect::<Vec<_>>().join("\n")
}

pub fn describe(schedule: &BackupSchedule) -> String {
    let time = |ms| duration::format(Duration::from_millis(ms));
    let known = |time: &Option<String>| time.as_deref().map_or("none".to_owned(), escape_text);
    format!(
        "{}\nschedule:    a base every {}, kept for {}\nworking:     {}\nnewest base: {}\nlast proof:  {}",
        summary(schedule),
        time(schedule.every_ms),
        time(schedule.keep_ms),
        schedule.node.map_or("no node".to_owned(), |id| format!("node {id}")),
        known(&schedule.base_at),
        known(&schedule.proven_at)
    )
}

/// Formats a number of seconds in a unit that suits it.
pub fn age(seconds: u64) -> String {
    match seconds {
        0..120 => format!("{seconds} s"),
        120..7200 => format!("{} minutes", seconds / 60),
        7200..172_800 => format!("{} hours", seconds / 3600),
        _ => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cause_of_a_problem_decides_and_not_its_words() {
        let problem = |cause: Option<&str>, detail: &str| {
            let mut problem = BackupProblem::default();
            (problem.cause, problem.detail) = (cause.map(str::to_owned), detail.to_owned());
            problem
        };
        let mut schedule = BackupSchedule::default();
        schedule.problems = vec![
            problem(None, "this is a trial account, and its owner still writes to the place"),
            problem(Some("predecessor_watched"), "wait"),
        ];
        let (state, others) = Predecessor::split(&schedule.problems);
        assert_eq!((state, others.len()), (Some((Predecessor::Watched, "wait")), 1));
        assert_eq!(trial_refusal(&schedule), None);
        schedule.problems.push(problem(Some("trial"), "no"));
        assert_eq!(trial_refusal(&schedule), Some("no"));
    }
}
