//! The queue of files that were just deleted. The nodes read it to remove the contents from their disks. A file counts
//! against its sender's quota until it leaves the queue, so that uploading and deleting cannot fill the disks.

use bincode::{Decode, Encode};

use super::FileRow;
use crate::chat::contents::{Content, Digest};
use crate::engine::apply::Context;
use crate::engine::keys::{KeyGroup, RowKey, at};
use crate::engine::read::Reader;
use crate::engine::rejection::Fatal;
use crate::engine::rows::Row;
use crate::engine::version::PROMPT_FILE_REMOVAL;
use crate::engine::view::View;
use crate::feeds::journal::Touched;
use crate::ids::{SpaceId, UserId};

/// How long a file stays in the queue, on the replicated clock.
pub const QUEUED_MS: u64 = 60_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DeletedFileRow {
    sender: UserId,
    content: Content,
    until_ms: u64,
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
            self.0 = [&last[..], &[0]].concat();
        }
        rows.iter()
            .map(|(_, value)| Ok(DeletedFileRow::from_bytes(value)?.content.digest))
            .collect()
    }
}

/// Queues a file that is being deleted. Older cluster versions have no queue, and free the quota at once.
pub(super) fn enqueue<V: View>(context: &mut Context<'_, V>, file: &FileRow) -> Result<(), Fatal> {
    let row = DeletedFileRow {
        sender: file.sender,
        content: file.file.content,
        until_ms: context.now_ms().saturating_add(QUEUED_MS),
    };
    if context.version < PROMPT_FILE_REMOVAL {
        return free_quota(context, row);
    }
    let (rev, file) = (context.rev, file.file.id);
    context.put(at::DeletedFile { rev, file }, &row);
    Ok(())
}

/// Returns whether a file may leave the queue at `now_ms`.
pub(super) fn is_due<V: View + ?Sized>(read: &Reader<'_, V>, now_ms: u64) -> Result<bool, Fatal> {
    match read.first(&KeyGroup::all::<at::DeletedFile>())? {
        Some((_, value)) => Ok(DeletedFileRow::from_bytes(&value)?.until_ms <= now_ms),
        None => Ok(false),
    }
}

/// Takes up to `limit` files out of the queue that are due at `now_ms`.
pub(super) fn dequeue<V: View>(context: &mut Context<'_, V>, now_ms: u64, limit: usize) -> Result<(), Fatal> {
    let range = KeyGroup::all::<at::DeletedFile>().range(context.space);
    for (key, value) in context.state.scan(&range.start, &range.end, false, limit)? {
        let row = DeletedFileRow::from_bytes(&value)?;
        if row.until_ms > now_ms {
            break;
        }
        context.delete(at::DeletedFile::decode(&key)?);
        free_quota(context, row)?;
        context.touch(Touched::Files);
    }
    Ok(())
}

fn free_quota<V: View>(context: &mut Context<'_, V>, row: DeletedFileRow) -> Result<(), Fatal> {
    let key = at::Usage { user: row.sender };
    // The sender may have been deleted.
    if let Some(mut usage) = context.read().row(key)? {
        usage.bytes = usage.bytes.saturating_sub(row.content.bytes);
        usage.files -= 1;
        match usage.files {
            0 => context.delete(key),
            _ => context.put(key, &usage),
        }
    }
    Ok(())
}
