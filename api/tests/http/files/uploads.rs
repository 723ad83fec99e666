//! Tests why and when an upload is refused.

use std::io;
use std::time::Duration;

use axum::body::Body;
use futures::{StreamExt, stream};
use quorate_api::ApiConfig;
use quorate_service::replica::ReplicaError;

use super::{ANN, BOB, upload};
use crate::harness::Node;

async fn small_node() -> Node {
    let mut config = ApiConfig::default();
    let limits = &mut config.limits;
    (limits.file_bytes_max, limits.file_quota_bytes, limits.uploads_max) = (10, 15, 4);
    Node::with_fixtures_and(config).await
}

fn silent() -> Body {
    Body::from_stream(stream::pending::<io::Result<Vec<u8>>>())
}

#[tokio::test(start_paused = true)]
async fn size_quota_and_caller_are_checked_before_the_body_and_while_it_comes() {
    let node = small_node().await;
    let post = async |headers: &[(&str, &str)], body: Body| node.send("POST", "/v1/files", headers, body).await;
    post(&[("x-quorate-user", "nobody")], silent()).await.expect(401);
    post(&[ANN, ("content-length", "11")], silent()).await.expect(413);
    post(&[ANN], "eleven byte".into()).await.expect(413);
    upload(&node, "ten bytes.").await;
    post(&[ANN, ("content-length", "6")], silent()).await.expect(409);
    post(&[ANN], "sixsix".into()).await.expect(409);
    assert_eq!(node.replica.files.contents.lock().unwrap().len(), 1);
    upload(&node, "five.").await;
    post(&[BOB], "sixsix".into()).await.expect(201);
}

#[tokio::test]
async fn a_repeated_upload_is_the_same_file_also_when_it_has_filled_the_quota() {
    let node = small_node().await;
    let headers = [ANN, ("idempotency-key", "k"), ("content-length", "10")];
    let post = |body: &'static str| node.send("POST", "/v1/files", &headers, body);
    let first = post("ten bytes.").await.expect(201);
    // The first request may have failed before the nodes confirmed their copies.
    node.replica.files.contents.lock().unwrap().clear();
    let again = post("ten bytes.").await.expect(201);
    assert_eq!(node.replica.files.contents.lock().unwrap().len(), 1);
    assert_eq!(
        (again.json(), again.header("idempotency-replayed")),
        (first.json(), "true")
    );
    post("ten others").await.problem(422, "idempotency_mismatch");
}

#[tokio::test]
async fn deleting_and_repeating_uploads_does_not_get_around_the_quota() {
    let node = small_node().await;
    let headers = [ANN, ("idempotency-key", "k")];
    let repeat = || node.send("POST", "/v1/files", &headers, "ten bytes.");
    let file = repeat().await.expect(201).json();
    for _ in 0..5 {
        repeat().await.expect(201);
    }
    let path = format!("/v1/files/{}", file["id"].as_str().unwrap());
    node.send("DELETE", &path, &[ANN], "").await.expect(204);
    node.send("POST", "/v1/files", &[ANN], "ten others").await.expect(409);
    for status in [201, 201, 201, 201, 429] {
        repeat().await.expect(status);
    }
}

#[tokio::test]
async fn a_failed_upload_creates_no_file() {
    let node = Node::with_fixtures().await;
    let before = node.replica.state();
    *node.replica.files.put_fault.lock().unwrap() = Some(ReplicaError::DiskFull);
    node.send("POST", "/v1/files", &[ANN], "tea").await.expect(507);
    let broken = Body::from_stream(stream::iter([Ok("tea"), Err(io::Error::other("gone"))]));
    node.send("POST", "/v1/files", &[ANN], broken).await.expect(400);
    assert!(node.replica.state() == before);
}

#[tokio::test(start_paused = true)]
async fn a_long_upload_needs_a_minimum_rate() {
    for (piece_bytes, status) in [(64 << 10, 201), (100, 408)] {
        let node = Node::with_fixtures().await;
        let pieces = stream::iter(0..80).then(move |_| async move {
            tokio::time::sleep(Duration::from_secs(5)).await;
            io::Result::Ok(vec![0; piece_bytes])
        });
        node.send("POST", "/v1/files", &[ANN], Body::from_stream(pieces))
            .await
            .expect(status);
    }
}

#[tokio::test]
async fn one_user_cannot_take_all_upload_permits() {
    let node = small_node().await;
    let mut slow = Box::pin(node.send("POST", "/v1/files", &[ANN], silent()));
    assert!(futures::poll!(&mut slow).is_pending());
    node.send("POST", "/v1/files", &[ANN], "a")
        .await
        .problem(429, "overloaded");
    node.send("POST", "/v1/files", &[BOB], "b").await.expect(201);
    drop(slow);
    upload(&node, "a").await;
}

#[tokio::test(start_paused = true)]
async fn failed_uploads_do_not_fill_the_disks() {
    let node = small_node().await;
    for _ in 0..4 {
        node.replica.fail_next_write(ReplicaError::NoLeader);
        node.send("POST", "/v1/files", &[ANN], "ten bytes.").await.expect(503);
    }
    node.send("POST", "/v1/files", &[ANN], "a").await.expect(429);
    node.send("POST", "/v1/files", &[BOB], "b").await.expect(201);
    tokio::time::advance(Duration::from_mins(90)).await;
    upload(&node, "a").await;
}
