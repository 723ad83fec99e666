//! The key layout of the state, and the row type under each key.
//!
//! Every key begins with the id of its space (4 bytes) and a tag (1 or 3 bytes). A space is a partition of the store.
//! Its id comes first so that a space can later move to its own Raft group. Numbers are big-endian, so that keys sort
//! numerically. Text comes last in a key, so it needs no terminator and sorts as text.

use std::fmt::{self, Debug};
use std::ops::Range;

use super::cleanup::CleanupTurnRow;
use super::migration::MigrationRow;
use super::owners;
use super::retained::{RetainedMemberRow, RetainedRoomRow, RetainedUserRoomRow, RetainedUserRow};
#[cfg(test)]
use super::wide_row_tests::ExampleRow;
use crate::access::bans::BanRow;
use crate::access::content::decode_unrestricted;
use crate::access::event_ids::Point;
use crate::access::history::{MatrixMemberRow, MatrixRoomRow, PredecessorRow};
use crate::access::level_rows::{LevelBlockRow, LevelsRow};
use crate::access::room_state::{MatrixRow, MatrixUserRow, RoomStateRow, TimelineRow};
use crate::access::stays::StaysRow;
use crate::access::upgrades::{ReplacedNameRow, ReplacementRow};
use crate::accounts::blocks::{BlockedRow, EverBlockedRow};
use crate::accounts::erased::ErasureRow;
use crate::accounts::erased_names::ErasedNameRow;
use crate::accounts::factors::FactorsRow;
use crate::accounts::former_accounts::{
    EverBannedRow, FormerAccountKeyRow, FormerAccountsRow, PredecessorsRow, SuccessorRow,
};
use crate::accounts::grants::GrantedSessionRow;
use crate::accounts::grants::dismissal::{GrantSweepRow, GrantsRow};
use crate::accounts::grants::keys::EndedKeysRow;
use crate::accounts::grants::logins::VouchedRow;
use crate::accounts::identities::{IdentityRow, UserIdentityRow};
use crate::accounts::in_person::DoubtsRow;
use crate::accounts::issuers::IssuedRow;
use crate::accounts::issuers::imported::{ImportedAddressRow, ImportedRow};
use crate::accounts::issuers::logout::LoginSessionRow;
use crate::accounts::issuers::renewal::{RenewalDueRow, RenewalRow};
use crate::accounts::last_use::LastUsesRow;
use crate::accounts::mail::MailboxRow;
use crate::accounts::mail::addresses::MailAddressRow;
use crate::accounts::mail::outbox::{MailCountRow, MailEndRow, MailRow, MailTokenRow, UnsentMailRow};
use crate::accounts::mail::outcomes::{DeadAddressRow, MailOutcomeRow, RecentMailRow};
use crate::accounts::mail::pauses::MailPauseRow;
use crate::accounts::mail::server::{MailAccessRow, MailServerRow};
use crate::accounts::one_time::{SignInKey as SignInKeyRow, UsedExpiryRow, UsedRow};
use crate::accounts::password_reset::PasswordTokenRow;
use crate::accounts::retained::RetainedNameRow;
use crate::accounts::sessions::apps::{AppBlocksRow, AppSessionRow, AppSweepRow};
use crate::accounts::sessions::refresh::AccessTokenRow;
use crate::accounts::sessions::row::{SessionRow, UserSessionRow};
use crate::accounts::suspensions::{SuspensionEndRow, SuspensionRow};
use crate::accounts::user_data::{DataKeysRow, DataRow};
use crate::backups::BackupsRow;
use crate::bucket_files::{FileLocation as FileLocationRow, Object as ObjectRow, UnusedObject as UnusedObjectRow};
use crate::bus::consumers::{DeadRow, QueueRow, WindowRow};
use crate::bus::elections::{CandidateRow, ElectionRow, ElectionsRow};
use crate::bus::eviction::EvictionRow;
use crate::bus::holdings::HoldingRow;
use crate::bus::incoming::IncomingRow;
use crate::bus::locks::rows::{LockNameRow, LockRow, NodeWaiterRow, WaiterRow};
use crate::bus::locks::{SharerRow, SharerSinceRow};
use crate::bus::records::{RecordRow, RecordTimerRow};
use crate::bus::services::{InstanceRow, InstanceTimerRow, ServiceRow, ServicesRow};
use crate::chat::calls::CallRow;
use crate::chat::checks::CheckRow;
use crate::chat::contents::{ContentByRevisionRow, ContentRow, Digest};
use crate::chat::direct::DirectRow;
use crate::chat::files::deleted::DeletedFileRow;
use crate::chat::files::events::{EventFilesRow, EventReleaseRow, FileEventRow};
use crate::chat::files::{
    DroppedRoomRow, FileMessageRow, FileRoomRow, FileRow, ReleasedRow, RemovedFileRow, RoomFileRow, UnreferencedRow,
    UsageRow,
};
use crate::chat::hiding::HiddenRoomsRow;
use crate::chat::history::periods::PeriodsRow;
use crate::chat::history::times::BackdatedRow;
use crate::chat::invitations::{InvitationBoundRow, InvitationCountRow, InvitationRow, UserInvitationRow};
use crate::chat::invite_links::InviteLinkRow;
use crate::chat::invite_links::expiry::LinkTimerRow;
use crate::chat::mentions::edited::{EditMentionRow, EverMentionedRow};
use crate::chat::mentions::groups::UserGroupRow;
use crate::chat::mentions::{MentionRow, ReadMentionRow, ThreadMentionRow};
use crate::chat::messages::buttons::presses::PressRow;
use crate::chat::messages::forwards::ForwardRow;
use crate::chat::messages::forwards::ending::{ForwardOfRow, ForwardTaskRow, ForwardedRow};
use crate::chat::messages::scheduled::{ScheduledDueRow, ScheduledRow};
use crate::chat::pins::PinRow;
use crate::chat::posting::LastSentRow;
use crate::chat::previews::LinkPreviewRow;
use crate::chat::previews::switch::PreviewsOnRow;
use crate::chat::push::alerts::AlertsRow;
use crate::chat::push::apps::PushAppRow;
use crate::chat::push::levels::ListenerRow;
use crate::chat::push::preferences::{HasKeywordsRow, PreferencesRow};
use crate::chat::push::{
    AddressBackfillRow, AddressRow, DevicesRow, ImportedReplyRow, NotifierRow, NotifyAllRow, OutboxRow, OutboxSizeRow,
    PushKeyRow, PushSettingsRow,
};
use crate::chat::reactions::{ReactionsRow, UserReactionsRow};
use crate::chat::rooms::authors::RoomAuthorsRow;
use crate::chat::rooms::closing::{ClosedToLoginsRow, RemovedRow};
use crate::chat::rooms::issued::IssuedRoomRow;
use crate::chat::rooms::retention::RetentionIndexRow;
use crate::chat::streaming::StreamingRow;
use crate::chat::team::TeamRow;
use crate::chat::team::emoji::{EmojiCountRow, EmojiRow, MadeEmojiRow, UserEmojiRow};
use crate::chat::threads::{FollowRow, FollowerRow, LastReplyRow, ReplyRow, ThreadReadRow, ThreadRow};
use crate::chat::uncounted::UncountedRow;
use crate::deletion::erasure::requests::ErasureRequestRow;
use crate::deletion::erasure::{ErasureScanRow, PendingErasureRow};
use crate::deletion::steps::CleanupRow;
use crate::disk_erasure::DiskErasure as DiskErasureRow;
use crate::enforcement::EnforcementRow;
use crate::engine::apply::dedup::hashed::{KeyHash, KeyedNoOpsRow, KeyedRefusalRow, KeyedResultRow};
use crate::engine::codec::Kind;
use crate::engine::file_id::FileId;
use crate::engine::member_names::RenamesRow;
use crate::engine::owner_index::{Block, OwnedRow, Owner};
use crate::engine::private_events::PrivateEventRow;
use crate::engine::rejection::Fatal;
use crate::engine::rows::*;
use crate::engine::skipped::SkippedRow;
use crate::engine::tag::Tag;
use crate::engine::wall_clock::ConfirmedTimeRow;
use crate::feeds::audit::{AuditRow, AuditorsRow};
use crate::feeds::changes::NamedRow;
use crate::feeds::changes::index::{KindBlockRow, KindIndexStartRow};
use crate::feeds::changes::room_index::{IndexedRoomRow, RoomEntryRow};
use crate::ids::{FencingToken, LockId, Revision, RoomId, Seq, SpaceId, TokenHash, UserId};
use crate::matrix::FormerStateRow;
use crate::matrix::app_services::bridges::BridgeRow;
use crate::matrix::app_services::sessions::{EndedServiceRow, ServiceSessionRow};
use crate::matrix::app_services::{AppServicesRow, ServiceProgress as ServiceProgressRow};
use crate::matrix::calls::levels::CallLevelsRow;
use crate::matrix::calls::members::{CallLeavesRow, CallMembersRow, UserCallsRow};
use crate::matrix::create::copying::UpgradeTaskRow;
use crate::matrix::devices::cross_signing::{SigningKeys as SigningKeysRow, UserSignatureRow};
use crate::matrix::devices::inbox::{InboxEntryRow, InboxSizeRow, ToDeviceRow};
use crate::matrix::devices::key_backup::{BackupKeyRow, KeyBackupsRow};
use crate::matrix::devices::key_changes::{KeyChangeRow, LastKeyChangeRow};
use crate::matrix::devices::keys::{KeyCountsRow, OneTimeKeyRow, UploadedKeysRow};
use crate::matrix::devices::oauth::user_codes::{EnteredCodesRow, UserCodeRow};
use crate::matrix::devices::oauth::{AppCodesRow, OwnSignInRow};
use crate::matrix::devices::{DeviceRow, DeviceTokenRow};
use crate::matrix::earlier_stays::StaysBackfillRow;
use crate::matrix::expired::EndedStateRow;
use crate::matrix::mirror::spreading::SpreadingRow;
use crate::matrix::mirror::topics::TopicBackfillRow;
use crate::matrix::pushers::{PusherUsersRow, PushersRow};
use crate::matrix::rows::*;
use crate::matrix::send::delayed::{DelayedDueRow, DelayedRow};
use crate::matrix::uploads::UserMediaRow;
use crate::matrix::uploads::reservations::ReservationRow;
use crate::matrix::users::profile_fields::ProfileFieldsRow;
use crate::moderation::bulk_redactions::{PendingPurgeRow, PurgeRow};
use crate::moderation::reports::subjects::OwnReportsRow;
use crate::moderation::reports::{ReportRow, ReportedRow, RoomReportRow};
use crate::moderation::retention::HourRow;
use crate::policy::Policy as PolicyRow;
use crate::policy::advice::DismissedAdviceRow;
use crate::policy::invites::{InvitePolicyRow, NewcomerRow};
use crate::policy::look_alikes::{LookAlikeBackfillRow, LookAlikeRow};
use crate::policy::quota::QuotaRow;
use crate::settings::SettingsRow;
use crate::undo::members::{RoomTaskRow, UserTaskRow};
use crate::undo::renaming::RenamingRow;
use crate::undo::{DeletionRow, UndoRow};

/// A row key, with the type of the row that is stored under it.
pub(crate) trait RowKey<'a>: Copy + Debug {
    type Row: Row;
    const TAG: Tag;

    fn encode(&self, space: SpaceId) -> Vec<u8>;

    /// Decodes a key of this type.
    fn decode(bytes: &'a [u8]) -> Result<Self, Fatal>;

    /// Returns the users who made the row, or whom it names.
    fn owners(&self, _row: &Self::Row) -> Vec<Owner> {
        Vec::new()
    }
}

/// The event that deletes a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum DeletedWith {
    /// The row is not deleted automatically. The module that writes it must delete it.
    Nothing,
    /// Deleting the user deletes the row. The key begins with the user.
    User,
    /// Deleting the room deletes the row. The key begins with the room.
    Room,
    /// Redacting the message or deleting the room deletes the row. The key begins with the room and the seq.
    Message,
}

/// Lets all rules read a row, unless it is marked as `content`.
macro_rules! plain_row {
    ($row:ident) => {
        impl PlainRow for $row {}
    };
    ($row:ident content) => {};
}

macro_rules! is_in_matrix {
    () => {
        false
    };
    (Matrix) => {
        true
    };
}

macro_rules! optional {
    () => {
        None
    };
    ($value:literal) => {
        Some($value)
    };
}

/// Returns the kind of a row: the one that its line names, or else a wide kind with the row's number.
macro_rules! kind {
    ($row:ident, $number:literal) => {
        Kind::wide($number, stringify!($row))
    };
    ($row:ident, $number:literal, $kind:literal) => {
        Kind::new($kind, stringify!($row))
    };
}

macro_rules! keys {
    ($(
        $(#[$doc:meta])*
        $key:ident $(<$key_lifetime:lifetime>)? { $($field:ident: $part:ty),* $(,)? } = $tag:literal, $row:ident $(= $kind:literal)?, $deleted_with:ident $(, $content:ident)?
            $(=> $owners:ident / $block_bytes:literal)? $(in $api:ident)? $(if $cfg:meta)?;
    )*) => {
        /// One struct for each type of key.
        pub mod at {
            use super::*;

            $(
                $(#[$doc])*
                $(#[cfg($cfg)])?
                #[derive(Debug, Clone, Copy, PartialEq, Eq)]
                pub struct $key $(<$key_lifetime>)? {
                    $(pub $field: $part,)*
                }
            )*
        }

        /// A key of any type, for code that scans the whole state.
        #[derive(Clone, Copy, PartialEq, Eq)]
        pub enum Key<'a> {
            $($(#[$doc])* $(#[cfg($cfg)])? $key(at::$key $(<$key_lifetime>)?),)*
        }

        impl Debug for Key<'_> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match self {
                    $($(#[cfg($cfg)])? Key::$key(key) => key.fmt(f),)*
                }
            }
        }

        impl<'a> Key<'a> {
            /// Decodes a key and its space. Returns `None` if the bytes are not a valid key.
            pub fn decode(bytes: &'a [u8]) -> Option<(SpaceId, Key<'a>)> {
                let (space, tag, fields) = split(bytes)?;
                let mut reader = Reader(fields);
                let key = match tag.0 {
                    $($(#[cfg($cfg)])? $tag => Key::$key(at::$key { $($field: KeyField::read(&mut reader)?,)* }),)*
                    _ => return None,
                };
                reader.0.is_empty().then_some((space, key))
            }

            /// The names of all kinds of rows.
            #[doc(hidden)]
            pub const KINDS: &'static [&'static str] = &[$($(#[cfg($cfg)])? stringify!($key)),*];

            #[doc(hidden)]
            pub fn kind(&self) -> &'static str {
                match self {
                    $($(#[cfg($cfg)])? Key::$key(_) => stringify!($key),)*
                }
            }

            /// Returns whether the row may be written only after the Matrix API has been enabled.
            #[doc(hidden)]
            pub fn needs_matrix(&self) -> bool {
                match self {
                    $($(#[cfg($cfg)])? Key::$key(_) => is_in_matrix!($($api)?),)*
                }
            }
        }

        $(
            $(#[cfg($cfg)])?
            impl Row for $row {
                const KIND: Kind = kind!($row, $tag $(, $kind)?);
            }

            $(#[cfg($cfg)])?
            plain_row!($row $($content)?);

            $(#[cfg($cfg)])?
            impl<'a> RowKey<'a> for at::$key $(<$key_lifetime>)? {
                type Row = $row;
                const TAG: Tag = Tag($tag);

                fn encode(&self, space: SpaceId) -> Vec<u8> {
                    #[allow(unused_mut)]
                    let mut writer = Writer::new(space, Tag($tag));
                    $(self.$field.write(&mut writer);)*
                    writer.0
                }

                fn decode(bytes: &'a [u8]) -> Result<Self, Fatal> {
                    match Key::decode(bytes) {
                        Some((_, Key::$key(key))) => Ok(key),
                        _ => Err(Fatal::Corrupt(format!("malformed key of {}: {bytes:02x?}", stringify!($key)))),
                    }
                }

                $(fn owners(&self, row: &Self::Row) -> Vec<Owner> {
                    owners::$owners(self, row)
                })?
            }

        )*

        /// Makes a number that stands twice a compile error, which names both rows.
        #[expect(dead_code)]
        #[repr(u16)]
        enum UniqueNumbers {
            $($key = $tag,)*
        }

        #[cfg(test)]
        fn encode(key: &Key<'_>, space: SpaceId) -> Vec<u8> {
            match key {
                $(Key::$key(key) => RowKey::encode(key, space),)*
            }
        }

        const DELETED_WITH: &[(Tag, DeletedWith)] = &[$($(#[cfg($cfg)])? (Tag($tag), DeletedWith::$deleted_with)),*];

        /// Returns the length of a block's prefix, if the rows with this tag have owners.
        pub(crate) fn block_bytes(tag: Tag) -> Option<usize> {
            match tag.0 {
                $($(#[cfg($cfg)])? $tag => optional!($($block_bytes)?),)*
                _ => None,
            }
        }

        /// Like [`RowKey::owners`], for a row of any type.
        pub(crate) fn owners_of(key: Key<'_>, value: &[u8]) -> Result<Vec<Owner>, Fatal> {
            match key {
                $($(#[cfg($cfg)])? Key::$key(_key) => {
                    $(return Ok(owners::$owners(&_key, &decode_unrestricted(value)?));)?
                })*
            }
            Ok(Vec::new())
        }
    };
}

// The table of all keys. A number is never reused, and a key's layout never changes.
//
// A new row has one number, the next free one from 256 on. It is both the tag of the key and the kind of the row. Rows
// from before cluster version 7 have a tag and a kind of one byte each, and many of them share the kind 15.
//
// Only `access/content.rs` reads a row that is marked `content`. A row with `=> FUNCTION / N` has owners, which that
// function in `owners.rs` returns. The index of owners lists it under the first N bytes of its fields. A row that is
// marked `in Matrix` is written only after the command `EnableMatrix`.
keys! {
    /// The store's counters and its replicated clock: one row, written with every change.
    System {} = 0x01, SystemRow = 16, Nothing;
    /// The cluster version. The row is absent at version 1.
    Version {} = 0x02, VersionRow = 29, Nothing;
    /// The time at which the next item in the expiry queue may be due, and related counters.
    Timers {} = 0x03, TimersRow = 30, Nothing;
    /// The revision after which the journal of changes is complete.
    JournalStart {} = 0x04, JournalStartRow = 40, Nothing;
    /// The nodes that write an audit log, each with the position that it has reached.
    Auditors {} = 0x05, AuditorsRow = 135, Nothing;
    /// The revision after which the index of the journal by kind of change is complete.
    KindIndexStart {} = 0x06, KindIndexStartRow = 205, Nothing;
    /// The policy. The row is absent until an admin chooses one.
    Policy {} = 0x07, PolicyRow = 215, Nothing;
    /// The last wall-clock time that the leader has confirmed.
    #[doc(hidden)]
    ConfirmedTime {} = 259, ConfirmedTimeRow, Nothing;
    /// The latest request to erase deleted data from the disks.
    DiskErasure {} = 0x08, DiskErasureRow = 240, Nothing;
    /// Where the contents of files are kept. The row is absent until root chooses a place.
    FileLocation {} = 0x0a, FileLocationRow = 242, Nothing;
    /// The latest commands that the cluster has skipped.
    #[doc(hidden)]
    Skipped {} = 0x0f, SkippedRow = 238, Nothing;

    /// A user.
    User { user: UserId } = 0x10, UserRow = 17, Nothing => avatar / 8;
    /// Maps a name to the user who currently has it.
    UserName<'a> { name: &'a str } = 0x11, UserNameRow = 18, Nothing;
    /// A session, by its token's hash.
    Session { token: TokenHash } = 0x12, SessionRow = 33, Nothing;
    /// A session of the user, keyed by the revision that created the session.
    UserSession { user: UserId, began: Revision } = 0x13, UserSessionRow = 34, Nothing;

    /// Marks a user as an admin. Used to check whether another admin exists.
    Admin { user: UserId } = 0x16, AdminRow = 47, User;
    /// A former name of the user. It resolves to the user until the user is deleted.
    FormerName<'a> { user: UserId, name: &'a str } = 0x17, FormerNameRow = 48, User;
    /// The token with which the user may set a new password.
    PasswordToken { user: UserId } = 0x18, PasswordTokenRow = 49, User;
    /// An invite link, keyed by the revision that created it.
    #[doc(hidden)]
    InviteLink { maker: UserId, link: Revision } = 0x66, InviteLinkRow = 15, User;
    /// The time at which the next invite link may expire.
    #[doc(hidden)]
    LinkTimer {} = 277, LinkTimerRow, Nothing;
    /// When the user's password, identities, invite links and incoming hooks were last used.
    #[doc(hidden)]
    LastUses { user: UserId } = 278, LastUsesRow, User;
    /// Who may invite, and the default rooms.
    #[doc(hidden)]
    InvitePolicy {} = 0x67, InvitePolicyRow = 15, Nothing;
    /// Marks a user who has yet to join the default rooms.
    #[doc(hidden)]
    Newcomer { user: UserId } = 0x68, NewcomerRow = 15, User;
    /// The number of invitations of a user who has many.
    #[doc(hidden)]
    InvitationCount { user: UserId } = 0x45, InvitationCountRow = 15, User;
    /// A private event of the user, by revision. See [`crate::engine::private_events`].
    Own { user: UserId, rev: Revision, index: u32 } = 0x19, PrivateEventRow = 50, User => private_event / 8;
    /// A room that the user is invited to.
    UserInvitation { user: UserId, room: RoomId } = 0x1a, UserInvitationRow = 57, User;
    /// Marks that `user` has blocked `other`.
    Blocked { user: UserId, other: UserId } = 0x1b, BlockedRow = 58, User;
    /// The rooms to which users whom `user` ignores have added them.
    #[doc(hidden)]
    HiddenRooms { user: UserId } = 385, HiddenRoomsRow, User;
    /// Marks a user who has ever been blocked.
    Shunned { user: UserId } = 0x1c, EverBlockedRow = 59, User;
    /// The direct room of two people. `one` has the lower id.
    Direct { one: UserId, two: UserId } = 0x1d, DirectRow = 60, User;
    /// Maps an external identity to its user.
    Identity<'a> { name: &'a str } = 0x1e, IdentityRow = 133, Nothing;
    /// An external identity of the user.
    UserIdentity<'a> { user: UserId, name: &'a str } = 0x1f, UserIdentityRow = 134, User;
    /// The list of keys in the user's private data.
    DataKeys { user: UserId } = 0x14, DataKeysRow = 45, User;
    /// One value in the user's private data.
    Data<'a> { user: UserId, key: &'a str } = 0x15, DataRow = 46, User;
    /// A message that the user wants to be sent later.
    #[doc(hidden)]
    Scheduled<'a> { user: UserId, name: &'a str } = 0xac, ScheduledRow = 15, User;
    /// The queue of scheduled messages, by the wall clock.
    #[doc(hidden)]
    ScheduledDue { at_ms: u64, rev: Revision, user: UserId } = 0xad, ScheduledDueRow = 15, Nothing;

    /// A session that an admin opened for another user, keyed by the revision that created the session.
    GrantedSession { admin: UserId, began: Revision } = 0xb0, GrantedSessionRow = 208, Nothing;
    /// The unfinished work for a user who is being deleted or is no longer an admin.
    Cleanup { user: UserId } = 0xb1, CleanupRow = 209, Nothing;
    /// Marks a user who has ever been banned from a room.
    EverBanned { user: UserId } = 0xb2, EverBannedRow = 210, User;
    /// The key of the hashes in `FormerAccounts` and `ErasedName`.
    FormerAccountKey {} = 0xb3, FormerAccountKeyRow = 211, Nothing;
    /// The banned or blocked accounts that had a name or an identity, keyed by its hash.
    FormerAccounts { hash: TokenHash } = 0xb4, FormerAccountsRow = 212, Nothing;
    /// The erased user who had a name, keyed by its hash.
    #[doc(hidden)]
    ErasedName { hash: TokenHash } = 0x65, ErasedNameRow = 15, Nothing;
    /// The earlier accounts whose bans and blocks apply to the user.
    Predecessors { user: UserId } = 0xb5, PredecessorsRow = 213, User;
    /// The latest account that has this user as a predecessor.
    Successor { user: UserId } = 0xb6, SuccessorRow = 214, Nothing;
    /// What the user has used of the limits of the policy.
    Quota { user: UserId } = 0xb7, QuotaRow = 216, User;
    /// A user's suspension. It outlives the account.
    Suspension { user: UserId } = 0xb8, SuspensionRow = 217, Nothing;
    /// The queue of suspensions that end by themselves.
    SuspensionEnd { at_ms: u64, user: UserId } = 0xb9, SuspensionEndRow = 218, Nothing;
    /// The unfinished search for the locks and candidacies of a user.
    Eviction { user: UserId } = 0xba, EvictionRow = 219, Nothing;
    /// A running or finished erasure of a user.
    Erasure { user: UserId } = 0xbb, ErasureRow = 220, Nothing;
    /// An erasure that waits for the next scan.
    PendingErasure { user: UserId } = 0xbc, PendingErasureRow = 221, Nothing;
    /// The running scan for the rows of erased users.
    ErasureScan {} = 0xbd, ErasureScanRow = 222, Nothing;
    /// A current or former name of a user, keyed by the hash of how it looks.
    LookAlike { skeleton: TokenHash, user: UserId } = 0xbe, LookAlikeRow = 223, Nothing;
    /// The first name from before cluster version 5 that has no `LookAlike` row yet.
    LookAlikeBackfill {} = 0xbf, LookAlikeBackfillRow = 224, Nothing;
    /// A check of new messages.
    Check<'a> { name: &'a str } = 0xc0, CheckRow = 225, Nothing;
    /// A report that the room's moderators have not dismissed.
    RoomReport { room: RoomId, rev: Revision } = 0xc1, RoomReportRow = 226, Room;
    /// When a user last sent to a room in slow mode.
    LastSent { room: RoomId, user: UserId } = 0xc2, LastSentRow = 227, Room;
    /// A deleted file that messages still describe.
    RemovedFile { file: FileId } = 0xc3, RemovedFileRow = 228, Nothing;
    /// The user's second factors.
    Factors { user: UserId } = 0xc4, FactorsRow = 245, User;
    /// What the user's issuer last said about the user.
    Issued { user: UserId } = 0xc5, IssuedRow = 246, User;
    /// A user's ways to sign in, and their role, as far as an unconfirmed caller has set them.
    #[doc(hidden)]
    Doubts { user: UserId } = 266, DoubtsRow, User;
    /// A user's request to be erased. A waiting one outlives the account, until an admin answers it.
    #[doc(hidden)]
    ErasureRequest { user: UserId } = 269, ErasureRequestRow, Nothing;
    /// The mark of an account that an import has made.
    #[doc(hidden)]
    Imported { user: UserId } = 0x6a, ImportedRow = 15, User;
    /// The marked accounts, by the hash of their address.
    #[doc(hidden)]
    ImportedAddress { hash: TokenHash, user: UserId } = 0x6b, ImportedAddressRow = 15, Nothing;
    /// A room that an issuer has given to a user.
    #[doc(hidden)]
    IssuedRoom<'a> { user: UserId, room: RoomId, issuer: &'a str } = 0x6c, IssuedRoomRow = 15, User;
    /// The sessions that end with a login at an issuer.
    #[doc(hidden)]
    LoginSession { login: TokenHash, began: Revision } = 0x6d, LoginSessionRow = 15, Nothing;
    /// An access token of a session that is refreshed.
    #[doc(hidden)]
    AccessToken { token: TokenHash } = 0x7d, AccessTokenRow = 15, Nothing;
    /// The OAuth codes that the user has given to apps.
    #[doc(hidden)]
    AppCodes { user: UserId } = 0x9f, AppCodesRow = 15, User;
    /// The code of a device, once a user has entered it.
    #[doc(hidden)]
    UserCode { hash: TokenHash } = 365, UserCodeRow, Nothing in Matrix;
    /// The codes of devices that the user has entered lately.
    #[doc(hidden)]
    EnteredCodes { user: UserId } = 366, EnteredCodesRow, User in Matrix;
    /// A session that did not come from the user's issuer.
    #[doc(hidden)]
    OwnSignIn { user: UserId, began: Revision } = 0xaa, OwnSignInRow = 15, User;
    /// The refresh token of a sign-in at an issuer. `number` is that of its first session.
    #[doc(hidden)]
    Renewal { user: UserId, number: Revision } = 355, RenewalRow, Nothing;
    /// The queue of renewals, by the time of their next attempt.
    #[doc(hidden)]
    RenewalDue { at_ms: u64, user: UserId, number: Revision } = 356, RenewalDueRow, Nothing;
    /// An index of the sessions of apps.
    #[doc(hidden)]
    AppSession { began: Revision } = 272, AppSessionRow, Nothing;
    /// The apps that admins have blocked.
    #[doc(hidden)]
    AppBlocks {} = 273, AppBlocksRow, Nothing;
    /// The sessions of blocked apps have yet to be ended.
    #[doc(hidden)]
    AppSweep {} = 274, AppSweepRow, Nothing;
    /// The key that encrypts the challenges and tickets of sign-ins.
    SignInKey {} = 0xc6, SignInKeyRow = 247, Nothing;
    /// A challenge or a ticket that has been used.
    Used { hash: TokenHash } = 0xc7, UsedRow = 248, Nothing;
    /// The expiry queue of `Used` rows.
    UsedExpiry { at_ms: u64, hash: TokenHash } = 0xc8, UsedExpiryRow = 249, Nothing;

    /// The position up to which a node has taken responsibility for sending push notifications.
    Notifier {} = 0x80, NotifierRow = 160, Nothing;
    /// The key that signs web push requests.
    PushKey {} = 0x81, PushKeyRow = 161, Nothing;
    /// The user's devices for push notifications.
    Devices { user: UserId } = 0x82, DevicesRow = 162, Nothing;
    /// The user's push settings.
    Wishes { user: UserId } = 0x83, PushSettingsRow = 163, User;
    /// The user's pause, keywords and language, and whether their mails quote messages.
    #[doc(hidden)]
    Preferences { user: UserId } = 280, PreferencesRow, User;
    /// A user who has keywords.
    #[doc(hidden)]
    HasKeywords { user: UserId } = 281, HasKeywordsRow, User;
    /// The latest invitations and failed scheduled messages that may notify the user.
    #[doc(hidden)]
    Alerts { user: UserId } = 282, AlertsRow, User;
    /// A user who is notified of all messages.
    Eager { user: UserId } = 0x84, NotifyAllRow = 164, Nothing;
    /// Marks an imported thread reply, which triggers no notifications.
    ImportedAnswer { room: RoomId, seq: Seq } = 0x85, ImportedReplyRow = 165, Message;
    /// The user who has an exclusive device with an address, keyed by the hash of the URL.
    Address { hash: TokenHash } = 0x86, AddressRow = 166, Nothing;
    /// The first user whose devices from before cluster version 5 have no `Address` rows yet.
    AddressBackfill {} = 0x87, AddressBackfillRow = 167, Nothing;
    /// A claimed notification that a device wants at least once, until its delivery has ended.
    Outbox<'a> { user: UserId, rev: Revision, seq: Seq, device: &'a str } = 0x88, OutboxRow = 168, Nothing;
    /// The number of the user's `Outbox` rows.
    OutboxSize { user: UserId } = 0x89, OutboxSizeRow = 169, Nothing;

    /// The password, role and identities that admins have set for the user.
    #[doc(hidden)]
    Grants { user: UserId } = 0x8a, GrantsRow = 15, User;
    /// The progress of removing what dismissed admins have set.
    #[doc(hidden)]
    GrantSweep {} = 0x8b, GrantSweepRow = 15, Nothing;
    /// The keys of the user whose hooks and links have ended with them. It outlives the user, because an admin's key
    /// also makes things for others.
    #[doc(hidden)]
    EndedKeys { user: UserId } = 270, EndedKeysRow, Nothing;
    /// The queue of users by the time of their last sign-in through an issuer, on the replicated clock.
    #[doc(hidden)]
    Vouched { at_ms: u64, user: UserId } = 271, VouchedRow, Nothing;
    /// The kind of cleanup that comes next, while several take turns.
    #[doc(hidden)]
    CleanupTurn {} = 0xf2, CleanupTurnRow = 15, Nothing;
    /// The users whose memberships are moving to a new name.
    #[doc(hidden)]
    Renames {} = 0x8f, RenamesRow = 15, Nothing;
    /// A change of a profile or of keys that has yet to reach some of the user's rooms.
    #[doc(hidden)]
    Spreading { rev: Revision, user: UserId, subject: u32 } = 0x9e, SpreadingRow = 15, Nothing;
    /// A session that the application service with this token has opened.
    #[doc(hidden)]
    ServiceSession { service: TokenHash, began: Revision } = 0x8c, ServiceSessionRow = 15, Nothing in Matrix;
    /// The former token of a service, while it may still have sessions.
    #[doc(hidden)]
    EndedService { service: TokenHash } = 0x8d, EndedServiceRow = 15, Nothing in Matrix;
    /// An app for phones, with its credentials.
    #[doc(hidden)]
    PushApp<'a> { name: &'a str } = 0x8e, PushAppRow = 15, Nothing;

    /// The fields of a room that rarely change: name, kind, title, attributes.
    Room { room: RoomId } = 0x20, RoomRow = 19, Nothing => room / 8;
    /// Maps a name to the room that currently has it.
    RoomName<'a> { name: &'a str } = 0x21, RoomNameRow = 20, Nothing;
    /// The fields of a room that change with every message, such as its last seq.
    RoomTail { room: RoomId } = 0x22, RoomTailRow = 21, Nothing;
    /// A member, keyed by name so that the list is ordered. The row holds the user's id, so that a later user with the
    /// same name is not a member.
    Member<'a> { room: RoomId, user: &'a str } = 0x23, MemberRow = 22, Room;
    /// A room that the user is a member of, keyed by the room's name so that the list is ordered. The row holds the
    /// room's id.
    UserRoom<'a> { user: UserId, room: &'a str } = 0x24, UserRoomRow = 23, Nothing;

    /// A user who is banned from the room.
    Ban { room: RoomId, user: UserId } = 0x26, BanRow = 61, Room => ban / 8;
    /// A former member whom somebody else has removed.
    #[doc(hidden)]
    Removed { room: RoomId, user: UserId } = 275, RemovedRow, Nothing;
    /// Marks a room that no login gives.
    #[doc(hidden)]
    ClosedToLogins { room: RoomId } = 276, ClosedToLoginsRow, Nothing;
    /// A user who is invited to the room.
    Invitation { room: RoomId, user: UserId } = 0x27, InvitationRow = 62, Room => invitation / 8;
    /// An upper bound on the invitations of a room that has had many.
    #[doc(hidden)]
    InvitationBound { room: RoomId } = 0x46, InvitationBoundRow = 15, Room;

    /// The parts of the room's history that the user may read. The row outlives the membership.
    #[doc(hidden)]
    Stays { room: RoomId, user: UserId } = 0x2b, StaysRow = 9, Room;
    /// The periods of a Matrix room's history visibility that have ended.
    #[doc(hidden)]
    Periods { room: RoomId } = 0x69, PeriodsRow = 15, Room in Matrix;
    /// A message whose time is before that of an earlier message.
    #[doc(hidden)]
    Backdated { room: RoomId, at_ms: u64, seq: Seq } = 0x6e, BackdatedRow = 15, Room;
    /// A Matrix event that refers to `target`, and is neither `Related` nor an `Answer`.
    #[doc(hidden)]
    Referrer { room: RoomId, list: u32, target: Point, point: Point } = 0x6f, ReferrerRow = 15, Room in Matrix;
    /// The unfinished search for the stays that ended before cluster version 6.
    #[doc(hidden)]
    StaysBackfill {} = 0x2c, StaysBackfillRow = 10, Nothing;
    /// Exists while rooms from before cluster version 7 may have another topic in Matrix.
    #[doc(hidden)]
    TopicBackfill {} = 325, TopicBackfillRow, Nothing in Matrix;

    /// A block of rows with one tag, among which the owner has had a row.
    #[doc(hidden)]
    Owned { owner: u64, tag: u32, block: Block } = 0x0b, OwnedRow = 15, Nothing;
    /// The unfinished pass over the rows from before cluster version 6.
    #[doc(hidden)]
    Migration {} = 0x0c, MigrationRow = 15, Nothing;
    /// The users who wrote the room's title and attributes.
    #[doc(hidden)]
    RoomAuthors { room: RoomId } = 0x2e, RoomAuthorsRow = 15, Room => room_authors / 8;

    /// Marks a room that has a retention limit.
    Forgetful { room: RoomId } = 0x28, RetentionIndexRow = 128, Room;
    /// The progress of a bulk redaction of one sender's messages, keyed by the revision that started the redaction.
    Purge { room: RoomId, began: Revision } = 0x29, PurgeRow = 129, Room => bulk_redaction / 8;
    /// Marks an unfinished `Purge`.
    Purging { room: RoomId, began: Revision } = 0x2a, PendingPurgeRow = 130, Room;

    /// A deleted room that had too many members to notify each of them.
    GoneRoom { room: RoomId } = 0x25, DeletedRoomRow = 51, Nothing;

    /// A message.
    Message { room: RoomId, seq: Seq } = 0x30, MessageRow = 24, Room, content => message / 15;
    /// The message that a sender first sent under a `client_id`. Only `client_ids::find` reads it, because the id may
    /// have been replaced with its hash.
    ClientId<'a> { room: RoomId, sender: UserId, client_id: &'a str } = 0x31, ClientIdRow = 25, Room, content;
    /// A room event other than a send. `index` numbers the events of a revision, from 0.
    Feed { room: RoomId, rev: Revision, index: u32 } = 0x32, FeedRow = 26, Room, content => room_event / 15;
    /// An earlier text of a message, keyed by the revision that set the text.
    MessageRevision { room: RoomId, seq: Seq, rev: Revision } = 0x33, MessageRevisionRow = 32, Message, content;

    /// The timer and the stop request of a message that is streaming.
    Streaming { room: RoomId, seq: Seq } = 0xc9, StreamingRow = 250, Message;
    /// The room's latest call.
    Call { room: RoomId } = 0xca, CallRow = 251, Room;
    /// The preview of a message's link.
    #[doc(hidden)]
    LinkPreview { room: RoomId, seq: Seq } = 0xcb, LinkPreviewRow = 15, Message, content;
    /// The original that a forward shows.
    #[doc(hidden)]
    Forward { room: RoomId, seq: Seq } = 296, ForwardRow, Message, content;
    /// Exists while forwards may show the message.
    #[doc(hidden)]
    Forwarded { room: RoomId, seq: Seq } = 297, ForwardedRow, Message;
    /// A forward that shows the message. It outlives the message until clients are told, and is pruned after the forward.
    #[doc(hidden)]
    ForwardOf { room: RoomId, seq: Seq, to: RoomId, forward: Seq } = 298, ForwardOfRow, Nothing;
    /// Messages whose forwards have yet to be reported as edited.
    #[doc(hidden)]
    ForwardTask { rev: Revision, room: RoomId, seq: Seq } = 299, ForwardTaskRow, Nothing;
    /// A press of one of the message's buttons, by its revision.
    #[doc(hidden)]
    Press { room: RoomId, seq: Seq, rev: Revision } = 340, PressRow, Message, content => press / 16;
    /// Exists while links get previews.
    #[doc(hidden)]
    PreviewsOn {} = 0xcc, PreviewsOnRow = 15, Nothing;
    /// The id of a Matrix upload whose bytes have not arrived yet.
    #[doc(hidden)]
    Reservation { file: FileId } = 0xcd, ReservationRow = 15, Nothing in Matrix;
    /// A user's Matrix media that are no files here.
    #[doc(hidden)]
    UserMedia { user: UserId } = 0xce, UserMediaRow = 15, User in Matrix;
    /// The fields of a user's Matrix profile beside the name and the avatar.
    #[doc(hidden)]
    ProfileFields { user: UserId } = 361, ProfileFieldsRow, User in Matrix;
    /// The options and the directories of an application service.
    #[doc(hidden)]
    Bridge<'a> { id: &'a str } = 0xcf, BridgeRow = 15, Nothing in Matrix;

    /// The reactions to a message, each with its count.
    Reactions { room: RoomId, seq: Seq } = 0x34, ReactionsRow = 42, Message, content;
    /// One user's reactions to a message.
    Reacted { room: RoomId, seq: Seq, user: UserId } = 0x35, UserReactionsRow = 43, Message, content => reactions / 15;
    /// A pinned message.
    Pin { room: RoomId, seq: Seq } = 0x36, PinRow = 44, Message => pin / 8;
    /// A message that mentions the user. Root's id stands for a mention of the whole room.
    Mention { room: RoomId, user: UserId, seq: Seq } = 0x37, MentionRow = 52, Room;

    /// The thread under a message, with its number of replies.
    Thread { room: RoomId, seq: Seq } = 0x38, ThreadRow = 53, Room;
    /// A reply in a thread.
    Answer { room: RoomId, thread: Seq, seq: Seq } = 0x39, ReplyRow = 54, Room;
    /// A thread, keyed by its last reply so that the list is ordered.
    LastAnswer { room: RoomId, seq: Seq } = 0x3a, LastReplyRow = 55, Room;
    /// How far a member has read a thread.
    ThreadRead { room: RoomId, user: UserId, thread: Seq } = 0x3b, ThreadReadRow = 56, Room;
    /// A thread reply that mentions the member. It is kept until the member has read the thread that far.
    ThreadMention { room: RoomId, user: UserId, thread: Seq, seq: Seq } = 0x3d, ThreadMentionRow = 207, Room;
    /// A thread that the member follows.
    Follow { room: RoomId, user: UserId, thread: Seq } = 0x3e, FollowRow = 230, Room;
    /// The reverse index of `Follow`. It outlives the membership until the thread is removed.
    Follower { room: RoomId, thread: Seq, user: UserId } = 0x3f, FollowerRow = 231, Room;
    /// A reply that mentions the member, who has read it.
    #[doc(hidden)]
    ReadMention { room: RoomId, user: UserId, seq: Seq } = 0xa5, ReadMentionRow = 15, Room;
    /// A mention that an edit added to a message that the member had read. The next read receipt deletes it.
    #[doc(hidden)]
    EditMention { room: RoomId, user: UserId, seq: Seq } = 0xa6, EditMentionRow = 15, Room;
    /// All whom a message has mentioned, once an edit has changed its mentions.
    #[doc(hidden)]
    EverMentioned { room: RoomId, seq: Seq } = 0xa7, EverMentionedRow = 15, Message;
    /// A member who has chosen to be notified of all messages of the room.
    #[doc(hidden)]
    Listener { room: RoomId, user: UserId } = 0xa8, ListenerRow = 15, Room;
    /// A group of users.
    #[doc(hidden)]
    UserGroup<'a> { name: &'a str } = 0xa9, UserGroupRow = 15, Nothing;
    /// A block of messages of a thread that are not unread for anybody. Thread 0 stands for the room's conversation.
    Uncounted { room: RoomId, thread: Seq, block: u64 } = 0x2f, UncountedRow = 232, Room;

    /// A user who has reported the message.
    Reported { room: RoomId, seq: Seq, user: UserId } = 0x3c, ReportedRow = 131, Message;

    /// The retained users who had a name.
    #[doc(hidden)]
    RetainedName<'a> { name: &'a str } = 0x47, RetainedNameRow = 255, Nothing;
    /// How long deletions can be undone, and which of them are final.
    #[doc(hidden)]
    Undo {} = 0x48, UndoRow = 229, Nothing;
    /// The queue of the deletions whose rooms or users are retained.
    #[doc(hidden)]
    Deletion { rev: Revision } = 0x49, DeletionRow = 233, Nothing;
    /// A deleted room that can come back.
    #[doc(hidden)]
    RetainedRoom { room: RoomId } = 0x4a, RetainedRoomRow = 234, Room => retained_room / 8;
    /// A deleted user who can come back.
    #[doc(hidden)]
    RetainedUser { user: UserId } = 0x4b, RetainedUserRow = 235, Nothing;
    /// A membership whose room or user is retained.
    #[doc(hidden)]
    RetainedMember { room: RoomId, user: UserId } = 0x4c, RetainedMemberRow = 236, Room;
    /// A room that a retained user has left by being deleted.
    #[doc(hidden)]
    RetainedUserRoom { user: UserId, room: RoomId } = 0x4d, RetainedUserRoomRow = 237, Nothing;
    /// A room with memberships that have yet to be retained, or to come back.
    #[doc(hidden)]
    RoomTask { room: RoomId } = 0x4e, RoomTaskRow = 252, Room;
    /// A user with retained memberships that have yet to come back, or to be purged.
    #[doc(hidden)]
    UserTask { user: UserId } = 0x4f, UserTaskRow = 253, Nothing;
    /// A room whose name an erasure is replacing.
    #[doc(hidden)]
    Renaming { room: RoomId } = 0x5b, RenamingRow = 15, Room;
    /// The next of the earlier Matrix state events that an erasure in this revision has yet to read.
    #[doc(hidden)]
    FormerState { room: RoomId, rev: Revision, point: Point } = 0x5c, FormerStateRow = 15, Room in Matrix;
    /// A user who waits for an invitation to a Matrix room.
    #[doc(hidden)]
    Knock { room: RoomId, user: UserId } = 0x59, KnockRow = 15, Room in Matrix;
    /// The parts of a profile that a member has chosen for one Matrix room.
    #[doc(hidden)]
    Nickname { room: RoomId, user: UserId } = 0x5a, NicknameRow = 15, Room in Matrix;
    /// The Matrix room that this one has replaced.
    #[doc(hidden)]
    Predecessor { room: RoomId } = 0x5d, PredecessorRow = 15, Room => predecessor / 8 in Matrix;
    /// The events that a new Matrix room has yet to get from the one that it has replaced.
    #[doc(hidden)]
    UpgradeTask { room: RoomId } = 262, UpgradeTaskRow, Room in Matrix;
    /// The room that has replaced a deleted one.
    #[doc(hidden)]
    Replacement { room: RoomId } = 267, ReplacementRow, Nothing in Matrix;
    /// The deleted room with a `Replacement` that had a name, by the name's hash.
    #[doc(hidden)]
    ReplacedName { hash: TokenHash } = 268, ReplacedNameRow, Nothing in Matrix;

    /// The schedule of backups, and the node that works on it.
    #[doc(hidden)]
    Backups {} = 0x5f, BackupsRow = 254, Nothing;
    /// Whether all nodes must run with accounts on.
    #[doc(hidden)]
    Enforcement {} = 0x5e, EnforcementRow = 8, Nothing;
    /// The settings of the cluster.
    #[doc(hidden)]
    Settings {} = 265, SettingsRow, Nothing;
    /// The advice on the policy that admins have dismissed.
    #[doc(hidden)]
    DismissedAdvice {} = 279, DismissedAdviceRow, Nothing;
    /// The team's name and logo.
    #[doc(hidden)]
    Team {} = 320, TeamRow, Nothing;
    /// A custom emoji or an alias. It goes with its file, which is how an erasure finds it.
    #[doc(hidden)]
    Emoji<'a> { name: &'a str } = 321, EmojiRow, Nothing;
    /// The number of all custom emoji.
    #[doc(hidden)]
    EmojiCount {} = 322, EmojiCountRow, Nothing;
    /// The number of a user's custom emoji.
    #[doc(hidden)]
    UserEmoji { user: UserId } = 323, UserEmojiRow, Nothing;
    /// An index of `Emoji` by maker. It goes with the emoji.
    #[doc(hidden)]
    MadeEmoji<'a> { user: UserId, name: &'a str } = 324, MadeEmojiRow, Nothing;

    /// A file content, keyed by its digest.
    Content { digest: Digest } = 0x70, ContentRow = 140, Nothing;
    /// An index of file contents, keyed by the revision that added the content.
    Kept { since: Revision } = 0x71, ContentByRevisionRow = 141, Nothing;
    /// The copy of a content in a bucket.
    Object { digest: Digest } = 0x78, ObjectRow = 243, Nothing;
    /// An object in a bucket that is being uploaded, or waits to be deleted.
    UnusedObject { digest: Digest, id: u64 } = 0x79, UnusedObjectRow = 244, Nothing;
    /// An uploaded file.
    File { file: FileId } = 0x72, FileRow = 142, Nothing => file / 16;
    /// A room whose messages refer to the file.
    FileRoom { file: FileId, room: RoomId } = 0x73, FileRoomRow = 143, Nothing;
    /// The reverse index of `FileRoom`. It outlives the room until the sweep has released the file.
    RoomFile { room: RoomId, file: FileId } = 0x74, RoomFileRow = 144, Nothing;
    /// A message that has got the file since cluster version 6.
    #[doc(hidden)]
    FileMessage { room: RoomId, file: FileId, seq: Seq } = 0x2d, FileMessageRow = 11, Room;
    /// The files that a Matrix event names. `seq` is the message that the event belongs to, or 0.
    #[doc(hidden)]
    EventFiles { room: RoomId, seq: Seq, point: Point } = 0x7e, EventFilesRow = 15, Room in Matrix;
    /// Removed messages, from this one on, whose `EventFiles` have yet to be released.
    #[doc(hidden)]
    EventRelease { room: RoomId, seq: Seq } = 0x0d, EventReleaseRow = 15, Room in Matrix;
    /// The reverse index of `EventFiles`.
    #[doc(hidden)]
    FileEvent { room: RoomId, file: FileId, point: Point } = 0x7f, FileEventRow = 15, Room in Matrix;
    /// A deleted room that still has `RoomFile` rows.
    DroppedRoom { room: RoomId } = 0x75, DroppedRoomRow = 145, Nothing;
    /// The removal queue of files without references.
    Unnamed { goes_ms: u64, file: FileId } = 0x76, UnreferencedRow = 146, Nothing;
    /// Marks a file in the removal queue that has had a reference, unlike a new upload.
    Released { file: FileId } = 0x09, ReleasedRow = 241, Nothing;
    /// A deleted file that still counts against its sender's quota, by the revision of its deletion.
    #[doc(hidden)]
    DeletedFile { rev: Revision, file: FileId } = 0x7a, DeletedFileRow = 239, Nothing;
    /// The size and number of the user's files, for the quota.
    Usage { user: UserId } = 0x77, UsageRow = 147, User;

    /// The result stored under an idempotency key, by the period in which it was first used. The caller is a user or root.
    #[doc(hidden)]
    KeyedResult { period: u64, caller: UserId, hash: KeyHash } = 256, KeyedResultRow, Nothing;
    /// The reason why the request of a `KeyedResult` was refused.
    #[doc(hidden)]
    KeyedRefusal { period: u64, caller: UserId, hash: KeyHash } = 257, KeyedRefusalRow, Nothing;
    /// How much of their share of `KeyedResult` rows a user has used in a period.
    #[doc(hidden)]
    KeyedNoOps { period: u64, caller: UserId } = 258, KeyedNoOpsRow, Nothing;
    /// The result stored under an idempotency key below cluster version 7.
    Dedup<'a> { caller: UserId, key: &'a str } = 0x40, DedupRow = 27, Nothing => idempotency_record / 8;
    /// The expiry queue of `Dedup` records.
    DedupExpiry<'a> { expires_ms: u64, caller: UserId, key: &'a str } = 0x41, DedupExpiryRow = 28, Nothing;
    /// The expiry queue for everything in [`Expiring`].
    Expiry { at_ms: u64, what: Expiring } = 0x42, ExpiryRow = 31, Nothing;

    /// A report about a message, a room or a user, keyed by the revision that created the report.
    Report { rev: Revision } = 0x43, ReportRow = 132, Nothing, content => report / 7;
    /// The reports that a user has made about rooms and users.
    #[doc(hidden)]
    OwnReports { user: UserId } = 360, OwnReportsRow, User;

    /// A lock and its exclusive holder.
    Lock { lock: LockId } = 0x50, LockRow = 35, Nothing => lock / 8;
    /// Maps a name to its lock.
    LockName<'a> { name: &'a str } = 0x51, LockNameRow = 36, Nothing;
    /// A waiter for the lock, keyed by the revision at which it began to wait, so that waiters are served in order.
    Waiter { lock: LockId, since: Revision } = 0x52, WaiterRow = 37, Nothing;
    /// A lock waiter, indexed by the node on which it waits.
    HomeWaiter { node: u64, lock: LockId, since: Revision } = 0x53, NodeWaiterRow = 38, Nothing;
    /// A holder of a shared lock.
    Sharer { lock: LockId, token: FencingToken } = 0x54, SharerRow = 170, Nothing;
    /// A holder of a shared lock, indexed by the revision of its request.
    SharerSince { lock: LockId, since: Revision } = 0x55, SharerSinceRow = 171, Nothing;

    /// How many locks, waits or candidacies a user has. `total` is the tag of a `Total`.
    #[doc(hidden)]
    Holding { user: UserId, total: u32 } = 263, HoldingRow, Nothing;

    /// Counters over all elections.
    Elections {} = 0x56, ElectionsRow = 172, Nothing;
    /// An election and its leader.
    Election<'a> { name: &'a str } = 0x57, ElectionRow = 173, Nothing;
    /// A candidate in an election. The key holds the revision that created the election, and the revision in which the
    /// candidate registered.
    Candidate { election: Revision, since: Revision } = 0x58, CandidateRow = 174, Nothing;

    /// A record. `name` holds its collection and its key, combined by `joined`.
    Record<'a> { name: &'a str } = 0x90, RecordRow = 175, Nothing;
    /// The expiry timer of a record that has a ttl, keyed by the revision of the record's last change.
    RecordTimer { rev: Revision } = 0x91, RecordTimerRow = 176, Nothing;

    /// Counters over all services.
    Services {} = 0x92, ServicesRow = 177, Nothing;
    /// A service that has instances.
    Service<'a> { name: &'a str } = 0x93, ServiceRow = 178, Nothing;
    /// An instance of a service. `name` holds the service's name and the instance's name, combined by `joined`.
    Instance<'a> { name: &'a str } = 0x94, InstanceRow = 179, Nothing;
    /// The expiry timer of a service instance, keyed by the revision of the instance's last change.
    InstanceTimer { rev: Revision } = 0x95, InstanceTimerRow = 180, Nothing;

    /// The SMTP server. The row is absent while e-mail is off.
    #[doc(hidden)]
    MailServer {} = 0x96, MailServerRow = 15, Nothing;
    /// Whether the user's address is confirmed, and how far their digests reach.
    #[doc(hidden)]
    Mailbox { user: UserId } = 0x97, MailboxRow = 15, User;
    /// A user with this address. The key of the user who has confirmed it names root instead.
    #[doc(hidden)]
    MailAddress { hash: TokenHash, user: UserId } = 0x98, MailAddressRow = 15, Nothing;
    /// A mail that is unsent, or whose link still works.
    #[doc(hidden)]
    Mail { user: UserId, mail: u64 } = 0x99, MailRow = 15, User;
    /// The queue of mails to send.
    #[doc(hidden)]
    UnsentMail { mail: u64 } = 0x9a, UnsentMailRow = 15, Nothing;
    /// The queue by which mails are removed.
    #[doc(hidden)]
    MailEnd { at_ms: u64, mail: u64 } = 0x9b, MailEndRow = 15, Nothing;
    /// A mail, by the hash of its link's token.
    #[doc(hidden)]
    MailToken { token: TokenHash } = 0x9c, MailTokenRow = 15, Nothing;
    /// The mails of one day to an address, or from a user.
    #[doc(hidden)]
    MailCount { day: u64, hash: TokenHash } = 0x9d, MailCountRow = 15, Nothing;
    /// The SMTP server's OAuth and certificate.
    #[doc(hidden)]
    MailAccess {} = 283, MailAccessRow, Nothing;
    /// The pause of all mails.
    #[doc(hidden)]
    MailPause {} = 284, MailPauseRow, Nothing;
    /// What has become of a recent mail.
    #[doc(hidden)]
    MailOutcome { user: UserId, mail: u64 } = 285, MailOutcomeRow, User;
    /// The index by which outcomes are listed and removed.
    #[doc(hidden)]
    RecentMail { mail: u64 } = 286, RecentMailRow, Nothing;
    /// Marks that the SMTP server does not know the user's address.
    #[doc(hidden)]
    DeadAddress { user: UserId } = 287, DeadAddressRow, User;

    /// The name of an object that a revision changed. The journal of changes refers to this row for objects that have
    /// no numeric id, such as records.
    Named { rev: Revision, index: u32 } = 0xa0, NamedRow = 200, Nothing;
    /// The settings of a consumer group or a hook.
    Queue<'a> { kind: u32, name: &'a str } = 0xa1, QueueRow = 201, Nothing;
    /// A queue's cursor and pending changes, keyed by the revision that created the queue.
    Window { queue: Revision } = 0xa2, WindowRow = 202, Nothing;
    /// A dead letter of a queue.
    Dead { queue: Revision, rev: Revision, index: u32 } = 0xa3, DeadRow = 203, Nothing;
    /// An incoming hook, keyed by its room and the hash of its secret.
    Incoming { room: RoomId, token: TokenHash } = 0xa4, IncomingRow = 204, Room => incoming_hook / 8;

    /// The server name of the Matrix API. The row is absent until that API is enabled.
    Matrix {} = 0xd0, MatrixRow = 181, Nothing in Matrix;
    /// The unfinished pass over the users and rooms from before the Matrix API was enabled.
    MatrixBackfill {} = 0xd1, MatrixBackfillRow = 182, Nothing in Matrix;
    /// A user's Matrix id. It outlives the account, unless the user is erased.
    MatrixUser { user: UserId } = 0xd2, MatrixUserRow = 183, Nothing in Matrix;
    /// Maps the hash of a Matrix id's local part to its user.
    Localpart { hash: TokenHash } = 0xd3, LocalpartRow = 184, Nothing in Matrix;
    /// The counters of a room's timeline. The row outlives the room, and then marks it as deleted.
    MatrixRoom { room: RoomId } = 0xd4, MatrixRoomRow = 185, Nothing in Matrix;
    /// A Matrix event that is not a message.
    Timeline { room: RoomId, point: Point } = 0xd5, TimelineRow = 186, Room, content => matrix_event / 15 in Matrix;
    /// A room's current state event. `name` holds its type and its state key.
    RoomState<'a> { room: RoomId, name: &'a str } = 0xd6, RoomStateRow = 187, Room in Matrix;
    /// The most used parts of a room's large power levels.
    #[doc(hidden)]
    Levels { room: RoomId } = 260, LevelsRow, Room in Matrix;
    /// A block of the other entries of a room's large power levels.
    #[doc(hidden)]
    LevelBlock { room: RoomId, block: u32 } = 261, LevelBlockRow, Room in Matrix;
    /// An index of the state events in a timeline.
    StateLog { room: RoomId, point: Point } = 0xd7, StateLogRow = 188, Room in Matrix;
    /// The last event of a state that pruning has removed.
    #[doc(hidden)]
    EndedState { room: RoomId, point: Point } = 264, EndedStateRow, Room in Matrix;
    /// Exists while Matrix clients are in a call in the room.
    #[doc(hidden)]
    CallMembers { room: RoomId } = 375, CallMembersRow, Room in Matrix;
    /// The ended memberships of calls that are still in the room's state.
    #[doc(hidden)]
    CallLeaves { room: RoomId } = 376, CallLeavesRow, Room in Matrix;
    #[doc(hidden)]
    UserCalls { user: UserId } = 378, UserCallsRow, User in Matrix;
    /// Exists once rooms get a power level for calls.
    #[doc(hidden)]
    CallLevels {} = 377, CallLevelsRow, Nothing in Matrix;
    /// What a message's Matrix event shows, if the message's row does not.
    Original { room: RoomId, seq: Seq } = 0xd8, OriginalRow = 189, Message, content => original / 15 in Matrix;
    /// The content of an edit, a reaction or another event that refers to the message.
    Related { room: RoomId, seq: Seq, relation: u32, point: Point } = 0xd9, RelatedRow = 190, Message, content => related / 15 in Matrix;
    /// The events of one user's reactions to a message.
    Annotations { room: RoomId, seq: Seq, user: UserId } = 0xda, AnnotationsRow = 191, Message in Matrix;
    /// A user's Matrix membership. It outlives the native one, and the room.
    MatrixMember { user: UserId, room: RoomId } = 0xdb, MatrixMemberRow = 192, User in Matrix;
    /// A member's Matrix receipts.
    MatrixReceipts { room: RoomId, user: UserId } = 0xdc, MatrixReceiptsRow = 193, Room in Matrix;
    /// A member's private receipts in threads that newer receipts have replaced.
    #[doc(hidden)]
    ReplacedReceipts { room: RoomId, user: UserId } = 0x44, ReplacedReceiptsRow = 15, Room in Matrix;
    /// An item of a user's account data. Room 0 stands for the items that belong to no room.
    AccountData<'a> { user: UserId, room: RoomId, kind: &'a str } = 0xdd, AccountDataRow = 194, User => account_data / 16 in Matrix;
    /// The event that a device sent under a transaction id, keyed by the day on the replicated clock.
    SentTransaction { day: u64, hash: TokenHash } = 0xde, SentTransactionRow = 195, Nothing in Matrix;
    /// Maps a Matrix alias to its room.
    Alias<'a> { alias: &'a str } = 0xdf, AliasRow = 196, Nothing => alias / 1 in Matrix;
    /// The reverse index of `Alias`.
    RoomAlias<'a> { room: RoomId, alias: &'a str } = 0xe0, RoomAliasRow = 197, Room in Matrix;
    /// Marks a room that is in the Matrix directory.
    Published { room: RoomId } = 0xe1, PublishedRow = 198, Room in Matrix;
    /// A device of a Matrix client, by its id. The keys below name a device by the revision that created it.
    MatrixDevice<'a> { user: UserId, device: &'a str } = 0xe2, DeviceRow = 148, User in Matrix;
    /// Maps the hash of a token to its device. The row outlives an expired session.
    DeviceToken { token: TokenHash } = 0xe3, DeviceTokenRow = 149, Nothing in Matrix;
    /// A one-time key. `queue` is an index into the device's `KeyCounts`.
    OneTimeKey { user: UserId, device: Revision, queue: u32, number: u64 } = 0xe4, OneTimeKeyRow = 150, User in Matrix;
    /// The numbers of a device's one-time keys.
    KeyCounts { user: UserId, device: Revision } = 0xe5, KeyCountsRow = 151, User in Matrix;
    /// The one-time keys that a device has uploaded last.
    UploadedKeys { user: UserId, device: Revision } = 0xe6, UploadedKeysRow = 152, User in Matrix;
    /// A message that waits for a device.
    ToDevice { user: UserId, device: Revision, rev: Revision } = 0xe7, ToDeviceRow = 153, User => to_device / 8 in Matrix;
    /// The size of one sender's messages that wait for a device. Root stands for all senders.
    InboxSize { user: UserId, device: Revision, sender: UserId } = 0xe8, InboxSizeRow = 154, User in Matrix;
    /// An index of one sender's messages that wait for a device.
    #[doc(hidden)]
    InboxEntry { user: UserId, device: Revision, sender: UserId, rev: Revision } = 350, InboxEntryRow, User in Matrix;
    /// A user's cross-signing keys.
    SigningKeys { user: UserId } = 0xe9, SigningKeysRow = 155, User in Matrix;
    /// The user's signature of another user's master key.
    UserSignature { user: UserId, other: UserId } = 0xea, UserSignatureRow = 156, User => signature / 8 in Matrix;
    /// The last change of a member's devices or keys.
    KeyChange { room: RoomId, rev: Revision, user: UserId } = 0xeb, KeyChangeRow = 157, Room in Matrix;
    /// The revision of the member's `KeyChange` row.
    #[doc(hidden)]
    LastKeyChange { room: RoomId, user: UserId } = 0xf3, LastKeyChangeRow = 15, Room in Matrix;
    /// The versions of a user's key backup.
    KeyBackups { user: UserId } = 0xec, KeyBackupsRow = 158, User in Matrix;
    /// A key in a backup. `name` holds the ids of its room and its session.
    BackupKey<'a> { user: UserId, version: u64, name: &'a str } = 0xed, BackupKeyRow = 159, User in Matrix;
    /// A user's pushers.
    Pushers { user: UserId } = 0xee, PushersRow = 137, Nothing in Matrix;
    /// The users who have a pusher for one phone, keyed by the hash of its app id and push key.
    PusherUsers { hash: TokenHash } = 0xef, PusherUsersRow = 138, Nothing in Matrix;
    /// An event that the user wants to be sent after a delay.
    #[doc(hidden)]
    Delayed { user: UserId, id: u64 } = 370, DelayedRow, User => delayed_event / 8 in Matrix;
    /// The queue of delayed events, by the time on the wall clock at which their timers begin.
    #[doc(hidden)]
    DelayedDue { at_ms: u64, user: UserId, id: u64 } = 371, DelayedDueRow, Nothing in Matrix;
    /// The application services.
    AppServices {} = 0xf0, AppServicesRow = 139, Nothing in Matrix;
    /// How far an application service has got its events.
    ServiceProgress<'a> { id: &'a str } = 0xf1, ServiceProgressRow = 199, Nothing in Matrix;

    /// The changes that one log entry made, keyed by the entry's first revision.
    Journal { rev: Revision } = 0x60, JournalRow = 39, Nothing;
    /// Marks that a block of consecutive revisions contains a change of this kind.
    KindBlock { kind: u32, block: u64 } = 0x64, KindBlockRow = 206, Nothing;
    /// The revisions for which the journal is indexed for this room. Room 0 has a copy of the newest row.
    #[doc(hidden)]
    IndexedRoom { room: RoomId } = 0x7b, IndexedRoomRow = 15, Room;
    /// A log entry that changed an indexed room, by its last such change in a block of revisions.
    #[doc(hidden)]
    RoomEntry { block: u64, room: RoomId, last: Revision } = 0x7c, RoomEntryRow = 15, Nothing;
    /// The audit records of a revision.
    Audit { rev: Revision } = 0x63, AuditRow = 136, Nothing;
    /// Maps an hour of the replicated clock to the last revision before that hour's first change. Used to find
    /// revisions by age.
    Hour { hour: u64 } = 0x62, HourRow = 63, Nothing;
    /// The position up to which a named reader has read the journal of changes.
    Place<'a> { name: &'a str } = 0x61, CursorRow = 41, Nothing;

    /// A note of a user on a message. Only the tests of rows with numbers of two bytes have it.
    Example { room: RoomId, seq: Seq, user: UserId } = 300, ExampleRow, Message => example / 16 if test;
}

/// An item in the expiry queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expiring {
    /// A lock's timer. When it expires, a held lock loses its holder, and a free lock is deleted.
    Lock(LockId),
    Waiter(LockId, Revision),
    Session(UserId, Revision),
    Sharer(LockId, FencingToken),
    /// An election candidate. The two revisions are the fields of [`at::Candidate`].
    Candidate(Revision, Revision),
    /// A record with a ttl. The revision is the key of its [`at::RecordTimer`].
    Record(Revision),
    /// A service instance. The revision is the key of its [`at::InstanceTimer`].
    Instance(Revision),
    /// A streaming message.
    Message(RoomId, Seq),
    /// A room's running call.
    Call(RoomId),
    /// A ban, whose end Matrix clients must be told of.
    Ban(RoomId, UserId),
    /// The invite links that expire next.
    #[doc(hidden)]
    InviteLinks,
}

/// The tags of the `Expiring` variants in the expiry queue's keys. Tags are never reused.
mod expiring {
    pub(crate) const LOCK: u8 = 1;
    pub(crate) const WAITER: u8 = 2;
    pub(crate) const SESSION: u8 = 3;
    pub(crate) const SHARER: u8 = 4;
    pub(crate) const CANDIDATE: u8 = 5;
    pub(crate) const RECORD: u8 = 6;
    pub(crate) const INSTANCE: u8 = 7;
    pub(crate) const MESSAGE: u8 = 8;
    pub(crate) const CALL: u8 = 9;
    pub(crate) const BAN: u8 = 10;
    pub(crate) const INVITE_LINKS: u8 = 11;
}

/// Joins a name and a text, because a key can have only one text field. Names cannot contain `/`, so all keys with the
/// same name are adjacent.
pub(crate) fn joined(name: &str, text: &str) -> String {
    format!("{name}/{text}")
}

/// Splits a text that [`joined`] produced.
pub(crate) fn split_joined(text: &str) -> Result<(&str, &str), Fatal> {
    let parts = text.split_once('/');
    parts.ok_or_else(|| Fatal::Corrupt(format!("malformed key: {text:?}")))
}

/// A contiguous range of keys: all keys of one type, or those that begin with the same fields.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyGroup {
    pub(crate) tag: Tag,
    first: Vec<u8>,
}

impl KeyGroup {
    pub(crate) fn all<'k, K: RowKey<'k>>() -> Self {
        Self {
            tag: K::TAG,
            first: Vec::new(),
        }
    }

    /// Selects the keys that begin with `first`, which is the key's first field or a pair of its first two fields.
    pub(crate) fn of<'k, K: RowKey<'k>>(first: impl KeyPrefix) -> Self {
        Self::with_tag(K::TAG, first)
    }

    /// Selects the keys whose text begins with `text`. Only for keys that have no other field.
    pub(crate) fn with_text_prefix<'k, K: RowKey<'k>>(text: &str) -> Self {
        Self {
            tag: K::TAG,
            first: text.as_bytes().to_vec(),
        }
    }

    /// Selects the keys whose encoded fields begin with `prefix`.
    pub(crate) fn with_prefix(tag: Tag, prefix: &[u8]) -> Self {
        let first = prefix.to_vec();
        Self { tag, first }
    }

    fn with_tag(tag: Tag, first: impl KeyPrefix) -> Self {
        let mut writer = Writer(Vec::new());
        first.write_first(&mut writer);
        Self { tag, first: writer.0 }
    }

    /// Returns the group's key range: `start <= key < end`.
    pub(crate) fn range(&self, space: SpaceId) -> Range<Vec<u8>> {
        let mut start = Writer::new(space, self.tag);
        start.bytes(&self.first);
        let end = after_prefix(&start.0);
        start.0..end
    }
}

/// Returns the key groups that are deleted with a user.
pub(crate) fn of_user(user: UserId) -> impl Iterator<Item = KeyGroup> {
    let theirs = DELETED_WITH
        .iter()
        .filter(|(_, deleted_with)| *deleted_with == DeletedWith::User);
    theirs.map(move |(tag, _)| KeyGroup::with_tag(*tag, user))
}

/// Returns the key groups that are deleted with a room.
pub(crate) fn of_room(room: RoomId) -> impl Iterator<Item = KeyGroup> {
    let theirs = DELETED_WITH
        .iter()
        .filter(|(_, deleted_with)| matches!(deleted_with, DeletedWith::Room | DeletedWith::Message));
    theirs.map(move |(tag, _)| KeyGroup::with_tag(*tag, room))
}

/// Returns the room with which the row under an encoded key is deleted, if there is one.
pub(crate) fn room_of(key: &[u8]) -> Option<RoomId> {
    let (_, tag, fields) = split(key)?;
    let room = RoomId(Reader(fields).u64()?);
    of_room(room).any(|group| group.tag == tag).then_some(room)
}

/// Returns the tags of the rows that have owners, in the order of the table.
pub(crate) fn owned() -> impl Iterator<Item = Tag> {
    let tags = DELETED_WITH.iter().map(|(tag, _)| *tag);
    tags.filter(|tag| block_bytes(*tag).is_some())
}

/// Splits an encoded key into its space, its tag and its fields.
pub(crate) fn split(key: &[u8]) -> Option<(SpaceId, Tag, &[u8])> {
    let (space, rest) = key.split_first_chunk()?;
    let (tag, fields) = Tag::read(rest)?;
    Some((SpaceId(u32::from_be_bytes(*space)), tag, fields))
}

/// Returns the tags of the rows that are deleted when a message is redacted.
pub(crate) fn parts_of_message() -> impl Iterator<Item = Tag> {
    // These rows count references, so they are released one by one.
    deleted_with_message().chain([at::EventFiles::TAG])
}

fn deleted_with_message() -> impl Iterator<Item = Tag> {
    let theirs = DELETED_WITH
        .iter()
        .filter(|(_, deleted_with)| *deleted_with == DeletedWith::Message);
    theirs.map(|(tag, _)| *tag)
}

/// Returns the key ranges of the messages `from..to` and of the rows that belong to them, without their threads.
pub(crate) fn of_messages(space: SpaceId, room: RoomId, from: Seq, to: Seq) -> impl Iterator<Item = Range<Vec<u8>>> {
    let tags = deleted_with_message().chain([<at::Message as RowKey>::TAG]);
    tags.map(move |tag| seq_range(space, tag, room, from..to))
}

/// Returns the key ranges of the threads whose root messages are `from..to`. Rows that are keyed by member or by reply
/// are not included.
pub(crate) fn of_threads(space: SpaceId, room: RoomId, from: Seq, to: Seq) -> [Range<Vec<u8>>; 4] {
    let tags = [
        <at::Thread as RowKey>::TAG,
        <at::Answer as RowKey>::TAG,
        <at::Follower as RowKey>::TAG,
        <at::Uncounted as RowKey>::TAG,
    ];
    tags.map(|tag| seq_range(space, tag, room, from..to))
}

/// Returns the range of the keys that begin with the room and one of the seqs.
pub(crate) fn seq_range(space: SpaceId, tag: Tag, room: RoomId, seqs: Range<Seq>) -> Range<Vec<u8>> {
    let key_of = |seq: Seq| KeyGroup::with_tag(tag, (room, seq)).range(space).start;
    key_of(seqs.start)..key_of(seqs.end)
}

/// A field of a key.
trait KeyField<'a>: Sized {
    fn write(&self, writer: &mut Writer);
    fn read(reader: &mut Reader<'a>) -> Option<Self>;
}

macro_rules! numbers {
    ($($id:ident),*) => {$(
        impl KeyField<'_> for $id {
            fn write(&self, writer: &mut Writer) {
                writer.number(self.0);
            }

            fn read(reader: &mut Reader<'_>) -> Option<Self> {
                reader.u64().map($id)
            }
        }
    )*};
}

numbers!(UserId, RoomId, LockId, Revision, Seq, FencingToken);

impl KeyField<'_> for u64 {
    fn write(&self, writer: &mut Writer) {
        writer.number(*self);
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        reader.u64()
    }
}

impl KeyField<'_> for u32 {
    fn write(&self, writer: &mut Writer) {
        writer.bytes(&self.to_be_bytes());
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        reader.u32()
    }
}

impl KeyField<'_> for Point {
    fn write(&self, writer: &mut Writer) {
        (self.rev, self.index).write_first(writer);
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let (rev, index) = (KeyField::read(reader)?, reader.u64()?);
        Some(Self { rev, index })
    }
}

macro_rules! arrays {
    ($($id:ident),*) => {$(
        impl KeyField<'_> for $id {
            fn write(&self, writer: &mut Writer) {
                writer.bytes(&self.0);
            }

            fn read(reader: &mut Reader<'_>) -> Option<Self> {
                reader.take().map($id)
            }
        }
    )*};
}

arrays!(TokenHash, Digest, FileId, Block, KeyHash);

impl<'a> KeyField<'a> for &'a str {
    fn write(&self, writer: &mut Writer) {
        writer.bytes(self.as_bytes());
    }

    /// Reads the rest of the key.
    fn read(reader: &mut Reader<'a>) -> Option<Self> {
        std::str::from_utf8(std::mem::take(&mut reader.0)).ok()
    }
}

impl KeyField<'_> for Expiring {
    fn write(&self, writer: &mut Writer) {
        match *self {
            Expiring::Lock(lock) => {
                writer.bytes(&[expiring::LOCK]);
                lock.write(writer);
            }
            Expiring::Waiter(lock, since) => {
                writer.bytes(&[expiring::WAITER]);
                (lock, since).write_first(writer);
            }
            Expiring::Session(user, began) => {
                writer.bytes(&[expiring::SESSION]);
                (user, began).write_first(writer);
            }
            Expiring::Sharer(lock, token) => {
                writer.bytes(&[expiring::SHARER]);
                (lock, token).write_first(writer);
            }
            Expiring::Candidate(election, since) => {
                writer.bytes(&[expiring::CANDIDATE]);
                (election, since).write_first(writer);
            }
            Expiring::Record(rev) => {
                writer.bytes(&[expiring::RECORD]);
                rev.write(writer);
            }
            Expiring::Instance(rev) => {
                writer.bytes(&[expiring::INSTANCE]);
                rev.write(writer);
            }
            Expiring::Message(room, seq) => {
                writer.bytes(&[expiring::MESSAGE]);
                (room, seq).write_first(writer);
            }
            Expiring::Call(room) => {
                writer.bytes(&[expiring::CALL]);
                room.write(writer);
            }
            Expiring::InviteLinks => writer.bytes(&[expiring::INVITE_LINKS]),
            Expiring::Ban(room, user) => {
                writer.bytes(&[expiring::BAN]);
                (room, user).write_first(writer);
            }
        }
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        Some(match reader.take::<1>()?[0] {
            expiring::LOCK => Expiring::Lock(KeyField::read(reader)?),
            expiring::WAITER => Expiring::Waiter(KeyField::read(reader)?, KeyField::read(reader)?),
            expiring::SESSION => Expiring::Session(KeyField::read(reader)?, KeyField::read(reader)?),
            expiring::SHARER => Expiring::Sharer(KeyField::read(reader)?, KeyField::read(reader)?),
            expiring::CANDIDATE => Expiring::Candidate(KeyField::read(reader)?, KeyField::read(reader)?),
            expiring::RECORD => Expiring::Record(KeyField::read(reader)?),
            expiring::INSTANCE => Expiring::Instance(KeyField::read(reader)?),
            expiring::CALL => Expiring::Call(KeyField::read(reader)?),
            expiring::INVITE_LINKS => Expiring::InviteLinks,
            expiring::BAN => Expiring::Ban(KeyField::read(reader)?, KeyField::read(reader)?),
            expiring::MESSAGE => Expiring::Message(KeyField::read(reader)?, KeyField::read(reader)?),
            _ => return None,
        })
    }
}

/// The first fields of a key.
pub(crate) trait KeyPrefix {
    fn write_first(&self, writer: &mut Writer);
}

impl<P: for<'a> KeyField<'a>> KeyPrefix for P {
    fn write_first(&self, writer: &mut Writer) {
        self.write(writer);
    }
}

impl<P: for<'a> KeyField<'a>, Q: for<'a> KeyField<'a>> KeyPrefix for (P, Q) {
    fn write_first(&self, writer: &mut Writer) {
        self.0.write(writer);
        self.1.write(writer);
    }
}

/// Returns the smallest key that is greater than every key with the prefix.
fn after_prefix(prefix: &[u8]) -> Vec<u8> {
    let mut end = prefix.to_vec();
    while let Some(last) = end.last_mut() {
        if *last < u8::MAX {
            *last += 1;
            return end;
        }
        end.pop();
    }
    unreachable!("a prefix begins with a space, and the largest id of a space is never assigned")
}

/// The initial capacity of a key's buffer. Most keys fit: names are usually short, and a `ClientId` key is often 21
/// bytes plus a UUID. Keys without text have at most 45 bytes.
const KEY_BYTES_TYPICAL: usize = 64;

pub(crate) struct Writer(Vec<u8>);

impl Writer {
    fn new(space: SpaceId, tag: Tag) -> Self {
        let mut bytes = Vec::with_capacity(KEY_BYTES_TYPICAL);
        bytes.extend_from_slice(&space.0.to_be_bytes());
        tag.write(&mut bytes);
        Self(bytes)
    }

    fn number(&mut self, number: u64) {
        self.bytes(&number.to_be_bytes());
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }
}

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take<const N: usize>(&mut self) -> Option<[u8; N]> {
        let (taken, rest) = self.0.split_first_chunk::<N>()?;
        self.0 = rest;
        Some(*taken)
    }

    fn u64(&mut self) -> Option<u64> {
        self.take().map(u64::from_be_bytes)
    }

    fn u32(&mut self) -> Option<u32> {
        self.take().map(u32::from_be_bytes)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    impl Key<'_> {
        fn encode(&self, space: SpaceId) -> Vec<u8> {
            encode(self, space)
        }
    }

    /// A key as plain values: the rank of its tag, its numbers and its text. Encoded keys must sort like this tuple.
    type Fields = (u8, Vec<u64>, String);

    fn key((tag, numbers, text): &Fields) -> Key<'_> {
        let (room, user) = (RoomId(numbers[0]), UserId(numbers[0]));
        match tag {
            0 => Key::System(at::System {}),
            1 => Key::Version(at::Version {}),
            2 => Key::User(at::User { user }),
            3 => Key::UserName(at::UserName { name: text }),
            4 => Key::Room(at::Room { room }),
            5 => Key::RoomName(at::RoomName { name: text }),
            6 => Key::RoomTail(at::RoomTail { room }),
            7 => Key::Member(at::Member { room, user: text }),
            8 => Key::UserRoom(at::UserRoom { user, room: text }),
            9 => Key::Message(at::Message {
                room,
                seq: Seq(numbers[1]),
            }),
            10 => Key::ClientId(at::ClientId {
                room,
                sender: UserId(numbers[1]),
                client_id: text,
            }),
            11 => Key::Feed(at::Feed {
                room,
                rev: Revision(numbers[1]),
                index: numbers[2] as u32,
            }),
            12 => Key::MessageRevision(at::MessageRevision {
                room,
                seq: Seq(numbers[1]),
                rev: Revision(numbers[2]),
            }),
            13 => Key::Dedup(at::Dedup {
                caller: user,
                key: text,
            }),
            14 => Key::DedupExpiry(at::DedupExpiry {
                expires_ms: numbers[0],
                caller: UserId(numbers[1]),
                key: text,
            }),
            15 => Key::Expiry(at::Expiry {
                at_ms: numbers[0],
                what: Expiring::Lock(LockId(numbers[1])),
            }),
            16 => Key::Lock(at::Lock {
                lock: LockId(numbers[0]),
            }),
            17 => Key::LockName(at::LockName { name: text }),
            18 => Key::Waiter(at::Waiter {
                lock: LockId(numbers[0]),
                since: Revision(numbers[1]),
            }),
            19 => Key::HomeWaiter(at::HomeWaiter {
                node: numbers[0],
                lock: LockId(numbers[1]),
                since: Revision(numbers[2]),
            }),
            20 => Key::Journal(at::Journal {
                rev: Revision(numbers[0]),
            }),
            _ => Key::Place(at::Place { name: text }),
        }
    }

    fn number() -> impl Strategy<Value = u64> {
        prop_oneof![0..3u64, 250..260u64, Just(u64::MAX), any::<u64>()]
    }

    fn fields() -> impl Strategy<Value = Fields> {
        let numbers = (
            number(),
            number(),
            prop_oneof![0..3u64, Just(u64::from(u32::MAX)), Just(256)],
        );
        (0..=21u8, numbers, "[a-c张]{0,3}").prop_map(|(tag, (a, b, c), text)| {
            let (count, has_text) = match tag {
                0 | 1 => (0, false),
                2 | 4 | 6 | 16 | 20 => (1, false),
                3 | 5 | 17 | 21 => (0, true),
                7 | 8 | 13 => (1, true),
                9 | 15 | 18 => (2, false),
                10 | 14 => (2, true),
                _ => (3, false),
            };
            // Clear the fields that the key does not have, so that they do not affect the order.
            let mut numbers = vec![a, b, c];
            numbers[count..].fill(0);
            (tag, numbers, if has_text { text } else { String::new() })
        })
    }

    proptest! {
        #[test]
        fn keys_round_trip(space in any::<u32>(), fields in fields()) {
            let bytes = key(&fields).encode(SpaceId(space));
            prop_assert_eq!(Key::decode(&bytes), Some((SpaceId(space), key(&fields))));
        }

        #[test]
        fn bytes_sort_as_fields_do(a in fields(), b in fields(), spaces in (0..3u32, 0..3u32)) {
            let bytes = key(&a).encode(SpaceId(spaces.0)).cmp(&key(&b).encode(SpaceId(spaces.1)));
            prop_assert_eq!(bytes, (spaces.0, &a).cmp(&(spaces.1, &b)));
        }

        #[test]
        fn damaged_bytes_do_not_panic(bytes in proptest::collection::vec(any::<u8>(), 0..40)) {
            let _ = Key::decode(&bytes);
        }
    }

    #[test]
    fn a_group_holds_its_keys_and_no_others() {
        let space = SpaceId::MAIN;
        for id in [0, 1, 255, 256, u64::MAX] {
            let range = KeyGroup::of::<at::Message>(RoomId(id)).range(space);
            for seq in [0, 1, u64::MAX] {
                assert!(
                    range.contains(
                        &Key::Message(at::Message {
                            room: RoomId(id),
                            seq: Seq(seq)
                        })
                        .encode(space)
                    )
                );
                let revision = |room, seq| {
                    let (room, rev) = (RoomId(room), Revision(u64::MAX));
                    Key::MessageRevision(at::MessageRevision {
                        room,
                        seq: Seq(seq),
                        rev,
                    })
                    .encode(space)
                };
                let of_room = KeyGroup::of::<at::MessageRevision>(RoomId(id)).range(space);
                let of_message = KeyGroup::of::<at::MessageRevision>((RoomId(id), Seq(seq))).range(space);
                assert!(of_room.contains(&revision(id, seq)) && of_message.contains(&revision(id, seq)));
                assert!(!of_room.contains(&revision(id.wrapping_add(1), seq)));
                assert!(!of_message.contains(&revision(id, seq.wrapping_add(1))));
                for other in [id.wrapping_add(1), id.wrapping_sub(1)] {
                    assert!(
                        !range.contains(
                            &Key::Message(at::Message {
                                room: RoomId(other),
                                seq: Seq(seq)
                            })
                            .encode(space)
                        )
                    );
                }
            }
            assert!(
                !range.contains(
                    &Key::ClientId(at::ClientId {
                        room: RoomId(id),
                        sender: UserId(1),
                        client_id: ""
                    })
                    .encode(space)
                )
            );
        }
        assert!(
            KeyGroup::all::<at::UserName>()
                .range(space)
                .contains(&Key::UserName(at::UserName { name: "\u{10ffff}" }).encode(space))
        );
        assert!(
            !KeyGroup::all::<at::UserName>()
                .range(space)
                .contains(&Key::UserName(at::UserName { name: "a" }).encode(SpaceId(2)))
        );
    }

    /// The encoding must never change, so that later versions still find stored keys.
    #[test]
    fn golden() {
        let hex = |key: Key<'_>| hex::encode(key.encode(SpaceId::MAIN));
        let (room, user) = (RoomId(2), UserId(3));
        assert_eq!(hex(Key::System(at::System {})), "0000000101");
        assert_eq!(hex(Key::Timers(at::Timers {})), "0000000103");
        assert_eq!(
            hex(Key::Example(at::Example {
                room,
                seq: Seq(4),
                user
            })),
            "00000001ff012c000000000000000200000000000000040000000000000003"
        );
        let (lock, since) = (LockId(4), Revision(5));
        for (what, bytes) in [
            (Expiring::Lock(lock), "010000000000000004"),
            (Expiring::Waiter(lock, since), "0200000000000000040000000000000005"),
            (Expiring::Session(user, since), "0300000000000000030000000000000005"),
        ] {
            assert_eq!(
                hex(Key::Expiry(at::Expiry { at_ms: 6, what })),
                format!("00000001420000000000000006{bytes}")
            );
            let key = Key::Expiry(at::Expiry { at_ms: 6, what });
            assert_eq!(Key::decode(&key.encode(SpaceId::MAIN)), Some((SpaceId::MAIN, key)));
        }
        assert_eq!(hex(Key::Lock(at::Lock { lock })), "00000001500000000000000004");
        assert_eq!(hex(Key::LockName(at::LockName { name: "a" })), "000000015161");
        assert_eq!(
            hex(Key::Waiter(at::Waiter { lock, since })),
            "000000015200000000000000040000000000000005"
        );
        assert_eq!(
            hex(Key::HomeWaiter(at::HomeWaiter { node: 7, lock, since })),
            "0000000153000000000000000700000000000000040000000000000005"
        );
        assert_eq!(
            hex(Key::Journal(at::Journal { rev: Revision(5) })),
            "00000001600000000000000005"
        );
        assert_eq!(hex(Key::JournalStart(at::JournalStart {})), "0000000104");
        assert_eq!(hex(Key::Place(at::Place { name: "a" })), "000000016161");
        assert_eq!(hex(Key::Version(at::Version {})), "0000000102");
        assert_eq!(hex(Key::User(at::User { user })), "00000001100000000000000003");
        assert_eq!(hex(Key::UserName(at::UserName { name: "a" })), "000000011161");
        assert_eq!(hex(Key::Room(at::Room { room })), "00000001200000000000000002");
        assert_eq!(hex(Key::RoomName(at::RoomName { name: "a" })), "000000012161");
        assert_eq!(hex(Key::RoomTail(at::RoomTail { room })), "00000001220000000000000002");
        assert_eq!(
            hex(Key::Member(at::Member { room, user: "a" })),
            "0000000123000000000000000261"
        );
        assert_eq!(
            hex(Key::UserRoom(at::UserRoom { user, room: "a" })),
            "0000000124000000000000000361"
        );
        assert_eq!(
            hex(Key::Message(at::Message { room, seq: Seq(4) })),
            "000000013000000000000000020000000000000004"
        );
        assert_eq!(
            hex(Key::ClientId(at::ClientId {
                room,
                sender: user,
                client_id: "a"
            })),
            "00000001310000000000000002000000000000000361"
        );
        assert_eq!(
            hex(Key::Feed(at::Feed {
                room,
                rev: Revision(5),
                index: 6
            })),
            "00000001320000000000000002000000000000000500000006"
        );
        assert_eq!(
            hex(Key::MessageRevision(at::MessageRevision {
                room,
                seq: Seq(4),
                rev: Revision(5)
            })),
            "0000000133000000000000000200000000000000040000000000000005"
        );
        assert_eq!(
            hex(Key::Dedup(at::Dedup { caller: user, key: "a" })),
            "0000000140000000000000000361"
        );
        let (period, caller, hash) = (7, user, KeyHash::of("a"));
        assert_eq!(
            hex(Key::KeyedResult(at::KeyedResult { period, caller, hash })),
            "00000001ff0100000000000000000700000000000000038928aae63c84d87ea098564d1e03ad81"
        );
        assert_eq!(
            hex(Key::DedupExpiry(at::DedupExpiry {
                expires_ms: 7,
                caller: user,
                key: "a"
            })),
            "00000001410000000000000007000000000000000361"
        );
    }

    #[test]
    fn golden_of_sessions() {
        let hex = |key: Key<'_>| hex::encode(key.encode(SpaceId::MAIN));
        let user = UserId(3);
        let token = TokenHash([0xab; 32]);
        assert_eq!(
            hex(Key::Session(at::Session { token })),
            format!("0000000112{}", "ab".repeat(32))
        );
        let began = Revision(8);
        assert_eq!(
            hex(Key::UserSession(at::UserSession { user, began })),
            "000000011300000000000000030000000000000008"
        );
        assert_eq!(
            hex(Key::Expiry(at::Expiry {
                at_ms: 9,
                what: Expiring::Session(user, began)
            })),
            "000000014200000000000000090300000000000000030000000000000008"
        );
    }

    /// Session tokens sort by their bytes, a user's sessions by their start, and the expiry queue by time.
    #[test]
    fn session_keys_sort_correctly_and_stay_in_their_group() {
        let space = SpaceId::MAIN;
        let sorted = |keys: &[Key<'_>]| {
            let bytes: Vec<_> = keys.iter().map(|key| key.encode(space)).collect();
            for (bytes, key) in bytes.iter().zip(keys) {
                assert_eq!(Key::decode(bytes), Some((space, *key)));
                // A key with a missing or extra byte is rejected.
                assert_eq!(Key::decode(&bytes[..bytes.len() - 1]), None);
                assert_eq!(Key::decode(&[bytes.as_slice(), &[0]].concat()), None);
            }
            assert!(bytes.is_sorted_by(|a, b| a < b), "{keys:?}");
        };
        sorted(&[
            Key::Session(at::Session {
                token: TokenHash([0; 32]),
            }),
            Key::Session(at::Session {
                token: TokenHash([1; 32]),
            }),
            Key::Session(at::Session {
                token: TokenHash([255; 32]),
            }),
        ]);
        let of = |user, began| {
            Key::UserSession(at::UserSession {
                user: UserId(user),
                began: Revision(began),
            })
        };
        sorted(&[of(1, 1), of(1, 256), of(1, u64::MAX), of(2, 0)]);
        let at = |at_ms, user| {
            Key::Expiry(at::Expiry {
                at_ms,
                what: Expiring::Session(UserId(user), Revision(1)),
            })
        };
        let lock = |at_ms| {
            Key::Expiry(at::Expiry {
                at_ms,
                what: Expiring::Lock(LockId(9)),
            })
        };
        sorted(&[at(1, 1), at(1, 2), lock(2), at(2, 1), at(u64::MAX, 0)]);
        let group = KeyGroup::of::<at::UserSession>(UserId(1)).range(space);
        assert!(group.contains(&of(1, 0).encode(space)) && group.contains(&of(1, u64::MAX).encode(space)));
        assert!(!group.contains(&of(0, u64::MAX).encode(space)) && !group.contains(&of(2, 0).encode(space)));
        assert!(
            KeyGroup::all::<at::Expiry>()
                .range(space)
                .contains(&at(u64::MAX, u64::MAX).encode(space))
        );
    }
}
