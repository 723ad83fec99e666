//! The rows of the Matrix API. `engine/keys.rs` has their keys.

use bincode::{Decode, Encode};

use super::ids::Point;
use crate::engine::codec::Since;
use crate::engine::keys::KeyGroup;
use crate::engine::read::Reader;
use crate::engine::rejection::Fatal;
use crate::engine::rows::Row;
use crate::engine::view::View;
use crate::ids::{Revision, RoomId, Seq, UserId};

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MatrixRow {
    pub(super) server_name: String,
    /// The day of the newest `SentTransaction` row, on the replicated clock.
    pub(super) transaction_day: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MatrixBackfillRow {
    /// The room in progress. It is 0 while the users get their ids.
    pub(super) room: RoomId,
    /// The first room that was created after Matrix was enabled.
    pub(super) end: RoomId,
    /// The first key that has not been read.
    pub(super) from: Vec<u8>,
    /// Whether the task has one room, which has come back. The API serves its clients meanwhile.
    pub(super) is_return: Since<6, bool>,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct MatrixUserRow {
    pub(super) localpart: String,
    /// The size of the user's account data.
    pub(super) data_bytes: u64,
    /// The revisions in which the user's keys last changed, and in which the user last signed another user's key.
    pub(super) keys_rev: Revision,
    pub(super) signed_rev: Revision,
    /// The revision in which the user's name, display name or avatar last changed.
    pub(super) profile_rev: Since<6, Revision>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LocalpartRow {
    pub(super) user: UserId,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct MatrixRoomRow {
    pub(super) is_native: bool,
    /// The revisions of the last `Timeline` row, state event, receipt and change of a member's keys.
    pub(super) event_rev: Revision,
    pub(super) state_rev: Revision,
    pub(super) receipt_rev: Revision,
    pub(super) keys_rev: Revision,
    pub(super) invited: u64,
    /// The size of the current state, without the members.
    pub(super) state_bytes: u64,
    /// The point since which new members may read the history. `None` if they may not.
    pub(super) shared_from: Option<Point>,
    /// The point since which non-members may read the history. `None` if they may not.
    pub(super) world_readable_from: Option<Point>,
    /// Whether a new member may read what was sent since their invitation.
    pub(super) shows_since_invitation: bool,
    /// Retention has removed the events before this point, except the state.
    pub(super) trimmed_to: Point,
    pub(super) deleted: Option<Deletion>,
    /// When the history of a room that has come back was last extended. Clients that have read it earlier lack events.
    pub(super) backfilled: Since<6, Option<Revision>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(super) struct Deletion {
    pub(super) rev: Revision,
    pub(super) at_ms: u64,
}

/// An event that is not a message.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct TimelineRow {
    pub(super) sender: UserId,
    pub(super) at_ms: u64,
    pub(super) kind: String,
    pub(super) content: StoredContent,
    /// For a member event, the user's number, so that erasing the user changes no key.
    pub(super) state_key: Option<String>,
    /// The state event that this one replaced.
    pub(super) previous: Option<Point>,
    pub(super) redacts: Option<Point>,
    pub(super) redacted_by: Option<Point>,
    pub(super) transaction: Option<Transaction>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(super) enum StoredContent {
    /// A JSON object as text.
    Inline(String),
    /// The content is in a `Related` row, so that it is deleted with the message.
    Related(Seq, Relation),
}

/// How an event refers to a message. The numbers are part of keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(super) enum Relation {
    Edit = 0,
    Annotation = 1,
    Other = 2,
}

/// The device that sent an event, and the id that it chose for the request.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(super) struct Transaction {
    pub(super) device: String,
    pub(super) id: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomStateRow {
    pub(super) event: Point,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct StateLogRow {
    /// The name in the key of the `RoomState` row.
    pub(super) name: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) enum OriginalRow {
    /// A message as a Matrix client sent it.
    Event(SentEvent),
    /// The text of a native message before its first edit event.
    Text(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SentEvent {
    pub(super) kind: String,
    pub(super) content: String,
    pub(super) transaction: Option<Transaction>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RelatedRow {
    pub(super) content: String,
}

/// Each key with which the user reacts to the message, and its event.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct AnnotationsRow(pub(super) Vec<(String, Point)>);

/// A user's relation to a room. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum Membership {
    Leave,
    Invite,
    Join,
    Ban,
}

impl Membership {
    /// Returns the value in a member event.
    pub fn word(self) -> &'static str {
        match self {
            Self::Leave => "leave",
            Self::Invite => "invite",
            Self::Join => "join",
            Self::Ban => "ban",
        }
    }

    pub(super) fn parse(word: &str) -> Option<Self> {
        let all = [Self::Leave, Self::Invite, Self::Join, Self::Ban];
        all.into_iter().find(|membership| membership.word() == word)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MatrixMemberRow {
    pub(super) membership: Membership,
    /// The user's current member event.
    pub(super) event: Point,
    /// The user's last time as a member.
    pub(super) stay: Option<Stay>,
    /// The event that last ended a membership or an invitation.
    pub(super) departed: Option<Point>,
    pub(super) is_forgotten: bool,
    /// Whether this is a native direct room.
    pub(super) is_direct: bool,
    /// The revision in which the membership or invitation last came back with its room. No event records that.
    pub(super) returned: Since<6, Option<Revision>>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Stay {
    pub(super) joined: Point,
    pub(super) left: Option<Point>,
    /// The first event that the user may read, and the first message.
    pub(super) first: Point,
    pub(super) first_seq: Seq,
    /// The original join, if `joined` is the return of a deleted user.
    pub(super) began: Since<6, Option<Point>>,
}

/// A member's receipts, oldest first.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct MatrixReceiptsRow(pub(super) Vec<Receipt>);

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Receipt {
    pub event: Point,
    pub is_private: bool,
    /// `main`, or the id of a thread's root event.
    pub thread: Option<String>,
    pub at_ms: u64,
    pub rev: Revision,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AccountDataRow {
    pub(super) content: String,
    pub(super) rev: Revision,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SentTransactionRow {
    pub(super) event: Point,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AliasRow {
    pub(super) room: RoomId,
    pub(super) creator: UserId,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomAliasRow {}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct PublishedRow {}

/// Returns the first `limit` rows of a group. `item` gets each encoded key with its row.
pub(super) fn scan_group<R: Row, T, V: View + ?Sized>(
    read: &Reader<'_, V>,
    group: &KeyGroup,
    limit: usize,
    item: impl Fn(&[u8], R) -> Result<T, Fatal>,
) -> Result<Vec<T>, Fatal> {
    read.map_rows(group.range(read.space), false, limit, item)
}
