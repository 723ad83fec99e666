//! Tests records: revisions, conditional writes, expiry and lists.

use serde_json::{Value, json};

use crate::harness::{Node, Reply};

const TEA: &str = "/v1/records/stock/tea";

async fn put(node: &Node, path: &str, headers: &[(&str, &str)], body: Value) -> Reply {
    node.send("PUT", path, headers, body.to_string()).await
}

#[tokio::test]
async fn a_record_is_written_only_while_its_guard_holds() {
    let node = Node::new();
    node.get(TEA).await.problem(404, "not_found");
    let new = [("if-none-match", "*")];
    let first = put(&node, TEA, &new, json!({"value": 12})).await.expect(200);
    let rev = first.json()["rev"].clone();
    let record = json!({"collection": "stock", "key": "tea", "value": 12, "rev": rev});
    assert_eq!(
        (first.json(), first.header("etag")),
        (record.clone(), &*format!("\"{rev}\""))
    );
    assert_eq!(node.get(TEA).await.expect(200).json(), record);
    let cached = [("if-none-match", first.header("etag"))];
    node.send_empty("GET", TEA, &cached).await.expect(304);

    let again = put(&node, TEA, &new, json!({"value": 0})).await;
    again.problem(412, "precondition_failed");
    let seen = [("if-match", first.header("etag"))];
    let second = put(&node, TEA, &seen, json!({"value": {"left": [11, null]}})).await;
    let second = second.expect(200);
    node.send_empty("DELETE", TEA, &seen)
        .await
        .problem(412, "precondition_failed");
    assert_eq!(
        node.send_empty("GET", TEA, &cached).await.expect(200).json(),
        second.json()
    );
    node.send_empty("DELETE", TEA, &[("if-match", second.header("etag"))])
        .await
        .expect(204);
    node.get(TEA).await.problem(404, "not_found");
}

#[tokio::test]
async fn a_record_with_a_ttl_counts_down_and_expires() {
    let node = Node::new();
    let written = put(&node, TEA, &[], json!({"value": "x", "ttl_ms": 1000}))
        .await
        .expect(200);
    assert_eq!(written.json()["expires_in_ms"], 1000);
    node.replica.advance(400);
    // The body includes the record's remaining lifetime, so even a matching `If-None-Match` gets 200 instead of 304.
    let read = node
        .send_empty("GET", TEA, &[("if-none-match", written.header("etag"))])
        .await;
    assert_eq!(read.expect(200).json()["expires_in_ms"], 600);
    node.replica.advance(600);
    node.get(TEA).await.problem(404, "not_found");
}

#[tokio::test]
async fn a_list_pages_through_the_keys_with_a_prefix_whatever_text_they_are() {
    let node = Node::new();
    for key in ["a%20b%2F2", "a%20b%2F1", "a%20b%2F%E8%8C%B6", "a%20c", "a"] {
        let path = format!("/v1/records/stock/{key}");
        put(&node, &path, &[], json!({"value": 1})).await.expect(200);
    }
    put(&node, "/v1/records/stocks/a%20b%2F3", &[], json!({"value": 1}))
        .await
        .expect(200);
    let (mut keys, mut next) = (Vec::new(), Some("/v1/records/stock?prefix=a%20b%2F&limit=2".to_owned()));
    while let Some(path) = next {
        let page = node.get(&path).await.expect(200);
        keys.extend(
            page.json()["records"]
                .as_array()
                .unwrap()
                .iter()
                .map(|record| record["key"].clone()),
        );
        next = page.header("link").split(['<', '>']).nth(1).map(str::to_owned);
    }
    assert_eq!(keys, ["a b/1", "a b/2", "a b/茶"]);
    assert_eq!(
        node.get("/v1/records/none").await.expect(200).json(),
        json!({"records": []})
    );
}
