//! Parses the request in a WebSocket frame, as strictly as an HTTP body.

use std::borrow::Cow;
use std::time::Duration;

use bytes::Bytes;
use http::Method;
use quorate_client::wire::{FeedExtra, Mentions};
use quorate_service::config::REQUEST_TIMEOUT_MAX_MS;
use quorate_service::error::truncate_detail;
use quorate_service::sync::hub::Extras;
use quorate_service::sync::presence::WATCHED_MAX;
use quorate_state_machine::chat::messages::clear_text::IfUnencrypted;
use quorate_state_machine::chat::streaming::Chunk;
use quorate_state_machine::limits::KEY_BYTES_MAX;
use quorate_state_machine::{Command, Conditions, Idempotency, Position, Revision, Seq, fields};
use serde::{Deserialize, Serialize};

use crate::http::json::bodies::{BatchPost, Buttons, Files, MessageAttributes, Messages, PostBatch};
use crate::http::json::lists::List;
use crate::http::json::{self, non_null};
use crate::http::problem::{Problem, quotable};
use crate::http::sending::MessagesToSend;
use crate::http::{checks, fingerprint, headers, percent};

/// A parsed and validated request frame.
#[derive(Debug)]
pub(super) struct Frame {
    /// The id chosen by the client. The response repeats it.
    pub(super) id: String,
    pub(super) request: FrameRequest,
}

#[derive(Debug)]
pub(super) enum FrameRequest {
    Ping,
    Follow(FollowRequest),
    Send(Box<SendRequest>),
    Append { room: String, seq: Seq, chunk: Chunk },
}

/// A request to follow the user feed.
#[derive(Debug)]
pub(super) struct FollowRequest {
    pub(super) position: Option<Position>,
    /// The users whose presence events the client wants.
    pub(super) watches: Vec<String>,
    pub(super) extras: Extras,
}

/// A request to send messages, with the data that HTTP would carry in the path, headers and body.
#[derive(Debug)]
pub(super) struct SendRequest {
    pub(super) command: Command,
    pub(super) conditions: Conditions,
    pub(super) idempotency: Option<Idempotency>,
    pub(super) timeout: Option<Duration>,
}

/// The error for a frame that was rejected, with the frame's id if it has a valid one.
#[derive(Debug)]
pub(super) struct RejectedFrame {
    pub(super) id: Option<String>,
    pub(super) problem: Problem,
}

/// The JSON of a frame. It is one flat struct, so that serde can parse it in one pass without buffering.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Fields<'a> {
    #[serde(borrow)]
    id: Cow<'a, str>,
    #[serde(borrow, rename = "type")]
    type_: Cow<'a, str>,
    #[serde(default, deserialize_with = "non_null")]
    room: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    text: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    client_id: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    kind: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    reply_to: Option<u64>,
    #[serde(default, deserialize_with = "non_null")]
    attributes: Option<MessageAttributes>,
    #[serde(default, deserialize_with = "non_null")]
    thread: Option<u64>,
    #[serde(default, deserialize_with = "non_null")]
    mentions: Option<Mentions>,
    #[serde(default, deserialize_with = "non_null")]
    files: Option<Files>,
    #[serde(default, deserialize_with = "non_null")]
    buttons: Option<Buttons>,
    #[serde(default, deserialize_with = "non_null")]
    messages: Option<Messages>,
    #[serde(default, deserialize_with = "non_null")]
    idempotency_key: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    if_lock: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    if_match: Option<u64>,
    #[serde(default, deserialize_with = "non_null")]
    if_unencrypted: Option<bool>,
    #[serde(default, deserialize_with = "non_null")]
    timeout_ms: Option<u64>,
    #[serde(default, deserialize_with = "non_null")]
    position: Option<String>,
    #[serde(default, deserialize_with = "non_null")]
    presence: Option<List<String, WATCHED_MAX>>,
    #[serde(default, deserialize_with = "non_null")]
    with: Option<List<FeedExtra, 2>>,
    #[serde(default, deserialize_with = "non_null")]
    streaming: Option<bool>,
    #[serde(default, deserialize_with = "non_null")]
    seq: Option<u64>,
    #[serde(default, deserialize_with = "non_null")]
    offset: Option<u64>,
}

/// The fields that are still extracted for the error response when the whole frame cannot be parsed.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Head {
    id: Option<String>,
    #[serde(rename = "type")]
    type_: Option<String>,
}

impl Head {
    fn of(text: &str) -> Self {
        json::parse_object(text).unwrap_or_default()
    }

    /// Returns the id if it is valid. An invalid id is not echoed to the client.
    fn id(&self) -> Option<String> {
        self.id.clone().filter(|id| is_id(id))
    }
}

/// Extracts only the id, for a frame that is rejected without being parsed.
pub(super) fn id_of(text: &str) -> Option<String> {
    Head::of(text).id()
}

const TYPES: &str = "send, send_batch, append, follow and ping";

impl Frame {
    pub(super) fn parse(text: &str) -> Result<Self, RejectedFrame> {
        let fields: Fields<'_> = json::parse_object(text).map_err(|error| {
            let head = Head::of(text);
            let problem = match &head.type_ {
                // Report the unknown type, not the unknown fields that come with it.
                Some(type_) if !matches!(type_.as_str(), "send" | "send_batch" | "append" | "follow" | "ping") => {
                    unknown_type(type_)
                }
                _ => Problem::bad_request(truncate_detail(format_args!("failed to read the frame: {error}"))),
            };
            RejectedFrame { id: head.id(), problem }
        })?;
        let id = fields.id.clone().into_owned();
        if !is_id(&id) {
            let problem = Problem::bad_request(format!("id must have 1 to {KEY_BYTES_MAX} visible ASCII characters"));
            return Err(RejectedFrame { id: None, problem });
        }
        match fields.into_request() {
            Ok(ask) => Ok(Self { id, request: ask }),
            Err(problem) => Err(RejectedFrame { id: Some(id), problem }),
        }
    }
}

fn unknown_type(type_: &str) -> Problem {
    Problem::bad_request(format!("unknown type {:?}: the types are {TYPES}", quotable(type_)))
}

/// Returns whether `id` is valid. Ids appear in the node's logs, so the rules for idempotency keys and request ids
/// apply.
fn is_id(id: &str) -> bool {
    (1..=KEY_BYTES_MAX).contains(&id.len()) && id.bytes().all(|byte| byte.is_ascii_graphic())
}

impl Fields<'_> {
    fn into_request(self) -> Result<FrameRequest, Problem> {
        let has_more_than_text = self.streaming.is_some()
            || self.client_id.is_some()
            || self.kind.is_some()
            || self.reply_to.is_some()
            || self.attributes.is_some()
            || self.thread.is_some()
            || self.mentions.is_some()
            || self.buttons.is_some()
            || self.files.is_some();
        let has_message = self.text.is_some() || has_more_than_text;
        let conditional = self.idempotency_key.is_some()
            || self.if_lock.is_some()
            || self.if_match.is_some()
            || self.if_unencrypted.is_some()
            || self.timeout_ms.is_some();
        let is_bare = !(has_message || conditional || self.room.is_some() || self.messages.is_some());
        match &*self.type_ {
            "send" | "send_batch" | "append" | "ping" if self.position.is_some() => {
                Err(misplaced("position", "follow"))
            }
            "send" | "send_batch" | "append" | "ping" if self.presence.is_some() => {
                Err(misplaced("presence", "follow"))
            }
            "send" | "send_batch" | "append" | "ping" if self.with.is_some() => Err(misplaced("with", "follow")),
            "send" | "send_batch" | "follow" | "ping" if self.seq.is_some() => Err(misplaced("seq", "append")),
            "send" | "send_batch" | "follow" | "ping" if self.offset.is_some() => Err(misplaced("offset", "append")),
            "append" if has_more_than_text || conditional || self.messages.is_some() => Err(Problem::bad_request(
                "an `append` frame may have only the fields `id`, `room`, `seq`, `offset` and `text`",
            )),
            "append" => self.into_append(),
            "send" if self.messages.is_some() => Err(misplaced("messages", "send_batch")),
            "send" => self.into_send().map(FrameRequest::Send),
            "send_batch" if has_message => Err(Problem::bad_request(
                "in a frame of type send_batch, message fields must be inside the messages array",
            )),
            "send_batch" => self.into_batch().map(FrameRequest::Send),
            "ping" | "follow" if !is_bare => Err(Problem::bad_request(
                "a `ping` frame may have only the field `id`, and a `follow` frame only `id`, `position`, \
                 `presence` and `with`",
            )),
            "ping" => Ok(FrameRequest::Ping),
            "follow" => {
                let position = self.position.map(|text| text.parse());
                let position = position.transpose();
                let position = position.map_err(|_| {
                    Problem::bad_request(
                        "the frame's `position` is not valid: use a position from an earlier response or event",
                    )
                })?;
                Ok(FrameRequest::Follow(FollowRequest {
                    position,
                    watches: self.presence.unwrap_or_default().0,
                    extras: self.with.map(|with| Extras::of(&with.0)).unwrap_or_default(),
                }))
            }
            other => Err(unknown_type(other)),
        }
    }

    fn into_append(self) -> Result<FrameRequest, Problem> {
        let offset = self.offset.ok_or_else(|| missing("offset"))?;
        let chunk = Chunk::new(offset, self.text.ok_or_else(|| missing("text"))?);
        let room = self.room.ok_or_else(|| missing("room"))?;
        checks::name("room", &room)?;
        let seq = Seq(self.seq.ok_or_else(|| missing("seq"))?);
        Ok(FrameRequest::Append { room, seq, chunk })
    }

    fn into_send(mut self) -> Result<Box<SendRequest>, Problem> {
        let message = BatchPost {
            text: self.text.take().ok_or_else(|| missing("text"))?,
            client_id: self.client_id.take(),
            kind: self.kind.take(),
            reply_to: self.reply_to,
            attributes: self.attributes.take(),
            thread: self.thread,
            mentions: self.mentions.take(),
            files: self.files.take().unwrap_or_default(),
            buttons: self.buttons.take().unwrap_or_default(),
            streaming: self.streaming.unwrap_or_default(),
            ..BatchPost::default()
        };
        let canonical = self.idempotency_key.is_some().then(|| canonical(&message));
        let outgoing = MessagesToSend::one(message)?;
        self.finish(outgoing, "", canonical)
    }

    fn into_batch(mut self) -> Result<Box<SendRequest>, Problem> {
        let messages = self.messages.take().ok_or_else(|| missing("messages"))?;
        let batch = PostBatch { messages };
        let canonical = self.idempotency_key.is_some().then(|| canonical(&batch));
        let outgoing = MessagesToSend::batch(batch)?;
        self.finish(outgoing, "/batch", canonical)
    }

    /// Validates the fields that HTTP would carry in the path and headers (400), and builds the `Send`.
    fn finish(
        self,
        outgoing: MessagesToSend,
        below: &str,
        canonical: Option<Bytes>,
    ) -> Result<Box<SendRequest>, Problem> {
        let room = self.room.ok_or_else(|| missing("room"))?;
        let timeout = self.timeout_ms.map(|ms| {
            headers::timeout_of_ms(ms).ok_or_else(|| {
                Problem::bad_request(format!(
                    "timeout_ms must be a number from 1 to {REQUEST_TIMEOUT_MAX_MS}"
                ))
            })
        });
        let if_lock = self.if_lock.map(|lock| {
            headers::lock(&lock).ok_or_else(|| Problem::bad_request("if_lock must be NAME;token=N (NAME URL-encoded)"))
        });
        let conditions = Conditions {
            if_match: self.if_match.map(Revision),
            if_none_match: false,
            if_lock: if_lock.transpose()?,
            ..Conditions::default()
        };
        checks::name("room", &room)?;
        let idempotency = self.idempotency_key.zip(canonical).map(|(key, body)| {
            fields::idempotency_key(&key).map_err(Problem::refused)?;
            // The fingerprint detects whether an idempotency key is reused for a different request. Use the fingerprint
            // of the equivalent HTTP request, so that a client can retry over either transport.
            let request = fingerprint::Request {
                method: &Method::POST,
                path: &format!("/v1/rooms/{}/messages{below}", percent::encode(&room)),
                query: None,
                conditions: &conditions,
                body: &body,
            };
            let fingerprint = fingerprint::of(&request);
            Ok::<_, Problem>(Idempotency { key, fingerprint })
        });
        Ok(Box::new(SendRequest {
            idempotency: idempotency.transpose()?,
            command: match self.if_unencrypted {
                Some(true) if outgoing.has_extras() => {
                    return Err(Problem::bad_request(
                        "html, assistant, buttons, interrupted: an import cannot depend on encryption",
                    ));
                }
                Some(true) => IfUnencrypted::around(outgoing.into_command(room)?),
                _ => outgoing.into_command(room)?,
            },
            conditions,
            timeout: timeout.transpose()?,
        }))
    }
}

/// Serializes a body as compact JSON with the fields in declaration order, for the hash that identifies a repeated
/// request (its fingerprint). Field order and white space in the frame therefore do not affect the fingerprint.
fn canonical(body: &impl Serialize) -> Bytes {
    serde_json::to_vec(body)
        .expect("a request body can always be serialized")
        .into()
}

fn missing(field: &str) -> Problem {
    Problem::bad_request(format!("failed to read the frame: missing field `{field}`"))
}

fn misplaced(field: &str, type_: &str) -> Problem {
    Problem::bad_request(format!("{field} is allowed only in a frame of type {type_}"))
}

#[cfg(test)]
mod tests {
    use quorate_client::wire::NewMessage;
    use quorate_client::wire::socket::{SendConditions, SocketRequest};
    use quorate_state_machine::SendMessages;

    use super::*;

    fn send(text: &str) -> SendRequest {
        match Frame::parse(text).unwrap().request {
            FrameRequest::Send(send) => *send,
            other => panic!("{other:?}"),
        }
    }

    fn refused(text: &str) -> (Option<String>, &'static str) {
        let unread = Frame::parse(text).map(|frame| panic!("{frame:?}")).unwrap_err();
        (unread.id, unread.problem.code())
    }

    #[test]
    fn errors_carry_the_frame_id_if_it_is_valid() {
        for text in [
            "",
            "{",
            "[]",
            "null",
            "\"x\"",
            r#"{"type":"ping"}"#,
            r#"{"id":"","type":"ping"}"#,
            r#"{"id":"a b","type":"ping"}"#,
            r#"{"id":7,"type":"ping"}"#,
            r#"{"id":"x","id":"x","type":"ping"}"#,
        ] {
            assert_eq!(refused(text), (None, "bad_request"), "{text}");
        }
        let long = "x".repeat(129);
        for rest in [
            r#""type":"subscribe","room":"hall","after":3"#,
            r#""type":"frob""#,
            r#""type":"ping","text":"a""#,
            r#""type":"ping","room":"hall""#,
            r#""type":"send","room":"hall""#,
            r#""type":"send","text":"a""#,
            r#""type":"send","room":"hall","text":null"#,
            r#""type":"send","room":"hall","text":1"#,
            r#""type":"send","room":"hall","text":"a","x":1"#,
            r#""type":"send","room":"hall","text":"a","text":"a""#,
            r#""type":"send","room":"a b","text":"a""#,
            r#""type":"send","room":"hall","text":"a","client_id":"""#,
            r#""type":"send","room":"hall","text":"a","timeout_ms":0"#,
            r#""type":"send","room":"hall","text":"a","timeout_ms":60001"#,
            r#""type":"send","room":"hall","text":"a","if_lock":"a""#,
            r#""type":"send","room":"hall","text":"a","if_match":-1"#,
            r#""type":"send","room":"hall","text":"a","sender":"ann""#,
            r#""type":"send","room":"hall","text":"a","messages":[]"#,
            r#""type":"send_batch","room":"hall","text":"a""#,
            r#""type":"send_batch","room":"hall","messages":[]"#,
            r#""type":"send_batch","room":"hall","messages":[["a"]]"#,
            &format!(r#""type":"send","room":"hall","text":"a","idempotency_key":"{long}""#),
        ] {
            let (id, code) = refused(&format!(r#"{{"id":"x",{rest}}}"#));
            assert_eq!((id.as_deref(), code), (Some("x"), "bad_request"), "{rest}");
        }
        let large = format!(
            r#"{{"id":"x","type":"send","room":"a b","text":"{}"}}"#,
            "a".repeat(65537)
        );
        assert_eq!(refused(&large).1, "too_large", "the size is checked before the fields");
    }

    #[test]
    fn the_error_names_an_unknown_type() {
        let unread = Frame::parse(r#"{"id":"x","type":"subscribe","room":"hall","after":3}"#).unwrap_err();
        let problem = unread.problem.into_socket_error("r").problem.problem;
        assert!(problem.detail.contains("subscribe"), "{}", problem.detail);
    }

    /// The client crate and the server agree on the frames, and the fingerprint equals that of the HTTP request.
    #[test]
    fn frames_of_the_client_crate_are_parsed() {
        let message = NewMessage {
            text: "hi".to_owned(),
            client_id: Some("c-1".to_owned()),
            ..NewMessage::default()
        };
        let conditions = SendConditions {
            idempotency_key: Some("k-1"),
            if_lock: Some("deploy;token=7"),
            if_match: Some(42),
            timeout_ms: Some(100),
        };
        let request = SocketRequest::Send {
            id: "17",
            room: "张",
            message: &message,
            conditions,
        };
        let text = serde_json::to_string(&request).unwrap();
        let SendRequest {
            command,
            conditions,
            idempotency,
            timeout,
        } = send(&text);
        let Command::SendMessages(SendMessages { room, messages, batch }) = command else {
            panic!("{command:?}")
        };
        assert_eq!((room.as_str(), messages.len(), batch), ("张", 1, false));
        assert_eq!(
            (messages[0].text.as_str(), timeout),
            ("hi", Some(Duration::from_millis(100)))
        );
        assert_eq!(conditions.if_match, Some(Revision(42)));
        let of_http = fingerprint::Request {
            method: &Method::POST,
            path: "/v1/rooms/%E5%BC%A0/messages",
            query: None,
            conditions: &conditions,
            body: &Bytes::from_static(br#"{"text":"hi","client_id":"c-1"}"#),
        };
        let idempotency = idempotency.unwrap();
        assert_eq!(
            (idempotency.key.as_str(), idempotency.fingerprint),
            ("k-1", fingerprint::of(&of_http))
        );
    }

    /// Released versions compute a request's idempotency fingerprint from the client crate's types. This version must
    /// get the same result, because a retry may reach a node of either version.
    #[test]
    fn the_fingerprint_matches_the_client_types() {
        let body = r#"{"messages":[{"text":"a"},{"files":["f"],"mentions":["ada"],"thread":2,"sent_at":"t","sender":"s",
            "attributes":{"z":1e2,"a":{"y":"\u00e9","b":1,"b":2}},"reply_to":1,"kind":"k","client_id":"c","text":"b"}]}"#;
        let theirs: quorate_client::wire::PostBatch = serde_json::from_str(body).unwrap();
        assert_eq!(
            canonical(&json::parse_object::<PostBatch>(body).unwrap()),
            canonical(&theirs)
        );
    }

    #[test]
    fn field_order_and_white_space_do_not_change_the_fingerprint() {
        let one = r#"{"id":"1","type":"send","room":"r","text":"a","kind":"notice","idempotency_key":"k"}"#;
        let two = r#"{ "idempotency_key":"k", "kind":"notice", "text":"a", "room":"r", "type":"send", "id":"2" }"#;
        assert_eq!(send(one).idempotency, send(two).idempotency);
        let other = one.replace("notice", "system");
        assert_ne!(send(one).idempotency, send(&other).idempotency);
    }
}
