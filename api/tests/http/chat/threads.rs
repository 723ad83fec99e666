//! Tests that following a thread shows in its JSON, in summaries, in the totals and in the feed.

use serde_json::{Value, json};

use crate::harness::Node;

const ANN: (&str, &str) = ("x-quorate-user", "ann");

async fn ask(node: &Node, path: &str) -> Value {
    node.send_empty("GET", path, &[ANN]).await.expect(200).json()
}

fn counts(of: &Value) -> Value {
    json!([of["thread_unread"], of["thread_mentions"]])
}

#[tokio::test]
async fn the_replies_of_a_followed_thread_are_counted_everywhere() {
    let node = Node::with_fixtures().await;
    node.send_messages("den", &["question"]).await;
    let follow = "/v1/rooms/den/threads/1/follow";
    node.send_empty("PUT", follow, &[ANN]).await.expect(204);
    let position = ask(&node, "/v1/overview").await["position"].take();
    for mentions in [json!([]), json!(["ann"])] {
        let reply = json!({"text": "reply", "thread": 1, "mentions": mentions});
        node.post("/v1/rooms/den/messages", reply).await.expect(201);
    }

    assert_eq!(ask(&node, "/v1/rooms/den/threads/1").await["following"], true);
    assert_eq!(counts(&ask(&node, "/v1/unread").await), json!([2, 1]));
    assert_eq!(counts(&ask(&node, "/v1/overview").await["rooms"][0]), json!([2, 1]));
    let sync = ask(&node, &format!("/v1/sync?position={}", position.as_str().unwrap())).await;
    let read = sync["events"]
        .as_array()
        .unwrap()
        .iter()
        .rfind(|event| event["event"] == "read");
    assert_eq!(counts(&read.unwrap()["data"]), json!([2, 1]));

    node.send_empty("DELETE", follow, &[ANN]).await.expect(204);
    assert_eq!(ask(&node, "/v1/rooms/den/threads/1").await["following"], false);
    assert_eq!(counts(&ask(&node, "/v1/unread").await), json!([0, 1]));

    let unread = "/v1/rooms/den/threads?unread=true";
    assert_eq!(ask(&node, unread).await["threads"][0]["mentions"], 1);
    let read = node.send("PUT", "/v1/rooms/den/threads/1/read", &[ANN], r#"{"seq": 3}"#);
    read.await.expect(204);
    assert_eq!(ask(&node, unread).await["threads"], json!([]));
}
