//! Tells when a node tries the place again after a failure. The longer a bucket fails, the fewer requests it gets.

use std::time::Duration;

use quorate_cli::cluster::backups::Predecessor;
use quorate_state_machine::backups::Schedule;
use tokio::time::Instant;

use crate::peers::backups::{Status, Step};

const PAUSE_MIN: Duration = Duration::from_secs(2);
const BUCKET_PAUSE_MAX: Duration = Duration::from_secs(60);
/// The watch for a predecessor ends within this time, unless the leader cannot take over.
const WATCH_MAX: Duration = Duration::from_mins(3);

pub(super) struct Retries {
    pause_max: Duration,
    /// Whether the present failure is the watch for a predecessor, and since when it lasts.
    failing: Option<(bool, Instant)>,
}

impl Retries {
    pub(super) fn new(schedule: &Schedule) -> Self {
        Self::at(&schedule.plan.place)
    }

    fn at(place: &str) -> Self {
        let is_bucket = place.starts_with("s3://");
        Self {
            pause_max: if is_bucket { BUCKET_PAUSE_MAX } else { PAUSE_MIN },
            failing: None,
        }
    }

    /// Returns the pause between two attempts, or `None` if the place works.
    pub(super) fn pause(&mut self, status: &Status, now: Instant) -> Option<Duration> {
        let problem = status.problems.get(&Step::Place);
        let is_watching = problem.map(|it| it.code() == Some(Predecessor::Watched.code()));
        self.failing.take_if(|(was, _)| Some(*was) != is_watching);
        let (is_watching, since) = *self.failing.get_or_insert((is_watching?, now));
        let expected = if is_watching { WATCH_MAX } else { Duration::ZERO };
        Some(((now - since).saturating_sub(expected) / 4).clamp(PAUSE_MIN, self.pause_max))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::backups::Problem;

    /// Returns the seconds of the pause at each of these seconds, with this problem or none.
    fn pauses(place: &str, looks: &[(u64, Option<&Problem>)]) -> Vec<Option<u64>> {
        let (began, mut retries) = (Instant::now(), Retries::at(place));
        let look = |&(at_s, problem): &(u64, Option<&Problem>)| {
            let mut status = Status::default();
            status.problems.extend(problem.map(|it| (Step::Place, it.clone())));
            Some(retries.pause(&status, began + Duration::from_secs(at_s))?.as_secs())
        };
        looks.iter().map(look).collect()
    }

    #[test]
    fn a_bucket_that_keeps_failing_is_asked_once_a_minute() {
        let denied = Problem::new(None, "access denied");
        let looks = [0, 40, 900].map(|at_s| (at_s, Some(&denied)));
        assert_eq!(pauses("s3://a", &looks), [2, 10, 60].map(Some));
        assert_eq!(pauses("/mnt/a", &looks), [2, 2, 2].map(Some));
        let again = [(0, Some(&denied)), (900, None), (901, Some(&denied))];
        assert_eq!(pauses("s3://a", &again), [Some(2), None, Some(2)]);
    }

    #[test]
    fn a_predecessor_is_watched_closely_for_as_long_as_that_can_take() {
        let watched = Problem::new(Some(Predecessor::Watched.code()), "wait");
        let looks = [0, 150, 900].map(|at_s| (at_s, Some(&watched)));
        assert_eq!(pauses("s3://a", &looks), [2, 2, 60].map(Some));
    }
}
