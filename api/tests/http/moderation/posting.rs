//! Tests the responses of read-only rooms and of slow mode. The state machine's tests cover whom they apply to.

use serde_json::{Value, json};

use super::{refused, say};
use crate::harness::{Node, ask};

async fn update(node: &Node, patch: Value) -> Value {
    ask(node, "root", "PATCH", "/v1/rooms/hall", patch)
        .await
        .expect(200)
        .json()
}

#[tokio::test]
async fn a_read_only_room_names_the_cause_of_its_refusals() {
    let node = Node::with_fixtures().await;
    say(&node, "ann", "one").await.expect(201);
    assert_eq!(update(&node, json!({"send": "moderators"})).await["send"], "moderators");
    for (method, path, body) in [
        ("POST", "messages", json!({"text": "two"})),
        ("PATCH", "messages/1", json!({"text": "two"})),
        ("PUT", "typing", json!({"typing": true})),
    ] {
        let reply = ask(&node, "ann", method, &format!("/v1/rooms/hall/{path}"), body).await;
        refused(reply, (403, "forbidden", "read_only"));
    }
    assert_eq!(update(&node, json!({"send": null})).await.get("send"), None);
    say(&node, "ann", "two").await.expect(201);
}

#[tokio::test]
async fn slow_mode_says_how_long_to_wait_and_accepts_the_same_key_then() {
    let node = Node::with_fixtures().await;
    assert_eq!(update(&node, json!({"slow_ms": 30_000})).await["slow_ms"], 30_000);
    say(&node, "ann", "one").await.expect(201);
    node.replica.advance(10_500);
    let headers = [("x-quorate-user", "ann"), ("idempotency-key", "two")];
    let send = async || {
        node.send("POST", "/v1/rooms/hall/messages", &headers, r#"{"text":"two"}"#)
            .await
    };
    let early = send().await;
    assert_eq!(early.header("retry-after"), "20");
    assert_eq!(refused(early, (429, "rate_limited", "slow_mode"))["retryable"], true);
    node.replica.advance(19_500);
    send().await.expect(201);
    assert_eq!(update(&node, json!({"slow_ms": null})).await.get("slow_ms"), None);
    say(&node, "ann", "three").await.expect(201);
}
