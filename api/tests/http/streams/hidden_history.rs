//! Tests that streams and the search keep to the history visibility of a Matrix room.

use std::time::Duration;

use quorate_state_machine::matrix::{CreateMatrixRoom, SendEvent};
use quorate_state_machine::{Caller, RoomId};
use serde_json::json;

use super::many_readers::{follow, next_seq};
use crate::chat::search;
use crate::harness::{Node, ask};
use crate::streams::room_stream::{Stream, limits};

const MATRIX_ROOM: &str = "matrix:3";
const MATRIX_STREAM: &str = "/v1/rooms/matrix:3/stream";

/// Returns a node with a Matrix room of ann, whose members may read only what is sent after they have joined.
async fn with_matrix_room() -> Node {
    let node = Node::with_fixtures_and(limits(|limits| limits.slow_consumer_after = Duration::from_secs(3600))).await;
    node.post("/v1/matrix", json!({"server_name": "x"})).await.expect(202);
    let create = CreateMatrixRoom::new(&json!({}), &json!({"users": {"@ann:x": 100}}));
    let visibility = json!({"history_visibility": "joined"});
    let visibility = SendEvent::state(RoomId(3), "m.room.history_visibility", "", &visibility);
    node.replica
        .apply_as(&Caller::User("ann".into()), [create.into(), visibility.into()]);
    node
}

fn let_bob_join(node: &Node) {
    for (user, membership) in [("ann", "invite"), ("bob", "join")] {
        let event = SendEvent::state(RoomId(3), "m.room.member", "@bob:x", &json!({"membership": membership}));
        node.replica.apply_as(&Caller::User(user.into()), [event.into()]);
    }
}

async fn send_as_ann(node: &Node, text: &str) {
    let path = format!("/v1/rooms/{MATRIX_ROOM}/messages");
    ask(node, "ann", "POST", &path, json!({"text": text})).await.expect(201);
}

#[tokio::test]
async fn a_new_member_gets_no_hidden_history_from_the_tail() {
    let node = with_matrix_room().await;
    let mut ann = follow(&node, MATRIX_STREAM, "ann").await;
    send_as_ann(&node, "starts the tail").await;
    assert_eq!(next_seq(&mut ann).await, 1);
    let start = node.get("/v1/rooms/hall").await.header("x-quorate-position").to_owned();
    send_as_ann(&node, "hidden").await;
    assert_eq!(next_seq(&mut ann).await, 2);
    let_bob_join(&node);
    // These messages are too large for the first page, which the request itself reads.
    for seq in 3..=4 {
        send_as_ann(&node, &"x".repeat(40_000)).await;
        assert_eq!(next_seq(&mut ann).await, seq);
    }
    let headers = [("x-quorate-user", "bob"), ("last-event-id", &start)];
    let mut bob = Stream::open(&node, MATRIX_STREAM, &headers).await;
    assert_eq!([next_seq(&mut bob).await, next_seq(&mut bob).await], [3, 4]);
}

#[tokio::test]
async fn a_new_member_who_fills_the_tail_leaves_no_gap_for_a_stalled_reader() {
    let node = with_matrix_room().await;
    let mut ann = follow(&node, MATRIX_STREAM, "ann").await;
    for _ in 1..=20 {
        send_as_ann(&node, &"x".repeat(20_000)).await;
    }
    let_bob_join(&node);
    let mut bob = follow(&node, MATRIX_STREAM, "bob").await;
    for seq in 21..=22 {
        send_as_ann(&node, "for both").await;
        assert_eq!(next_seq(&mut bob).await, seq);
    }
    for seq in 1..=22 {
        assert_eq!(next_seq(&mut ann).await, seq);
    }
}

/// Returns the edits and redactions that come before the next message.
async fn changes(stream: &mut Stream) -> Vec<String> {
    let mut changes = Vec::new();
    loop {
        let event = stream.take(1).await.remove(0);
        match event.event.as_str() {
            "message" => return changes,
            kind @ ("edit" | "redact") => changes.push(format!("{kind} {}", event.data["seq"])),
            _ => {}
        }
    }
}

#[tokio::test]
async fn a_new_member_gets_no_change_of_a_hidden_message() {
    for path in [MATRIX_STREAM, "/v1/stream"] {
        let node = with_matrix_room().await;
        send_as_ann(&node, "hidden").await;
        let_bob_join(&node);
        send_as_ann(&node, "for both").await;
        let (mut ann, mut bob) = (follow(&node, path, "ann").await, follow(&node, path, "bob").await);
        let rounds = [
            ("PATCH", 1, "edit 1", false),
            ("PATCH", 2, "edit 2", true),
            ("DELETE", 1, "redact 1", false),
        ];
        for (method, seq, change, is_for_bob) in rounds {
            let message = format!("/v1/rooms/{MATRIX_ROOM}/messages/{seq}");
            ask(&node, "ann", method, &message, json!({"text": "changed"})).await;
            send_as_ann(&node, "ends the round").await;
            assert_eq!(changes(&mut ann).await, [change], "{path}");
            assert_eq!(
                changes(&mut bob).await,
                Vec::from_iter(is_for_bob.then_some(change)),
                "{path}"
            );
        }
    }
}

#[tokio::test]
async fn hidden_messages_do_not_displace_the_results_of_a_search() {
    let node = with_matrix_room().await;
    let_bob_join(&node);
    send_as_ann(&node, "an earlier message about tea").await;
    let member = format!("/v1/rooms/{MATRIX_ROOM}/members/bob");
    node.send_empty("DELETE", &member, &[]).await.expect(204);
    let batch = json!({"messages": vec![json!({"text": "tea"}); 300]});
    let path = format!("/v1/rooms/{MATRIX_ROOM}/messages/batch");
    ask(&node, "ann", "POST", &path, batch).await.expect(201);
    let_bob_join(&node);
    send_as_ann(&node, "a longer message about tea").await;
    let page = search::page(&node, "bob", "tea").await;
    let results = page["results"].as_array().unwrap().iter();
    let seqs: Vec<_> = results.map(|result| &result["message"]["seq"]).collect();
    assert_eq!(seqs, [302, 1]);
}

#[tokio::test]
async fn a_new_member_gets_no_text_that_is_appended_to_a_hidden_message() {
    let (node, path) = (with_matrix_room().await, format!("/v1/rooms/{MATRIX_ROOM}/messages"));
    let start = json!({"text": "", "streaming": true});
    ask(&node, "ann", "POST", &path, start.clone()).await.expect(201);
    let_bob_join(&node);
    ask(&node, "ann", "POST", &path, start).await.expect(201);
    let feed = "/v1/stream?with=deltas";
    let (mut ann, mut bob) = (follow(&node, feed, "ann").await, follow(&node, feed, "bob").await);
    let next_delta = async |stream: &mut Stream| loop {
        let event = stream.take(1).await.remove(0);
        if event.event == "delta" {
            return event.data["seq"].clone();
        }
    };
    for seq in 1..=2 {
        let (append, chunk) = (format!("{path}/{seq}/append"), json!({"offset": 0, "text": "tea"}));
        ask(&node, "ann", "POST", &append, chunk).await.expect(200);
        assert_eq!(next_delta(&mut ann).await, seq);
    }
    assert_eq!(next_delta(&mut bob).await, 2);
}
