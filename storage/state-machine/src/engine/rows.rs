//! The stored values, each prefixed with its kind and form (see [`crate::engine::codec`]). Rows hold ids where entities
//! hold names. Add a new field as a [`Since`]. Any other change to a row fails the golden tests in `rows/tests.rs`.
//!
//! An older build reads [`SystemRow`], [`VersionRow`] and [`TimersRow`] before it knows that it is too old for the
//! state. These rows never get new fields, so that the build can still report the problem.

mod borrowed;

use std::ops::Range;

use bincode::{Decode, Encode};

pub(crate) use self::borrowed::MessageRowRef;
use crate::engine::account_state::AccountState;
use crate::engine::codec::{self, DecodeError, Kind, Since};
use crate::engine::streaming::Streaming;
use crate::entity::{Join, Member, MembersMay, Message, Posting, Retention, Role, Room, RoomKind, User, UserRole};
use crate::ids::{Epoch, Position, Revision, RoomId, Seq, UserId};
use crate::limits::DEDUP_PERIOD_MS;
use crate::lists::UserAddress;
use crate::lists::events::EventBody;
use crate::lists::responses::StoredResult;
use crate::lists::touched::Touched;

/// A stored value.
pub(crate) trait Row: Encode + Decode<()> {
    const KIND: Kind;

    fn to_bytes(&self) -> Vec<u8> {
        codec::encode_formed(Self::KIND, self)
    }

    fn from_bytes(bytes: &[u8]) -> Result<Self, DecodeError>
    where
        Self: PlainRow,
    {
        codec::decode_formed(Self::KIND, bytes)
    }
}

/// A row without the content of a room, which any rule may read.
#[diagnostic::on_unimplemented(
    message = "`{Self}` holds the content of a room",
    note = "read it with `read.within(&history)`, or for the system with `read.unrestricted()`: see access/content.rs"
)]
pub(crate) trait PlainRow: Row {}

/// The row that every change writes: the revision, and other counters that would otherwise need their own rows.
///
/// It must never get a new field. Released builds read it before the cluster version, and would take it for damage.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SystemRow {
    pub(crate) epoch: Epoch,
    pub(crate) revision: Revision,
    /// The replicated clock when something was last written; it never goes back.
    pub(crate) elapsed_ms: u64,
    pub(crate) next_user: UserId,
    pub(crate) next_room: RoomId,
    /// The number of idempotency records from before cluster version 7.
    pub(crate) dedup_records: u64,
    /// No idempotency record expires before this time; `None` if there are no records. The sweep uses it to avoid a
    /// scan when nothing has expired. From cluster version 7 on, it is where the oldest period begins to expire, and
    /// older records count as part of the period of the upgrade.
    pub(crate) dedup_oldest_ms: Option<u64>,
}

impl SystemRow {
    /// Returns when the idempotency records of the oldest period have all expired. Only from cluster version 7 on.
    pub(crate) fn dedup_sweep_ms(&self) -> Option<u64> {
        Some(self.dedup_oldest_ms?.saturating_add(DEDUP_PERIOD_MS))
    }
}

impl Default for SystemRow {
    /// Returns the row of an empty store.
    fn default() -> Self {
        Self {
            epoch: Epoch::FIRST,
            revision: Revision(0),
            elapsed_ms: 0,
            next_user: UserId(1),
            next_room: RoomId(1),
            dedup_records: 0,
            dedup_oldest_ms: None,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UserRow {
    pub(crate) name: String,
    pub(crate) display_name: String,
    pub(crate) email: UserAddress,
    pub(crate) password_hash: Option<String>,
    pub(crate) attributes: Option<String>,
    pub(crate) created_at_ms: u64,
    pub(crate) rev: Revision,
    pub(crate) role: Since<4, UserRole>,
    pub(crate) avatar: Since<4, Option<String>>,
    /// True while the leader deletes the user in steps. The user can no longer act.
    pub(crate) is_deleting: Since<5, bool>,
    pub(crate) standing: Since<7, AccountState>,
    pub(crate) is_guest: Since<5, bool>,
    /// Whether the user has a `Suspension` row.
    pub(crate) is_suspended: Since<5, bool>,
    pub(crate) is_bot: Since<5, bool>,
    /// The revision in which the user last came back without one of their names. Their earlier mentions are void.
    pub(crate) lost_name_rev: Since<6, Revision>,
}

impl UserRow {
    /// Returns whether anything may still happen in the user's name.
    pub(crate) fn may_act(&self) -> bool {
        !self.is_deleting.0 && !self.is_suspended.0
    }

    pub(crate) fn entity(self, id: UserId) -> User {
        User {
            user: self.name,
            id,
            display_name: self.display_name,
            email: self.email.into_text(),
            attributes: self.attributes,
            created_at_ms: self.created_at_ms,
            rev: self.rev,
            role: self.role,
            avatar: self.avatar,
            guest: self.is_guest,
            bot: self.is_bot,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UserNameRow {
    pub(crate) user: UserId,
    /// A copy of the role in `UserRow`, because every command looks up its caller by name.
    pub(crate) role: Since<4, UserRole>,
    /// True if this is a former name. `UserRow` has the current one.
    pub(crate) former: Since<4, bool>,
    /// Copies of the fields in `UserRow`.
    pub(crate) is_deleting: Since<5, bool>,
    pub(crate) is_guest: Since<5, bool>,
    pub(crate) is_suspended: Since<5, bool>,
}

/// An entry in the index of a user's former names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FormerNameRow {}

/// An entry in the index of admins.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AdminRow {}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomRow {
    pub(crate) name: String,
    pub(crate) kind: RoomKind,
    pub(crate) title: Option<String>,
    pub(crate) attributes: Option<String>,
    pub(crate) created_at_ms: u64,
    pub(crate) created_by: UserId,
    pub(crate) created_by_name: String,
    /// Who may become a member. `None` means the default for the room's kind.
    pub(crate) join: Since<4, Option<Join>>,
    /// The retention limits. `None` keeps all messages.
    pub(crate) retention: Since<4, Option<Retention>>,
    pub(crate) posting: Since<5, Posting>,
    /// The revisions in which another room may have had this room's name, oldest first.
    pub(crate) absences: Since<6, Vec<Range<Revision>>>,
    /// Whether this is a native group whose members read only their stays.
    pub(crate) hides_history: Since<6, bool>,
    pub(crate) is_archived: Since<6, bool>,
    /// Whether this is a native room that stays out of lists.
    pub(crate) is_unlisted: Since<7, bool>,
    /// Empty in a Matrix room, which has these rights in its power levels.
    pub(crate) members_may: Since<7, MembersMay>,
    pub(crate) has_matrix_call: Since<7, bool>,
}

impl RoomRow {
    /// Returns whether anybody may join the room.
    pub(crate) fn is_open(&self) -> bool {
        is_open(self.kind, self.join.0)
    }

    pub(crate) fn is_listed_if_native(&self) -> bool {
        self.is_open() && !self.is_unlisted.0
    }

    /// For a room that may be a Matrix room, use `Reader::room_entity`.
    pub(crate) fn entity(self, id: RoomId, tail: &RoomTailRow) -> Room {
        Room {
            room: self.name,
            id,
            kind: self.kind,
            title: self.title,
            attributes: self.attributes,
            created_at_ms: self.created_at_ms,
            created_by: self.created_by_name,
            first_seq: if tail.is_empty() { Seq(0) } else { tail.first_seq },
            last_seq: tail.last_seq,
            member_count: tail.members,
            rev: tail.rev,
            join: self.join,
            retention: self.retention,
            posting: self.posting,
            hides_history: self.hides_history,
            is_archived: self.is_archived,
            listed: Since(self.is_unlisted.0.then_some(false)),
            is_encrypted: Since(false),
            members_may: self.members_may,
            has_matrix_call: self.has_matrix_call,
        }
    }
}

/// Records the deletion of a room with too many members to give each of them a private event.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DeletedRoomRow {
    pub(crate) name: String,
    /// The revision that deleted the room.
    pub(crate) rev: Revision,
}

/// Maps a room's name to its id. It also holds the facts that a send needs, so that a send does not read the room's
/// title and attributes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomNameRow {
    pub(crate) room: RoomId,
    pub(crate) kind: RoomKind,
    pub(crate) created_rev: Revision,
    /// True if the room has ever had a ban. Otherwise the ban lookup is skipped.
    pub(crate) has_bans: Since<4, bool>,
    /// A copy of the field in `RoomRow`.
    pub(crate) join: Since<4, Option<Join>>,
    /// True if a member has hidden this direct room since its last message.
    pub(crate) has_hidden: Since<5, bool>,
    /// A copy of the field in `RoomRow`.
    pub(crate) posting: Since<5, Posting>,
    /// True if a Matrix client created the room, so that power levels and history visibility are its rules.
    pub(crate) is_matrix: Since<5, bool>,
    /// The revision in which the room last came back. Another room may have had the name before that.
    pub(crate) undeleted_rev: Since<6, Revision>,
    /// A copy of the field in `RoomRow`.
    pub(crate) hides_history: Since<6, bool>,
    /// True if a Matrix client began the room as a direct chat, and no third member has joined it.
    pub(crate) is_direct_chat: Since<6, bool>,
    /// A copy of the field in `RoomRow`.
    pub(crate) is_archived: Since<6, bool>,
    /// A copy of the field in `RoomRow`.
    pub(crate) is_unlisted: Since<7, bool>,
    /// A copy of the field in `RoomRow`.
    pub(crate) members_may: Since<7, MembersMay>,
}

impl RoomNameRow {
    /// Returns whether the two members are equals, who can block each other.
    pub(crate) fn is_direct(&self) -> bool {
        self.kind == RoomKind::Direct || self.is_direct_chat.0
    }

    /// Returns whether anybody may join.
    pub(crate) fn is_open(&self) -> bool {
        is_open(self.kind, self.join.0)
    }
}

fn is_open(kind: RoomKind, join: Option<Join>) -> bool {
    join.map_or(kind == RoomKind::Public, |join| join == Join::Open)
}

/// The number of recent senders whose read receipts are kept in `RoomTailRow` instead of their member rows.
pub(crate) const RECENT_SENDERS_MAX: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RoomTailRow {
    /// The seq of the oldest retained message. It is 1 until retention removes a message.
    pub(crate) first_seq: Seq,
    pub(crate) last_seq: Seq,
    /// The largest sent_at of all messages so far.
    pub(crate) sent_at_max_ms: u64,
    pub(crate) members: u64,
    /// How many of the members are owners, so that the last one is known without a scan.
    pub(crate) owners: u64,
    /// The revision of the last change to any visible field of the room, including last_seq and member_count.
    pub(crate) rev: Revision,
    /// The revision of the last change that feeds report, other than a new message: a room event or a receipt.
    pub(crate) feed_rev: Since<4, Revision>,
    /// The running total of messages that count as unread until a member reads them.
    pub(crate) count: Since<4, u64>,
    /// The seq of the last message that was sent before cluster version 4 introduced unread counts. `None` if nothing
    /// has been sent since then.
    pub(crate) uncounted_through: Since<4, Option<Seq>>,
    /// The value that `count` had at the last message that the room's retention limit removed.
    pub(crate) removed_count: Since<4, u64>,
    /// The latest senders of messages that count as unread, newest first. Each sender has read the room up to their own
    /// message. That read position is written to the member's row only when the sender drops out of this list, so a
    /// conversation among a few users writes no member rows.
    pub(crate) recent_senders: Since<4, [Option<RecentSender>; RECENT_SENDERS_MAX]>,
    /// The highest `count` of a message that is [`crate::chat::uncounted`], or 0.
    pub(crate) last_uncounted: Since<5, u64>,
    /// False while no member can follow a thread of the room or have a mention in one. Those lookups are then skipped.
    pub(crate) has_threads: Since<5, bool>,
    /// True while retention has removed replies, but has not yet sent new unread counts to the members.
    pub(crate) has_trimmed_replies: Since<5, bool>,
    /// True if a redaction has replaced a client id with its hash. A send then looks for that hash too.
    pub(crate) has_hashed_ids: Since<6, bool>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct RecentSender {
    pub(crate) user: UserId,
    /// The user's latest message that counts as unread for other members.
    pub(crate) seq: Seq,
    pub(crate) count: u64,
}

impl RoomTailRow {
    /// Returns the seqs of the retained messages.
    pub(crate) fn seqs(&self) -> Range<Seq> {
        self.first_seq..Seq(self.last_seq.0 + 1)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.last_seq < self.first_seq
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MemberRow {
    pub(crate) user: UserId,
    pub(crate) role: Role,
    pub(crate) joined_at_ms: u64,
    pub(crate) joined_seq: Seq,
    pub(crate) rev: Revision,
    /// Whether the member has turned off notifications from the room.
    pub(crate) muted: Since<4, bool>,
    /// The revision at which the member joined, or 0 if that was before cluster version 4.
    pub(crate) joined_rev: Since<4, Revision>,
    /// The last seq that the member has read. `read_count` is the room's running count at that message: see
    /// [`crate::chat::receipts::ReadState`].
    pub(crate) read: Since<4, Seq>,
    pub(crate) read_count: Since<4, u64>,
    /// The last seq that was delivered to the member's devices.
    pub(crate) delivered: Since<4, Seq>,
    /// The revision of the member's last explicit receipt.
    pub(crate) receipt_rev: Since<4, Revision>,
    /// Whether the room is left out of the member's lists and their feed.
    pub(crate) is_hidden: Since<5, bool>,
    /// The original `joined_rev` of a membership that has come back after a deletion.
    pub(crate) first_joined_rev: Since<6, Option<Revision>>,
    /// The member's level for the room: all messages, or mentions. `None` leaves it to the user's settings.
    pub(crate) wants_all: Since<6, Option<bool>>,
    /// The revision in which the member chose that level.
    pub(crate) level_rev: Since<6, Revision>,
    /// Whether the member may have `EditMention` rows.
    pub(crate) has_edit_mentions: Since<6, bool>,
    /// The message from which the member has marked the room as unread.
    pub(crate) marked_unread: Since<6, Option<Seq>>,
    /// The room's running count at the member's last scheduled message that was sent after unread ones.
    pub(crate) scheduled_count: Since<6, u64>,
    /// Bit `n` is set if the message at `scheduled_count - n` is such a message. Earlier ones count as unread.
    pub(crate) scheduled_bits: Since<6, u64>,
    /// The ignored user who has made them a member, as long as the room has never been shown to them.
    pub(crate) hidden_by: Since<7, Option<UserId>>,
}

impl MemberRow {
    /// Returns the revision since which the user is a member. A deletion that was undone does not interrupt that.
    pub(crate) fn member_since(&self) -> Revision {
        self.first_joined_rev.0.unwrap_or(self.joined_rev.0)
    }

    /// Returns whether the member has ever been shown the room. If not, they are told nothing about it.
    pub(crate) fn is_known(&self) -> bool {
        self.hidden_by.0.is_none()
    }

    pub(crate) fn entity(&self, user: String) -> Member {
        Member {
            user,
            role: self.role,
            joined_at_ms: self.joined_at_ms,
            joined_seq: self.joined_seq,
            rev: self.rev,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UserRoomRow {
    pub(crate) room: RoomId,
    /// A copy of the field in `MemberRow`.
    pub(crate) is_hidden: Since<5, bool>,
}

impl UserRoomRow {
    /// Decodes the row and returns its room, unless the user has hidden it.
    pub(crate) fn listed_room(bytes: &[u8]) -> Result<Option<RoomId>, DecodeError> {
        Self::from_bytes(bytes).map(|row| (!row.is_hidden.0).then_some(row.room))
    }
}

/// A message. Its current content is stored only here. A later version is planned to add a salted digest of the content
/// and the hash of the previous row.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MessageRow {
    pub(crate) head: MessageHead,
    /// The revision of the last change to this message.
    pub(crate) rev: Revision,
    pub(crate) sent_at_ms: u64,
    pub(crate) sender: UserId,
    /// The sender's name at the time of sending. It is kept when the user is deleted.
    pub(crate) sender_name: String,
    pub(crate) kind: String,
    pub(crate) client_id: Option<String>,
    pub(crate) reply_to: Option<Seq>,
    pub(crate) attributes: Option<String>,
    pub(crate) text: Option<String>,
    pub(crate) edited_at_ms: Option<u64>,
    pub(crate) redacted_at_ms: Option<u64>,
    /// The root message of the thread, if this is a reply in a thread.
    pub(crate) thread: Since<4, Option<Seq>>,
    /// The mentioned users: see [`crate::Mentions::of_text`].
    pub(crate) mentions: Since<4, Option<String>>,
    /// The running total of the room's messages that count as unread, up to and including this one.
    pub(crate) count: Since<4, u64>,
    /// The attached files in packed form: see [`crate::chat::files::unpack`].
    pub(crate) files: Since<4, Vec<u8>>,
    pub(crate) streaming: Since<5, Streaming>,
    /// Whether an edit has ever changed the attributes or the files.
    pub(crate) has_edited_extras: Since<5, bool>,
    /// Set for a forward: the revision in which it was sent, or was last told that an original has gone or is back.
    pub(crate) forward_rev: Since<7, Option<Revision>>,
    /// The name of the assistant that wrote the message for its sender.
    pub(crate) assistant: Since<7, Option<String>>,
    /// The buttons in packed form, or nothing if there never were any: see [`crate::chat::messages::buttons::unpack`].
    pub(crate) buttons: Since<7, Vec<u8>>,
    /// False if no forward can show the message. An edit and a redaction then do not look for one.
    pub(crate) is_forwarded: Since<7, bool>,
    /// What the nodes have added and the attributes cannot hold: see [`crate::chat::messages::node_data`].
    pub(crate) node_data: Since<7, Option<String>>,
}

/// The first fields of a message's row, used for binary search. Neither decreases as the seq increases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MessageHead {
    /// The revision that created the message.
    pub(crate) created_rev: Revision,
    /// The largest sent_at of all messages up to this one.
    pub(crate) sent_at_max_ms: u64,
}

impl MessageHead {
    /// Decodes only the head of a message's row.
    pub(crate) fn decode(row: &[u8]) -> Result<Self, DecodeError> {
        codec::decode_prefix(MessageRow::KIND, codec::known_form(row), row).map(|(head, _)| head)
    }
}

impl MessageRow {
    pub(crate) fn entity(self, room: String, seq: Seq) -> Message {
        Message {
            room,
            seq,
            rev: self.rev,
            sender: self.sender_name,
            sent_at_ms: self.sent_at_ms,
            kind: self.kind,
            text: self.text,
            client_id: self.client_id,
            reply_to: self.reply_to,
            attributes: self.attributes,
            edited_at_ms: self.edited_at_ms,
            redacted_at_ms: self.redacted_at_ms,
            sender_id: Since(Some(self.sender)),
            thread: self.thread,
            mentions: self.mentions,
            count: self.count,
            files: self.files,
            streaming: self.streaming,
            has_edited_extras: self.has_edited_extras,
            is_forward: Since(self.forward_rev.0.is_some()),
            assistant: self.assistant,
            buttons: self.buttons,
            node_data: self.node_data,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ClientIdRow {
    pub(crate) seq: Seq,
}

/// A room event other than a message. A room's deletion is not stored, because the feed is deleted with the room.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct FeedRow {
    pub(crate) body: EventBody,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DedupRow {
    pub(crate) fingerprint: u128,
    /// The expiry time, on the replicated clock.
    pub(crate) expires_ms: u64,
    pub(crate) decided: StoredResult,
}

/// An entry in the expiry queue of idempotency records. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DedupExpiryRow {}

/// The cluster version (see [`crate::engine::version`]).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct VersionRow {
    pub(crate) version: u32,
}

/// Totals for everything that expires, except idempotency keys.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub(crate) struct TimersRow {
    /// Nothing in the expiry queue expires before this time; `None` if the queue is empty. The `Tick` command uses it
    /// to avoid a scan when nothing has expired, and to start its scan after the deleted rows.
    pub(crate) next_ms: Option<u64>,
    /// How many locks there are, held or not.
    pub(crate) locks: u64,
    pub(crate) sessions: u64,
}

/// An entry in the expiry queue. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ExpiryRow {}

/// An earlier text of an edited message.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MessageRevisionRow {
    /// Numbers the message's earlier texts from 1, so the last number is also their count.
    pub(crate) number: u32,
    pub(crate) text: String,
    /// The time of the send or edit that produced this text.
    pub(crate) at_ms: u64,
    /// Whether the next edit has kept the text. `text` is then empty: see `chat/messages/earlier_texts.rs`.
    pub(crate) is_same_as_next: Since<7, bool>,
}

/// The changes that one log entry made (see [`crate::feeds::journal`]).
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct JournalRow {
    /// The time of the entry, on the replicated clock.
    pub(crate) at_ms: u64,
    /// The items that the log entry changed, in order. Each has its revision as an offset from the entry's first
    /// revision.
    pub(crate) touched: Vec<(u32, Touched)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct JournalStartRow {
    /// The journal has every change after this revision.
    pub(crate) after: Revision,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct CursorRow {
    pub(crate) position: Position,
}

#[cfg(test)]
mod tests;
