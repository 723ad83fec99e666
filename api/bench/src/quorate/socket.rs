//! Sends requests over WebSockets (`GET /v1/ws`), many at a time on each and without retries. It bypasses the client
//! library, whose extra work (ids for retries, switching to the leader) would distort the measurement.

use std::borrow::Cow;
use std::collections::HashMap;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures::{SinkExt, StreamExt};
use quorate_client::Trust;
use quorate_client::tls::{self, dial};
use quorate_client::wire::socket::SUBPROTOCOL;
use reqwest::Url;
use reqwest::header::{HeaderMap, HeaderValue, SEC_WEBSOCKET_PROTOCOL};
use serde::Deserialize;
use tokio::sync::{mpsc, oneshot};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error as WsError, Message, Utf8Bytes};
use tokio_tungstenite::{WebSocketStream, client_async};

use super::fixture::Fixture;
use super::http::{CONNECT_TIMEOUT, CONNECTION_LOST, Http, NO_CONNECTION, refusal_fault};
use crate::target::Fault;

/// The capacity of each socket's request queue. If it is full, the caller waits, which counts towards its latency.
const QUEUE: usize = 256;
/// When a socket has this many pending requests, it forgets those whose callers have stopped waiting. Until then it
/// keeps them, because their responses may still arrive.
const WAITING_MAX: usize = 4096;
/// The time-out for closing a socket.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// A set of WebSockets, each with its own task that ends when this handle is dropped. A socket connects on its first
/// request, and reconnects on the next request after losing its connection.
#[derive(Debug)]
pub struct Sockets {
    queues: Vec<mpsc::Sender<QueuedRequest>>,
}

/// A request and the channel for its response.
#[derive(Debug)]
struct QueuedRequest {
    id: u64,
    frame: Utf8Bytes,
    answer: oneshot::Sender<Result<Bytes, Fault>>,
}

/// The fields needed to route an incoming frame. The caller parses the rest.
#[derive(Deserialize)]
struct Head<'a> {
    #[serde(borrow, rename = "type")]
    kind: Cow<'a, str>,
    #[serde(borrow)]
    id: Option<Cow<'a, str>>,
    #[serde(borrow)]
    problem: Option<Refusal<'a>>,
}

#[derive(Deserialize)]
struct Refusal<'a> {
    #[serde(borrow)]
    code: Cow<'a, str>,
}

impl Sockets {
    /// Creates `sockets` sockets, assigned round-robin to the nodes and to the users.
    ///
    /// # Panics
    /// If `sockets` is 0, or if called outside a Tokio runtime.
    pub fn new(http: &Http, stage: &Fixture, sockets: usize) -> Self {
        assert!(sockets > 0, "at least one socket is required");
        let open = |socket| {
            // Each caller has one request at a time, and waits if the queue is full.
            let (orders, received) = mpsc::channel(QUEUE);
            let driver = Driver {
                node: http.url(socket, "/v1/ws"),
                headers: http.headers_of(stage, socket),
                trust: http.trust().cloned(),
                requests: received,
            };
            tokio::spawn(driver.run());
            orders
        };
        Self {
            queues: (0..sockets).map(open).collect(),
        }
    }

    /// Sends a frame with this id over the client's socket and returns the response frame. Fails on an error frame.
    pub(crate) async fn request(&self, client: usize, id: u64, frame: Bytes) -> Result<Bytes, Fault> {
        let frame = Utf8Bytes::try_from(frame).expect("frames are made of text");
        let (answer, answered) = oneshot::channel();
        let order = QueuedRequest { id, frame, answer };
        let lost = |_| Fault::code(CONNECTION_LOST);
        self.queues[client % self.queues.len()]
            .send(order)
            .await
            .map_err(|_| Fault::code(CONNECTION_LOST))?;
        answered.await.map_err(lost)?
    }
}

/// The task that drives one socket.
struct Driver {
    node: Url,
    headers: HeaderMap,
    trust: Option<Trust>,
    requests: mpsc::Receiver<QueuedRequest>,
}

impl Driver {
    async fn run(mut self) {
        while let Some(order) = self.requests.recv().await {
            match Connection::open(&self.node, &self.headers, self.trust.as_ref()).await {
                Ok(line) => self.exchange_frames(line, order).await,
                Err(fault) => {
                    // Fail the requests queued meanwhile too, since they were waiting for the same connection.
                    let mut next = Some(order);
                    while let Some(order) = next {
                        let _ = order.answer.send(Err(fault.clone()));
                        next = self.requests.try_recv().ok();
                    }
                }
            }
        }
    }

    /// Exchanges frames until the connection is lost or the `Sockets` handle is dropped.
    async fn exchange_frames(&mut self, mut connection: Connection, first: QueuedRequest) {
        let mut waiting = HashMap::new();
        put(&mut connection, &mut waiting, first);
        loop {
            // Read all incoming frames first, so that outgoing frames are flushed together.
            tokio::select! {
                biased;
                heard = connection.recv() => match heard {
                    Some(frame) => route_response(&frame, &mut waiting),
                    None => {
                        for (_, answer) in waiting {
                            let _ = answer.send(Err(Fault::code(CONNECTION_LOST)));
                        }
                        return;
                    }
                },
                order = self.requests.recv() => match order {
                    Some(order) => {
                        put(&mut connection, &mut waiting, order);
                        while let Ok(order) = self.requests.try_recv() {
                            put(&mut connection, &mut waiting, order);
                        }
                    }
                    None => return connection.close().await,
                },
            }
        }
    }
}

type Waiting = HashMap<u64, oneshot::Sender<Result<Bytes, Fault>>>;

fn put(connection: &mut Connection, waiting: &mut Waiting, order: QueuedRequest) {
    if waiting.len() >= WAITING_MAX {
        waiting.retain(|_, answer| !answer.is_closed());
    }
    connection.put(order.frame);
    waiting.insert(order.id, order.answer);
}

fn route_response(frame: &Utf8Bytes, waiting: &mut Waiting) {
    let Ok(head) = serde_json::from_str::<Head<'_>>(frame) else {
        return;
    };
    let asked = head
        .id
        .and_then(|id| id.parse().ok())
        .and_then(|id: u64| waiting.remove(&id));
    // Ignore frames that match no pending request, such as the node's initial `hello` frame.
    let Some(answer) = asked else { return };
    let _ = answer.send(match (&*head.kind, head.problem) {
        ("error", Some(problem)) => Err(Fault::code(problem.code.into_owned())),
        _ => Ok(Bytes::copy_from_slice(frame.as_bytes())),
    });
}

/// An open connection.
struct Connection {
    stream: WebSocketStream<tls::Line>,
    /// Whether some written data has not been flushed yet.
    unflushed: bool,
}

impl Connection {
    async fn open(node: &Url, headers: &HeaderMap, trust: Option<&Trust>) -> Result<Self, Fault> {
        tokio::time::timeout(CONNECT_TIMEOUT, Self::open_unbounded(node, headers, trust))
            .await
            .unwrap_or_else(|_| Err(Fault::code(NO_CONNECTION)))
    }

    async fn open_unbounded(node: &Url, headers: &HeaderMap, trust: Option<&Trust>) -> Result<Self, Fault> {
        let nobody = || Fault::code(NO_CONNECTION);
        let socket = dial(node.as_str(), trust).await.map_err(|_| nobody())?;
        let target = format!("ws{}", node.as_str().strip_prefix("http").unwrap_or(node.as_str()));
        let mut request = target.into_client_request().map_err(|_| nobody())?;
        request.headers_mut().extend(headers.clone());
        request
            .headers_mut()
            .insert(SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(SUBPROTOCOL));
        let opened = client_async(request, socket).await;
        let (stream, _) = opened.map_err(|error| match error {
            WsError::Http(response) => refusal_fault(response.status(), response.body().as_deref().unwrap_or_default()),
            _ => nobody(),
        })?;
        Ok(Self {
            stream,
            unflushed: false,
        })
    }

    /// Buffers a frame, which the next [`Connection::recv`] flushes. The number of requests in flight bounds the
    /// buffer.
    fn put(&mut self, frame: Utf8Bytes) {
        self.unflushed = true;
        // An error here also fails the next read, and is handled there.
        let _ = self.stream.start_send_unpin(Message::Text(frame));
    }

    /// Returns the next text frame, or `None` if the connection is lost. This method is cancel safe.
    async fn recv(&mut self) -> Option<Utf8Bytes> {
        std::future::poll_fn(|cx| {
            while let Poll::Ready(next) = self.stream.poll_next_unpin(cx) {
                match next {
                    Some(Ok(Message::Text(text))) => return Poll::Ready(Some(text)),
                    Some(Ok(Message::Close(_)) | Err(_)) | None => return Poll::Ready(None),
                    // A ping queues a pong, which must be flushed.
                    Some(Ok(_)) => self.unflushed = true,
                }
            }
            if self.unflushed {
                match self.stream.poll_flush_unpin(cx) {
                    Poll::Ready(Ok(())) => self.unflushed = false,
                    Poll::Ready(Err(_)) => return Poll::Ready(None),
                    Poll::Pending => {}
                }
            }
            Poll::Pending
        })
        .await
    }

    async fn close(mut self) {
        // If the node misses the close frame, it still notices that the connection has ended.
        let _ = tokio::time::timeout(CLOSE_TIMEOUT, self.stream.close(None)).await;
    }
}

#[cfg(test)]
mod tests;
