//! LiveKit's access tokens, and the part of its room service that the nodes use.

use std::time::Duration;

use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use jsonwebtoken::{EncodingKey, Header};
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use super::LiveKit;
use crate::outgoing::SendError;
use crate::service::Service;

/// How long a token opens a connection. LiveKit gives new tokens to those who are connected.
const TOKEN_TTL_S: i64 = 600;
/// LiveKit keeps a room this long before anybody has joined, and after all have left.
const EMPTY_ROOM_S: u32 = 300;
const DEPARTURE_S: u32 = 20;
/// The limits of one request to the room service. Beyond them, it fails.
const TIMEOUT: Duration = Duration::from_secs(5);
const ANSWER_BYTES_MAX: usize = 16 << 20;

/// Why a request to the room service has failed.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    #[error(transparent)]
    Send(#[from] SendError),
    #[error("it answers with the status {}", .0.as_u16())]
    Status(StatusCode),
    #[error("its answer is not that of a LiveKit server")]
    Malformed,
}

impl Failure {
    /// Returns the label of the metric, from which `quorate doctor` takes its advice.
    pub fn reason(&self) -> &'static str {
        match self {
            Self::Send(SendError::Forbidden) => "forbidden",
            // A proxy gives these statuses when the server behind it is down.
            Self::Send(_)
            | Self::Status(StatusCode::BAD_GATEWAY | StatusCode::SERVICE_UNAVAILABLE | StatusCode::GATEWAY_TIMEOUT) => {
                "unreachable"
            }
            Self::Status(StatusCode::UNAUTHORIZED) => "credentials",
            Self::Status(_) | Self::Malformed => "answer",
        }
    }
}

#[derive(Debug, Deserialize)]
pub struct Participant {
    pub identity: String,
    /// What its token has said. Participants cannot change it.
    #[serde(default)]
    pub metadata: String,
}

impl LiveKit {
    /// Returns a token with which its holder sends and receives media in one room.
    pub fn join_token(&self, service: &Service, room: &str, participant: &Participant) -> String {
        let claims = json!({ "sub": participant.identity, "metadata": participant.metadata, "video": {
            "room": room,
            "roomJoin": true,
            "canPublish": true,
            "canPublishData": true,
            "canSubscribe": true,
            "canUpdateOwnMetadata": false,
        }});
        self.sign(service, claims)
    }

    fn sign(&self, service: &Service, mut claims: Value) -> String {
        let now_s = service.replica.now().as_second();
        (claims["iss"], claims["nbf"]) = (self.key.as_str().into(), now_s.into());
        claims["exp"] = (now_s + TOKEN_TTL_S).into();
        let key = EncodingKey::from_secret(self.secret.as_bytes()).expect("the secret is long enough");
        jsonwebtoken::encode(&Header::default(), &claims, &key).expect("HS256 signs any JSON with any secret")
    }

    /// Creates the room, unless it exists.
    pub async fn create_room(&self, service: &Service, room: &str) -> Result<(), Failure> {
        let body = json!({ "name": room, "empty_timeout": EMPTY_ROOM_S, "departure_timeout": DEPARTURE_S });
        let created = self.ask::<IgnoredAny>(service, "CreateRoom", json!({ "roomCreate": true }), body);
        created.await.map(drop)
    }

    /// Returns the names of the rooms that are not empty.
    pub async fn rooms(&self, service: &Service) -> Result<Vec<String>, Failure> {
        #[derive(Deserialize)]
        struct Room {
            name: String,
            #[serde(alias = "numParticipants")]
            num_participants: Option<u64>,
        }
        #[derive(Deserialize)]
        struct Answer {
            #[serde(default)]
            rooms: Vec<Room>,
        }
        let listed = self.ask(service, "ListRooms", json!({ "roomList": true }), json!({}));
        let Answer { rooms } = listed.await?;
        let used = rooms.into_iter().filter(|room| room.num_participants != Some(0));
        Ok(used.map(|room| room.name).collect())
    }

    pub async fn participants(&self, service: &Service, room: &str) -> Result<Vec<Participant>, Failure> {
        #[derive(Deserialize)]
        struct Answer {
            #[serde(default)]
            participants: Vec<Participant>,
        }
        let listed = self.ask(service, "ListParticipants", admin_of(room), json!({ "room": room }));
        match listed.await {
            Ok(Answer { participants }) => Ok(participants),
            Err(Failure::Status(StatusCode::NOT_FOUND)) => Ok(Vec::new()),
            Err(failure) => Err(failure),
        }
    }

    /// Closes the participant's connection. A server that can revoke tokens also revokes those of this identity.
    pub async fn remove(&self, service: &Service, room: &str, identity: &str) -> Result<(), Failure> {
        let remove = |body| self.ask::<IgnoredAny>(service, "RemoveParticipant", admin_of(room), body);
        let before_s = service.replica.now().as_second() + 1;
        let mut result = remove(json!({ "room": room, "identity": identity, "revoke_token_ts": before_s })).await;
        // The server refuses a time that is far from its own clock.
        if matches!(result, Err(Failure::Status(StatusCode::BAD_REQUEST))) {
            result = remove(json!({ "room": room, "identity": identity })).await;
        }
        match result {
            Ok(_) | Err(Failure::Status(StatusCode::NOT_FOUND)) => Ok(()),
            Err(failure) => Err(failure),
        }
    }

    async fn ask<T: DeserializeOwned>(
        &self,
        service: &Service,
        method: &str,
        grant: Value,
        body: Value,
    ) -> Result<T, Failure> {
        let url = format!("{}/twirp/livekit.RoomService/{method}", self.http_url());
        let bearer = format!("Bearer {}", self.sign(service, json!({ "video": grant })));
        let headers = HeaderMap::from_iter([
            (header::AUTHORIZATION, bearer.parse().expect("a token is ASCII")),
            (header::CONTENT_TYPE, HeaderValue::from_static("application/json")),
        ]);
        let body = body.to_string().into_bytes();
        let sent = (service.outgoing).request(Method::POST, &url, headers, body, ANSWER_BYTES_MAX);
        let answered = tokio::time::timeout(TIMEOUT, Box::pin(sent)).await;
        let (head, body) = answered.map_err(|_| SendError::Unknown("operation timed out".to_owned()))??;
        if !head.status.is_success() {
            return Err(Failure::Status(head.status));
        }
        serde_json::from_slice(&body).map_err(|_| Failure::Malformed)
    }
}

fn admin_of(room: &str) -> Value {
    json!({ "roomAdmin": true, "room": room })
}
