//! Disks that fill up, and disks that hang.
//!
//! A node whose disk is full can do nothing but end: it cannot even vote. So writes are refused before that,
//! with room left for what still goes on: votes, deletions, snapshots, and the entries that are on their
//! way. A disk that hangs is worse than one that fails: everything looks alive, and no write is answered.

pub(crate) mod guard;

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use quorate_storage::state::StateStore;
use tokio::time::Instant;

pub use self::guard::DiskGuard;
use crate::node::NodeCore;

/// At the highest rate that a node writes (some 200 MB/s) this is 100 MB: less than the least mark.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Writes come back when a quarter more than the mark is free, so that they do not flicker.
const ENOUGH_QUARTERS: u64 = 5;
/// While the disk is nearly full, a snapshot is taken and deleted data is compacted this often.
const MAKE_ROOM_EVERY: Duration = Duration::from_secs(5);
/// How often the age of the oldest write on its way is looked at.
const WATCH_EVERY: Duration = Duration::from_millis(50);

fn low(was_low: bool, free: u64, min: u64) -> bool {
    let enough = if was_low {
        min.saturating_mul(ENOUGH_QUARTERS) / 4
    } else {
        min
    };
    free < enough
}

pub type FreeBytes = Arc<dyn Fn() -> io::Result<u64> + Send + Sync>;
/// How long the oldest write of the log has been on its way.
pub type OldestUnsynced = Arc<dyn Fn() -> Option<Duration> + Send + Sync>;

/// Keeps the guard at what this node's disk says. `min` is the low-water mark in bytes.
pub async fn watch_space<S: StateStore>(core: Arc<NodeCore<S>>, free_bytes: FreeBytes, min: u64) {
    let mut ticks = tokio::time::interval(LOOK_EVERY);
    let mut made_room = None::<Instant>;
    loop {
        ticks.tick().await;
        match free_bytes() {
            Ok(free) => {
                core.disk.spare.store(free.saturating_sub(min), Ordering::Relaxed);
                let was_low = core.disk.is_low();
                let is_low = low(was_low, free, min);
                core.disk.own.store(is_low, Ordering::Relaxed);
                if is_low && !was_low {
                    tracing::warn!(
                        free,
                        min,
                        "the disk is nearly full: writes are refused until there is room again"
                    );
                }
                // Again and again: what is deleted meanwhile gives its space back only then.
                if is_low && made_room.is_none_or(|at| at.elapsed() >= MAKE_ROOM_EVERY) {
                    made_room = Some(Instant::now());
                    core.compaction.make_room();
                }
                if was_low && !is_low {
                    tracing::info!(free, "there is room on the disk again");
                }
            }
            Err(error) => tracing::warn!(%error, "failed to ask how much of the disk is free"),
        }
    }
}

/// Notices a disk that hangs. A leader answers no write in that time, so it hands leadership over if a majority's disks work.
/// If that fails, the process ends. Where the other disks stall too, no other node would do better, and the leader waits.
///
/// A follower acknowledges no heartbeat while its disk hangs. If a majority does that, the leader stops its heartbeats for a
/// while. So a node starts no election after a time-out until that pause is over. It still replaces a leader that has exited.
pub async fn watch_hangs<S: StateStore>(core: Arc<NodeCore<S>>, oldest: OldestUnsynced, election_max: Duration) {
    let mut hung_since = None::<Instant>;
    let mut behind_since = None::<Instant>;
    let heartbeat_pause = Duration::from_millis(core.raft.config().quorum_loss_probe_interval.unwrap_or(0));
    let mut may_campaign_at = Instant::now();
    let mut ticks = tokio::time::interval(WATCH_EVERY);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    loop {
        ticks.tick().await;
        let hangs = oldest().is_some_and(|age| age > election_max);
        if hangs && hung_since.is_none() {
            tracing::warn!("the disk hangs: a write of the log has not come back within the election time-out");
        }
        let now = Instant::now();
        hung_since = hangs.then(|| hung_since.unwrap_or(now));
        if hangs {
            may_campaign_at = now + heartbeat_pause;
        }
        core.raft.runtime_config().elect(now >= may_campaign_at);
        if !(hangs && core.leads() && core.majority_of_followers_has_whole_log()) {
            behind_since = None;
            // A follower may lag only because it needs this disk, or because it cannot reach this node.
            if hung_since.is_some_and(|since| now - since > election_max * 8) {
                core.hand_over().await;
            }
            continue;
        }
        let behind_for = now - *behind_since.get_or_insert(now);
        if behind_for > election_max * 5 {
            (core.on_fatal)("the disk hangs, and nobody has taken leadership over".to_owned());
            return;
        }
        // After a stall of a shared disk, the nodes do not finish their writes at the same moment.
        if behind_for > election_max {
            core.hand_over().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_has_a_margin() {
        assert!(!low(false, 100, 100));
        assert!(low(false, 99, 100));
        assert!(low(true, 124, 100));
        assert!(!low(true, 125, 100));
    }
}
