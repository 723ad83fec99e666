//! A room's stream can be interrupted anywhere and resumed on any node. Each message is delivered once, in order.

use std::time::Duration;

use quorate_torture::chat::{messages, whole_room};
use quorate_torture::cluster::Cluster;
use quorate_torture::http::Call;
use quorate_torture::stream::{Event, Stream};
use serde_json::{Value, json};

use crate::WAIT_LIMIT;

const PATH: &str = "/v1/rooms/hall/stream";

fn seq_of(event: &Event) -> u64 {
    event.data["seq"]
        .as_u64()
        .unwrap_or_else(|| panic!("a message without seq: {event:?}"))
}

fn resume_after(id: &Option<String>) -> Call {
    match id {
        Some(id) => Call::get(PATH).header("Last-Event-ID", id),
        None => Call::get(format!("{PATH}?after=0")),
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_resumes_after_any_message_on_any_node() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let mut last = 0;
    for number in 0..10 {
        cluster
            .expect(
                1,
                Call::post(messages("hall"), &json!({ "text": format!("m{number}") })),
                201,
            )
            .await
            .unwrap();
        last += 1;
    }
    // The messages of a batch are one change, but a stream must still be resumable between them.
    let batch: Vec<Value> = (0..10).map(|number| json!({ "text": format!("b{number}") })).collect();
    let path = format!("{}/batch", messages("hall"));
    let sent = cluster
        .expect(2, Call::post(path, &json!({ "messages": batch })), 201)
        .await
        .unwrap();
    last += 10;
    let position = sent.position().unwrap();
    for node in cluster.ids() {
        whole_room(&cluster, node, "hall", &position).await.unwrap();
    }

    // A message has the same event id on every node.
    let mut ids: Vec<Vec<String>> = Vec::new();
    for node in cluster.ids() {
        let mut stream = open(&cluster, node, Call::get(format!("{PATH}?after=0"))).await;
        let mut of_node = Vec::new();
        for seq in 1..=last {
            let event = stream.next_named("message", WAIT_LIMIT).await.unwrap().unwrap();
            assert_eq!(seq_of(&event), seq, "node {node}");
            let id = event.id.clone().unwrap();
            let got = cluster
                .expect(node, Call::get(format!("{}/{seq}", messages("hall"))), 200)
                .await
                .unwrap();
            assert_eq!(
                event.data,
                got.json().unwrap(),
                "the stream shows a message as GET does"
            );
            of_node.push(id);
        }
        ids.push(of_node);
    }
    assert_eq!(ids[0], ids[1]);
    assert_eq!(ids[1], ids[2]);

    // If a request has both, the `Last-Event-ID` header takes precedence over the `after` parameter.
    for seq in 1..last {
        for node in cluster.ids() {
            let id = &ids[0][seq as usize - 1];
            let call = Call::get(format!("{PATH}?after=0")).header("Last-Event-ID", id);
            let mut stream = open(&cluster, node, call).await;
            let event = stream.next_named("message", WAIT_LIMIT).await.unwrap().unwrap();
            assert_eq!(seq_of(&event), seq + 1, "after seq {seq} on node {node}");
        }
    }
    // Streams that start after the last message, or at the present, deliver the next new message first.
    let mut streams = vec![
        open(&cluster, 2, resume_after(&ids[0].last().cloned())).await,
        open(&cluster, 3, Call::get(format!("{PATH}?after={last}"))).await,
        open(&cluster, 1, Call::get(PATH)).await,
    ];
    cluster
        .expect(3, Call::post(messages("hall"), &json!({ "text": "the last" })), 201)
        .await
        .unwrap();
    for stream in &mut streams {
        let event = stream.next_named("message", WAIT_LIMIT).await.unwrap().unwrap();
        assert_eq!(seq_of(&event), last + 1);
        assert_eq!(event.data["text"], "the last");
    }
}

/// An idle stream sends bookmark events, which carry only a position. A client can resume from that position.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_stream_resumes_from_a_bookmark() {
    let cluster = Cluster::options().start().await.unwrap();
    cluster.create_room(1, "hall").await.unwrap();
    let mut stream = open(&cluster, 1, Call::get(PATH)).await;
    // The API promises that a stream sends a `bookmark` event at least every 15 s.
    let bookmark = stream
        .next_named("bookmark", Duration::from_secs(16))
        .await
        .unwrap()
        .unwrap();
    drop(stream);
    cluster
        .expect(
            2,
            Call::post(messages("hall"), &json!({ "text": "after the bookmark" })),
            201,
        )
        .await
        .unwrap();
    let mut resumed = open(&cluster, 3, resume_after(&bookmark.id)).await;
    let event = resumed.next_named("message", WAIT_LIMIT).await.unwrap().unwrap();
    assert_eq!(event.data["text"], "after the bookmark");
}

async fn open(cluster: &Cluster, node: u64, call: Call) -> Stream {
    let opened = Stream::open(cluster.http(), &cluster.node(node).url(), call)
        .await
        .unwrap();
    opened.unwrap_or_else(|refused| panic!("node {node} refused the stream: {refused}"))
}
