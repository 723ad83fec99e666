//! Tests typing and presence events, which feeds deliver but the store does not keep.

use serde_json::json;

use crate::harness::{Node, with_timeout};
use crate::streams::room_stream::Stream;

const ANN: (&str, &str) = ("x-quorate-user", "ann");
const BOB: (&str, &str) = ("x-quorate-user", "bob");

async fn node() -> Node {
    let node = Node::with_fixtures().await;
    let body = json!({"room": "tea", "kind": "group", "members": ["ann", "bob"]});
    node.post("/v1/rooms", body).await.expect(201);
    node
}

async fn put(node: &Node, who: (&str, &str), path: &str, body: serde_json::Value) {
    node.send("PUT", path, &[who], body.to_string()).await.expect(204);
}

#[tokio::test]
async fn a_feed_reports_typing_and_presence() {
    let node = node().await;
    let state = node.replica.state();
    let mut stream = Stream::open(&node, "/v1/stream?presence=bob&presence=nobody", &[ANN]).await;
    with_timeout(async {
        stream.expect("bookmark").await;
        let gone = json!({"user": "bob", "state": "offline"});
        assert_eq!(stream.expect("presence").await.data, gone);
        put(&node, BOB, "/v1/rooms/tea/typing", json!({"typing": true})).await;
        let typing = stream.expect("typing").await;
        assert_eq!(typing.data, json!({"room": "tea", "user": "bob", "typing": true}));
        put(
            &node,
            BOB,
            "/v1/presence",
            json!({"state": "away", "status": "at lunch"}),
        )
        .await;
        let away = json!({"user": "bob", "state": "away", "status": "at lunch"});
        assert_eq!(stream.expect("presence").await.data, away);
        // A stream that opens later gets the current presence at once.
        let mut late = Stream::open(&node, "/v1/stream?presence=bob", &[ANN]).await;
        late.expect("bookmark").await;
        assert_eq!(late.expect("presence").await.data, away);
        let asked = node
            .send_empty("GET", "/v1/presence?name=bob&name=ann", &[ANN])
            .await
            .expect(200);
        assert_eq!(
            asked.json()["presence"],
            json!([away, {"user": "ann", "state": "online"}])
        );
        // Typing and presence events do not advance the feed's position, so messages arrive as usual.
        node.send_messages("tea", &["hello"]).await;
        stream.expect("message").await;
    })
    .await;
    let stored = node.replica.state().iter().count() - state.iter().count();
    assert_eq!(stored, 3, "a message, its journal row, and the index by kind");
}
