//! Lets a restored cluster write to a place only as the successor of the related clusters there.
//!
//! Related clusters share their lists of erased users. So a user who is erased in a copy beside the real cluster would
//! be erased by every restore. A cluster that runs rewrites its head, which says when the next one comes. It counts as
//! stopped when that one is overdue, and no segment has come either.
//!
//! A schedule is stored at once, and the nodes wait. If a related cluster writes after the schedule was set, they wait
//! for an operator. Otherwise a forgotten copy would take over during the real cluster's next outage.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use quorate_cli::cluster::backups::Predecessor;
use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::backups::Schedule;
use quorate_storage::state::StateStore;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

use super::head::HEAD_EVERY;
use super::progress::Scheduled;
use super::worker::Worker;
use crate::backup::repository::succession::Succession;
use crate::backup::repository::timeline::AHEAD_MS_MAX;
use crate::backup::repository::{Head, Repository};
use crate::backup::requests::{TAKE_OVER_KEY, TakeOver};
use crate::backup::restore::resume;

/// The key of the [`Watch`] in root's private data.
pub(super) const WATCH_KEY: &str = "backup-watch";
/// How late a head may be, as after a failover or a slow request.
const LATE_MAX: Duration = Duration::from_secs(30);

/// Where the related clusters' backups ended when a schedule was set that had to wait.
#[derive(Serialize, Deserialize)]
pub(super) struct Watch {
    cluster_id: String,
    place: String,
    /// The index and the time of the last write, by folder.
    ends: BTreeMap<String, (u64, u64)>,
}

pub(super) enum Verdict {
    /// The cluster may write, after it has stored this record.
    MayWrite(Option<Succession>),
    MustWait(Watch),
}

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
    /// Whether the node saw another head before.
    has_changed: bool,
}

impl Sighting {
    /// Returns also how much longer the cluster must be silent to count as stopped. The wall clock decides only if the
    /// head is too old for any difference between two clocks.
    fn after(earlier: Option<Self>, head: Option<Head>, now: Instant, now_ms: u64) -> (Self, Duration) {
        let since = earlier.filter(|it| it.head == head).map_or(now, |it| it.since);
        let promised_ms = head.and_then(|head| head.next_within_ms);
        let silence = promised_ms.map_or(HEAD_EVERY, |ms| Duration::from_millis(ms.into())) + LATE_MAX;
        let age_ms = head.map_or(0, |head| now_ms.saturating_sub(head.complete_ms));
        // A head that was seen to change is recent, whatever its time says.
        let has_changed = earlier.is_some_and(|it| it.has_changed || it.head != head);
        let left = match !has_changed && age_ms > silence.as_millis() as u64 + AHEAD_MS_MAX {
            true => Duration::ZERO,
            false => silence.saturating_sub(now - since),
        };
        (
            Self {
                head,
                since,
                has_changed,
            },
            left,
        )
    }
}

/// The repository of another cluster with the same origin.
struct Related {
    cluster_id: String,
    folder: String,
    index: u64,
    head_ms: u64,
    /// Zero if the cluster has stopped.
    silence_left: Duration,
}

impl<S: StateStore> Scheduled<S> {
    /// Judges a place for a new schedule. It writes nothing.
    pub(super) async fn judge_place(&self, own: &Repository, place: &str) -> Result<Verdict, Failure> {
        let cluster_id = &own.identity.cluster_id;
        if own.identity.origin == *cluster_id {
            return Ok(Verdict::MayWrite(None));
        }
        let all = Repository::all(&own.destination).await?;
        let earlier: Vec<_> = all.iter().filter(|it| it.identity.cluster_id == *cluster_id).collect();
        if !earlier.is_empty() {
            // The cluster has the place already, perhaps under another key.
            let mut records = Vec::new();
            for repository in earlier {
                records.extend(repository.succession().await?);
            }
            return Ok(Verdict::MayWrite(records.into_iter().max_by_key(|it| it.since_ms)));
        }
        let related = self.look_at_related(own, &all, place).await?;
        if related.iter().all(|it| it.silence_left.is_zero()) {
            return Ok(Verdict::MayWrite(self.record_of(related, false)));
        }
        let ends = related.into_iter().map(|it| (it.folder, (it.index, it.head_ms)));
        Ok(Verdict::MustWait(Watch {
            cluster_id: cluster_id.clone(),
            place: place.to_owned(),
            ends: ends.collect(),
        }))
    }

    /// Fails while the schedule waits for a predecessor. The leader creates the repository when the wait is over.
    pub(super) async fn await_succession(&self, own: &Repository, schedule: &Schedule) -> Result<(), Failure> {
        let target = &schedule.plan.place;
        let (watch, _) = self.consensus.root_data::<Watch>(WATCH_KEY).map_err(Failure::local)?;
        let Some(watch) = watch.filter(|it| it.cluster_id == own.identity.cluster_id && it.place == *target) else {
            return Ok(());
        };
        let mut refusal = self.refusal.lock().await;
        if let Some(why) = &*refusal {
            return Err(awaiting(Predecessor::Writes, why.clone()));
        }
        if own.exists().await? {
            return Ok(());
        }
        let all = Repository::all(&own.destination).await?;
        let related = self.look_at_related(own, &all, target).await?;
        // The shared directory may not be mounted.
        if !watch
            .ends
            .keys()
            .all(|name| related.iter().any(|it| it.folder == *name))
        {
            return Err(own.missing());
        }
        let is_forced = self.may_take_over(schedule);
        let has_written = |it: &&Related| watch.ends.get(&it.folder) < Some(&(it.index, it.head_ms));
        if let Some(other) = related.iter().find(has_written).filter(|_| !is_forced) {
            let why = format!(
                "this cluster is a restored copy, and cluster {} still writes to the place. Users who are erased in \
                 one of them would be erased by every restore of the other, so this one makes no backups. Stop that \
                 cluster and run `quorate backup schedule` again, or choose another place. If this cluster replaces \
                 one that you cannot stop, add --take-over",
                other.cluster_id
            );
            tracing::warn!("{why}");
            return Err(awaiting(Predecessor::Writes, refusal.insert(why).clone()));
        }
        let left = related.iter().map(|it| it.silence_left).max();
        if let Some(left) = left.filter(|left| !self.consensus.leads() || !is_forced && !left.is_zero()) {
            return Err(awaiting(Predecessor::Watched, describe_wait(&related, left)));
        }
        self.consensus.catch_up().await.map_err(Failure::local)?;
        if self.backups_row()?.active() != Some(schedule) {
            return Err(Failure::conflict("the schedule has changed".to_owned()));
        }
        let created = self.create_repository(own, target, self.record_of(related, is_forced));
        Box::pin(created).await.map_err(Failure::conflict)?;
        // A record that stays only lets the leader create a deleted repository again.
        drop(self.store_watch(None).await);
        Ok(())
    }

    /// Returns whether an operator has given `--take-over` for this very schedule.
    pub(super) fn may_take_over(&self, schedule: &Schedule) -> bool {
        // Another task stops the node if the state cannot be read.
        let (allowed, revision) = self.consensus.root_data::<TakeOver>(TAKE_OVER_KEY).unwrap_or_default();
        revision > Some(schedule.since)
            && allowed.is_some_and(|it| {
                it.place == schedule.plan.place && Some(it.cluster_id) == self.consensus.book.cluster_id()
            })
    }

    fn record_of(&self, related: Vec<Related>, is_forced: bool) -> Option<Succession> {
        let mut predecessors = BTreeMap::new();
        for other in related {
            let newest = predecessors.entry(other.cluster_id).or_insert(other.head_ms);
            *newest = other.head_ms.max(*newest);
        }
        (!predecessors.is_empty()).then(|| Succession {
            since_ms: self.consensus.time.now_ms(),
            predecessors,
            is_forced,
            restore_choice: resume::used_choice(&self.consensus),
        })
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
            let head = other.last_write().await?;
            let mut sightings = self.sightings();
            if sightings.place != place {
                (sightings.place, sightings.heads) = (place.to_owned(), BTreeMap::new());
            }
            let earlier = sightings.heads.remove(&other.folder);
            let (sighting, silence_left) = Sighting::after(earlier, head, Instant::now(), self.consensus.time.now_ms());
            sightings.heads.insert(other.folder.clone(), sighting);
            related.push(Related {
                cluster_id: other.identity.cluster_id.clone(),
                folder: other.folder.clone(),
                index: head.map_or(0, |head| head.index),
                head_ms: head.map_or(0, |head| head.complete_ms),
                silence_left,
            });
        }
        Ok(related)
    }
}

/// Names all clusters that do not count as stopped yet, the last writer first. A follower also waits when all have stopped.
fn describe_wait(related: &[Related], left: Duration) -> String {
    let mut awaited = Vec::from_iter(related.iter().filter(|it| left.is_zero() || !it.silence_left.is_zero()));
    awaited.sort_by_key(|it| Reverse(it.head_ms));
    let mut ids = Vec::from_iter(awaited.iter().map(|it| it.cluster_id.as_str()));
    ids.dedup();
    let (subject, verb) = match ids.len() {
        1 => ("cluster", "it is"),
        _ => ("the earlier clusters", "they are"),
    };
    format!(
        "{subject} {} may still write to the place. The backups begin if {verb} silent for another {} s",
        ids.join(", "),
        left.as_secs() + 1
    )
}

fn awaiting(state: Predecessor, why: String) -> Failure {
    Failure::Detected(409, state.code(), why)
}

impl Worker<'_> {
    /// Fails while a predecessor that had stopped writes to the place again, unless `--take-over` was given.
    pub(super) async fn check_predecessors(&self) -> Result<(), Failure> {
        let (own, scheduled) = (&self.repository, &self.node.scheduled);
        if own.identity.origin == own.identity.cluster_id {
            return Ok(());
        }
        let (succession, is_forced) = (own.succession().await?, scheduled.may_take_over(self.schedule));
        if succession.as_ref().map_or(!is_forced, |it| it.is_forced) {
            return Ok(());
        }
        let (all, location) = (Repository::all(&own.destination).await?, &self.schedule.plan.place);
        let related = scheduled.look_at_related(own, &all, location).await?;
        let Some(succession) = succession.filter(|_| !is_forced) else {
            return match scheduled.record_of(related, true) {
                Some(forced) => own.put_succession(&forced).await,
                None => Ok(()),
            };
        };
        for other in related {
            let ended_ms = succession.predecessors.get(&other.cluster_id);
            if other.silence_left.is_zero() {
                continue;
            }
            // Two copies may have taken over at the same moment, each without knowing of the other.
            if ended_ms.is_none()
                && let Some(rival) = all.iter().find(|it| it.folder == other.folder)
                && let Some(theirs) = rival.succession().await?
                && !theirs.predecessors.contains_key(&own.identity.cluster_id)
            {
                return Err(Failure::conflict(format!(
                    "cluster {} has taken over the place too, so this one lists no erased users there. Stop one of the \
                     two. To go on with both, run `quorate backup schedule` with --take-over",
                    other.cluster_id
                )));
            }
            if ended_ms.is_some_and(|ms| other.head_ms > *ms) {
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
    use super::*;

    /// Returns the seconds of silence that are left after each look.
    ///
    /// Each look has its second, and the second in the head. The node's wall clock is `ahead_s` ahead of the head's.
    fn judge(next_within_ms: Option<u32>, ahead_s: i64, looks: &[(u64, u64)]) -> Vec<u64> {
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
            let (sighting, left) = Sighting::after(earlier, Some(head), began + Duration::from_secs(at_s), now_ms);
            earlier = Some(sighting);
            left.as_secs()
        };
        looks.iter().map(look).collect()
    }

    #[test]
    fn a_cluster_has_stopped_when_its_next_head_is_overdue() {
        let looks = [(0, 0), (39, 0), (40, 0), (150, 0)];
        assert_eq!(judge(None, 0, &looks), [40, 1, 0, 0]);
        assert_eq!(judge(Some(120_000), 0, &looks), [150, 111, 110, 0]);
    }

    #[test]
    fn each_new_head_begins_the_wait_again() {
        let judged = judge(None, 0, &[(0, 0), (10, 10), (12, 10), (60, 50), (100, 50)]);
        assert_eq!(judged, [40, 40, 38, 40, 0]);
    }

    #[test]
    fn only_a_large_difference_of_the_clocks_decides() {
        assert_eq!(judge(None, 300, &[(0, 0)]), [40]);
        assert_eq!(judge(None, 341, &[(0, 0), (10, 10), (12, 10)]), [0, 40, 38]);
        assert_eq!(judge(None, -86_400, &[(0, 0), (40, 0)]), [40, 0]);
    }

    #[test]
    fn a_wait_names_every_cluster_that_it_is_for() {
        let related = [("a", 1, 0), ("b", 2, 39), ("c", 3, 38)].map(|(id, head_ms, left_s)| Related {
            cluster_id: id.to_owned(),
            folder: id.to_owned(),
            index: 1,
            head_ms,
            silence_left: Duration::from_secs(left_s),
        });
        let describe = |related| describe_wait(related, Duration::from_secs(39));
        assert!(describe(&related[..]).starts_with("the earlier clusters c, b may still write"));
        assert!(describe(&related[..2]).starts_with("cluster b may still write"));
        assert!(describe(&related[..]).ends_with("for another 40 s"));
    }
}
