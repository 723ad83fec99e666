//! Lets a restored cluster write to a place only as the successor of the related clusters there.
//!
//! Related clusters share their lists of erased users. So a user who is erased in a copy beside the real cluster would
//! be erased by every restore. A cluster that runs rewrites its head, which says when the next one comes. It counts as
//! stopped when that one is overdue, and no segment has come either.

use std::collections::BTreeMap;
use std::time::Duration;

use quorate_cli::terminal::exit::Failure;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use super::head::HEAD_EVERY;
use super::progress::Scheduled;
use super::worker::Worker;
use crate::backup::repository::succession::Succession;
use crate::backup::repository::timeline::AHEAD_MS_MAX;
use crate::backup::repository::{Head, Repository};
use crate::backup::requests::{TAKE_OVER_KEY, TakeOver, WATCHING};

/// How late a head may be, as after a failover or a slow request.
const LATE_MAX: Duration = Duration::from_secs(30);
/// A head that differs from the one at an earlier look does not show that its cluster still writes.
const LOOK_AGE_MAX: Duration = Duration::from_secs(10);

/// What a node has seen of the heads at one place, by their folders.
#[derive(Default)]
pub(super) struct Sightings {
    place: String,
    heads: BTreeMap<String, Sighting>,
}

#[derive(Debug, Clone, Copy)]
struct Sighting {
    head: Option<Head>,
    /// When the node first saw this head.
    since: Instant,
    looked_at: Instant,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Activity {
    Stopped,
    /// The cluster counts as stopped if it is silent for this much longer.
    Unknown(Duration),
    Writing,
}

impl Sighting {
    /// Judges a head. The wall clock decides only if the head is too old for any difference between two clocks.
    fn after(earlier: Option<Self>, head: Option<Head>, now: Instant, now_ms: u64) -> (Self, Activity) {
        let since = earlier.filter(|it| it.head == head).map_or(now, |it| it.since);
        let promised_ms = head.and_then(|head| head.next_within_ms);
        let silence = promised_ms.map_or(HEAD_EVERY, |ms| Duration::from_millis(ms.into())) + LATE_MAX;
        let age_ms = head.map_or(0, |head| now_ms.saturating_sub(head.complete_ms));
        let activity = if earlier.is_some_and(|it| it.head != head && now - it.looked_at <= LOOK_AGE_MAX) {
            Activity::Writing
        } else if now - since >= silence || age_ms > silence.as_millis() as u64 + AHEAD_MS_MAX {
            Activity::Stopped
        } else {
            Activity::Unknown(silence - (now - since))
        };
        let looked_at = now;
        (Self { head, since, looked_at }, activity)
    }
}

/// The repository of another cluster with the same origin.
struct Related {
    cluster_id: String,
    head_ms: u64,
    activity: Activity,
}

impl<S: StateStore> Scheduled<S> {
    /// Returns the record that this cluster needs in `own`, or refuses. It writes nothing.
    pub(super) async fn prepare_succession(
        &self,
        own: &Repository,
        place: &str,
    ) -> Result<Option<Succession>, Failure> {
        let cluster_id = &own.identity.cluster_id;
        if own.identity.origin == *cluster_id {
            return Ok(None);
        }
        let all = Repository::all(&own.destination).await?;
        self.consensus.catch_up().await.map_err(Failure::local)?;
        let (allowed, _) = self
            .consensus
            .root_data::<TakeOver>(TAKE_OVER_KEY)
            .map_err(Failure::local)?;
        let is_forced = allowed.is_some_and(|it| it.cluster_id == *cluster_id && it.place == place);
        let earlier: Vec<_> = all.iter().filter(|it| it.identity.cluster_id == *cluster_id).collect();
        if !is_forced && !earlier.is_empty() {
            // The cluster has the place already, perhaps under another key.
            let mut records = Vec::new();
            for repository in earlier {
                records.extend(repository.succession().await?);
            }
            return Ok(records.into_iter().max_by_key(|it| it.since_ms));
        }
        let related = self.look_at_related(own, &all, place).await?;
        let most_active = related.iter().max_by_key(|it| it.activity).filter(|_| !is_forced);
        match most_active.map(|it| (&it.cluster_id, it.activity)) {
            Some((id, Activity::Writing)) => Err(Failure::conflict(format!(
                "this cluster is a restored copy, and cluster {id} still writes to the place. Users who are erased in \
                 one of them would be erased by every restore of the other. Stop that cluster, or choose another \
                 place. If this cluster replaces it, run `quorate backup schedule` with --take-over"
            ))),
            Some((id, Activity::Unknown(left))) => Err(Failure::conflict(format!(
                "cluster {id} {WATCHING}. It counts as stopped if it is silent for another {} s",
                left.as_secs() + 1
            ))),
            Some((_, Activity::Stopped)) | None => {
                let mut predecessors = BTreeMap::new();
                for Related {
                    cluster_id, head_ms, ..
                } in related
                {
                    let newest = predecessors.entry(cluster_id).or_insert(head_ms);
                    *newest = head_ms.max(*newest);
                }
                Ok((!predecessors.is_empty()).then(|| Succession {
                    since_ms: self.consensus.time.now_ms(),
                    predecessors,
                    is_forced,
                }))
            }
        }
    }

    async fn look_at_related(
        &self,
        own: &Repository,
        all: &[Repository],
        place: &str,
    ) -> Result<Vec<Related>, Failure> {
        let mut related = Vec::new();
        for other in all {
            if other.identity.origin != own.identity.origin || other.identity.cluster_id == own.identity.cluster_id {
                continue;
            }
            let head = last_write(other).await?;
            let mut sightings = self.sightings();
            if sightings.place != place {
                (sightings.place, sightings.heads) = (place.to_owned(), BTreeMap::new());
            }
            let earlier = sightings.heads.remove(&other.folder);
            let (sighting, activity) = Sighting::after(earlier, head, Instant::now(), self.consensus.time.now_ms());
            sightings.heads.insert(other.folder.clone(), sighting);
            related.push(Related {
                cluster_id: other.identity.cluster_id.clone(),
                head_ms: head.map_or(0, |head| head.complete_ms),
                activity,
            });
        }
        Ok(related)
    }
}

/// Returns the head, moved to the end of the log. A busy or starting cluster may write segments long before its next head.
async fn last_write(repository: &Repository) -> Result<Option<Head>, Failure> {
    let Some(mut head) = repository.head().await? else {
        return Ok(None);
    };
    for segment in repository.segments(head.index.saturating_add(1)..u64::MAX).await? {
        head.index = head.index.max(segment.last);
        head.complete_ms = head.complete_ms.max(segment.complete_ms);
    }
    Ok(Some(head))
}

impl Worker<'_> {
    /// Fails while a predecessor that had stopped writes to the place again.
    pub(super) async fn check_predecessors(&self) -> Result<(), Failure> {
        let own = &self.repository;
        if own.identity.origin == own.identity.cluster_id {
            return Ok(());
        }
        let Some(succession) = own.succession().await?.filter(|it| !it.is_forced) else {
            return Ok(());
        };
        let (all, location) = (Repository::all(&own.destination).await?, &self.schedule.plan.place);
        for other in self.node.scheduled.look_at_related(own, &all, location).await? {
            let ended_ms = succession.predecessors.get(&other.cluster_id);
            if ended_ms.is_some_and(|ms| other.head_ms > *ms) && other.activity != Activity::Stopped {
                return Err(Failure::conflict(format!(
                    "the earlier cluster {} writes to the place again, so this one lists no erased users there. Stop \
                     one of the two. To go on with both, run `quorate backup schedule` with --take-over",
                    other.cluster_id
                )));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::Activity::{Stopped, Unknown, Writing};
    use super::*;

    /// Each look has its second, and the second in the head. The node's wall clock is `ahead_s` ahead of the head's.
    fn judge(next_within_ms: Option<u32>, ahead_s: i64, looks: &[(u64, u64)]) -> Vec<Activity> {
        const START_S: u64 = 1_000_000;
        let (began, mut earlier) = (Instant::now(), None);
        let look = |&(at_s, head_s): &(u64, u64)| {
            let head = Head {
                index: 1,
                complete_ms: (START_S + head_s) * 1000,
                uploads_revision: 0,
                lagging_uploads_ms: None,
                erased: 0,
                strict_deletion: false,
                next_within_ms,
            };
            let now_ms = (START_S + at_s).saturating_add_signed(ahead_s) * 1000;
            let (sighting, activity) = Sighting::after(earlier, Some(head), began + Duration::from_secs(at_s), now_ms);
            earlier = Some(sighting);
            activity
        };
        looks.iter().map(look).collect()
    }

    fn unknown(seconds: u64) -> Activity {
        Unknown(Duration::from_secs(seconds))
    }

    #[test]
    fn a_cluster_has_stopped_when_its_next_head_is_overdue() {
        let looks = [(0, 0), (39, 0), (40, 0), (150, 0)];
        assert_eq!(judge(None, 0, &looks), [unknown(40), unknown(1), Stopped, Stopped]);
        let idle = judge(Some(120_000), 0, &looks);
        assert_eq!(idle, [unknown(150), unknown(111), unknown(110), Stopped]);
    }

    #[test]
    fn a_new_head_shows_a_running_cluster_only_to_a_node_that_watches() {
        let judged = judge(None, 0, &[(0, 0), (10, 10), (12, 10), (60, 50), (100, 50)]);
        assert_eq!(judged, [unknown(40), Writing, unknown(38), unknown(40), Stopped]);
    }

    #[test]
    fn only_a_large_difference_of_the_clocks_decides() {
        assert_eq!(judge(None, 300, &[(0, 0)]), [unknown(40)]);
        assert_eq!(judge(None, 341, &[(0, 0)]), [Stopped]);
        assert_eq!(judge(None, -86_400, &[(0, 0), (40, 0)]), [unknown(40), Stopped]);
    }
}
