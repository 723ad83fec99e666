//! The metadata of uploaded files. Their bytes are stored outside the log. See [`crate::chat::contents`].
//!
//! A file's id is random and reveals nothing about its content. Two uploads of the same bytes are two files, and each
//! counts against its sender's quota. A response therefore never reveals what other users have uploaded.

mod access;
#[doc(hidden)]
pub mod deleted;
pub(crate) mod events;
#[doc(hidden)]
pub mod pictures;
pub(crate) mod references;
mod removal;
mod sweep;

use std::fmt;

pub(crate) use self::access::may_attach;
pub use self::access::{GetFile, GetForwardedFile, ReadableFile};
pub(crate) use self::references::{
    DroppedRoomRow, FILE_ROOMS_MAX, FileMessageRow, FileRoomRow, ReleasedRow, RetainedAvatar, RoomFileRow,
    UnreferencedRow, add_references, change_avatar, drop_room, keep, remove_references, retained_avatar,
};
pub use self::removal::{DeleteFile, RemovedFileRow};
pub(crate) use self::removal::{continue_removal, remove_now};
pub use self::sweep::{SweepFiles, is_sweep_due};
use crate::chat::contents::{self, Content, Digest};
use crate::engine::apply::dedup;
pub use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::engine::version::FILES;
use crate::fields;
use crate::policy::quota::{self, Quota};

pub const MESSAGE_FILES_MAX: usize = 10;
/// How long a file is kept while no message or avatar refers to it, on the replicated clock.
pub const UNREFERENCED_TTL_MS: u64 = 24 * 3_600_000;
/// The maximum number of files per user. Empty files use no quota but still need rows. Further uploads are refused.
const USER_FILES_MAX: u64 = 1_000_000;
/// The size limit for decoding the list of files in a message's row. It is well above the largest real size.
const PACKED_BYTES_MAX: usize = 64 << 10;

/// A file's metadata. It changes only if the file is deleted, so messages store a copy, and reading a page needs no other rows.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct File {
    pub id: FileId,
    pub content: Content,
    pub media_type: String,
    pub name: Option<String>,
    /// An image's width and height as displayed.
    pub pixels: Option<(u32, u32)>,
}

/// The key that signs links to one file. It is never sent to clients.
#[derive(Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct LinkKey(pub [u8; 32]);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FileRow {
    pub(crate) file: File,
    pub(crate) sender: UserId,
    link_key: LinkKey,
    /// The number of rooms whose messages refer to the file.
    rooms: u64,
    /// The number of users who have the file as their avatar.
    avatars: u64,
    /// The time at which the file will be removed, if nothing refers to it. It is part of the file's key in the removal
    /// queue.
    remove_at_ms: Option<u64>,
    /// Whether the file stays without a reference, and every user may read it: see [`crate::matrix::KeepUpload`].
    is_kept: Since<5, bool>,
    /// The number of retained users who had the file as their avatar. They give nobody access to it.
    retained_avatars: Since<6, u64>,
    /// The hashes of the items of its sender's account data that name the file. They give nobody access to it.
    items: Since<6, Vec<u64>>,
    pub(crate) uses: Since<7, pictures::Uses>,
    /// When the last scheduled message with the file is due, on the replicated clock.
    scheduled_ms: Since<7, u64>,
}

/// The total size and number of a user's files.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UsageRow {
    bytes: u64,
    files: u64,
}

/// Records a file that the caller has uploaded.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AddFile {
    pub file: File,
    pub link_key: LinkKey,
    /// The quota configured on the node that received the upload. It is part of the command so that all nodes decide
    /// the same.
    pub quota_bytes: u64,
    /// Whether a majority of nodes has stored the bytes. If false, the command can only replay the result stored under
    /// its idempotency key.
    pub is_stored: bool,
}

impl Rules for AddFile {
    const PROPERTIES: Properties = Properties::new(FILES, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        fields::optional(&self.file.name, fields::file_name)?;
        fields::media_type(&self.file.media_type)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<File>, Stop> {
        let Self { file, link_key, .. } = self;
        context.check_conditions(None)?;
        let (read, user) = (context.read(), context.caller.id);
        if !self.is_stored || read.row(at::File { file: file.id })?.is_some() {
            return Err(Refusal::UploadAgain.into());
        }
        let usage = usage_with(&read, user, file.content.bytes, self.quota_bytes)?;
        quota::charge(context, Quota::Bytes, file.content.bytes)?;
        context.put(at::Usage { user }, &usage);
        contents::add_reference(context, file.content)?;
        let row = FileRow {
            file: file.clone(),
            sender: user,
            link_key,
            rooms: 0,
            avatars: 0,
            remove_at_ms: None,
            is_kept: Since(false),
            retained_avatars: Since(0),
            items: Since::default(),
            uses: Since::default(),
            scheduled_ms: Since(0),
        };
        references::put(context, row);
        context.touch(Touched::Files);
        Ok(Applied::new(file))
    }
}

impl Idempotent for AddFile {
    fn to_record(file: &File, _now_ms: u64) -> StoredResult {
        StoredResult::FileAdded { id: file.id }
    }

    fn replay<V: View>(&self, kept: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<File, Stop> {
        match kept {
            StoredResult::FileAdded { id } => Ok(File {
                id,
                ..self.file.clone()
            }),
            _ => Err(Refusal::KeyUsed.into()),
        }
    }
}

/// Checks before an upload starts whether [`AddFile`] would refuse it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckUpload {
    /// The announced size of the upload.
    pub bytes: u64,
    pub quota_bytes: u64,
    pub idempotency_key: Option<String>,
    /// The node's estimate of the replicated clock. The stored clock does not advance while nothing is written.
    pub now_ms: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Allowance {
    pub user: UserId,
    /// The remaining quota.
    pub bytes: u64,
    /// Whether the idempotency key already has a result, so that no quota applies.
    pub is_repeated: bool,
    /// Whether the policy lets a photo keep its location.
    pub keeps_location: bool,
}

impl TypedQuery for CheckUpload {
    type Answer = Allowance;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Allowance, Stop> {
        let (needed, version, user) = (FILES, read.version()?, who.id);
        if version < needed {
            return Err(Refusal::VersionTooLow { needed, version }.into());
        }
        let key = self.idempotency_key.as_deref();
        let is_repeated = dedup::is_recorded(read, user, key, self.now_ms.max(who.now_ms))?;
        if !is_repeated {
            // The size is 0 if it is not known yet.
            quota::after(read, who, self.now_ms.max(who.now_ms), Quota::Bytes, self.bytes.max(1))?;
        }
        let bytes = match is_repeated || who.is_root() {
            true => u64::MAX,
            false => self.quota_bytes - usage_with(read, user, self.bytes, self.quota_bytes)?.bytes + self.bytes,
        };
        Ok(Allowance {
            user,
            bytes,
            is_repeated,
            keeps_location: who.rights.photo_locations,
        })
    }
}

/// Returns the user's usage with one more file, or refuses if that exceeds the quota. Root has no quota, because it
/// restores and imports other users' files.
fn usage_with<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    bytes: u64,
    quota_bytes: u64,
) -> Result<UsageRow, Stop> {
    let before = read.row(at::Usage { user })?.unwrap_or_default();
    let after = UsageRow {
        bytes: before.bytes.saturating_add(bytes),
        files: before.files + 1,
    };
    if user != UserId::ROOT && (after.bytes > quota_bytes || after.files > USER_FILES_MAX) {
        let UsageRow { bytes, files } = before;
        return Err(Refusal::OverQuota {
            bytes,
            files,
            quota_bytes,
            files_max: USER_FILES_MAX,
        }
        .into());
    }
    Ok(after)
}

/// Returns whether a resent message has the same files as the original. Compares contents, because the files may have
/// been uploaded again.
pub(crate) fn are_same<V: View>(read: &Reader<'_, V>, packed: &[u8], again: &[FileId]) -> Result<bool, Fatal> {
    let first = unpack(packed)?;
    for (first, &file) in first.iter().zip(again) {
        if !first.is_removed()
            && read
                .row(at::File { file })?
                .is_none_or(|row| row.file.content != first.content)
        {
            return Ok(false);
        }
    }
    Ok(first.len() == again.len())
}

/// Returns the name of the first file in a message's list that is not deleted. It is empty if that file has no name.
pub(crate) fn first_name(packed: &[u8]) -> Result<Option<String>, Fatal> {
    let first = unpack(packed)?.into_iter().find(|file| !file.is_removed());
    Ok(first.map(|file| file.name.unwrap_or_default()))
}

/// Returns the first `limit` files that have one of these contents. It may read all files, because they have no index
/// by content.
#[doc(hidden)]
pub fn with_contents(view: &dyn View, space: SpaceId, digests: &[Digest], limit: usize) -> Result<Vec<FileId>, Fatal> {
    let (mut rest, mut ids) = (KeyGroup::all::<at::File>().range(space), Vec::new());
    while ids.len() < limit {
        let rows = view.scan(&rest.start, &rest.end, false, 1000)?;
        let Some((last, _)) = rows.last() else { break };
        rest.start = successor(last);
        for (_, value) in &rows {
            let file = FileRow::from_bytes(value)?.file;
            ids.extend(digests.contains(&file.content.digest).then_some(file.id));
        }
    }
    ids.truncate(limit);
    Ok(ids)
}

/// Validates the file list of a new message without reading the state.
pub fn check_list(files: &[FileId]) -> Result<(), Rejection> {
    if files.len() > MESSAGE_FILES_MAX || (1..files.len()).any(|n| files[..n].contains(&files[n])) {
        let detail = format!("files: a message can have at most {MESSAGE_FILES_MAX} files, without duplicates");
        return Err(Rejection::new(Code::BadRequest, detail));
    }
    Ok(())
}

/// Encodes files for a message row, as bytes that a page can borrow. An empty list encodes to no bytes.
pub fn pack(files: &[File]) -> Vec<u8> {
    if files.is_empty() {
        return Vec::new();
    }
    bincode::encode_to_vec(files, bincode::config::standard()).expect("encoding into memory cannot fail")
}

/// Decodes the packed files of a message.
pub fn unpack(packed: &[u8]) -> Result<Vec<File>, Fatal> {
    if packed.is_empty() {
        return Ok(Vec::new());
    }
    match bincode::decode_from_slice(packed, bincode::config::standard().with_limit::<PACKED_BYTES_MAX>()) {
        Ok((files, _)) => Ok(files),
        Err(error) => Err(Fatal::Corrupt(format!("malformed file list in a message: {error}"))),
    }
}

impl fmt::Debug for LinkKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("LinkKey(..)")
    }
}
