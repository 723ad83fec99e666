//! Tests the message cache for pages of history. A cached message is never served to a caller who may not read it, or
//! after it has changed.

use serde_json::{Value, json};

use crate::harness::Node;

const PAGE: &str = "/v1/rooms/club/messages";
const ANN: (&str, &str) = ("x-quorate-user", "ann");
const BOB: (&str, &str) = ("x-quorate-user", "bob");

/// Returns a node with the group `club`, which has ann, bob and three messages.
async fn club() -> Node {
    let node = Node::with_fixtures().await;
    create_club(&node).await;
    node
}

async fn create_club(node: &Node) {
    let room = json!({"room": "club", "kind": "group", "members": ["ann", "bob"]});
    node.post("/v1/rooms", room).await.expect(201);
    node.send_messages("club", &["one", "two", "three"]).await;
}

async fn texts(node: &Node, who: (&str, &str)) -> Vec<Value> {
    let page = node.send_empty("GET", PAGE, &[who]).await.expect(200).json();
    let messages = page["messages"].as_array().unwrap();
    messages.iter().map(|message| message["text"].clone()).collect()
}

/// Returns the numbers of cache misses (messages read from the state and encoded) and of cache hits.
async fn counts(node: &Node) -> (u64, u64) {
    let text = String::from_utf8(node.get("/metrics").await.body).unwrap();
    let metric = |name: &str| -> u64 {
        let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.unwrap_or_else(|| panic!("no metric {name}")).parse().unwrap()
    };
    (
        metric("quorate_http_page_messages_written_total"),
        metric("quorate_http_page_messages_reused_total"),
    )
}

#[tokio::test]
async fn a_page_is_encoded_once_and_then_served_from_the_cache() {
    let node = club().await;
    let first = node.send_empty("GET", PAGE, &[ANN]).await.expect(200);
    let second = node.send_empty("GET", PAGE, &[BOB]).await.expect(200);
    assert_eq!(first.body, second.body);
    assert_eq!(counts(&node).await, (3, 3));
    // Read a part of the cached page, then a page that extends beyond it.
    let part = node.get(&format!("{PAGE}?after=1&limit=1")).await.expect(200).json();
    assert_eq!(
        (
            &part["messages"][0]["text"],
            &part["first_seq"],
            &part["more_before"],
            &part["more_after"]
        ),
        (&json!("two"), &json!(2), &json!(true), &json!(true))
    );
    node.send_messages("club", &["four"]).await;
    assert_eq!(texts(&node, ANN).await, ["one", "two", "three", "four"]);
    assert_eq!(counts(&node).await, (4, 7));
    // Each message in the page equals that message read on its own.
    let page = node.get(PAGE).await.expect(200).json();
    for seq in 1..=4 {
        let alone = node.get(&format!("{PAGE}/{seq}")).await.expect(200).json();
        assert_eq!(page["messages"][seq - 1], alone);
    }
}

#[tokio::test]
async fn the_cache_serves_no_stale_message_after_an_edit_redaction_or_deletion() {
    let node = club().await;
    assert_eq!(texts(&node, ANN).await, ["one", "two", "three"]);
    let edit = json!({"text": "another"}).to_string();
    node.send("PATCH", &format!("{PAGE}/1"), &[], edit).await.expect(200);
    assert_eq!(texts(&node, ANN).await, ["another", "two", "three"]);
    node.send_empty("DELETE", &format!("{PAGE}/2"), &[]).await.expect(204);
    assert_eq!(texts(&node, ANN).await, [json!("another"), json!(null), json!("three")]);
    let page = node.get(PAGE).await;
    assert!(!String::from_utf8_lossy(&page.body).contains("two"));

    node.send_empty("DELETE", "/v1/rooms/club", &[]).await.expect(204);
    node.get(PAGE).await.problem(404, "not_found");
    create_club(&node).await;
    node.send_messages("club", &["new"]).await;
    assert_eq!(texts(&node, ANN).await, ["one", "two", "three", "new"]);
}

#[tokio::test]
async fn a_page_that_others_have_read_is_for_members_only() {
    let node = club().await;
    node.post("/v1/users", json!({"user": "eve"})).await.expect(201);
    let eve = ("x-quorate-user", "eve");
    assert_eq!(texts(&node, ANN).await.len(), 3);
    node.send_empty("GET", PAGE, &[eve]).await.problem(403, "not_a_member");
    node.send_empty("GET", PAGE, &[("x-quorate-user", "nobody")])
        .await
        .problem(401, "unauthenticated");
    node.send_empty("PUT", "/v1/rooms/club/members/eve", &[])
        .await
        .expect(201);
    assert_eq!(texts(&node, eve).await.len(), 3);
    node.send_empty("DELETE", "/v1/rooms/club/members/eve", &[])
        .await
        .expect(204);
    node.send_empty("GET", PAGE, &[eve]).await.problem(403, "not_a_member");
    assert_eq!(texts(&node, BOB).await.len(), 3);
    assert_eq!(counts(&node).await, (3, 6), "the page stayed in the cache");
}
