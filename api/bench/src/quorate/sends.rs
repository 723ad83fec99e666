//! Workloads that send messages, singly or in batches.

use std::fmt::Write;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::{BufMut, Bytes, BytesMut};
use quorate_client::{Error, Level};
use reqwest::header::{HeaderMap, HeaderName, HeaderValue};
use reqwest::{Method, Url};
use serde::Deserialize;

use super::fixture::Fixture;
use super::http::{Http, encode, parse};
use super::readers::Readers;
use super::scatter;
use super::socket::Sockets;
use super::text::{Content, Texts};
use crate::target::{Call, Done, Fault, Target, VerifyError};

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
/// The bytes reserved in a frame for the id and the idempotency key.
const FRAME_EXTRA_BYTES: usize = 96;

/// The transport for requests.
#[derive(Debug, Clone)]
pub enum Transport {
    /// HTTP requests, each with its own connection or sharing one over HTTP/2.
    Http(Arc<Http>),
    /// WebSockets, with many requests at a time on each.
    Sockets(Arc<Sockets>),
}

/// The state shared by the send workloads: the rooms, the texts and the transport.
#[derive(Debug)]
pub(crate) struct Senders {
    pub(crate) stage: Arc<Fixture>,
    pub(crate) texts: Texts,
    transport: PreparedTransport,
    /// Whether each request has an idempotency key.
    keyed: bool,
    /// The highest seq of each room that a single send was acknowledged with.
    pub(crate) acknowledged: Arc<[AtomicU64]>,
}

/// A transport with the prepared parts of its requests.
#[derive(Debug)]
enum PreparedTransport {
    Http {
        http: Arc<Http>,
        /// The URLs, indexed by room and then by node.
        urls: Vec<Vec<Url>>,
        /// The request headers of each user.
        headers: Vec<HeaderMap>,
    },
    Sockets {
        sockets: Arc<Sockets>,
        /// For each room, the fixed text with which every WebSocket frame for that room begins. The request id is
        /// appended to it.
        heads: Vec<String>,
    },
}

impl PreparedTransport {
    fn new(transport: Transport, stage: &Fixture, batch: bool) -> Self {
        match transport {
            Transport::Http(http) => {
                let last = if batch { "/batch" } else { "" };
                let path = |room| format!("/v1/rooms/{}/messages{last}", encode(&stage.room(room)));
                Self::Http {
                    urls: (0..stage.rooms()).map(|room| http.urls(&path(room))).collect(),
                    headers: http.headers_by_user(stage),
                    http,
                }
            }
            Transport::Sockets(sockets) => {
                let kind = if batch { "send_batch" } else { "send" };
                let head = |room| {
                    let room = serde_json::Value::from(stage.room(room));
                    format!(r#"{{"type":"{kind}","room":{room},"id":""#)
                };
                Self::Sockets {
                    heads: (0..stage.rooms()).map(head).collect(),
                    sockets,
                }
            }
        }
    }
}

/// An acknowledged message: its room, its seq, and the number from which its text was generated.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SentMessage {
    room: usize,
    seq: u64,
    number: u64,
}

impl SentMessage {
    pub(crate) fn room(&self) -> usize {
        self.room
    }

    pub(crate) fn seq(&self) -> u64 {
        self.seq
    }

    pub(crate) fn number(&self) -> u64 {
        self.number
    }
}

#[derive(Deserialize)]
struct Sent {
    seq: u64,
}

#[derive(Deserialize)]
struct SentBatch {
    first_seq: u64,
    last_seq: u64,
}

impl Senders {
    pub(crate) fn new(transport: Transport, stage: Arc<Fixture>, keyed: bool, batch: bool) -> Self {
        Self {
            texts: stage.texts(),
            transport: PreparedTransport::new(transport, &stage, batch),
            keyed,
            acknowledged: (0..stage.rooms()).map(|_| AtomicU64::new(0)).collect(),
            stage,
        }
    }

    /// Returns the room for this operation number.
    fn room_of(&self, number: u64) -> usize {
        (scatter(number) % self.stage.rooms() as u64) as usize
    }

    async fn post(&self, call: Call, room: usize, content: Content) -> Result<Bytes, Fault> {
        let key = self.keyed.then(random_key);
        match &self.transport {
            PreparedTransport::Http { http, urls, headers } => {
                let url = urls[room][call.client % http.nodes()].clone();
                let mut headers = &headers[call.client % headers.len()];
                let with_key;
                if let Some(key) = key {
                    with_key = {
                        let mut own = headers.clone();
                        own.insert(IDEMPOTENCY_KEY, HeaderValue::from_str(&key).expect("digits are ASCII"));
                        own
                    };
                    headers = &with_key;
                }
                let body = self.texts.body(content);
                http.request(call.client, Method::POST, url, headers, body).await
            }
            PreparedTransport::Sockets { sockets, heads } => {
                let head = heads[room].as_bytes();
                let mut frame =
                    BytesMut::with_capacity(head.len() + self.texts.capacity_for(content) + FRAME_EXTRA_BYTES);
                frame.put_slice(head);
                // The operation number can serve as the request id, because it is unique within the run.
                let id = call.number;
                write!(frame, "{id}\",").expect("writing to memory cannot fail");
                if let Some(key) = key {
                    write!(frame, "\"idempotency_key\":\"{key}\",").expect("writing to memory cannot fail");
                }
                self.texts.put(&mut frame, content);
                frame.put_u8(b'}');
                sockets.request(call.client, id, frame.freeze()).await
            }
        }
    }

    /// Sends one message with the text for `number`, and returns its room and seq.
    pub(crate) async fn send_as(&self, call: Call, number: u64) -> Result<SentMessage, Fault> {
        let room = self.room_of(call.number);
        let answer = self.post(call, room, Content::Message(number)).await?;
        let Sent { seq } = parse(&answer)?;
        self.acknowledged[room].fetch_max(seq, Ordering::Relaxed);
        Ok(SentMessage { room, seq, number })
    }

    /// Checks that the message exists with the text that was sent.
    pub(crate) async fn read_back(&self, placed: &SentMessage) -> Result<(), VerifyError> {
        let room = self.stage.room(placed.room);
        let found = self
            .stage
            .client()
            .message(&room, placed.seq, Level::Linearizable)
            .await;
        match found {
            Ok(message)
                if message
                    .text
                    .as_deref()
                    .is_some_and(|text| self.texts.is(text, placed.number)) =>
            {
                Ok(())
            }
            Ok(message) => Err(VerifyError::Lie(format!(
                "message {} of {room} was sent with a text that encodes the number {:x}, but its text is {:?}",
                placed.seq,
                placed.number,
                message.text.map(|text| text.chars().take(40).collect::<String>())
            ))),
            Err(error @ Error::Refused(_)) => Err(VerifyError::Lie(format!(
                "message {} of {room} was acknowledged but cannot be read: {error}",
                placed.seq
            ))),
            Err(error) => Err(VerifyError::Unread(error.to_string())),
        }
    }
}

/// Returns a random key in the form of a UUID, as the client library does. Keys that count upwards would be stored next
/// to each other, which is cheaper.
fn random_key() -> String {
    let (a, b, c, d, e): (u32, u16, u16, u16, u64) = rand::random();
    format!("{a:08x}-{b:04x}-{c:04x}-{d:04x}-{:012x}", e >> 16)
}

/// The `send` workload, which sends one message per request.
#[derive(Debug)]
pub struct Sends(Senders);

impl Sends {
    pub fn new(transport: Transport, stage: Arc<Fixture>, keyed: bool) -> Self {
        Self(Senders::new(transport, stage, keyed, false))
    }

    /// Opens `count` streams that follow these sends. They are spread over the rooms, the users and the nodes.
    ///
    /// # Errors
    /// Fails if not all streams can be opened.
    #[doc(hidden)]
    pub async fn readers(&self, http: Arc<Http>, count: usize) -> anyhow::Result<Readers> {
        Readers::open(http, &self.0.stage, count, self.0.acknowledged.clone()).await
    }
}

impl Target for Sends {
    type Receipt = SentMessage;

    fn kinds(&self) -> &'static [&'static str] {
        &["send"]
    }

    async fn perform(&self, call: Call) -> Result<Done<SentMessage>, Fault> {
        self.0
            .send_as(call, call.number)
            .await
            .map(|placed| Done::one(Some(placed)))
    }

    async fn read_back(&self, placed: &SentMessage) -> Result<(), VerifyError> {
        self.0.read_back(placed).await
    }
}

/// The `batch` workload, which sends `size` messages per request.
#[derive(Debug)]
pub struct Batches {
    senders: Senders,
    size: u64,
}

impl Batches {
    pub fn new(transport: Transport, stage: Arc<Fixture>, keyed: bool, size: u64) -> Self {
        Self {
            senders: Senders::new(transport, stage, keyed, true),
            size,
        }
    }
}

impl Target for Batches {
    /// The first and last message of a batch.
    type Receipt = [SentMessage; 2];

    fn kinds(&self) -> &'static [&'static str] {
        &["batch"]
    }

    async fn perform(&self, call: Call) -> Result<Done<[SentMessage; 2]>, Fault> {
        let room = self.senders.room_of(call.number);
        let first = call.number * self.size;
        let content = Content::Batch {
            first,
            count: self.size,
        };
        let answer = self.senders.post(call, room, content).await?;
        let SentBatch { first_seq, last_seq } = parse(&answer)?;
        if last_seq - first_seq + 1 != self.size {
            let room = self.senders.stage.room(room);
            return Err(Fault::Wrong(format!(
                "{} messages to {room} were acknowledged as seqs {first_seq} to {last_seq}",
                self.size
            )));
        }
        let receipt = [(first_seq, first), (last_seq, first + self.size - 1)];
        Ok(Done {
            units: self.size,
            ..Done::one(Some(receipt.map(|(seq, number)| SentMessage { room, seq, number })))
        })
    }

    async fn read_back(&self, ends: &[SentMessage; 2]) -> Result<(), VerifyError> {
        for placed in ends {
            self.senders.read_back(placed).await?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
