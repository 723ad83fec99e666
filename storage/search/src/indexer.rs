//! The thread that keeps the search index up to date with the state. It indexes changes in large, infrequent batches
//! (steps), unless a search is waiting.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use quorate_state_machine::engine::query::{StateProgress, progress};
use quorate_state_machine::engine::version::JOURNAL;
use quorate_state_machine::{Epoch, Revision};

use crate::directory::IndexDirectory;
use crate::handle::{IndexError, Shared, Status, catch_panic};
use crate::index::Index;
use crate::step::{Progress, step};
use crate::writer::{Erasure, Writer};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The bounds of the pause after a commit of the index. Within them, the pause lasts four times as long as the indexing
/// and the commit took. Searches that arrive during the pause share the next commit.
const COMMIT_PAUSE_MIN: Duration = Duration::from_millis(50);
const COMMIT_PAUSE_MAX: Duration = Duration::from_millis(400);
/// How often the revision that the index has reached is stored while no message changes. Otherwise that revision could
/// become older than the journal of recent changes, which would force a rebuild of the index after a restart.
const PROGRESS_SAVE_INTERVAL: Duration = Duration::from_secs(600);
/// The free disk space that must be available before another batch of messages is indexed.
const STEP_FREE_BYTES_MIN: u64 = 16 << 20;
/// The bounds of the backoff after a failure. It doubles each time.
const BACKOFF_MIN: Duration = Duration::from_millis(250);
const BACKOFF_MAX: Duration = Duration::from_secs(60);

pub(crate) fn run(shared: &Shared, woken: &Receiver<()>) {
    let dir = &shared.options.dir;
    let mut pause = BACKOFF_MIN;
    loop {
        let (began, mut folder) = (Instant::now(), None);
        let Err(failure) = catch_panic(|| {
            // Wait for the cluster version that introduces the journal of recent changes. Before that version, the node
            // could be downgraded to a build that ignores the index, which would leave the words of redacted messages
            // on disk.
            while current_status(shared)?.version < JOURNAL {
                let _ = woken.recv_timeout(POLL_INTERVAL);
            }
            run_indexer(shared, woken, folder.insert(IndexDirectory::open(dir)?).clone())
        });
        folder.iter().for_each(IndexDirectory::close);
        shared.published.send_modify(|shown| {
            (shown.index, shown.is_lagging) = (None, true);
            shown.status = Status {
                failures: shown.status.failures + 1,
                ..Status::default()
            };
        });
        if shared.is_stopped() {
            return;
        }
        if matches!(failure, IndexError::Unusable(_)) && !folder.is_some_and(|folder| folder.ran_out_of_resources()) {
            tracing::warn!(reason = %failure, "the search index is unusable and will be rebuilt");
            if let Err(error) = fs::remove_dir_all(dir)
                && dir.exists()
            {
                tracing::warn!(%error, dir = %dir.display(), "failed to remove the search index");
            }
        } else {
            tracing::warn!(reason = %failure, "the search index is temporarily closed");
        }
        if began.elapsed() >= BACKOFF_MAX {
            pause = BACKOFF_MIN;
        }
        std::thread::sleep(pause);
        pause = BACKOFF_MAX.min(pause * 2);
    }
}

fn run_indexer(
    shared: &Shared,
    woken: &Receiver<()>,
    folder: IndexDirectory,
) -> Result<std::convert::Infallible, IndexError> {
    let options = &shared.options;
    let index = Arc::new(Index::open(folder)?);
    let mut mark: Progress = match index.inner.load_metas()?.payload {
        Some(mark) => serde_json::from_str(&mark).map_err(|error| IndexError::Unusable(error.to_string()))?,
        None => Progress::empty(&options.owner, &current_status(shared)?),
    };
    let mut writer = Writer::new(index.clone())?;
    let (mut current_at, mut stored_at) = (Instant::now(), Instant::now());
    // The revision that the running erasure covers.
    let mut erasing = None;
    loop {
        if let Some(fault) = index.fault.get() {
            return Err(IndexError::Unusable(fault.clone()));
        }
        let now = current_status(shared)?;
        if !mark.is_compatible(&options.owner, &now) {
            return Err(IndexError::Unusable(
                "the search index was built for another store, before a restore, or in another format".to_owned(),
            ));
        }
        let behind = now.revision.0.saturating_sub(mark.revision);
        let is_pressing = behind >= options.behind_changes_max
            || current_at.elapsed() >= options.behind_max
            || shared.wanted_revision.load(Ordering::Relaxed) > mark.revision;
        let is_due = !mark.is_built() || (behind > 0 && is_pressing);
        // After a crash the state may be behind the index. Wait until it has caught up, or the initial build would skip
        // the messages that the state still lacks.
        let steps = is_due && now.revision.0 >= mark.revision && shared.has_space_for(STEP_FREE_BYTES_MIN);
        let (began, mut commits) = (Instant::now(), false);
        if steps {
            let was_built = mark.is_built();
            step(shared, &mut writer, &mut mark, now.revision)?;
            commits = writer.has_changes || (writer.messages() > 0 && stored_at.elapsed() >= PROGRESS_SAVE_INTERVAL);
            if commits {
                writer.commit(&serde_json::to_string(&mark).expect("a mark always serializes"))?;
                stored_at = Instant::now();
            }
            if mark.is_built() && !was_built {
                tracing::info!(messages = writer.messages(), "the search index is built");
            }
        }
        let is_current = mark.is_built() && mark.revision >= now.revision.0;
        if is_current {
            current_at = Instant::now();
        }
        shared.published.send_modify(|shown| {
            shown.index = Some(index.clone());
            shown.at = (Epoch(mark.epoch), Revision(mark.revision));
            shown.is_lagging = !mark.is_built() || (is_due && !steps);
            shown.status = Status {
                is_built: mark.is_built(),
                messages: writer.messages(),
                disk_bytes: writer.disk_bytes,
                behind_changes: now.revision.0.saturating_sub(mark.revision),
                failures: shown.status.failures,
            };
        });
        let (wanted, erased) = (
            shared.erase_through.load(Ordering::Relaxed),
            shared.published.borrow().erased_through,
        );
        if erasing.is_none() && erased < wanted && wanted <= mark.revision {
            erasing = Some(wanted);
            writer.erasure = Some(Erasure::AwaitingMerges);
        }
        writer.maintain(options.scrub_every, |bytes| shared.has_space_for(bytes))?;
        if let Some(revision) = erasing.take_if(|_| writer.erasure.is_none()) {
            shared.published.send_modify(|shown| shown.erased_through = revision);
        }
        index.release_if_idle();
        if is_current && commits {
            std::thread::sleep((began.elapsed() * 4).clamp(COMMIT_PAUSE_MIN, COMMIT_PAUSE_MAX));
        } else if is_current || !steps {
            // Check the state again after a wake-up or a time-out alike.
            let _ = woken.recv_timeout(POLL_INTERVAL);
        }
    }
}

fn current_status(shared: &Shared) -> Result<StateProgress, IndexError> {
    shared.read(|view| progress(view, shared.options.space))
}
