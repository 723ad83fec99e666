//! Sends the leader's periodic heartbeats. openraft's own timer for them is off (see [`super::config`]), because it
//! would ignore [`NodeCore::are_heartbeats_paused`].

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_storage::state::StateStore;
use tokio::time::{Instant, sleep_until};

use crate::node::NodeCore;

/// Sends a heartbeat in each interval while this node leads. Runs until the Raft core stops.
pub(crate) async fn send_heartbeats<S: StateStore>(core: Arc<NodeCore<S>>) {
    let interval = Duration::from_millis(core.raft.config().heartbeat_interval);
    let mut server = core.server_changes.clone();
    loop {
        let next = Instant::now() + interval;
        let leads = server.borrow_and_update().state.is_leader();
        let is_paused = core.are_heartbeats_paused.load(Ordering::Relaxed);
        if leads && !is_paused && core.raft.trigger().heartbeat().await.is_err() {
            return;
        }
        tokio::select! {
            biased;
            changed = server.changed() => if changed.is_err() { return },
            () = sleep_until(next), if leads => {}
        }
    }
}
