//! The thread that keeps the index near the state. It works in large steps, seldom, unless a search waits.

use std::fs;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::Receiver;
use std::time::{Duration, Instant};

use quorate_state_machine::query::{Standing, standing};
use quorate_state_machine::version::JOURNAL;
use quorate_state_machine::{Epoch, Revision};

use crate::folder::Folder;
use crate::handle::{Failure, Shared, Status, caught};
use crate::index::Index;
use crate::step::{Mark, step};
use crate::writer::Writer;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// After a commit the follower rests four times as long as it took, within these bounds. Searches that come meanwhile
/// share the next one.
const REST_MIN: Duration = Duration::from_millis(50);
const REST_MAX: Duration = Duration::from_millis(400);
/// If no message changes, the mark is stored this often, so that the journal still reaches it after a restart.
const MARK_EVERY: Duration = Duration::from_secs(600);
/// A step begins only with so much room on the disk.
const STEP_BYTES: u64 = 16 << 20;
/// The pause after a failure doubles between these two.
const PAUSE_MIN: Duration = Duration::from_millis(250);
const PAUSE_MAX: Duration = Duration::from_secs(60);

pub(crate) fn run(shared: &Shared, woken: &Receiver<()>) {
    let dir = &shared.options.dir;
    let mut pause = PAUSE_MIN;
    loop {
        let (began, mut folder) = (Instant::now(), None);
        let Err(failure) = caught(|| {
            // Until then the node may go back to a build that would leave the folder as it is, redacted words included.
            while now(shared)?.version < JOURNAL {
                let _ = woken.recv_timeout(LOOK_EVERY);
            }
            follow(shared, woken, folder.insert(Folder::open(dir)?).clone())
        });
        folder.iter().for_each(Folder::close);
        shared.shown.send_modify(|shown| {
            (shown.index, shown.is_late) = (None, true);
            shown.status = Status {
                failures: shown.status.failures + 1,
                ..Status::default()
            };
        });
        if shared.is_stopped() {
            return;
        }
        if matches!(failure, Failure::Unusable(_)) && !folder.is_some_and(|folder| folder.was_starved()) {
            tracing::warn!(reason = %failure, "the search index is built again");
            if let Err(error) = fs::remove_dir_all(dir)
                && dir.exists()
            {
                tracing::warn!(%error, dir = %dir.display(), "failed to remove the search index");
            }
        } else {
            tracing::warn!(reason = %failure, "the search index is closed for a while");
        }
        if began.elapsed() >= PAUSE_MAX {
            pause = PAUSE_MIN;
        }
        std::thread::sleep(pause);
        pause = PAUSE_MAX.min(pause * 2);
    }
}

fn follow(shared: &Shared, woken: &Receiver<()>, folder: Folder) -> Result<std::convert::Infallible, Failure> {
    let options = &shared.options;
    let index = Arc::new(Index::open(folder)?);
    let mut mark: Mark = match index.inner.load_metas()?.payload {
        Some(mark) => serde_json::from_str(&mark).map_err(|error| Failure::Unusable(error.to_string()))?,
        None => Mark::empty(&options.owner, &now(shared)?),
    };
    let mut writer = Writer::new(index.clone())?;
    let (mut current_at, mut stored_at) = (Instant::now(), Instant::now());
    loop {
        if let Some(fault) = index.fault.get() {
            return Err(Failure::Unusable(fault.clone()));
        }
        let now = now(shared)?;
        if !mark.fits(&options.owner, &now) {
            return Err(Failure::Unusable("it is of another store, epoch or format".to_owned()));
        }
        let behind = now.revision.0.saturating_sub(mark.revision);
        let is_pressing = behind >= options.behind_changes_max
            || current_at.elapsed() >= options.behind_max
            || shared.wanted.load(Ordering::Relaxed) > mark.revision;
        let is_due = !mark.is_built() || (behind > 0 && is_pressing);
        // After a crash the state may lack messages that the mark has passed. Building must not go past them.
        let steps = is_due && now.revision.0 >= mark.revision && shared.has_room_for(STEP_BYTES);
        let (began, mut commits) = (Instant::now(), false);
        if steps {
            let was_built = mark.is_built();
            step(shared, &mut writer, &mut mark, now.revision)?;
            commits = writer.has_changes || (writer.messages() > 0 && stored_at.elapsed() >= MARK_EVERY);
            if commits {
                writer.commit(&serde_json::to_string(&mark).expect("a mark is numbers and text"))?;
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
        shared.shown.send_modify(|shown| {
            shown.index = Some(index.clone());
            shown.at = (Epoch(mark.epoch), Revision(mark.revision));
            shown.is_late = !mark.is_built() || (is_due && !steps);
            shown.status = Status {
                is_built: mark.is_built(),
                messages: writer.messages(),
                disk_bytes: writer.disk_bytes,
                behind_changes: now.revision.0.saturating_sub(mark.revision),
                failures: shown.status.failures,
            };
        });
        writer.tidy(options.scrub_every, |bytes| shared.has_room_for(bytes))?;
        index.rest_if_unused();
        if is_current && commits {
            std::thread::sleep((began.elapsed() * 4).clamp(REST_MIN, REST_MAX));
        } else if is_current || !steps {
            // Woken or not, there is a reason to look.
            let _ = woken.recv_timeout(LOOK_EVERY);
        }
    }
}

fn now(shared: &Shared) -> Result<Standing, Failure> {
    shared.read(|view| standing(view, shared.options.space))
}
