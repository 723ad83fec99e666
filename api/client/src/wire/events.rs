//! The schemas of the `data` in stream events. These types exist only for the OpenAPI document and are never
//! instantiated. Each field of [`RoomEvents`] or [`FeedEvents`] describes the event with that name.

use schemars::JsonSchema;

use super::{
    Delta, Edited, Election, LockStatus, Message, Presence, Redacted, Role, Room, Signal, Summary, User, schema,
};

/// The events of `GET /v1/rooms/{room}/stream`. Each property is named after an event and describes its `data`.
#[derive(Debug, JsonSchema)]
pub struct RoomEvents {
    pub message: Message,
    pub edit: Edited,
    pub redact: Redacted,
    pub reaction: ReactionEvent,
    pub pin: PinEvent,
    pub member: MemberEvent,
    pub room: RoomEvent,
    pub bookmark: RoomPlace,
    pub slow_consumer: RoomPlace,
    pub expired: RoomExpired,
}

/// The events of `GET /v1/stream`, `GET /v1/sync`, and a WebSocket after `follow`. Each property is named after an
/// event and describes its `data`.
#[derive(Debug, JsonSchema)]
pub struct FeedEvents {
    pub message: Message,
    pub edit: Edited,
    pub redact: Redacted,
    pub reaction: ReactionEvent,
    pub pin: PinEvent,
    pub member: MemberEvent,
    pub room: RoomEvent,
    pub left: RoomPlace,
    pub read: ReadEvent,
    pub receipt: ReceiptEvent,
    pub invitation: InvitationEvent,
    pub user: UserEvent,
    pub blocked: BlockedEvent,
    pub press: super::Press,
    pub typing: TypingEvent,
    pub presence: Presence,
    /// Only with `with=deltas`.
    pub delta: Delta,
    /// Only with `with=signals`.
    pub signal: Signal,
    pub data: DataEvent,
    pub session: SessionEvent,
    pub bookmark: FeedPlace,
    pub slow_consumer: FeedPlace,
    pub expired: FeedExpired,
}

/// The events of `GET /v1/locks/{lock}/stream`. Each property is named after an event and describes its `data`.
#[derive(Debug, JsonSchema)]
pub struct LockEvents {
    pub lock: LockStatus,
}

/// The events of `GET /v1/elections/{election}/stream`. Each property is named after an event and describes its `data`.
#[derive(Debug, JsonSchema)]
pub struct ElectionEvents {
    pub election: Election,
}

#[derive(Debug, JsonSchema)]
pub struct ReactionEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
    pub key: String,
    #[schemars(with = "schema::Name")]
    pub user: String,
    /// The number of users who currently have this reaction.
    pub count: u64,
    /// `true` if the user removed the reaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub removed: Option<bool>,
}

#[derive(Debug, JsonSchema)]
pub struct PinEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
    pub pinned: bool,
}

/// A user joined or left the room, changed role or name, or was banned or unbanned.
#[derive(Debug, JsonSchema)]
pub struct MemberEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::Name")]
    pub user: String,
    /// The user's role. Absent if the user is not a member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// The user's previous name, after a rename.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub was: Option<String>,
    /// `true` if the user was banned, or `false` if a ban was lifted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub banned: Option<bool>,
    /// The room's summary, if the caller is the user who joined. Only in a feed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<Summary>,
}

/// The room's current state, or a notice that it was deleted.
#[derive(Debug, JsonSchema)]
#[serde(untagged)]
pub enum RoomEvent {
    Changed(Box<Room>),
    Deleted(RoomDeleted),
}

#[derive(Debug, JsonSchema)]
pub struct RoomDeleted {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// Always `true`.
    pub deleted: bool,
}

/// The room and the revision up to which its events have been delivered.
#[derive(Debug, JsonSchema)]
pub struct RoomPlace {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The stream's position has expired, so the events after it cannot be delivered.
#[derive(Debug, JsonSchema)]
pub struct RoomExpired {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// The node's current position. Read the room's history, then resume from this position.
    pub oldest: String,
}

/// The caller's unread counts have changed, for example after reading on another device.
#[derive(Debug, JsonSchema)]
pub struct ReadEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::Seq")]
    pub read: u64,
    pub unread: u64,
    pub mentions: u64,
    pub thread_unread: u64,
    pub thread_mentions: u64,
    /// The number of messages that were edited to mention the caller after the caller had read them. The caller's next
    /// read receipt resets this count.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub edit_mentions: Option<u64>,
    /// The caller's notification level for this room, if one is set. `muted` overrides it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub level: Option<crate::wire::NotificationLevel>,
    /// The seq up to which `unread` and `mentions` are counted.
    #[schemars(with = "schema::Seq")]
    pub last_seq: u64,
    /// Whether the caller has turned off notifications for this room.
    pub muted: bool,
    /// The seq of the first message that counts in `unread`. Absent if there is none. Open the room there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub first_unread: Option<u64>,
    /// If the caller has marked the room as unread, the seq of the first message to read again.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::MessageSeq")]
    pub marked_unread: Option<u64>,
}

/// The message numbers up to which a member has received and read the room's messages.
#[derive(Debug, JsonSchema)]
pub struct ReceiptEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Seq")]
    pub delivered: u64,
    #[schemars(with = "schema::Seq")]
    pub read: u64,
}

#[derive(Debug, JsonSchema)]
pub struct InvitationEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// Whether the caller is invited. `false` means that the invitation has ended.
    pub invited: bool,
}

/// A changed user profile, or a notice that any profile may have changed. After a notice, reload the profiles that you
/// display.
#[derive(Debug, JsonSchema)]
#[serde(untagged)]
pub enum UserEvent {
    Changed(Box<User>),
    All(AllUsers),
}

#[derive(Debug, JsonSchema)]
pub struct AllUsers {
    /// Always `true`.
    pub all: bool,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The caller has blocked or unblocked a user.
#[derive(Debug, JsonSchema)]
pub struct BlockedEvent {
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    pub blocked: bool,
}

/// A user started or stopped typing. Discard the indicator after 6 seconds unless it is repeated.
#[derive(Debug, JsonSchema)]
pub struct TypingEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub typing: bool,
}

/// The caller changed a value under `/v1/me/data`. When the caller's scheduled messages change, this event is sent with
/// the key `scheduled-messages`. For their notification preferences, the key is `notification-preferences`.
#[derive(Debug, JsonSchema)]
pub struct DataEvent {
    pub key: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// One of the caller's sessions has ended.
#[derive(Debug, JsonSchema)]
pub struct SessionEvent {
    #[schemars(with = "schema::Rev")]
    pub session: u64,
    /// Always `true`.
    pub ended: bool,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The revision up to which the feed's events have been delivered.
#[derive(Debug, JsonSchema)]
pub struct FeedPlace {
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The feed cannot resume, because the requested position is too old. Load `/v1/overview` again, and open the feed at
/// the position that it returns.
#[derive(Debug, JsonSchema)]
pub struct FeedExpired {
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    pub oldest: String,
}
