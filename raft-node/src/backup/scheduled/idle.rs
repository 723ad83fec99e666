//! Tells when the nodes may spare a bucket, because its owner pays for each request.
//!
//! With the default schedule, an idle cluster of three voters makes about this many requests a day:
//!
//! | for | requests |
//! |---|---|
//! | the head | 770 |
//! | storing and removing the segments with the nodes' comparisons | 290 |
//! | four bases, and removing four old ones | 500 |
//! | a proof, with its sample of uploaded files | 60 to 260, and one for each 4 MiB of the state |
//! | the checks of the place | 240 to 290 |

use std::time::Duration;

use quorate_state_machine::Revision;
use quorate_state_machine::backups::Schedule;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use super::progress::Scheduled;

/// A cluster is idle when its revision has not changed for this long.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// The pauses of an idle cluster.
pub(super) mod every {
    use std::time::Duration;

    /// It must stay well below the five minutes after which `doctor` and the alert report late backups.
    pub(crate) const HEAD: Duration = Duration::from_mins(2);
    pub(crate) const LIST_OF_BASES: Duration = Duration::from_mins(30);
    pub(crate) const CHECK_OF_LOG: Duration = Duration::from_hours(1);
    pub(crate) const LIST_OF_ERASED: Duration = Duration::from_hours(2);
    pub(crate) const CHECK_BY_OTHER_VOTERS: Duration = Duration::from_hours(3);
}

/// The revision that this node saw last, and since when.
pub(super) type LastChange = Option<(Revision, Instant)>;

impl<S: StateStore> Scheduled<S> {
    /// Returns whether the cluster is idle and the place is a bucket. It notices a change only when it is called.
    pub(super) fn spares_requests(&self, schedule: &Schedule) -> bool {
        let revision = self.consensus.applied.borrow().revision;
        let mut last = self.last_change();
        last.take_if(|(seen, _)| *seen != revision);
        let (_, since) = last.get_or_insert_with(|| (revision, Instant::now()));
        since.elapsed() >= IDLE_AFTER && schedule.plan.place.starts_with("s3://")
    }

    /// Returns whether a request is due that was last made at `last`. After a write, it is due by the `usual` pause.
    pub(super) fn is_due(&self, schedule: &Schedule, last: Instant, usual: Duration, idle: Duration) -> bool {
        last.elapsed() >= if self.spares_requests(schedule) { idle } else { usual }
    }

    /// Makes the requests come as often as after a write.
    pub(super) fn end_idle_time(&self) {
        *self.last_change() = None;
    }
}
