//! Tests many streams of one room. Each change is encoded once, and every reader still gets the events that it would
//! get alone.

use std::time::Duration;

use quorate_state_machine::{RoomId, TrimRoom};
use serde_json::json;

use crate::harness::{Node, ask};
use crate::streams::room_stream::{Event, STREAM, Stream, edit, limits, until_metric};

async fn metric(node: &Node, name: &str) -> u64 {
    let text = String::from_utf8(node.get("/metrics").await.body).unwrap();
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
    value.unwrap_or_else(|| panic!("no metric {name}")).parse().unwrap()
}

async fn encoded(node: &Node) -> u64 {
    metric(node, "quorate_http_stream_events_encoded_total").await
}

async fn delivered(node: &Node) -> u64 {
    metric(node, "quorate_http_stream_events_delivered_total").await
}

/// Opens a stream from the current position as `user`, or as root if `user` is empty.
pub(super) async fn follow(node: &Node, path: &str, user: &str) -> Stream {
    let headers = [("x-quorate-user", user)];
    let headers: &[(&str, &str)] = if user.is_empty() { &[] } else { &headers };
    let mut stream = Stream::open(node, path, headers).await;
    stream.expect("bookmark").await;
    stream
}

pub(super) async fn next_seq(stream: &mut Stream) -> u64 {
    loop {
        let event = stream.take(1).await.remove(0);
        if event.event == "message" {
            return event.data["seq"].as_u64().unwrap();
        }
    }
}

#[tokio::test]
async fn a_change_is_encoded_once_for_all_readers() {
    let node = Node::with_fixtures().await;
    let start = node.get("/v1/rooms/hall").await.header("x-quorate-position").to_owned();
    let mut readers = Vec::new();
    for user in ["", "ann", "bob", "", "ann", "bob", "", "ann"] {
        readers.push(follow(&node, STREAM, user).await);
    }
    // First make single changes, then a burst in which some events share a revision.
    let mut seen: Vec<Vec<Event>> = vec![Vec::new(); readers.len()];
    for n in 1..=10 {
        node.send_messages("hall", &[&n.to_string()]).await;
        for (reader, seen) in readers.iter_mut().zip(&mut seen) {
            seen.extend(reader.take(1).await);
        }
    }
    for n in 0..10 {
        let batch = json!({"messages": [{"text": format!("{n}, first")}, {"text": format!("{n}, second")}]});
        node.post("/v1/rooms/hall/messages/batch", batch).await.expect(201);
        node.send_empty("PUT", "/v1/rooms/hall/members/ann", &[]).await;
        node.send_empty("DELETE", "/v1/rooms/hall/members/ann", &[])
            .await
            .expect(204);
    }
    for (reader, seen) in readers.iter_mut().zip(&mut seen) {
        seen.extend(reader.take(40).await);
    }
    assert_eq!((encoded(&node).await, delivered(&node).await), (50, 50 * 8));
    for one in &seen {
        assert_eq!(one, &seen[0]);
    }
    // A reader that replays the stream alone gets the same events.
    assert_eq!(Stream::resume(&node, &start).await.take(50).await, seen[0]);

    drop(readers);
    until_metric(&node, "quorate_http_streams 0").await;
    assert_eq!(metric(&node, "quorate_http_stream_tail_bytes").await, 0);
}

/// A stalled reader needs events that are no longer in the room's cache (its "tail"), so it reads them from the state.
/// Once it has caught up, it uses the cache again like the other readers.
#[tokio::test]
async fn a_stalled_reader_loses_nothing_and_the_tail_stays_small() {
    let node = Node::with_fixtures_and(limits(|limits| limits.slow_consumer_after = Duration::from_secs(3600))).await;
    let mut behind = follow(&node, STREAM, "bob").await;
    let mut ahead = follow(&node, STREAM, "ann").await;
    let large = "x".repeat(20_000);
    for seq in 1..=60 {
        node.send_messages("hall", &[&large]).await;
        assert_eq!(ahead.expect("message").await.data["seq"], seq);
    }
    // The messages add up to 1.2 MB.
    let kept = metric(&node, "quorate_http_stream_tail_bytes").await;
    assert!((1..=256 << 10).contains(&kept), "{kept}");
    assert!(
        encoded(&node).await < 60 + 10,
        "the stalled reader must cause almost no extra encoding"
    );
    for seq in 1..=60 {
        assert_eq!(behind.expect("message").await.data["seq"], seq);
    }
    let encoded_by_both = encoded(&node).await;
    assert!(
        encoded_by_both > 60 + 30,
        "{encoded_by_both}: most events must have been encoded again"
    );
    for seq in 61..=80 {
        node.send_messages("hall", &["small"]).await;
        assert_eq!(behind.expect("message").await.data["seq"], seq);
        assert_eq!(ahead.expect("message").await.data["seq"], seq);
    }
    assert_eq!(encoded(&node).await, encoded_by_both + 20);
    assert_eq!(delivered(&node).await, 2 * 80);
}

/// The removed member must get no events, whichever reader queries the state to fill the room's shared cache.
#[tokio::test]
async fn a_removed_member_gets_no_events_that_other_readers_get() {
    for ann_is_first in [true, false] {
        let node = Node::with_fixtures().await;
        let den = "/v1/rooms/den/stream";
        let put = node
            .send("PUT", "/v1/rooms/den/members/bob", &[], r#"{"role":"owner"}"#)
            .await;
        put.expect(201);
        let mut ann = None;
        if ann_is_first {
            ann = Some(follow(&node, den, "ann").await);
        }
        let mut others = [follow(&node, den, "bob").await, follow(&node, den, "").await];
        let mut ann = match ann {
            Some(ann) => ann,
            None => follow(&node, den, "ann").await,
        };
        node.send_messages("den", &["for all"]).await;
        ann.expect("message").await;
        node.send_empty("DELETE", "/v1/rooms/den/members/ann", &[])
            .await
            .expect(204);
        node.send_messages("den", &["not for ann"]).await;
        for other in &mut others {
            other.expect("message").await;
            other.expect("member").await;
            assert_eq!(other.expect("message").await.data["text"], "not for ann");
        }
        while let Some(event) = ann.next().await {
            assert_ne!(event.event, "message", "{event:?}");
        }
    }
}

#[tokio::test]
async fn a_deleted_user_gets_no_more_events_of_a_public_room() {
    for bob_is_first in [true, false] {
        let node = Node::with_fixtures().await;
        let users = if bob_is_first { ["bob", ""] } else { ["", "bob"] };
        let mut streams = [
            follow(&node, STREAM, users[0]).await,
            follow(&node, STREAM, users[1]).await,
        ];
        let [bob, root] = if bob_is_first { [0, 1] } else { [1, 0] };
        node.send_messages("hall", &["for all"]).await;
        for stream in &mut streams {
            stream.expect("message").await;
        }
        // Deleting bob causes no event in the room.
        node.send_empty("DELETE", "/v1/users/bob", &[]).await.expect(204);
        node.send_messages("hall", &["not for bob"]).await;
        assert_eq!(streams[root].expect("message").await.data["text"], "not for bob");
        assert_eq!(streams[bob].next().await, None);
    }
}

/// A text that was redacted or edited is not delivered even to a reader that is behind.
#[tokio::test]
async fn a_redacted_or_edited_text_is_not_delivered_later() {
    let node = Node::with_fixtures_and(limits(|limits| limits.slow_consumer_after = Duration::from_secs(3600))).await;
    let mut behind = follow(&node, STREAM, "bob").await;
    let mut ahead = follow(&node, STREAM, "ann").await;
    // Send more events than can be buffered for the stalled reader.
    for _ in 0..8 {
        node.send_messages("hall", &["hello"]).await;
        ahead.expect("message").await;
    }
    node.send_messages("hall", &["secret", "wrong"]).await;
    assert_eq!(ahead.take(2).await[0].data["text"], "secret");
    node.send_empty("DELETE", "/v1/rooms/hall/messages/9", &[])
        .await
        .expect(204);
    edit(&node, 10, "right").await;
    assert_eq!(ahead.take(2).await[1].data["text"], "right");

    let received = behind.take(12).await;
    let received: Vec<_> = received[7..]
        .iter()
        .map(|event| (event.event.as_str(), event.data.get("text")))
        .collect();
    let (hello, right) = (json!("hello"), json!("right"));
    let expected = [
        ("message", Some(&hello)),
        ("message", None),
        ("message", Some(&right)),
        ("redact", None),
        ("edit", Some(&right)),
    ];
    assert_eq!(received, expected);
}

#[tokio::test]
async fn a_message_that_retention_has_removed_is_not_delivered_later() {
    let node = Node::with_fixtures_and(limits(|limits| limits.slow_consumer_after = Duration::from_secs(3600))).await;
    let retention = json!({"retention": {"messages": 1}});
    ask(&node, "root", "PATCH", "/v1/rooms/hall", retention)
        .await
        .expect(200);
    let mut behind = follow(&node, STREAM, "bob").await;
    let mut ahead = follow(&node, STREAM, "ann").await;
    // Send more events than can be buffered for the stalled reader.
    for _ in 1..=10 {
        node.send_messages("hall", &["hello"]).await;
        ahead.expect("message").await;
    }
    node.replica.apply_as_root([TrimRoom { room: RoomId(1) }.into()]);
    ahead.expect("room").await;
    let mut seqs = Vec::new();
    while seqs.last() != Some(&10) {
        seqs.push(next_seq(&mut behind).await);
    }
    assert!(!seqs.contains(&9), "{seqs:?}");
}
