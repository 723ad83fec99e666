//! The contents of the Raft log. An entry packs many commands. Each command is wrapped in an envelope with its caller
//! and conditions, because only apply checks those.

use bincode::{BorrowDecode, Decode, Encode};

use crate::engine::codec::{self, DecodeError, Kind, Since};
use crate::ids::{FencingToken, Revision, RunId, SpaceId, TokenHash};
pub use crate::lists::commands::Command;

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
