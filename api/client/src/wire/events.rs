//! What the events of streams carry as `data`, for those who read the OpenAPI document. Nothing here has values: a field of
//! [`RoomEvents`] or [`FeedEvents`] stands for the event of its name.

use schemars::JsonSchema;

use super::{Edited, Election, LockStatus, Message, Presence, Redacted, Role, Room, Summary, User, schema};

/// The events of `GET /v1/rooms/{room}/stream`. A property has the name of an event, and the schema of its `data`.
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

/// The events of `GET /v1/stream`, of `GET /v1/sync`, and of a socket that follows. A property has the name of an event,
/// and the schema of its `data`.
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
    pub typing: TypingEvent,
    pub presence: Presence,
    pub data: DataEvent,
    pub session: SessionEvent,
    pub bookmark: FeedPlace,
    pub slow_consumer: FeedPlace,
    pub expired: FeedExpired,
}

/// The events of `GET /v1/locks/{lock}/stream`. A property has the name of an event, and the schema of its `data`.
#[derive(Debug, JsonSchema)]
pub struct LockEvents {
    pub lock: LockStatus,
}

/// The events of `GET /v1/elections/{election}/stream`. A property has the name of an event, and the schema of its `data`.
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
    /// How many users react with this key now.
    pub count: u64,
    /// `true`: the user took the reaction back.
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

/// Somebody joined, left, has another role or another name, or was banned.
#[derive(Debug, JsonSchema)]
pub struct MemberEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    #[schemars(with = "schema::Name")]
    pub user: String,
    /// Absent: the user is no member now.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<Role>,
    /// The name until now.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Name")]
    pub was: Option<String>,
    /// `false`: a ban was lifted.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub banned: Option<bool>,
    /// The room, if it is the caller who joined. Only in a feed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub summary: Option<Summary>,
}

/// The room as it is now, or that it was deleted.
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
    /// `true`.
    pub deleted: bool,
}

/// Up to which change the reader has been told.
#[derive(Debug, JsonSchema)]
pub struct RoomPlace {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The position is no longer kept.
#[derive(Debug, JsonSchema)]
pub struct RoomExpired {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    /// Read the history, then resume here.
    pub oldest: String,
}

/// The caller has read more on another device, or something else has changed what is unread.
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
    /// Up to here they are counted.
    #[schemars(with = "schema::Seq")]
    pub last_seq: u64,
    /// The caller wants no notifications.
    pub muted: bool,
}

/// How far a member has got and read the messages.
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
    /// `false`: the caller may not join any more.
    pub invited: bool,
}

/// A changed profile, or that any may have changed: then ask again for those that you show.
#[derive(Debug, JsonSchema)]
#[serde(untagged)]
pub enum UserEvent {
    Changed(Box<User>),
    All(AllUsers),
}

#[derive(Debug, JsonSchema)]
pub struct AllUsers {
    /// `true`.
    pub all: bool,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The caller has blocked somebody, or no longer.
#[derive(Debug, JsonSchema)]
pub struct BlockedEvent {
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    pub blocked: bool,
}

/// Forget it after 6 seconds.
#[derive(Debug, JsonSchema)]
pub struct TypingEvent {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub typing: bool,
}

/// The caller changed a value of `/v1/me/data`.
#[derive(Debug, JsonSchema)]
pub struct DataEvent {
    pub key: String,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// A session of the caller has ended.
#[derive(Debug, JsonSchema)]
pub struct SessionEvent {
    #[schemars(with = "schema::Rev")]
    pub session: u64,
    /// `true`.
    pub ended: bool,
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// Up to which change the reader has been told.
#[derive(Debug, JsonSchema)]
pub struct FeedPlace {
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
}

/// The position is no longer kept: begin again with the overview.
#[derive(Debug, JsonSchema)]
pub struct FeedExpired {
    #[schemars(with = "schema::Rev")]
    pub rev: u64,
    pub oldest: String,
}
