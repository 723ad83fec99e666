//! The schemas of the `data` in changes, deliveries, dead letters and hook events. These types exist only for the
//! OpenAPI document and are never instantiated.

use schemars::JsonSchema;

use super::events::{MemberEvent, PinEvent, ReactionEvent, RoomEvent};
use super::{Edited, Message, Record, Redacted, User, schema};

/// Each field is named after one of [`super::CHANGE_KINDS`] and describes its `data`.
#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct ChangeData {
    pub message: Message,
    pub edit: Edited,
    pub redact: Redacted,
    pub reaction: ReactionEvent,
    pub pin: PinEvent,
    pub member: MemberEvent,
    pub room: RoomEvent,
    pub room_deleted: RoomDeletion,
    pub receipt: ReceiptChange,
    pub user: UserChange,
    pub account: AccountChange,
    pub report: NoData,
    pub files: NoData,
    pub record: RecordChange,
    pub lock: LockChange,
    pub election: ElectionChange,
    pub service: ServiceChange,
    pub press: super::Press,
}

#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct RoomDeletion {
    #[schemars(with = "schema::Name")]
    pub room: String,
    pub room_id: u64,
}

/// The message numbers up to which a member has received and read the room's messages.
#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct ReceiptChange {
    #[schemars(with = "schema::Name")]
    pub room: String,
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Seq")]
    pub delivered: u64,
    #[schemars(with = "schema::Seq")]
    pub read: u64,
}

/// The user's current profile, or a notice that the user was deleted.
#[derive(Debug, JsonSchema)]
#[serde(untagged)]
#[non_exhaustive]
pub enum UserChange {
    Changed(Box<User>),
    Deleted(UserDeletion),
}

#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct UserDeletion {
    pub user_id: u64,
    /// Always `true`.
    pub deleted: bool,
}

/// A user's sessions, private data or invitations have changed.
#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct AccountChange {
    pub user_id: u64,
    /// `sessions`, `data` or `invitations`.
    pub part: String,
}

/// An object without known fields.
#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct NoData {}

/// The record's current value, or a notice that it was deleted.
#[derive(Debug, JsonSchema)]
#[serde(untagged)]
#[non_exhaustive]
pub enum RecordChange {
    Changed(Box<Record>),
    Deleted(RecordDeletion),
}

#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct RecordDeletion {
    #[schemars(with = "schema::Name")]
    pub collection: String,
    #[schemars(with = "schema::RecordKey")]
    pub key: String,
    /// Always `true`.
    pub deleted: bool,
}

#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct LockChange {
    #[schemars(with = "schema::Name")]
    pub lock: String,
}

#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct ElectionChange {
    #[schemars(with = "schema::Name")]
    pub election: String,
}

#[derive(Debug, JsonSchema)]
#[non_exhaustive]
pub struct ServiceChange {
    #[schemars(with = "schema::Name")]
    pub service: String,
    #[schemars(with = "schema::Name")]
    pub instance: String,
}
