//! Removes all present files of the log from the disk, while the node goes on.

use std::io;

use quorate_storage::log::{DiskLog, LogStore};
use quorate_storage::state::RocksState;
use tokio::time::sleep;

use super::CHECK_INTERVAL;
use crate::node::NodeCore;
use crate::raft::compaction::{purge, take_snapshot};

/// Begins a new file of the log, purges all entries before it once they are applied, and deletes their files.
pub(crate) async fn discard_log(core: &NodeCore<RocksState>, log: &DiskLog) -> io::Result<()> {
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
