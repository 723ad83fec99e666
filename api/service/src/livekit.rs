//! The LiveKit server of Element Call: its setting, its access tokens, and the part of its room service that nodes use.

use std::fmt;
use std::time::Duration;

use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use jsonwebtoken::{EncodingKey, Header};
use reqwest::Url;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::{Value, json};

use crate::auth::apps::is_secure;
use crate::outgoing::SendError;
use crate::service::Service;

/// Each participant knows a text and its signature, and could guess a shorter secret. LiveKit asks for the same length.
const SECRET_BYTES_MIN: usize = 32;
/// How long a token opens a connection. LiveKit gives new tokens to those who are connected.
const TOKEN_TTL_S: i64 = 600;
/// LiveKit keeps a room this long before anybody has joined, and after all have left.
const EMPTY_ROOM_S: u32 = 300;
const DEPARTURE_S: u32 = 20;
/// The limits of one request to the room service. Beyond them, it fails.
const TIMEOUT: Duration = Duration::from_secs(5);
const ANSWER_BYTES_MAX: usize = 16 << 20;

#[derive(Clone, PartialEq, Eq)]
pub struct LiveKit {
    /// Begins with `wss://` or `ws://`, and has no final slash.
    url: String,
    key: String,
    secret: String,
}

impl fmt::Debug for LiveKit {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.redacted())
    }
}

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
            Self::Send(_) => "unreachable",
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
    /// Parses `wss://KEY:SECRET@HOST`. The error never quotes the text.
    pub fn parse(text: &str) -> Result<Self, String> {
        let malformed = || "write wss:// and then KEY:SECRET@HOST, with LiveKit's API key and secret".to_owned();
        let (scheme, rest) = text.trim().split_once("://").ok_or_else(malformed)?;
        let (credentials, address) = rest.rsplit_once('@').ok_or_else(malformed)?;
        let (key, secret) = credentials.split_once(':').ok_or_else(malformed)?;
        let url = Url::parse(&format!("{scheme}://{address}")).map_err(|_| malformed())?;
        let is_plain = url.query().is_none() && url.fragment().is_none();
        let is_word = credentials.bytes().all(|byte| byte.is_ascii_graphic());
        if !matches!(scheme, "wss" | "ws") || key.is_empty() || !is_plain || !is_word {
            return Err(malformed());
        }
        if secret.len() < SECRET_BYTES_MIN {
            return Err(format!(
                "the secret has fewer than {SECRET_BYTES_MIN} characters: make one with `openssl rand -hex 32`"
            ));
        }
        let server = Self {
            url: url.as_str().trim_end_matches('/').to_owned(),
            key: key.to_owned(),
            secret: secret.to_owned(),
        };
        match is_secure(&server.http_url()) {
            true => Ok(server),
            false => Err("browsers need wss://, except on localhost".to_owned()),
        }
    }

    /// Returns the value of the setting, with the secret.
    pub fn to_setting(&self) -> String {
        self.with_secret(&self.secret)
    }

    pub fn redacted(&self) -> String {
        self.with_secret("(secret)")
    }

    fn with_secret(&self, secret: &str) -> String {
        self.url.replacen("://", &format!("://{}:{secret}@", self.key), 1)
    }

    /// Returns the URL to which clients connect.
    pub fn url(&self) -> &str {
        &self.url
    }

    fn http_url(&self) -> String {
        self.url.replacen("ws", "http", 1)
    }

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

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "0123456789/abcdef+0123456789:abc@def=";

    #[test]
    fn the_secret_is_taken_as_it_is_and_never_shown() {
        let text = format!("wss://API1:{SECRET}@rtc.example.org/sfu");
        let server = LiveKit::parse(&format!("{text}/\n")).unwrap();
        assert_eq!((server.secret.as_str(), server.to_setting()), (SECRET, text));
        assert_eq!(server.http_url(), "https://rtc.example.org/sfu");
        assert_eq!(format!("{server:?}"), "wss://API1:(secret)@rtc.example.org/sfu");
        for (text, expected) in [
            ("wss://rtc.example.org".to_owned(), "write wss://"),
            (format!("https://k:{SECRET}@a.test"), "write wss://"),
            (format!("wss://:{SECRET}@a.test"), "write wss://"),
            (format!("wss://k: {SECRET}@a.test"), "write wss://"),
            (format!("wss://k:{SECRET}@a.test?x"), "write wss://"),
            (format!("ws://k:{SECRET}@a.test"), "browsers need wss://"),
            ("wss://devkey:secret@a.test".to_owned(), "fewer than 32"),
        ] {
            let why = LiveKit::parse(&text).unwrap_err();
            assert!(why.contains(expected) && !why.contains(SECRET), "{why}");
        }
    }
}
