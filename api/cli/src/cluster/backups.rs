//! Describes the scheduled backups for people.

use std::time::Duration;

use quorate_client::wire::BackupSchedule;
use quorate_names::duration;

use crate::terminal::output::escape_text;

/// Backups that keep up are younger than this, although an idle cluster records its time only every 10 s.
const USUAL_AGE_MS_MAX: u64 = 30_000;
/// In a bucket, it does so only every two minutes.
const USUAL_AGE_IN_BUCKET_MS_MAX: u64 = 140_000;
const PAUSED: &str = "paused since this cluster was restored. Unless it is a trial, `quorate backup schedule` goes on";

/// Returns the line that says what can be restored, and one for each problem.
pub(super) fn summary(schedule: &BackupSchedule) -> String {
    let state = match schedule.restorable_until.as_ref().zip(schedule.restorable_age_ms) {
        _ if schedule.paused => PAUSED.to_owned(),
        Some((until, age_ms)) => format!("restorable until {until}, {} ago", age(age_ms / 1000)),
        None => format!("nothing is known to be restorable; scheduled since {}", schedule.since),
    };
    let problems = schedule.problems.iter();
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
