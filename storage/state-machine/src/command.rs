//! What goes into the log. An entry packs many commands; each travels in an envelope that says who
//! asks and under which conditions, because that is decided in apply and nowhere else.

use bincode::{BorrowDecode, Decode, Encode};

use crate::apply::timers::Tick;
use crate::apply::{
    Acquired, Act, Again, Changed, Context, Deleted, DirectRoom, Joined, Ran, Renewed, Replay, Response, Rules,
    SendAnswer, SessionCreated, Swept, Traits, VersionRaised,
};
use crate::audit::{KeepAudit, NoteAudit};
use crate::bans::BanUser;
use crate::blocks::BlockUser;
use crate::codec::{self, DecodeError, Kind, Since};
use crate::consumers::{DeleteQueue, PutGroup, QueueInfo, Requeue, Requeued, SettleDeliveries, TakeDeliveries, Taken};
use crate::direct::OpenDirect;
use crate::edits::{EditMessage, RedactMessage};
use crate::elections::{DeleteCandidate, Election, PutCandidate};
use crate::entity::{Message, Room, User};
use crate::files::{AddFile, File, SweepFiles};
use crate::hooks::{PauseHook, PutHook};
use crate::identities::{LinkIdentity, ProlongSession, SignInAs, UnlinkIdentity};
use crate::ids::{FencingToken, Revision, RunId, SpaceId, TokenHash};
use crate::incoming::{AddIncoming, DeleteIncoming, Incoming};
use crate::invitations::Invite;
use crate::journal::{KeepPlace, TrimJournal};
use crate::locks::{AbandonLock, AcquireLock, BreakLock, DropWaiters, ReleaseLock, RenewLock, ShareLock};
use crate::members::{MuteRoom, PutMember, RemoveMember};
use crate::messages::SendMessages;
use crate::new_password::{AllowPassword, SetPassword};
use crate::pins::PinMessage;
use crate::purges::{AdvanceRedactions, RedactAllOf};
use crate::push::{ClaimDue, ForgetDevice, KeepPushKey, PutDevice, PutNotifications};
use crate::reactions::React;
use crate::receipts::PutReceipts;
use crate::records::{DeleteRecord, PutRecord, Record};
use crate::refusal::Refusal;
use crate::rejection::{Rejection, Stop};
use crate::reports::{CloseReport, ReportMessage};
use crate::retention::TrimRoom;
use crate::rooms::{CreateRoom, DeleteRoom, UpdateRoom};
use crate::rows::Decided;
use crate::services::{DeleteInstance, Instance, PutInstance};
use crate::sessions::{CreateSession, EndOneSession, EndSession, OpenSession};
use crate::threads::ReadThread;
use crate::txn::{Transact, Transacted};
use crate::user_data::PutData;
use crate::users::{CreateUser, DeleteUser, UpdateUser};
use crate::version::RaiseVersion;
use crate::view::View;

/// The two clocks of an entry, stamped by the leader that proposes it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct EntryMeta {
    /// Replicated monotonic time; governs every ttl. Apply never lets it go back.
    pub elapsed_ms: u64,
    /// The leader's wall clock; for showing.
    pub wall_ms: u64,
}

/// One Raft entry: commands that were already encoded (see [`crate::codec`]) where they arrived,
/// so that packing and forwarding copy bytes and encode nothing twice.
#[derive(Debug, Clone, PartialEq, Eq, Encode, BorrowDecode)]
pub struct PackedEntry<'a> {
    pub meta: EntryMeta,
    /// Each is an encoded [`Envelope`].
    pub commands: Vec<&'a [u8]>,
}

impl<'a> PackedEntry<'a> {
    const VERSION: u8 = 1;

    pub fn encode(&self) -> Vec<u8> {
        /// Of a command's length, and of all that is no command.
        const OVERHEAD_BYTES: usize = 16;
        let bytes: usize = self.commands.iter().map(|command| command.len() + OVERHEAD_BYTES).sum();
        codec::encode_of_about(2 * OVERHEAD_BYTES + bytes, Kind::PACKED_ENTRY, Self::VERSION, self)
    }

    pub fn decode(bytes: &'a [u8]) -> Result<Self, DecodeError> {
        codec::borrow_decode(Kind::PACKED_ENTRY, Self::VERSION, bytes)
    }

    /// An entry that changes nothing and marks a place in the log.
    pub fn mark(meta: EntryMeta) -> Self {
        Self {
            meta,
            commands: Vec::new(),
        }
    }

    /// Whether encoded bytes are a mark, without decoding commands.
    pub fn is_mark(bytes: &[u8]) -> Result<bool, DecodeError> {
        let ((_, commands), _) = codec::decode_prefix::<(EntryMeta, u64)>(Kind::PACKED_ENTRY, Self::VERSION, bytes)?;
        Ok(commands == 0)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Envelope {
    pub space: SpaceId,
    pub caller: Caller,
    /// `X-Request-Id`, for logs. Where somebody follows the audit, a whole [`crate::audit::Origin`].
    pub request_id: String,
    pub idempotency: Option<Idempotency>,
    pub conditions: Conditions,
    pub command: Command,
}

impl Envelope {
    pub fn encode(&self) -> Vec<u8> {
        let kind = match self.command {
            Command::PutReceipts(_) => Kind::PATIENT_ENVELOPE,
            _ => Kind::ENVELOPE,
        };
        codec::encode_formed(kind, self)
    }

    pub fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let kind = match is_patient(bytes) {
            true => Kind::PATIENT_ENVELOPE,
            false => Kind::ENVELOPE,
        };
        codec::decode_formed(kind, bytes)
    }
}

/// Whether an encoded envelope may wait a moment, so that one entry of the log has many such commands.
pub fn is_patient(envelope: &[u8]) -> bool {
    envelope.first() == Some(&Kind::PATIENT_ENVELOPE.tag)
}

/// Who asks. Resolved in apply, so that a user who was made on another node a moment ago is known.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Caller {
    Root,
    /// A user's name (open mode). Unknown: `Unauthenticated`.
    User(String),
    /// Whoever signed in and got this token. Unknown, expired or revoked: `Unauthenticated`.
    Session(TokenHash),
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Idempotency {
    /// 1–128 visible ASCII characters. Its scope is the caller.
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
    /// `If-Match` with anything but one revision.
    pub if_match_any: Since<4, Option<IfMatchAny>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum IfMatchAny {
    /// `*`
    Existing,
    /// Those that can match; there may be none.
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

/// Where somebody waits for a lock: a node, and which run of its process.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Home {
    pub node: u64,
    pub run: RunId,
}

/// What the list says of a command's key.
macro_rules! key {
    (keyed) => {
        true
    };
    (once) => {
        false
    };
    (keyed keep $command:ident, $answer:expr, $now_ms:expr) => {
        Some(<$command as Again>::keep($answer, $now_ms))
    };
    (once keep $command:ident, $answer:expr, $now_ms:expr) => {
        None
    };
    (keyed again $command:ident, $kept:ident, $now:ident) => {
        Again::again($command, $kept, $now).map(Response::from)
    };
    (once again $command:ident, $kept:ident, $now:ident) => {{
        let _ = $command;
        Err(Refusal::KeyUsed.into())
    }};
}

macro_rules! commands {
    ($($command:ident -> $answer:ty, $key:ident;)*) => {
        /// One of the commands that there are. A tag is a place in the list.
        #[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
        pub enum Command {
            // (`self::`, because bincode's derive names the field after the place where the type begins.)
            $($command(self::$command),)*
        }

        $(
            impl From<$command> for Command {
                fn from(command: $command) -> Self {
                    Command::$command(command)
                }
            }

            impl Act for $command {
                type Answer = $answer;
            }
        )*

        impl Command {
            pub fn traits(&self) -> Traits {
                match self {
                    $(Command::$command(_) => <$command as Rules>::TRAITS,)*
                }
            }

            /// Whether it may come with an idempotency key.
            pub fn takes_key(&self) -> bool {
                match self {
                    $(Command::$command(_) => key!($key),)*
                }
            }

            /// What is wrong with it in itself, whatever the state. Brings its fields into canonical form.
            pub fn check(&mut self) -> Result<(), Rejection> {
                match self {
                    $(Command::$command(command) => Rules::check(command),)*
                }
            }

            /// `keep`: the answer is to be remembered under a key.
            pub(crate) fn apply<V: View>(self, context: &mut Context<'_, V>, keep: bool) -> Result<Ran, Stop> {
                match self {
                    $(Command::$command(command) => {
                        let done = Rules::apply(command, context)?;
                        let kept = keep.then(|| key!($key keep $command, &done.answer, context.now_ms())).flatten();
                        Ok(Ran { response: done.answer.into(), replayed: done.replayed, kept })
                    })*
                }
            }

            pub(crate) fn again<V: View>(&self, kept: Decided, now: &mut Replay<'_, V>) -> Result<Response, Stop> {
                match self {
                    $(Command::$command(command) => key!($key again command, kept, now),)*
                }
            }
        }
    };
}

// Tags are never reused: new commands go to the end.
//
// `keyed`: what is decided under an idempotency key is answered again. `once`: a session's token is told once, to whoever
// signed in, and who has signed out can ask nothing again; and what the nodes themselves propose, they propose until it is so.
commands! {
    CreateUser -> User, keyed;
    UpdateUser -> User, keyed;
    DeleteUser -> Deleted, keyed;
    CreateRoom -> Room, keyed;
    UpdateRoom -> Room, keyed;
    DeleteRoom -> Deleted, keyed;
    PutMember -> Joined, keyed;
    RemoveMember -> Deleted, keyed;
    SendMessages -> SendAnswer, keyed;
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
}
