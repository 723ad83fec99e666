//! Copies the applied entries of the log to the place.

use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use quorate_storage::hold_points::HoldPoint;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::idle::every;
use super::worker::{Worker, lacks_next_entries};
use crate::backup::repository::segment::{Entry, Segment};
use crate::peers::backups::Step;

/// The time between two segments, while somebody writes. It bounds what is lost with all disks.
const INTERVAL: Duration = Duration::from_secs(2);
/// How long a majority has to confirm that this node is up to date. Without that, it copies what it has.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);
const SILENCE_MAX: Duration = Duration::from_secs(15);
/// How often the log at the place is listed. The pause is longer if that takes long.
const CHECK_EVERY: Duration = Duration::from_secs(30);
const PAUSE_RATIO: u32 = 300;
/// The size of a segment. One entry may be larger.
const SEGMENT_BYTES_MAX: usize = 2 << 20;

impl Worker<'_> {
    /// Ends if this node is no longer healthy, or no longer has the next entry.
    pub(super) async fn keep_copying_log(&self) -> Result<Infallible, Failure> {
        loop {
            let (began, now_ms) = (Instant::now(), self.now_ms());
            let confirmed = self.consensus.catch_up_by(began + CONFIRM_TIMEOUT).await;
            self.node.check_healthy()?;
            if !self.node.has_entries_from(self.copied.borrow().next) {
                return Err(lacks_next_entries());
            }
            let copied = tokio::select! {
                copied = self.copy_log(confirmed.is_ok().then_some(now_ms)) => copied,
                never = self.report_silence() => match never {},
            };
            let unconfirmed = |error| Failure::unavailable(format!("the node may lack recent writes: {error}"));
            let is_well = self.report(Step::Log, copied.and(confirmed.map_err(unconfirmed)));
            sleep_until(began + if is_well { INTERVAL } else { INTERVAL / 4 }).await;
        }
    }

    /// Ends if a segment after the newest base has gone from the place. The next worker copies those entries again.
    pub(super) async fn keep_checking_log(&self) -> Result<Infallible, Failure> {
        let (scheduled, mut pause) = (&self.node.scheduled, CHECK_EVERY);
        loop {
            let checked_at = Instant::now();
            while !scheduled.is_due(self.schedule, checked_at, pause, every::CHECK_OF_LOG) {
                sleep(INTERVAL).await;
            }
            HoldPoint::BackupCheckDue.reach().await;
            // The other tasks report a place that cannot be listed.
            drop(self.read_findings().await);
            let (began, copied) = (Instant::now(), *self.copied.borrow());
            if let Ok(timeline) = self.repository.recent_timeline().await
                && let Some(chain) = timeline.newest()
                && copied.has_base
                && chain.last_index + 1 < copied.next
            {
                scheduled.status().progress.restorable_ms = Some(chain.end_ms);
                let entry = chain.last_index + 1;
                return Err(Failure::damaged(format!(
                    "entry {entry} of the log has gone from the place"
                )));
            }
            pause = (began.elapsed() * PAUSE_RATIO).clamp(CHECK_EVERY, 30 * CHECK_EVERY);
        }
    }

    /// Reports a place that hangs, long before its request fails, so that another node can take over.
    async fn report_silence(&self) -> Infallible {
        let mut copied = self.copied.subscribe();
        loop {
            let silent = |_| Failure::unavailable("the place does not respond".to_owned());
            let advanced = timeout(SILENCE_MAX, copied.changed()).await;
            self.report(Step::Log, advanced.map(drop).map_err(silent));
        }
    }

    /// Copies all applied entries. They include every write that was acknowledged before `confirmed_ms`.
    async fn copy_log(&self, confirmed_ms: Option<u64>) -> Result<(), Failure> {
        let applied = self.consensus.applied_index();
        let mut copied = *self.copied.borrow();
        while copied.next <= applied {
            let entries = self.node.read_entries(copied.next, applied, SEGMENT_BYTES_MAX).await?;
            let last = copied.next + entries.len() as u64 - 1;
            // The next entry may have the same time as the last one.
            let last_ms = entries.iter().rev().find_map(Entry::wall_ms);
            let written_ms = last_ms.map(|ms| ms.saturating_sub(1));
            let complete_ms = confirmed_ms.filter(|_| last == applied).or(written_ms);
            let segment = Segment {
                first: copied.next,
                last,
                complete_ms: complete_ms.unwrap_or(copied.complete_ms),
            };
            self.repository.put_segment(segment, &entries).await?;
            self.recorded_ms.store(segment.complete_ms, Ordering::Relaxed);
            let times = entries.iter().filter_map(|it| Some((it.wall_ms()?, it.id.index)));
            let highest = times.fold((segment.complete_ms, last), Ord::max);
            self.copied
                .send_modify(|copied| copied.highest = copied.highest.max(highest));
            (copied.next, copied.complete_ms) = (last + 1, segment.complete_ms);
            self.advance(copied.next, copied.complete_ms);
        }
        self.advance(copied.next, confirmed_ms.unwrap_or(copied.complete_ms));
        Ok(())
    }

    fn advance(&self, next: u64, complete_ms: u64) {
        self.copied
            .send_modify(|copied| (copied.next, copied.complete_ms) = (next, complete_ms));
        self.node.scheduled.status().progress.next_index = Some(next);
    }
}
