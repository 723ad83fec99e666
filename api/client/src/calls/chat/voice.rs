//! The JSON of voice and video calls. Clients that have WebRTC make the calls, such as the one for JavaScript.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::wire::schema;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct NewCall {
    #[schemars(with = "schema::Peer")]
    pub peer: String,
    /// Whether the call starts with cameras on.
    #[serde(default)]
    pub video: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct CallPeer {
    #[schemars(with = "schema::Peer")]
    pub peer: String,
}

/// A running call.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Call {
    #[schemars(with = "schema::Name")]
    pub room: String,
    /// The seq of the message that represents the call in the room.
    #[schemars(with = "schema::MessageSeq")]
    pub seq: u64,
    pub video: bool,
    /// In the order in which they joined.
    pub participants: Vec<CallParticipant>,
    /// How much longer the call rings for the user who made this request, or 0.
    pub ring_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct CallParticipant {
    #[schemars(with = "schema::Name")]
    pub user: String,
    pub user_id: u64,
    #[schemars(with = "schema::Peer")]
    pub peer: String,
}

impl CallParticipant {
    pub fn new(user: String, user_id: u64, peer: String) -> Self {
        Self { user, user_id, peer }
    }
}

/// What an `RTCPeerConnection` needs to reach the other participants.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct Ice {
    pub ice_servers: Vec<IceServer>,
    /// Whether all media must go through a TURN server.
    pub relay_only: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[non_exhaustive]
pub struct IceServer {
    pub urls: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub username: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub credential: Option<String>,
}

crate::endpoints! {
    pub START_CALL: POST "/v1/rooms/{room}/calls" (NewCall) -> Call;
    pub GET_CALL: GET "/v1/rooms/{room}/calls/{seq}" -> Call;
    pub JOIN_CALL: POST "/v1/rooms/{room}/calls/{seq}/join" (CallPeer) -> Call;
    pub RENEW_CALL: POST "/v1/rooms/{room}/calls/{seq}/renew" (CallPeer) -> Call;
    pub LEAVE_CALL: POST "/v1/rooms/{room}/calls/{seq}/leave" (CallPeer);
    pub DECLINE_CALL: POST "/v1/rooms/{room}/calls/{seq}/decline";
    pub GET_ICE_SERVERS: GET "/v1/calls/ice" -> Ice;
}
