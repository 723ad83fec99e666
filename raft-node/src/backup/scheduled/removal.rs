//! Removes the bases that are older than the schedule keeps, and all that only they need.

use std::collections::HashSet;

use futures::{StreamExt, TryStreamExt, stream};
use quorate_cli::terminal::exit::Failure;

use super::worker::Worker;
use crate::backup::repository::base::Base;
use crate::backup::repository::{REQUESTS_AT_ONCE, Repository, is_damage};

/// The number of files that are removed before the node confirms again that it is the worker.
const FILES_AT_ONCE: usize = 64;

/// Returns how many of the oldest bases must go. The last proven base stays, or else the newest.
pub(super) fn count_expired(bases: &[Base], now_ms: u64, keep_ms: u64) -> usize {
    let proven = bases.iter().rposition(|base| base.proven_ms.is_some());
    let older = &bases[..proven.unwrap_or(bases.len().saturating_sub(1))];
    older
        .iter()
        .take_while(|base| base.taken_ms + keep_ms <= now_ms)
        .count()
}

impl Worker<'_> {
    /// Leaves the bases that remain in `bases`.
    pub(super) async fn remove_old(&self, bases: &mut Vec<Base>) -> Result<(), Failure> {
        *self.spared.lock().await = Some(HashSet::new());
        let removed = self.remove_expired(bases).await;
        *self.spared.lock().await = None;
        removed
    }

    async fn remove_expired(&self, bases: &mut Vec<Base>) -> Result<(), Failure> {
        let (repository, keep_ms) = (&self.repository, self.schedule.plan.keep_ms);
        self.confirm_duty().await?;
        self.list_bases(bases).await?;
        for _ in 0..count_expired(bases, self.now_ms(), keep_ms) {
            repository.remove_base(&bases[0]).await?;
            tracing::info!(entry = bases.remove(0).index, "removed an old base of the backups");
        }
        let Some(oldest) = bases.first().copied() else {
            return Ok(());
        };
        let segments = repository.segments(0..oldest.index + 1).await?;
        self.remove_files(segments.iter().map(|it| (None, it.path())).collect())
            .await?;

        // The contents are listed first, so that each has its base or its mark by the time these are read.
        let (stored, mut needed) = (repository.stored_parts().await?, HashSet::new());
        let uploads = repository.uploads().await?.into_iter();
        let (old, recent): (Vec<_>, Vec<_>) = uploads.partition(|upload| upload.revision <= oldest.revision);
        needed.extend(recent.iter().map(|upload| upload.name));
        for base in repository.bases().await? {
            // A base whose list is damaged cannot be restored, so it needs nothing.
            let manifest = match repository.manifest(&base).await {
                Err(failure) if is_damage(&failure) => continue,
                manifest => manifest?,
            };
            let contents = manifest
                .files
                .iter()
                .map(|(_, content)| content)
                .chain(&manifest.uploads);
            needed.extend(contents.map(|content| repository.name_of(*content)));
        }
        let parts = stored.into_iter().filter(|part| !needed.contains(&part.name));
        let files = parts.map(|part| (Some(part.name), part.path()));
        self.remove_files(files.chain(old.iter().map(|it| (None, it.path()))).collect())
            .await?;
        repository.remove_unfinished_files().await?;

        if bases.iter().any(|base| base.proven_ms.is_some()) {
            self.remove_under_old_keys().await?;
        }
        Ok(())
    }

    /// Removes files. A part of a content comes with its name, and stays if that was uploaded again meanwhile.
    async fn remove_files(&self, files: Vec<(Option<u128>, String)>) -> Result<(), Failure> {
        for some in files.chunks(FILES_AT_ONCE) {
            self.confirm_duty().await?;
            let spared = self.spared.lock().await;
            let is_spared = |name: u128| spared.as_ref().is_some_and(|spared| spared.contains(&name));
            let paths = some.iter().filter(|(name, _)| !name.is_some_and(is_spared));
            let removals: Vec<_> = paths.map(|(_, path)| self.repository.remove(path)).collect();
            let removals = stream::iter(removals).buffer_unordered(REQUESTS_AT_ONCE);
            removals.try_collect::<()>().await?;
        }
        Ok(())
    }

    /// Removes this cluster's repositories with earlier keys, once all in them is too old.
    async fn remove_under_old_keys(&self) -> Result<(), Failure> {
        let own = &self.repository;
        for other in Repository::all(&own.destination).await? {
            let (theirs, ours) = (&other.identity, &own.identity);
            if theirs.cluster_id != ours.cluster_id || theirs.key_id == ours.key_id {
                continue;
            }
            let ended_ms = other
                .head()
                .await?
                .map_or(self.schedule.since_ms, |head| head.complete_ms);
            if ended_ms + self.schedule.plan.keep_ms <= self.now_ms() {
                self.confirm_duty().await?;
                other.remove_all().await?;
            }
        }
        Ok(())
    }

    /// Asks a majority whether this node is still the worker. Another one may rely on what this one would remove.
    async fn confirm_duty(&self) -> Result<(), Failure> {
        self.core.catch_up().await.map_err(Failure::local)?;
        let row = self.core.backups_row()?;
        match row.worker == Some(self.core.book.id) && row.active() == Some(self.schedule) {
            true => Ok(()),
            false => Err(Failure::conflict("another node has taken over".to_owned())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_proven_base_stays_with_all_later_ones() {
        let expired = |proven: &[u64], now_ms| {
            let base = |taken_ms| Base {
                index: taken_ms,
                revision: taken_ms,
                taken_ms,
                proven_ms: proven.contains(&taken_ms).then_some(1),
            };
            count_expired(&[10, 20, 30, 40].map(base), now_ms, 100)
        };
        assert_eq!([109, 110, 125, 999].map(|now_ms| expired(&[40], now_ms)), [0, 1, 2, 3]);
        assert_eq!(
            [expired(&[10, 20], 999), expired(&[10], 999), expired(&[], 999)],
            [1, 0, 3]
        );
        assert_eq!(count_expired(&[], 999, 100), 0);
    }
}
