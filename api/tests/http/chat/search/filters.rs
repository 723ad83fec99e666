//! Tests searches by sender, time, files and attributes, with and without words.

use serde_json::{Value, json};

use super::{NOTHING, ask, change, found, marked, page};
use crate::harness::Node;

async fn upload(node: &Node) -> String {
    let file = node.send("POST", "/v1/files", &[], "bytes").await.expect(201).json();
    file["id"].as_str().unwrap().to_owned()
}

fn seqs(page: &Value) -> Vec<u64> {
    let results = page["results"].as_array().unwrap().iter();
    results
        .map(|result| result["message"]["seq"].as_u64().unwrap())
        .collect()
}

#[tokio::test]
async fn filters_work_alone_together_and_with_words() {
    let node = Node::with_fixtures().await;
    let file = upload(&node).await;
    for (year, mut message) in [
        (
            2003,
            json!({"text": "tea", "sender": "ann", "attributes": {"order": 7}}),
        ),
        (2001, json!({"text": "", "files": [file]})),
        (2004, json!({"text": "", "attributes": {"order": "7", "a:b": true}})),
        (
            2002,
            json!({"text": "green tea", "files": [file], "attributes": {"order": 70}}),
        ),
    ] {
        message["sent_at"] = json!(format!("{year}-01-01T00:00:00Z"));
        change(
            &node,
            "POST",
            "rooms/hall/messages/batch",
            json!({"messages": [message]}),
        )
        .await;
    }
    for (query, expected) in [
        ("&sender=root", &[3_u64, 4, 2][..]),
        ("&after=2002-01-01T00:00:00Z&before=2004-01-01T00:00:00Z", &[1, 4]),
        ("&after=2004-01-01T00:00:00Z&before=2002-01-01T00:00:00Z", &[]),
        ("&has_file=true&order=best", &[4, 2]),
        ("&attribute=order:7", &[3, 1]),
        ("&attribute=a:b:true", &[3]),
        ("&attribute=order:7&sender=ann", &[1]),
        ("&attribute=order:7&has_file=true", &[]),
        ("%20&sender=root", &[3, 4, 2]),
        ("tea&has_file=true", &[4]),
        ("te*&attribute=order:7", &[1]),
        ("!&has_file=true", &[]),
    ] {
        assert_eq!(seqs(&page(&node, "root", query).await), expected, "{query}");
    }
    let first = node.get("/v1/search?sender=root&limit=2").await.expect(200).json();
    assert_eq!(marked(&first), ["", "green tea"]);
    let next = format!("&sender=root&cursor={}", first["next_cursor"].as_str().unwrap());
    assert_eq!(seqs(&page(&node, "root", &next).await), [2]);
    // `ann` is not in the room.
    assert_eq!(found(&node, "ann", "&has_file=true").await, NOTHING);
}

#[tokio::test]
async fn removed_files_and_attributes_are_not_found_even_before_the_index_catches_up() {
    let node = Node::with_fixtures().await;
    let (index, file) = (node.replica.index(u64::MAX, |_| ()), upload(&node).await);
    for _ in 0..2 {
        let message = json!({"text": "tea", "files": [file], "attributes": {"state": "open"}});
        change(&node, "POST", "rooms/hall/messages", message).await;
    }
    let queries = ["&has_file=true", "&attribute=state:open"];
    assert_eq!(found(&node, "root", &queries.concat()).await.len(), 2);

    index.allow_steps(0);
    change(
        &node,
        "PATCH",
        "rooms/hall/messages/1",
        json!({"attributes": {"state": "done"}}),
    )
    .await;
    change(&node, "DELETE", "rooms/hall/messages/2", json!({})).await;
    change(&node, "DELETE", &format!("files/{file}"), json!({})).await;
    for query in queries {
        assert_eq!(marked(&ask(&node, "root", query).await), NOTHING, "{query}");
    }
    assert_eq!(seqs(&ask(&node, "root", "&sender=root").await), [1]);

    index.allow_steps(u64::MAX);
    assert_eq!(seqs(&page(&node, "root", "&attribute=state:done").await), [1]);
}

#[tokio::test]
async fn public_rooms_are_searched_on_request_by_those_who_may_read_them() {
    let node = Node::with_fixtures().await;
    node.send_messages("hall", &["public tea"]).await;
    node.send_messages("den", &["private tea"]).await;
    assert_eq!(found(&node, "bob", "tea").await, NOTHING);
    assert_eq!(found(&node, "bob", "tea&public=true").await, ["public [tea]"]);
    assert_eq!(found(&node, "ann", "tea&public=true").await.len(), 2);
    change(&node, "PUT", "rooms/hall/bans/bob", json!({})).await;
    assert_eq!(found(&node, "bob", "tea&public=true").await, NOTHING);
    change(&node, "PATCH", "users/ann", json!({"guest": true})).await;
    assert_eq!(found(&node, "ann", "tea&public=true").await, ["private [tea]"]);
}
