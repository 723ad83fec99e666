//! The steps of an erasure. Each removes from one place all that was deleted before the erasure began.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use quorate_storage::block_in_place;
use tokio::time::{Instant, sleep};

use super::{CHECK_INTERVAL, Eraser};
use crate::consensus::compaction::LogHold;
use crate::files::FileHolds;
use crate::peers::transfers::Rebuild;

/// An erasure does not wait for a node that has made no progress for this long.
const REBUILD_SILENCE_MAX: Duration = Duration::from_secs(10);
/// The bounds of the pause before a failed step is repeated. It doubles each time.
const BACKOFF_MIN: Duration = Duration::from_secs(2);
const BACKOFF_MAX: Duration = Duration::from_mins(10);
/// The space that the search index needs at least in order to go on.
const LATER_STEPS_BYTES: u64 = 16 << 20;
/// How long the backups have to copy a file that was uploaded after the request. The leader has waited for the others.
const RECENT_UPLOADS_WAIT_MAX: Duration = Duration::from_secs(60);

impl Eraser {
    /// Runs the steps that follow the rewrite of the state.
    pub(super) async fn run_later_steps(&self, waits_end: Instant) -> io::Result<()> {
        let copies = "waiting for earlier backups and snapshot transfers";
        self.step(copies, || self.erase_checkpoints(waits_end)).await?;

        let backups_wait = RECENT_UPLOADS_WAIT_MAX.min(self.in_force.erasure_wait_max());
        self.step("removing files", || self.files.erase_unreferenced(backups_wait))
            .await?;
        self.step("rewriting the search index", || self.erase_search()).await?;
        // These come last, because they can be blocked for long: by a log in the old format, and by the bucket.
        self.step("waiting for nodes that catch up", || self.await_rebuilds(waits_end))
            .await?;
        let purging = match self.progress.backups.first_needed_entry() {
            Some(_) => "purging the log, once the backups have copied it",
            None => "purging the log",
        };
        self.step(purging, || self.compactor.discard_log(&self.log, waits_end))
            .await?;
        let Some(request) = self.progress.request() else {
            return Ok(());
        };
        let bucket = "waiting for the leader to delete files from the bucket";
        self.step(bucket, || self.files.await_deletions(request.prepared_in))
            .await
    }

    /// Repeats `work` until it succeeds or fails with `Interrupted`.
    pub(super) async fn step<F: Future<Output = io::Result<()>>>(
        &self,
        name: &str,
        work: impl Fn() -> F,
    ) -> io::Result<()> {
        let mut pause = BACKOFF_MIN;
        loop {
            self.progress.set_step(Some(name.to_owned()), false);
            match work().await {
                Err(error) if error.kind() != ErrorKind::Interrupted => {
                    tracing::warn!(%error, step = name, "failed to erase deleted data; will retry");
                    self.progress.set_step(Some(format!("{name}: {error}")), true);
                }
                ended => return ended,
            }
            sleep(pause).await;
            pause = BACKOFF_MAX.min(pause * 2);
        }
    }

    /// An admin's request rewrites all tables. A scheduled one may have to, so it needs the same space.
    /// Returns the size of the rewritten tables.
    pub(super) async fn erase_state(&self, is_scheduled: bool) -> io::Result<u64> {
        // The old tables may stay until the end, because a snapshot has links to them. A full disk would stop the node.
        let bytes = block_in_place(|| self.consensus.state.stats().disk_bytes);
        if !self.consensus.disk.has_room_for(bytes) && !self.progress.may_use_reserve(2 * bytes + LATER_STEPS_BYTES) {
            return Err(io::Error::other(format!(
                "this needs {bytes} bytes of free disk space in addition to --disk-free-min"
            )));
        }
        let (state, exiting) = (self.consensus.state.clone(), self.exiting.clone());
        let scratch = is_scheduled.then(|| self.consensus.incoming_dir().join("erasure"));
        let erase = move || state.erase(scratch.as_deref(), &|| exiting.is_cancelled());
        tokio::task::spawn_blocking(erase).await?
    }

    /// Waits until all present copies of the state are gone: snapshots, incoming snapshots, and checkpoints for backups.
    async fn erase_checkpoints(&self, waits_end: Instant) -> io::Result<()> {
        let (consensus, dir) = (&self.consensus, self.consensus.incoming_dir());
        let list = || block_in_place(|| copies_in(dir));
        let old = list()?;
        // An interrupted transfer can resume only with the same snapshot.
        self.await_rebuilds(waits_end).await?;
        while !list()?.is_disjoint(&old) {
            consensus.machine.snapshots.discard_files(|path| old.contains(path));
            self.progress.backups.release_finished();
            sleep(CHECK_INTERVAL).await;
        }
        while !consensus.pool.transfers.discard_partial(dir).await? {
            sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    }

    /// Gives the receivers of snapshots time to fetch the entries after them. Otherwise they would need another one.
    async fn await_rebuilds(&self, until: Instant) -> io::Result<()> {
        let is_active = |rebuild: &Rebuild| rebuild.is_sending || rebuild.active_at.elapsed() < REBUILD_SILENCE_MAX;
        while Instant::now() < until && self.consensus.pool.transfers.rebuilds().values().any(is_active) {
            sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    }

    async fn erase_search(&self) -> io::Result<()> {
        let revision = self.consensus.applied.borrow().revision;
        if let Some(search) = &self.search {
            search.erase_deleted(revision).await;
        }
        Ok(())
    }
}

/// Returns the paths in `dir`, without the extensions that a checkpoint has while it is being written.
fn copies_in(dir: &Path) -> io::Result<BTreeSet<PathBuf>> {
    let entries = match std::fs::read_dir(dir) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(BTreeSet::new()),
        entries => entries?,
    };
    let final_path = |path: PathBuf| dir.join(path.file_prefix().unwrap_or_default());
    entries.map(|entry| Ok(final_path(entry?.path()))).collect()
}
