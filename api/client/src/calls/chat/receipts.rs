//! Read receipts and unread counts.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::client::Client;
use crate::error::Error;
use crate::wire::{present, schema};

/// The message numbers up to which the caller has received and read a room's messages.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(extend("minProperties" = 1))]
pub struct Receipt {
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Seq")]
    pub delivered: Option<u64>,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    #[schemars(with = "schema::Seq")]
    pub read: Option<u64>,
}

/// Receipts for several rooms, by room name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct Receipts {
    #[schemars(extend("maxProperties" = 500, "propertyNames" = name_schema()))]
    pub rooms: BTreeMap<String, Receipt>,
}

fn name_schema() -> serde_json::Value {
    schema::Name::json_schema(&mut schemars::SchemaGenerator::default()).to_value()
}

/// The message numbers up to which a member has received and read a room's messages.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MemberReceipt {
    #[schemars(with = "schema::Name")]
    pub user: String,
    #[schemars(with = "schema::Seq")]
    pub delivered: u64,
    #[schemars(with = "schema::Seq")]
    pub read: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ReceiptList {
    pub receipts: Vec<MemberReceipt>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next_cursor: Option<String>,
}

/// The delivery and read status of a message.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct MessageStatus {
    /// `read` or `delivered` once that is true for all other members. Otherwise, or if there are none, `committed`.
    pub status: String,
    /// The number of members other than the sender.
    pub members: u64,
    /// The number of those members who have received the message on a device.
    pub delivered: u64,
    /// The number of those members who have read the message.
    pub read: u64,
}

/// The caller's unread counts, summed over all rooms.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AllUnread {
    /// The number of rooms with unread messages, excluding muted rooms.
    pub rooms: u64,
    /// The number of unread messages in those rooms.
    pub unread: u64,
    /// The number of unread messages that mention the caller, including those in muted rooms. Each room adds at most
    /// 100.
    pub mentions: u64,
    /// The number of unread replies in the threads that the caller follows, excluding muted rooms.
    #[serde(default)]
    pub thread_unread: u64,
    /// The number of replies that mention the caller and are unread in their thread, including those in muted rooms.
    #[serde(default)]
    pub thread_mentions: u64,
    /// The number of messages that were edited to mention the caller after the caller had read them. Absent if there
    /// are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub edit_mentions: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct UnreadMark {
    /// The seq of the first message to read again.
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
}

crate::endpoints! {
    pub PUT_RECEIPT: PUT "/v1/rooms/{room}/receipts" (Receipt);
    pub LIST_RECEIPTS: GET "/v1/rooms/{room}/receipts" -> ReceiptList;
    pub PUT_RECEIPTS: PUT "/v1/receipts" (Receipts);
    pub GET_MESSAGE_STATUS: GET "/v1/rooms/{room}/messages/{seq}/status" -> MessageStatus;
    pub GET_UNREAD: GET "/v1/unread" -> AllUnread;
    pub MARK_UNREAD: PUT "/v1/rooms/{room}/unread" (UnreadMark);
    pub UNMARK_UNREAD: DELETE "/v1/rooms/{room}/unread";
}

impl Client {
    /// Records how far the caller has received and read a room. A receipt never moves backwards. The call can take up
    /// to a second, because nodes write receipts in batches.
    pub async fn put_receipt(&self, room: &str, receipt: Receipt) -> Result<(), Error> {
        self.call(PUT_RECEIPT, [&room])?.json(&receipt).idempotent().await
    }

    /// Like `put_receipt`, for up to 500 rooms. Rooms of which the caller is not a member are ignored.
    pub async fn put_receipts(&self, receipts: &Receipts) -> Result<(), Error> {
        self.call(PUT_RECEIPTS, [])?.json(receipts).idempotent().await
    }

    /// Returns one page of the receipts of a room's members. `limit` is 1 to 500.
    pub async fn receipts(&self, room: &str, limit: u32, cursor: Option<&str>) -> Result<ReceiptList, Error> {
        self.call(LIST_RECEIPTS, [&room])?.page(limit, cursor).await
    }

    /// Returns how many members have received a message and how many have read it.
    pub async fn message_status(&self, room: &str, seq: u64) -> Result<MessageStatus, Error> {
        self.call(GET_MESSAGE_STATUS, [&room, &seq])?.await
    }

    /// Returns the caller's unread counts over all rooms, for example for a badge on an app icon.
    pub async fn unread(&self) -> Result<AllUnread, Error> {
        self.call(GET_UNREAD, [])?.await
    }

    /// Marks the room as unread from a message on, for all the caller's devices. `None` removes the mark.
    pub async fn mark_unread(&self, room: &str, from: Option<u64>) -> Result<(), Error> {
        match from {
            Some(seq) => self.call(MARK_UNREAD, [&room])?.json(&UnreadMark { seq }).await,
            None => self.call(UNMARK_UNREAD, [&room])?.await,
        }
    }
}
