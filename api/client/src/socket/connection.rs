//! One WebSocket connection: opening it with a time-out, and exchanging frames.

use std::task::Poll;
use std::time::Duration;

use futures::{SinkExt, StreamExt};
use reqwest::header::{HeaderMap, HeaderValue, SEC_WEBSOCKET_PROTOCOL};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error as WsError, Message, Utf8Bytes};
use tokio_tungstenite::{WebSocketStream, client_async};

use crate::route::Hints;
use crate::tls::{self, Line, Trust};
use crate::wire::socket::{Hello, SUBPROTOCOL};
use crate::wire::{OPEN_SOCKET, Problem};

pub(super) struct Connection {
    stream: WebSocketStream<Line>,
    /// Whether some written data has not been flushed yet.
    unflushed: bool,
}

/// The reason why a connection could not be opened.
pub(super) enum OpenError {
    /// The node refused the request, and other nodes would too.
    Refused(Box<Problem>),
    Failed(String),
}

/// An incoming frame, or the reason why the connection ended.
pub(super) enum Event {
    Text(Utf8Bytes),
    /// A frame, such as a ping, that only shows that the node is alive.
    KeepAlive,
    Lost(String),
}

impl Connection {
    /// Opens a connection. `connect` limits the time to connect, and `within` the time for the WebSocket handshake and
    /// the node's `hello`.
    pub(super) async fn open(
        url: &str,
        trust: Option<&Trust>,
        identity: &HeaderMap,
        connect: Duration,
        within: Duration,
    ) -> Result<(Self, Hints), OpenError> {
        let failed = |what: &str, why: &dyn std::fmt::Display| OpenError::Failed(format!("{what}: {why}"));
        let socket = tokio::time::timeout(connect, tls::dial(url, trust))
            .await
            .map_err(|_| failed("failed to connect", &"timed out"))?
            .map_err(|error| {
                failed(
                    "failed to connect",
                    &tls::explain(&error).unwrap_or_else(|| error.to_string()),
                )
            })?;
        let target = format!("ws{}{}", url.strip_prefix("http").unwrap_or(url), OPEN_SOCKET.path);
        let mut request = target
            .into_client_request()
            .map_err(|error| failed("the node's address is not a URL", &error))?;
        request.headers_mut().extend(identity.clone());
        request
            .headers_mut()
            .insert(SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(SUBPROTOCOL));
        let begun = async {
            let (stream, response) = client_async(request, socket).await.map_err(open_error)?;
            let mut this = Self {
                stream,
                unflushed: false,
            };
            loop {
                match this.event().await {
                    Event::Text(text) => {
                        let hello: Hello = serde_json::from_str(&text)
                            .map_err(|error| failed("the node's first frame is not a valid hello", &error))?;
                        let hints = Hints {
                            node: Some(hello.node),
                            leader: Some(hello.leader),
                            ..crate::attempt::hints(response.headers())
                        };
                        return Ok((this, hints));
                    }
                    Event::KeepAlive => {}
                    Event::Lost(why) => return Err(OpenError::Failed(why)),
                }
            }
        };
        tokio::time::timeout(within, begun)
            .await
            .unwrap_or_else(|_| Err(failed("failed to open a WebSocket", &"timed out")))
    }

    /// Buffers a frame, which the next [`Connection::event`] flushes. The limit on sends in flight bounds the buffer.
    pub(super) fn put(&mut self, frame: Utf8Bytes) {
        self.unflushed = true;
        // An error here also fails the next read, and is handled there.
        if let Err(error) = self.stream.start_send_unpin(Message::Text(frame)) {
            tracing::debug!(%error, "failed to write a frame");
        }
    }

    /// Waits for the next event while flushing written frames. Both must run together, because a node stops reading if
    /// its responses are not read. This method is cancel safe.
    pub(super) async fn event(&mut self) -> Event {
        std::future::poll_fn(|cx| {
            if let Poll::Ready(next) = self.stream.poll_next_unpin(cx) {
                return Poll::Ready(match next {
                    Some(Ok(Message::Text(text))) => Event::Text(text),
                    Some(Ok(Message::Close(frame))) => Event::Lost(match frame {
                        Some(frame) => format!("the node closed the connection: {} {}", frame.code, frame.reason),
                        None => "the node closed the connection".to_owned(),
                    }),
                    Some(Ok(_)) => {
                        // A ping queues a pong, which must be flushed.
                        self.unflushed = true;
                        Event::KeepAlive
                    }
                    Some(Err(error)) => Event::Lost(format!("the connection failed: {error}")),
                    None => Event::Lost("the connection ended".to_owned()),
                });
            }
            if self.unflushed {
                match self.stream.poll_flush_unpin(cx) {
                    Poll::Ready(Ok(())) => self.unflushed = false,
                    Poll::Ready(Err(error)) => {
                        return Poll::Ready(Event::Lost(format!("the connection failed: {error}")));
                    }
                    Poll::Pending => {}
                }
            }
            Poll::Pending
        })
        .await
    }

    /// Sends a close frame, waiting at most `within`.
    pub(super) async fn close(mut self, within: Duration) {
        // If the node misses the close frame, it still notices that the connection has ended.
        let _ = tokio::time::timeout(within, self.stream.close(None)).await;
    }
}

/// Classifies a failed handshake by its status, because the response body may not have arrived.
fn open_error(error: WsError) -> OpenError {
    let WsError::Http(response) = error else {
        return OpenError::Failed(format!("failed to open a WebSocket: {error}"));
    };
    let status = response.status();
    let body = response.body().as_deref().unwrap_or_default();
    let problem: Problem = serde_json::from_slice(body).unwrap_or_else(|_| Problem {
        type_: "about:blank".into(),
        title: status.canonical_reason().unwrap_or("Error").into(),
        status: status.as_u16(),
        detail: "the node refused to open a WebSocket".into(),
        code: format!("http_{}", status.as_u16()),
        request_id: String::new(),
        retryable: !status.is_client_error(),
        outcome: "not_applied".into(),
        cause: None,
    });
    match status.as_u16() {
        400..=499 if !matches!(status.as_u16(), 408 | 429) => OpenError::Refused(Box::new(problem)),
        _ => OpenError::Failed(format!("{} ({} {})", problem.detail, problem.status, problem.code)),
    }
}
