//! The member poll: twice a second, the leader asks every member for its status. From the replies it decides whether
//! the disks have space for writes, whether the cluster version can be raised, and whether to drop the lock waiters of
//! a node that is gone.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use quorate_storage::state::StateStore;
use tokio::time::Instant;

use crate::leader::low_disks::LowDisks;
use crate::leader::orphaned_waiters::AbsentNodes;
use crate::leader::version_upgrade::VersionUpgrade;
use crate::node::NodeCore;
use crate::peers::Purpose;
use crate::peers::frame::{MemberPoll, Reply, Request};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The poll interval while the cluster version is below this build's maximum. A new cluster should reach the highest
/// common version quickly, before a node can die and hold the version back.
const UPGRADE_POLL_INTERVAL: Duration = Duration::from_millis(100);
const POLL_TIMEOUT: Duration = Duration::from_millis(400);
/// The time-out in network round trips, used if it exceeds `POLL_TIMEOUT`. Dialling, the handshake and the request take
/// one each.
const POLL_ROUND_TRIPS: u32 = 6;
/// If a poll starts later than this, the node is short of CPU time. That shows load other than writes.
const LATENESS_MAX: Duration = Duration::from_millis(5);

impl<S: StateStore> NodeCore<S> {
    pub(crate) async fn poll_members(&self) -> MemberPoll {
        self.poll_members_within(self.poll_timeout()).await
    }

    /// Returns the time-out for a periodic request to a member.
    pub(crate) fn poll_timeout(&self) -> Duration {
        POLL_TIMEOUT.max(self.round_trips.expected() * POLL_ROUND_TRIPS)
    }

    fn round_trip_to_majority(&self, poll: &MemberPoll) -> Duration {
        let voters = self.voters();
        let answering = voters.iter().filter(|id| matches!(poll.get(*id), Some(Some(_))));
        self.round_trips.to_nearest(voters.len() / 2, answering.copied())
    }

    /// Asks all members for their status concurrently, this node included.
    pub(crate) async fn poll_members_within(&self, within: Duration) -> MemberPoll {
        let answers = self.book.members().into_keys().map(|id| async move {
            if id == self.book.id {
                return (id, Some(self.status_answer()));
            }
            let connected = self.pool.is_connected(id, Purpose::Control);
            let begun = Instant::now();
            match self.pool.call(id, Purpose::Control, Request::Status, within).await {
                Ok(Reply::Status(answer)) => {
                    // A read replica may be far away, because no election depends on it.
                    if connected && !self.book.is_replica(id) {
                        self.round_trips.measured(id, begun.elapsed());
                    }
                    (id, Some(answer))
                }
                _ => (id, None),
            }
        });
        join_all(answers).await.into_iter().collect()
    }
}

/// Polls the members as soon as this node becomes the leader, and then periodically while it leads.
pub async fn poll_members_while_leading<S: StateStore>(core: Arc<NodeCore<S>>) {
    let mut raising = VersionUpgrade::default();
    let mut absent = AbsentNodes::default();
    let mut disks = LowDisks::default();
    let mut leadership = core.server_changes.clone();
    let mut due = Instant::now();
    loop {
        drop(leadership.borrow_and_update());
        let mut pause = POLL_INTERVAL;
        if core.leads() {
            let was_loaded = due.elapsed() > LATENESS_MAX || core.proposer.is_busy();
            let member_poll = core.poll_members().await;
            if was_loaded || core.proposer.is_busy() {
                core.round_trips.note_load();
            }
            core.proposer.set_round_trip(core.round_trip_to_majority(&member_poll));
            raising.on_poll(&core, &member_poll);
            absent.on_poll(&core, &member_poll);
            disks.on_poll(&core, &member_poll).await;
            if let Some(advice) = core.round_trips.advice() {
                tracing::warn!("{advice}");
            }
            let is_below = core.applied.borrow().version < core.versions.max;
            if is_below && !core.is_upgrade_held() {
                pause = UPGRADE_POLL_INTERVAL;
            }
        } else {
            disks.on_following(&core);
            absent = AbsentNodes::default();
        }
        due = Instant::now() + pause;
        tokio::select! {
            () = tokio::time::sleep_until(due) => {}
            changed = leadership.changed() => if changed.is_err() { return },
        }
    }
}
