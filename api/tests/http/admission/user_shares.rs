//! Tests that one user gets only a part of a node's concurrent requests, and of its memory for request bodies that
//! arrive slowly. A service account may use all of both.

use std::time::Duration;

use axum::body::Body;
use bytes::Bytes;
use futures::{StreamExt, stream};
use quorate_api::{ApiConfig, Limits};
use quorate_service::admission::client_address::RemoteAddr;
use serde_json::json;
use tower::ServiceExt;

use crate::harness::{Node, request};

const MESSAGES: &str = "/v1/rooms/hall/messages";

/// Returns a node that enforces accounts, and the `Authorization` values of ann, bob and a service.
async fn node(change: impl FnOnce(&mut Limits)) -> (Node, [String; 3]) {
    let open = Node::with_fixtures().await;
    open.post("/v1/users", json!({"user": "bot"})).await.expect(201);
    open.send("PATCH", "/v1/users/bot", &[], r#"{"role":"service"}"#)
        .await
        .expect(200);
    let mut tokens = Vec::new();
    for user in ["ann", "bob", "bot"] {
        let session = open.post(&format!("/v1/users/{user}/sessions"), json!({})).await;
        tokens.push(format!(
            "Bearer {}",
            session.expect(201).json()["token"].as_str().unwrap()
        ));
    }
    let mut config = ApiConfig::default();
    config.accounts.enforced = true;
    change(&mut config.limits);
    (
        Node::with_replica(open.replica.clone(), config),
        tokens.try_into().unwrap(),
    )
}

/// Sends the request 20 times, leaves each open, and returns how many were admitted. The paused clock advances only
/// when all tasks are idle, so each request has been admitted or refused after the sleep.
async fn admitted(
    node: &Node,
    held: &mut Vec<tokio::task::JoinHandle<()>>,
    request: impl Fn() -> http::Request<Body>,
) -> usize {
    let before = held.len();
    for _ in 0..20 {
        let answer = node.router.clone().oneshot(request());
        let task = tokio::spawn(async {
            let response = answer.await.unwrap();
            if response.status() != 429 {
                assert_eq!(response.headers()["content-type"], "text/event-stream; charset=utf-8");
                std::future::pending::<()>().await;
            }
        });
        tokio::time::sleep(Duration::from_millis(60)).await;
        match task.is_finished() {
            true => task.await.unwrap(),
            false => held.push(task),
        }
    }
    held.len() - before
}

#[tokio::test(start_paused = true)]
async fn one_user_leaves_permits_of_each_kind_to_others() {
    for (path, is_ahead) in [
        ("/v1/rooms/hall?level=local", true),
        ("/v1/rooms/hall/stream", false),
        ("/v1/stream", false),
        ("/v1/sync?wait_ms=30000&position=", false),
    ] {
        let (node, tokens) =
            node(|limits| (limits.reads_max, limits.streams_max, limits.waits_max) = (16, 16, 16)).await;
        let me = node
            .send_empty("GET", "/v1/overview", &[("authorization", &tokens[0])])
            .await;
        let position = me.json()["position"].as_str().unwrap().to_owned();
        let path = if path.ends_with('=') {
            format!("{path}{position}")
        } else {
            path.to_owned()
        };
        let (mut held, mut counts) = (Vec::new(), Vec::new());
        for token in &tokens {
            let mut headers = vec![("authorization", token.as_str()), ("request-timeout-ms", "60000")];
            headers.extend(is_ahead.then_some(("x-quorate-min-position", "1.1.99999999")));
            counts.push(admitted(&node, &mut held, || request("GET", &path, &headers, Body::empty())).await);
        }
        assert_eq!(counts, [10, 2, 4], "{path}");
        held.iter().for_each(tokio::task::JoinHandle::abort);
    }
}

#[tokio::test(start_paused = true)]
async fn small_bodies_that_stall_count_for_their_caller() {
    let (node, [ann, ..]) = node(|limits| limits.bodies_bytes_max = 8 << 20).await;
    let stalled = || {
        let begun = stream::iter([Ok::<_, std::io::Error>(Bytes::from(vec![b' '; 30_000]))]);
        let body = Body::from_stream(begun.chain(stream::pending()));
        request("POST", "/v1/sessions", &[("content-type", "application/json")], body)
    };
    // Each stalled body takes 120 KiB. Unauthenticated requests from one IP address may take 512 KiB together, so four
    // are admitted.
    assert_eq!(admitted(&node, &mut Vec::new(), stalled).await, 4);
    let long = json!({"text": "x".repeat(60_000)}).to_string();
    node.send("POST", MESSAGES, &[("authorization", &ann)], long)
        .await
        .expect(201);
}

#[tokio::test(start_paused = true)]
async fn a_slow_body_gives_way_to_a_caller_who_holds_less() {
    let mut config = ApiConfig::default();
    config.limits.bodies_bytes_max = 1 << 20;
    let node = Node::with_fixtures_and(config).await;
    let mut slow = Vec::new();
    for user in ["slow1", "slow2", "slow3"] {
        node.post("/v1/users", json!({ "user": user })).await.expect(201);
        let begun = stream::iter([Ok::<_, std::io::Error>(Bytes::from(vec![b' '; 100_000]))]);
        let headers = [("x-quorate-user", user), ("content-type", "application/json")];
        let stalled = request(
            "POST",
            MESSAGES,
            &headers,
            Body::from_stream(begun.chain(stream::pending())),
        );
        slow.push(tokio::spawn(node.router.clone().oneshot(stalled)));
    }
    tokio::time::sleep(Duration::from_secs(2)).await;
    let long = json!({"text": "x".repeat(60_000)}).to_string();
    node.send("POST", MESSAGES, &[("x-quorate-user", "ann")], long)
        .await
        .expect(201);
    let answers = futures::future::join_all(slow).await;
    let mut statuses = Vec::from_iter(answers.into_iter().map(|it| it.unwrap().unwrap().status().as_u16()));
    statuses.sort_unstable();
    assert_eq!(statuses, [408, 408, 429]);
}

#[tokio::test(start_paused = true)]
async fn large_bodies_without_a_token_leave_memory_to_other_addresses() {
    let (node, _) =
        node(|limits| (limits.bodies_bytes_max, limits.body_window) = (64 << 20, Duration::from_secs(20))).await;
    let stalled = |host: u8, bytes: usize| {
        let begun = stream::iter([Ok::<_, std::io::Error>(Bytes::from(vec![b' '; bytes]))]);
        let body = Body::from_stream(begun.chain(stream::pending()));
        let mut request = request("POST", "/v1/sessions", &[("content-type", "application/json")], body);
        request
            .extensions_mut()
            .insert(RemoteAddr(([127, 0, 0, host], 1).into()));
        request
    };
    // Each address tries for more than its 4 MiB. A refused body is drained for 2 s, and holds nothing meanwhile.
    let bodies = (1..=4)
        .flat_map(|host| [host; 8])
        .map(|host| stalled(host, (1 << 20) / 3));
    let _held: Vec<_> = bodies
        .map(|body| tokio::spawn(node.router.clone().oneshot(body)))
        .collect();
    tokio::time::sleep(Duration::from_secs(3)).await;
    assert!(admitted(&node, &mut Vec::new(), || stalled(5, 10)).await > 0);
    let whole = stalled(6, 0).map(|_| Body::from("[".repeat(40_000)));
    node.call(whole).await.expect(400);
}

#[tokio::test(start_paused = true)]
async fn small_bodies_that_wait_for_a_lock_count_for_their_caller() {
    let (node, [ann, _, service]) = node(|limits| limits.bodies_bytes_max = 2 << 20).await;
    let headers = [("authorization", ann.as_str()), ("content-type", "application/json")];
    let body = r#"{"owner":"a","ttl_ms":60000,"wait_ms":30000}"#.to_owned() + &" ".repeat(30_000);
    node.send("PUT", "/v1/locks/l", &headers, body.clone())
        .await
        .expect(200);
    let wait = || request("PUT", "/v1/locks/l", &headers, body.clone());
    assert_eq!(admitted(&node, &mut Vec::new(), wait).await, 4);
    // A service account may use all that is left of the memory budget for bodies. If it were limited to the part for
    // large requests, only 8 would be admitted.
    let headers = [("authorization", service.as_str()), headers[1]];
    let wait = || request("PUT", "/v1/locks/l", &headers, body.clone());
    assert_eq!(admitted(&node, &mut Vec::new(), wait).await, 9);
}

#[tokio::test(start_paused = true)]
async fn numbers_count_with_their_expanded_length() {
    // Both bodies have 15 kB, which counts as small. But the numbers `1e15` expand to 57 kB when written out. Three
    // times that size counts against the caller's 512 KiB, so only three such requests are admitted.
    for (number, expected) in [("1000", 20), ("1e15", 3)] {
        let mut config = ApiConfig::default();
        config.limits.bodies_bytes_max = 2 << 20;
        let node = Node::with_fixtures_and(config).await;
        let body = format!(r#"{{"text":"","attributes":{{"a":[{}]}}}}"#, [number; 3000].join(","));
        let headers = [("x-quorate-user", "ann"), ("content-type", "application/json")];
        node.replica.hold_outcomes(true);
        let send = || request("POST", MESSAGES, &headers, body.clone());
        assert_eq!(admitted(&node, &mut Vec::new(), send).await, expected, "{number}");
    }
}
