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

#[tokio::test]
async fn a_blocked_user_sees_no_presence() {
    let node = node().await;
    node.post("/v1/users", json!({"user": "cyd"})).await.expect(201);
    let status = |text: &str| json!({"state": "away", "status": text});
    let mut stream = Stream::open(&node, "/v1/stream?presence=bob&presence=cyd", &[ANN]).await;
    with_timeout(async {
        stream.take(2).await;
        put(&node, BOB, "/v1/presence", status("at lunch")).await;
        assert_eq!(stream.take(1).await[0].data["status"], "at lunch");
        node.send_empty("PUT", "/v1/me/blocked/ann", &[BOB]).await.expect(204);
        put(&node, BOB, "/v1/presence", status("at the dentist")).await;
        put(&node, BOB, "/v1/presence", status("at home")).await;
        put(&node, ("x-quorate-user", "cyd"), "/v1/presence", status("last")).await;
        // The feed that was open before the block reports bob as offline, once.
        let mut of_bob = Vec::new();
        loop {
            let event = stream.take(1).await.remove(0);
            let presence = if event.event == "presence" {
                event.data
            } else {
                continue;
            };
            match presence["user"] == "bob" {
                true => of_bob.push(presence),
                false if presence["status"] == "last" => break,
                false => {}
            }
        }
        assert_eq!(of_bob, [json!({"user": "bob", "state": "offline"})]);
        let mut late = Stream::open(&node, "/v1/stream?presence=bob&presence=cyd", &[ANN]).await;
        late.expect("bookmark").await;
        assert_eq!(late.expect("presence").await.data["user"], "cyd");
    })
    .await;
    let asked = node.send_empty("GET", "/v1/presence?name=bob", &[ANN]).await;
    assert_eq!(asked.expect(200).json()["presence"], json!([]));
}

#[tokio::test]
async fn a_hidden_direct_room_returns_to_the_feed_with_its_next_message() {
    let node = node().await;
    node.send_empty("PUT", "/v1/direct/bob", &[ANN]).await.expect(201);
    let mut stream = Stream::open(&node, "/v1/stream", &[ANN]).await;
    let room = "/v1/rooms/direct:1:2";
    node.send_empty("DELETE", &format!("{room}/members/ann"), &[ANN])
        .await
        .expect(204);
    assert_eq!(with_timeout(stream.take(1)).await[0].event, "left");
    node.send("PATCH", room, &[BOB], r#"{"title":"unseen"}"#)
        .await
        .expect(200);
    let path = format!("{room}/messages");
    node.send("POST", &path, &[BOB], r#"{"text":"hello"}"#)
        .await
        .expect(201);
    let events = with_timeout(stream.take(2)).await;
    assert_eq!((&*events[0].event, &*events[1].event), ("member", "message"));
}
