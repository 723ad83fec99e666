//! Proves the backups: restores the newest base and its log, and compares the result with this node's state.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::chat::contents::Content;
use quorate_storage::block_in_place;
use quorate_storage::state::{RocksState, StateStore};
use quorate_storage::transfer::SnapshotDir;
use rand::seq::SliceRandom;

use super::worker::Worker;
use crate::backup::repository::base::Base;
use crate::backup::repository::restore::Event;
use crate::backup::repository::timeline::Until;
use crate::backup::repository::{blocking, is_damage};

/// The longest time between two proofs. Each downloads a whole base.
const EVERY_MS_MAX: u64 = 24 * 3_600_000;
/// A proof reads at least this much of the uploaded files, and else as much as it needs for the state.
const UPLOAD_BYTES_MIN: u64 = 1 << 30;
/// An idle cluster reads at most this many parts of uploaded files from a bucket, or else one file.
const IDLE_UPLOAD_PARTS_MAX: usize = 200;
/// How often a snapshot of the state is attempted between two writes.
const SNAPSHOT_ATTEMPTS: usize = 10_000;

/// Returns whether the newest base should be proven. The last proven base is never removed, so a later one must be
/// proven before it expires.
pub(super) fn is_due(bases: &[Base], now_ms: u64, keep_ms: u64) -> bool {
    let Some(proven) = bases.iter().rfind(|base| base.proven_ms.is_some()) else {
        return !bases.is_empty();
    };
    let expires_soon = Some(proven) != bases.last() && proven.taken_ms + keep_ms / 2 <= now_ms;
    expires_soon || proven.proven_ms.is_some_and(|ms| ms.abs_diff(now_ms) >= EVERY_MS_MAX)
}

/// Ends a hash when the proof is given up.
struct CancelOnDrop(Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl Worker<'_> {
    /// Fails as damaged if the backups cannot be restored. A new base then replaces this one.
    pub(super) async fn prove(&self, base: &mut Base) -> Result<(), Failure> {
        let manifest = self.repository.manifest(base).await?;
        // The replay adds tables, and compactions need room.
        let bytes = manifest.files.iter().map(|(_, content)| content.bytes).sum::<u64>() * 3 / 2;
        if !self.consensus.disk.has_room_for(bytes) {
            return Err(Failure::unavailable(format!(
                "a trial restore needs {bytes} bytes of free disk space in addition to --disk-free-min"
            )));
        }
        let stored = self.repository.stored_parts().await?;
        let mut parts = manifest.uploads.iter().flat_map(|it| self.repository.parts_of(*it));
        if let Some(part) = block_in_place(|| parts.find(|part| !stored.contains(part))) {
            let path = self.repository.path(&part.path());
            return Err(Failure::damaged(format!("{path} is missing")));
        }
        drop(stored);
        self.check_uploads(manifest.uploads, bytes.max(UPLOAD_BYTES_MIN))
            .await?;

        let (index, own) = hash_of(&self.consensus.state).await?;
        self.await_copied(|copied| copied.next > index).await;
        let chain = self.repository.recent_timeline().await?.chain(*base);
        if chain.last_index < index {
            let entry = chain.last_index + 1;
            return Err(Failure::damaged(format!("the log of the backups lacks entry {entry}")));
        }
        let dir = SnapshotDir::adopt(self.work_dir("proof"));
        let observe = |event| {
            if let Event::Damaged(content) = event {
                self.damaged().insert(self.repository.name_of(content));
            }
        };
        let dirs = (&*dir.path().join("base"), &*dir.path().join("state"));
        let restored = Box::pin(self.repository.restore(&chain, Until::Entry(index), dirs, &observe)).await;
        let (state, _) = restored?;
        let restored = hash_of(&state).await;
        block_in_place(|| drop(state));
        if restored? != (index, own) {
            return Err(Failure::damaged(format!(
                "a trial restore to entry {index} gives other data than this node has: report this"
            )));
        }
        let now_ms = self.now_ms();
        self.repository.put_proof(base, now_ms).await?;
        base.proven_ms = Some(now_ms);
        tracing::info!(
            base = base.index,
            entry = index,
            "proved the backups by a trial restore"
        );
        Ok(())
    }

    /// Reads about `bytes_max` of the uploaded files, in random order.
    async fn check_uploads(&self, mut uploads: Vec<Content>, bytes_max: u64) -> Result<(), Failure> {
        block_in_place(|| uploads.shuffle(&mut rand::rng()));
        let (mut bytes, mut parts, mut result) = (0, 0, Ok(()));
        let spares_requests = self.node.scheduled.spares_requests(self.schedule);
        for content in uploads {
            parts += self.repository.parts_of(content).count();
            if bytes >= bytes_max || spares_requests && bytes > 0 && parts > IDLE_UPLOAD_PARTS_MAX {
                break;
            }
            // A small file costs a request.
            bytes += content.bytes.max(256 << 10);
            match self.repository.read_content(content, |_| Ok(())).await {
                Err(failure) if is_damage(&failure) => {
                    self.damaged().insert(self.repository.name_of(content));
                    result = Err(failure);
                }
                read => read?,
            }
        }
        result
    }
}

/// Returns the index of a state's last entry, and its hash at that entry.
async fn hash_of(state: &RocksState) -> Result<(u64, u128), Failure> {
    let cancel = CancelOnDrop(Arc::default());
    let (state, is_cancelled) = (state.clone(), cancel.0.clone());
    blocking(move || {
        let last = || state.applied().map(|applied| applied.last).map_err(Failure::local);
        for _ in 0..SNAPSHOT_ATTEMPTS {
            let (before, hash) = (last()?, state.hash_in_background(is_cancelled.clone()));
            if last()? == before {
                return Ok((before.map_or(0, |id| id.index), hash().map_err(Failure::local)?));
            }
        }
        Err(Failure::unavailable(
            "the state changed during each attempt to compare it".to_owned(),
        ))
    })
    .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_is_due_daily_and_before_the_proven_base_expires() {
        const HOUR: u64 = 3_600_000;
        let base = |hour: u64, proven: Option<u64>| Base {
            index: hour,
            revision: hour,
            taken_ms: hour * HOUR,
            proven_ms: proven.map(|hour| hour * HOUR),
        };
        let due = |bases: &[Base], now: u64, keep: u64| is_due(bases, now * HOUR, keep * HOUR);
        assert!(!due(&[], 5, 100) && due(&[base(0, None)], 0, 100));
        let (one, two) = ([base(0, Some(1))], [base(0, Some(1)), base(2, None)]);
        assert!(!due(&two, 24, 100) && due(&two, 25, 100) && due(&one, 25, 100));
        assert!(!due(&two, 2, 6) && due(&two, 3, 6) && !due(&one, 3, 6));
    }
}
