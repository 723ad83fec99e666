//! Slows down heavy commands while the compactions of a follower are behind.
//!
//! The leader's own store may keep up with an import while a follower's does not. RocksDB would then stall all writes of
//! that follower, and its clients would wait for every read. Read replicas are not asked, because they must not slow
//! down the voters.

use std::sync::Arc;
use std::time::Duration;

use futures::future::join_all;
use quorate_state_machine::engine::version::WRITE_PAUSES;
use quorate_storage::state::StateStore;

use super::LeaderTask;
use crate::consensus::Consensus;
use crate::peers::Purpose;
use crate::peers::frame::{Reply, Request};

/// Under the heaviest load, a store gets a new table about this often.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The longest pause after a MiB that a follower can cause, so that one broken disk cannot stop imports.
const PAUSE_MAX: Duration = Duration::from_millis(250);

pub(crate) struct FollowerCompactions;

impl<S: StateStore> LeaderTask<S> for FollowerCompactions {
    async fn pause(&mut self, _: &Consensus<S>) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }

    async fn turn(&mut self, consensus: &Arc<Consensus<S>>) -> bool {
        if consensus.version() >= WRITE_PAUSES {
            let followers = consensus.voters().into_iter().filter(|id| *id != consensus.book.id);
            let pauses = join_all(followers.map(|id| ask(consensus, id))).await;
            let longest = pauses.into_iter().flatten().max().unwrap_or_default();
            consensus.proposer.set_follower_pause(longest.min(PAUSE_MAX));
        }
        false
    }

    fn follow(&mut self, consensus: &Consensus<S>) {
        consensus.proposer.set_follower_pause(Duration::ZERO);
    }
}

async fn ask<S: StateStore>(consensus: &Consensus<S>, id: u64) -> Option<Duration> {
    let (pool, within) = (&consensus.pool, consensus.poll_timeout());
    match pool.call(id, Purpose::Control, Request::WritePause, within).await {
        Ok(Reply::WritePause(pause)) => Some(pause),
        _ => None,
    }
}

/// Answers the leader.
pub(crate) fn reply<S: StateStore>(consensus: &Consensus<S>) -> Reply {
    Reply::WritePause(consensus.state.write_pause())
}
