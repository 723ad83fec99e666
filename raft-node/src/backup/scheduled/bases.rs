//! Makes a base when one is due. The proof and the removal run in the same task, so they never overlap with it.

use std::collections::HashSet;
use std::convert::Infallible;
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
use quorate_storage::state::{StateStore, inspect_checkpoint};
use quorate_storage::transfer::{self, SnapshotDir};
use sha2::{Digest as _, Sha256};
use tokio::time::{Instant, sleep, timeout};

use super::progress::Step;
use super::worker::Worker;
use super::{proof, removal};
use crate::backup::repository::base::{Base, Manifest};
use crate::backup::repository::contents::{PART_BYTES, Part};
use crate::backup::repository::{REQUESTS_AT_ONCE, blocking, is_damage};
use crate::files::all_referenced;

const INTERVAL: Duration = Duration::from_millis(500);
const LIST_EVERY: Duration = Duration::from_secs(60);
/// How long a base waits for the log before it. Its next attempt finds its contents stored.
const LOG_WAIT_MAX: Duration = Duration::from_secs(60);
/// The bounds of the pause before a failed step is repeated. It doubles each time.
const BACKOFF_MIN: Duration = Duration::from_secs(2);
const BACKOFF_MAX: Duration = Duration::from_mins(10);
/// A base that is dated further in the future was made with a wrong clock, and the next one is due.
const AHEAD_MS_MAX: u64 = 300_000;

/// When a step may run again.
struct Backoff {
    until: Instant,
    pause: Duration,
}

impl Backoff {
    fn new() -> Self {
        let (until, pause) = (Instant::now(), BACKOFF_MIN);
        Self { until, pause }
    }

    fn is_over(&self) -> bool {
        Instant::now() >= self.until
    }

    fn after(&mut self, has_succeeded: bool) -> bool {
        match has_succeeded {
            true => *self = Self::new(),
            false => (self.until, self.pause) = (Instant::now() + self.pause, BACKOFF_MAX.min(self.pause * 2)),
        }
        has_succeeded
    }
}

impl Worker<'_> {
    pub(super) async fn keep_making_bases(&self) -> Infallible {
        let plan = &self.schedule.plan;
        let (mut making, mut proving, mut removing) = (Backoff::new(), Backoff::new(), Backoff::new());
        let (bases, mut listed_at) = (&mut Vec::new(), None::<Instant>);
        let (mut is_damaged, mut is_tidy, mut grace) = (false, false, removal::Grace::default());
        loop {
            sleep(INTERVAL).await;
            if listed_at.is_none_or(|at| at.elapsed() >= LIST_EVERY) {
                if let Err(failure) = self.list_bases(bases).await {
                    self.report(Step::Base, Err(failure));
                    sleep(BACKOFF_MIN).await;
                    continue;
                }
                listed_at = Some(Instant::now());
            }
            self.publish(bases);
            let now_ms = self.now_ms();
            let is_recent =
                |base: &Base| base.taken_ms < now_ms + AHEAD_MS_MAX && now_ms < base.taken_ms + plan.every_ms;
            // A proof that keeps failing must not cause one base after the other.
            let replaces_damaged = is_damaged && proving.is_over();
            let mut is_due = !self.copied.borrow().has_base || replaces_damaged || !bases.last().is_some_and(is_recent);
            if !is_due {
                self.report(Step::Base, Ok(()));
            } else if making.is_over() {
                let made = self.node.unless_disk_is_low(Box::pin(self.make_base())).await;
                if making.after(self.report(Step::Base, made.map(|base| bases.push(base)))) {
                    (is_due, is_damaged) = (false, false);
                    self.publish(bases);
                }
            }
            let can_prove = self.copied.borrow().has_base && !is_damaged && proving.is_over();
            if can_prove && proof::is_due(bases, self.now_ms(), plan.keep_ms) {
                let newest = bases.last_mut().expect("a proof is due only for a base");
                let proven = self.node.unless_disk_is_low(Box::pin(self.prove(newest))).await;
                is_damaged = proven.as_ref().is_err_and(is_damage);
                proving.after(self.report(Step::Proof, proven));
                self.publish(bases);
            }
            // The contents of an unfinished base stay for its next attempt, unless an old base has to go.
            let expired = removal::count_expired(bases, self.now_ms(), plan.keep_ms);
            if let Err(delayed) = grace.check(&bases[..expired], self.now_ms(), plan) {
                self.report(Step::Removal, Err(delayed));
                is_tidy = false;
            } else if removing.is_over() && (expired > 0 || !is_tidy && !is_due) {
                let removed = Box::pin(self.remove_old(bases, expired)).await;
                is_tidy = removing.after(self.report(Step::Removal, removed));
            }
        }
    }

    /// Reads the bases again. Somebody may have deleted the newest, and the log is useless without it.
    async fn list_bases(&self, bases: &mut Vec<Base>) -> Result<(), Failure> {
        let found = self.repository.bases().await?;
        if found.last().map(|base| base.index) < bases.last().map(|base| base.index) {
            tracing::warn!("the newest base of the backups is gone, so a new one is made");
            self.copied.send_modify(|copied| copied.has_base = false);
            self.core.scheduled.status().progress.restorable_ms = None;
        }
        *bases = found;
        Ok(())
    }

    fn publish(&self, bases: &[Base]) {
        let progress = &mut self.core.scheduled.status().progress;
        progress.base_ms = bases.last().map(|base| base.taken_ms);
        progress.proven_ms = bases.iter().filter_map(|base| base.proven_ms).max();
    }

    async fn make_base(&self) -> Result<Base, Failure> {
        self.rewrite_after_erasures().await?;
        let (began, state, dir) = (Instant::now(), self.core.state.clone(), self.work_dir("base"));
        let (dir, mut base, mut manifest) = blocking(move || {
            let dir = SnapshotDir::adopt(dir);
            std::fs::create_dir_all(dir.path().parent().unwrap_or(dir.path())).map_err(Failure::local)?;
            let index = state
                .checkpoint(dir.path())
                .map_err(Failure::local)?
                .last
                .map_or(0, |id| id.index);
            let described = inspect_checkpoint(dir.path(), |view, _| describe(view, index));
            let (base, manifest) = described.map_err(Failure::local)??;
            Ok((dir, base, manifest))
        })
        .await?;
        // The leader's clock may be a little ahead of this one.
        let last = self.node.read_entries(base.index, base.index, 0).await.ok();
        base.taken_ms = self
            .now_ms()
            .max(last.and_then(|it| it.first()?.wall_ms()).unwrap_or(0));
        let is_compared = self.core.check_copy(dir.path(), base.index, None, false).boxed().await;
        if !is_compared.map_err(Failure::unavailable)? {
            let why = "no majority of the voters has confirmed this node's data";
            return Err(Failure::unavailable(why.to_owned()));
        }

        let (mut stored, mut new_bytes) = (self.repository.stored_parts().await?, 0);
        let damaged = self.damaged().clone();
        stored.retain(|part| !damaged.contains(&part.name));
        let is_in = |parts: &HashSet<Part>, content| self.repository.parts_of(content).all(|it| parts.contains(&it));
        let files = transfer::Manifest::of(dir.path()).map_err(Failure::local)?.files;
        let tables = stream::iter(files).map(|file| {
            let (path, stored) = (dir.path().join(&file.name), &stored);
            async move {
                let content = content_of(path.clone()).await?;
                let is_new = !is_in(stored, content);
                if is_new {
                    self.repository.put_content(content, read_parts(&path)?).await?;
                }
                Ok::<_, Failure>((file.name, content, is_new))
            }
        });
        for (name, content, is_new) in tables.buffered(REQUESTS_AT_ONCE / 2).try_collect::<Vec<_>>().await? {
            new_bytes += content.bytes * u64::from(is_new);
            manifest.files.push((name, content));
        }
        drop(dir);
        let all = std::mem::take(&mut manifest.uploads).into_iter();
        let (present, lacking): (Vec<_>, Vec<_>) = block_in_place(|| all.partition(|content| is_in(&stored, *content)));
        let store = |content| async move { Ok::<_, Failure>(self.store_upload(content).await?.then_some(content)) };
        let added = stream::iter(lacking).map(store).buffer_unordered(REQUESTS_AT_ONCE);
        let added: Vec<_> = added.try_collect().await?;
        manifest.uploads = present.into_iter().chain(added.into_iter().flatten()).collect();

        // An earlier worker may have gone on with a removal for a moment.
        let (stored, tables) = (
            self.repository.stored_parts().await?,
            manifest.files.iter().map(|it| &it.1),
        );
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
        self.copied.send_modify(|copied| copied.has_base = true);
        self.core.scheduled.status().progress.restorable_ms = Some(self.copied.borrow().complete_ms);
        let bytes: u64 = manifest.files.iter().map(|(_, content)| content.bytes).sum();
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

    /// Returns a new path for temporary data. A start of the node removes it, and an erasure waits until it is gone.
    pub(super) fn work_dir(&self, purpose: &str) -> PathBuf {
        let id = uuid::Uuid::now_v7().simple();
        self.core.incoming_dir.join(format!("{purpose}-{id}"))
    }

    /// Rewrites the state if its tables may still hold the deleted rows of an erased user. A base would keep those.
    async fn rewrite_after_erasures(&self) -> Result<(), Failure> {
        let (now_ms, state) = (self.now_ms(), self.core.state.clone());
        let erased_ms = now_ms.saturating_sub(self.node.erase_within.as_millis() as u64);
        let clean_ms = erased_ms.max(self.node.rewritten_ms.load(Ordering::Relaxed));
        let (core, exiting) = (self.core.clone(), self.node.exiting.clone());
        let is_rewritten = blocking(move || {
            let erased = state.read_once(erased_users).map_err(Failure::local)?;
            if erased.into_values().flatten().all(|done_ms| done_ms < clean_ms) {
                return Ok(false);
            }
            if !core.disk.has_room_for(state.stats().disk_bytes) {
                tracing::warn!("there is no space to rewrite the state, so this base may hold data of erased users");
                return Ok(false);
            }
            state
                .erase_deleted(&|| exiting.is_cancelled())
                .map_err(Failure::local)?;
            Ok(true)
        });
        if is_rewritten.await? {
            self.node.rewritten_ms.store(now_ms, Ordering::Relaxed);
        }
        Ok(())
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
