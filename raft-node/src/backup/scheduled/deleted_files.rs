//! The voters keep the contents of deleted files until the worker has copied them, as they keep the log.

use std::time::{Duration, Instant};

use quorate_state_machine::chat::files::deleted;
use quorate_state_machine::engine::query;
use quorate_state_machine::{Revision, SpaceId};
use quorate_storage::block_in_place;
use quorate_storage::state::StateStore;

use crate::node::NodeCore;

/// How long a deleted file waits for the backups. A bucket keeps its object for as long.
pub(crate) const KEPT_MAX: Duration = Duration::from_hours(24);
/// No deleted file waits on a disk that has less space than this beyond its minimum.
const SPARE_BYTES_MIN: u64 = 64 << 20;

impl<S: StateStore> NodeCore<S> {
    /// Returns the time since which a single or scheduled backup may need the deleted files. The scheduled backups get
    /// at most `kept_max`.
    pub(crate) fn backups_need_files_since(&self, kept_max: Duration) -> Option<Instant> {
        let scheduled = self.awaited_uploads_after().and_then(|_| {
            let copied = self.scheduled.copied_files().copied;
            copied.max(Instant::now().checked_sub(kept_max))
        });
        scheduled.into_iter().chain(self.backups.oldest_began()).min()
    }

    /// Returns whether the open request for an erasure must wait, because it may remove a file that the backups lack.
    pub(crate) fn erasure_awaits_uploads(&self) -> bool {
        let (Some(copied), Some(request)) = (self.awaited_uploads_after(), self.disk_erasure()) else {
            return false;
        };
        let has_deleted = || {
            let next = self
                .state
                .read_once(|view| deleted::contents_after(view, SpaceId::MAIN, copied));
            next.is_ok_and(|(contents, more)| !contents.is_empty() || more.is_some())
        };
        let wait_max = self.erasure.wait_max.get();
        request.unprepared() > Some(copied)
            && wait_max.is_some_and(|max| self.erasure_age(&request) < *max)
            && (self.newest_file() > Some(copied) || block_in_place(has_deleted))
    }

    /// Takes note of the worker's progress. Call it regularly.
    pub(super) fn follow_copied_files(&self) {
        let Some(progress) = self.backup_progress() else { return };
        let now = Instant::now();
        let revision = self.state.read(|view| query::progress(view, SpaceId::MAIN));
        let mut times = self.scheduled.copied_files();
        if let Some((at, _)) = times
            .awaited
            .take_if(|(_, revision)| *revision <= progress.uploads_revision)
        {
            times.copied = Some(at);
        }
        times.awaited = times.awaited.or(revision.ok().map(|it| (now, it.revision)));
    }

    /// Returns the revision after which the backups may lack uploads, or `None` if this node keeps none for them.
    fn awaited_uploads_after(&self) -> Option<Revision> {
        let copied = self.backup_progress()?.uploads_revision;
        let has_room = self.disk.has_room_for(SPARE_BYTES_MIN) && !self.disk.is_any_voter_low();
        (has_room && self.voters().contains(&self.book.id)).then_some(copied)
    }
}
