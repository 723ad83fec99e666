//! Stops openraft's ticker while it has nothing to do. The ticker wakes the node five times in each heartbeat interval,
//! which would be a large part of the CPU time of an idle cluster.
//!
//! The ticker has two jobs. On a leader it sends heartbeats, which this task does instead. On the other nodes it starts
//! an election after a time-out, so it is needed only once the leader has been quiet for that long.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use openraft::async_runtime::WatchReceiver;
use quorate_storage::state::StateStore;
use tokio::time::{Instant, sleep_until};

use crate::node::NodeCore;

/// Switches the ticker on and off, and sends the leader's heartbeats. Runs until the Raft core stops.
pub(crate) async fn control_ticks<S: StateStore>(core: Arc<NodeCore<S>>) {
    let config = core.raft.config();
    let heartbeat_interval = Duration::from_millis(config.heartbeat_interval);
    let election_min = Duration::from_millis(config.election_timeout_min);
    let mut server = core.raft.server_metrics();
    loop {
        let now = Instant::now();
        let leads = server.borrow_and_update().state.is_leader();
        let next = if leads {
            core.raft.runtime_config().tick(false);
            let is_paused = core.are_heartbeats_paused.load(Ordering::Relaxed);
            if !is_paused && core.raft.trigger().heartbeat().await.is_err() {
                return;
            }
            now + heartbeat_interval
        } else {
            let earliest_election = core.failover.last_message().map(|at| at + election_min);
            let earliest_election = earliest_election.filter(|at| *at > now);
            core.raft.runtime_config().tick(earliest_election.is_none());
            earliest_election.unwrap_or(now + election_min)
        };
        tokio::select! {
            biased;
            changed = server.changed() => if changed.is_err() { return },
            () = sleep_until(next) => {}
        }
    }
}
