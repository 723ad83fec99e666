//! Tests shared locks, breaking a lock by force, and a lock's stream.

use serde_json::{Value, json};

use crate::bus::locks::{DEPLOY, get_lock, owners, release, until_waiting};
use crate::harness::{Node, Reply};
use crate::streams::room_stream::Stream;

async fn acquire(node: &Node, owner: &str, mode: &str, wait_ms: u64) -> Reply {
    let body = json!({"owner": owner, "ttl_ms": 5000, "mode": mode, "wait_ms": wait_ms});
    node.send("PUT", DEPLOY, &[], body.to_string()).await
}

/// Asserts that the lock was granted in this mode. Returns the token.
#[track_caller]
fn granted(reply: Reply, mode: &str) -> u64 {
    let held = reply.expect(200).json();
    assert_eq!(held["mode"], mode);
    held["token"].as_u64().unwrap()
}

async fn renew(node: &Node, token: u64) -> Reply {
    node.post(&format!("{DEPLOY}/renew"), json!({ "token": token })).await
}

fn held_by(lock: &Value) -> (&str, Vec<&str>) {
    assert_eq!(lock["holder_count"], lock["holders"].as_array().unwrap().len());
    (lock["mode"].as_str().unwrap(), owners(&lock["holders"]))
}

#[tokio::test]
async fn readers_share_a_lock_and_do_not_overtake_a_writer() {
    let node = Node::new();
    let ann = granted(acquire(&node, "ann", "shared", 0).await, "shared");
    let bob = granted(acquire(&node, "bob", "shared", 0).await, "shared");
    assert_eq!(granted(renew(&node, ann).await, "shared"), ann);
    assert_eq!(held_by(&get_lock(&node).await), ("shared", vec!["ann", "bob"]));
    let refused = acquire(&node, "eve", "exclusive", 0).await.problem(409, "lock_held");
    assert_eq!(owners(&refused["holders"]), ["ann", "bob"]);

    let writer = async {
        let token = granted(acquire(&node, "writer", "exclusive", 60_000).await, "exclusive");
        assert_eq!(granted(renew(&node, token).await, "exclusive"), token);
        assert_eq!(held_by(&get_lock(&node).await), ("exclusive", vec!["writer"]));
        release(&node, token).await.expect(204);
        token
    };
    let reader = async {
        until_waiting(&node.replica, 1).await;
        granted(acquire(&node, "reader", "shared", 60_000).await, "shared")
    };
    let leave = async {
        until_waiting(&node.replica, 2).await;
        let queue = &get_lock(&node).await["queue"];
        assert_eq!([&queue[0]["mode"], &queue[1]["mode"]], ["exclusive", "shared"]);
        release(&node, bob).await.expect(204);
        release(&node, ann).await.expect(204);
    };
    let (writer, reader, ()) = tokio::join!(writer, reader, leave);
    assert!([ann, bob, writer, reader].is_sorted_by(|one, next| one < next));
}

#[tokio::test]
async fn a_broken_lock_passes_to_the_next_waiter_and_its_holders_get_the_reason() {
    let node = Node::new();
    let ann = granted(acquire(&node, "ann", "shared", 0).await, "shared");
    let force = async {
        until_waiting(&node.replica, 1).await;
        let path = format!("{DEPLOY}?force=true&reason=it%20hangs");
        node.send_empty("DELETE", &path, &[]).await.expect(204);
    };
    let (next, ()) = tokio::join!(acquire(&node, "bob", "exclusive", 60_000), force);
    assert!(granted(next, "exclusive") > ann);
    let lost = renew(&node, ann).await.problem(412, "lock_lost");
    assert!(lost["detail"].as_str().unwrap().contains("it hangs"), "{lost}");
    assert_eq!(
        get_lock(&node).await["broken"],
        json!({"by": "root", "reason": "it hangs", "at": "2026-01-01T00:00:00.123Z"})
    );
}

#[tokio::test]
async fn the_stream_follows_a_lock_from_before_its_first_grant() {
    let node = Node::new();
    let mut stream = Stream::open(&node, &format!("{DEPLOY}/stream"), &[]).await;
    assert_eq!(held_by(&stream.expect("lock").await.data), ("exclusive", vec![]));
    granted(acquire(&node, "ann", "shared", 0).await, "shared");
    assert_eq!(stream.expect("lock").await.data, get_lock(&node).await);
    node.replica.advance(5000);
    assert_eq!(held_by(&stream.expect("lock").await.data), ("exclusive", vec![]));
}
