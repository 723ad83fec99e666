//! Tracks the file contents that nodes must store outside the log. Each content is stored once, however many files
//! share it.

use std::fmt;
use std::str::FromStr;

use crate::bucket_files;
use crate::engine::file_id::from_hex;
use crate::engine::prelude::*;

/// The SHA-256 of a file's content. Formatted as lower-case hex.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Digest(pub [u8; 32]);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Content {
    pub digest: Digest,
    pub bytes: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ContentRow {
    /// The revision that added the content.
    since: Revision,
    /// The number of files with this content.
    files: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct ContentByRevisionRow {
    content: Content,
}

/// Returns whether any file has this content.
pub fn is_referenced<V: View + ?Sized>(view: &V, space: SpaceId, digest: Digest) -> Result<bool, Fatal> {
    Ok(Reader { view, space }.row(at::Content { digest })?.is_some())
}

/// Returns the stored contents that were added after a revision, oldest first. Each has a different revision.
pub fn after<V: View + ?Sized>(
    view: &V,
    space: SpaceId,
    after: Revision,
    limit: usize,
) -> Result<Vec<(Revision, Content)>, Fatal> {
    let since = Revision(after.0.saturating_add(1));
    let end = KeyGroup::all::<at::Kept>().range(space).end;
    let rows = view.scan(&at::Kept { since }.encode(space), &end, false, limit)?;
    rows.iter()
        .map(|(key, value)| {
            Ok((
                at::Kept::decode(key)?.since,
                ContentByRevisionRow::from_bytes(value)?.content,
            ))
        })
        .collect()
}

/// Returns the last revision that [`after`] would list, or `None` if no content is stored.
pub fn newest<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<Option<Revision>, Fatal> {
    let range = KeyGroup::all::<at::Kept>().range(space);
    let last = view.scan(&range.start, &range.end, true, 1)?.pop();
    last.map(|(key, _)| Ok(at::Kept::decode(&key)?.since)).transpose()
}

/// Adds a reference from a file to the content. Call it at most once per command.
pub(crate) fn add_reference<V: View>(context: &mut Context<'_, V>, content: Content) -> Result<(), Fatal> {
    let (digest, since) = (content.digest, context.rev);
    let mut row = context
        .read()
        .row(at::Content { digest })?
        .unwrap_or(ContentRow { since, files: 0 });
    if row.files == 0 {
        context.put(at::Kept { since }, &ContentByRevisionRow { content });
    }
    row.files += 1;
    context.put(at::Content { digest }, &row);
    bucket_files::content_referenced(context, digest)
}

/// Removes a file's reference to the content. With the last reference, it deletes the content's rows and returns the
/// revision that added them. The queue of deleted files then releases the content's object in a bucket.
pub(crate) fn release<V: View>(context: &mut Context<'_, V>, digest: Digest) -> Result<Option<Revision>, Fatal> {
    let mut row = context.read().require(at::Content { digest })?;
    row.files -= 1;
    if row.files > 0 {
        context.put(at::Content { digest }, &row);
    } else {
        context.delete(at::Content { digest });
        context.delete(at::Kept { since: row.since });
    }
    Ok((row.files == 0).then_some(row.since))
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a SHA-256 digest of 64 lower-case hex digits")]
pub struct InvalidDigest;

impl FromStr for Digest {
    type Err = InvalidDigest;

    fn from_str(text: &str) -> Result<Self, InvalidDigest> {
        from_hex(text).map(Self).ok_or(InvalidDigest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_digest_has_one_spelling() {
        let text = "0a".repeat(32);
        assert_eq!(text.parse(), Ok(Digest([10; 32])));
        assert_eq!(Digest([10; 32]).to_string(), text);
        for other in [text.to_uppercase(), "0a".repeat(31), "0a".repeat(33), "0g".repeat(32)] {
            assert_eq!(other.parse::<Digest>(), Err(InvalidDigest), "{other}");
        }
    }
}
