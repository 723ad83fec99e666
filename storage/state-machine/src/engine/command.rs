//! The contents of the Raft log. An entry packs many commands. Each command is wrapped in an envelope with its caller
//! and conditions, because only apply checks those.

use bincode::{BorrowDecode, Decode, Encode};

use crate::accounts::blocks::BlockUser;
use crate::accounts::bot_keys::{AddKey, NoteKeyUse, RevokeKey};
use crate::accounts::cleanup::ContinueCleanup;
use crate::accounts::confirmation::{ChangePassword, ConfirmSession};
use crate::accounts::erasure::{ContinueErasure, EraseUser};
use crate::accounts::factors::{AddFactor, RemoveFactor};
use crate::accounts::identities::{LinkIdentity, ProlongSession, SignInAs, UnlinkIdentity};
use crate::accounts::issuers::{ConfirmWithIssuer, SignInWithIssuer};
use crate::accounts::one_time::KeepSignInKey;
use crate::accounts::password_reset::{AllowPassword, SetPassword};
use crate::accounts::proofs::{CountGuess, SignInWithFactor};
use crate::accounts::sessions::{CreateSession, EndOneSession, EndSession, OpenSession};
use crate::accounts::user_data::PutData;
use crate::accounts::users::{CreateUser, DeleteUser, UpdateUser, UpdateUserFlags};
use crate::backups::{ClaimBackups, ScheduleBackups, UnscheduleBackups};
use crate::bucket_files::{FinishFileMove, RecordObject, SetFileLocation};
use crate::bus::consumers::{
    AckDeliveries, DeleteQueue, ExtendDeliveries, Late, PutGroup, QueueInfo, Requeue, Requeued, SettleDeliveries,
    TakeDeliveries, Taken,
};
use crate::bus::elections::{DeleteCandidate, Election, PutCandidate};
use crate::bus::hooks::{PauseHook, PutHook};
use crate::bus::incoming::{AddIncoming, DeleteIncoming, Incoming};
use crate::bus::locks::{AbandonLock, AcquireLock, BreakLock, DropWaiters, ReleaseLock, RenewLock, ShareLock};
use crate::bus::records::{DeleteRecord, PutRecord, Record};
use crate::bus::services::{DeleteInstance, Instance, PutInstance};
use crate::bus::txn::{Transact, Transacted};
use crate::chat::calls::{Call, JoinCall, LeaveCall, StartCall};
use crate::chat::direct::OpenDirect;
use crate::chat::edits::{EditMessage, RedactMessage, UpdateMessage};
use crate::chat::files::deleted::FreeFileSpace;
use crate::chat::files::{AddFile, DeleteFile, File, SweepFiles};
use crate::chat::invitations::Invite;
use crate::chat::members::{MuteRoom, PutMember, RemoveMember};
use crate::chat::messages::SendMessages;
use crate::chat::pins::PinMessage;
use crate::chat::posting::UpdatePosting;
use crate::chat::push::{
    ClaimDue, ClaimIntoOutbox, ForgetDevice, KeepPushKey, PutDevice, PutNotifications, RegisterDevice, SettleOutbox,
};
use crate::chat::reactions::{React, RemoveReaction};
use crate::chat::receipts::PutReceipts;
use crate::chat::removed_reactions::EraseReactionKeys;
use crate::chat::rooms::{CreateRoom, DeleteRoom, UpdateRoom};
use crate::chat::streaming::{Checkpoint, RequestStop, StartStreaming};
use crate::chat::threads::{FollowThread, ReadThread};
use crate::disk_erasure::{EraseDisks, PrepareDiskErasure};
use crate::enforcement::{NoteAccounts, WaiveAccounts};
use crate::engine::apply::timers::Tick;
use crate::engine::apply::{
    Acquired, AppliedAny, Changed, CommandProperties, Context, Deleted, DirectRoom, Guests, Idempotent, Joined,
    Properties, Renewed, ReplayContext, Response, Rules, SendResponse, SessionCreated, Swept, TypedCommand,
    VersionRaised,
};
use crate::engine::codec::{self, DecodeError, Kind, Since};
use crate::engine::read::AuthenticatedCaller;
use crate::engine::refusal::Refusal;
use crate::engine::rejection::{Rejection, Stop};
use crate::engine::rows::StoredResult;
use crate::engine::version::RaiseVersion;
use crate::engine::view::View;
use crate::entity::{Message, Room, User};
use crate::feeds::audit::{KeepAudit, NoteAudit};
use crate::feeds::journal::{KeepPlace, TrimJournal};
use crate::ids::{FencingToken, Revision, RunId, SpaceId, TokenHash};
use crate::lists::audit::Audit;
use crate::matrix::{
    AddServiceUser, AddSignatures, AdvanceAppService, ClaimKeys, ClaimedKeys, CreateMatrixRoom, EditDevices,
    EditKeyBackup, EditPushRule, EditPusher, EnableMatrix, EventId, ForgetRoom, KeepUpload, KeyBackupState, NoteSync,
    PublishRoom, PutAccountData, PutAlias, PutAppService, PutReadMarkers, PutSigningKeys, SendEvent, SendToDevices,
    SentToDevices, UploadKeys,
};
use crate::moderation::bans::BanUser;
use crate::moderation::bulk_redactions::{AdvanceRedactions, RedactAllOf};
use crate::moderation::checks::{Check, DeleteCheck, PutCheck};
use crate::moderation::reports::{CloseReport, DismissReport, ReportMessage};
use crate::moderation::retention::TrimRoom;
use crate::moderation::suspensions::SuspendUser;
use crate::policy::enforce::Restriction;
use crate::policy::{Policy, UpdatePolicy};
use crate::undo::{ExpireDeletions, SetUndo, Undelete};

/// The two clocks of an entry, stamped by the leader that proposes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct EntryMeta {
    /// The replicated monotonic clock, which governs every ttl. Apply never lets it go back.
    pub elapsed_ms: u64,
    /// The leader's wall clock, for timestamps and for times that a caller gives.
    pub wall_ms: u64,
}

/// One Raft entry. Its commands were already encoded (see [`crate::engine::codec`]) by the nodes that received them, so
/// packing and forwarding only copy bytes.
#[derive(Debug, Clone, PartialEq, Eq, Encode, BorrowDecode)]
pub struct PackedEntry<'a> {
    pub meta: EntryMeta,
    /// Each is an encoded [`Envelope`].
    pub commands: Vec<&'a [u8]>,
}

impl<'a> PackedEntry<'a> {
    const VERSION: u8 = 1;

    pub fn encode(&self) -> Vec<u8> {
        /// An upper bound for a command's length prefix. The entry's header is counted as twice this size.
        const OVERHEAD_BYTES: usize = 16;
        let bytes: usize = self.commands.iter().map(|command| command.len() + OVERHEAD_BYTES).sum();
        codec::encode_with_capacity(2 * OVERHEAD_BYTES + bytes, Kind::PACKED_ENTRY, Self::VERSION, self)
    }

    pub fn decode(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        codec::borrow_decode(Kind::PACKED_ENTRY, Self::VERSION, bytes)
    }

    /// Creates an entry without commands, which only marks a point in the log.
    pub fn mark(meta: EntryMeta) -> Self {
        Self {
            meta,
            commands: Vec::new(),
        }
    }

    /// Returns whether an encoded entry has no commands and so only marks a point in the log. Does not decode any
    /// command.
    pub fn is_mark(bytes: &[u8]) -> Result<bool, DecodeError> {
        let ((_, commands), _) = codec::decode_prefix::<(EntryMeta, u64)>(Kind::PACKED_ENTRY, Self::VERSION, bytes)?;
        Ok(commands == 0)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Envelope {
    pub space: SpaceId,
    pub caller: Caller,
    /// The `X-Request-Id`, for logs. While the audit log is enabled, the receiving node and the client's address are
    /// appended to it: see [`crate::feeds::audit::Origin`].
    pub request_id: String,
    pub idempotency: Option<Idempotency>,
    pub conditions: Conditions,
    pub command: Command,
}

impl Envelope {
    pub fn encode(&self) -> Vec<u8> {
        let kind = match self.command {
            Command::PutReceipts(_) | Command::PutReadMarkers(_) | Command::NoteSync(_) => Kind::PATIENT_ENVELOPE,
            _ => Kind::ENVELOPE,
        };
        codec::encode_formed(kind, self)
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let kind = match is_delayable(bytes) {
            true => Kind::PATIENT_ENVELOPE,
            false => Kind::ENVELOPE,
        };
        codec::decode_formed(kind, bytes)
    }
}

/// Returns whether an encoded envelope may be delayed briefly, so that many such commands share one log entry.
pub fn is_delayable(envelope: &[u8]) -> bool {
    envelope.first() == Some(&Kind::PATIENT_ENVELOPE.tag)
}

/// The issuer of a command. It is resolved to a user only when the command is applied, so that a user who was just
/// created through another node is found.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Caller {
    Root,
    /// A user identified only by name, when authentication is off. An unknown name is refused as `Unauthenticated`.
    User(String),
    /// A signed-in user, by the hash of the session token. An unknown, expired or revoked token is refused as
    /// `Unauthenticated`.
    Session(TokenHash),
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Idempotency {
    /// The key: 1–128 visible ASCII characters, scoped to the caller.
    pub key: String,
    /// A keyed hash of method, path, query, conditions and body.
    pub fingerprint: u128,
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct Conditions {
    /// `If-Match: "rev"`.
    pub if_match: Option<Revision>,
    /// `If-None-Match: *`: the entity must not exist.
    pub if_none_match: bool,
    pub if_lock: Option<IfLock>,
    /// `If-Match` with `*` or a list, instead of a single revision.
    pub if_match_any: Since<4, Option<IfMatchAny>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum IfMatchAny {
    /// `If-Match: *`: the entity must exist.
    Existing,
    /// The acceptable revisions. The list may be empty.
    OneOf(Vec<Revision>),
}

impl IfMatchAny {
    pub(crate) fn holds(&self, entity: Option<Revision>) -> bool {
        match self {
            IfMatchAny::Existing => entity.is_some(),
            IfMatchAny::OneOf(revisions) => entity.is_some_and(|entity| revisions.contains(&entity)),
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct IfLock {
    pub name: String,
    pub token: FencingToken,
}

/// A field of a merge patch (RFC 7396).
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub enum Patch<T> {
    #[default]
    Keep,
    Remove,
    Set(T),
}

/// Identifies where a client waits for a lock: the node, and the current run of that node's process (from one start to
/// the next).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct WaiterNode {
    pub node: u64,
    pub run: RunId,
}

/// Expands a marker in the list of commands: `keyed` for a command that accepts an idempotency key, and `once` for one
/// that does not.
macro_rules! key {
    (keyed) => {
        true
    };
    (once) => {
        false
    };
    (keyed keep $command:ident, $answer:expr, $now_ms:expr) => {
        Some(<$command as Idempotent>::to_record($answer, $now_ms))
    };
    (once keep $command:ident, $answer:expr, $now_ms:expr) => {
        None
    };
    (keyed again $command:ident, $kept:ident, $now:ident) => {
        Idempotent::replay($command, $kept, $now).map(Response::from)
    };
    (once again $command:ident, $kept:ident, $now:ident) => {{
        let _ = $command;
        Err(Refusal::KeyUsed.into())
    }};
}

macro_rules! commands {
    ($($(#[$doc:meta])* $command:ident -> $answer:ty, $key:ident;)*) => {
        /// Any command. A variant's encoded tag is its index in the list of commands.
        #[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
        pub enum Command {
            // `self::` is needed because bincode's derive names the field after the source location of its type.
            $($(#[$doc])* $command(self::$command),)*
        }

        $(
            impl From<$command> for Command {
                fn from(command: $command) -> Self {
                    Command::$command(command)
                }
            }

            impl TypedCommand for $command {
                type Answer = $answer;
            }
        )*

        impl Command {
            /// The names of all commands, in the order of their tags.
            pub const NAMES: &[&str] = &[$(stringify!($command)),*];

            #[doc(hidden)]
            pub fn name(&self) -> &'static str {
                match self {
                    $(Command::$command(_) => stringify!($command),)*
                }
            }

            pub fn traits(&self) -> CommandProperties {
                self.properties().public
            }

            pub(crate) fn properties(&self) -> Properties {
                match self {
                    $(Command::$command(_) => <$command as Rules>::PROPERTIES,)*
                }
            }

            pub(crate) fn audit(&self) -> Audit {
                match self {
                    $(Command::$command(command) => Rules::audit(command),)*
                }
            }

            pub(crate) fn may_be_in_transaction(&self) -> bool {
                match self {
                    $(Command::$command(command) => Rules::may_be_in_transaction(command),)*
                }
            }

            /// Refuses a command that the caller's rights forbid whatever the state.
            pub(crate) fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
                Restriction::Guest.unless(!who.is_guest || self.properties().guests == Guests::Allowed)?;
                match self {
                    $(Command::$command(command) => Rules::check_rights(command, who),)*
                }
            }

            /// Returns whether the command accepts an idempotency key.
            pub fn takes_key(&self) -> bool {
                match self {
                    $(Command::$command(_) => key!($key),)*
                }
            }

            /// Validates the command without reading the state, and brings its fields into canonical form.
            pub fn check(&mut self) -> Result<(), Rejection> {
                match self {
                    $(Command::$command(command) => Rules::check(command),)*
                }
            }

            /// Applies the command. If `keep` is true, the result includes the value to store under the idempotency
            /// key.
            pub(crate) fn apply<V: View>(self, context: &mut Context<'_, V>, keep: bool) -> Result<AppliedAny, Stop> {
                match self {
                    $(Command::$command(command) => {
                        let done = Rules::apply(command, context)?;
                        let kept = keep.then(|| key!($key keep $command, &done.answer, context.now_ms())).flatten();
                        Ok(AppliedAny { response: done.answer.into(), replayed: done.replayed, dedup_result: kept })
                    })*
                }
            }

            pub(crate) fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Response, Stop> {
                match self {
                    $(Command::$command(command) => key!($key again command, kept, now),)*
                }
            }
        }
    };
}

// The list of all commands. A command's position is its encoded tag, and tags are never reused, so add new commands at
// the end.
//
// `keyed` commands accept an idempotency key, and `once` commands do not. Signing in is `once` because a session token
// is returned only once. Signing out is `once` because the caller cannot retry afterwards. The nodes' own commands need
// no key, because a node proposes them until they take effect.
commands! {
    CreateUser -> User, keyed;
    UpdateUser -> User, keyed;
    DeleteUser -> Deleted, keyed;
    CreateRoom -> Room, keyed;
    UpdateRoom -> Room, keyed;
    DeleteRoom -> Deleted, keyed;
    PutMember -> Joined, keyed;
    RemoveMember -> Deleted, keyed;
    SendMessages -> SendResponse, keyed;
    RaiseVersion -> VersionRaised, keyed;
    EditMessage -> Box<Message>, keyed;
    RedactMessage -> Deleted, keyed;
    CreateSession -> SessionCreated, once;
    EndSession -> Deleted, once;
    AcquireLock -> Acquired, keyed;
    RenewLock -> Renewed, keyed;
    ReleaseLock -> Deleted, keyed;
    AbandonLock -> Swept, once;
    DropWaiters -> Swept, once;
    Tick -> Swept, once;
    TrimJournal -> Swept, once;
    KeepPlace -> Swept, once;
    PinMessage -> Changed, keyed;
    React -> Changed, keyed;
    EndOneSession -> Deleted, keyed;
    PutData -> Changed, keyed;
    OpenSession -> SessionCreated, once;
    AllowPassword -> SessionCreated, once;
    SetPassword -> Deleted, once;
    PutReceipts -> Changed, keyed;
    ReadThread -> Changed, keyed;
    BanUser -> Changed, keyed;
    Invite -> Changed, keyed;
    BlockUser -> Changed, keyed;
    OpenDirect -> DirectRoom, keyed;
    MuteRoom -> Changed, keyed;
    TrimRoom -> Swept, once;
    RedactAllOf -> Changed, keyed;
    AdvanceRedactions -> Swept, once;
    ReportMessage -> Changed, keyed;
    CloseReport -> Deleted, keyed;
    SignInAs -> SessionCreated, once;
    ProlongSession -> SessionCreated, once;
    LinkIdentity -> Changed, keyed;
    UnlinkIdentity -> Deleted, keyed;
    KeepAudit -> Swept, once;
    NoteAudit -> Changed, keyed;
    AddFile -> File, keyed;
    SweepFiles -> Swept, once;
    PutDevice -> Changed, keyed;
    ForgetDevice -> Deleted, once;
    PutNotifications -> Changed, keyed;
    KeepPushKey -> Changed, once;
    ClaimDue -> Changed, once;
    PutRecord -> Record, keyed;
    DeleteRecord -> Deleted, keyed;
    Transact -> Transacted, keyed;
    PutInstance -> Instance, keyed;
    DeleteInstance -> Deleted, keyed;
    PutCandidate -> Election, keyed;
    DeleteCandidate -> Deleted, keyed;
    ShareLock -> Acquired, keyed;
    BreakLock -> Deleted, keyed;
    PutGroup -> Box<QueueInfo>, keyed;
    DeleteQueue -> Deleted, keyed;
    TakeDeliveries -> Taken, once;
    SettleDeliveries -> Changed, once;
    Requeue -> Requeued, keyed;
    PutHook -> Box<QueueInfo>, keyed;
    PauseHook -> Changed, once;
    AddIncoming -> Incoming, once;
    DeleteIncoming -> Deleted, keyed;
    RemoveReaction -> Changed, keyed;
    ContinueCleanup -> Swept, once;
    UpdatePolicy -> Box<Policy>, keyed;
    UpdateUserFlags -> User, keyed;
    SuspendUser -> Changed, keyed;
    UpdatePosting -> Room, keyed;
    DismissReport -> Deleted, keyed;
    PutCheck -> Box<Check>, keyed;
    DeleteCheck -> Deleted, keyed;
    EraseUser -> Changed, keyed;
    ContinueErasure -> Swept, once;
    DeleteFile -> Deleted, keyed;
    EraseDisks -> Changed, keyed;
    PrepareDiskErasure -> Swept, once;
    EraseReactionKeys -> Changed, once;
    RegisterDevice -> Changed, keyed;
    ClaimIntoOutbox -> Changed, once;
    SettleOutbox -> Changed, once;
    FollowThread -> Changed, keyed;
    SetFileLocation -> Changed, keyed;
    FinishFileMove -> Swept, once;
    RecordObject -> Changed, once;
    SignInWithIssuer -> SessionCreated, once;
    KeepSignInKey -> Changed, once;
    AddFactor -> Changed, once;
    RemoveFactor -> Deleted, keyed;
    SignInWithFactor -> SessionCreated, once;
    CountGuess -> Changed, once;
    ConfirmSession -> Changed, once;
    ChangePassword -> Changed, once;
    AddKey -> SessionCreated, once;
    RevokeKey -> Deleted, keyed;
    NoteKeyUse -> Changed, once;
    StartStreaming -> SendResponse, keyed;
    Checkpoint -> Changed, once;
    RequestStop -> Changed, keyed;
    UpdateMessage -> Box<Message>, keyed;
    AckDeliveries -> Late, once;
    ExtendDeliveries -> Late, once;
    StartCall -> Call, once;
    JoinCall -> Call, once;
    LeaveCall -> Changed, once;
    EnableMatrix -> Changed, keyed;
    CreateMatrixRoom -> EventId, keyed;
    SendEvent -> EventId, keyed;
    PutReadMarkers -> Changed, once;
    PutAccountData -> Changed, once;
    ForgetRoom -> Changed, once;
    PutAlias -> Changed, keyed;
    PublishRoom -> Changed, once;
    KeepUpload -> Changed, once;
    EditDevices -> Changed, once;
    NoteSync -> Changed, once;
    UploadKeys -> Changed, once;
    ClaimKeys -> ClaimedKeys, once;
    PutSigningKeys -> Changed, once;
    AddSignatures -> Changed, once;
    SendToDevices -> SentToDevices, once;
    EditKeyBackup -> KeyBackupState, once;
    EditPushRule -> Changed, keyed;
    EditPusher -> Changed, once;
    PutAppService -> Changed, keyed;
    AddServiceUser -> Changed, keyed;
    AdvanceAppService -> Changed, once;
    ConfirmWithIssuer -> Changed, once;
    #[doc(hidden)]
    FreeFileSpace -> Swept, once;
    #[doc(hidden)]
    Undelete -> Changed, keyed;
    #[doc(hidden)]
    SetUndo -> Changed, keyed;
    #[doc(hidden)]
    ExpireDeletions -> Changed, once;
    #[doc(hidden)]
    ScheduleBackups -> Changed, once;
    #[doc(hidden)]
    UnscheduleBackups -> Changed, once;
    #[doc(hidden)]
    ClaimBackups -> Changed, once;
    #[doc(hidden)]
    NoteAccounts -> Changed, once;
    #[doc(hidden)]
    WaiveAccounts -> Changed, once;
}
