//! Event streams of one room or of all the caller's rooms. After a lost connection, a stream resumes on any node from
//! the position of the last event that it returned, so no event is missed.

use std::time::{Duration, Instant};

use reqwest::header::{ACCEPT, HeaderName, HeaderValue};
use serde::de::DeserializeOwned;

use crate::attempt::Request;
use crate::client::Client;
use crate::endpoint::path::with_query;
use crate::error::Error;
use crate::route::backoff;
use crate::sse::{Decoder, Frame};
use crate::wire::{Edited, FeedExtra, Message, Problem, Redacted, STREAM_ALL, STREAM_ROOM};

const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");

/// The starting point of a stream.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum StreamFrom {
    /// Only new events.
    #[default]
    Now,
    /// The messages after this seq, followed by new events.
    AfterSeq(u64),
    /// All events after a position from an earlier stream.
    Position(String),
}

/// An event from a stream.
#[derive(Debug, Clone, PartialEq)]
pub struct Event {
    /// The position from which to resume after this event, on any node. See [`StreamFrom::Position`].
    pub position: Option<String>,
    pub body: EventBody,
}

#[derive(Debug, Clone, PartialEq)]
pub enum EventBody {
    Message(Box<Message>),
    /// A message was edited.
    Edited(Box<Edited>),
    /// A message's content was removed.
    Redacted(Box<Redacted>),
    /// Any other event, such as `member` or `room`, including those that later versions add.
    Change {
        event: String,
        data: serde_json::Value,
    },
    /// A progress marker without content. All events up to its position have been delivered.
    Bookmark,
}

/// An event stream that reconnects automatically, created by [`Client::stream`] or [`Client::feed`].
#[derive(Debug)]
pub struct RoomStream {
    client: Client,
    path: String,
    from: StreamFrom,
    position: Option<String>,
    connection: Option<Connection>,
    /// The number of consecutive connections that ended without delivering a frame.
    empty_connections: u32,
}

#[derive(Debug)]
struct Connection {
    response: reqwest::Response,
    decoder: Decoder,
    node: usize,
    url: String,
    has_delivered: bool,
}

impl Client {
    /// Follows the events of a room. No request is sent until [`RoomStream::next`] is called.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the room name or position is malformed.
    pub fn stream(&self, room: &str, from: StreamFrom) -> Result<RoomStream, Error> {
        self.follow(self.call(STREAM_ROOM, [&room])?.request.path, from)
    }
}

impl Client {
    /// Follows the events of all the caller's rooms, starting after `position` (usually from an overview) or from now.
    /// Besides room events, the feed has personal events such as `left`, `data` and `session`. An event may be repeated
    /// after a reconnection, which is harmless because it carries the current state.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the position is malformed.
    pub fn feed(&self, position: Option<&str>) -> Result<RoomStream, Error> {
        self.feed_with(position, &[])
    }

    /// Like [`Client::feed`], with further events. They arrive as [`EventBody::Change`].
    pub fn feed_with(&self, position: Option<&str>, extras: &[FeedExtra]) -> Result<RoomStream, Error> {
        let from = position.map_or(StreamFrom::Now, |position| StreamFrom::Position(position.to_owned()));
        let names: Vec<&str> = extras.iter().map(|extra| extra.name()).collect();
        let with = Some(names.join(",")).filter(|with| !with.is_empty());
        self.follow(self.call(STREAM_ALL, [])?.query("with", with).request.path, from)
    }

    pub(crate) fn follow(&self, path: String, from: StreamFrom) -> Result<RoomStream, Error> {
        let position = match &from {
            StreamFrom::Position(position) => {
                HeaderValue::from_str(position).map_err(|_| {
                    Error::Invalid(format!(
                        "bad position {position:?}: use a position from an earlier response or event"
                    ))
                })?;
                Some(position.clone())
            }
            _ => None,
        };
        Ok(RoomStream {
            client: self.clone(),
            path,
            from,
            position,
            connection: None,
            empty_connections: 0,
        })
    }
}

impl RoomStream {
    /// Returns the next event. A room's stream returns each event exactly once, even across reconnections to other
    /// nodes. This method is cancel safe.
    ///
    /// # Errors
    /// [`Error::Unavailable`] if no node opened the stream within the client's deadline. Call this method again to
    /// retry from the same position.
    ///
    /// [`Error::Refused`] ends the stream. The room was deleted, the caller may no longer read it, or the position has
    /// expired (410 `position_expired`).
    pub async fn next(&mut self) -> Result<Event, Error> {
        loop {
            let connection = match &mut self.connection {
                Some(connection) => connection,
                None => {
                    let opened = self.connect().await?;
                    self.connection.insert(opened)
                }
            };
            let frame = connection.decoder.next().map_err(|error| bad(error.to_string()))?;
            if let Some(frame) = frame {
                connection.has_delivered = true;
                self.empty_connections = 0;
                if let Some(event) = self.accept(frame)? {
                    return Ok(event);
                }
                continue;
            }
            let idle = self.client.options.stream_idle;
            // Only the leader is watched, so that a quiet stream costs every other node nothing but its heartbeat.
            let is_leader = self.client.shared.route().leader_id_at(connection.node).is_some();
            let received = tokio::select! {
                biased;
                chunk = tokio::time::timeout(idle, connection.response.chunk()) => chunk,
                _ = self.client.await_replacement(connection.node, &connection.url), if is_leader => Ok(Ok(None)),
            };
            match received {
                Ok(Ok(Some(bytes))) => connection.decoder.push(&bytes),
                // The connection ended, failed or went silent. A partial frame is discarded, and the next connection
                // sends it again.
                Ok(Ok(None) | Err(_)) | Err(_) => self.disconnect(),
            }
        }
    }

    /// Returns the position up to which all events have been returned, or `None` if it is not known yet.
    pub fn position(&self) -> Option<&str> {
        self.position.as_deref()
    }

    async fn connect(&mut self) -> Result<Connection, Error> {
        if self.empty_connections > 0 {
            // Back off, to avoid a tight loop with a node that accepts streams and drops them at once.
            tokio::time::sleep(backoff(self.empty_connections, rand::random_range(0.0..=1.0))).await;
        }
        let after = match (&self.position, &self.from) {
            (None, StreamFrom::AfterSeq(seq)) => Some(seq),
            _ => None,
        };
        let mut request = Request::read(with_query(self.path.clone(), "after", after))
            .header(ACCEPT, HeaderValue::from_static("text/event-stream"));
        if let Some(position) = &self.position {
            let value = HeaderValue::from_str(position).map_err(|_| {
                bad(format!(
                    "bad position {position:?}: the stream cannot be resumed from it"
                ))
            })?;
            request = request.header(LAST_EVENT_ID, value);
        }
        let opened = self.client.open(&request).await?;
        if self.position.is_none() && self.from == StreamFrom::Now {
            // Remember the position at which the first connection started, so that the stream can resume there if the
            // connection breaks before its first event.
            let began = opened.response.headers().get("x-quorate-position");
            self.position = began.and_then(|value| value.to_str().ok()).map(str::to_owned);
        }
        Ok(Connection {
            url: self.client.shared.route().url(opened.node),
            response: opened.response,
            decoder: Decoder::default(),
            node: opened.node,
            has_delivered: false,
        })
    }

    fn disconnect(&mut self) {
        if let Some(connection) = self.connection.take() {
            if !connection.has_delivered {
                self.empty_connections = self.empty_connections.saturating_add(1);
            }
            tracing::debug!(path = self.path, position = self.position, "stream ended; resuming");
            self.client
                .shared
                .route()
                .failed(connection.node, Instant::now(), Some(Duration::ZERO), 1.0);
        }
    }

    /// Converts a frame to an event. Returns `None` for a frame that only triggers a reconnect.
    fn accept(&mut self, frame: Frame) -> Result<Option<Event>, Error> {
        let body = match frame.event.as_str() {
            "message" => EventBody::Message(data(&frame)?),
            "edit" => EventBody::Edited(data(&frame)?),
            "redact" => EventBody::Redacted(data(&frame)?),
            "bookmark" => EventBody::Bookmark,
            "expired" => {
                self.connection = None;
                return Err(Error::Refused(Box::new(expired(&frame.data))));
            }
            // The node is closing the stream because this client reads too slowly. Reconnect and resume.
            "slow_consumer" => {
                self.disconnect();
                return Ok(None);
            }
            event => EventBody::Change {
                event: event.to_owned(),
                data: data(&frame)?,
            },
        };
        if frame.id.is_some() {
            self.position = frame.id;
        }
        Ok(Some(Event {
            position: self.position.clone(),
            body,
        }))
    }
}

fn data<T: DeserializeOwned>(frame: &Frame) -> Result<T, Error> {
    serde_json::from_str(&frame.data).map_err(|error| {
        bad(format!(
            "failed to parse the data of the {} event: {error}",
            frame.event
        ))
    })
}

fn bad(detail: String) -> Error {
    Error::BadResponse { detail, write: false }
}

/// Converts an `expired` event to the 410 problem that a new connection would get.
fn expired(data: &str) -> Problem {
    Problem {
        type_: "about:blank".into(),
        title: "Gone".into(),
        status: 410,
        detail: format!("the stream's position has expired: {data}"),
        code: "position_expired".into(),
        request_id: String::new(),
        retryable: false,
        outcome: "not_applied".into(),
        cause: None,
    }
}

#[cfg(test)]
mod tests;
