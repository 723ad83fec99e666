//! Tests `/v1/ws` over real sockets: a send behaves as it does over HTTP, and the node copes with misbehaving clients.

mod auth;
mod bounds;
mod follow;
mod frames;
mod parity;

use std::net::SocketAddr;

use futures::{SinkExt, StreamExt};
use http::{HeaderName, HeaderValue};
use serde_json::{Value, json};
use tokio::net::{TcpSocket, TcpStream};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{Error, Message};
use tokio_tungstenite::{WebSocketStream, client_async};

use crate::contract;
use crate::harness::with_timeout;
use crate::server::sockets::TestServer;

/// The client's end of a WebSocket.
pub(crate) struct Socket {
    stream: WebSocketStream<TcpStream>,
    hello: Value,
}

/// The size of the client's receive buffer. It is small, so that it fills quickly when the client stops reading.
const SMALL_BUFFER: u32 = 4 << 10;

impl Socket {
    pub(crate) async fn open(node: &TestServer, headers: &[(&str, &str)]) -> Self {
        Self::try_open(node.addr, headers).await.unwrap()
    }

    /// Opens a socket. If the node refuses, returns the HTTP status and the problem code.
    async fn try_open(addr: SocketAddr, headers: &[(&str, &str)]) -> Result<Self, (u16, String)> {
        let mut request = format!("ws://{addr}/v1/ws").into_client_request().unwrap();
        for (name, value) in headers {
            let name = HeaderName::try_from(*name).unwrap();
            request
                .headers_mut()
                .append(name, HeaderValue::from_str(value).unwrap());
        }
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_recv_buffer_size(SMALL_BUFFER).unwrap();
        let socket = socket.connect(addr).await.unwrap();
        match with_timeout(client_async(request, socket)).await {
            Ok((stream, _)) => {
                let mut this = Self {
                    stream,
                    hello: Value::Null,
                };
                this.hello = this.recv().await;
                assert_eq!(this.hello["type"], "hello");
                Ok(this)
            }
            Err(Error::Http(response)) => {
                let status = response.status().as_u16();
                let problem: Value = serde_json::from_slice(response.body().as_deref().unwrap_or_default()).unwrap();
                Err((status, problem["code"].as_str().unwrap().to_owned()))
            }
            Err(error) => panic!("{error}"),
        }
    }

    async fn send_frame(&mut self, frame: Value) {
        self.send_raw(Message::text(frame.to_string())).await;
    }

    async fn send_raw(&mut self, message: Message) {
        with_timeout(self.stream.send(message)).await.unwrap();
    }

    /// Receives the next frame and checks it against the OpenAPI document.
    async fn recv(&mut self) -> Value {
        loop {
            match with_timeout(self.stream.next()).await {
                Some(Ok(Message::Text(text))) => {
                    let frame = serde_json::from_str(&text).unwrap();
                    contract::check_frame(&frame).await;
                    return frame;
                }
                Some(Ok(Message::Ping(_))) => {}
                other => panic!("{other:?}"),
            }
        }
    }

    pub(crate) async fn request(&mut self, frame: Value) -> Value {
        self.send_frame(frame).await;
        self.recv().await
    }

    /// Sends a message in a frame with this id, without waiting for the response.
    async fn send(&mut self, id: &str, text: &str) {
        self.send_frame(json!({"id": id, "type": "send", "room": "hall", "text": text}))
            .await;
    }

    /// Skips frames until the node closes the socket, and returns the close code and reason. Returns `None` if the
    /// connection ends without them.
    pub(crate) async fn closed(&mut self) -> Option<(u16, String)> {
        loop {
            match with_timeout(self.stream.next()).await {
                Some(Ok(Message::Close(Some(frame)))) => return Some((frame.code.into(), frame.reason.to_string())),
                Some(Ok(_)) => {}
                Some(Err(_)) | None => return None,
            }
        }
    }

    async fn assert_alive(&mut self) {
        let pong = self.request(json!({"id": "alive", "type": "ping"})).await;
        assert_eq!(pong, json!({"id": "alive", "type": "pong"}));
    }
}

/// Asserts that `frame` is an error frame with this id and code, and returns its problem.
#[track_caller]
fn problem<'a>(frame: &'a Value, id: &str, code: &str) -> &'a Value {
    assert_eq!(frame["type"], "error", "{frame}");
    assert_eq!(
        frame.get("id").and_then(Value::as_str).unwrap_or_default(),
        id,
        "{frame}"
    );
    assert_eq!(frame["problem"]["code"], code, "{frame}");
    &frame["problem"]
}

fn close(code: u16, reason: &str) -> Option<(u16, String)> {
    Some((code, reason.to_owned()))
}
