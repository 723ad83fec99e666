//! Erases deleted data from this node's disk when the state has a request for it (docs/adr/0024-erasing-disks.md).
//!
//! | file | purpose |
//! |---|---|
//! | `schedule` | when the leader makes a request by itself, and when each node starts |
//! | `steps` | the work on the state, the snapshots, the files, the search index and the log |
//! | `progress` | what this node has finished, and asking the other nodes for the same |

pub(crate) mod log;
pub(crate) mod progress;
mod schedule;
mod steps;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use prometheus::{IntCounter, Registry};
use quorate_state_machine::disk_erasure::{self, DiskErasure};
use quorate_state_machine::{Revision, SpaceId};
use quorate_storage::block_in_place;
use quorate_storage::log::DiskLog;
use quorate_storage::node_dir::NodeDir;
use quorate_storage::state::{RocksState, StateStore};
use tokio::time::{Instant, sleep};
use tokio_util::sync::{CancellationToken, DropGuard};

use self::progress::Finished;
use crate::metrics::Register;
use crate::node::NodeCore;
use crate::tasks::run_blocking_io;

/// How often a step checks a condition that it waits for.
const CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// How often the state is checked for a request. A check is one read.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) struct Eraser {
    core: Arc<NodeCore<RocksState>>,
    log: DiskLog,
    dir: Arc<NodeDir>,
    /// The value of `--erase-within`.
    within: Duration,
    /// Cancelled when the process is about to exit and needs no more syncs of the state.
    exiting: CancellationToken,
    rewritten_bytes: IntCounter,
}

impl Eraser {
    /// Starts the tasks. Dropping the result aborts a rewrite of the state, which would otherwise delay the exit.
    pub(crate) fn start(
        core: &Arc<NodeCore<RocksState>>,
        log: DiskLog,
        dir: Arc<NodeDir>,
        within: Duration,
        registry: &Registry,
    ) -> prometheus::Result<DropGuard> {
        let overdue = registry.gauge(
            "quorate_disk_erasure_overdue",
            "1 if this node is late with erasing deleted data from its disk.",
        )?;
        if let Some((request, installed)) = block_in_place(|| dir.erased()) {
            core.erasure.finish(Finished { request, installed });
        }
        core.erasure.wait_max.get_or_init(|| schedule::wait_max(within));
        core.time.jumps.limit_wait(schedule::wait_max(within));
        let exiting = CancellationToken::new();
        let eraser = Arc::new(Self {
            core: core.clone(),
            log,
            dir,
            within,
            exiting: exiting.clone(),
            rewritten_bytes: registry.counter(
                "quorate_disk_erasure_rewritten_bytes_total",
                "The size of the state's tables that erasures have rewritten.",
            )?,
        });
        core.spawn("scheduling erasures", eraser.clone().keep_schedule(overdue));
        core.spawn("expiring old data", eraser.clone().expire_aside());
        core.spawn("erasing deleted data", eraser.keep_erasing());
        Ok(exiting.drop_guard())
    }

    /// Removes the data that a repair has set aside, also if nothing is written and so no erasure is requested.
    async fn expire_aside(self: Arc<Self>) {
        loop {
            if block_in_place(|| self.dir.aside_age()) > Some(self.within / 2)
                && let Err(error) = block_in_place(|| self.dir.remove_aside())
            {
                tracing::warn!(%error, "failed to remove the data that a repair has set aside");
            }
            sleep(self.within / 4).await;
        }
    }

    async fn keep_erasing(self: Arc<Self>) {
        while let Some(request) = self.next_poll().await {
            let finished = Revision(self.core.finished_erasure());
            if request.prepared > finished && self.may_start(&request, finished) {
                let erase = self.erase(request.prepared, request.is_scheduled, self.waits_end(&request));
                let erased = self.core.stopping.run_until_cancelled(erase).await;
                if let Some(Err(error)) = erased {
                    tracing::info!(%error, "the erasure of deleted data was interrupted and will start again");
                }
                self.core.erasure.set_step(None, false);
            }
        }
    }

    /// Carries out a request. After a crash the node starts it again, because only the end is recorded.
    async fn erase(&self, request: Revision, is_scheduled: bool, waits_end: Instant) -> io::Result<()> {
        tracing::info!(%request, "erasing deleted data from the disk");
        let (request, installed) = (request.0, self.core.installed_index());
        let aside = || async { block_in_place(|| self.dir.erase_aside(request)) };
        self.step("removing the data that a repair has set aside", aside)
            .await?;
        self.run_steps(is_scheduled, waits_end).await?;
        let store = || {
            let dir = self.dir.clone();
            run_blocking_io(move || dir.store_erased(request, installed))
        };
        self.step("recording the erasure", store).await?;
        self.core.erasure.finish(Finished { request, installed });
        tracing::info!(request, "erased deleted data from the disk");
        Ok(())
    }

    /// Waits for the next check, and returns the latest request. Returns `None` if the node stops.
    async fn next_poll(&self) -> Option<DiskErasure> {
        self.core.stopping.run_until_cancelled(sleep(POLL_INTERVAL)).await?;
        self.core.disk_erasure()
    }
}

impl<S: StateStore> NodeCore<S> {
    /// Returns the latest request in this node's state. If the state cannot be read, stops the node and returns `None`.
    pub(crate) fn disk_erasure(&self) -> Option<DiskErasure> {
        self.read_or_stop(|view| disk_erasure::current(view, SpaceId::MAIN))
    }

    pub(crate) fn erasure_age(&self, request: &DiskErasure) -> Duration {
        let elapsed_ms = self.applied.borrow().estimated_ms();
        Duration::from_millis(request.age_ms(elapsed_ms, self.lasting_time_ms()))
    }
}
