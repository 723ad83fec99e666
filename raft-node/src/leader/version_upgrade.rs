//! Version upgrades: the leader raises the cluster version once all members support it, and reports which members do
//! not.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use quorate_service::replica::ReplicaError;
use quorate_state_machine::{Command, RaiseVersion, Revision};
use quorate_storage::state::StateStore;
use serde::de::IgnoredAny;
use tokio::task::JoinHandle;
use tokio::time::Instant;

use super::upgrade_delay::{DELAY_KEY, Delay};
use crate::cluster::versions::Supported;
use crate::node::NodeCore;
use crate::peers::frame::MemberPoll;
use crate::raft::internal_command::{CLUSTER_VERSION, internal_command};
use crate::raft::proposer::ProposeError;

/// While root's private data has this key, the version is not raised. Older builds can store it too, so an operator can
/// set it before the upgrade.
#[doc(hidden)]
pub const HOLD_KEY: &str = "upgrade-hold";
/// The first cluster version that has private data.
const HOLD_SINCE: u32 = 4;
const HOLD: &str = "`quorate upgrade hold` or `delay`, until `quorate upgrade finish`";

/// The time-out for proposing a version upgrade. After it, the leader decides again; the earlier proposal may still
/// commit.
const RAISE_TIMEOUT: Duration = Duration::from_secs(10);

/// How long a command waits for the cluster version that it needs. A newly elected leader must poll all members before
/// it can raise the version.
const VERSION_UPGRADE_WAIT: Duration = Duration::from_secs(2);

/// A read replica that has not answered for this long no longer holds the version back. If it returns with a build that
/// is too old, it stops and says so.
const REPLICA_SILENCE_MAX: Duration = Duration::from_secs(5);

/// The versions that each member's build supports, by node id. `None` if the member did not reply.
type Builds = BTreeMap<u64, Option<Supported>>;

fn builds(member_poll: &MemberPoll) -> Builds {
    let of = |(id, answer): (&u64, &Option<_>)| {
        (
            *id,
            answer
                .as_ref()
                .map(|answer: &crate::peers::frame::StatusReply| answer.versions),
        )
    };
    member_poll.iter().map(of).collect()
}

/// Returns the highest version that all members support, if it is above `version`. Returns `None` unless all members
/// have replied, because a silent member may run any build.
fn upgrade_target(version: u32, builds: &Builds) -> Option<u32> {
    let all: Option<Vec<u32>> = builds.values().map(|build| build.map(|build| build.max)).collect();
    all?.into_iter().min().filter(|common| *common > version)
}

/// Describes the members that keep the cluster below version `wanted`. Returns an empty string if there are none.
fn describe_blockers(wanted: u32, builds: &Builds) -> String {
    let words: Vec<String> = builds
        .iter()
        .filter_map(|(id, build)| match build {
            Some(build) if build.max >= wanted => None,
            Some(build) => Some(format!("node {id} (its build supports {} to {})", build.min, build.max)),
            None => Some(format!("node {id} (it does not answer)")),
        })
        .collect();
    words.join(", ")
}

/// The leader's state for raising the version once all members support it.
#[derive(Default)]
pub(crate) struct VersionUpgrade {
    in_flight: Option<JoinHandle<()>>,
    /// The last logged description of the members that keep the cluster version from being raised.
    last_logged: String,
    /// The read replicas that do not answer, each with the time of its first missed poll.
    silent_replicas: BTreeMap<u64, Instant>,
}

impl VersionUpgrade {
    /// Returns the builds that decide the version: all except those of read replicas that have been silent for long.
    fn deciding(&mut self, mut builds: Builds, replicas: &[u64], now: Instant) -> Builds {
        let silent = replicas.iter().filter(|id| builds.get(id) == Some(&None));
        let since = |id: &u64| (*id, self.silent_replicas.get(id).copied().unwrap_or(now));
        self.silent_replicas = silent.map(since).collect();
        let silence_of = |id: &u64| self.silent_replicas.get(id).map(|since| now - *since);
        builds.retain(|id, _| silence_of(id).is_none_or(|silence| silence < REPLICA_SILENCE_MAX));
        builds
    }

    /// Processes the members' status replies. Starts raising the cluster version if that is possible, and otherwise
    /// logs which members prevent it.
    pub(crate) fn on_poll<S: StateStore>(&mut self, core: &Arc<NodeCore<S>>, member_poll: &MemberPoll) {
        let version = core.applied.borrow().version;
        let builds = self.deciding(builds(member_poll), &core.book.replica_ids(), Instant::now());
        let target = upgrade_target(version, &builds);
        if builds.values().all(Option::is_some)
            && let Some((delay, revision)) = core.changed_delay(target)
        {
            if self.in_flight.as_ref().is_none_or(JoinHandle::is_finished) {
                let core = core.clone();
                // After a failure, the next poll tries again.
                let write = async move { drop(core.put_root_data(DELAY_KEY, delay, revision).await) };
                self.in_flight = Some(tokio::spawn(write));
            }
            return;
        }
        let is_held = core.is_upgrade_held();
        if let Some(to) = target.filter(|_| !is_held) {
            // Run one upgrade at a time. Its task ends when the outcome is known or the proposal has timed out.
            if self.in_flight.as_ref().is_none_or(JoinHandle::is_finished) {
                self.in_flight = Some(tokio::spawn(raise(
                    core.clone(),
                    member_poll.keys().copied().collect(),
                    to,
                )));
            }
            return;
        }
        let holding = match core.versions.max > version {
            true if is_held => HOLD.to_owned(),
            true => describe_blockers(core.versions.max, &builds),
            false => String::new(),
        };
        if self.last_logged != holding {
            if !holding.is_empty() {
                tracing::info!(version, by = %holding, "the cluster version is held back");
            }
            self.last_logged = holding;
        }
    }
}

async fn raise<S: StateStore>(core: Arc<NodeCore<S>>, polled: Vec<u64>, to: u32) {
    // A new leader may not have applied the hold yet.
    let may_be_held = core.applied.borrow().version >= HOLD_SINCE;
    if may_be_held
        && (core.catch_up().await.is_err() || core.is_upgrade_held() || core.changed_delay(Some(to)).is_some())
    {
        return;
    }
    // Hold the membership lock, so that no node that might not support the new version is added meanwhile. If the lock
    // is taken, give up: the leader tries again after its next poll of the members.
    let Some(_guard) = core.changes.try_lock_membership() else {
        return;
    };
    let effective = core
        .raft
        .with_raft_state(|state| state.membership_state.effective().clone())
        .await;
    let Ok(effective) = effective else { return };
    if !effective.nodes().map(|(id, _)| id).eq(&polled) {
        return;
    }
    let command = internal_command(Command::RaiseVersion(RaiseVersion { to }), CLUSTER_VERSION).encode();
    if core.disk.refuses(&command) {
        return;
    }
    let deadline = Instant::now() + RAISE_TIMEOUT;
    match core
        .proposer
        .propose(command.into(), deadline)
        .await
        .map(|outcome| outcome.response)
    {
        Ok(Ok(_)) => tracing::info!(version = to, "the cluster version was raised: all members support it"),
        // The upgrade was refused, because an earlier proposal for it, whose outcome was unknown, has been committed
        // after all.
        Ok(Err(refused)) => tracing::info!(reason = %refused.detail, "the cluster version was not raised"),
        // A new leader has no lease yet. It tries again, or its successor does.
        Err(ProposeError::NotLeader) => {}
        Err(error) => tracing::warn!(?error, "failed to raise the cluster version"),
    }
}

/// Makes a node of a new cluster ready although the version has not risen, if it cannot rise soon.
pub(crate) async fn limit_wait_for_version<S: StateStore>(core: Arc<NodeCore<S>>) {
    let has_leader = || core.live_leader().is_some();
    let may_rise = || async {
        let builds = builds(&core.poll_members().await);
        let version = core.applied.borrow().version;
        builds.values().flatten().all(|build| build.max > version) && !core.is_upgrade_held()
    };
    core.first_version.limit_wait(has_leader, may_rise).await;
}

impl<S: StateStore> NodeCore<S> {
    /// Returns whether an operator keeps the cluster below this build's version. An unreadable state counts as that.
    pub(crate) fn is_upgrade_held(&self) -> bool {
        let version = self.applied.borrow().version;
        let is_free = || {
            let (_, hold) = self.root_data::<IgnoredAny>(HOLD_KEY).ok()?;
            let delay: Delay = self.root_data(DELAY_KEY).ok()?.0.unwrap_or_default();
            Some(hold.is_none() && delay.until_ms(version) <= Some((self.wall)()))
        };
        version < self.versions.max && is_free() != Some(true)
    }

    /// Returns the record of the delay with its revision, if it must change because all nodes now support `target`.
    fn changed_delay(&self, target: Option<u32>) -> Option<(Delay, Option<Revision>)> {
        let (before, revision) = self.root_data::<Delay>(DELAY_KEY).ok()?;
        let after = before?.after_poll(target, (self.wall)());
        (Some(after) != before).then_some((after, revision))
    }

    /// Waits briefly for the cluster version that a command needs. A new cluster, or one whose last node was just
    /// upgraded, reaches it soon. The command must not be proposed earlier, because an older build could not read it.
    pub(crate) async fn await_version(&self, needed: u32, deadline: Instant) -> Result<(), ReplicaError> {
        if self.applied.borrow().version >= needed {
            return Ok(());
        }
        // The box keeps the future of every write small.
        let awaited = Box::pin(self.await_version_for(needed, "this request", deadline)).await;
        awaited.map_err(ReplicaError::NotReady)
    }

    /// Like [`Self::await_version`]. The error says that `what` needs the version.
    pub(crate) async fn await_version_for(&self, needed: u32, what: &str, deadline: Instant) -> Result<(), String> {
        if self.applied.borrow().version >= needed {
            return Ok(());
        }
        if self.is_upgrade_held() {
            return self.require_version(needed, what).await;
        }
        let mut applied = self.applied.clone();
        let raised = applied.wait_for(|now| now.version >= needed);
        let until = deadline.min(Instant::now() + VERSION_UPGRADE_WAIT);
        let in_time = tokio::time::timeout_at(until, raised).await.is_ok();
        if in_time {
            return Ok(());
        }
        self.require_version(needed, what).await
    }

    /// Returns an error if the cluster version is below `needed`. The error names the members that hold it back.
    /// The client's `needs_upgrade` reads these words.
    pub(crate) async fn require_version(&self, needed: u32, what: &str) -> Result<(), String> {
        let version = self.applied.borrow().version;
        if version >= needed {
            return Ok(());
        }
        let holding = describe_blockers(needed, &builds(&self.poll_members().await));
        let why = match holding.is_empty() {
            true if self.is_upgrade_held() => format!("held back by {HOLD}"),
            true => "the version is being raised, so try again".to_owned(),
            false => format!("held back by {holding}"),
        };
        Err(format!(
            "{what} needs cluster version {needed}, and the cluster is at version {version}: {why}"
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn builds_of(maxima: &[Option<u32>]) -> Builds {
        let build = |max: Option<u32>| max.map(|max| Supported { min: 1, max });
        (1..).zip(maxima).map(|(id, max)| (id, build(*max))).collect()
    }

    #[test]
    fn the_target_is_the_highest_common_version() {
        assert_eq!(upgrade_target(1, &builds_of(&[Some(2), Some(2), Some(2)])), Some(2));
        assert_eq!(upgrade_target(1, &builds_of(&[Some(3), Some(2), Some(4)])), Some(2));
        assert_eq!(upgrade_target(1, &builds_of(&[Some(2), Some(1), Some(2)])), None);
        assert_eq!(
            upgrade_target(1, &builds_of(&[Some(2), None, Some(2)])),
            None,
            "a silent member may run an old build"
        );
        assert_eq!(upgrade_target(2, &builds_of(&[Some(2), Some(2)])), None);
        assert_eq!(
            upgrade_target(2, &builds_of(&[Some(1), Some(2)])),
            None,
            "it is never lowered"
        );
        assert_eq!(upgrade_target(1, &builds_of(&[])), None);
    }

    #[test]
    fn members_that_hold_the_version_back_are_named() {
        assert_eq!(
            describe_blockers(2, &builds_of(&[Some(2), Some(1), None])),
            "node 2 (its build supports 1 to 1), node 3 (it does not answer)"
        );
        assert_eq!(describe_blockers(2, &builds_of(&[Some(2), Some(3)])), "");
    }

    #[test]
    fn only_a_read_replica_that_stays_silent_is_left_out() {
        let build = |max| Some(Supported { min: 1, max });
        let (mut upgrade, start) = (VersionUpgrade::default(), Instant::now());
        let mut target = |second: Option<Supported>, replicas: &[u64], at_s| {
            let now = start + Duration::from_secs(at_s);
            upgrade_target(5, &upgrade.deciding([(1, build(6)), (2, second)].into(), replicas, now))
        };
        assert_eq!(target(None, &[], 0), None);
        assert_eq!(target(None, &[], 10), None, "a silent voter");
        assert_eq!(target(None, &[2], 20), None, "it may be restarting");
        assert_eq!(target(None, &[2], 30), Some(6));
        assert_eq!(target(build(5), &[2], 40), None, "it serves people with an older build");
        assert_eq!(target(None, &[2], 50), None, "its silence begins again");
    }
}
