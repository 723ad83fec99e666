//! Tests WebSocket authentication: who may open a socket, which user its sends belong to, and when access ends.

use quorate_api::{Accounts, ApiConfig, RootToken};
use serde_json::{Value, json};

use super::{Socket, close};
use crate::harness::until;
use crate::server::sockets::TestServer;

const ROOT_TOKEN: &str = "root-0123456789-0123456789-0123456789";

async fn served(enforced: bool) -> TestServer {
    let accounts = Accounts {
        enforced,
        root_token: Some(RootToken::new(ROOT_TOKEN).unwrap()),
        ..Accounts::default()
    };
    let node = TestServer::start_with(ApiConfig {
        accounts,
        ..ApiConfig::default()
    })
    .await;
    let root = Socket::open(&node, &[("authorization", &format!("Bearer {ROOT_TOKEN}"))]).await;
    drop(root);
    let open = crate::harness::Node::with_replica(node.replica.clone(), ApiConfig::default());
    open.post("/v1/users", json!({"user": "ann", "password": "correct horse"}))
        .await
        .expect(201);
    open.post("/v1/rooms", json!({"room": "hall", "kind": "public"}))
        .await
        .expect(201);
    node
}

async fn sign_in(node: &TestServer) -> String {
    let answer = node
        .request("POST", "/v1/sessions", r#"{"user":"ann","password":"correct horse"}"#)
        .await;
    let (_, body) = answer.split_once("\r\n\r\n").unwrap();
    let body: Value = serde_json::from_str(body).unwrap();
    body["token"].as_str().unwrap().to_owned()
}

async fn refused(node: &TestServer, headers: &[(&str, &str)]) -> (u16, String) {
    let opened = Socket::try_open(node.addr, headers).await;
    opened.map(|_| panic!("opened")).unwrap_err()
}

#[tokio::test]
async fn a_token_comes_in_a_header_or_as_a_subprotocol() {
    for enforced in [false, true] {
        let node = served(enforced).await;
        let token = sign_in(&node).await;
        let (bearer, offer) = (format!("Bearer {token}"), format!("quorate.v1, bearer.{token}"));
        let page = ("origin", "https://chat.example");
        for headers in [
            &[("authorization", bearer.as_str())][..],
            &[("sec-websocket-protocol", offer.as_str())],
            &[("sec-websocket-protocol", offer.as_str()), page],
            &[("authorization", bearer.as_str()), page],
        ] {
            let mut socket = Socket::open(&node, headers).await;
            socket.send("1", "hi").await;
            assert_eq!(socket.recv().await["sender"], "ann", "{headers:?}");
        }
        let unauthenticated = (401, "unauthenticated".to_owned());
        let bad = (400, "bad_request".to_owned());
        let unknown = format!("quorate.v1, bearer.qst_{}", "0".repeat(64));
        for (headers, expected) in [
            (&[("sec-websocket-protocol", unknown.as_str())][..], &unauthenticated),
            (&[("sec-websocket-protocol", "quorate.v1, bearer.")], &unauthenticated),
            // An `Origin` header requires a token. Otherwise any web page could act as root on a node with open
            // authentication.
            (&[page], &unauthenticated),
            (&[page, ("x-quorate-user", "ann")], &unauthenticated),
            (
                &[
                    ("sec-websocket-protocol", offer.as_str()),
                    ("authorization", bearer.as_str()),
                ],
                &bad,
            ),
            (
                &[("sec-websocket-protocol", offer.as_str()), ("x-quorate-user", "ann")],
                &bad,
            ),
            (&[("sec-websocket-protocol", "chat")], &bad),
        ] {
            assert_eq!(refused(&node, headers).await, *expected, "{headers:?}");
        }
    }
}

#[tokio::test]
async fn a_request_without_a_handshake_is_refused() {
    let node = TestServer::start(|_| ()).await;
    let answer = node.request("GET", "/v1/ws", "").await;
    assert!(
        answer.starts_with("HTTP/1.1 400 ") && answer.contains("WebSocket"),
        "{answer}"
    );
}

#[tokio::test]
async fn signing_out_closes_the_socket_after_pending_sends_are_answered() {
    let node = served(true).await;
    let token = sign_in(&node).await;
    let bearer = format!("Bearer {token}");
    let mut socket = Socket::open(&node, &[("authorization", &bearer)]).await;
    let mut root = Socket::open(&node, &[("authorization", &format!("Bearer {ROOT_TOKEN}"))]).await;
    node.replica.hold_outcomes(true);
    socket.send("1", "hi").await;
    // Sign out while the send's response is held back. The sign-out's response is held back too, but it is applied.
    let head = "DELETE /v1/sessions/current HTTP/1.1\r\nhost: q\r\nauthorization: ";
    let mut signing_out = node.connect().await;
    until(async || {
        node.replica
            .writes
            .lock()
            .unwrap()
            .iter()
            .filter(|(envelope, _)| envelope.request_id.ends_with("/1"))
            .count()
            != 0
    })
    .await;
    tokio::io::AsyncWriteExt::write_all(&mut signing_out, format!("{head}{bearer}\r\n\r\n").as_bytes())
        .await
        .unwrap();
    let closed = socket.expect_sent_then_close(&node).await;
    assert_eq!(closed, close(4401, "unauthenticated"));
    root.assert_alive().await;
    assert_eq!(
        refused(&node, &[("authorization", &bearer)]).await,
        (401, "unauthenticated".to_owned())
    );
}

impl Socket {
    /// Releases the held outcomes, expects the response to the pending send, and returns the close code and reason.
    async fn expect_sent_then_close(&mut self, node: &TestServer) -> Option<(u16, String)> {
        node.replica.hold_outcomes(false);
        let answer = self.recv().await;
        assert_eq!(
            (&answer["id"], &answer["type"]),
            (&json!("1"), &json!("sent")),
            "{answer}"
        );
        self.closed().await
    }
}
