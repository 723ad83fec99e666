//! Tests what happens at each limit of a WebSocket, and that other clients are not affected.

use std::time::Duration;

use futures::{SinkExt, StreamExt};
use quorate_api::{ApiConfig, Limits};
use serde_json::json;
use tokio::io::AsyncWriteExt;
use tokio_tungstenite::tungstenite::Message;

use super::{Socket, close, problem};
use crate::harness::{Node, until, with_timeout};
use crate::server::sockets::{SHORT, TestServer};

fn writes(node: &TestServer) -> usize {
    node.replica.writes.lock().unwrap().len()
}

#[tokio::test]
async fn reading_pauses_at_the_request_limit_and_loses_nothing() {
    let node = TestServer::start(|limits| limits.socket_in_flight_max = 3).await;
    node.create_hall().await;
    let mut socket = Socket::open(&node, &[]).await;
    assert_eq!(socket.hello["in_flight_max"], 3);
    let mut other = Socket::open(&node, &[]).await;
    let before = writes(&node);
    node.replica.hold(true);
    for n in 0..10 {
        socket.send(&n.to_string(), "a").await;
    }
    until(async || writes(&node) == before + 3).await;
    // A ping on another socket gives the node enough time to read one more frame, if it were going to.
    other.assert_alive().await;
    assert_eq!(writes(&node), before + 3);
    node.replica.hold(false);
    let mut ids = Vec::new();
    for _ in 0..10 {
        ids.push(socket.recv().await["id"].as_str().unwrap().to_owned());
    }
    ids.sort();
    assert_eq!(ids, ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"]);
}

#[tokio::test]
async fn reading_pauses_at_the_byte_limit_and_loses_nothing() {
    let node = TestServer::start(|limits| limits.body_bytes_max = 1000).await;
    node.create_hall().await;
    let mut socket = Socket::open(&node, &[]).await;
    let before = writes(&node);
    node.replica.hold(true);
    for n in 0..10 {
        socket.send(&n.to_string(), &"x".repeat(800)).await;
    }
    until(async || writes(&node) == before + 3).await;
    Socket::open(&node, &[]).await.assert_alive().await;
    assert_eq!(
        writes(&node),
        before + 3,
        "two bodies, and the one that crosses the bound"
    );
    node.replica.hold(false);
    for _ in 0..10 {
        assert_eq!(socket.recv().await["type"], "sent");
    }
}

#[tokio::test]
async fn full_classes_of_requests_refuse_each_frame_and_keep_the_socket() {
    for (change, word) in [
        ((|limits| limits.writes_max = 1) as fn(&mut Limits), "writes"),
        (|limits| limits.bodies_bytes_max = 60, "bytes"),
    ] {
        let node = TestServer::start(change).await;
        node.create_hall().await;
        let mut socket = Socket::open(&node, &[]).await;
        node.replica.hold(true);
        socket.send("1", "a").await;
        socket.send("2", "a").await;
        let answer = socket.recv().await;
        let refused = problem(&answer, "2", "overloaded");
        assert!(refused["detail"].as_str().unwrap().contains(word), "{answer}");
        assert_eq!(refused["retry_after_ms"], 1000);
        node.replica.hold(false);
        assert_eq!(socket.recv().await["id"], "1");
        socket.send("3", "a").await;
        assert_eq!(socket.recv().await["type"], "sent");
    }
}

#[tokio::test]
async fn a_socket_over_the_limit_is_refused_until_another_closes() {
    let node = TestServer::start(|limits| limits.sockets_max = 1).await;
    let socket = Socket::open(&node, &[]).await;
    node.until_metric(r#"requests_in_flight{class="sockets"} 1"#).await;
    let refused = Socket::try_open(node.addr, &[]).await.map(drop).unwrap_err();
    assert_eq!(refused, (429, "overloaded".to_owned()));
    drop(socket);
    node.until_metric(r#"requests_in_flight{class="sockets"} 0"#).await;
    Socket::open(&node, &[]).await.assert_alive().await;
}

#[tokio::test]
async fn a_socket_counts_as_a_connection_and_outlives_idle_time_outs() {
    let node = TestServer::start(|limits| {
        limits.keep_alive_timeout = Duration::from_millis(1);
        limits.header_read_timeout = SHORT;
    })
    .await;
    let mut socket = Socket::open(&node, &[]).await;
    node.until_metric("quorate_http_connections 2").await;
    // Wait until the node has closed an idle HTTP connection. The WebSocket must outlive it.
    let mut idle = node.connect().await;
    assert_eq!(crate::server::sockets::read_to_end(&mut idle).await, "");
    socket.assert_alive().await;
    drop(socket);
    node.until_metric("quorate_http_connections 1").await;
}

#[tokio::test]
async fn every_frame_counts_against_its_users_rate() {
    let limits = Limits {
        user_requests_per_s: 1,
        user_requests_burst: 3,
        ..Limits::default()
    };
    let node = TestServer::start_with(ApiConfig {
        limits,
        ..ApiConfig::default()
    })
    .await;
    let http = Node::with_replica(node.replica.clone(), ApiConfig::default());
    http.post("/v1/users", json!({"user": "ann"})).await.expect(201);
    node.create_hall().await;
    let mut socket = Socket::open(&node, &[("x-quorate-user", "ann")]).await;
    socket.send("1", "a").await;
    assert_eq!(socket.recv().await["type"], "sent");
    socket.send_raw(Message::text("{")).await;
    socket.recv().await;
    socket.send("3", "a").await;
    let answer = socket.recv().await;
    let refused = problem(&answer, "3", "rate_limited");
    assert_eq!(
        (&refused["retry_after_ms"], &refused["status"]),
        (&json!(1000), &json!(429))
    );
    // Root is not limited.
    let mut root = Socket::open(&node, &[]).await;
    for _ in 0..10 {
        root.assert_alive().await;
    }
}

#[tokio::test]
async fn a_client_that_does_not_read_is_disconnected_without_affecting_others() {
    let node = TestServer::start(|limits| limits.slow_consumer_after = SHORT).await;
    node.create_hall().await;
    let mut slow = Socket::open(&node, &[]).await;
    // Each frame gets a response of about 600 bytes, which the client never reads. Its sends must eventually fail.
    let garbage = async {
        let text = "x".repeat(400);
        while slow.stream.send(Message::text(text.clone())).await.is_ok() {}
    };
    let others = async {
        let mut other = Socket::open(&node, &[]).await;
        node.until_metric(r#"connections_cut_total{reason="slow_socket"} 1"#)
            .await;
        other.send("1", "a").await;
        assert_eq!(other.recv().await["type"], "sent");
    };
    with_timeout(Box::pin(async { tokio::join!(garbage, others) })).await;
    node.until_metric("quorate_http_slow_consumers_total 1").await;
    node.until_metric(r#"requests_in_flight{class="sockets"} 0"#).await;
}

#[tokio::test]
async fn an_idle_client_is_pinged_and_disconnected_if_it_does_not_answer() {
    let node = TestServer::start(|limits| limits.socket_ping_interval = SHORT).await;
    let _dead = Socket::open(&node, &[]).await;
    let mut living = Socket::open(&node, &[]).await;
    // The client library answers pings while it reads.
    let mut pings = 0;
    while pings < 5 {
        match with_timeout(living.stream.next()).await.unwrap().unwrap() {
            Message::Ping(_) => pings += 1,
            other => panic!("{other:?}"),
        }
        with_timeout(living.stream.flush()).await.unwrap();
    }
    node.until_metric(r#"connections_cut_total{reason="silent_socket"} 1"#)
        .await;
    living.assert_alive().await;
    node.until_metric(r#"requests_in_flight{class="sockets"} 1"#).await;
}

#[tokio::test]
async fn a_frame_that_arrives_too_slowly_closes_the_socket() {
    let node = TestServer::start(|limits| limits.body_window = SHORT).await;
    let mut socket = Socket::open(&node, &[]).await;
    let mut other = Socket::open(&node, &[]).await;
    // Send the header of a frame of 65,535 bytes, and then the payload slowly, one byte at a time.
    let raw = socket.stream.get_mut();
    raw.write_all(&[0x81, 0xfe, 0xff, 0xff, 0, 0, 0, 0]).await.unwrap();
    let mut drops = tokio::time::interval(SHORT / 10);
    let drip = async {
        loop {
            drops.tick().await;
            if raw.write_all(b"x").await.is_err() {
                return;
            }
        }
    };
    let noticed = node.until_metric(r#"connections_cut_total{reason="frame_read_timeout"} 1"#);
    tokio::select! {
        () = drip => {}
        () = noticed => {}
    }
    other.assert_alive().await;
    assert_eq!(socket.closed().await, close(4408, "timeout"));
}

#[tokio::test]
async fn partial_frames_count_against_the_body_budget() {
    let node = TestServer::start(|limits| limits.bodies_bytes_max = 100 << 10).await;
    let mut socket = Socket::open(&node, &[]).await;
    let mut other = Socket::open(&node, &[]).await;
    let mut frame = vec![0x81, 0xff];
    frame.extend((1_u64 << 20).to_be_bytes());
    frame.extend([0; 4]);
    frame.resize(300 << 10, b'x');
    // The node may close the connection during this write.
    let _ = socket.stream.get_mut().write_all(&frame).await;
    assert_eq!(socket.closed().await, close(1013, "overloaded"));
    other.assert_alive().await;
}

/// The memory budget for large requests covers one long frame and its read buffer, but not a second buffer. So each
/// socket must free its buffer before the next socket's frame fits.
#[tokio::test]
async fn a_socket_gives_the_buffer_of_a_long_frame_back() {
    let node = TestServer::start(|limits| limits.bodies_bytes_max = 600 << 10).await;
    let ping = format!(r#"{{"id":"p","type":"ping"}}{}"#, " ".repeat(200 << 10));
    // The mask is all zeros, so the payload can be sent unchanged.
    let frame = [
        &[0x81, 0xff][..],
        &(ping.len() as u64).to_be_bytes(),
        &[0; 4],
        ping.as_bytes(),
    ]
    .concat();
    let mut sockets = Vec::new();
    for _ in 0..4 {
        let mut socket = Socket::open(&node, &[]).await;
        socket.stream.get_mut().write_all(&frame).await.unwrap();
        assert_eq!(socket.recv().await["type"], "pong");
        socket.assert_alive().await;
        sockets.push(socket);
    }
}

#[tokio::test]
async fn a_shutdown_answers_pending_sends_and_then_closes() {
    let node = TestServer::start(|_| ()).await;
    node.create_hall().await;
    let mut socket = Socket::open(&node, &[]).await;
    let before = writes(&node);
    node.replica.hold_outcomes(true);
    for n in 0..5 {
        socket.send(&n.to_string(), "a").await;
    }
    until(async || writes(&node) == before + 5).await;
    node.stop.cancel();
    node.replica.hold_outcomes(false);
    for _ in 0..5 {
        assert_eq!(socket.recv().await["type"], "sent");
    }
    assert_eq!(socket.closed().await, close(1001, "shutting_down"));
    with_timeout(node.task).await.unwrap().unwrap();
}

#[tokio::test]
async fn a_shutdown_does_not_wait_for_ever() {
    let node = TestServer::start(|limits| limits.shutdown_grace = SHORT).await;
    node.create_hall().await;
    let mut socket = Socket::open(&node, &[]).await;
    node.replica.hold(true);
    socket.send("1", "a").await;
    // Add a client that never reads.
    let _silent = Socket::open(&node, &[]).await;
    node.stop.cancel();
    assert_eq!(socket.closed().await, close(1001, "shutting_down"));
    with_timeout(node.task).await.unwrap().unwrap();
    node.replica.hold(false);
}
