//! The voters keep the contents of deleted files until the worker has copied them, as they keep the log.

use std::time::{Duration, Instant};

use quorate_state_machine::chat::files::deleted;
use quorate_state_machine::engine::query;
use quorate_state_machine::{Revision, SpaceId, disk_erasure};
use quorate_storage::block_in_place;
use quorate_storage::state::StateStore;

use super::progress::Scheduled;
use crate::confirmed_time::erasure_age;
use crate::files::{FileHolds, KEPT_MAX, newest_file};
use crate::peers::integrity::IntegrityReply;

/// No deleted file waits on a disk that has less space than this beyond its minimum.
const SPARE_BYTES_MIN: u64 = 64 << 20;

impl<S: StateStore> Scheduled<S> {
    /// Answers `IntegrityRequest::BackupAge`.
    pub(crate) fn age_reply(&self) -> IntegrityReply {
        let ms = self
            .needed_since(KEPT_MAX)
            .map_or(0, |it| it.elapsed().as_millis() as u64);
        IntegrityReply::BackupAge { ms }
    }

    /// Returns whether the open request for an erasure must wait, because it may remove a file that the backups lack.
    pub(crate) fn erasure_awaits_uploads(&self) -> bool {
        let consensus = &self.consensus;
        let request = consensus.read_or_stop(|view| disk_erasure::current(view, SpaceId::MAIN));
        let (Some(copied), Some(request)) = (self.awaited_uploads_after(), request) else {
            return false;
        };
        let has_deleted = || {
            let state = &consensus.state;
            let next = state.read_once(|view| deleted::contents_after(view, SpaceId::MAIN, copied));
            next.is_ok_and(|(contents, more)| !contents.is_empty() || more.is_some())
        };
        let wait_max = self.settings.as_ref().map(|it| it.in_force.erasure_wait_max());
        request.unprepared() > Some(copied)
            && wait_max.is_some_and(|max| erasure_age(consensus, &request) < max)
            && (newest_file(consensus) > Some(copied) || block_in_place(has_deleted))
    }

    /// Takes note of the worker's progress. Call it regularly.
    pub(super) fn follow_copied_files(&self) {
        let Some(progress) = self.backup_progress() else { return };
        let now = Instant::now();
        let revision = self.consensus.state.read(|view| query::progress(view, SpaceId::MAIN));
        let mut times = self.copied_files();
        let awaited = &mut times.awaited;
        if let Some((at, _)) = awaited.take_if(|(_, revision)| *revision <= progress.uploads_revision) {
            times.copied = Some(at);
        }
        times.awaited = times.awaited.or(revision.ok().map(|it| (now, it.revision)));
    }

    /// Returns the revision after which the backups may lack uploads, or `None` if this node keeps none for them.
    fn awaited_uploads_after(&self) -> Option<Revision> {
        let copied = self.backup_progress()?.uploads_revision;
        let has_room = self.consensus.disk.has_room_for(SPARE_BYTES_MIN) && !self.consensus.disk.is_any_voter_low();
        (has_room && self.consensus.voters().contains(&self.consensus.book.id)).then_some(copied)
    }
}

impl<S: StateStore> FileHolds for Scheduled<S> {
    fn needed_since(&self, kept_max: Duration) -> Option<Instant> {
        let scheduled = self.awaited_uploads_after().and_then(|_| {
            let copied = self.copied_files().copied;
            copied.max(Instant::now().checked_sub(kept_max))
        });
        scheduled.into_iter().chain(self.single.oldest_began()).min()
    }

    fn release_finished(&self) {
        self.single.release_finished();
    }
}
