//! The records of erased users. [`crate::deletion::erasure`] does the work.

use crate::engine::prelude::*;

/// The name that replaces that of an erased user.
pub const ERASED_NAME: &str = "(erased)";

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct ErasureRow {
    /// The user's current and former names, and the subjects of their identities. Both are emptied at the end.
    pub(crate) names: Vec<String>,
    pub(crate) subjects: Vec<String>,
    pub(crate) by: UserId,
    pub(crate) at_ms: u64,
    pub(crate) done_at_ms: Option<u64>,
    pub(crate) counts: ErasedCounts,
    pub(crate) proof: Proof,
    /// Whether a message or the Matrix id shows another name for the id, or another account has the name.
    pub(crate) has_other_name: Since<6, bool>,
}

/// Whether the name is known to belong to the id. If the account is deleted for good, only a message or the Matrix id
/// shows that, and a mistyped id must not erase somebody else. An id that has neither is taken as it is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) enum Proof {
    Missing,
    /// The running scan has found such a message. Another scan must follow for the rows before it.
    JustFound,
    Found,
}

/// What an erasure has removed so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct ErasedCounts {
    pub messages: u64,
    pub reactions: u64,
    pub files: u64,
    pub rooms: u64,
}

/// Returns whether the user is erased, or is being erased.
pub(crate) fn is_erased<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId) -> Result<bool, Fatal> {
    Ok(read
        .row(at::Erasure { user })?
        .is_some_and(|row| row.proof != Proof::Missing))
}
