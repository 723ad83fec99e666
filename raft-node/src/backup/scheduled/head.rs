//! Lists the erased users at the place, and writes the head, which says how recent everything there is.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::UserId;
use quorate_state_machine::accounts::erasure::erased_users;
use quorate_state_machine::later_deletions::is_strict;
use quorate_storage::state::StateStore;
use tokio::time::{Instant, sleep};

use super::idle::every;
use super::worker::Worker;
use crate::backup::repository::{Head, blocking};
use crate::peers::backups::Step;

const INTERVAL: Duration = Duration::from_secs(1);
pub(super) const HEAD_EVERY: Duration = Duration::from_secs(10);
/// Uploaded files are usually no further behind the log.
const USUAL_LAG_MS: u64 = 5000;
const LIST_EVERY: Duration = Duration::from_mins(5);
/// The pause is at least this many times as long as reading the erased users took.
const PAUSE_RATIO: u32 = 100;

impl Worker<'_> {
    /// Ends if the repository is gone.
    pub(super) async fn keep_writing_head(&self) -> Result<Infallible, Failure> {
        let (mut listed, mut written) = (None, None::<(Head, Instant)>);
        let (mut listed_at, mut idle_index) = (None::<Instant>, None);
        let scheduled = &self.node.scheduled;
        self.await_copied(|copied| copied.complete_ms > 0).await;
        loop {
            let mut pause = INTERVAL;
            let round = async {
                // The state that is read next has every erasure up to this time.
                let copied = *self.copied.borrow();
                let (began, state) = (Instant::now(), self.consensus.state.clone());
                let erased = blocking(move || state.read_once(erased_users).map_err(Failure::local)).await?;
                pause = (began.elapsed() * PAUSE_RATIO).clamp(INTERVAL, HEAD_EVERY);
                let is_old = |at| scheduled.is_due(self.schedule, at, LIST_EVERY, every::LIST_OF_ERASED);
                if self.may_lack_erased.swap(false, Ordering::Relaxed) || listed_at.is_none_or(is_old) {
                    // Somebody may have removed a mark.
                    (listed, listed_at) = (None, None);
                    scheduled.check_repository(&self.repository, self.schedule).await?;
                    Box::pin(self.check_predecessors()).await?;
                    listed_at = Some(Instant::now());
                }
                let spares_requests = scheduled.spares_requests(self.schedule);
                let has_added = self.list_erased(erased.into_keys(), &mut listed).await?;
                let head = Head {
                    index: copied.next - 1,
                    complete_ms: copied.complete_ms,
                    uploads_revision: self.uploads_revision.load(Ordering::Relaxed),
                    lagging_uploads_ms: Some(self.uploads_ms.load(Ordering::Relaxed))
                        .filter(|ms| *ms > 0 && ms + USUAL_LAG_MS < copied.complete_ms),
                    erased: listed.as_ref().map_or(0, BTreeSet::len),
                    strict_deletion: self.consensus.state.read(is_strict).map_err(Failure::local)?,
                    next_within_ms: spares_requests.then_some(every::HEAD.as_millis() as u32),
                };
                // Only the head records idle time. The first is written at once, because somebody may wait for it.
                let is_idle = self.recorded_ms.load(Ordering::Relaxed) < head.complete_ms;
                let has_new_policy = written.is_some_and(|(last, _)| last.strict_deletion != head.strict_deletion);
                let is_awaited = is_idle && idle_index != Some(head.index) && !spares_requests;
                let is_urgent = has_added || has_new_policy || is_awaited;
                // A longer pause must first be announced, or a restored copy would take this cluster for stopped.
                let pause_after = |last: Head| match spares_requests && last.next_within_ms.is_some() {
                    true => every::HEAD,
                    false => HEAD_EVERY,
                };
                // A node that is cut off from the cluster has no news, and must not overwrite its successor's head.
                let next_within_ms = head.next_within_ms;
                let is_news = |last| Head { next_within_ms, ..last } != head;
                if written.is_none_or(|(last, at)| is_news(last) && (is_urgent || at.elapsed() >= pause_after(last))) {
                    match spares_requests {
                        true => scheduled.check_key(&self.repository, self.schedule)?,
                        false => scheduled.check_repository(&self.repository, self.schedule).await?,
                    }
                    self.repository.put_head(head, written.map(|(last, _)| last)).await?;
                    scheduled.status().progress.head_ms = Some(head.complete_ms);
                    self.recorded_ms.fetch_max(head.complete_ms, Ordering::Relaxed);
                    self.publish_restorable();
                    idle_index = is_idle.then_some(head.index);
                    written = Some((head, Instant::now()));
                }
                Ok(())
            };
            match round.await {
                Err(missing @ Failure::Detected(404, ..)) => return Err(missing),
                ended => {
                    // Only an operator ends a conflict.
                    if matches!(ended, Err(Failure::Detected(409, ..))) {
                        pause = HEAD_EVERY;
                    }
                    self.report(Step::Place, ended);
                }
            }
            sleep(pause).await;
        }
    }

    /// Adds the users that the place lacks. `listed` caches those that it has. Returns whether any was added.
    async fn list_erased(
        &self,
        erased: impl Iterator<Item = UserId>,
        listed: &mut Option<BTreeSet<UserId>>,
    ) -> Result<bool, Failure> {
        let listed = match listed {
            Some(listed) => listed,
            None => listed.insert(self.repository.erased().await?),
        };
        let lacking: Vec<_> = erased.filter(|user| !listed.contains(user)).collect();
        if lacking.is_empty() {
            return Ok(false);
        }
        Box::pin(self.check_predecessors()).await?;
        for user in lacking {
            self.repository.put_erased(user).await?;
            listed.insert(user);
        }
        Ok(true)
    }
}
