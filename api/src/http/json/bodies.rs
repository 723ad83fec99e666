//! The types into which a node parses request bodies that contain arbitrary JSON or lists.
//!
//! Each has the same fields as the type of the same name in `wire`, which describes it in `/openapi.json`. The `wire`
//! types build trees and unbounded lists. These types do not.

use quorate_client::wire;
use quorate_state_machine::accounts::user_data::VALUE_BYTES_MAX;
use quorate_state_machine::bus::consumers::DELIVERIES_MAX;
use quorate_state_machine::bus::txn::{CONDITIONS_MAX, OPERATIONS_MAX};
use quorate_state_machine::chat::files::MESSAGE_FILES_MAX;
use quorate_state_machine::chat::mentions::MENTION_IDS_MAX;
use quorate_state_machine::chat::messages::buttons::{BUTTONS_MAX, OPTIONS_MAX};
use quorate_state_machine::chat::signals;
use quorate_state_machine::limits::{
    ATTRIBUTES_BYTES_MAX, BATCH_MESSAGES_MAX, LOCK_DATA_BYTES_MAX, MESSAGE_ATTRIBUTES_BYTES_MAX, NEW_ROOM_MEMBERS_MAX,
    RECEIPT_ROOMS_MAX,
};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::lists::{List, Map, Set};
use super::raw::{CanonicalObject, CanonicalValue, LastWins};
use super::{OnlyObject, non_null, nullable};

pub(crate) type Attributes = CanonicalObject<ATTRIBUTES_BYTES_MAX>;
pub(crate) type MessageAttributes = CanonicalObject<MESSAGE_ATTRIBUTES_BYTES_MAX>;
pub(crate) type LockData = CanonicalValue<LOCK_DATA_BYTES_MAX>;
pub(crate) type SignalData = CanonicalValue<{ signals::DATA_BYTES_MAX }>;
pub(crate) type StoredValue = CanonicalValue<VALUE_BYTES_MAX>;
pub(crate) type Files = List<String, MESSAGE_FILES_MAX>;
pub(crate) type Buttons = List<OnlyObject<Button>, BUTTONS_MAX>;
pub(crate) type Messages = List<OnlyObject<BatchPost>, BATCH_MESSAGES_MAX>;
pub(crate) type Operations = List<LastWins<TxnOperation>, OPERATIONS_MAX>;
type Deliveries = List<String, { DELIVERIES_MAX as usize }>;
/// A set of event names from a request. It stores at most one more name than the number of valid event names. A set of
/// that size must contain an invalid name, so the request can be refused without storing the rest.
type Events = Set<{ wire::CHANGE_KINDS.len() }>;

/// A message to send, in a batch or alone. Its serialised form is hashed into the idempotency fingerprint of a
/// WebSocket request.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BatchPost {
    pub(crate) text: String,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) client_id: Option<String>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) kind: Option<String>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) reply_to: Option<u64>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) attributes: Option<MessageAttributes>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) sender: Option<String>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) sent_at: Option<String>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) html: Option<String>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) assistant: Option<String>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) interrupted: bool,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) thread: Option<u64>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) mentions: Option<wire::Mentions>,
    #[serde(default, skip_serializing_if = "List::is_empty")]
    pub(crate) files: Files,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) streaming: bool,
    #[serde(default, skip_serializing_if = "List::is_empty")]
    pub(crate) buttons: Buttons,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct MessagePatch {
    #[serde(deserialize_with = "non_null")]
    pub(crate) text: Option<String>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) mentions: Option<wire::Mentions>,
    #[serde(deserialize_with = "nullable")]
    pub(crate) attributes: Option<Option<MessageAttributes>>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) files: Option<Files>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) streaming: Option<bool>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) buttons: Option<Buttons>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Button {
    pub(crate) id: String,
    pub(crate) label: String,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) style: Option<wire::ButtonStyle>,
    #[serde(default, deserialize_with = "non_null", skip_serializing_if = "Option::is_none")]
    pub(crate) options: Option<List<OnlyObject<ButtonOption>, OPTIONS_MAX>>,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ButtonOption {
    pub(crate) id: String,
    pub(crate) label: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewSignal {
    #[serde(rename = "type")]
    pub(crate) type_: String,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) to: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) data: Option<SignalData>,
}

/// Used for messages that the node creates itself.
impl From<wire::Post> for BatchPost {
    fn from(post: wire::Post) -> Self {
        let json = serde_json::to_string(&post).expect("a message is serializable");
        serde_json::from_str(&json).expect("both types have the same fields")
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PostBatch {
    pub(crate) messages: Messages,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewUser {
    pub(crate) user: String,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) display_name: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) email: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) password: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) attributes: Option<Attributes>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewRoom {
    pub(crate) room: String,
    pub(crate) kind: wire::RoomKind,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) title: Option<String>,
    #[serde(default)]
    pub(crate) members: List<String, NEW_ROOM_MEMBERS_MAX>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) listed: Option<bool>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) attributes: Option<Attributes>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) members_may: Option<MembersMay>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct MembersMay {
    pub(crate) add: bool,
    pub(crate) pin: bool,
    pub(crate) topic: bool,
    pub(crate) mention_room: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewUserGroup {
    pub(crate) members: List<String, MENTION_IDS_MAX>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Receipts {
    pub(crate) rooms: Map<wire::Receipt, RECEIPT_ROOMS_MAX>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NewData {
    pub(crate) value: StoredValue,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PushTarget {
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) url: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) web_push: Option<LastWins<WebPush>>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) phone: Option<OnlyObject<Phone>>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) secret: Option<String>,
    #[serde(default)]
    pub(crate) exclusive: bool,
    #[serde(default)]
    pub(crate) at_least_once: bool,
    #[serde(default)]
    pub(crate) all_events: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Phone {
    pub(crate) app: String,
    pub(crate) token: String,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) voip_token: Option<String>,
}

/// A browser's push subscription. Unknown fields are ignored.
#[derive(Deserialize)]
pub(crate) struct WebPush {
    pub(crate) endpoint: String,
    pub(crate) keys: OnlyObject<wire::WebPushKeys>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct NotificationSettings {
    pub(crate) level: wire::NotificationLevel,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) quiet_hours: Option<LastWins<wire::QuietHours>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AcquireLock {
    pub(crate) owner: String,
    pub(crate) ttl_ms: u64,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) wait_ms: Option<u64>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) mode: Option<wire::LockMode>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) data: Option<LockData>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PutCandidate {
    pub(crate) ttl_ms: u64,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) data: Option<LockData>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PutInstance {
    pub(crate) address: String,
    pub(crate) ttl_ms: u64,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) health: Option<wire::InstanceHealth>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) attributes: Option<Attributes>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PutRecord {
    pub(crate) value: StoredValue,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) ttl_ms: Option<u64>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub(crate) struct PutGroup {
    #[serde(deserialize_with = "non_null")]
    pub(crate) position: Option<String>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) room: Option<String>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) events: Option<Events>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) visibility_ms: Option<u64>,
    #[serde(deserialize_with = "non_null")]
    pub(crate) attempts_max: Option<u32>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Acknowledge {
    pub(crate) ids: Deliveries,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ExtendDeliveries {
    pub(crate) ids: Deliveries,
    pub(crate) visibility_ms: u64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Nack {
    pub(crate) ids: Deliveries,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) delay_ms: Option<u64>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) reason: Option<String>,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Requeue {
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) positions: Option<Deliveries>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct PutHook {
    pub(crate) url: String,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) room: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) events: Option<Events>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Txn {
    #[serde(rename = "if", default)]
    pub(crate) conditions: List<LastWins<wire::TxnCondition>, CONDITIONS_MAX>,
    pub(crate) then: Operations,
    #[serde(rename = "else", default)]
    pub(crate) otherwise: Operations,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct TxnOperation {
    pub(crate) method: wire::TxnMethod,
    pub(crate) path: String,
    #[serde(default, deserialize_with = "non_null")]
    pub(crate) body: Option<Box<RawValue>>,
}
