//! The queue of files that were just deleted. The nodes read it to remove the contents from their disks. A file counts
//! against its sender's quota until it leaves the queue, so that uploading and deleting cannot fill the disks.
//! A file that leaves an object in a bucket counts until that object is deleted.
//! The scheduled backups find the contents here that were deleted before they were copied.

use super::FileRow;
use super::sweep::{SWEPT_MAX, remove_released};
use crate::bucket_files;
use crate::chat::contents::{Content, Digest};
use crate::engine::prelude::*;
use crate::engine::version::PROMPT_FILE_REMOVAL;

/// How long a file stays in the queue at least, on the replicated clock.
pub const QUEUED_MS: u64 = 60_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DeletedFileRow {
    /// The sender, or `None` if the file's object in a bucket holds the quota.
    charged: Option<UserId>,
    content: Content,
    until_ms: u64,
    /// The revision that added the content, if this was its last file.
    content_added: Option<Revision>,
}

/// A content whose last file is in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeletedContent {
    pub content: Content,
    pub added: Revision,
    pub deleted: Revision,
}

/// Returns the next contents that were deleted after a revision, oldest deletion first. If more may follow, it also
/// returns the revision after which to go on.
pub fn contents_after(
    view: &dyn View,
    space: SpaceId,
    after: Revision,
) -> Result<(Vec<DeletedContent>, Option<Revision>), Fatal> {
    let content = |(key, row): Queued| {
        Some(DeletedContent {
            content: row.content,
            added: row.content_added?,
            deleted: key.rev,
        })
    };
    let (page, next) = page_after(view, space, after)?;
    Ok((page.into_iter().filter_map(content).collect(), next))
}

type Queued = (at::DeletedFile, DeletedFileRow);

/// Reads `SWEPT_MAX` rows after a revision, and the rest of the last one's revision. Returns that revision if the page
/// is full.
fn page_after<V: View + ?Sized>(
    view: &V,
    space: SpaceId,
    after: Revision,
) -> Result<(Vec<Queued>, Option<Revision>), Fatal> {
    let end_of = |rev: Revision| KeyGroup::of::<at::DeletedFile>(rev).range(space).end;
    let end = KeyGroup::all::<at::DeletedFile>().range(space).end;
    let (mut rows, mut next) = (view.scan(&end_of(after), &end, false, SWEPT_MAX)?, None);
    if let Some((last, _)) = rows.get(SWEPT_MAX - 1) {
        let rev = *next.insert(at::DeletedFile::decode(last)?.rev);
        rows.extend(view.scan(&successor(last), &end_of(rev), false, usize::MAX)?);
    }
    let decode = |(key, value): &(Vec<u8>, Vec<u8>)| Ok((at::DeletedFile::decode(key)?, Row::from_bytes(value)?));
    Ok((rows.iter().map(decode).collect::<Result<_, Fatal>>()?, next))
}

/// A reader's place in the queue. The default is its start.
#[derive(Debug, Default)]
pub struct Cursor(Vec<u8>);

impl Cursor {
    /// Returns the contents of the next `limit` files. Other files may still have these contents.
    pub fn advance(&mut self, view: &dyn View, space: SpaceId, limit: usize) -> Result<Vec<Digest>, Fatal> {
        let range = KeyGroup::all::<at::DeletedFile>().range(space);
        let rows = view.scan((&range.start).max(&self.0), &range.end, false, limit)?;
        if let Some((last, _)) = rows.last() {
            self.0 = successor(last);
        }
        rows.iter()
            .map(|(_, value)| Ok(DeletedFileRow::from_bytes(value)?.content.digest))
            .collect()
    }
}

/// Queues a file that is being deleted. Older cluster versions have no queue, and free the quota at once.
pub(super) fn enqueue<V: View>(
    context: &mut Context<'_, V>,
    file: &FileRow,
    content_added: Option<Revision>,
) -> Result<(), Fatal> {
    let is_object_charged =
        content_added.is_some() && bucket_files::content_released(context, file.file.content.digest, file.sender)?;
    let row = DeletedFileRow {
        charged: (!is_object_charged).then_some(file.sender),
        content: file.file.content,
        until_ms: context.now_ms().saturating_add(QUEUED_MS),
        content_added,
    };
    if context.version < PROMPT_FILE_REMOVAL {
        return free_quota(context, row.charged, row.content);
    }
    let (rev, file) = (context.rev, file.file.id);
    context.put(at::DeletedFile { rev, file }, &row);
    Ok(())
}

/// Frees the quota of deleted files that have left the disks, in one bounded step. The leader proposes it as root.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct FreeFileSpace {
    /// Also removes the files that have lost their last reference, without waiting for their day to end.
    pub is_disk_low: bool,
    /// A backup may still need the files that were deleted within this time, so some node keeps them.
    pub backup_age_ms: u64,
}

impl FreeFileSpace {
    /// Returns whether the command has work to do at `now_ms` on the replicated clock.
    pub fn is_due(self, view: &dyn View, space: SpaceId, now_ms: u64) -> Result<bool, Fatal> {
        let read = Reader { view, space };
        Ok(
            self.is_disk_low && read.first(&KeyGroup::all::<at::Released>())?.is_some()
                || may_leave(&read, now_ms.saturating_sub(self.backup_age_ms))?,
        )
    }
}

impl Rules for FreeFileSpace {
    const PROPERTIES: Properties = Properties::new(PROMPT_FILE_REMOVAL, Guests::Refused)
        .long()
        .frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Swept>, Stop> {
        context.check_sweep()?;
        let has_more_released = self.is_disk_low && remove_released(context)?;
        let now_ms = context.now_ms().saturating_sub(self.backup_age_ms);
        let (page, _) = page_after(context.state, context.space, Revision(0))?;
        for due in page.into_iter().take_while(|(_, row)| row.until_ms <= now_ms) {
            dequeue(context, due)?;
        }
        let more = has_more_released || may_leave(&context.read(), now_ms)?;
        Ok(Applied::new(Swept { more }))
    }
}

/// Does one step of an erasure. The queue has digests, so it is emptied too, from the deletions after `passed` on.
/// Returns the next step's `passed`, or `None` at the end.
///
/// Uploads after the `request` stay for the scheduled backups. The next erasure covers them.
pub(crate) fn erase<V: View>(
    context: &mut Context<'_, V>,
    request: Revision,
    passed: Revision,
) -> Result<Option<Revision>, Fatal> {
    let backups = context.read().row(at::Backups {})?;
    let has_schedule = backups.is_some_and(|row| row.active().is_some());
    let has_more_released = remove_released(context)?;
    let (page, next) = page_after(context.state, context.space, passed)?;
    for (key, row) in page {
        if !has_schedule || row.content_added <= Some(request) {
            dequeue(context, (key, row))?;
        }
    }
    Ok(next.or(has_more_released.then_some(passed)))
}

/// Returns whether a file may leave the queue at `now_ms`.
fn may_leave<V: View + ?Sized>(read: &Reader<'_, V>, now_ms: u64) -> Result<bool, Fatal> {
    match read.first(&KeyGroup::all::<at::DeletedFile>())? {
        Some((_, value)) => Ok(DeletedFileRow::from_bytes(&value)?.until_ms <= now_ms),
        None => Ok(false),
    }
}

fn dequeue<V: View>(context: &mut Context<'_, V>, (key, row): Queued) -> Result<(), Fatal> {
    context.delete(key);
    context.touch(Touched::Files);
    free_quota(context, row.charged, row.content)
}

pub(crate) fn free_quota<V: View>(
    context: &mut Context<'_, V>,
    charged: Option<UserId>,
    content: Content,
) -> Result<(), Fatal> {
    let Some(user) = charged else { return Ok(()) };
    let key = at::Usage { user };
    // The sender may have been deleted.
    if let Some(mut usage) = context.read().row(key)? {
        usage.bytes = usage.bytes.saturating_sub(content.bytes);
        usage.files -= 1;
        match usage.files {
            0 => context.delete(key),
            _ => context.put(key, &usage),
        }
    }
    Ok(())
}
