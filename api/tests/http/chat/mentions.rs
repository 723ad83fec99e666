//! Tests the lists of mentions and threads, mentions by edits, and the names that mean several users.

use serde_json::{Value, json};

use super::notifications::{mention_both, notifying_node};
use crate::harness::{Node, ask, until};

async fn get(node: &Node, path: &str) -> Value {
    node.send_empty("GET", path, &[("x-quorate-user", "ann")]).await.json()
}

/// Reads one of ann's lists in pages of one item, and returns the texts.
async fn texts(node: &Node, list: &str, only_unread: bool) -> Vec<Value> {
    texts_of_pages(node, list, &format!("limit=1&unread={only_unread}")).await
}

async fn texts_of_pages(node: &Node, list: &str, query: &str) -> Vec<Value> {
    let (mut texts, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = get(node, &format!("/v1/me/{list}?{query}{cursor}")).await;
        let items = page[list].as_array().unwrap();
        texts.extend(items.iter().map(|item| item["message"]["text"].clone()));
        match page["next_cursor"].as_str() {
            Some(next) => cursor = format!("&cursor={next}"),
            None => return texts,
        }
    }
}

#[tokio::test]
async fn the_lists_merge_all_rooms_and_keep_what_is_read() {
    let node = notifying_node().await;
    let room = json!({"room": "cake", "kind": "group", "members": ["ann"]});
    node.post("/v1/rooms", room).await.expect(201);
    mention_both(&node, "a").await;
    for (room, message) in [
        ("cake", json!({"text": "b", "mentions": "room"})),
        ("cake", json!({"text": "c", "mentions": ["ann"], "thread": 1})),
        ("tea", json!({"text": "d", "mentions": ["ann"], "thread": 1})),
        ("tea", json!({"text": "e", "mentions": ["bob"]})),
    ] {
        node.post(&format!("/v1/rooms/{room}/messages"), message)
            .await
            .expect(201);
    }
    ask(&node, "ann", "PUT", "/v1/rooms/tea/threads/1/read", json!({"seq": 2}))
        .await
        .expect(204);
    assert_eq!(texts(&node, "mentions", false).await, ["d", "c", "b", "a"]);
    assert_eq!(texts(&node, "mentions", true).await, ["c", "b", "a"]);
    assert_eq!(texts(&node, "threads", false).await, ["a", "b"]);
    assert_eq!(texts(&node, "threads", true).await, ["b"]);
    for path in ["/v1/rooms/tea/messages/2", "/v1/rooms/cake/members/ann"] {
        node.send_empty("DELETE", path, &[]).await.expect(204);
    }
    assert_eq!(texts(&node, "mentions", false).await, ["a"]);
}

#[tokio::test]
async fn old_followed_threads_are_listed_behind_many_others() {
    let node = Node::with_fixtures().await;
    let room = json!({"room": "tea", "kind": "group", "members": ["ann"]});
    node.post("/v1/rooms", room).await.expect(201);
    let (mut roots, mut replies, mut expected) = (Vec::new(), Vec::new(), Vec::new());
    for seq in 1..=4600_u64 {
        let (text, mut reply) = (json!(seq.to_string()), json!({"text": "a", "thread": seq}));
        roots.push(json!({"text": text}));
        // More threads are followed than one page sorts, and the gap is longer than what one page searches.
        if !(10..2600).contains(&seq) {
            reply["mentions"] = json!(["ann"]);
            expected.insert(0, text);
        }
        replies.push(reply);
    }
    for messages in roots.chunks(1000).chain(replies.chunks(1000)) {
        node.post("/v1/rooms/tea/messages/batch", json!({"messages": messages}))
            .await
            .expect(201);
    }
    assert_eq!(texts_of_pages(&node, "threads", "limit=500").await, expected);
}

#[tokio::test]
async fn a_mention_by_an_edit_of_a_read_message_is_unread_once() {
    let node = notifying_node().await;
    node.post("/v1/rooms/tea/messages", json!({"text": "a"}))
        .await
        .expect(201);
    for expected in [1, 0] {
        ask(&node, "ann", "PUT", "/v1/rooms/tea/receipts", json!({"read": 1}))
            .await
            .expect(204);
        for mentions in [json!([]), json!(["ann"]), json!(["ann", "bob"])] {
            let edit = json!({"text": "b", "mentions": mentions});
            ask(&node, "root", "PATCH", "/v1/rooms/tea/messages/1", edit)
                .await
                .expect(200);
        }
        assert_eq!(texts(&node, "mentions", true).await.len(), expected);
    }
}

#[tokio::test]
async fn names_mean_members_groups_and_those_who_are_online() {
    let node = notifying_node().await;
    node.post("/v1/users", json!({"user": "zoe"})).await.expect(201);
    let group = json!({"members": ["ann", "bob", "zoe"]});
    ask(&node, "root", "PUT", "/v1/user-groups/Design", group)
        .await
        .expect(204);
    let bob = get(&node, "/v1/users/bob").await;
    assert_eq!(
        get(&node, "/v1/rooms/tea/mentions?name=DESIGN&name=Bob&name=x").await,
        json!({"mentions": ["bob"], "omitted": 0, "absent": ["zoe"], "unknown": ["x"],
               "mention_ids": [bob["id"]], "edits_notify": true})
    );
    let here = async || get(&node, "/v1/rooms/tea/mentions?name=here").await["mentions"].clone();
    assert_eq!(here().await, json!([]));
    ask(&node, "bob", "PUT", "/v1/presence", json!({"state": "online"}))
        .await
        .expect(204);
    until(async || here().await == json!(["bob"])).await;
    node.send_empty("DELETE", "/v1/users/zoe", &[]).await.expect(204);
    assert_eq!(
        get(&node, "/v1/user-groups").await["groups"][0]["members"],
        json!(["ann", "bob"])
    );
}

#[tokio::test]
async fn an_edit_that_mentions_the_room_counts_until_it_is_read_or_removed() {
    let node = notifying_node().await;
    for (seq, user, method, path, body) in [
        (1, "ann", "PUT", "receipts", json!({"read": 1})),
        (2, "root", "PATCH", "messages/2", json!({"text": "c", "mentions": []})),
    ] {
        node.post("/v1/rooms/tea/messages", json!({"text": "a"}))
            .await
            .expect(201);
        ask(&node, "ann", "PUT", "/v1/rooms/tea/receipts", json!({"read": seq}))
            .await
            .expect(204);
        let edit = json!({"text": "b", "mentions": "room"});
        ask(&node, "root", "PATCH", &format!("/v1/rooms/tea/messages/{seq}"), edit)
            .await
            .expect(200);
        assert_eq!(get(&node, "/v1/unread").await["edit_mentions"], 1);
        ask(&node, user, method, &format!("/v1/rooms/tea/{path}"), body).await;
        assert_eq!(get(&node, "/v1/unread").await["edit_mentions"], Value::Null);
    }
}

#[tokio::test]
async fn a_large_group_is_mentioned_by_id_until_the_message_is_redacted() {
    let node = Node::with_fixtures().await;
    let mut members: Vec<String> = (0..50).map(|number| format!("a{number}x")).collect();
    for user in &members {
        node.post("/v1/users", json!({"user": user})).await.expect(201);
    }
    members.push("ann".to_owned());
    let room = json!({"room": "tea", "kind": "group", "members": members});
    node.post("/v1/rooms", room).await.expect(201);
    ask(
        &node,
        "root",
        "PUT",
        "/v1/user-groups/staff",
        json!({"members": members}),
    )
    .await
    .expect(204);
    let found = node
        .send_empty("GET", "/v1/rooms/tea/mentions?name=staff", &[])
        .await
        .json();
    assert_eq!(found["omitted"], 0);
    let attributes = json!({"mention_ids": found["mention_ids"]});
    let message = json!({"text": "a", "mentions": found["mentions"], "attributes": attributes});
    node.post("/v1/rooms/tea/messages", message).await.expect(201);
    assert_eq!(
        get(&node, "/v1/rooms/tea/messages/1").await["mentions"],
        found["mentions"]
    );
    assert_eq!(get(&node, "/v1/unread").await["mentions"], 1);
    ask(
        &node,
        "root",
        "PATCH",
        "/v1/rooms/tea/messages/1",
        json!({"text": "b", "mentions": ["a0x"]}),
    )
    .await
    .expect(200);
    assert_eq!(texts(&node, "mentions", true).await, ["b"]);
    node.send_empty("DELETE", "/v1/rooms/tea/messages/1", &[])
        .await
        .expect(204);
    assert_eq!(get(&node, "/v1/unread").await["mentions"], 0);
}
