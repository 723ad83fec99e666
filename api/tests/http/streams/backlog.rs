//! Tests streams that have a backlog of events to deliver. They stay within their caller's part of the memory budget,
//! and eventually deliver every event.

use std::time::Duration;

use futures::FutureExt;
use futures::future::join_all;
use serde_json::json;
use tower::ServiceExt;

use crate::harness::{Node, request};
use crate::streams::room_stream::{STREAM, Stream, edit, limits};

const ANN: [(&str, &str); 1] = [("x-quorate-user", "ann")];
const BOB: [(&str, &str); 1] = [("x-quorate-user", "bob")];
const MESSAGES: u64 = 12;

/// Returns a node with a backlog of messages in the room `hall`, and the position before that backlog. One read of the
/// backlog uses up all the memory that one caller's streams may hold.
async fn with_backlog() -> (Node, String) {
    let node = Node::with_fixtures_and(limits(|limits| {
        limits.answers_bytes_max = 4 << 20;
        limits.slow_consumer_after = Duration::from_secs(3600);
    }))
    .await;
    for user in ["ann", "bob"] {
        let path = format!("/v1/rooms/hall/members/{user}");
        node.send_empty("PUT", &path, &[]).await.expect(201);
    }
    let start = node.get("/v1/rooms/hall").await.header("x-quorate-position").to_owned();
    node.send_messages("hall", &["x".repeat(60_000).as_str(); MESSAGES as usize])
        .await;
    (node, start)
}

async fn catches_up(mut stream: Stream) {
    let events = stream.take(MESSAGES as usize).await;
    let seqs = events.iter().map(|event| event.data["seq"].as_u64().unwrap());
    assert_eq!(seqs.collect::<Vec<_>>(), (1..=MESSAGES).collect::<Vec<_>>());
}

#[tokio::test]
async fn unread_streams_of_one_caller_wait_for_each_other_and_keep_nobody_else_waiting() {
    for is_feed in [false, true] {
        let (node, start) = with_backlog().await;
        let path = match is_feed {
            true => format!("/v1/stream?position={start}"),
            false => format!("{STREAM}?after=0&level=local"),
        };
        let mut unread = Vec::new();
        // If each of these streams read its backlog at once, together they would exceed the node's whole memory budget
        // for responses.
        for _ in 0..20 {
            unread.push(Stream::open_locally(&node, &path, &ANN).await);
        }
        catches_up(Stream::open_locally(&node, &path, &BOB).await).await;
        node.send_empty("GET", "/v1/rooms/hall/messages", &BOB)
            .await
            .expect(200);

        let sync = format!("/v1/sync?position={start}");
        let waited = node
            .send_empty("GET", &sync, &[ANN[0], ("request-timeout-ms", "100")])
            .await;
        assert_eq!(waited.json(), json!({"events": [], "position": start, "more": true}));

        join_all(unread.into_iter().map(catches_up)).await;
        let synced = node.send_empty("GET", &sync, &ANN).await.json();
        assert_eq!(synced["events"].as_array().unwrap().len(), 5);
    }
}

#[tokio::test]
async fn a_stream_that_waits_for_budget_misses_nothing() {
    let (node, _) = with_backlog().await;
    let mut current = [
        Stream::open(&node, STREAM, &ANN).await,
        Stream::open(&node, "/v1/stream", &ANN).await,
    ];
    let page = request("GET", "/v1/rooms/hall/messages", &ANN, "");
    let unread = node.router.clone().oneshot(page).await.unwrap();
    let mut behind = Stream::open(&node, &format!("{STREAM}?after={}", MESSAGES - 1), &ANN).await;
    let mut other = Stream::open(&node, STREAM, &BOB).await;

    edit(&node, 1, "short").await;
    for stream in &mut current {
        assert_eq!(
            stream.take(1).await[0].event,
            "edit",
            "small events need no share of the budget"
        );
    }
    node.send_messages("hall", &[&"y".repeat(60_000), "last"]).await;
    assert_eq!(other.take(3).await[2].data["text"], "last");
    for stream in current.iter_mut().chain([&mut behind]) {
        assert!(
            stream.take(1).now_or_never().is_none(),
            "the stream waits for space in the budget"
        );
    }
    drop(unread);

    let seqs = async |stream: &mut Stream, count| {
        let events = stream.take(count).await.into_iter();
        events
            .map(|event| event.data["seq"].as_u64().unwrap())
            .collect::<Vec<_>>()
    };
    assert_eq!(seqs(&mut behind, 4).await, [MESSAGES, 1, MESSAGES + 1, MESSAGES + 2]);
    for stream in &mut current {
        assert_eq!(seqs(stream, 2).await, [MESSAGES + 1, MESSAGES + 2]);
    }
}

#[tokio::test]
async fn a_small_backlog_needs_no_budget() {
    let (node, _) = with_backlog().await;
    node.send_messages("den", &["short"; 40]).await;
    let page = request("GET", "/v1/rooms/hall/messages?after=0", &ANN, "");
    let _unread = node.router.clone().oneshot(page).await.unwrap();
    let mut stream = Stream::open(&node, "/v1/rooms/den/stream?after=0", &ANN).await;
    assert_eq!(stream.take(40).await[39].data["seq"], 40);
}

#[tokio::test]
async fn an_unread_response_does_not_block_the_streams_of_a_service() {
    let (node, _) = with_backlog().await;
    node.send("PATCH", "/v1/users/ann", &[], r#"{"role": "service"}"#)
        .await
        .expect(200);
    let page = request("GET", "/v1/rooms/hall/messages", &ANN, "");
    let _unread = node.router.clone().oneshot(page).await.unwrap();
    catches_up(Stream::open(&node, &format!("{STREAM}?after=0"), &ANN).await).await;
}
