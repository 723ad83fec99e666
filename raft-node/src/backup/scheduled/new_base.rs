//! Makes one base: takes a checkpoint of the state, and stores the tables and uploaded files that the place lacks.

use std::collections::HashSet;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::{FutureExt, Stream, StreamExt, TryStreamExt, stream};
use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::accounts::erasure::erased_users;
use quorate_state_machine::chat::contents::{Content, Digest};
use quorate_state_machine::engine::query;
use quorate_state_machine::{SpaceId, View};
use quorate_storage::block_in_place;
use quorate_storage::state::{RocksState, StateStore, inspect_checkpoint};
use quorate_storage::transfer::{self, SnapshotDir};
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, timeout};

use super::worker::Worker;
use crate::backup::repository::base::{Base, Manifest};
use crate::backup::repository::contents::{PART_BYTES, Part};
use crate::backup::repository::timeline::AHEAD_MS_MAX;
use crate::backup::repository::{REQUESTS_AT_ONCE, TABLES_AT_ONCE, blocking};
use crate::confirmed_time::lasting_time_ms;
use crate::files::all_referenced;

/// How long a base waits for the log before it. Its next attempt finds its contents stored.
const LOG_WAIT_MAX: Duration = Duration::from_secs(60);
/// With fewer bytes in recent tables, compacting the state before a base saves too little.
const RECENT_BYTES_MIN: u64 = 64 << 20;

impl Worker<'_> {
    /// After damage, `reads_back` must be set. The base then reads all that it shares with earlier ones.
    pub(super) async fn make_base(&self, reads_back: bool) -> Result<Base, Failure> {
        let began = Instant::now();
        if self.may_hold_erased_users().await? && !self.rewrite_state().await? {
            tracing::warn!("there is no space to rewrite the state, so this base may hold data of erased users");
        }
        let (mut stored, mut damaged) = (self.repository.stored_parts().await?, self.damaged().clone());
        stored.retain(|part| !damaged.contains(&part.name));
        let is_in = |parts: &HashSet<Part>, content| self.repository.parts_of(content).all(|it| parts.contains(&it));
        let sizes = |manifest: &Manifest, stored: &HashSet<Part>| {
            let tables = manifest.files.iter().map(|(_, content)| *content);
            let new = tables.clone().filter(|content| !is_in(stored, *content));
            let bytes: u64 = tables.map(|it| it.bytes).sum();
            (bytes, new.map(|it| it.bytes).sum::<u64>())
        };

        let (mut dir, mut base, mut manifest) = self.take_checkpoint().await?;
        // The store would soon compact its recent tables, and the next base would copy most of the state once more.
        let ((bytes, new_bytes), recent) = (sizes(&manifest, &stored), self.consensus.state.recent_table_bytes());
        if new_bytes > bytes / 2 && recent > RECENT_BYTES_MIN.max(bytes / 10) {
            drop(dir);
            self.rewrite_state().await?;
            (dir, base, manifest) = self.take_checkpoint().await?;
        }
        let is_compared = self.node.verifier.check_copy(dir.path(), base.index, None, false);
        if !is_compared.boxed().await.map_err(Failure::unavailable)? {
            let why = "no majority of the voters has confirmed this node's data";
            return Err(Failure::unavailable(why.to_owned()));
        }

        if reads_back {
            let all = manifest.files.iter().map(|it| &it.1).chain(&manifest.uploads);
            let shared = block_in_place(|| all.copied().filter(|content| is_in(&stored, *content)).collect());
            self.find_damaged(shared).await?;
            damaged = self.damaged().clone();
            stored.retain(|part| !damaged.contains(&part.name));
        }
        let (bytes, new_bytes) = sizes(&manifest, &stored);
        let mut tables = manifest.files.clone();
        tables.retain(|(_, content)| !is_in(&stored, *content));
        let copies = stream::iter(tables).map(|(name, content)| {
            let path = dir.path().join(name);
            async move { self.repository.put_content(content, read_parts(&path)?).await }
        });
        copies.buffer_unordered(TABLES_AT_ONCE).try_collect::<()>().await?;
        drop(dir);
        let all = std::mem::take(&mut manifest.uploads).into_iter();
        let (present, lacking): (Vec<_>, Vec<_>) = block_in_place(|| all.partition(|content| is_in(&stored, *content)));
        let store = |content| {
            let is_damaged = damaged.contains(&self.repository.name_of(content));
            async move {
                // A file may have been copied and then deleted since the place was listed.
                let is_stored =
                    self.store_upload(content).await? || !is_damaged && self.repository.has_content(content).await?;
                Ok::<_, Failure>(is_stored.then_some(content))
            }
        };
        let added = stream::iter(lacking).map(store).buffer_unordered(REQUESTS_AT_ONCE);
        let added: Vec<_> = added.try_collect().await?;
        manifest.uploads = present.into_iter().chain(added.into_iter().flatten()).collect();

        // An earlier worker may have gone on with a removal for a moment.
        let stored = self.repository.stored_parts().await?;
        let tables = manifest.files.iter().map(|it| &it.1);
        if !block_in_place(|| tables.chain(&manifest.uploads).all(|content| is_in(&stored, *content))) {
            return Err(Failure::conflict(
                "a part of the base was removed before it was complete".to_owned(),
            ));
        }
        // So the log of the earlier bases reaches this one, and this one's time can be restored.
        let reached = self.await_copied(|copied| copied.next > base.index && copied.complete_ms >= base.taken_ms);
        let late = |_| Failure::unavailable("the log at the place has not reached the base in time".to_owned());
        timeout(LOG_WAIT_MAX, reached).await.map_err(late)?;
        self.repository.put_base(&base, &manifest).await?;
        self.damaged().clear();
        self.copied.send_modify(|copied| {
            copied.has_base = true;
            if copied.highest.1 <= base.index {
                copied.highest = (base.taken_ms, base.index);
            }
        });
        self.uploads_ms.fetch_max(base.taken_ms, Ordering::Relaxed);
        self.recorded_ms.fetch_max(base.taken_ms, Ordering::Relaxed);
        self.publish_restorable();
        let seconds = began.elapsed().as_secs();
        tracing::info!(
            entry = base.index,
            bytes,
            new_bytes,
            seconds,
            "made a base of the backups"
        );
        Ok(base)
    }

    /// Returns a checkpoint's directory, and its description.
    async fn take_checkpoint(&self) -> Result<(SnapshotDir, Base, Manifest), Failure> {
        let (state, dir) = (self.consensus.state.clone(), self.work_dir("base"));
        let (dir, mut base, mut manifest) = blocking(move || {
            let dir = SnapshotDir::adopt(dir);
            std::fs::create_dir_all(dir.path().parent().unwrap_or(dir.path())).map_err(Failure::local)?;
            let applied = state.checkpoint(dir.path()).map_err(Failure::local)?;
            let index = applied.last.map_or(0, |id| id.index);
            let described = inspect_checkpoint(dir.path(), |view, _| describe(view, index));
            let (base, manifest) = described.map_err(Failure::local)??;
            Ok((dir, base, manifest))
        })
        .await?;
        // The leader's clock may be a little ahead of this one. If it was far ahead, it was wrong.
        let last = self.node.read_entries(base.index, base.index, 0).await.ok();
        let (now_ms, written_ms) = (self.now_ms(), last.and_then(|it| it.first()?.wall_ms()));
        base.taken_ms = now_ms.max(written_ms.filter(|ms| *ms < now_ms + AHEAD_MS_MAX).unwrap_or(0));
        for file in transfer::Manifest::of(dir.path()).map_err(Failure::local)?.files {
            let content = content_of(dir.path().join(&file.name)).await?;
            manifest.files.push((file.name, content));
        }
        Ok((dir, base, manifest))
    }

    /// Returns whether the tables may still hold the deleted rows of an erased user. A base would keep those.
    async fn may_hold_erased_users(&self) -> Result<bool, Failure> {
        let erased_ms =
            lasting_time_ms(self.consensus).saturating_sub(self.node.in_force.erase_within().as_millis() as u64);
        let clean_ms = erased_ms.max(self.node.rewritten_ms.load(Ordering::Relaxed));
        let state = self.consensus.state.clone();
        let erased = blocking(move || state.read_once(erased_users).map_err(Failure::local)).await?;
        Ok(erased.into_values().flatten().any(|done_ms| done_ms >= clean_ms))
    }

    /// Compacts all tables, which drops the deleted rows. Returns `false` if the disk has no room for that.
    async fn rewrite_state(&self) -> Result<bool, Failure> {
        let now_ms = lasting_time_ms(self.consensus);
        let (state, exiting) = (self.consensus.state.clone(), self.node.exiting.clone());
        let bytes = block_in_place(|| state.stats().disk_bytes);
        if !self.consensus.disk.has_room_for(bytes) {
            return Ok(false);
        }
        // Without a base, no new write can be restored until this ends.
        let rewrite = match self.copied.borrow().has_base {
            true => RocksState::erase_deleted,
            false => RocksState::erase_deleted_unthrottled,
        };
        blocking(move || rewrite(&state, &|| exiting.is_cancelled()).map_err(Failure::local)).await?;
        self.node.rewritten_ms.store(now_ms, Ordering::Relaxed);
        Ok(true)
    }
}

/// Describes the checkpoint in `view`, apart from its time and its files.
fn describe(view: &dyn View, index: u64) -> Result<(Base, Manifest), Failure> {
    let progress = query::progress(view, SpaceId::MAIN).map_err(Failure::local)?;
    let base = Base {
        index,
        revision: progress.revision.0,
        taken_ms: 0,
        proven_ms: None,
    };
    let manifest = Manifest {
        cluster_version: progress.version,
        files: Vec::new(),
        uploads: all_referenced(view).map_err(Failure::local)?,
    };
    Ok((base, manifest))
}

async fn content_of(path: PathBuf) -> Result<Content, Failure> {
    let add = |(mut hash, bytes): (Sha256, u64), part: Bytes| {
        blocking(move || {
            hash.update(&part);
            Ok((hash, bytes + part.len() as u64))
        })
    };
    let (hash, bytes) = read_parts(&path)?.try_fold((Sha256::new(), 0), add).await?;
    let digest = Digest(hash.finalize().into());
    Ok(Content { digest, bytes })
}

fn read_parts(path: &Path) -> Result<impl Stream<Item = Result<Bytes, Failure>> + use<>, Failure> {
    let file = File::open(path).map_err(Failure::local)?;
    Ok(stream::try_unfold(file, |mut file| {
        blocking(move || {
            let mut part = Vec::new();
            let read = file.by_ref().take(PART_BYTES).read_to_end(&mut part);
            Ok((read.map_err(Failure::local)? > 0).then(|| (part.into(), file)))
        })
    }))
}
