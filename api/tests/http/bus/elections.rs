//! Tests elections: the leader, the fencing token, and the stream with every way in which it can end.

use quorate_service::replica::ReplicaError;
use serde_json::{Value, json};

use crate::harness::Node;
use crate::streams::room_stream::{Stream, limits, until_metric};

const BILLING: &str = "/v1/elections/billing";
const STREAM: &str = "/v1/elections/billing/stream";

async fn campaign(node: &Node, id: &str, ttl_ms: u64) -> Value {
    let body = json!({"ttl_ms": ttl_ms, "data": {"host": id}});
    let path = format!("{BILLING}/candidates/{id}");
    node.send("PUT", &path, &[], body.to_string()).await.expect(200).json()
}

#[tokio::test]
async fn the_next_candidate_leads_with_a_larger_token_and_the_old_one_is_fenced() {
    let node = Node::new();
    let first = campaign(&node, "a", 1000).await;
    let token = first["leader"]["token"].as_u64().unwrap();
    assert_eq!(
        first,
        json!({"election": "billing", "rev": first["rev"], "leader": {"id": "a", "token": token, "data": {"host": "a"}},
               "candidates": [{"id": "a", "expires_in_ms": 1000, "data": {"host": "a"}}]})
    );
    node.replica.advance(400);
    let both = campaign(&node, "b", 5000).await;
    assert_eq!(
        (&both["leader"], &both["candidates"][0]["expires_in_ms"]),
        (&first["leader"], &json!(600))
    );
    // Unlike the response to a heartbeat, a read includes the data of all candidates.
    let mut read = node.get(BILLING).await.expect(200).json();
    let data = read["candidates"][0].as_object_mut().unwrap().remove("data");
    assert_eq!((read, data), (both, Some(json!({"host": "a"}))));

    let guard = format!("billing;token={token}");
    let write = async || {
        node.send("PUT", "/v1/records/c/k", &[("if-lock", &guard)], r#"{"value":1}"#)
            .await
    };
    write().await.expect(200);
    node.replica.advance(600);
    write().await.problem(412, "lock_lost");
    let next = node.get(BILLING).await.expect(200).json();
    assert_eq!(next["leader"]["id"], "b");
    assert!(next["leader"]["token"].as_u64().unwrap() > token);

    node.send_empty("DELETE", &format!("{BILLING}/candidates/b"), &[])
        .await
        .expect(204);
    let empty = node.get(BILLING).await.expect(200).json();
    assert_eq!((empty.get("leader"), &empty["candidates"]), (None, &json!([])));
}

#[tokio::test]
async fn the_stream_begins_before_the_first_candidate_and_omits_heartbeats() {
    let node = Node::new();
    let mut stream = Stream::open(&node, STREAM, &[]).await;
    assert_eq!(stream.expect("election").await.data["candidates"], json!([]));
    let first = campaign(&node, "a", 1000).await;
    assert_eq!(stream.expect("election").await.data, first);
    campaign(&node, "a", 1000).await;
    tokio::task::yield_now().await;
    campaign(&node, "b", 5000).await;
    assert_eq!(stream.expect("election").await.data, node.get(BILLING).await.json());
    node.replica.advance(1000);
    assert_eq!(stream.expect("election").await.data["leader"]["id"], "b");
}

#[tokio::test(start_paused = true)]
async fn a_keep_alive_comes_only_once_the_node_has_read_the_state_again() {
    let config = limits(|_| ());
    let interval = config.limits.bookmark_interval;
    let node = Node::with(config);
    let mut stream = Stream::open(&node, STREAM, &[]).await;
    stream.expect("election").await;
    let began = tokio::time::Instant::now();
    for _ in 0..3 {
        node.replica.fail_next(ReplicaError::NoLeader);
    }
    assert_eq!(stream.frame().await.unwrap(), ": keep-alive");
    assert_eq!(node.replica.faults_left(), 0);
    assert!(began.elapsed() > interval);
}

#[tokio::test]
async fn a_stream_holds_its_permit_until_disconnect_sign_out_or_shutdown() {
    let node = Node::with_fixtures_and(limits(|limits| limits.streams_max = 1)).await;
    let stream = Stream::open(&node, STREAM, &[]).await;
    node.get(STREAM).await.problem(429, "overloaded");
    drop(stream);
    until_metric(&node, "quorate_http_streams 0").await;

    let session = node.post("/v1/users/ann/sessions", json!({})).await.expect(201).json();
    let bearer = format!("Bearer {}", session["token"].as_str().unwrap());
    let ann = [("authorization", &*bearer)];
    let mut stream = Stream::open(&node, STREAM, &ann).await;
    stream.expect("election").await;
    node.send_empty("DELETE", "/v1/sessions/current", &ann)
        .await
        .expect(204);
    assert_eq!(stream.next().await, None);

    let mut stream = Stream::open(&node, STREAM, &[]).await;
    stream.expect("election").await;
    node.replica.shutting_down.cancel();
    assert_eq!(stream.next().await, None);
}
