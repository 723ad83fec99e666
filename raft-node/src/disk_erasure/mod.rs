//! Erases deleted data from this node's disk when the state has a request for it (docs/adr/0024-erasing-disks.md).
//!
//! | file | purpose |
//! |---|---|
//! | `schedule` | when the leader makes a request by itself, and when each node starts |
//! | `steps` | the work on the state, the snapshots, the files, the search index and the log |
//! | `progress` | what this node has finished, and asking the other nodes for the same |

pub(crate) mod progress;
pub(crate) mod schedule;
mod steps;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use prometheus::{IntCounter, Registry};
use quorate_search::Search;
use quorate_state_machine::Revision;
use quorate_state_machine::disk_erasure::DiskErasure;
use quorate_storage::block_in_place;
use quorate_storage::log::DiskLog;
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::RocksState;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use self::progress::{ErasureProgress, Finished};
use crate::consensus::Consensus;
use crate::consensus::compaction::Compactor;
use crate::files::Files;
use crate::metrics::Register;
use crate::settings::Current;
use crate::tasks::run_blocking_io;

/// How often a step checks a condition that it waits for.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// How often the state is checked for a request. A check is one read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Eraser {
    pub(crate) consensus: Arc<Consensus<RocksState>>,
    pub(crate) progress: Arc<ErasureProgress<RocksState>>,
    pub(crate) compactor: Arc<Compactor<RocksState>>,
    pub(crate) files: Arc<Files<RocksState>>,
    pub(crate) search: Option<Search>,
    pub(crate) log: DiskLog,
    pub(crate) dir: Arc<NodeDir>,
    pub(crate) in_force: Current,
    /// Cancelled when the process is about to exit and needs no more syncs of the state.
    pub(crate) exiting: CancellationToken,
}

impl Eraser {
    pub(crate) fn start(self, registry: &Registry) -> prometheus::Result<()> {
        let overdue = registry.gauge(
            "quorate_disk_erasure_overdue",
            "1 if this node is late with erasing deleted data from its disk.",
        )?;
        let rewritten_bytes = registry.counter(
            "quorate_disk_erasure_rewritten_bytes_total",
            "The size of the state's tables that erasures have rewritten.",
        )?;
        if let Some((request, installed)) = block_in_place(|| self.dir.erased()) {
            self.progress.finish(Finished { request, installed });
        }
        let (consensus, eraser) = (self.consensus.clone(), Arc::new(self));
        consensus.time.jumps.limit_wait(eraser.in_force.erasure_wait_max());
        consensus.spawn("scheduling erasures", eraser.clone().keep_schedule(overdue));
        consensus.spawn("expiring old data", eraser.clone().expire_aside());
        consensus.spawn("erasing deleted data", eraser.keep_erasing(rewritten_bytes));
        Ok(())
    }

    /// Returns the value of `--erase-within`.
    fn within(&self) -> Duration {
        self.in_force.erase_within()
    }

    /// Removes the data that a repair has set aside, also if nothing is written and so no erasure is requested.
    async fn expire_aside(self: Arc<Self>) {
        let mut in_force = self.in_force.clone();
        loop {
            if block_in_place(|| self.dir.aside_age()) > Some(self.within() / 2)
                && let Err(error) = block_in_place(|| self.dir.remove_aside())
            {
                tracing::warn!(%error, "failed to remove the data that a repair has set aside");
            }
            in_force.sleep(self.within() / 4).await;
        }
    }

    async fn keep_erasing(self: Arc<Self>, rewritten_bytes: IntCounter) {
        while let Some(request) = self.next_poll().await {
            let finished = Revision(self.progress.finished_erasure());
            if request.prepared > finished && self.may_start(&request, finished) {
                let erase = self.erase(&request, self.waits_end(&request), &rewritten_bytes);
                let erased = self.consensus.stopping.run_until_cancelled(erase).await;
                if let Some(Err(error)) = erased {
                    tracing::info!(%error, "the erasure of deleted data was interrupted and will start again");
                }
                self.progress.set_step(None, false);
            }
        }
    }

    /// Carries out a request. After a crash the node starts it again, because only the end is recorded.
    async fn erase(&self, erasure: &DiskErasure, waits_end: Instant, rewritten_bytes: &IntCounter) -> io::Result<()> {
        let request = erasure.prepared;
        tracing::info!(%request, "erasing deleted data from the disk");
        let (request, installed) = (request.0, self.progress.installed_index());
        let aside = || async { block_in_place(|| self.dir.erase_aside(request)) };
        self.step("removing the data that a repair has set aside", aside)
            .await?;
        let rewrite = || async {
            let erased = self.erase_state(erasure.is_scheduled).await;
            erased.map(|bytes| rewritten_bytes.inc_by(bytes))
        };
        self.step("rewriting the state", rewrite).await?;
        self.run_later_steps(waits_end).await?;
        let store = || {
            let dir = self.dir.clone();
            run_blocking_io(move || dir.store_erased(request, installed))
        };
        self.step("recording the erasure", store).await?;
        self.progress.finish(Finished { request, installed });
        tracing::info!(request, "erased deleted data from the disk");
        Ok(())
    }

    /// Waits for the next check, and returns the latest request. Returns `None` if the node stops.
    async fn next_poll(&self) -> Option<DiskErasure> {
        let pause = sleep(POLL_INTERVAL);
        self.consensus.stopping.run_until_cancelled(pause).await?;
        self.progress.request()
    }
}
