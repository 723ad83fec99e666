//! Tests that a suspension stops every way of acting as the user. `table` tests that each route refuses the user.

use std::time::Duration;

use quorate_api::ApiConfig;
use serde_json::{Value, json};

use super::{incoming_hook, refused};
use crate::accounts::identities;
use crate::harness::{Node, ask, until};
use crate::server::sockets::TestServer;
use crate::streams::room_stream::{Stream, limits};
use crate::streams::websocket::Socket;

const SUSPENSION: &str = "/v1/users/ann/suspension";
const SUSPENDED: (u16, &str, &str) = (403, "forbidden", "suspended");

async fn suspend(node: &Node) {
    ask(node, "root", "PUT", SUSPENSION, json!({"reason": "too loud"}))
        .await
        .expect(204);
}

async fn lift(node: &Node) {
    ask(node, "root", "DELETE", SUSPENSION, Value::Null).await.expect(204);
}

/// Opens a session for ann, and returns the value of its `Authorization` header.
async fn bearer(node: &Node) -> String {
    let session = node.post("/v1/users/ann/sessions", json!({})).await.expect(201).json();
    format!("Bearer {}", session["token"].as_str().unwrap())
}

#[tokio::test]
async fn sessions_sign_ins_links_and_hooks_pause_until_the_suspension_is_lifted() {
    let mut config = ApiConfig::default();
    config.accounts.issuers = vec![identities::issuer()];
    let node = Node::with_fixtures_and(config).await;
    let password = json!({"password": "correct horse"});
    ask(&node, "root", "PATCH", "/v1/users/ann", password).await.expect(200);
    let identity = json!({"issuer": identities::ISSUER, "subject": "ann"});
    node.post("/v1/users/ann/identities", identity).await.expect(204);
    let (bearer, hook) = (bearer(&node).await, incoming_hook(&node).await);
    let file = ask(&node, "ann", "POST", "/v1/files", json!("tea")).await;
    let path = format!("{}/link", file.header("location"));
    let link = ask(&node, "ann", "POST", &path, Value::Null).await.json();
    let sign_in = async |password| {
        node.post("/v1/sessions", json!({"user": "ann", "password": password}))
            .await
    };
    let act = async || {
        [
            node.send_empty("GET", "/v1/me", &[("authorization", &bearer)]).await,
            sign_in("correct horse").await,
            node.post("/v1/sessions", json!({"jwt": identities::jwt("ann")})).await,
            node.post(&hook, json!({"text": "hello"})).await,
            node.get(link["url"].as_str().unwrap()).await,
        ]
    };

    suspend(&node).await;
    let [me, by_password, by_token, posted, downloaded] = act().await;
    for reply in [me, by_password, by_token] {
        assert_eq!(
            refused(reply, SUSPENDED)["detail"],
            "the account is suspended: too loud"
        );
    }
    // Those who have only a URL, or guess a password, do not learn the reason.
    for (reply, status) in [(posted, 404), (downloaded, 403), (sign_in("a guess").await, 401)] {
        let problem = reply.expect(status).json();
        assert!(!problem.to_string().contains("too loud"), "{problem}");
    }
    let listed = node.get("/v1/suspensions").await.json();
    let entry = json!({"user": "ann", "by": "root", "reason": "too loud", "at": "2026-01-01T00:00:00.123Z"});
    assert_eq!(listed, json!({"suspensions": [entry]}));

    lift(&node).await;
    assert_eq!(
        act().await.map(|reply| reply.status.as_u16()),
        [200, 201, 201, 200, 200]
    );
    assert_eq!(node.get("/v1/suspensions").await.json(), json!({"suspensions": []}));
}

#[tokio::test]
async fn open_streams_and_a_wait_for_a_lock_end_at_once() {
    // A stream also checks its caller at each bookmark, so let none come.
    let node = Node::with_fixtures_and(limits(|limits| limits.bookmark_interval = Duration::from_secs(3600))).await;
    let bearer = bearer(&node).await;
    let session = [("authorization", bearer.as_str())];
    let lock = json!({"owner": "o", "ttl_ms": 60_000, "wait_ms": 60_000});
    ask(&node, "bob", "PUT", "/v1/locks/deploy", lock.clone())
        .await
        .expect(200);
    let mut streams = Vec::new();
    for path in ["/v1/rooms/den/stream", "/v1/stream", "/v1/locks/deploy/stream"] {
        let mut stream = Stream::open(&node, path, &session).await;
        stream.next().await.unwrap();
        streams.push(stream);
    }
    let (waited, ()) = tokio::join!(
        node.send("PUT", "/v1/locks/deploy", &session, lock.to_string()),
        async {
            until(async || node.replica.waiters("deploy") == 1).await;
            suspend(&node).await;
        }
    );
    refused(waited, SUSPENDED);
    assert_eq!(node.replica.waiters("deploy"), 0);
    node.send_messages("den", &["not for ann"]).await;
    for stream in &mut streams {
        while let Some(event) = stream.next().await {
            assert_ne!(event.event, "message");
        }
    }

    lift(&node).await;
    let mut stream = Stream::open(&node, "/v1/rooms/den/stream?after=0", &session).await;
    assert_eq!(stream.take(1).await[0].data["text"], "not for ann");
}

#[tokio::test]
async fn an_open_socket_is_closed_with_4403() {
    let server = TestServer::start(|_| ()).await;
    let node = Node::with_replica(server.replica.clone(), ApiConfig::default());
    node.post("/v1/users", json!({"user": "ann"})).await.expect(201);
    server.create_hall().await;
    let bearer = bearer(&node).await;
    let session = [("authorization", bearer.as_str())];
    let mut socket = Socket::open(&server, &session).await;
    suspend(&node).await;
    assert_eq!(socket.closed().await, Some((4403, "suspended".to_owned())));

    lift(&node).await;
    let send = json!({"id": "1", "type": "send", "room": "hall", "text": "hi"});
    assert_eq!(
        Socket::open(&server, &session).await.request(send).await["type"],
        "sent"
    );
}

#[tokio::test]
async fn a_suspended_user_can_sign_out() {
    let node = Node::with_fixtures().await;
    let bearer = bearer(&node).await;
    let headers = [("authorization", bearer.as_str())];
    suspend(&node).await;
    node.send_empty("DELETE", "/v1/sessions/current", &headers)
        .await
        .expect(204);
    lift(&node).await;
    node.send_empty("GET", "/v1/me", &headers)
        .await
        .problem(401, "unauthenticated");
}
