//! The types that commands and queries return: users, rooms, members and messages, with names resolved. The stored form
//! (versioned rows, with ids instead of names) is private to this crate.

use bincode::{Decode, Encode};

use crate::engine::codec::Since;
use crate::engine::streaming::Streaming;
use crate::ids::{FencingToken, Revision, RoomId, Seq, UserId};

/// A user's role in the whole store. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub enum UserRole {
    #[default]
    User,
    /// A program, such as a bot. It has a user's rights and may also use the bus (the APIs for services, such as the
    /// change feed).
    Service,
    /// An administrator, who has the same rights as root.
    Admin,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct User {
    pub user: String,
    pub id: UserId,
    pub display_name: String,
    pub email: Option<String>,
    /// A JSON object as text.
    pub attributes: Option<String>,
    /// Milliseconds since the Unix epoch, by the leader's wall clock. For display only.
    pub created_at_ms: u64,
    pub rev: Revision,
    pub role: Since<4, UserRole>,
    /// The user's picture: a URL or a file id.
    pub avatar: Since<4, Option<String>>,
    /// Whether the rights of guests apply to the user.
    pub guest: Since<5, bool>,
    pub bot: Since<5, bool>,
}

impl UserRole {
    /// Returns the role's name in the API.
    pub fn word(self) -> &'static str {
        match self {
            UserRole::User => "user",
            UserRole::Service => "service",
            UserRole::Admin => "admin",
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum RoomKind {
    Public,
    Group,
    Direct,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Room {
    pub room: String,
    pub id: RoomId,
    pub kind: RoomKind,
    pub title: Option<String>,
    /// A JSON object as text.
    pub attributes: Option<String>,
    pub created_at_ms: u64,
    /// A user's name, or `root`.
    pub created_by: String,
    /// The seq of the oldest retained message, or 0 while the room is empty.
    pub first_seq: Seq,
    pub last_seq: Seq,
    pub member_count: u64,
    pub rev: Revision,
    /// Who may join. `None` means the default for the room's kind.
    pub join: Since<4, Option<Join>>,
    pub retention: Since<4, Option<Retention>>,
    pub posting: Since<5, Posting>,
    /// Whether this is a native group whose members read only what was sent while they were members.
    #[doc(hidden)]
    pub hides_history: Since<6, bool>,
    #[doc(hidden)]
    pub is_archived: Since<6, bool>,
    /// Whether the room is in the directory. `None` means that it is if anybody may join.
    #[doc(hidden)]
    pub listed: Since<7, Option<bool>>,
    #[doc(hidden)]
    pub is_encrypted: Since<7, bool>,
    #[doc(hidden)]
    pub members_may: Since<7, MembersMay>,
    #[doc(hidden)]
    pub has_matrix_call: Since<7, bool>,
}

/// What a room allows its plain members besides writing. Guests get none of it.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct MembersMay {
    pub add: bool,
    pub pin: bool,
    pub topic: bool,
    pub mention_room: bool,
}

impl MembersMay {
    /// Returns the fields in their order.
    pub fn flags(self) -> [bool; 4] {
        [self.add, self.pin, self.topic, self.mention_room]
    }
}

impl From<[bool; 4]> for MembersMay {
    fn from([add, pin, topic, mention_room]: [bool; 4]) -> Self {
        Self {
            add,
            pin,
            topic,
            mention_room,
        }
    }
}

impl Room {
    /// Returns whether this is a direct room that was made for three or more users.
    #[doc(hidden)]
    pub fn is_group_chat(&self) -> bool {
        is_group_chat(self.kind, &self.room, self.member_count)
    }
}

/// No user has the id 0, so the name of a pair's room never begins like this.
pub(crate) const GROUP_CHAT_PREFIX: &str = "direct:0";

/// Returns whether a room is a group chat. Its size tells if an admin has brought it back under another name.
pub(crate) fn is_group_chat(kind: RoomKind, name: &str, members: u64) -> bool {
    let ids = name.strip_prefix(GROUP_CHAT_PREFIX).filter(|ids| ids.starts_with(':'));
    kind == RoomKind::Direct && (members > 2 || ids.is_some_and(|ids| ids.matches(':').count() > 2))
}

/// Who may write in a room, and how often.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct Posting {
    pub send: Senders,
    /// The time that a user must wait between two messages. 0 turns slow mode off.
    pub slow_ms: u64,
}

/// Who may send and edit messages in a room. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub enum Senders {
    /// Everybody who may read the room.
    #[default]
    All,
    Members,
    /// Owners and moderators.
    Moderators,
}

/// Who may become a member of a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Join {
    Open,
    /// Only invited users.
    Invite,
}

/// Limits on the messages that a room keeps. A message is removed when it exceeds either limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Encode, Decode)]
pub struct Retention {
    /// The maximum age of a message, on the replicated clock.
    pub age_ms: Option<u64>,
    /// The maximum number of messages. The newest ones are kept.
    pub messages: Option<u64>,
}

/// A member's role in a room. Tags are never reused, so add a new role at the end and order it with [`Role::rank`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Role {
    Member,
    Moderator,
    Owner,
}

impl Role {
    /// Returns the role's rank. A higher rank has more rights.
    pub fn rank(self) -> u8 {
        match self {
            Role::Member => 10,
            Role::Moderator => 20,
            Role::Owner => 30,
        }
    }

    /// Returns the role's name in the API.
    pub fn word(self) -> &'static str {
        match self {
            Role::Member => "member",
            Role::Moderator => "moderator",
            Role::Owner => "owner",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Member {
    pub user: String,
    pub role: Role,
    pub joined_at_ms: u64,
    /// The room's last_seq when the user joined.
    pub joined_seq: Seq,
    pub rev: Revision,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Message {
    pub room: String,
    pub seq: Seq,
    pub rev: Revision,
    /// A user's name, or `root`. The messages of a deleted user keep that user's name.
    pub sender: String,
    pub sent_at_ms: u64,
    pub kind: String,
    /// Absent after a redaction.
    pub text: Option<String>,
    pub client_id: Option<String>,
    pub reply_to: Option<Seq>,
    /// A JSON object as text.
    pub attributes: Option<String>,
    pub edited_at_ms: Option<u64>,
    pub redacted_at_ms: Option<u64>,
    /// The sender's id, which stays valid if the name passes to another user. `None` if the response came from another
    /// node while the cluster version is below 4.
    pub sender_id: Since<4, Option<UserId>>,
    /// The root message of the thread that this message replies in.
    pub thread: Since<4, Option<Seq>>,
    /// The mentioned users. See [`crate::Mentions::of_text`].
    pub mentions: Since<4, Option<String>>,
    /// The running total of the room's messages that count as unread, up to and including this one.
    pub count: Since<4, u64>,
    /// The attached files in packed form. See [`crate::chat::files::unpack`].
    pub files: Since<4, Vec<u8>>,
    pub streaming: Since<5, Streaming>,
    /// Whether an edit has ever changed the attributes or the files.
    pub has_edited_extras: Since<5, bool>,
    #[doc(hidden)]
    pub is_forward: Since<7, bool>,
    #[doc(hidden)]
    pub assistant: Since<7, Option<String>>,
    /// See [`crate::chat::messages::buttons::unpack`].
    #[doc(hidden)]
    pub buttons: Since<7, Vec<u8>>,
    #[doc(hidden)]
    pub node_data: Since<7, Option<String>>,
}

/// A message that borrows its fields from the state or from a [`Message`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct MessageRef<'a> {
    pub room: &'a str,
    pub seq: Seq,
    pub rev: Revision,
    pub sender: &'a str,
    pub sender_id: Option<UserId>,
    pub sent_at_ms: u64,
    pub kind: &'a str,
    pub text: Option<&'a str>,
    pub client_id: Option<&'a str>,
    pub reply_to: Option<Seq>,
    pub attributes: Option<&'a str>,
    pub edited_at_ms: Option<u64>,
    pub redacted_at_ms: Option<u64>,
    pub thread: Option<Seq>,
    pub mentions: Option<&'a str>,
    pub count: u64,
    pub files: &'a [u8],
    pub streaming: Streaming,
    pub has_edited_extras: bool,
    #[doc(hidden)]
    pub is_forward: bool,
    #[doc(hidden)]
    pub assistant: Option<&'a str>,
    #[doc(hidden)]
    pub buttons: &'a [u8],
    #[doc(hidden)]
    pub node_data: Option<&'a str>,
}

impl MessageRef<'_> {
    pub fn to_message(&self) -> Message {
        let owned = |text: Option<&str>| text.map(str::to_owned);
        Message {
            room: self.room.to_owned(),
            seq: self.seq,
            rev: self.rev,
            sender: self.sender.to_owned(),
            sent_at_ms: self.sent_at_ms,
            kind: self.kind.to_owned(),
            text: owned(self.text),
            client_id: owned(self.client_id),
            reply_to: self.reply_to,
            attributes: owned(self.attributes),
            edited_at_ms: self.edited_at_ms,
            redacted_at_ms: self.redacted_at_ms,
            sender_id: Since(self.sender_id),
            thread: Since(self.thread),
            mentions: Since(owned(self.mentions)),
            count: Since(self.count),
            files: Since(self.files.to_vec()),
            streaming: Since(self.streaming),
            has_edited_extras: Since(self.has_edited_extras),
            is_forward: Since(self.is_forward),
            assistant: Since(owned(self.assistant)),
            buttons: Since(self.buttons.to_vec()),
            node_data: Since(owned(self.node_data)),
        }
    }
}

impl Message {
    pub fn borrowed(&self) -> MessageRef<'_> {
        MessageRef {
            room: &self.room,
            seq: self.seq,
            rev: self.rev,
            sender: &self.sender,
            sender_id: self.sender_id.0,
            sent_at_ms: self.sent_at_ms,
            kind: &self.kind,
            text: self.text.as_deref(),
            client_id: self.client_id.as_deref(),
            reply_to: self.reply_to,
            attributes: self.attributes.as_deref(),
            edited_at_ms: self.edited_at_ms,
            redacted_at_ms: self.redacted_at_ms,
            thread: self.thread.0,
            mentions: self.mentions.0.as_deref(),
            count: self.count.0,
            files: &self.files.0,
            streaming: self.streaming.0,
            has_edited_extras: self.has_edited_extras.0,
            is_forward: self.is_forward.0,
            assistant: self.assistant.0.as_deref(),
            buttons: &self.buttons.0,
            node_data: self.node_data.0.as_deref(),
        }
    }
}

/// An earlier text of a message.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct MessageRevision {
    /// The revision that set this text.
    pub rev: Revision,
    pub text: String,
    /// The time of the send or edit that set this text.
    pub at_ms: u64,
}

/// A lock as queries return it. Its times are on the replicated clock.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Lock {
    pub lock: String,
    pub holder: Option<LockHolder>,
    /// The waiters in order of arrival, at most [`crate::limits::LOCK_WAITERS_LISTED_MAX`] of them.
    pub queue: Vec<LockWaiter>,
    /// The total number of waiters, including those not listed in `queue`.
    pub waiters: u32,
    pub last_token: FencingToken,
    pub rev: Revision,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LockHolder {
    pub owner: String,
    pub token: FencingToken,
    pub expires_ms: u64,
    /// A JSON value as text.
    pub data: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct LockWaiter {
    pub owner: String,
    /// The time at which the wait began.
    pub asked_ms: u64,
}

/// The status of a wait for a lock.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum LockWait {
    Waiting,
    Granted {
        token: FencingToken,
        expires_ms: u64,
    },
    /// The wait timed out or was abandoned, or the lock was granted and has since been lost or released.
    Over,
}
