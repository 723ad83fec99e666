//! Removes all present files of the log from the disk, while the node goes on.

use std::io;
use std::time::Duration;

use quorate_storage::log::{DiskLog, LogStore};
use quorate_storage::state::RocksState;
use tokio::time::{Instant, sleep};

use super::CHECK_INTERVAL;
use crate::node::NodeCore;
use crate::raft::compaction::{purge, purge_limit_for_backups, take_snapshot};

/// Backups that work have copied an entry within this time.
const BACKUPS_WAIT_MIN: Duration = Duration::from_secs(5);

/// Begins a new file of the log, purges all entries before it once they are applied, and deletes their files.
///
/// The scheduled backups have until `waits_end` to copy these entries, and at least [`BACKUPS_WAIT_MIN`].
pub(crate) async fn discard_log(core: &NodeCore<RocksState>, log: &DiskLog, waits_end: Instant) -> io::Result<()> {
    let _turn = core.compaction.discarding.lock().await;
    let handle = log.clone();
    let erasure = tokio::task::spawn_blocking(move || handle.start_erasure()).await??;
    let last_index = || log.state().last.map_or(0, |id| id.index);
    let mut last = last_index();
    // Only applied entries may be purged. The others are either applied or truncated soon.
    while core.applied.borrow().index() < last {
        sleep(CHECK_INTERVAL).await;
        last = last.min(last_index());
    }
    let until = waits_end.max(Instant::now() + BACKUPS_WAIT_MIN);
    while Instant::now() < until && purge_limit_for_backups(core, log, u64::MAX).is_some_and(|limit| limit < last) {
        sleep(CHECK_INTERVAL).await;
    }
    let mut snapshot = take_snapshot(core, &core.snapshots).await?;
    while snapshot < last {
        snapshot = take_snapshot(core, &core.snapshots).await?;
    }
    purge(core, last).await?;
    // A leader postpones the purge while it sends these entries to a follower. If it stops leading meanwhile, only a
    // newer snapshot makes openraft try again.
    let is_left = || log.state().purged.is_none_or(|id| id.index < last);
    while is_left() {
        sleep(CHECK_INTERVAL).await;
        if is_left() && !core.leads() && core.applied.borrow().index() > snapshot {
            snapshot = take_snapshot(core, &core.snapshots).await?;
        }
    }
    tokio::task::spawn_blocking(move || erasure.finish()).await?
}
